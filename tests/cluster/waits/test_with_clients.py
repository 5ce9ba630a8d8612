"""Tests waits in a script while clients are running.

A wait resolves if a client can fulfil it. Otherwise, it fails with an error that gives the reason.
"""

from functools import wraps
from random import Random

import pytest

from groupkit import Cluster, Counter, Rules, run
from groupkit.runtime.diagnostics import stuck_waits
from tests.helpers import others

BY_WRITES = {
    "committed": lambda cluster, when, index: when.committed().reaches(index),
    "log": lambda cluster, when, index: when.log().reaches(index),
    "holds": lambda cluster, when, index: cluster.when().holds(lambda nodes: nodes["c"].committed >= index),
}
BY_FAULTS = [
    lambda cluster, group: group.when().committed().reverted(),
    lambda cluster, group: group.when().log().reverted(),
    lambda cluster, group: group.when().leader_changed(),
    lambda cluster, group: group.when().is_leader(),
    lambda cluster, group: group.when().offline(),
    lambda cluster, group: group.when().voters_changed(),
    lambda cluster, group: group.bonds().changed(),
    lambda cluster, group: cluster.when().leader_changed(),
]


@pytest.fixture(autouse=True)
def impatient(monkeypatch):
    monkeypatch.setattr(stuck_waits, "SETTLED", 5.0)
    monkeypatch.setattr(stuck_waits, "OVERDUE", 100.0)


def script(test):
    """Runs an async test. Unlike ``virtual``, it sets no timer on the event loop, because a timer could end a wait."""
    return wraps(test)(lambda **arguments: run(lambda: test(**arguments)))


async def started(seed=1, **options):
    cluster = Cluster(3, machine=Counter, seed=seed, **options)
    await cluster.when().leader_elected()
    return cluster, cluster.leader(), others(cluster, cluster.leader())[0]


@pytest.mark.slow(main=3)
@pytest.mark.parametrize("seed", range(9))
@script
async def test_wait_fulfilled_by_client_writes_resolves_at_the_same_time_with_or_without_a_sleep(seed):
    random, wait = Random(seed), list(BY_WRITES.values())[seed % 3]
    every, peer = random.choice([0.2, 1, 7]), random.choice([None, "a", "c"])
    seconds = 70 if seed % 3 == 2 else 100  # only ``holds`` fails after ``OVERDUE`` seconds
    index = int(seconds / every)
    ends = []
    for with_clock in (False, True):
        cluster = Cluster(3, machine=Counter, seed=seed)
        cluster.client(every, peer)
        waiting = wait(cluster, cluster["c"].group.when(), index)
        running = cluster.clock.sleep(120) if with_clock else None  # nothing counts as stuck during a sleep
        await waiting
        ends.append(cluster.clock.now)
        await (running if with_clock else cluster.close())
    assert ends[0] == ends[1] > 0.8 * seconds


@pytest.mark.parametrize("wait", BY_FAULTS)
@script
async def test_wait_that_only_a_fault_could_resolve_fails_instead_of_hanging_even_while_a_client_writes(wait):
    cluster, leader, follower = await started()
    await cluster.clock.sleep(1)
    cluster.client(every=0.001)
    with pytest.raises(RuntimeError, match=f"cannot end.*{leader} leads, and all .* follow it: writes do not change"):
        await wait(cluster, cluster[follower].group)


@pytest.mark.slow(main=3)
@pytest.mark.parametrize("fault", ["kill", "freeze", "isolate"])
@pytest.mark.parametrize("position", ["committed", "log"])
@script
async def test_wait_for_writes_fails_if_the_only_client_is_pinned_to_an_unreachable_peer(fault, position):
    cluster, leader, follower = await started()
    cluster.client(peer=follower)
    getattr(cluster, fault)(follower)
    wait = BY_WRITES[position](cluster, cluster[leader].group.when(), 50)
    with pytest.raises(RuntimeError, match=rf"no client writes to a running .* \(client 1 stays at {follower}\)"):
        await wait
    cluster.client()
    await BY_WRITES[position](cluster, cluster[leader].group.when(), 500)


@pytest.mark.parametrize("check_quorum", [True, False])
@script
async def test_majority_loss_fails_commit_waits_and_fails_log_growth_waits_only_if_check_quorum_is_on(check_quorum):
    cluster, leader, _ = await started(rules=Rules(check_quorum=check_quorum))
    cluster.client(timeout=0.5)
    for peer in others(cluster, leader):
        cluster.kill(peer)
    when = cluster[leader].group.when()
    with pytest.raises(RuntimeError, match="2 of 3 peers are down: no command can be committed"):
        await when.committed().reaches(500)
    if check_quorum:
        with pytest.raises(RuntimeError, match="2 of 3 peers are down"):
            await when.log().reaches(500)
    else:
        await when.log().reaches(500)


@script
async def test_wait_for_a_custom_condition_that_writes_never_meet_fails_after_an_hour_unless_it_has_a_timeout():
    cluster, _, _ = await started()
    cluster.client(every=5)
    with pytest.raises(RuntimeError, match=r"within an hour .* clients are running\. To wait longer, pass timeout="):
        await cluster.when().holds(lambda nodes: nodes["a"].term > 9)
    assert cluster.clock.now > stuck_waits.OVERDUE
    await cluster.when().holds(lambda nodes: nodes["a"].committed > 100, timeout=5000)
    # Each write brings this wait closer, so it has no time limit.
    await cluster["a"].group.when().committed().reaches(200)


@script
async def test_wait_is_not_failed_as_stuck_while_the_group_reacts_to_a_fault_that_was_scheduled_long_before(
    monkeypatch,
):
    monkeypatch.setattr(stuck_waits, "SETTLED", 8.0)
    cluster, leader, follower = await started()
    cluster.client(rate=100, peer=leader)
    cluster.at(12, "freeze", follower)
    await cluster[leader].group.bonds().changed()  # resolves after some seconds without heartbeats
    assert cluster[follower].frozen and follower not in cluster[leader].group.bonds()


@script
async def test_commit_wait_is_stuck_if_the_only_client_just_reads():
    cluster, leader, _ = await started()
    cluster.client(rate=200, reads=1)
    wait = cluster[leader].group.when().committed().advanced()
    await cluster.clock.sleep(1)
    assert wait.stuck().endswith("no client writes to a running peer that it reaches (client 1 only reads)")


def a_client_that_mostly_reads(cluster, leader, follower):
    cluster.client(every=1, reads=0.9)
    return cluster[leader].group.when().committed().reaches(5)


def a_client_that_will_move_on(cluster, leader, follower):
    cluster.freeze(cluster.client(timeout=30).peer)
    return cluster["c"].group.when().committed().reaches(5)


def a_slow_disk_that_delays_heartbeats(cluster, leader, follower):
    cluster.client(every=20, reads=0.5, peer=leader)
    cluster.slow_disk(leader, 10)
    return cluster[follower].group.when().leader_changed()


def a_slow_write_of_a_cell_beside_a_reader(cluster, leader, follower):
    cluster.client(every=1, reads=1)
    for peer in others(cluster, leader):
        cluster.slow_disk(peer, 12)
    cluster[leader].group.feed(Counter.Increment(1))
    return cluster[leader].group.when().committed().reaches(1)


@pytest.mark.parametrize(
    "late_end",
    [
        a_client_that_mostly_reads,
        a_client_that_will_move_on,
        a_slow_disk_that_delays_heartbeats,
        a_slow_write_of_a_cell_beside_a_reader,
    ],
)
@script
async def test_wait_that_resolves_late_is_never_diagnosed_as_stuck(late_end):
    cluster, leader, follower = await started(rules=Rules(check_quorum=False))
    await cluster.clock.sleep(1)
    start, waiting = cluster.clock.now, late_end(cluster, leader, follower)
    while not waiting.done():
        assert not waiting.stuck() and cluster.clock.now < 100
        await cluster.clock.advance(0.5)
    await waiting
    assert cluster.clock.now > start + stuck_waits.SETTLED


@script
async def test_wait_with_a_running_client_is_not_failed_before_a_fault_scheduled_over_an_hour_ahead():
    cluster, leader, _ = await started()
    cluster.client(every=5)
    cluster.at(3 * stuck_waits.OVERDUE, "kill", leader)
    waiting = cluster.when().holds(lambda nodes: leader not in [node.id for node in nodes])
    await cluster.clock.sleep(1)
    assert not waiting._overdue()
    await waiting
    assert not cluster[leader].alive


@script
async def test_pending_query_is_not_diagnosed_as_stuck_beside_a_read_only_client():
    cluster, _, follower = await started()
    cluster.client(every=1, reads=1)
    await cluster.clock.sleep(1)
    reading = cluster[follower].group.query(Counter.Value(), consistency="strong")
    assert not reading.stuck()
    await reading


@script
async def test_wait_for_a_voter_change_is_not_diagnosed_as_stuck_while_one_is_in_progress():
    cluster, leader, follower = await started()
    cluster.client(every=1)
    await cluster.clock.sleep(1.5)
    waiting = cluster[follower].group.when().voters_changed()
    assert waiting.stuck()
    cluster[leader].group.remove_voter(others(cluster, leader)[1])
    while not waiting.done():
        assert not waiting.stuck()
        await cluster.clock.advance(0.001)
    await waiting


@pytest.mark.parametrize("asked_at_leader", [False, True])
@script
async def test_wait_for_a_leader_change_is_not_stuck_while_a_leadership_transfer_queues_behind_voter_changes(
    asked_at_leader,
):
    cluster, leader, follower = await started(latency=0.05)
    cluster.client()
    group, (_, other) = cluster[leader if asked_at_leader else follower].group, others(cluster, leader)
    for _ in range(3):
        group.remove_voter(other)
        group.add_voter(other)
    group.transfer_leadership(follower)
    changed, reasons = cluster.when().leader_changed(), set()
    await cluster.when().holds(lambda nodes: changed.done() or reasons.add(changed.stuck()))  # after each event
    assert await changed == follower and reasons == {""}


@script
async def test_wait_for_writes_fails_only_once_the_whole_place_of_the_only_client_is_down():
    cluster = Cluster(5, machine=Counter, places={"east": ["a", "b", "c"], "west": ["d", "e"]})
    cluster.timeout_now("a")
    await cluster.when().leader_elected()
    cluster.client(peer="west")
    cluster.kill("d")
    await cluster["a"].group.when().committed().reaches(30)
    cluster.kill("e")
    with pytest.raises(RuntimeError, match=r"no client writes to a running .* \(client 1 stays in west\)"):
        await cluster["a"].group.when().committed().reaches(100)
