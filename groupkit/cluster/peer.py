"""``Peer``, the handle for one simulated server, and the functions that generate and validate peer names."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.groups.group import Group
from groupkit.cluster.protocols.node_views import ReadOnly
from groupkit.internal.arguments import is_whole
from groupkit.plain import PeerId
from groupkit.runtime.handles import HelpfulHandle
from groupkit.timeline.verbs import PEER_VERBS

if TYPE_CHECKING:
    from groupkit.cluster.groups.builder import GroupBuilder
    from groupkit.cluster.protocols.nodes import NodeProtocol
    from groupkit.cluster.protocols.raft import RaftProtocol
    from groupkit.cluster.run import Run
    from groupkit.runtime.futures import Wait

MAX_PEERS: Final = 100


class Peer(HelpfulHandle):
    """One simulated server, such as ``cluster["a"]``.

    The attribute ``id`` holds the peer's name, and a peer compares equal to its name. Submit commands and queries
    through its ``group`` or, with a protocol of your own, use ``request``. To inject a fault, call a method of the
    cluster, such as ``cluster.kill(peer)``.
    """

    __slots__ = ("__weakref__", "_network", "_protocol", "_run", "id")

    def __init__(self, network: Any, run: Run, protocol: RaftProtocol | NodeProtocol, id: PeerId) -> None:
        self._network = network
        self._run = run
        self._protocol = protocol
        self.id = id

    @property
    def alive(self) -> bool:
        """Whether the peer is up. A frozen peer counts as alive. False once the network has been closed."""
        self._run.pump.note_read()
        return not self._run.ended and self._run.world.processes[self.id].alive

    @property
    def frozen(self) -> bool:
        """Whether the peer is frozen (paused). See ``Network.freeze``."""
        self._run.pump.note_read()
        return self._run.world.processes[self.id].frozen

    @property
    def place(self) -> str | None:
        """The name of the peer's place, or None if it has none. See ``Cluster.places``."""
        self._run.pump.note_call()
        return self._run.world.built.places.get(self.id)

    @property
    def node(self) -> Any:
        """A read-only copy of the protocol's current state on this peer.

        With groupkit's Raft, it has the attributes ``role``, ``term``, ``leader``, ``log``, ``committed`` and
        ``machine``. With a protocol of your own, it has the attributes of your node. Objects from outside the node,
        such as a constant or a database that all peers share, are not copied. Neither are open files and locks.

        While the peer is down, you get its last state before the crash, so ``role`` may still be "leader".
        """
        self._run.pump.note_read()
        text, attributes, cls = self._protocol.node(self.id)
        return ReadOnly(text, attributes, cls)

    @property
    def group(self) -> Group:
        """The Raft group as this peer sees it. Available only on peers that run groupkit's Raft.

        Raises ``UnknownPeer`` unless the peer is in exactly one group. If it has joined several, use the ``Group`` that
        each ``join()`` returned.
        """
        group: Group = self._protocol.group(self._network, self.id)
        return group

    def groups(self) -> GroupBuilder:
        """Returns a builder for joining a group with this peer: ``peer.groups().with_key(key).join()``."""
        builder: GroupBuilder = self._protocol.groups(self._network, self.id)
        return builder

    def request(
        self, value: Any, timeout: float | None = None, key: Any = None, *, client: str | None = None
    ) -> Wait[Any]:
        """Send a client request to this peer, and return a future that resolves to the response.

        This method is for protocols of your own. With groupkit's Raft, use ``group.execute`` or ``group.query``.

        Parameters
        ----------
        value : plain data
            The request, which is passed to the node's ``on_client_request`` handler.
        timeout : float, optional
            How long to wait for the response, in virtual seconds.
        key : plain data, optional
            Identifies the request across retries. Attempts with the same key count as a single operation in
            ``cluster.history()``.

            However, reusing a key with a different value starts a new operation in these cases:

            - Both values are inputs of the checker's built-in models, such as ``("write", 5)``. This does not apply if
              the difference could be a retry counter, as when an unanswered ``("inc", 1)`` becomes ``("inc", 2)``.
            - The client has moved on to another request since it received the response, and the two values differ in
              more than just their numbers.
        client : str, optional
            The name of the client, which appears as ``request.client`` in the node, and in ``cluster.history()``. The
            default is "client". Each client has its own keys, so a retry must repeat both ``client`` and ``key``.

        Raises
        ------
        Refused
            If the node refuses the request.
        Offline
            If the peer is down.
        OutcomeUnknown
            If the peer goes down before it responds, or the timeout expires.
        """
        try:
            answer: Wait[Any] = self._protocol.request(self.id, value, timeout, key, client)
        except Exception:
            self._note_call()  # For a valid request, the protocol object has already done this.
            raise
        return answer

    def _note_call(self) -> None:
        self._run.pump.note_call()

    def _where(self, name: str) -> str:
        """Returns the alternative that the ``AttributeError`` for the missing attribute ``name`` suggests, or ""."""
        if hasattr(Group, name):
            return f"peer.group.{name}"
        if name in ("machine", "log"):
            return f"peer.node.{name}"
        if name in ("state", "value"):
            return "peer.node, which has the state of the protocol, and with Raft also the machine"
        if name == "name":
            return "peer.id"
        return f"cluster.{name}(peer)" if name in PEER_VERBS else ""

    def __eq__(self, other: object) -> bool:
        if isinstance(other, str):  # such as the result of ``cluster.leader()``
            return self.id == other
        return isinstance(other, Peer) and self.id == other.id and self._run is other._run

    def __hash__(self) -> int:
        return hash(self.id)

    def __repr__(self) -> str:
        process = self._run.world.processes[self.id]
        if self._run.ended:
            state = self._run.ended
        elif process.frozen:
            state = "frozen"
        else:
            state = "alive" if process.alive else "down"
        return f"<Peer {self.id}, {state}>"


def checked_name(name: object) -> PeerId:
    """Returns ``name`` as a ``PeerId``. Raises an error unless it is a string of 1 to 40 printable characters."""
    if not isinstance(name, str):
        raise TypeError(f"a peer's name must be a string, not {name!r} ({type(name).__name__})")
    if not name.strip() or len(name) > 40 or not name.isprintable():
        raise ValueError(f"a peer's name must have 1 to 40 printable characters and must not be blank, not {name!r}")
    return PeerId(name)


def peer_names(count: int) -> list[str]:
    """Returns ``count`` default names in sorted order: "a" to "z", or "n001", "n002", ... for more than 26 peers."""
    if count <= 26:
        return [chr(ord("a") + i) for i in range(count)]
    return [f"n{i + 1:03d}" for i in range(count)]


def free_peer_names(count: int, taken: Collection[str]) -> list[str]:
    """Like ``peer_names``, but skips the ``taken`` names. If the letters run out, it continues with "n001"."""
    letters = peer_names(26) if count <= 26 else []
    numbered = [f"n{number:03d}" for number in range(1, count + len(taken) + 1)]
    return [name for name in (*letters, *numbered) if name not in taken][:count]


def checked_peers(peers: Any) -> list[str]:
    """Validate the ``peers`` argument of a new cluster, which is a count or a list, and return the sorted names."""
    if is_whole(peers):
        if not 1 <= peers <= MAX_PEERS:
            raise ValueError(f"peers must be a count from 1 to {MAX_PEERS} or a list of names, not {peers!r}")
        return peer_names(int(peers))
    if isinstance(peers, str | bytes) or not isinstance(peers, Iterable):
        raise TypeError(f"peers must be a count from 1 to {MAX_PEERS} or a list of names, not {peers!r}")
    names = [str(checked_name(name)) for name in peers]
    if not names:
        raise ValueError(f"peers is empty: a cluster needs 1 to {MAX_PEERS} peers")
    if len(names) > MAX_PEERS:
        raise ValueError(f"a cluster can have at most {MAX_PEERS} peers, not {len(names)}")
    for name in names:
        if names.count(name) > 1:
            raise ValueError(f"the name {name!r} appears more than once: each peer needs a unique name")
    return sorted(names)
