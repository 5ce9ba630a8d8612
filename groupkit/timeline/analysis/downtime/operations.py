"""Finds the actions of an operator that shaped an outage: transfers, changes of the voters, and wiped disks.

These are not faults, so ``fault_spans.py`` does not list them.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.sentences import reason_code

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.connectivity import View
    from groupkit.timeline.analysis.downtime.phases import Analysis
    from groupkit.timeline.analysis.elections import Election

RECENT_TIMEOUTS: Final = 30  # An action counts as recent for this many election timeouts.


class Transfer(NamedTuple):
    """A leadership transfer that made ``target`` start an election. ``failed_at`` is when the leader gave up on it."""

    time: float
    leader: str
    target: str
    outcome: str  # of that election, as in ``Timeline.elections``
    failed_at: float | None = None


class VoterChange(NamedTuple):
    """A membership change, with the time at which the leader accepted the request."""

    time: float
    added: Sequence[str]
    removed: Sequence[str]


class Wipe(NamedTuple):
    """A restart with an empty disk."""

    time: float
    peer: str


def transfer(analysis: Analysis) -> Transfer | None:
    """Returns the transfer that started an election just before the outage or during it, if there was one."""
    evidence, outage, old = analysis.evidence, analysis.outage, analysis.old_leader
    candidacies, key = periods_of(evidence.run.recorder).candidacies, attrgetter("start")
    first = bisect_left(candidacies, _recently(analysis), key=key)
    for candidacy in candidacies[first : bisect_left(candidacies, outage.end, key=key)]:
        election = candidacy.as_election(evidence.run.end)
        if old and election.term > old.term and reason_code(election.reason) == "handed_over":
            return _transfer_to(analysis, election)
    return None


def _transfer_to(analysis: Analysis, election: Election) -> Transfer | None:
    """Returns the latest transfer to the candidate. There is none if a removed leader handed over by itself."""
    target, before, found = election.peer, election.start, None
    for row in analysis.evidence.operations(_recently(analysis), analysis.outage.end):
        match row:
            case (time, "transfer", leader, peer, ()) if peer == target and time <= before:
                found = Transfer(time, leader, target, election.outcome)
            case (time, "transfer", leader, peer, (_, *_)) if found and (leader, peer) == (found.leader, target):
                found = found._replace(failed_at=time)
            case (time, "change", leader, _, removed, ()) if leader in removed and time <= before:
                found = None
    return found


def voter_changes(analysis: Analysis) -> list[VoterChange]:
    """Returns the recent changes without which the voters would have had a majority, in order."""
    for phase in analysis.phases:
        if phase.kind == "no_majority":
            changes = list(_changes(analysis, until=phase.start))
            if decisive := _decisive(analysis.views.at(phase.start), changes):
                return decisive
    return []


def _changes(analysis: Analysis, until: float) -> Iterator[VoterChange]:
    for row in analysis.evidence.operations(_recently(analysis), until):
        match row:
            case (time, "change", _, added, removed, ()):
                yield VoterChange(time, added, removed)


def _decisive(view: View, changes: Sequence[VoterChange]) -> list[VoterChange]:
    """Undoes the latest changes until the voters have a majority, and returns those. Returns [] if they never do."""
    sets = view.electorates[view.best_linked].sets
    voters, undone = set(sets[0]), []  # During joint consensus, the first set is the new one.
    for change in reversed(changes):
        if voters.issuperset(change.added) and voters.isdisjoint(change.removed):  # Otherwise it never took effect.
            voters = voters.difference(change.added).union(change.removed)
            undone.append(change)
            reachable = (view.electorates[voter].reachable for voter in voters if voter in view.electorates)
            if any(2 * len(voters & peers) > len(voters) for peers in reachable):
                return undone[::-1]
    return []


def wipes(analysis: Analysis, since: float, until: float) -> Iterator[Wipe]:
    """Yields the restarts with an empty disk in an interval."""
    for row in analysis.evidence.operations(since - TIME_TOLERANCE, until + TIME_TOLERANCE):
        match row:
            case (time, "fault", peer, "restart", (_,)):
                yield Wipe(time, peer)


def _recently(analysis: Analysis) -> float:
    return analysis.outage.start - RECENT_TIMEOUTS * analysis.evidence.timeout
