"""``Peer``, and the names of peers."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final

from groupkit.arguments import is_whole
from groupkit.cluster.groups.group import Group
from groupkit.cluster.protocols.node_views import ReadOnly
from groupkit.plain import PeerId
from groupkit.runtime.handles import HelpfulHandle
from groupkit.timeline.verbs import PEER_VERBS

if TYPE_CHECKING:
    from groupkit.cluster.groups.builder import GroupBuilder
    from groupkit.cluster.protocols.nodes import NodeProtocol
    from groupkit.cluster.protocols.raft import RaftProtocol
    from groupkit.cluster.run import Run
    from groupkit.runtime.futures import Wait

MOST_PEERS: Final = 100


class Peer(HelpfulHandle):
    """One simulated process of a network. ``id`` is its name."""

    __slots__ = ("__weakref__", "_network", "_protocol", "_run", "id")

    def __init__(self, network: Any, run: Run, protocol: RaftProtocol | NodeProtocol, id: PeerId) -> None:
        self._network = network
        self._run = run
        self._protocol = protocol
        self.id = id

    @property
    def alive(self) -> bool:
        """Whether the process runs; a frozen one does. False after the network was closed."""
        return not self._run.ended and self._run.world.processes[self.id].alive

    @property
    def frozen(self) -> bool:
        """Whether the process is frozen."""
        return self._run.world.processes[self.id].frozen

    @property
    def node(self) -> Any:
        """The protocol's state at this moment, as a copy that cannot be changed. Of groupkit's own Raft: ``role``,
        ``term``, ``leader``, ``log``, ``committed`` and ``machine``."""
        text, attributes, cls = self._protocol.node(self.id)
        return ReadOnly(text, attributes, cls)

    @property
    def group(self) -> Group:
        """The ``Group`` of this peer. ``UnknownPeer`` if it is in no group, or in several: then keep what ``join()``
        returned. Only peers that run groupkit's own Raft have one."""
        group: Group = self._protocol.group(self._network, self.id)
        return group

    def groups(self) -> GroupBuilder:
        """The first step to join a group: ``peer.groups().with_key(key).join()``."""
        builder: GroupBuilder = self._protocol.groups(self._network, self.id)
        return builder

    def request(self, value: Any, timeout: float | None = None, key: Any = None) -> Wait[Any]:
        """Ask a peer that runs a protocol of your own, as a client; the result is its answer.

        ``timeout`` is in virtual seconds. A client that tries again gives the same ``key``: it is one operation in
        ``cluster.history()``. Raises ``Refused``, ``Offline`` (the peer is down) or ``OutcomeUnknown`` (it went down
        before it answered, or the timeout ran out)."""
        answer: Wait[Any] = self._protocol.request(self.id, value, timeout, key)
        return answer

    def _where(self, name: str) -> str:
        return f"peer.group.{name}" if hasattr(Group, name) else f"cluster.{name}(peer)" if name in PEER_VERBS else ""

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Peer) and self.id == other.id and self._run is other._run

    def __hash__(self) -> int:
        return hash(self.id)

    def __repr__(self) -> str:
        ended, state = self._run.ended, "alive" if self.alive else "down"
        return f"<Peer {self.id}, {ended or ('frozen' if self.frozen else state)}>"


def checked_name(name: object) -> PeerId:
    """A peer's name: text of 1 to 40 printable characters."""
    if not isinstance(name, str):
        raise TypeError(f"a peer's name is text, not {name!r} ({type(name).__name__})")
    if not name.strip() or len(name) > 40 or not name.isprintable():
        raise ValueError(f"a peer's name is 1 to 40 printable characters, not {name!r}")
    return PeerId(name)


def peer_names(count: int) -> list[str]:
    """ "a".."z"; from 27 on "n001", "n002", ..., so that names sort as they were made."""
    if count <= 26:
        return [chr(ord("a") + i) for i in range(count)]
    return [f"n{i + 1:03d}" for i in range(count)]


def checked_peers(peers: Any) -> list[str]:
    """The names of the peers of a new cluster, from a count or a list."""
    if is_whole(peers):
        if not 1 <= peers <= MOST_PEERS:
            raise ValueError(f"peers is a count from 1 to {MOST_PEERS} or a list of names, not {peers!r}")
        return peer_names(int(peers))
    if isinstance(peers, str | bytes) or not isinstance(peers, Iterable):
        raise TypeError(f"peers is a count from 1 to {MOST_PEERS} or a list of names, not {peers!r}")
    names = [str(checked_name(name)) for name in peers]
    if not names:
        raise ValueError(f"peers is empty: a cluster needs 1 to {MOST_PEERS} peers")
    if len(names) > MOST_PEERS:
        raise ValueError(f"a cluster has at most {MOST_PEERS} peers, not {len(names)}")
    for name in names:
        if names.count(name) > 1:
            raise ValueError(f"the name {name!r} is given twice: each peer needs its own")
    return sorted(names)
