"""Tests the timers, snapshots and command outcomes of peers in a running cluster, in hand-written scenarios."""

import pytest

from groupkit import CommandLost, ConsensusConfig, Counter, OutcomeUnknown
from tests.helpers import INC, led, others, virtual


@pytest.mark.parametrize("rate", [0.8, 2, 4])
@virtual
async def test_heartbeat_interval_follows_the_clock_drift_of_the_leader(rate):
    cluster, leader = await led(2, config=ConsensusConfig(heartbeat_interval=0.2, heartbeat_jitter=0))
    cluster.drift(leader, rate)
    await cluster.clock.advance(3)

    times = cluster.timeline.messages().query("kind == 'heartbeat'").sent
    assert times.diff().tail(5).tolist() == pytest.approx([0.2 / rate] * 5)


@pytest.mark.parametrize("has_own_entry", [False, True])
@virtual
async def test_7_installing_a_snapshot_signals_a_reverted_log_only_if_it_discards_an_entry(has_own_entry):
    cluster, first = await led(config=ConsensusConfig(snapshot_every=2))
    group = cluster[first].group
    reverted = group.when().log().reverted()
    cluster.isolate(first)
    if has_own_entry:
        group.execute(INC(100), timeout=0.1)
    second = await cluster.when().leader_changed()
    for _ in range(6):
        await cluster[second].group.execute(INC())

    cluster.heal()
    await cluster.when().converged()
    assert first in set(cluster.timeline.messages().query("kind == 'snapshot'").dst)
    assert reverted.done() == has_own_entry


@pytest.mark.parametrize("restarts", [0, 1, 2])
@virtual
async def test_follower_resends_a_lost_forwarded_command_even_after_restarts(restarts):
    cluster, leader = await led()
    follower = others(cluster, leader)[0]
    for _ in range(restarts):
        await cluster[follower].group.execute(INC())  # Its retry timer is still pending at the kill.
        cluster.kill(follower)
        cluster.restart(follower)
        await cluster.clock.advance(5)

    write = cluster[follower].group.execute(INC(), timeout=20)
    (forward,) = [message for message in cluster.in_flight() if message.kind == "forward"]
    cluster.drop_message(forward.number)
    assert await write == restarts + 1


@virtual
async def test_command_outcome_is_unknown_rather_than_lost_while_an_earlier_leader_has_a_copy():
    cluster, first = await led()
    second, voter = others(cluster, first)
    cluster.drop(lambda message: message.kind == "forward_reply")
    entries_stay = cluster.drop(lambda message: message.kind in ("append", "heartbeat"))

    # The first leader appends the command behind many of its own.
    own = cluster[first].group.execute_many([INC(0)] * 2000, timeout=60)
    write = cluster[second].group.execute(INC(1), timeout=60)
    await cluster.clock.advance(0.1)

    # The peer that forwarded it wins, and appends it at a low index. A later command prevents a third try.
    cluster.isolate(first)
    cluster.timeout_now(second)
    await cluster.clock.advance(0.1)
    assert cluster[second].group.leader() == second
    later = cluster[second].group.execute(INC(0), timeout=60)
    await cluster.clock.advance(0.1)

    # The first leader wins again. Its entries replace that copy before its own copy arrives.
    cluster.heal()
    cluster.isolate(second)
    entries_stay.remove()
    for _ in range(2):
        cluster.timeout_now(first)
        await cluster.clock.advance(0.1)
    assert cluster[voter].group.leader() == first
    cluster.heal()
    await own
    await cluster.when().converged()

    assert await cluster[voter].group.query(Counter.Value()) == 1
    assert isinstance(later.exception(), CommandLost)
    assert isinstance(write.exception(), OutcomeUnknown)
