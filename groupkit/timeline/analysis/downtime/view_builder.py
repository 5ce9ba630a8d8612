"""Builds the ``View`` after each change of a run, reusing the parts of the previous view that still apply.

A split of n peers closes and reopens about n² connections (*bonds*), each at a different time. A view describes n²
pairs of peers, so building every view from scratch would take time and memory in the fourth power of n. But a bond
affects only its two ends, and most changes of role do not affect who can reach whom.

Views share their mappings and sets, so these are replaced rather than modified.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final

from groupkit.timeline.analysis.downtime.connectivity import Electorate, View
from groupkit.timeline.analysis.majority import reachable, voter_sets
from groupkit.timeline.analysis.state import PeerState, RunState, shown_role
from groupkit.timeline.schema import KIND, PEER, is_builtin_raft

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

INACTIVE_ROLES: Final = ("", "down", "observer")  # Other roles affect neither ``reachable`` nor ``voter_sets``.


class ViewBuilder:
    """Follows a run from ``state`` on, which it modifies. ``meta`` holds the run's settings."""

    def __init__(self, state: RunState, meta: Mapping[str, Any]) -> None:
        self._state = state
        self._meta = meta
        self._has_bonds = is_builtin_raft(meta)
        self._shared_sets: dict[frozenset[str], frozenset[str]] = {}

        self._roles: Mapping[str, str] = {}
        self._electorates: Mapping[str, Electorate] = {}
        self._linked: frozenset[str] = frozenset()
        self._connected: frozenset[str] = frozenset()
        self._held: Mapping[str, str] = {}
        self._best_linked = ""
        self._update_everything()

    def view(self, time: float) -> View:
        """Returns the view of the current state, which applies from ``time``."""
        return View(time, self._roles, self._electorates, self._linked, self._connected, self._held, self._best_linked)

    def take(self, rows: Iterable[Row]) -> None:
        """Applies the rows of one point in time."""
        bond_ends: set[str] = set()
        has_new_roles = has_new_electorates = False
        for row in rows:
            if row[KIND] == "bond":
                _, _, peer, other, _, _ = row
                bond_ends.update((peer, other))
            elif row[KIND] == "state" and not self._changes_activity(row):
                has_new_roles = True
            else:
                has_new_electorates = True
            self._state.take(row)

        if has_new_electorates:
            self._update_everything()
            return
        if has_new_roles:
            self._update_roles()
        self._update_bonds(bond_ends.intersection(self._state.peers))
        self._update_held()

    def _changes_activity(self, row: Row) -> bool:
        """Whether a "state" row, which has not been applied yet, moves a peer into or out of an inactive role."""
        _, _, _, role, _, _ = row
        peer = self._state.peers.get(row[PEER])
        return peer is not None and role != peer.role and (role in INACTIVE_ROLES or peer.role in INACTIVE_ROLES)

    def _update_everything(self) -> None:
        state = self._state
        self._update_roles()
        self._update_electorates({name: self._shared(reachable(state, name)) for name in state.peers})
        self._update_majorities(state.peers)
        self._update_held()

    def _update_roles(self) -> None:
        self._roles = {name: _role(name, peer) for name, peer in self._state.peers.items()}

    def _update_bonds(self, names: Collection[str]) -> None:
        """Updates the peers whose bonds have changed. With a bonded quorum, their voters have changed too."""
        if self._meta.get("quorum") == "bonded":
            self._update_electorates({name: self._electorates[name].reachable for name in names})
        self._update_majorities(names)

    def _update_electorates(self, reached: Mapping[str, frozenset[str]]) -> None:
        """Replaces the electorates of the peers in ``reached``, which maps each of them to the peers it can reach."""
        electorates = dict(self._electorates)
        for name, others in reached.items():
            electorates[name] = Electorate(voter_sets(self._state, name, self._meta), others)

        def rank(name: str) -> tuple[bool, float]:
            return self._roles[name] not in ("", "observer"), electorates[name].reachable_quorum.share

        self._electorates, self._best_linked = electorates, max(electorates, key=rank, default="")

    def _update_majorities(self, names: Collection[str]) -> None:
        """Decides again whether each of these peers is ``linked`` and ``connected``."""
        linked, connected = set(self._linked).difference(names), set(self._connected).difference(names)
        for name in names:
            electorate = self._electorates[name]
            if self._roles[name] != "observer" and electorate.is_majority(electorate.reachable):
                linked.add(name)
                if electorate.is_majority({other for other in electorate.reachable if self._are_bonded(name, other)}):
                    connected.add(name)
        self._linked, self._connected = self._shared(linked), self._shared(connected)

    def _update_held(self) -> None:
        roles, held = self._roles, {}
        for name, peer in self._state.peers.items():
            leader = name if roles[name] == "leader" else peer.leader or ""
            lacks_majority = roles.get(leader) == "leader" and leader not in self._linked
            if lacks_majority and roles[name] != "frozen" and self._hears(name, leader):
                held[name] = leader
        if held != self._held:
            self._held = held

    def _hears(self, name: str, leader: str) -> bool:
        return self._state.links.carries((leader, name)) and self._are_bonded(name, leader)

    def _are_bonded(self, name: str, other: str) -> bool:
        peers = self._state.peers
        return not self._has_bonds or name == other or (name in peers[other].bonds and other in peers[name].bonds)

    def _shared(self, names: Iterable[str]) -> frozenset[str]:
        """Returns the names as a set, which is the same object for all equal sets."""
        found = frozenset(names)
        return self._shared_sets.setdefault(found, found)


def _role(name: str, peer: PeerState) -> str:
    return "frozen" if peer.is_frozen else shown_role(name, peer.role, peer.leader)
