"""Tests the main button at the pace *max*, where time passes only while a cell awaits.

The real page code chooses the label and the request. The expected label follows from whether the clock then moves.
"""

import asyncio
import math
import random
from pathlib import Path

import pytest

from groupkit import Cluster
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard.clock_actions import ClockActions
from groupkit_widgets.dashboard.forms.offers import form_as_json
from groupkit_widgets.dashboard.frame_facts import status
from tests.helpers import virtual
from tests.page import ask_node
from tests.seeds import seeds
from tests.simulated_notebook import simulated_notebook
from tests.widgets.dashboard.wire import last_full

SCRIPT = Path(__file__).parents[2] / "js" / "main_button.js"
RUN_SECONDS = 5  # Two election timeouts, rounded.
AT_MAX = """
from groupkit import schedules
from groupkit_widgets import Controls, Dashboard
from tests.widgets.dashboard.wire import Wire
cluster = Cluster(3, machine=Counter, seed=2, pace=math.inf)
await cluster.clock.advance(4)
wire = Wire(Dashboard(cluster))
"""


@pytest.fixture
def notebook():
    with simulated_notebook() as notebook:
        notebook.run(AT_MAX)
        yield notebook


def click(notebook, do, **content):
    notebook.click(f"wire.ask(do={do!r}, **{content!r})")
    notebook.read(0.3)


def shown(notebook):
    """Opens the widget in a page, and returns the button's label and request, and the state of the chip."""
    click(notebook, "open")
    return ask_node({"messages": [last_full(notebook.peek("wire"))]}, SCRIPT)


def press(notebook):
    click(notebook, shown(notebook)["request"])


@pytest.mark.further(main=2)
@pytest.mark.parametrize("widget", ["Dashboard", "Controls"])
@pytest.mark.parametrize("seed", seeds(4))
def test_clock_that_stands_still_at_max_offers_to_run_and_one_click_runs_it(notebook, seed, widget):
    notebook.run(f"wire = Wire({widget}(cluster))")
    rng, clock = random.Random(seed), notebook.peek("cluster.clock")
    for _ in range(5):
        click(notebook, rng.choice(["pause", "resume", "next_change", "step", "recover", "write"]), peer="a")
        before, page = clock.now, shown(notebook)
        assert clock.now == before
        assert (page["label"], page["chip"]) == (("Play", None) if clock.paused else ("Run 5 s", "waiting"))

        click(notebook, page["request"])
        assert (clock.now, clock.pace, clock.paused) == (pytest.approx(before + RUN_SECONDS), math.inf, False)


@pytest.mark.parametrize("first_click", ["recover", "pause", "keep_writing"])
def test_one_click_runs_a_clock_with_autopause_at_max(notebook, first_click):
    notebook.run("cluster.clock.autopause = True")
    click(notebook, first_click, on=True)
    before, page = notebook.peek("cluster.clock.now"), shown(notebook)
    assert page["label"] == ("Play" if first_click == "pause" else "Run 5 s")
    click(notebook, page["request"])
    assert notebook.peek("cluster.clock.now") > before


@pytest.mark.parametrize("mode", ["write", "strong", "menu"])
@pytest.mark.parametrize("down", ["", "bc"])
def test_request_from_a_click_waits_for_run_at_max_even_without_a_majority(notebook, mode, down):
    notebook.run(f"for name in {down!r}: cluster.kill(name)")
    notebook.run("cluster.at(1000, cluster.clock.pause)")  # This ends the test if the clock runs away.
    if mode == "menu":
        click(notebook, "read", peer="a", consistency="strong")
    else:
        (template, *_) = form_as_json(notebook.peek("cluster"), mode)["templates"]
        texts = {field["name"]: "1" for field in template["fields"]}
        click(notebook, "send", mode=mode, peer="a", template=template["key"], texts=texts)
    assert notebook.peek("cluster.clock.now") == 4

    press(notebook)
    frame = "commands" if mode == "write" else "queries"
    (outcome,) = notebook.peek(f"cluster.timeline.{frame}().outcome")
    assert notebook.peek("cluster.clock.now") == 4 + RUN_SECONDS
    assert (outcome in ("committed", "answered")) == (not down)


def test_play_adds_no_time_to_the_wait_of_a_task(notebook):
    notebook.run("async def nap(): await cluster.clock.sleep(1)\ncluster.clock.pause(); asyncio.create_task(nap())")
    assert shown(notebook) == {"label": "Play", "chip": None, "request": "resume"}
    click(notebook, "run")  # A page that is behind may still send this.
    assert notebook.peek("cluster.clock.now") == 5


def test_run_adds_no_time_to_an_advance_that_is_under_way(notebook):
    notebook.click("cluster.clock.advance(1); wire.picture._receive({'do': 'run'})")
    notebook.read(0.3)
    assert notebook.peek("cluster.clock.now") == 5


def test_play_continues_a_cluster_that_has_no_event_loop_in_real_time():
    cluster = Cluster(3, pace=math.inf)
    with simulated_notebook() as notebook:
        notebook.run(AT_MAX)
        notebook.shell.user_ns["earlier"] = cluster
        notebook.run("wire = Wire(Dashboard(earlier))")
        press(notebook)
        assert not cluster.clock.paused and 0 < cluster.clock.now < 1


def test_clock_at_a_finite_pace_is_not_waiting(notebook):
    notebook.run("cluster.clock.pace = 0.001")
    assert shown(notebook) == {"label": "Pause", "chip": None, "request": "pause"}
    click(notebook, "run")
    assert notebook.peek("cluster.clock.now") < 4.1


def test_run_at_max_stops_where_the_recording_of_a_fork_ends(notebook):
    click(notebook, "fork", time=3)
    click(notebook, "pace", pace=-1)
    press(notebook)
    clock = notebook.peek("wire.picture._selection.network.clock")
    assert clock.paused and clock.now == pytest.approx(4)


@pytest.mark.parametrize("ending", ["wire.ask(do='pause')", "asyncio.get_running_loop().call_soon(cluster.close)"])
def test_run_at_max_that_is_cut_short_logs_no_error(notebook, ending, caplog):
    notebook.click(f"wire.ask(do='run'); {ending}")
    notebook.read(0.3)
    assert notebook.peek("cluster.clock.now") == 4
    assert not caplog.text


def test_copied_cell_repeats_the_clicks_around_a_run_at_max(notebook):
    for action in ("write", "run", "pause", "run", "write"):
        click(notebook, action, peer="a")
    notebook.run(notebook.peek("wire.picture._selection.as_cell(cluster)"))
    assert notebook.peek("again.timeline.digest() == cluster.timeline.digest()")


@pytest.mark.further
def test_one_click_after_the_repair_leaves_one_leader_in_the_cluster_of_a_schedule(notebook):
    notebook.run("cluster = (await schedules.own_term_before_change.play()).cluster; wire = Wire(Dashboard(cluster))")
    leaders = "[peer.id for peer in cluster if peer.node.role == 'leader']"
    click(notebook, "recover")
    assert notebook.peek(leaders) == ["a", "b"]
    press(notebook)
    assert notebook.peek(leaders) == ["a"]


@virtual
async def test_status_says_advancing_instead_of_paused_throughout_a_loop_of_advances():
    cluster, seen = Cluster(3, seed=7), set()
    cluster.clock.pause()

    def state():
        facts = status(cluster, cluster.view(), broken=False, caption="")
        return facts["advancing"], facts["paused"]

    async def advance_in_a_loop():
        for _ in range(20):
            wait = cluster.clock.advance(0.1)
            wait.add_done_callback(lambda _: seen.add(state()))  # This runs between two advances.
            await wait

    assert state() == (False, True)
    await advance_in_a_loop()
    while state() == (True, False):  # The pump first waits for this task to block, which it never does.
        await asyncio.sleep(0)
    assert seen == {(True, False)} and state() == (False, True)


@virtual
async def test_slow_motion_says_that_it_has_no_effect_at_max_pace():
    cluster = Cluster(3, seed=7)
    dashboard = Dashboard(cluster, slow_motion=True)
    await cluster.clock.advance(5)
    assert ClockActions().caption(cluster) == "Slow motion has no effect at the speed max: choose 1×"
    cluster.clock.pace = 1
    assert "max" not in ClockActions().caption(cluster)
    dashboard.close()
