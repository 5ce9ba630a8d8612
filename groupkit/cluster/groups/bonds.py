"""``group.bonds()``: ``Bonds`` is the view of a peer's connections, and ``Bond`` is one of them.

Both only read the state of the peer's host. ``raft/bonds.py`` decides when a bond begins and ends.
"""

from __future__ import annotations

from collections.abc import Iterator
from html import escape
from typing import TYPE_CHECKING, Any

from groupkit.cluster import html_tables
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
    """The connection of a peer with another peer of its group."""

    __slots__ = ("_group", "_peer", "_serial")

    def __init__(self, group: Group, peer: str, serial: int) -> None:
        self._group = group
        self._peer = peer
        self._serial = serial

    def peer_id(self) -> PeerId:
        """Returns the name of the peer on the other side."""
        return PeerId(self._peer)

    def id(self) -> int:
        """Returns the number of the connection. It is the same on both sides; a new connection gets a new number."""
        return self._serial

    def is_up(self) -> bool:
        """Whether this connection is still up on this side. After a cut that is true until the peer notices it."""
        end = self._group._host.bonds.get(self._peer)
        return end is not None and end.serial == self._serial

    def cut(self) -> None:
        """Cut the link between the two peers in both directions. The bond ends after some missed heartbeats."""
        self._group.network.cut(self._group.peer_id(), self._peer)

    def heal(self) -> None:
        """Heal the link between the two peers. If the bond has ended, they make a new one."""
        self._group.network.heal(self._group.peer_id(), self._peer)

    def _where(self, name: str) -> str:
        """Returns the call for a setting that the link has, and a bond lacks; "" for any other name."""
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
    """The current bonds of a peer, ordered by the names of the other peers. ``bonds["b"]`` is one of them.

    The view stays up to date. An iteration goes over the bonds that existed when it began.

    Examples
    --------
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
        """Returns the current bond with ``peer``, or the one at a position. Raises ``LookupError`` if there is none."""
        if is_whole(peer):
            if not -len(self) <= peer < len(self):
                raise IndexError(f"there is no bond at position {peer} of {self!r}")
            return list(self)[int(peer)]
        bond = self.get(peer)
        if bond is None:
            ends = f"{self._group._host.id!r}, {self._group._member.name(peer)!r}"
            raise KeyError(
                f"there is no bond with {peer} in {self!r}. A bond needs two running peers and whole links; for the "
                f"links, use cluster.cut({ends}) and cluster.heal({ends})"
            )
        return bond

    def _ipython_key_completions_(self) -> list[str]:
        """Returns the names that the Tab key offers after ``bonds["``."""
        return sorted(self._group._host.bonds)

    def changed(self, *, timeout: float | None = None) -> Wait[Bonds]:
        """Waits until a bond comes up or goes down. The result is this view."""
        member = self._group._member
        wait: Wait[Bonds] = member.future("bonds().changed()", timeout, change=missed_changes.BONDS, prefix="group.")
        had_bonds = len(self) > 0  # a kill is reported also if it ends no bond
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
