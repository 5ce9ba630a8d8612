"""Tests of ``explore(settled=...)``, which checks that a goal stays reachable once the faults have ended.

Most expected verdicts are the well-known properties of the protocols in ``course.py``. For example, two-phase commit
blocks if its coordinator stays down.
"""

from itertools import count

import pytest

from groupkit import Node, explore, textbook
from groupkit.experiments.explore import search
from groupkit.experiments.explore.liveness import settle
from tests.experiments.explore import course
from tests.experiments.explore.course import a_leader, all_arrived, nobody_blocked, nobody_waits
from tests.experiments.explore.small_protocols import Counts, far
from tests.verdicts import assert_no_verdict

pytestmark = pytest.mark.further

A, AB = {"a": 1}, {"a": 1, "b": 1}


class Token(Node):
    """Always has a message in flight, and reaches the goal only through a timer."""

    leads = False

    def on_start(self):
        if self.id == "a":
            self.send("b", "token")
            self.after(1, self.lead)

    def on_token(self, sender):
        self.send(sender, "token")

    def lead(self):
        self.leads = True


def led(nodes):
    return any(node.role == "leader" for node in nodes)


@pytest.mark.slow(ci=5)
@pytest.mark.parametrize(
    ("node", "goal", "limits", "waiting"),
    [
        (course.Ricart, nobody_waits, {"requests": AB, "timers": 1}, ""),
        (course.RicartDeadlock, nobody_waits, {"requests": AB, "timers": 1}, "ab"),
        (course.Ricart, nobody_waits, {"requests": A, "timers": 1, "down": 1}, "a"),
        (course.TwoPhase, nobody_blocked, {"requests": A, "timers": 1, "crashes": 1}, ""),
        (course.TwoPhase, nobody_blocked, {"peers": 2, "requests": A, "timers": 1, "losses": 1}, "b"),
        (course.TwoPhaseAsking, nobody_blocked, {"requests": A, "timers": 1, "losses": 1}, ""),
        (course.TwoPhaseAsking, nobody_blocked, {"requests": A, "timers": 1, "down": 1}, "bc"),
        (course.ThreePhase, nobody_blocked, {"requests": A, "timers": 1, "down": 1}, ""),
        (course.Bit, all_arrived, {"peers": 2, "timers": 2, "losses": 1}, ""),
        (course.BitSilent, all_arrived, {"peers": 2, "timers": 2, "losses": 1}, "a"),
        (course.Ring, a_leader, {"requests": AB}, ""),
        (course.RingSwallows, a_leader, {"requests": AB}, "abc"),
        (course.RingForever, a_leader, {"requests": AB}, "abc"),
        (course.Polite, a_leader, {"peers": 2, "requests": AB, "timers": 2}, ""),
        (Token, a_leader, {"peers": 2, "timers": 0}, ""),
        (textbook.Raft, led, {"timers": 1, "down": 1}, ""),
        (None, led, {"timers": 1, "down": 1}, ""),
        (None, led, {"timers": 1, "down": 2}, "c"),
    ],
)
def test_explore_finds_which_classic_protocols_can_block_and_which_peers_wait(node, goal, limits, waiting):
    result = explore(node, settled=goal, **limits)
    assert (result.verdict, result.waiting) == ("broken" if waiting else "holds", tuple(waiting)), result
    assert f"{goal.__name__} can {'no longer' if waiting else 'always'} be reached" in result.why
    assert "eventually" not in repr(result)


def blocked():
    return explore(course.TwoPhaseAsking, requests=A, settled=nobody_blocked, down=1)


def test_unreachable_goal_is_reported_with_its_steps_and_the_waiting_peers():
    result = blocked()
    assert sorted(result.steps) == [
        "a -> b: prepare()", "a -> c: prepare()", "a client asks a for 1", "a crashes and stays down",
    ]  # fmt: skip
    assert "b and c wait, and only this happens again and again: the timer ask of b runs out" in result.why
    assert "b waits with state='prepared'" in repr(result)
    assert [peer.alive for peer in result.cluster] == [False, True, True]


@pytest.mark.slow
def test_explore_continued_from_an_earlier_result_checks_a_goal_and_keeps_a_stopped_peer_down():
    prepared = explore(course.TwoPhase, requests=A, invariants=[nobody_blocked])
    assert explore(start=prepared, settled=nobody_blocked, timers=0)
    assert explore(start=prepared, settled=nobody_blocked, losses=1).steps[:2] == prepared.steps
    assert explore(start=blocked(), timers=1, crashes=1, invariants=[lambda nodes: len(nodes) == 2])
    assert explore(start=blocked(), settled=nobody_blocked).waiting == ("b", "c")


def test_incomplete_search_can_find_an_unreachable_goal_but_never_reports_holds():
    assert explore(course.RicartDeadlock, requests=AB, settled=nobody_waits, most_states=12).verdict == "broken"
    part = explore(course.Ricart, requests=AB, settled=nobody_waits, most_states=12, timers=0)
    assert part.verdict == "gave up" and "can always be reached" in explore(start=part).why


@pytest.mark.slow
def test_explore_gives_up_on_a_distant_goal_and_can_be_continued():
    result = explore(Counts, 1, timers=0, settled=far, most_states=10)
    assert (result.verdict, result.why) == ("gave up", "far was not reached in the 1,000 states tried after the start")
    assert explore(start=result)


@pytest.mark.slow
def test_goal_search_can_be_continued_after_a_timeout_or_an_interrupt(monkeypatch):
    def press(*arguments, **named):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(search, "time", type("Clock", (), {"monotonic": count().__next__}))
        late = explore(Counts, 1, timers=0, settled=far, seconds=4)
        patch.setattr(settle, "steps_back", press)
        stopped = explore(Counts, 1, timers=0, settled=far)
    assert late.why == "not everything was tried within 4 seconds" and "it was stopped" in stopped.why
    assert explore(start=late) and explore(start=stopped)


def test_exception_beyond_the_limits_of_a_goal_search_is_a_violation():
    class Fails(Counts):
        def tick(self):
            super().tick()
            assert self.count < 3

    result = explore(Fails, 1, timers=0, settled=far)
    assert result.why.startswith("a has stopped: Fails.tick raised") and len(result.steps) == 3


def test_explore_gives_up_if_a_live_cluster_reaches_a_goal_that_seemed_unreachable():
    class Polls(Counts):
        def tick(self):
            self.count = 2_000 * (self.now > 10)
            self.after(1, self.tick)

    result = explore(Polls, 1, timers=0, settled=far)
    assert result.verdict == "gave up" and "by the clock" in result.why


def test_explore_goal_may_use_assert_and_take_messages_or_history():
    def answered(nodes, history):
        assert all(one.ret is not None for one in history)

    read = {"a": ("get", "x")}
    assert explore(course.ABD, requests=read, settled=answered, losses=1)
    assert explore(course.ABD, requests=read, settled=answered, losses=2).verdict == "broken"
    assert explore(course.Ring, requests=A, settled=lambda nodes, messages: not messages)
    assert explore(course.RingForever, requests=A, settled=lambda nodes, messages: not messages).verdict == "broken"


def test_explore_gives_up_if_a_goal_looks_up_a_stopped_peer():
    result = explore(Counts, 2, settled=lambda nodes: nodes["a"].count > 0, down=1, timers=0)
    assert_no_verdict(result, "the goal looked up a peer that was down")


@pytest.mark.parametrize(
    ("given", "text"),
    [
        ({"settled": [a_leader]}, "settled must be a single function that takes the nodes"),
        ({"settled": True}, "settled must be a single function that takes the nodes"),
        ({"settled": lambda: True}, "settled must be a single function that takes the nodes"),
        ({"settled": lambda nodes: {}.get("done")}, "must return True or False, not None"),
        ({"settled": lambda nodes: (node.leads for node in nodes)}, "must return True or False, not <gen"),
        ({"settled": lambda nodes, seen=[]: not seen.append(1)}, "a goal must not modify anything"),
        ({"settled": lambda nodes: not setattr(nodes[0], "leads", 5)}, "the goal modified a node"),
        ({"down": 1}, "down=1 requires settled=goal"),
        ({"settled": a_leader, "down": 3}, "down=3 would leave none of the 3 peers"),
        ({"settled": a_leader, "down": "a"}, "down"),
    ],
)
def test_explore_rejects_invalid_settled_and_down_arguments(given, text):
    with pytest.raises((TypeError, ValueError), match=text):
        explore(course.Ring, requests=A, **given)


def test_explore_checks_the_goal_even_if_the_steps_after_a_stop_never_end():
    class Rally(Node):
        count = 0

        def on_start(self):
            if self.id == "a":
                self.send("b", "ball", count=1)

        def on_ball(self, sender, count):
            self.count = count
            self.send(sender, "ball", count=count + 1)

    before = {}

    def never_falls(nodes):
        for node in nodes:
            assert node.count >= before.get(node.id, 0)
            before[node.id] = node.count

    def begun(nodes):
        return any(node.count for node in nodes)

    result = explore(Rally, invariants=[never_falls], settled=begun, down=1, most_states=5, seconds=10, progress=False)
    assert result.steps == ["b crashes and stays down"]
