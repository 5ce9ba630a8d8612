"""Tests the helpers of ``groupkit_lessons``, and its reveals with results that the unchanged lessons do not produce."""

import sys
from statistics import mode
from types import SimpleNamespace

import matplotlib.pyplot as plt
import pandas as pd
import pytest
from IPython.core.formatters import DisplayFormatter
from matplotlib.figure import Figure

from groupkit import Cluster, ConsensusConfig, Counter, Timeline
from groupkit_lessons import (
    break_it,
    changing_the_members,
    paxos,
    read_a_run,
    real_outages,
    wait_for_a_change,
    what_if,
)
from groupkit_lessons.base import NOTEBOOK_BACKENDS, Predict, list_attempts, listed, subsets
from groupkit_lessons.checks import show_verdict
from groupkit_lessons.number import perform
from tests.front_end import front_end, with_packages
from tests.helpers import virtual
from tests.notebooks.definitions import definitions
from tests.notebooks.reading import captured_output

pytestmark = pytest.mark.further


def test_helpers_list_values_attempts_and_subsets():
    assert [listed("abc"[:size]) for size in range(4)] == ["nobody", "a", "a and b", "a, b and c"]
    assert list_attempts({1: "one", 2: "two"}, latest=1) == "→ one\n  two"
    assert subsets("ab") == [(), ("a",), ("b",), ("a", "b")]


def test_figures_precede_the_advice_of_an_experiment_that_is_not_marked(monkeypatch):
    monkeypatch.setattr("groupkit_lessons.base.show_figures", lambda: print("figures"))
    with captured_output() as printed:
        Predict("Who?", ["a", "b"]).reveal("a")
    assert printed.getvalue().startswith("figures\nThe result was “a”.\nNothing is marked")


@pytest.mark.parametrize("mark", ["Right", "Not yet"])
def test_only_a_verdict_of_more_than_three_lines_is_repeated_at_its_end(mark, capsys):
    short, long = f"{mark}: one\ntwo\nthree", f"{mark}: one\ntwo\nthree\nfour"
    show_verdict(short)
    assert capsys.readouterr().out == f"{short}\n"
    show_verdict(long)
    assert capsys.readouterr().out == f"{long}\n{mark} (see above)\n"


@pytest.mark.parametrize("backend", NOTEBOOK_BACKENDS)
def test_figures_precede_each_verdict_and_each_result_of_a_prediction(backend, monkeypatch):
    for name in NOTEBOOK_BACKENDS:
        monkeypatch.delitem(sys.modules, name, raising=False)
    monkeypatch.setitem(sys.modules, backend, SimpleNamespace(flush_figures=lambda: print("figures")))
    with captured_output() as printed:
        show_verdict("Right")
        Predict("Who?", ["a", "b"]).reveal("a")
    assert printed.getvalue().splitlines()[:4] == ["figures", "Right", "figures", "The result was “a”."]


@pytest.mark.parametrize(
    "timeout, jitter, cause",
    [
        (0.02, 0.01, "long enough"),
        (0.8, 0.4, "too late"),
        (0.2, 5, "too late"),
        (0.6, 0.28, "too late"),
        (0.4, 0.01, "split the"),
    ],
)
@virtual
async def test_lesson_04_hint_names_the_cause_of_most_slow_failovers(timeout, jitter, cause):
    config = ConsensusConfig(heartbeat_interval=0.01, election_timeout=timeout, election_timeout_jitter=jitter)
    assert cause in mode(filter(None, [await read_a_run.failover_problem(config, seed) for seed in range(20)]))


@pytest.mark.parametrize("in_time, mark", [(179, "Not yet"), (180, "Right")])
@virtual
async def test_lesson_04_needs_180_failovers_in_time_and_lists_the_attempt(in_time, mark, monkeypatch, capsys):
    async def failover_problem(config, seed):
        return "" if seed < in_time else "Too late."

    monkeypatch.setattr(read_a_run, "failover_problem", failover_problem)
    config = ConsensusConfig(heartbeat_interval=0.1, election_timeout=0.4, election_timeout_jitter=0.2)
    await read_a_run.Lesson().check_config(config, definitions(4)["bad_day"])
    plt.close("all")
    printed = capsys.readouterr().out
    assert printed.startswith(f"{mark}: {in_time} of 200 failovers")
    assert f"→ heartbeat 0.1, timeout 0.4, jitter 0.2: {in_time} of 200\n" in printed


@virtual
async def test_lesson_15_check_of_a_cure_prints_its_verdict(capsys):
    await real_outages.Lesson().check_cure("etcd", {"pre_vote": True, "sync_delay": 0})
    assert capsys.readouterr().out == "Not yet: change only one setting, not 2\n"


@pytest.mark.parametrize(
    "name, limits, verdict",
    [
        ("MyPaxos", {}, "Right: the search found no run that fails"),
        ("MyPaxos", {"crashes": -1}, "Not yet: ValueError"),
        ("Willing", {}, "Not yet: the table above"),
        ("Silent", {}, "Not yet: the table above"),
    ],
)
def test_lesson_17_check_ends_with_its_verdict(name, limits, verdict):
    names = definitions(17)
    names["Silent"] = type("Silent", (names["MyPaxos"],), {"on_accept": lambda self, sender, ballot, value: None})
    with captured_output() as printed:
        report = paxos.Lesson().check(names[name], names["agreement"], names["two_clients"], **limits)
        if report is not None:
            report._ipython_display_()
    assert printed.getvalue().startswith(verdict)


def test_verdict_leaves_a_figure_open_if_its_backend_does_not_draw_in_the_notebook(capsys):
    figure = plt.figure()
    show_verdict("Right")
    assert plt.fignum_exists(figure.number) and capsys.readouterr().out == "Right\n"
    plt.close(figure)


@pytest.mark.registry
def test_verdict_follows_an_ipympl_figure_and_leaves_it_open(tmp_path):
    with front_end(tmp_path, **with_packages(tmp_path / "packages", "ipympl==0.10.0")) as page:
        page.run("%matplotlib widget\nimport matplotlib.pyplot as plt\nfrom groupkit_lessons import checks")
        cell = page.finish(page.start("plt.plot([1, 2])\nchecks.show_verdict('Right')"))
        figure, *printed = page.answers(cell, "display_data", "stream")
        assert "application/vnd.jupyter.widget-view+json" in figure["data"]
        assert "".join(output["text"] for output in printed) == "Right\n"
        assert page.run("plt.get_fignums()") == "[1]"


@virtual
async def test_lesson_03_diagram_counts_from_the_cut_and_gives_its_height_to_the_peers():
    cluster = Cluster(3, machine=Counter, seed=wait_for_a_change.SEED)
    await wait_for_a_change.let_c_lead(cluster)
    cut = cluster.clock.now
    cluster.isolate("c")
    await cluster.clock.advance(5)

    ax = Figure(figsize=wait_for_a_change.REPAIR_FIGSIZE, dpi=96, layout="constrained").subplots()
    wait_for_a_change.plot_repair(cluster.timeline, cut, ax)
    ax.figure.draw_without_rendering()
    ticks = [(float(label.get_text()), label.get_position()[0] - cut) for label in ax.get_xticklabels()]
    assert [shown for shown, _ in ticks] == pytest.approx([seconds for _, seconds in ticks])
    assert ticks[0][0] == 0 and ticks[-1][0] > wait_for_a_change.Lesson().slider.max
    assert ax.get_xlim() == pytest.approx((cut, cut + 3.6))
    assert ax.bbox.height > 0.75 * ax.figure.bbox.height
    assert all(ax.figure.bbox.contains(*corner) for corner in ax.get_tightbbox().corners())


def test_unknown_call_is_refused_with_the_calls_that_exist():
    with pytest.raises(ValueError, match=r"call must be .* not \('raed',\)"):
        perform(0, ("raed",))


@pytest.mark.parametrize("case", ["slow day", "cloudflare", "etcd"])
@virtual
async def test_displaying_a_recording_with_a_hidden_fault_shows_no_plot(case):
    run = await (read_a_run.Lesson().slow_day() if case == "slow day" else real_outages.Lesson().record(case))
    output, _ = DisplayFormatter().format(run)
    assert isinstance(run, Timeline) and "<svg" in Timeline(run.recorder)._repr_html_()
    assert "<svg" not in str(output) and "would give away the answer" in output["text/html"]
    assert output["text/plain"] in output["text/html"]


@pytest.mark.parametrize("target", [None, "itself", "b and back"])
@virtual
async def test_lesson_14_hint_mentions_a_transfer_to_itself_only_if_the_student_has_tried_one(target):
    async def update(cluster, peer):
        if target == "itself" and cluster.leader() == peer:
            await cluster[peer].group.transfer_leadership(peer)
        elif target == "b and back" and peer == "a":
            await cluster["a"].group.transfer_leadership("b")
            await cluster["b"].group.transfer_leadership("a")
        cluster.kill(peer)
        await cluster.clock.sleep(1.0)
        cluster.restart(peer)
        await cluster.when().converged()

    verdict = await changing_the_members.judge_update(update)
    assert "was still the leader when it was stopped" in verdict
    assert ("to itself" in verdict) == (target == "itself")


def downtime(seconds):
    return pd.DataFrame({"phase": ["timeout"], "duration": [seconds]})


@pytest.mark.parametrize(
    "module, name, arguments, result",
    [
        (read_a_run, "jitter", (downtime(10), downtime(9)), "it falls"),
        (read_a_run, "jitter", (downtime(10), downtime(10)), "it hardly changes"),
        (read_a_run, "jitter", (downtime(10), downtime(16)), "it rises, but at most doubles"),
        (read_a_run, "jitter", (downtime(10), downtime(20)), "it rises, but at most doubles"),
        (read_a_run, "jitter", (downtime(10), downtime(21)), "it more than doubles"),
        (what_if, "partition", (17, 24), "fewer"),
        (what_if, "partition", (18, 24), "about as many"),
        (what_if, "partition", (31, 24), "more"),
        (real_outages, "failover", ([8, 11],), "under 10 s"),
        (real_outages, "failover", ([5, 15],), "10 to 30 s"),
        (real_outages, "failover", ([30],), "10 to 30 s"),
        (real_outages, "failover", ([1, 60],), "over 30 s"),
        (paxos, "storms", ([], [1]), "none"),
        (paxos, "storms", (range(10), []), "some"),
        (paxos, "storms", (range(11), []), "most"),
    ],
)
def test_reveal_selects_the_choice_that_describes_the_measurement(module, name, arguments, result):
    with captured_output() as printed:
        getattr(module.Lesson(), f"reveal_{name}")(*arguments)
    assert printed.getvalue().startswith(f"The result was “{result}”.")


@virtual
async def test_lesson_06_tunes_the_students_own_detector(monkeypatch):
    monkeypatch.setattr("groupkit_lessons.what_can_fail.plot_alarms", lambda *_: None)
    names = definitions(6)
    idle = type("Idle", (names["Detector"],), {"on_start": lambda self: None})
    with captured_output() as printed:
        await names["lesson"].choose_silence(idle, seed=1)
    assert "does not notice the crash" in printed.getvalue()


def test_lesson_17_check_refuses_a_class_that_inherits_the_answer(capsys):
    assert paxos.Lesson().check(type("MyPaxos", (paxos.Paxos,), {}), lambda nodes: True, {}) is None
    assert capsys.readouterr().out.startswith("Not yet: MyPaxos takes its code from")


@virtual
async def test_starting_over_closes_only_the_previous_cluster():
    lesson = break_it.Lesson()
    with captured_output():
        first, second = await lesson.start_over("feed"), await lesson.start_over("feed")
    assert "closed" in repr(first) and "closed" not in repr(second)


@pytest.mark.parametrize(
    "number, check, choose, wrong",
    [(7, "check_pair", "your_pair", "Confirming"), (9, "check_read", "your_quorum", "Quorum")],
)
@virtual
async def test_experiments_do_not_use_a_class_that_has_failed_its_check(number, check, choose, wrong, capsys):
    names = definitions(number)
    await getattr(names["lesson"], check)(names[wrong])
    assert getattr(names["lesson"], choose)(names[wrong]) is not names[wrong]
    assert f"{wrong} does not pass yet" in capsys.readouterr().out
