"""Tests the order of a recorded call and the other things that are due at the same virtual time.

The first tests take their answers from a live run. The others put ``CallOrder`` into situations that a run reaches only
by coincidence, and take their answers from the five rules in its module's docstring.
"""

import asyncio
from random import Random
from types import SimpleNamespace

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, fork, replay
from groupkit.cluster.replays.call_order import CallOrder
from groupkit.cluster.run import timeout_mark
from groupkit.sim.calls import Call
from tests.fake_time import in_wall_time
from tests.helpers import INC, virtual
from tests.seeds import seeds

# All delays are multiples of 0.25 s, so that many events are simultaneous.
REGULAR = {"machine": Counter, "latency": 0.25, "leader": "a", "config": ConsensusConfig(heartbeat_jitter=0)}


async def run_with_a_kill(seed):
    """Returns a run in which a peer is killed between simultaneous events, and the time and victim of that kill."""
    random = Random(seed)
    cluster = Cluster(5, seed=seed, **REGULAR)
    cluster.client(rate=4)
    await cluster.clock.advance(random.choice([2, 2.75, 3.5]))
    cluster.clock.pause()
    await cluster.clock.step(random.randint(1, 12))
    time, victim = cluster.clock.now, random.choice("abcde")
    cluster.kill(victim)
    await cluster.clock.advance(8 - time)
    return cluster.timeline, time, victim


@pytest.mark.further(main=3)
@pytest.mark.parametrize("seed", seeds(12))
@virtual
async def test_unchanged_fork_pauses_at_the_exact_position_of_a_call_between_simultaneous_events(seed):
    run, time, victim = await run_with_a_kill(seed)
    assert replay(run).timeline.digest() == run.digest()

    other = fork(run, at=time)
    rows = [row for row in run.recorder.rows if row[1] != "pace"]
    before_kill = rows[: next(index for index, row in enumerate(rows) if row[1] == "fault")]
    assert [row for row in other.recorder.rows if row[1] != "pace"] == before_kill
    assert other[victim].alive and other.clock.now == time

    await other.clock.advance(8 - time)
    assert other.timeline.digest() == run.digest()


@virtual
async def test_own_call_in_a_fork_makes_it_report_only_the_recorded_requests_that_newly_fail():
    cluster = Cluster(5, **REGULAR)
    cluster.kill("e")
    await cluster.clock.advance(3)
    for peer in "be":
        cluster[peer].group.feed(INC(1)).cancel()
    await cluster.clock.advance(3)

    other = fork(cluster.timeline, at=2)
    other.kill("b")
    await other.clock.advance(4)
    assert "Recorded calls to b fail" in other.timeline.origin
    assert "calls to e" not in other.timeline.origin


@virtual
async def test_task_in_a_fork_resumes_before_a_recorded_call_that_followed_the_same_event():
    cluster = Cluster(5, **REGULAR)
    await cluster.clock.advance(2)
    cluster.kill("a")
    successor = await cluster.when().leader_changed()
    elected = cluster.clock.now
    cluster.kill(successor)
    await cluster.clock.advance(5)

    other = fork(cluster.timeline, at=2.5)
    other.clock.resume()
    assert await other.when().leader_changed() == successor
    assert other.clock.now == elected and other[successor].alive


def test_error_that_awaits_the_next_future_survives_the_recorded_calls_of_a_fork():
    def fail():
        raise ZeroDivisionError

    async def main(loop):
        async with Cluster(3, pace=float("inf"), **REGULAR) as cluster:
            await cluster.clock.advance(2)
            await cluster["a"].group.execute(INC(1))
            cluster.kill("c")
        async with fork(cluster.timeline, at=1, pace=10) as other:
            other.at(0.5, fail)
            other.clock.resume()
            await asyncio.sleep(1)
            assert not other["c"].alive and other.timeline.commands().outcome.tolist() == ["committed"]
            with pytest.raises(ZeroDivisionError):
                await other.clock.advance(1)

    in_wall_time(main)


def call_order(*, changed, now=2.0, events=40, due=2.0, reacted_until=5.0, alarms=(), is_fault_due=False):
    """Returns a ``CallOrder`` and its world, whose next event is at the time ``due``."""
    world = SimpleNamespace(
        now=now, events=events, heap=[(due, 0, None, ())], release=(2, 4), due_alarms=lambda time: list(alarms)
    )
    order = CallOrder(SimpleNamespace(world=world, next_event_is_fault=lambda time: is_fault_due), reacted_until)
    order.changed = changed
    return order, world


KILL = Call(40, 2.0, "kill", ("a",))


@pytest.mark.parametrize(
    ("situation", "event_comes_first"),
    [
        ({"changed": False}, False),
        ({"changed": False, "events": 39}, True),
        ({"changed": False, "now": 1.5, "reacted_until": 0}, False),
        ({"changed": True}, False),
        ({"changed": True, "reacted_until": 2.0}, False),
        ({"changed": True, "reacted_until": 1.9}, True),
        ({"changed": True, "now": 1.9}, True),
        ({"changed": True, "events": 41}, True),
        ({"changed": True, "events": 39, "due": 2.0 + 1e-10}, True),
        ({"changed": True, "events": 39, "due": 2.0 + 1e-8}, False),
    ],
)
def test_call_keeps_its_position_in_an_unchanged_run_or_if_it_may_be_a_reaction(situation, event_comes_first):
    order, _ = call_order(**situation)
    assert order.event_comes_first([KILL]) == event_comes_first


@pytest.mark.parametrize(("earlier_position", "event_comes_first"), [(19, True), (20, False), (21, True)])
def test_reaction_keeps_its_position_only_if_all_earlier_calls_kept_theirs(earlier_position, event_comes_first):
    order, world = call_order(changed=True, events=earlier_position)
    order.on_call_made(Call(20, 1.0, "heal", ()))
    world.events = 30
    order.on_call_made(Call(30, 1.5, "heal", ()))
    world.events = 40
    assert order.event_comes_first([KILL]) == event_comes_first

    after_reload, _ = call_order(changed=False, reacted_until=0)
    after_reload.take_over(order)
    assert after_reload.changed and after_reload.event_comes_first([KILL]) == event_comes_first


@pytest.mark.parametrize(
    ("next_call", "is_back_to_back"),
    [
        (KILL, True),
        (KILL._replace(verb="wake", arguments=(0,)), False),
        (KILL._replace(events=41), False),
        (KILL._replace(time=2.0 + 1e-10), False),
    ],
)
def test_neither_an_event_nor_an_alarm_separates_calls_that_were_made_back_to_back(next_call, is_back_to_back):
    with_event, _ = call_order(changed=True, events=50)
    with_alarm, _ = call_order(changed=True, events=50, due=3.0, alarms=[print])
    for order in with_event, with_alarm:
        order.on_call_made(Call(40, 2.0, "heal", ()))
    assert with_event.event_comes_first([next_call]) != is_back_to_back
    assert with_alarm.alarm_comes_first(next_call) != is_back_to_back


@pytest.mark.parametrize(
    ("changed", "timeouts", "later_timeouts", "alarm_comes_first"),
    [
        (False, 1, 0, False),
        (True, 0, 0, False),
        (True, 1, 0, True),
        (True, 1, 1, False),
        (True, 3, 2, True),
        (True, 1, 2, False),
    ],
)
def test_changed_run_handles_the_timeouts_that_preceded_a_call_first(
    changed, timeouts, later_timeouts, alarm_comes_first
):
    order, _ = call_order(changed=changed, due=3.0, alarms=[timeout_mark, print] * timeouts)
    assert order.alarm_comes_first(Call(40, 2.0, "wake", (later_timeouts,))) == alarm_comes_first


@pytest.mark.parametrize(
    ("verbs", "is_fault_due", "event_comes_first"),
    [
        (["skip_random_faults"], True, False),
        (["reseed", "stop_random_faults"], True, False),
        (["skip_random_faults"], False, True),
        (["reseed"], True, True),
        (["kill", "skip_random_faults"], True, True),
    ],
)
def test_call_that_omits_random_faults_precedes_only_a_fault_of_its_moment(verbs, is_fault_due, event_comes_first):
    order, _ = call_order(changed=True, events=50, is_fault_due=is_fault_due)
    assert order.event_comes_first([Call(40, 2.0, verb, ()) for verb in verbs]) == event_comes_first
    later = [Call(40, 2.0, "reseed", ()), Call(40, 2.5, "skip_random_faults", ())]
    assert order.event_comes_first(later)


def test_fork_from_before_0_11_lets_a_fault_precede_the_call_that_omits_random_faults():
    order, world = call_order(changed=True, events=50, is_fault_due=True)
    world.release = (0, 10)
    assert order.event_comes_first([Call(40, 2.0, "skip_random_faults", ())])
