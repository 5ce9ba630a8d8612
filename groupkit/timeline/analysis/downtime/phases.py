"""Divides an outage into consecutive *phases*, which say what the group was waiting for.

``analyse`` cuts the outage wherever something changed, classifies each piece, and joins equal neighbours. The phases
therefore add up to the outage. A piece belongs to the first of these phases that applies:

1. "no_majority": no voter can exchange messages with a majority.
2. "reconnecting": the links would allow it, but the connections (*bonds*) have not been reopened.
3. "election": the round that ends the outage is under way, or a first one that is undecided. See ``rounds.py``.
4. "old_leader": the leader has no majority, but its heartbeats keep the others from electing a new one.
5. "failed_election": the latest costly round has failed, and none of 1, 2 and 4 has applied since it began.
6. "reconnecting" again: the leader that will end the outage has its links back, but not yet its followers.
7. "timeout": the group is waiting for an election timer. This is "unknown" if the recording would not show an election.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby, pairwise
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.downtime.heartbeats import Heartbeats, heartbeats_of
from groupkit.timeline.analysis.downtime.rounds import Round, rounds_of, stages_in
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.sentences import reason_code

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.connectivity import View, Views
    from groupkit.timeline.analysis.downtime.evidence import Evidence
    from groupkit.timeline.analysis.leaderships import LeaderSpan
    from groupkit.timeline.analysis.outages import Outage

PHASES: Final = ("no_majority", "reconnecting", "old_leader", "timeout", "failed_election", "election", "unknown")


class Phase(NamedTuple):
    """A part of an outage. ``Timeline.downtime`` defines the codes in ``kind`` and ``reason``."""

    start: float
    end: float
    kind: str
    reason: str
    round: Round | None = None  # the round of an "election", or the one that best represents a "failed_election"

    @property
    def duration(self) -> float:
        """The length in virtual seconds."""
        return self.end - self.start


@dataclass(frozen=True)
class Analysis:
    """What is known about one group outage."""

    evidence: Evidence
    outage: Outage
    views: Views
    rounds: Sequence[Round]
    winner: Round | None  # the round that ended the outage
    old_leader: LeaderSpan | None
    heartbeats: Heartbeats
    phases: Sequence[Phase] = ()

    def rounds_in(self, phase: Phase) -> Sequence[Round]:
        """Returns the rounds that began during ``phase``."""
        first, last = (
            bisect_left(self.rounds, time - TIME_TOLERANCE, key=attrgetter("start"))
            for time in (phase.start, phase.end)
        )
        return self.rounds[first:last]

    def brief_leaders(self, phase: Phase) -> list[LeaderSpan]:
        """Returns the leaderships that began during ``phase``, but did not end the outage."""
        begun = [span for span in self.evidence.leaderships if phase.start < span.start <= phase.end]
        return [span for span in begun if span.leader != self.outage.next_leader or span.end < self.outage.end]

    def step_downs(self, phase: Phase) -> list[LeaderSpan]:
        """Returns the leaderships that a running peer gave up during ``phase``, unless that could affect nobody."""
        found = []
        for span in self.evidence.leaderships:
            if not span.open and phase.start + TIME_TOLERANCE < span.end <= phase.end + TIME_TOLERANCE:
                view = self.views.at(span.end)
                is_running = view.roles[span.leader] not in ("down", "")
                if is_running and (phase.kind == "old_leader" or span.leader in view.connected):
                    found.append(span)
        return found


def analyse(evidence: Evidence, outage: Outage) -> Analysis:
    """Returns the analysis of a group outage."""
    stages = stages_in(evidence, outage)
    views = evidence.views(min([outage.start, *(one.start for one in stages)]), outage.end)
    rounds = rounds_of(evidence, outage, views, stages)
    old_leader = evidence.leader_at(outage.start)
    analysis = Analysis(
        evidence=evidence,
        outage=outage,
        views=views,
        rounds=rounds,
        winner=next((one for one in rounds if one.result == "won"), None),
        old_leader=old_leader,
        heartbeats=heartbeats_of(evidence, outage, old_leader),
    )
    # A short-lived leader gets a phase of its own, so that it does not disappear among other failures.
    groups = groupby(_Classifier(analysis).pieces(), lambda piece: (piece.kind, piece.reason == "leadership_lost"))
    return replace(analysis, phases=[joined(list(pieces)) for _, pieces in groups])


def joined(pieces: Sequence[Phase]) -> Phase:
    """Returns one phase from the first piece to the last, with the reason that applied longest."""
    seconds: dict[str, float] = defaultdict(float)
    for piece in pieces:
        seconds[piece.reason] += piece.duration
    reason = max(seconds, key=seconds.__getitem__)
    typical = max((piece for piece in pieces if piece.reason == reason), key=attrgetter("duration"))
    return typical._replace(start=pieces[0].start, end=pieces[-1].end)


class _Verdict(NamedTuple):
    """A ``Phase`` without its times."""

    kind: str
    reason: str
    round: Round | None = None


class _Classifier:
    """Applies the rules in the module's docstring to one outage."""

    def __init__(self, analysis: Analysis) -> None:
        self._analysis = analysis
        self._evidence = analysis.evidence
        self._outage = analysis.outage
        self._roles_seen = seen_in(analysis.evidence.run.recorder).roles

        costly = [one for one in analysis.rounds if one.is_costly]
        self._failures = [one for one in costly if one.has_failed]
        self._failure_starts = [one.start for one in self._failures]
        # An undecided retry continues a series of failures, so that the card of an ongoing outage does not flicker.
        self._hopeful = analysis.winner or (costly[0] if costly and not costly[0].has_failed else None)
        # Once a later term has begun, its peers ignore the old leader's heartbeats.
        new_terms = [one.start for one in costly if not one.election.pre]
        self._heard_until = min([analysis.heartbeats.end, *new_terms])

        self._blocked_until = -math.inf  # the end of the latest piece to which rule 1, 2 or 4 applied
        self._was_disconnected = False  # whether it was rule 1 or 2

    def pieces(self) -> Iterator[Phase]:
        """Yields a phase for each interval in which nothing changed."""
        for start, end in pairwise(self._edges()):
            view = self._analysis.views.at(start)
            verdict = (
                self._disconnected(view)
                or self._election(view, start)
                or self._old_leader(view, start)
                or self._failed_election(view, start)
                or self._waiting(view)
            )
            if not view.connected or verdict.kind == "old_leader":
                self._blocked_until, self._was_disconnected = end, not view.connected
            yield Phase(start, end, *verdict)

    def _edges(self) -> list[float]:
        analysis, outage = self._analysis, self._outage
        changes = {view.time for view in analysis.views.between(outage.start, outage.end)}
        changes |= {one.start for one in analysis.rounds} | {analysis.heartbeats.start, self._heard_until}
        edges = [outage.start]
        for time in sorted(changes):
            if edges[-1] + TIME_TOLERANCE < time < outage.end - TIME_TOLERANCE:
                edges.append(time)
        return [*edges, outage.end]

    def _disconnected(self, view: View) -> _Verdict | None:
        if not self._evidence.is_raft and self._roles_seen.isdisjoint(("leader", "candidate", "peer")):
            return _Verdict("unknown", "unknown")  # A "primary", for example, may not need a majority.
        if view.connected:
            return None
        if view.linked:
            return _Verdict("reconnecting", "no_bonds")
        counts = Counter("down" if one == "left" else one for one in view.absences(view.best_linked).values())
        return _Verdict("no_majority", f"voters_{max(counts, key=counts.__getitem__, default='down')}")

    def _election(self, view: View, time: float) -> _Verdict | None:
        one = self._hopeful
        if one is None or time < one.start - TIME_TOLERANCE or one.candidate not in view.connected:
            return None
        if view.roles[one.candidate] == "leader":
            return _Verdict("election", "taking_office", one)
        return _Verdict("election", "transfer" if reason_code(one.election.reason) == "handed_over" else "voting", one)

    def _old_leader(self, view: View, time: float) -> _Verdict | None:
        is_heard = self._analysis.heartbeats.start <= time + TIME_TOLERANCE < self._heard_until
        prevents_election = is_heard or (view.held and not self._can_elect(view))
        return _Verdict("old_leader", "no_quorum") if prevents_election else None

    def _can_elect(self, view: View) -> bool:
        # A peer that hears from a leader starts no election. With either of these rules, it also refuses to vote.
        has_leases = self._evidence.is_raft and not {"pre_vote", "check_quorum"}.issubset(self._evidence.rules_off)
        refusing = set(view.held) if has_leases else set()
        electorates = [view.electorates[name] for name in view.connected.difference(view.held)]
        return any(electorate.is_majority(electorate.reachable - refusing) for electorate in electorates)

    def _failed_election(self, view: View, time: float) -> _Verdict | None:
        count = bisect_right(self._failure_starts, time + TIME_TOLERANCE)
        first = bisect_left(self._failure_starts, self._blocked_until - TIME_TOLERANCE)
        recent = self._failures[max(first, count - 2 * len(view.roles)) : count]
        if not recent:
            return None
        deciding = _deciding_round(recent, view, time)
        return _Verdict("failed_election", deciding.result, deciding)

    def _waiting(self, view: View) -> _Verdict:
        outage, leader = self._outage, self._outage.next_leader
        if leader in view.linked and view.roles[leader] == "leader" and outage.ending == "regained":
            earlier = self._analysis.views.between(outage.start, view.time)
            if any(leader not in one.connected for one in earlier):
                return _Verdict("reconnecting", "no_heartbeat")

        shows_elections = self._evidence.is_raft or "candidate" in self._roles_seen
        may_follow_election = outage.is_partial and self._blocked_until < outage.start
        if not shows_elections or may_follow_election:
            return _Verdict("unknown", "unknown")
        is_silent = self._analysis.old_leader and outage.reason != "later_term" and not self._was_disconnected
        return _Verdict("timeout", "leader_silent" if is_silent else "no_leader")


def _deciding_round(recent: Sequence[Round], view: View, time: float) -> Round:
    """Returns the round that came closest to success, among the last of ``recent`` and those that overlap it."""
    for one in reversed(recent):
        if one.result == "leadership_lost" and (time < one.election.end or view.roles[one.candidate] == "leader"):
            return one
    last = recent[-1]
    elections = [one for one in recent if not one.tally.election.pre]
    rivals = [one for one in elections if one.election.term == last.election.term and one.election.end >= last.start]
    return max(rivals, key=lambda one: len(one.tally.voters("granted", "late")), default=last)
