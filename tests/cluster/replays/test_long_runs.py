"""Tests replays, forks and histories of runs whose oldest rows the recorder has dropped.

``test_together.py`` compares such runs with complete recordings.
"""

import warnings

import matplotlib.pyplot as plt
import pytest

from groupkit import Cluster, Counter, ReplayDiverged, RowsLetGo, check, fork, plot, replay, run_sync, textbook
from groupkit.sim import world


@pytest.fixture(autouse=True)
def trim_often(monkeypatch):
    monkeypatch.setattr(world, "TRIM_EVERY", 50)


def long_run(keep_rows=100, keep_messages=100, **arguments):
    cluster = Cluster(3, seed=1, **(arguments or {"machine": Counter}))
    cluster.recorder.keep_rows, cluster.recorder.keep_messages = keep_rows, keep_messages
    cluster.client(every=0.1)
    cluster.at(3, "kill", "c")
    run_sync(cluster.clock.advance(10))
    return cluster


@pytest.mark.further
@pytest.mark.parametrize("again", [replay, fork])
def test_a_replay_of_a_trimmed_recording_still_detects_changed_code(again):
    class Slower(textbook.Raft):
        heartbeat = 0.06

    timeline = long_run(node=textbook.Raft).timeline
    with pytest.raises(ReplayDiverged) as error:
        again(timeline, node=Slower)
    assert error.value.difference.time > timeline.start > 0


def test_replay_of_a_trimmed_recording_restores_the_beginning_and_says_it_was_not_compared():
    timeline = long_run().timeline
    early = replay(timeline, until=4)
    assert early.timeline.faults()["time"].tolist() == [3.0]
    assert f"dropped its rows before {timeline.start:.4g} s, so this past was not compared" in early.timeline.origin


def test_replay_inherits_the_recorder_limits_of_its_recording():
    cluster = long_run(keep_rows=10**8, keep_messages=10**9)
    recorder = replay(cluster.timeline).recorder
    assert (recorder.keep_rows, recorder.keep_messages) == (10**8, 10**9)


def test_fork_can_omit_a_fault_trimmed_from_the_recording_only_by_omitting_all_faults():
    timeline = long_run().timeline
    with pytest.raises(ValueError, match=r"it began earlier.* without=\"all\""):
        fork(timeline, without=timeline.between(timeline.start + 0.1).faults())
    other = fork(timeline, at=2, without="all")
    run_sync(other.clock.advance(8))
    assert other["c"].alive


def test_replay_does_not_diverge_if_a_message_delay_was_trimmed_from_the_recording():
    cluster = Cluster(3, machine=Counter, seed=1)
    cluster.recorder.keep_rows = 100
    cluster.client(every=0.1)
    run_sync(cluster.when().holds(lambda nodes: nodes[0].committed > 3))
    cluster.delay_message(cluster.in_flight()[0], 0.05)
    run_sync(cluster.clock.advance(8))
    assert cluster.timeline.dropped.rows and not cluster.timeline.dropped.messages
    assert replay(cluster.timeline).clock.now == cluster.clock.now


def test_history_of_a_trimmed_recording_warns_and_its_linearizability_is_undecided():
    cluster = long_run()
    with pytest.warns(RowsLetGo, match=f"lacks the calls before {cluster.timeline.start:.4g} s") as caught:
        history = cluster.history(failed=True)
    assert caught[0].filename == __file__
    with pytest.raises(check.Undecided, match="which the recorder has dropped"):
        bool(check.linearizable(history, check.CounterModel))


def test_linearizability_check_has_no_false_alarm_if_the_recording_is_trimmed_during_an_outage():
    cluster = Cluster(3, machine=Counter, seed=1, invariants=[check.Linearizable(check.CounterModel)])
    cluster.recorder.keep_rows = 40
    cluster.client(rate=10, timeout=1)
    run_sync(cluster.clock.advance(4))
    leader = cluster.leader()
    for name in {"a", "b", "c"} - {leader}:
        cluster.freeze(name)
    run_sync(cluster.clock.advance(8))
    cluster.recover()
    run_sync(cluster.clock.advance(4))
    assert cluster.violations == [] and cluster[leader].node.machine.value > 30


@pytest.mark.slow
def test_only_the_spacetime_plot_says_that_old_messages_were_trimmed():
    timeline = long_run(keep_rows=10**6).timeline
    assert timeline.dropped.messages and "dropped" not in timeline._repr_html_()
    for draw in (
        type(timeline).plot,
        plot.committed,
        plot.leadership,
        plot.roles,
        plot.logs,
        plot.elections,
        plot.spacetime,
    ):
        with warnings.catch_warnings():
            warnings.simplefilter("error", RowsLetGo)
            figure = draw(timeline).figure
        texts = " ".join(text.get_text() for text in figure.findobj(plt.Text))
        plt.close(figure)
        assert ("dropped the oldest" in texts or "was dropped" in texts) == (draw is plot.spacetime), draw
