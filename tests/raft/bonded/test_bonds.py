"""Tests how bonds form, close and form again, and how ``bonds()`` reports them.

The expected times follow from the configuration. By default, a bond closes after 10 missed heartbeats of 0.5 s.
"""

from __future__ import annotations

import pytest

from groupkit import (
    Cluster,
    ConsensusConfig,
    Counter,
    GroupKey,
    KeyValue,
    Network,
    NoOp,
    Rules,
    StateMachine,
    UnknownPeer,
)
from tests.helpers import virtual
from tests.raft.bonded.helpers import KEY, PATIENCE, co_members, join, joined, rows


@virtual
async def test_peers_in_overlapping_groups_bond_only_with_members_of_the_same_group() -> None:
    network = Network(seed=2)
    members = {"one": "dba", "two": "bcd", "three": "ad"}
    groups = {
        (name, peer): join(network, peer, key=GroupKey.from_secret(name))
        for name, peers in members.items()
        for peer in peers
    }
    await network.clock.advance(15)
    for (name, peer), group in groups.items():
        assert co_members(group) == sorted(set(members[name]) - {peer}), (name, peer)
    assert len({group.id() for group in groups.values()}) == 3


@virtual
async def test_group_id_is_the_same_only_if_key_machine_signature_config_and_rules_match() -> None:
    class Tally(StateMachine):
        signature = "Counter"

    network = Network(seed=1)
    same = [join(network, "a", Counter()), join(network, "b", Counter()), join(network, "c", Tally())]
    assert len({group.id() for group in same}) == 1, "the signature counts, not the class"
    others = [
        join(network, "d", KeyValue()),
        join(network, "e", Counter(), key=GroupKey.from_secret("another")),
        join(network, "f", Counter(), key=GroupKey.random()),
        join(network, "g", Counter(), config=ConsensusConfig(election_timeout=2.1)),
        join(network, "h", Counter(), config=ConsensusConfig(snapshot_every=10)),
        join(network, "i", Counter(), config=ConsensusConfig(voters=("i",))),
        network.peer("j").groups().with_key(KEY).with_state_machine(Counter()).with_rules(Rules(pre_vote=False)).join(),
    ]
    assert len({group.id() for group in [same[0], *others]}) == 1 + len(others)
    await network.clock.advance(10)
    assert all(len(group.bonds()) == 0 for group in others)
    assert co_members(same[0]) == ["b", "c"]


@pytest.mark.parametrize(
    ("different", "reason"),
    [
        ({"key": GroupKey.from_secret("wrong")}, "they know different keys"),
        ({"config": ConsensusConfig(election_timeout=3)}, "their consensus configurations differ"),
        ({"machine": NoOp()}, "their machines differ, KeyValue and NoOp"),
    ],
)
def test_peers_with_different_settings_do_not_connect_and_both_record_the_reason(
    different: dict[str, object], reason: str
) -> None:
    @virtual
    async def check() -> None:
        network = Network(seed=1)
        alice = join(network, "alice", KeyValue())
        bob = join(network, "bob", **different)  # type: ignore[arg-type]
        await network.clock.advance(10)
        assert len(alice.bonds()) == len(bob.bonds()) == 0
        for group, other in ((alice, "bob"), (bob, "alice")):
            events = group.timeline.events()
            reported = [
                text for text in events[events.peer == group.peer_id()].text if f"{other} is in another group" in text
            ]
            assert len(reported) == 1
            assert reason in reported[0] or reason.replace("KeyValue and NoOp", "NoOp and KeyValue") in reported[0]
            assert len(group.timeline.bonds()) == 0

    check()


@virtual
async def test_chain_of_bonds_becomes_a_full_mesh_when_the_cut_links_are_healed() -> None:
    network = Network(seed=4)
    for name in "abcde":
        network.peer(name)
    pairs = [(x, y) for x in "abcde" for y in "abcde" if x < y]
    chain = [("a", "b"), ("b", "c"), ("c", "d"), ("d", "e")]
    for x, y in pairs:
        if (x, y) not in chain:
            network.cut(x, y)
    groups = [join(network, name) for name in "abcde"]
    await network.clock.advance(20)
    assert [co_members(group) for group in groups] == [["b"], ["a", "c"], ["b", "d"], ["c", "e"], ["d"]]
    network.heal()
    await network.clock.advance(5)
    for group in groups:
        assert co_members(group) == [name for name in "abcde" if name != group.peer_id()]


@virtual
async def test_each_bond_has_a_unique_id_that_is_the_same_on_both_sides() -> None:
    groups = await joined(Network(seed=1), "abcd")
    by_pair: dict[frozenset[str], set[int]] = {}
    for group in groups:
        for bond in group.bonds().iter():
            assert bond.is_up()
            by_pair.setdefault(frozenset((group.peer_id(), bond.peer_id())), set()).add(bond.id())
    assert len(by_pair) == 6 and all(len(ids) == 1 for ids in by_pair.values())
    assert len(set.union(*by_pair.values())) == 6


@virtual
async def test_list_of_bonded_peers_updates_live_but_an_existing_iterator_over_it_does_not() -> None:
    network = Network(seed=1)
    alice, bob = join(network, "alice"), join(network, "bob")
    bonds = alice.bonds()
    assert len(bonds) == 0 and list(bonds) == [] and bonds.get("bob") is None and "bob" not in bonds
    changed = bonds.changed()  # The wait starts here, before the bond forms.
    await network.clock.advance(1)
    assert await changed is bonds
    assert len(bonds) == 1 and "bob" in bonds and bonds.get("bob") == next(iter(bonds))
    assert network.peer("bob") in bonds and network.peer("alice") not in bonds
    walk = bonds.iter()
    network.kill("alice")
    assert [bond.peer_id() for bond in walk] == ["bob"] and len(bonds) == 0
    with pytest.raises(UnknownPeer, match="carol"):
        bonds.get("carol")
    assert ">alice</td>" in bob.bonds()._repr_html_() and "<td" not in bonds._repr_html_()


@virtual
async def test_cut_bond_closes_on_both_sides_after_missed_heartbeats_and_healing_creates_a_new_one() -> None:
    network = Network(seed=1)
    groups = await joined(network, "ab")
    old = groups[0].bonds().get("b")
    assert old is not None
    falls = [group.bonds().changed() for group in groups]
    began = network.clock.now
    old.cut()
    assert old.is_up(), "nobody can know it yet"
    for fall in falls:
        await fall
    assert 5.0 <= network.clock.now - began <= 6.5, "ten heartbeats of half a second were missed"
    assert not old.is_up() and [len(group.bonds()) for group in groups] == [0, 0]
    await network.clock.advance(60)
    assert [len(group.bonds()) for group in groups] == [0, 0]
    rise = groups[1].bonds().changed()
    began = network.clock.now
    old.heal()
    await rise
    assert network.clock.now - began < 1.0
    await network.clock.advance(1)
    new = [group.bonds().get(other) for group, other in zip(groups, "ba")]
    assert new[0] is not None and new[1] is not None
    assert new[0].id() == new[1].id() != old.id()
    assert new[0].is_up() and not old.is_up()
    ended = groups[0].timeline.bonds()
    assert list(ended.open) == [False, True] and "missed 10 heartbeats" in ended.reason.iloc[0]


@virtual
async def test_bond_survives_a_cut_that_is_healed_before_too_many_heartbeats_are_missed() -> None:
    network = Network(seed=1)
    groups = await joined(network, "ab")
    old = groups[0].bonds().get("b")
    assert old is not None
    old.cut()
    await network.clock.advance(3)
    old.heal()
    await network.clock.advance(30)
    assert old.is_up() and len(rows(groups[0], "bond")) == 2


@virtual
async def test_one_way_cut_closes_the_bond_on_both_sides() -> None:
    network = Network(seed=1)
    groups = await joined(network, "ab")
    network.cut("a", "b", one_way=True)
    await network.clock.advance(15)
    assert [len(group.bonds()) for group in groups] == [0, 0]
    network.heal("a", "b")
    await network.clock.advance(5)
    assert [co_members(group) for group in groups] == [["b"], ["a"]]


@virtual
async def test_peer_that_restarts_before_its_bonds_time_out_gets_new_bonds() -> None:
    network = Network(seed=1)
    groups = await joined(network, "abc")
    old = {group.peer_id(): group.bonds().get("b") for group in groups if group.peer_id() != "b"}
    network.kill("b")
    assert len(groups[1].bonds()) == 0 and "b" in groups[0].bonds()
    await network.clock.advance(1)
    network.restart("b")
    await network.clock.advance(2)
    for peer, bond in old.items():
        assert bond is not None and not bond.is_up()
        here, there = groups["abc".index(peer)].bonds().get("b"), groups[1].bonds().get(peer)
        assert here is not None and there is not None and here.id() == there.id() != bond.id()


@virtual
async def test_bonds_to_a_killed_peer_close_after_its_heartbeats_are_missed() -> None:
    network = Network(seed=1)
    groups = await joined(network, "abc")
    network.kill("c")
    await network.clock.advance(7)
    assert [co_members(group) for group in groups] == [["b"], ["a"], []]


@virtual
async def test_bond_timeout_follows_from_max_missed_heartbeats_and_heartbeat_interval() -> None:
    network = Network(seed=1)
    config = ConsensusConfig(heartbeat_interval=0.2, max_missed_heartbeats=3)
    groups = await joined(network, "ab", config=config)
    network.cut("a", "b")
    began = network.clock.now
    await groups[0].bonds().changed(timeout=PATIENCE)
    assert 0.6 <= network.clock.now - began <= 1.0


@virtual
async def test_cut_bond_closes_on_time_when_heartbeats_have_no_jitter() -> None:
    for interval in (0.1, 0.3, 0.313, 0.7):  # Sums of these floats have rounding errors.
        network = Network(seed=1)
        config = ConsensusConfig(heartbeat_interval=interval, heartbeat_jitter=0.0, max_missed_heartbeats=7)
        groups = await joined(network, "ab", config=config)
        network.cut("a", "b")
        began = network.clock.now
        await groups[0].bonds().changed(timeout=PATIENCE)
        assert 7 * interval - 1e-9 <= network.clock.now - began <= 8 * interval + 1e-9
        await network.close()


@virtual
async def test_bonds_stay_up_and_commands_commit_with_30_percent_packet_loss() -> None:
    network = Network(seed=8)
    for x, y in (("a", "b"), ("b", "a"), ("a", "c"), ("c", "a"), ("b", "c"), ("c", "b")):
        network.link(network.peer(x), network.peer(y)).loss = 0.3
    groups = [join(network, name) for name in "abc"]
    await network.clock.advance(60)
    assert [co_members(group) for group in groups] == [["b", "c"], ["a", "c"], ["a", "b"]]
    await groups[0].execute(KeyValue.Put("x", 1), timeout=PATIENCE)


@virtual
async def test_bond_handshake_uses_fresh_nonces_and_never_sends_the_key() -> None:
    secret = "travels never"
    network = Network(seed=1)
    seen: list[object] = []
    network.drop(lambda message: bool(seen.append((message.kind, message.payload))))
    groups = [join(network, name, key=GroupKey.from_secret(secret)) for name in "ab"]
    await network.clock.advance(3)
    network.cut("a", "b")
    await network.clock.advance(10)
    network.heal()
    await network.clock.advance(3)
    assert len(groups[0].bonds()) == 1
    hellos = [payload["nonce"] for kind, payload in seen if kind == "hello"]  # type: ignore[misc]
    proofs = [payload["proof"] for kind, payload in seen if kind in ("welcome", "proof")]  # type: ignore[misc]
    assert len(set(hellos)) == len(hellos) >= 2 and all(len(nonce) == 16 for nonce in hellos)
    assert len(set(proofs)) == 4 and all(len(proof) == 32 for proof in proofs)
    raw = GroupKey.from_secret(secret)._secret  # These bytes must not appear in any message.
    assert all(raw not in repr(payload).encode() and repr(raw) not in repr(payload) for _, payload in seen)  # type: ignore[misc]
    assert secret not in repr(seen)


@virtual
async def test_peers_of_a_new_cluster_are_bonded_from_the_start() -> None:
    async with Cluster(4, quorum="bonded", seed=1) as cluster:
        for peer in cluster:
            assert co_members(peer.group) == [other.id for other in cluster if other.id != peer.id]
