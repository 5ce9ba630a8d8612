"""Tests the core of the simulation: the event queue, the seeded random streams, and the links.

The expected orders are written by hand. The counts of lost and duplicated messages follow from their probabilities.
"""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from groupkit.raft.messages import Append, Commit
from groupkit.sim.links import Parcel
from groupkit.sim.process import Process
from groupkit.sim.world import Seeds, World


def test_events_run_in_order_of_time_and_then_of_scheduling() -> None:
    world, seen = World(), []
    for time, name in [(2.0, "c"), (1.0, "a"), (1.0, "b"), (3.0, "d")]:
        world.at(time, lambda name=name: seen.append((world.now, name)))
    assert world.run(2.5, 100) == 3
    assert seen == [(1.0, "a"), (1.0, "b"), (2.0, "c")]
    assert world.now == 2.0 and world.next_time() == 3.0


def test_simulator_event_sees_its_own_time_on_the_clock_and_can_schedule_further_events() -> None:
    world, seen = World(), []

    def tick() -> None:
        seen.append(world.now)
        if len(seen) < 5:
            world.at(world.now + 0.5, tick)

    world.at(1.0, tick)
    world.run(100.0, 3)
    assert seen == [1.0, 1.5, 2.0]
    world.run(100.0, 100)
    assert seen == [1.0, 1.5, 2.0, 2.5, 3.0] and world.next_time() == float("inf")


def test_simulator_pauses_after_an_event_that_wakes_an_asyncio_task() -> None:
    world, seen = World(), []

    def wake() -> None:
        world.woken = True

    world.at(1.0, wake)
    world.at(1.0, seen.append, "later")
    world.run(5.0, 100)
    assert seen == []
    world.run(5.0, 100)
    assert seen == ["later"]


def test_exception_in_an_event_does_not_leave_the_simulator_marked_as_running() -> None:
    world = World()
    world.at(1.0, [].pop)
    with pytest.raises(IndexError):
        world.run(5.0, 1)
    assert not world.busy and world.now == 1.0


def test_simulator_alarm_fires_after_simultaneous_events_and_does_not_affect_event_numbering() -> None:
    world, seen = World(), []
    world.set_alarm(1.0, lambda: seen.append("alarm"))
    serial = world.serial
    world.at(1.0, seen.append, "event")
    world.run(1.0, 100)
    assert seen == ["event", "alarm"] and world.serial == serial + 1


# st.text() would first spend seconds on building its tables of Unicode.
STREAM_NAMES = st.lists(st.integers(0, 0xD7FF).map(chr), max_size=20).map("".join)


@given(st.integers(), STREAM_NAMES, st.integers(1, 20))
def test_named_streams_are_repeatable_and_independent(seed: int, name: str, count: int) -> None:
    one, other = Seeds(seed), Seeds(seed)
    other.stream("something else").random()
    assert [one.stream(name).random() for _ in range(count)] == [other.stream(name).random() for _ in range(count)]


def test_seeded_random_streams_give_fixed_values_that_depend_on_seed_and_name() -> None:
    assert Seeds(7).stream("latency").random() == 0.6697436417553324
    assert Seeds(7).of_peer("a", 1).random() == 0.6085881969183912
    assert Seeds(7).stream("a").random() != Seeds(7).stream("b").random() != Seeds(8).stream("b").random()


def _sent(world: World, count: int) -> list[tuple[float, Any]]:
    """Sends ``count`` numbered messages from a to b simultaneously, and returns (time, number) for each arrival."""
    arrived: list[tuple[float, Any]] = []
    link = world.link("a", "b")
    world.update_link(link)
    for n in range(count):
        world.send(
            link,
            lambda to, m, link, number: arrived.append((world.now, m.commit)),
            None,
            Commit(1, n),
            None,
        )
    world.run(1e9, 10**6)
    return arrived


def test_link_without_faults_delivers_in_order_and_within_its_latency_range() -> None:
    arrived = _sent(World(latency=(0.1, 0.2)), 500)
    assert [n for _, n in arrived] == list(range(500))
    assert all(0.1 <= time <= 0.2 for time, _ in arrived)


def test_link_loses_duplicates_and_reorders_messages_according_to_its_probabilities() -> None:
    world = World(latency=(0.1, 0.2))
    world.link("a", "b").loss = 0.3
    assert 600 < len(_sent(world, 1000)) < 800
    world = World(latency=(0.1, 0.2))
    world.link("a", "b").duplicate = 0.3
    assert 1200 < len(_sent(world, 1000)) < 1400
    world = World(latency=(0.1, 0.2))
    world.link("a", "b").reorder = 0.3
    arrived = [n for _, n in _sent(world, 1000)]
    assert sorted(arrived) == list(range(1000)) and arrived != sorted(arrived)


@pytest.mark.parametrize(("name", "count"), [("loss", 0), ("duplicate", 20), ("reorder", 10)])
def test_link_that_always_drops_duplicates_or_reorders_delivers_the_expected_message_count(
    name: str, count: int
) -> None:
    world = World()
    setattr(world.link("a", "b"), name, 1.0)
    assert len(_sent(world, 10)) == count


def test_a_cut_link_carries_nothing_in_that_direction_only() -> None:
    world = World()
    world.link("a", "b").cut = "cut"
    assert _sent(world, 5) == []
    assert world.link("b", "a").cut is None


def test_intercepted_message_exposes_its_kind_its_term_and_a_copy_of_its_payload() -> None:
    heartbeat = Parcel("a", "b", Append(3, 5, 2, (), 4, 9))
    assert (heartbeat.kind, heartbeat.term, heartbeat.src, heartbeat.dst) == ("heartbeat", 3, "a", "b")
    assert heartbeat.payload["prev_index"] == 5 and heartbeat.payload["round"] == 9
    heartbeat.payload["prev_index"] = 77
    assert heartbeat.payload["prev_index"] == 5, "a copy: nobody changes a message on its way"
    assert repr(heartbeat) == "<heartbeat a→b, term 3>"
    assert Parcel("a", "b", Append(3, 5, 2, ((3, "x", None),), 4, 9)).kind == "append"


def test_new_simulated_process_is_alive_and_has_no_clock_drift() -> None:
    process = Process("a")
    assert (process.alive, process.frozen, process.rate, process.boots) == (True, False, 1.0, 1)
