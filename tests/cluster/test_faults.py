"""Tests the methods that inject and repair faults: their effects, scheduling with ``at()``, and what is recorded."""

from __future__ import annotations

from functools import partial
from typing import Any

import pytest

from groupkit import Cluster, Counter, GroupKey, Network, Node, UnknownPeer, replay, run
from tests.helpers import INC, led, others, virtual


def recorded_faults(cluster: Cluster) -> list[tuple[Any, ...]]:
    """Returns (verb, peer, arguments) for every recorded fault."""
    return [(row[3], row[2], tuple(row[4])) for row in cluster.recorder.rows if row[1] == "fault"]


@pytest.mark.parametrize(
    ("verb", "arguments"),
    [("kill", ("a",)), ("freeze", ("a",)), ("cut", ("a", "b")), ("cut", ("a", "b", True)), ("isolate", ("a",)),
     ("partition", ({"a"}, {"b", "c"})), ("drift", ("a", 2.0))],
)  # fmt: skip
def test_repeating_a_fault_has_no_effect_and_is_not_recorded(verb: str, arguments: tuple[Any, ...]) -> None:
    cluster = Cluster(3)
    getattr(cluster, verb)(*arguments)
    assert len(recorded_faults(cluster)) == 1 and recorded_faults(cluster)[0][0] == verb
    getattr(cluster, verb)(*arguments)
    assert len(recorded_faults(cluster)) == 1


@pytest.mark.parametrize(
    ("verb", "arguments"),
    [("restart", ("a",)), ("thaw", ("a",)), ("heal", ()), ("heal", ("a", "b")), ("drift", ("a", 1.0))],
)
def test_a_repair_without_a_fault_has_no_effect_and_is_not_recorded(verb: str, arguments: tuple[Any, ...]) -> None:
    cluster = Cluster(3)
    getattr(cluster, verb)(*arguments)
    assert recorded_faults(cluster) == []


@virtual
async def test_faults_and_repairs_take_effect_immediately() -> None:
    cluster, leader = await led()
    cluster.kill(leader)
    assert not cluster[leader].alive and cluster[leader].group.role() == "down"
    cluster.restart(leader)
    assert cluster[leader].alive and cluster[leader].group.role() == "follower"
    cluster.freeze(leader)
    assert cluster[leader].frozen and cluster[leader].alive
    cluster.thaw(leader)
    assert not cluster[leader].frozen
    cluster.cut("a", "b", one_way=True)
    assert cluster.link("a", "b").is_cut and not cluster.link("b", "a").is_cut
    cluster.heal("b", "a")
    assert not cluster.link("a", "b").is_cut


class Ping(Node):
    """Each node sends a message every 0.5 s, and counts what it receives."""

    def __init__(self) -> None:
        self.seen = 0

    def on_start(self) -> None:
        self.after(0.5, self.send_ping)

    def send_ping(self) -> None:
        self.broadcast("ping")
        self.after(0.5, self.send_ping)

    def on_ping(self, sender: str) -> None:
        self.seen += 1


@pytest.mark.parametrize("options", [{"machine": Counter}, {"node": Ping}], ids=["raft", "node"])
def test_a_cut_loses_messages_that_are_in_flight(options: dict[str, Any]) -> None:
    async def main() -> None:
        async with Cluster(2, seed=1, latency=(0.2, 0.2), **options) as cluster:
            while not cluster.in_flight():
                await cluster.clock.advance(0.1)
            sent = {message.number for message in cluster.in_flight()}
            cluster.cut("a", "b")
            await cluster.clock.advance(1)
            frame = cluster.timeline.messages().set_index("number")
            assert sent and frame.loc[list(sent), "arrived"].isna().all()

    run(main)


@pytest.mark.parametrize("options", [{"machine": Counter}, {"node": Ping}], ids=["raft", "node"])
def test_frozen_peer_sends_no_messages_and_records_no_events(options: dict[str, Any]) -> None:
    """Its timers are paused too."""

    async def main() -> None:
        async with Cluster(3, seed=1, **options) as cluster:
            await cluster.clock.advance(5)
            frozen = "b"  # a follower, in Raft
            cluster.freeze(frozen)
            now, rows = cluster.clock.now, len(cluster.recorder.rows)
            await cluster.clock.advance(60)
            assert [row for row in cluster.recorder.rows[rows:] if row[2] == frozen] == []
            messages = cluster.timeline.messages()
            assert not ((messages["src"] == frozen) & (messages["sent"] > now)).any()

    run(main)


@virtual
async def test_scheduled_faults_are_recorded_at_their_times_and_in_order() -> None:
    cluster, leader = await led()
    one, other = others(cluster, leader)
    began = cluster.clock.now
    cluster.at(1.0, "kill", leader)
    cluster.at(2.0, "restart", leader, True)
    cluster.at(2.0, "partition", {one}, {other})
    cluster.at(3.0, "heal")
    cluster.at(4.0, "drift", one, 2)
    cluster.at(5.0, "drop", lambda m: False)
    cluster.at(6.0, "cut", one, other, True)
    cluster.at(0, "freeze", one)
    await cluster.clock.advance(10)
    rows = [(round(row[0] - began, 6), row[3]) for row in cluster.recorder.rows if row[1] == "fault"]
    assert rows == [(0, "freeze"), (1, "kill"), (2, "restart"), (2, "partition"), (3, "heal"),
                    (4, "drift"), (5, "drop"),
                    (6, "cut")]  # fmt: skip


@virtual
async def test_scheduled_function_runs_between_simulation_events_and_its_actions_are_recorded_for_replay() -> None:
    cluster, leader = await led(3, seed=4)
    start, seen = cluster.clock.now, []

    def break_it(cluster: Cluster, *more: Any) -> None:
        seen.append((cluster.clock.now, more))
        cluster.kill(cluster.leader())
        others(cluster, leader)
        seen.append(cluster[others(cluster, leader)[0]].group.execute(INC(2)))

    changed = cluster.when().leader_changed()
    cluster.at(1, break_it)
    cluster.at(30, cluster.restart, leader)  # equivalent to at(30, "restart", leader)
    cluster.at(40, break_it, 5)
    await changed
    assert seen[0] == (start + 1, ()) and recorded_faults(cluster) == [("kill", leader, ())]
    await seen[1]
    await cluster.clock.advance(50)
    assert seen[2] == (start + 40, (5,)) and [verb for verb, *_ in recorded_faults(cluster)] == [
        "kill",
        "restart",
        "kill",
    ]
    again = replay(cluster.timeline)
    assert again.timeline.digest() == cluster.timeline.digest(), "the function is not needed for that"


@pytest.mark.parametrize("pace", [1.0, float("inf")])
def test_scheduled_function_is_called_at_the_exact_virtual_time_at_any_clock_speed(pace: float) -> None:
    async def main() -> None:
        cluster, times = Cluster(3, pace=pace), []

        def note(cluster: Cluster) -> None:
            times.append(cluster.clock.now)
            if len(times) < 5:
                cluster.at(0.01, note)

        cluster.at(0.01, note)
        await cluster.clock.sleep(0.1)
        assert times == [pytest.approx(times[0] + 0.01 * n, abs=1e-9) for n in range(5)]
        await cluster.close()

    run(main)


@virtual
async def test_scheduling_refuses_an_async_or_mismatched_function_and_propagates_errors_of_a_valid_one() -> None:
    cluster = Cluster(3)

    async def later(cluster: Cluster) -> None: ...

    with pytest.raises(
        TypeError, match=r"^at\(seconds, later\) calls a plain function: write def later\(cluster\), wi"
    ):
        cluster.at(1, later)
    with pytest.raises(TypeError, match=r"^at\(seconds, <lambda>\) calls <lambda>\(cluster, \.\.\.\); .* too many"):
        cluster.at(1, lambda: None, "an argument")
    cluster.at(1, lambda cluster: cluster.kill("z"))
    with pytest.raises(UnknownPeer, match="there is no peer 'z'"):
        await cluster.clock.advance(2)
    await cluster.clock.advance(2)


@virtual
async def test_partitions_replace_each_other_and_leave_single_cuts_alone() -> None:
    cluster, _ = await led(4)
    cluster.cut("a", "b")
    cluster.partition({"a", "b"}, {"c"})
    assert cluster.link("a", "c").is_cut and cluster.link("c", "d").is_cut and cluster.link("a", "d").is_cut
    cluster.partition({"a"}, {"b", "c", "d"})
    assert cluster.link("a", "c").is_cut and not cluster.link("c", "d").is_cut and cluster.link("a", "b").is_cut
    cluster.partition({"a", "b", "c", "d"})
    assert not cluster.link("a", "c").is_cut and cluster.link("a", "b").is_cut, "a cut stays until it is healed"
    cluster.heal()
    assert not cluster.link("a", "b").is_cut


@virtual
async def test_partition_records_the_peers_of_each_side_in_sorted_order() -> None:
    """Sides are usually sets. Their iteration order would make the saved run differ between processes."""
    cluster, _ = await led(4)
    cluster.partition(["c", "a"], ["d"])
    assert cluster.recorder.inputs[-1][2:] == ("partition", ["a", "c"], ["d"])


@virtual
async def test_heal_keeps_the_loss_and_latency_of_links() -> None:
    cluster, _ = await led()
    link = cluster.link("a", "b")
    link.loss, link.latency = 0.25, (0.1, 0.2)
    cluster.heal()
    assert (link.loss, link.latency) == (0.25, pytest.approx((0.1, 0.2)))
    assert cluster.link("b", "a").loss == 0, "each direction for itself"
    link.latency = 0.05
    assert link.latency == (0.05, 0.05) and (link.src, link.dst) == ("a", "b")


@virtual
async def test_messages_are_delayed_by_the_latency() -> None:
    cluster, leader = await led(latency=0.5)
    before = cluster.clock.now
    await cluster[leader].group.execute(INC())
    assert cluster.clock.now - before == pytest.approx(1.0)


@virtual
async def test_drop_predicate_sees_messages_until_its_rule_is_removed() -> None:
    cluster, leader = await led()
    seen: list[tuple[Any, ...]] = []
    rule = cluster.drop(lambda m: seen.append((m.src, m.dst, m.kind, m.term, dict(m.payload))))  # type: ignore[func-returns-value]
    await cluster[leader].group.execute(INC())
    assert {kind for _, _, kind, _, _ in seen} >= {"append", "append_reply"}
    append = next(s for s in seen if s[2] == "append")
    assert append[0] == leader and append[3] == 1 and append[4]["prev_index"] == 0
    assert rule.active
    rule.remove()
    rule.remove()
    count = len(seen)
    await cluster.clock.advance(5)
    assert len(seen) == count and not rule.active
    assert [verb for verb, _, _ in recorded_faults(cluster)] == ["drop", "undrop"]


@virtual
async def test_dropping_all_heartbeats_of_a_leader_ends_its_leadership() -> None:
    cluster, leader = await led()
    cluster.drop(lambda m: m.src == leader and m.kind == "heartbeat")
    assert await cluster.when().leader_changed() != leader


@virtual
async def test_drop_predicate_that_raises_is_disabled_and_fails_the_waiting_code() -> None:
    cluster, leader = await led()
    for predicate, error in ((lambda _: {}["oops"], KeyError), (lambda _: next(iter(())), RuntimeError)):
        rule = cluster.drop(predicate)
        with pytest.raises(error, match=r"drop\(predicate\) raised this for <append.* the rule is switched off"):
            await cluster[leader].group.execute(INC())
        assert not rule.active
    assert (await cluster[leader].group.execute(INC())).result == 3


@virtual
async def test_frozen_follower_commits_nothing_and_catches_up_after_the_thaw() -> None:
    cluster, leader = await led()
    frozen = others(cluster, leader)[0]
    cluster.freeze(frozen)
    await cluster[leader].group.execute_many([INC()] * 3)
    await cluster.clock.advance(1)
    assert cluster[frozen].group.committed() == 0
    cluster.thaw(frozen)
    await cluster[frozen].group.when().committed().reaches(3, timeout=0.5)


@virtual
async def test_a_fast_clock_starts_an_election_earlier() -> None:
    cluster, leader = await led(latency=0.001)
    fast, slow = others(cluster, leader)
    cluster.drift(fast, 3.0)
    cluster.drift(slow, 0.5)
    await cluster.clock.advance(1)
    cluster.kill(leader)
    stood = cluster[fast].group.when().leader_changed(timeout=30)
    await stood
    first = next(row for row in cluster.recorder.rows if row[1] == "election" and row[3] >= 2)
    assert first[2] == fast


@virtual
async def test_timeout_now_elects_the_peer_without_waiting_for_an_election_timeout() -> None:
    cluster, leader = await led(5)
    chosen = others(cluster, leader)[0]
    before = cluster.clock.now
    cluster.timeout_now(chosen)
    assert await cluster.when().leader_changed() == chosen
    assert cluster.clock.now - before < 0.1


@virtual
async def test_peers_with_another_key_or_machine_never_bond() -> None:
    network = Network(seed=3)
    key = GroupKey.from_secret("k")
    one = network.peer("a").groups().with_key(key).with_state_machine(Counter()).join()
    two = network.peer("b").groups().with_key(GroupKey.from_secret("other")).with_state_machine(Counter()).join()
    three = network.peer("c").groups().with_key(key).join()
    four = network.peer("d").groups().with_key(key).with_state_machine(Counter()).join()
    await network.clock.advance(10)
    assert [len(g.bonds()) for g in (one, two, three, four)] == [1, 0, 0, 1]
    assert one.leader() == four.leader() is not None


@virtual
async def test_authorize_prevents_bonds_with_rejected_peers() -> None:
    network = Network(seed=3)
    key = GroupKey.from_secret("k")
    one = network.peer("a").groups().with_key(key).authorize(lambda peer: peer != "c").join()
    two, three = (network.peer(name).groups().with_key(key).join() for name in "bc")
    await network.clock.advance(10)
    assert "c" not in one.bonds() and "b" in one.bonds() and "a" not in three.bonds() and "b" in three.bonds()
    assert "a" in two.bonds()


@virtual
async def test_cluster_post_injects_a_fault_later_and_refuses_an_unknown_fault_name() -> None:
    cluster, leader = await led()
    cluster.post("kill", leader)
    assert cluster[leader].alive
    await cluster.when().leader_changed()
    assert not cluster[leader].alive
    with pytest.raises(ValueError, match=r"post\(\.\.\.\) got the unknown verb 'explode'"):
        cluster.post("explode")


@virtual
async def test_link_settings_can_be_scheduled_and_are_replayed() -> None:
    cluster, _ = await led()
    cluster.at(1.0, "link", "a", "b", "loss", 0.5)
    cluster.at(1.5, "link", "a", "b", "latency", 0.1)
    await cluster.clock.advance(2)
    assert (cluster.link("a", "b").loss, cluster.link("a", "b").latency) == (0.5, (0.1, 0.1))
    assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()
    with pytest.raises(ValueError, match="a link setting must be latency, loss, duplicate or reorder, not 'los'"):
        cluster.at(1.0, "link", "a", "b", "los", 0.5)


def test_run_with_a_scheduled_drop_rule_cannot_be_replayed() -> None:
    cluster = Cluster(3)
    cluster.at(1.0, "drop", lambda message: False)
    assert cluster.recorder.inputs[-1][2:] == ("at", 1.0, "drop", "<lambda>"), "a recording holds data, not code"
    with pytest.raises(ValueError, match="this run had a drop rule, whose predicate is code"):
        replay(cluster.timeline)


class Ring:
    """A host of another protocol."""

    protocol = "TokenRing"


@pytest.mark.parametrize(
    ("verb", "arguments", "purpose"),
    [
        ("timeout_now", ("a",), "makes a Raft peer start an election"),
        ("align_timers", (), "sets the election timers of Raft peers"),
        ("fail_disk", ("a",), "makes the log storage of a Raft peer fail"),
    ],
)
def test_raft_specific_faults_are_refused_for_other_protocols(
    verb: str, arguments: tuple[Any, ...], purpose: str
) -> None:
    network = Network()
    network.peer("a")
    network._world.processes["a"].hosts["ring"] = Ring()
    for call in (getattr(network, verb), partial(network.at, 1.0, verb)):
        with pytest.raises(TypeError, match=f"{verb} {purpose}, but this cluster runs TokenRing"):
            call(*arguments)


@virtual
async def test_follower_whose_replies_are_cut_keeps_following_the_leader() -> None:
    """The leader keeps sending to the follower, although it receives no replies."""
    cluster, leader = await led(3)
    silent = others(cluster, leader)[0]
    cluster.cut(silent, leader, one_way=True)
    await cluster[leader].group.execute(INC())
    await cluster.clock.advance(30)
    assert cluster[silent].group.leader() == leader and cluster[silent].group.term() == 1
    assert cluster[silent].group.log_position().index == 1
