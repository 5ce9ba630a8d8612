"""``Bonds`` and ``Bond``, the objects that ``group.bonds()`` provides.

A *bond* is a connection between two peers of a Raft group. The classes here store no connection state of their own, but
read it from the peer's host. ``raft/bonds.py`` decides when a bond is established and when it ends.
"""

from __future__ import annotations

from collections.abc import Iterator
from html import escape
from typing import TYPE_CHECKING, Any

from groupkit.cluster.notebook import html_tables
from groupkit.cluster.waits import missed_changes
from groupkit.internal.arguments import is_whole
from groupkit.internal.formulas import without_formulas
from groupkit.plain import PeerId
from groupkit.runtime.futures import Wait
from groupkit.runtime.handles import Handle, HelpfulHandle
from groupkit.runtime.subscriptions import NOT_YET

if TYPE_CHECKING:
    from groupkit.cluster.groups.group import Group


class Bond(HelpfulHandle):
    """A connection between two peers of a group, as seen from one of them.

    Get one from ``group.bonds()``, for example with ``group.bonds()["b"]``.
    """

    __slots__ = ("_group", "_peer", "_serial")

    def __init__(self, group: Group, peer: str, serial: int) -> None:
        self._group = group
        self._peer = peer
        self._serial = serial

    def peer_id(self) -> PeerId:
        """Returns the name of the peer at the other end."""
        return PeerId(self._peer)

    def id(self) -> int:
        """Returns the serial number of this connection.

        Both ends see the same number. If the peers reconnect, the new bond has a new number.
        """
        return self._serial

    def is_up(self) -> bool:
        """Whether this peer still considers the connection to be up.

        After the link is cut, this remains True until the peer detects the failure.
        """
        end = self._group._host.bonds.get(self._peer)
        return end is not None and end.serial == self._serial

    def cut(self) -> None:
        """Cut the network link between the two peers, in both directions.

        The bond does not end immediately, but only after the peers have missed enough heartbeats.
        """
        self._group.network.cut(self._group.peer_id(), self._peer)

    def heal(self) -> None:
        """Heal the network link between the two peers. If the bond has ended, they establish a new one."""
        self._group.network.heal(self._group.peer_id(), self._peer)

    def _where(self, name: str) -> str:
        """Returns the expression to suggest if ``name`` is a setting of the underlying link, and otherwise ""."""
        if name in ("latency", "loss", "duplicate", "reorder"):
            return f'cluster.link("{self._group.peer_id()}", "{self._peer}").{name}'
        return ""

    def _state(self) -> str:
        return html_tables.bond_state(self._group._host, self._peer) if self.is_up() else "down"

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Bond) and (self._serial, self._peer) == (other._serial, other._peer)

    def __hash__(self) -> int:
        return hash((self._serial, self._peer))

    def __repr__(self) -> str:
        return f"<bond {self._serial} of {self._group.peer_id()} with {self._peer}, {self._state()}>"


class Bonds(Handle):
    """A live view of a peer's *bonds*, which are its connections to the other peers of its group.

    ``group.bonds()`` returns this view, and ``bonds["b"]`` is the bond with peer b. Iterating over the view yields the
    bonds that existed when the iteration began, sorted by the name of the other peer.

    Examples
    --------
    >>> from groupkit import Cluster
    >>> group = Cluster(3)["a"].group
    >>> await group.when().online()
    >>> [bond.peer_id() for bond in group.bonds()]
    [PeerId('b'), PeerId('c')]
    """

    __slots__ = ("_group",)

    def __init__(self, group: Group) -> None:
        self._group = group

    def __iter__(self) -> Iterator[Bond]:
        return self.iter()

    def iter(self) -> Iterator[Bond]:
        """Returns an iterator over the current bonds."""
        ends = self._group._host.bonds
        return iter([Bond(self._group, peer, ends[peer].serial) for peer in sorted(ends)])

    def __len__(self) -> int:
        return len(self._group._host.bonds)

    def __contains__(self, peer: object) -> bool:
        name = peer.peer_id() if isinstance(peer, Bond) else getattr(peer, "id", peer)
        return isinstance(name, str) and name in self._group._host.bonds

    def get(self, peer: str) -> Bond | None:
        """Returns the current bond with ``peer``, or None. Raises ``UnknownPeer`` if there is no such peer."""
        name = self._group._member.name(peer)
        end = self._group._host.bonds.get(name)
        return None if end is None else Bond(self._group, name, end.serial)

    def __getitem__(self, peer: Any) -> Bond:
        """Returns the current bond with the named peer or, given an integer, the bond at that position.

        Raises ``LookupError`` if there is no such bond.
        """
        if is_whole(peer):
            if not -len(self) <= peer < len(self):
                raise IndexError(f"there is no bond at position {peer} of {self!r}")
            return list(self)[int(peer)]
        bond = self.get(peer)
        if bond is None:
            ends = f"{self._group._host.id!r}, {self._group._member.name(peer)!r}"
            raise KeyError(
                f"there is no bond with {peer} in {self!r}. A bond requires that both peers are running and that the "
                f"links between them are not cut. To control the links, use cluster.cut({ends}) and "
                f"cluster.heal({ends})"
            )
        return bond

    def _ipython_key_completions_(self) -> list[str]:
        """Returns the names that IPython offers as tab completions after ``bonds["``."""
        return sorted(self._group._host.bonds)

    def changed(self, *, timeout: float | None = None) -> Wait[Bonds]:
        """Returns a future that resolves to this view when a bond comes up or goes down."""
        member = self._group._member
        wait: Wait[Bonds] = member.future("bonds().changed()", timeout, change=missed_changes.BONDS, prefix="group.")
        had_bonds = len(self) > 0  # the host reports a kill even if it had no bonds, which is not a change
        member.changes().bond_changes.add(wait, lambda: self if had_bonds or len(self) else NOT_YET)
        return wait

    def __repr__(self) -> str:
        states = {bond.peer_id(): bond._state() for bond in self}
        names = [name if state == "up" else f"{name} ({state})" for name, state in states.items()]
        return f"<bonds of {self._group.peer_id()}: {', '.join(names) or 'nobody'}>"

    @without_formulas
    def _repr_html_(self) -> str:
        rows = [html_tables.row(map(escape, (bond.peer_id(), str(bond.id()), bond._state()))) for bond in self]
        return html_tables.table(f"bonds of {escape(self._group.peer_id())}", rows, ("peer", "bond number", "state"))
