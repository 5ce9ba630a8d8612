"""``LogGap`` describes how the logs of some peers differ from their leader's log at the start of a repair."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import partial

from groupkit.timeline.analysis.state import PeerLog
from groupkit.timeline.short_texts import command_text
from groupkit_widgets.dashboard.scenes.facts import Facts
from groupkit_widgets.dashboard.scenes.words import entries_text, term_at


@dataclass(frozen=True)
class LogGap:
    """The ``peers`` have identical logs, which match the log of the ``leader`` up to the index ``agreed``."""

    leader: str
    peers: tuple[str, ...]
    agreed: int
    surplus: range  # The indexes of the peers' later entries, which the leader lacks.
    missing: range  # The indexes of the leader's later entries.
    surplus_text: str  # Formatted in advance, because the repair removes these entries.
    missing_text: str
    surplus_term: int | None  # The term of the first surplus entry.
    looks_alike: bool  # The commands look the same on both sides, so the texts include their terms.
    is_retry: bool  # The first entries that differ come from the same request, which was sent to two leaders.
    rivals: tuple[object, ...]  # The first commands in which the logs differ.
    was_committed: bool  # One of the peers has committed a surplus entry, which safe Raft never does.

    @property
    def is_written_twice(self) -> bool:
        """Whether each side has exactly one entry that the other lacks, and their commands look the same."""
        return self.looks_alike and len(self.surplus) == len(self.missing) == 1


def widest_gap(facts: Facts, leader: str, *, up_to: int, restarted: Collection[str] = ()) -> LogGap | None:
    """Returns the gap that is most worth showing, or None if no peer that the leader can reach needs a repair.

    A peer needs a repair if it has surplus entries, lacks an entry up to the index ``up_to``, still believes that it
    leads, or has restarted and not yet learned what is committed.
    """
    peers = facts.peers
    agreed: dict[str, int] = {}
    for name in facts.running():
        if name == leader or not facts.are_linked(leader, name) or facts.term_of(name) > facts.term_of(leader):
            continue
        index = agreed_index(peers[name].log, peers[leader].log)
        has_forgotten = name in restarted and peers[name].committed < peers[leader].committed
        if index < max(up_to, peers[name].log.last) or has_forgotten or facts.claims_to_lead(name):
            agreed[name] = index
    return _worst_gap(facts, leader, agreed)


def gap_out_of_reach(facts: Facts, leader: str) -> LogGap | None:
    """Returns the gap for running peers that have surplus entries and do not receive the leader's messages."""
    peers = facts.peers
    deaf = [name for name in facts.running() if name != leader and not facts.hears_leader(name)]
    agreed = {name: agreed_index(peers[name].log, peers[leader].log) for name in deaf}
    return _worst_gap(facts, leader, {name: index for name, index in agreed.items() if index < peers[name].log.last})


def _worst_gap(facts: Facts, leader: str, agreed: Mapping[str, int]) -> LogGap | None:
    if not agreed:
        return None

    peers = facts.peers
    # Prefer a conflict, and then the shortest log. One caption can describe only peers whose logs are identical.
    worst = max(agreed, key=lambda name: (peers[name].log.last - agreed[name], -agreed[name]))
    alike = tuple(name for name in agreed if _are_equal(peers[name].log, peers[worst].log))
    return _gap(facts, leader, alike, agreed[worst])


def _gap(facts: Facts, leader: str, peers: tuple[str, ...], agreed: int) -> LogGap:
    own, model = facts.peers[peers[0]].log, facts.peers[leader].log
    surplus, missing = range(agreed + 1, own.last + 1), range(agreed + 1, model.last + 1)
    rivals = tuple(command for _, command, _ in filter(None, [own.entry(agreed + 1), model.entry(agreed + 1)]))
    words = partial(entries_text, rivals=rivals)
    looks_alike = words(own, surplus[:1]) == words(model, missing[:1])
    return LogGap(
        leader=leader,
        peers=peers,
        agreed=agreed,
        surplus=surplus,
        missing=missing,
        surplus_text=words(own, surplus, with_terms=looks_alike),
        missing_text=words(model, missing, with_terms=looks_alike),
        surplus_term=term_at(own, agreed + 1),
        looks_alike=looks_alike,
        is_retry=_are_of_same_request(own, model, agreed + 1),
        rivals=rivals,
        was_committed=any(facts.peers[name].reached > agreed for name in peers),
    )


def _are_of_same_request(one: PeerLog, other: PeerLog, index: int) -> bool:
    match one.entry(index), other.entry(index):
        case (_, _, ident), (_, _, other_ident):
            return ident is not None and bool(ident == other_ident)
    return False


def agreed_index(one: PeerLog, other: PeerLog) -> int:
    """Returns the last index at which two logs have the same entry."""
    index = min(one.last, other.last)
    while not agree_at(one, other, index):
        index -= 1
    return index


def agree_at(one: PeerLog, other: PeerLog, index: int) -> bool:
    """Whether two logs have the same entry at ``index``. An entry that is inside a snapshot counts as the same."""
    if index > min(one.last, other.last):
        return False

    match one.entry(index), other.entry(index):
        case (term, command, _), (other_term, other_command, _):
            return bool(term == other_term) and command_text(command) == command_text(other_command)
    return True


def _are_equal(one: PeerLog, other: PeerLog) -> bool:
    return one.last == other.last and agree_at(one, other, one.last)
