"""Helpers that let peers join a group, and that inspect their logs and state machines."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from groupkit import Cluster, ConsensusConfig, Consistency, Group, GroupKey, KeyValue, Network, PeerId, StateMachine

KEY = GroupKey.from_secret("a secret for tests")
PATIENCE = 60.0  # A timeout in virtual seconds, far longer than a healthy group needs.


def join(
    network: Network,
    name: str,
    machine: StateMachine | None = None,
    *,
    key: GroupKey = KEY,
    config: ConsensusConfig | None = None,
    storage: Any = None,
) -> Group:
    """Lets the peer ``name`` join the group of ``key``. The default state machine is a ``KeyValue``."""
    builder = network.peer(name).groups().with_key(key).with_state_machine(machine or KeyValue())
    if config is not None:
        builder = builder.with_consensus_config(config)
    if storage is not None:
        builder = builder.with_log_storage(storage)
    return builder.join()


async def joined(network: Network, names: Iterable[str], **options: Any) -> list[Group]:
    """Lets these peers join, and waits until all of them are online and bonded with each other."""
    groups = [join(network, name, **options) for name in names]
    for group in groups:
        await group.when().online(timeout=PATIENCE)
        while len(group.bonds()) < len(groups) - 1:
            await group.bonds().changed(timeout=PATIENCE)
    await network.clock.advance(1)  # Give the leader time to hear from all of them.
    return groups


def co_members(group: Group) -> list[PeerId]:
    """Returns the peers that this one is bonded with, in the order of ``bonds()``."""
    return [bond.peer_id() for bond in group.bonds()]


def leader_of(groups: list[Group]) -> Group:
    """Returns the handle of the only leader."""
    (leader,) = [group for group in groups if group.is_leader()]
    return leader


def groups_of(cluster: Cluster) -> list[Group]:
    return [peer.group for peer in cluster]


def rows(group: Group, kind: str, peer: str | None = None) -> list[tuple[Any, ...]]:
    """Returns the recorded rows of one kind, for one peer or for all peers."""
    return [row for row in group.timeline.recorder.rows if row[1] == kind and peer in (None, row[2])]


def log_of(group: Group) -> list[tuple[int, str, Any]]:
    """Returns (term, leader of that term, command) for each recorded entry. The group must not use snapshots."""
    entries: list[Any] = []
    for row in rows(group, "log", group.peer_id()):
        del entries[row[3] - 1 :]
        entries += row[4]
    return [(int(term), getattr(term, "leader", ""), command) for term, command, _ in entries]


async def items(group: Group) -> Any:
    """Returns the contents of this peer's own ``KeyValue`` machine."""
    return (await group.query(KeyValue.Items(), Consistency.WEAK)).result


def replayed(log: list[tuple[int, str, Any]]) -> dict[Any, Any]:
    """Returns the contents of a ``KeyValue`` after the ``Put`` commands in this log. No-op entries are skipped."""
    held: dict[Any, Any] = {}
    for _, _, command in log:
        if isinstance(command, KeyValue.Put):
            held[command.key] = command.value
    return held


async def settled(groups: list[Group]) -> None:
    """Waits until all peers agree on the leader, the term, the commit index and the log position."""
    network = groups[0].network
    for _ in range(20):
        await network.clock.advance(5)
        if len({(g.leader(), g.term(), g.committed(), g.log_position()) for g in groups}) == 1:
            return
    raise AssertionError("not settled after 100 virtual seconds: " + "; ".join(map(repr, groups)))


async def assert_equal(groups: list[Group]) -> None:
    """Asserts that all peers have the same, fully committed log, and that each machine matches that log."""
    await settled(groups)
    logs = [log_of(group) for group in groups]
    assert all(log == logs[0] for log in logs)
    assert {int(group.committed()) for group in groups} == {len(logs[0])}
    expected = replayed(logs[0])
    for group in groups:
        assert await items(group) == expected, group


async def put(group: Group, *keys: Any) -> list[Any]:
    """Writes each key through this peer, waits for the acknowledgement, and returns the keys."""
    for key in keys:
        await group.execute(KeyValue.Put(key, str(group.peer_id())), timeout=PATIENCE)
    return list(keys)


def key_of(text: str) -> str:
    """Extracts the key from the text of a ``Put``, as ``timeline.commands()`` shows it."""
    return text.split("key='")[1].split("'")[0]
