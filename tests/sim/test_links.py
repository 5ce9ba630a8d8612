"""Tests how single messages in flight are listed, delayed, duplicated and dropped.

Most tests run the simulated world directly, one event at a time.
"""

from __future__ import annotations

from typing import Any

import pytest

from groupkit import Cluster, Counter, NotInFlight
from groupkit.sim import links
from groupkit.sim.world import World
from tests.helpers import virtual


def run_until_first_message(**options: Any) -> tuple[Cluster, World]:
    """Returns a cluster and its world, stopped right after the first messages were sent."""
    cluster = Cluster(3, machine=Counter, **options)
    world = cluster._world
    while not links.in_flight(world):
        assert world.run(100.0, 1)
    return cluster, world


def test_messages_in_flight_are_ordered_by_arrival() -> None:
    _, world = run_until_first_message()
    flying = links.in_flight(world)
    assert len(flying) == 2 and [m.arrival for m in flying] == sorted(m.arrival for m in flying)
    assert all(m.sent == world.now < m.arrival and m.kind == "prevote" and m.term == 1 for m in flying)
    assert {m.payload["last_index"] for m in flying} == {0} and "request for term 1" in flying[0].brief


def test_turning_off_recording_leaves_messages_in_flight_unchanged_except_for_their_send_times() -> None:
    one, other = (
        links.in_flight(run_until_first_message()[1]),
        links.in_flight(run_until_first_message(record=False)[1]),
    )
    assert [m.number for m in one] == [m.number for m in other]
    assert [m.arrival for m in one] == [m.arrival for m in other] and {m.sent for m in other} == {None}


@pytest.mark.parametrize("record", [True, False])
def test_events_stay_in_time_order_after_messages_are_delayed_duplicated_and_dropped(record: bool) -> None:
    _, world = run_until_first_message(record=record)
    first, second = links.in_flight(world)
    links.delay_message(world, first.number, 0.5)
    links.duplicate_message(world, second.number, 0.25)
    assert [m.number for m in links.in_flight(world)] == [second.number, world.serial, first.number]
    assert links.in_flight(world)[2].arrival == first.arrival + 0.5
    links.drop_message(world, second.number)
    assert [m.number for m in links.in_flight(world)] == [world.serial, first.number]
    times = []
    while world.run(20.0, 1):
        times.append(world.now)
    assert times == sorted(times)


def test_a_message_held_for_a_frozen_peer_is_no_longer_in_flight() -> None:
    cluster, world = run_until_first_message()
    first = links.in_flight(world)[0]
    cluster.freeze(first.dst)
    world.run(first.arrival, 100)
    assert first.number not in {m.number for m in links.in_flight(world)}
    cluster.thaw(first.dst)
    assert first.number not in {m.number for m in links.in_flight(world)}, "it is due now, but it came before"
    with pytest.raises(NotInFlight, match=f"message {first.number} from {first.src} to {first.dst} has arrived, at"):
        cluster.drop_message(first)


def test_handshake_messages_are_listed_as_in_flight() -> None:
    cluster, world = run_until_first_message()
    cluster.kill("a")
    world.run(20.0, 10_000)
    cluster.restart("a")
    while not any(m.kind == "hello" for m in links.in_flight(world)):
        assert world.run(60.0, 1)
    hello = next(m for m in links.in_flight(world) if m.kind == "hello")
    assert hello.term == 0 and hello.brief.startswith("hello to group")
    cluster.drop_message(hello)
    assert world.recorders[0].fates[hello.number] == ("dropped", world.now)
    world.run(world.now + 5, 10_000)
    assert hello.dst in cluster["a"].group.bonds() or hello.src in cluster["a"].group.bonds(), "it tries again"


def test_a_postponed_election_timer_does_not_fire_at_its_old_deadline() -> None:
    cluster, world = run_until_first_message()
    world.run(3.0, 10_000)
    alone, *others = sorted(cluster, key=lambda peer: peer.group.is_leader())  # This follower will hear from nobody.
    for peer in others:
        cluster.kill(peer)
    host = alone.group._host
    later = world.now + 50
    host.election_timer.set_due(host, later)

    def stood() -> list[float]:
        return [row[0] for row in world.recorders[0].rows if row[1:3] == ("election", alone.id)]

    world.run(later - 1, 10_000)
    assert host.election_timer.due == later and stood() == []
    world.run(later + 1, 10_000)
    assert stood() == [later]


@virtual
async def test_message_drop_rule_that_raises_is_switched_off_and_its_removal_is_recorded() -> None:
    cluster = Cluster(3, seed=1)
    cluster.drop(lambda message: message.payload["missing"])
    with pytest.raises(KeyError, match="switched off"):
        await cluster.clock.sleep(5)
    assert [row[3] for row in cluster.recorder.rows if row[1] == "fault"] == ["drop", "undrop"]


@pytest.mark.parametrize(
    ("predicate", "hints"),
    [(lambda message: message.fields, 1), (lambda message: message.entries, 1), (lambda message: message.kind.x, 0)],
)
@virtual
async def test_drop_rule_that_reads_a_missing_attribute_of_the_message_is_told_about_payload(
    predicate: Any, hints: int
) -> None:
    cluster = Cluster(3, seed=1)
    cluster.drop(predicate)
    with pytest.raises(AttributeError, match="the rule is switched off") as caught:
        await cluster.clock.sleep(3)
    assert caught.value.__notes__[0].count("message.payload") == hints
