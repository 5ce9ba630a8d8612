"""Tests the callbacks of ordinary ipywidgets, and the output that they display, in real kernels.

``tests/front_end.py`` acts as the browser: it sends clicks and slider moves, and collects each cell's output.
"""

import random
import sys
from types import SimpleNamespace

import pytest

from groupkit.runtime.notebook import kernels
from tests.front_end import front_end, other_ipykernel, with_packages

pytestmark = pytest.mark.slow

IMPORTS = """
import asyncio, time
from ipywidgets import Button, IntSlider, Label, Output, VBox, Widget, interact, interactive_output
from groupkit import Cluster, Counter, run_sync
from groupkit_widgets import LivePlot, bind
from groupkit_widgets.bindings.updater import WidgetUpdater
ONE = Counter.Increment(1)
"""
SETUP = """
cluster = Cluster(3, machine=Counter, seed=7, pace=20)
group, go = cluster["b"].group, asyncio.Event()
await cluster.when().converged()
end = Button()
end.on_click(lambda _: go.set())
"""
WAIT = "print('waiting', flush=True); await go.wait(); go.clear()"
CONNECT = {  # ways to call act(value)
    "interact": "interact(act, value=slider)",
    "interactive_output": "interactive_output(act, {'value': slider})",
    "observe": "out = Output(); slider.observe(out.capture(True)(lambda change: act(change.new)), 'value')",
}
KERNELS = [pytest.param("installed", marks=pytest.mark.further), pytest.param("6.31.0", marks=pytest.mark.registry)]


@pytest.fixture(scope="module", params=KERNELS)
def kernel(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("kernel")
    variables = {} if request.param == "installed" else other_ipykernel(request.param, folder)
    with front_end(folder, **variables) as front:
        front.run(IMPORTS)
        yield front


@pytest.fixture
def front(kernel):
    kernel.run(SETUP)
    kernel.end = kernel.id_of("end")
    yield kernel
    kernel.run("cluster.close()")


def start_waiting_cell(front, code=WAIT):
    cell = front.start(code)
    front.wait_text(cell, "waiting")
    return cell


def release(front, cell):
    front.click(front.end)
    return front.text(front.finish(cell))


def button(front, action):
    """Create a button that runs ``action``, and return its cell and its id."""
    cell = front.start(f"button = Button(); button.on_click(lambda _: {action})")
    return cell, front.id_of("button")


@pytest.mark.parametrize("way", CONNECT)
def test_every_slider_move_is_handled_between_cells_and_while_a_cell_awaits(front, way):
    front.run("def act(value): writes.append(group.execute(Counter.Increment(value))); print(value)")
    front.run(f"slider, writes = IntSlider(), []; {CONNECT[way]}")
    slider, chance, cell = front.id_of("slider"), random.Random(way), start_waiting_cell(front)
    values = chance.sample(range(1, 100), 12)
    for value in values:
        move = front.move(slider, value)
        assert (front.text(move), front.states(move).count("idle")) == (str(value), 1)
        if chance.random() < 0.3:
            assert cell is None or release(front, cell) == "waiting"
            cell = None if cell else start_waiting_cell(front)
    assert cell is None or release(front, cell) == "waiting"
    assert front.run("(await writes[-1]).result") == str(sum(values))


def test_figure_of_an_awaiting_cell_stays_in_that_cell_when_a_callback_draws(front):
    front.run("import matplotlib.pyplot as plt")
    _, id = button(front, "plt.subplots(figsize=(2, 1), dpi=10)")
    cell = start_waiting_cell(front, f"_, ax = plt.subplots(figsize=(1, 1), dpi=10); {WAIT}; assert plt.gca() is ax")
    assert front.text(front.finish(front.click(id))) == "<Figure size 20x10 with 1 Axes>"
    assert release(front, cell) == "waiting\n<Figure size 10x10 with 1 Axes>"


@pytest.mark.parametrize(
    ("action", "text"),
    [
        ("cluster['a'].group.execute(ONE)", "execute() on a, called by a widget, has failed: Offline"),
        ("group.execute(ONE, timeout=0.0001)", "execute() on b, called by a widget, has failed"),
        ("asyncio.gather(cluster['a'].group.feed(ONE))", "feed() on a, called by a widget, has failed"),
        ("asyncio.create_task(write())", "a task that a widget started has failed"),
        ("asyncio.gather(write(), write())", "a task that a widget started has failed"),
        ("cluster.kill('z')", "there is no peer 'z'"),
    ],
)
def test_callback_failure_is_shown_below_the_widgets_cell(front, action, text):
    front.run("cluster.kill('a')\nasync def write(): await cluster['a'].group.execute(ONE)")
    home, id = button(front, action)
    cell = start_waiting_cell(front)
    front.click(id)
    front.wait_text(home, text)
    assert release(front, cell) == "waiting"
    assert front.text(home).count("has failed") == 1


def test_callback_failure_is_not_shown_if_it_is_handled(front):
    front.run("cluster.kill('b')\nasync def careful(write):\n try: await write\n except Exception: pass")
    handled = "asyncio.create_task(careful(group.execute(ONE)))"
    home, id = button(front, f"({handled}, group.feed(ONE))")
    front.click(id)
    front.wait_text(home, "feed()")
    assert "execute()" not in front.text(home)


def test_stop_button_ends_a_running_callback_and_the_awaiting_cell(front):
    _, id = button(front, "(print('begun', flush=True), time.sleep(600))")
    cell = start_waiting_cell(front)
    front.wait_text(click := front.click(id), "begun")
    front.interrupt()
    front.finish(click)
    assert "CancelledError" in front.text(front.finish(cell))


@pytest.mark.parametrize("way", CONNECT)
def test_bound_widgets_stop_updating_when_their_output_is_replaced_or_their_cell_is_run_again(front, way):
    front.run("log, outside = Output(), bind(Label(), cluster)")
    front.run("def act(value): display(outside, VBox([bind(Label(), cluster, lambda _: value)])); log.clear_output()")
    front.run(f"slider = IntSlider(); {CONNECT[way]}", cellId=way)
    slider, active = front.id_of("slider"), "[label is outside or label.value for label, _ in WidgetUpdater.active]"
    for value in (1, 2, 3):
        front.move(slider, value)
    assert front.run(active) == "[True, '3']"
    front.run("pass", cellId=way)
    assert front.run(active) == "[True]"


def test_bound_widget_keeps_updating_after_clearing_an_output_that_did_not_display_it(front):
    code = "log = Output()\nwith log: bind(Label(), cluster)\nlog.clear_output()\nlen(WidgetUpdater.active)"
    assert front.run(code) == "1"


def test_rerunning_an_edited_cell_closes_its_previous_cluster_and_bindings(front):
    name = {"cellId": "lab"}
    front.run("former = Cluster(1); bind(Label(), cluster)", **name)
    front.run("first, second = Cluster(1), Cluster(1)", **name)
    ended = "[one.view()['ended'] for one in (former, first, second)], len(WidgetUpdater.active)"
    assert front.run(ended) == "(['the cell that made it was run again', '', ''], 0)"


def test_task_from_an_earlier_execution_of_a_cell_does_not_close_its_newer_cluster(front):
    front.run("go, tasks = asyncio.Event(), []")
    cell = "async def later():\n    await go.wait()\n    Cluster(1).close()\ntasks.append(asyncio.create_task(later()))"
    front.run(cell, cellId="twice")
    front.run(f"newer = Cluster(1)\n{cell}", cellId="twice")
    assert front.run("go.set()\nawait asyncio.gather(*tasks)\nnewer.view()['ended']") == "''"


def test_live_plot_stops_redrawing_until_a_page_shows_it(front):
    front.run("""
from unittest.mock import Mock, patch
quick = patch("groupkit_widgets.bindings.live_plot._render", lambda draw, size: draw(Mock()) or b"")
quick.start()
drawn, more = [], asyncio.Event()
plot = LivePlot(group.when().committed(), lambda ax: drawn.append(int(group.committed())) or more.set())
label, shown = bind(Label(), group.when().committed()), asyncio.Queue()
label.observe(shown.put_nowait, "value")
""")
    plot = front.id_of("plot")
    writes = "for _ in range(6): await group.execute(ONE); await shown.get()"
    cell = start_waiting_cell(
        front, f"{writes}\nprint(len(drawn), 'waiting'); more.clear(); await more.wait(); drawn[2:]"
    )
    front.tell(plot, do="seen")
    assert front.text(front.finish(cell)) == "2 waiting\n[6]"
    front.run("quick.stop()")


def test_reloaded_page_gets_its_answers_while_a_cell_awaits(front):
    if front.run("import ipykernel; ipykernel.version_info[0]") == "6":
        pytest.skip("ipykernel 6 answers after the cell")
    cell = start_waiting_cell(front, f"{WAIT}; print('finished')")
    assert front.ask("kernel_info_request")["language_info"]["name"] == "python"
    assert front.end in front.ask("comm_info_request", target_name="jupyter.widget")["comms"]
    later_cell = front.start("print('later')")
    assert release(front, cell) == "waiting\nfinished"
    assert front.text(front.finish(later_cell)) == "later"
    assert front.states(cell)[:3] == ["busy"] * 3  # After each answer, the page is told that the cell is still running.
    assert front.ask("kernel_info_request")["status"] == "ok"


def test_click_callback_runs_in_the_subshell_that_created_the_widget(front):
    if front.run("import ipykernel, threading; ipykernel.version_info[0]") == "6":
        pytest.skip("ipykernel 6 has no subshells")
    where = "print(threading.current_thread().name)"
    (_, of_main), main = button(front, where), front.run(where)
    subshell = front.subshell = front.control("create_subshell_request")["subshell_id"]
    (_, of_subshell), other = button(front, where), front.run(where)
    for front.subshell in (subshell, None):
        threads = [front.text(front.finish(front.click(id))) for id in (of_main, of_subshell)]
        assert threads == [main, other] and main != other
    front.control("delete_subshell_request", subshell_id=subshell)
    assert front.text(front.finish(front.click(of_subshell))) == main


def test_cell_can_finish_while_a_callback_is_in_run_sync(front):  # must come last: nest-asyncio cannot be undone
    _, id = button(front, "print(go.set(), run_sync(cluster.clock.sleep(4)), run_sync(group.execute(ONE)).result)")
    cell = start_waiting_cell(front, f"{WAIT}; 42")
    texts = front.text(front.finish(front.click(id))), front.text(front.finish(cell))
    assert texts == ("None None 1", "waiting\n42")


CONFIRMS_ITSELF = """
kernel = get_ipython().kernel
async def dispatch(*arguments, usual=kernel.dispatch_shell, **options):
    await usual(*arguments, **options)
    if options.get("concurrent"):
        kernel._publish_status("idle", "shell")
kernel.dispatch_shell = dispatch
"""


def test_kernel_adaptation_can_be_disabled_and_does_not_duplicate_the_idle_status(tmp_path):
    with front_end(tmp_path, GROUPKIT_ADAPT_KERNEL="0") as front:
        front.run(f"{CONFIRMS_ITSELF}names = set(vars(kernel))\nimport groupkit\nassert names == set(vars(kernel))")
        front.run("%env GROUPKIT_ADAPT_KERNEL=1\nimport importlib; importlib.reload(groupkit)")
        front.run(f"{IMPORTS}{SETUP}assert names != set(vars(kernel))")
        end, cell = front.id_of("end"), start_waiting_cell(front)
        click = front.click(end)
        front.finish(cell)
        assert (front.states(click), front.states(cell)) == (["idle"], ["busy", "idle"])


@pytest.mark.registry
@pytest.mark.parametrize("older", [[], ["ipykernel==6.31.0"]], ids=["installed", "6.31.0"])
def test_ipympl_figure_of_an_awaiting_cell_stays_in_that_cell_when_a_callback_draws(tmp_path, older):
    with front_end(tmp_path, **with_packages(tmp_path / "packages", "ipympl==0.10.0", *older)) as front:
        front.run(f"%matplotlib widget\nimport matplotlib.pyplot as plt{IMPORTS}{SETUP}")
        front.end = front.id_of("end")
        _, id = button(front, "plt.figure(figsize=(2, 1), dpi=10)")
        cell = start_waiting_cell(front, f"plt.figure(figsize=(1, 1), dpi=10); {WAIT}")
        click = front.finish(front.click(id))
        release(front, cell)
        assert [len(front.answers(request, "display_data")) for request in (click, cell)] == [1, 1]


@pytest.mark.further(main=2)
@pytest.mark.parametrize("version", [(7, 2), (8, 0)])
def test_kernel_is_not_patched_if_its_ipykernel_version_is_unsupported(monkeypatch, version):
    monkeypatch.setitem(sys.modules, "ipykernel", SimpleNamespace(version_info=version))
    comms = SimpleNamespace(comms={}, register_comm=print)
    kernel = SimpleNamespace(comm_manager=comms, shell_handlers={"comm_msg": print}, _publish_status=print)
    before = repr(kernel)
    kernels.adapt(kernel, print, print, print)
    assert repr(kernel) == before
