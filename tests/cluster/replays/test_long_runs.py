"""Tests replays, forks and histories of runs whose oldest rows the recorder has dropped.

``test_together.py`` compares such runs with complete recordings.
"""

import math
import re
from itertools import permutations

import matplotlib.pyplot as plt
import pytest

from groupkit import Cluster, Counter, ReplayDiverged, check, fork, plot, replay, run_sync, textbook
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


def test_history_of_a_trimmed_recording_is_refused():
    cluster = long_run()
    with pytest.raises(ValueError, match=f"lacks the calls before {cluster.timeline.start:.4g} s.* increase"):
        cluster.history()


def test_failed_requests_of_trimmed_nodes_are_refused_but_their_history_is_complete():
    cluster = Cluster(3, node=textbook.Raft, seed=1)
    cluster.recorder.keep_rows = 20
    leader = run_sync(cluster.when().leader_elected())
    for number in range(50):
        run_sync(cluster[leader].request(number))
    cluster.recorder.trim()
    assert [operation.input for operation in cluster.history()] == list(range(50))
    with pytest.raises(ValueError, match=r"dropped the failed requests before .* omit failed=True"):
        cluster.history(failed=True)


@pytest.mark.parametrize("limit", ["keep_rows", "keep_messages"])
@pytest.mark.parametrize("kills", [False, True])
def test_diff_of_a_trimmed_recording_is_refused_with_a_call_that_compares_the_rest(limit, kills):
    ours, theirs = (Cluster(3, machine=Counter, seed=1) for _ in range(2))
    setattr(theirs.recorder, limit, 400)
    for cluster in (ours, theirs):
        cluster.client(every=0.1)
        run_sync(cluster.clock.advance(20))
    if kills:
        theirs.kill("a")
    theirs.recorder.trim()
    for timeline, other in permutations([ours.timeline, theirs.timeline]):
        with pytest.raises(ValueError, match="the first difference is not known") as error:
            timeline.diff(other)
        call = re.search(r"use (\S+) for the part", str(error.value))[1]
        assert eval(call, {"timeline": timeline, "other": other}).time == (20 if kills else math.inf)
    with pytest.raises(ValueError, match="not known: recreate the beginning"):
        ours.timeline.until(1).diff(theirs.timeline)
    assert not ours.timeline.until(1).diff(replay(theirs.timeline, until=1).timeline)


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
        figure = draw(timeline).figure
        texts = " ".join(text.get_text() for text in figure.findobj(plt.Text))
        plt.close(figure)
        assert ("dropped the oldest" in texts or "was dropped" in texts) == (draw is plot.spacetime), draw
