"""Finds out what became of each vote request, by following it to the voter, and the response back to the candidate."""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Mapping
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.downtime.evidence import Decision, Evidence, Message
from groupkit.timeline.sentences import reason_code
from groupkit.timeline.verbs import DELAYING, LOSING

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.connectivity import Electorate, Views
    from groupkit.timeline.analysis.elections import Election

REFUSALS: Final = {  # a voter's recorded reason -> the outcome of the request
    "voted": "split_vote",
    "log_behind": "stale_log",
    "catching_up": "catching_up",
    "leader_alive": "leader_alive",
    "term_has_leader": "stale_term",
    "old_term": "stale_term",
}
FATES: Final = {"lost": "lost", "dropped": "lost", "no bond": "unreachable", "cut": "unreachable"}
ABSENT: Final = ("down", "left", "frozen", "unreachable")
MAX_OVERLAPPING_PRE_VOTES: Final = 8  # A pre-vote also counts delayed responses to earlier ones. We check this many.


class Vote(NamedTuple):
    """What became of one vote request.

    ``outcome`` is "granted", a value of ``REFUSALS`` or ``ABSENT``, "lost", "late", "pending" or "unknown". ``time`` is
    when the voter decided or was absent. ``rival`` is the candidate or leader that the voter preferred.
    """

    outcome: str
    time: float
    rival: str = ""


class Tally(NamedTuple):
    """The ``votes`` of one election or pre-vote, by voter."""

    election: Election
    electorate: Electorate
    votes: Mapping[str, Vote]

    def voters(self, *outcomes: str) -> set[str]:
        """Returns the voters whose votes had one of these outcomes."""
        return {voter for voter, vote in self.votes.items() if vote.outcome in outcomes}

    def has_majority_of(self, *outcomes: str) -> bool:
        """Whether the votes with these outcomes form a majority."""
        return self.electorate.is_majority(self.voters(*outcomes))

    def has_majority_without(self, *outcomes: str) -> bool:
        """Whether the votes with all other outcomes form a majority."""
        return self.electorate.is_majority(
            [voter for voter, vote in self.votes.items() if vote.outcome not in outcomes]
        )


def tally_of(evidence: Evidence, views: Views, election: Election) -> Tally:
    """Traces the request to each voter. ``views`` must cover the start of the election."""
    # Under bonded quorum, a candidate can win because its set of voters has shrunk.
    electorate = views.at(election.end if election.outcome == "won" else election.start).electorates[election.peer]
    tracer = _Tracer(evidence, views, election)
    return Tally(election, electorate, {voter: tracer.vote_of(voter) for voter in sorted(electorate.voters)})


def _deadline(evidence: Evidence, election: Election) -> float:
    """Returns the time after which a response counts as late."""
    if election.outcome != "timed out":  # The first responses can decide an election, but the others are not late.
        return min(evidence.run.end, max(election.end, election.start + evidence.usual_round_trip))
    # On a slow disk, the next election is recorded some time after the timer has ended this one.
    timer = None if election.pre else evidence.timer(election.peer, before=election.end)
    return min(election.end, timer.due) if timer else election.end


class _Tracer:
    def __init__(self, evidence: Evidence, views: Views, election: Election) -> None:
        self._evidence = evidence
        self._views = views
        self._election = election
        self._deadline = _deadline(evidence, election) + TIME_TOLERANCE
        self._has_messages = evidence.has_messages(election.start)

    def vote_of(self, voter: str) -> Vote:
        if voter == self._election.peer:
            return Vote("granted", self._election.start)
        if self._has_messages:
            return self._received_grant(voter) or self._missing_vote(voter)
        return self._vote_without_messages(voter)

    def _received_grant(self, voter: str) -> Vote | None:
        arrivals = self._evidence.grant_arrivals(self._election, voter)
        if bisect_left(arrivals, self._election.start) == bisect_right(arrivals, self._deadline):
            return None  # Most votes of a lossy outage end here, which is much faster than the search below.

        decisions = self._evidence.decisions(self._election, voter)
        count = bisect_right(decisions, self._deadline, key=attrgetter("time"))
        for decision in reversed(decisions[max(0, count - MAX_OVERLAPPING_PRE_VOTES) : count]):
            if (
                decision.is_granted
                and self._election.start <= self._response(voter, decision).arrival <= self._deadline
            ):
                return Vote("granted", decision.time)
        return None

    def _missing_vote(self, voter: str) -> Vote:
        """Returns the first thing that went wrong on the way to the voter and back."""
        election = self._election
        request = self._evidence.vote_message(
            election.start, election.peer, voter, "prevote" if election.pre else "vote"
        )
        if request.arrival == math.inf:
            return self._undelivered(voter, request)

        # A frozen voter may refuse the request after it thaws, but it was the freeze that cost the vote.
        if request.arrival <= self._deadline and self._views.at(request.arrival).roles.get(voter) == "frozen":
            return Vote("frozen", request.arrival)
        decision = self._first_decision(voter, request.arrival)
        if decision and decision.is_granted:
            response = self._response(voter, decision)
            if response.arrival == math.inf and decision.time <= self._deadline:
                return self._undelivered(voter, response)
        elif decision:
            refusal = self._refusal(decision)
            if decision.time <= self._deadline or refusal.outcome == "split_vote":
                return refusal
        return Vote("pending" if election.outcome == "open" else "late", self._deadline)

    def _vote_without_messages(self, voter: str) -> Vote:
        """Uses only the voter's decision. A grant is known to have arrived if no fault could have stopped it."""
        start = self._election.start
        decision = self._first_decision(voter, start)
        if decision is None or decision.time > self._deadline:
            return self._absence(voter, start) or Vote("unknown", start)
        if not decision.is_granted:
            return self._absence(voter, start) or self._refusal(decision)

        kinds = {span.kind for span in self._evidence.faults.touching(start, self._deadline, with_benign=True)}
        is_uncertain = kinds & (LOSING | DELAYING) or self._absence(voter, decision.time)
        return Vote("unknown" if is_uncertain else "granted", decision.time)

    def _undelivered(self, voter: str, message: Message) -> Vote:
        return self._absence(voter, message.time) or Vote(FATES.get(message.fate, "lost"), message.time)

    def _absence(self, voter: str, sent: float) -> Vote | None:
        """Returns why the voter was unavailable while a message was on its way, or None if it was available."""
        if self._views.are_intact:
            return None
        candidate = self._election.peer
        for view in self._views.between(sent, sent + self._evidence.usual_round_trip / 2):
            if view.roles[candidate] not in ABSENT and (absence := view.absence(voter, candidate)):
                return Vote(absence, max(sent, view.time))
        return None

    def _refusal(self, decision: Decision) -> Vote:
        outcome = REFUSALS.get(reason_code(decision.why), "unknown")
        if outcome == "split_vote" and self._election.pre:  # The pre-vote was for a term that had already begun.
            return Vote("stale_term", decision.time)
        if outcome in ("split_vote", "leader_alive"):
            _, rival, *_ = decision.why
            return Vote(outcome, decision.time, str(rival))
        return Vote(outcome, decision.time)

    def _first_decision(self, voter: str, since: float) -> Decision | None:
        decisions = self._evidence.decisions(self._election, voter)
        position = bisect_left(decisions, since - TIME_TOLERANCE, key=attrgetter("time"))
        return decisions[position] if position < len(decisions) else None

    def _response(self, voter: str, decision: Decision) -> Message:
        return self._evidence.vote_message(decision.time, voter, self._election.peer, "vote_reply")
