"""Finds the attempts to become the leader during an outage, and why each of them failed.

A *round* is one candidate's attempt: its pre-vote and, if that succeeded, its election. A failed round is *costly* if
it reset the election timer of a peer that could have won. Other failures delay nobody. For example, an isolated peer
fails again and again while the others simply wait for their own timers.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.downtime.votes import ABSENT, REFUSALS, Tally, tally_of
from groupkit.timeline.analysis.elections import Election
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.analysis.spans import role_spans
from groupkit.timeline.sentences import reason_code

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.connectivity import Views
    from groupkit.timeline.analysis.downtime.evidence import Evidence
    from groupkit.timeline.analysis.outages import Outage

EARLIER_ELECTIONS_PER_PEER: Final = 8  # How far to look back for a round that was under way when the outage began.


class Stages(NamedTuple):
    """The recorded parts of a round: the ``last`` one that it reached, and any ``pre_vote`` that it won before."""

    start: float
    last: Election
    pre_vote: Election | None = None


class Round(NamedTuple):
    """An analysed round. ``result`` is "won", "open", or the reason for its failure, as in ``Timeline.downtime``."""

    start: float  # when it began to affect the outage, which is normally when the candidate's timer expired
    tally: Tally  # of its last stage
    pre_vote: Tally | None
    result: str
    is_costly: bool

    @property
    def election(self) -> Election:
        """The last stage that the round reached, which may be a pre-vote."""
        return self.tally.election

    @property
    def candidate(self) -> str:
        """The peer that wanted to become the leader."""
        return self.tally.election.peer

    @property
    def has_failed(self) -> bool:
        """Whether the round has neither ended the outage, nor can still do so."""
        return self.result not in ("won", "open")

    def overlaps(self, other: Round) -> bool:
        """Whether two rounds competed for the same term at the same time."""
        is_concurrent = self.start < other.election.end and other.start < self.election.end
        return is_concurrent and self.election.term == other.election.term


# Finding the rounds


def stages_in(evidence: Evidence, outage: Outage) -> list[Stages]:
    """Returns the rounds that began during an outage, or whose votes were still being cast when it began."""
    leader, found = evidence.leader_at(outage.start), []
    for stages in _raft_stages(evidence, outage) if evidence.is_raft else _node_stages(evidence, outage):
        last = stages.last
        decided_at = last.end if last.outcome == "won" else min(last.end, last.start + evidence.usual_round_trip)
        lost_to_old_leader = leader is not None and last.term <= leader.term
        if last.outcome == "won" and last.end <= outage.start:  # This is how the old leader was elected.
            continue
        if last.start >= outage.start - TIME_TOLERANCE or (
            decided_at > outage.start + TIME_TOLERANCE and not lost_to_old_leader
        ):
            found.append(stages)
    return sorted(found, key=attrgetter("start"))


def _raft_stages(evidence: Evidence, outage: Outage) -> Iterator[Stages]:
    candidacies, key = periods_of(evidence.run.recorder).candidacies, attrgetter("start")
    first = bisect_left(candidacies, outage.start, key=key) - EARLIER_ELECTIONS_PER_PEER * len(evidence.peers)
    won_pre_votes: dict[str, Election] = {}
    for candidacy in candidacies[max(0, first) : bisect_right(candidacies, outage.end + TIME_TOLERANCE, key=key)]:
        election = candidacy.as_election(evidence.run.end)
        if election.pre and election.outcome == "won":
            won_pre_votes[election.peer] = election
        elif pre_vote := won_pre_votes.pop(election.peer, None):
            yield Stages(pre_vote.start, election, pre_vote)
        else:
            yield Stages(_start_before_write(evidence, election), election)
    for pre_vote in won_pre_votes.values():  # Their elections began only after the outage.
        yield Stages(pre_vote.start, pre_vote._replace(outcome="open"))


def _start_before_write(evidence: Evidence, election: Election) -> float:
    """Returns when a candidate began. An election is recorded only after the candidate has stored its own vote."""
    faults = [] if election.pre else evidence.faults.touching(election.start, election.start)
    disk = next((span for span in faults if (span.peer, span.kind) == (election.peer, "slow_disk")), None)
    if disk is None:
        return election.start
    (write_time,) = disk.size
    start: float = max(disk.start, election.start - write_time)
    timer = evidence.timer(election.peer, before=election.start)
    return timer.due if timer and start < timer.due <= election.start else start  # A repair cuts the write short.


def _node_stages(evidence: Evidence, outage: Outage) -> Iterator[Stages]:
    """Yields each period in the role "candidate", because a user's protocol records no elections."""
    spans = role_spans(evidence.state_rows(outage.start - evidence.timeout, outage.end), outage.end)
    victories = {(span.leader, span.start) for span in evidence.leaderships}
    for peer, role, term, start, end, is_open in spans:
        if role != "candidate":
            continue
        outcome = "won" if (peer, end) in victories else "lost"
        if is_open and outage.open:
            outcome = "open"
        yield Stages(start, Election(peer, term or 0, False, start, end, 0, 0, outcome, ""))


# Analysing them


def rounds_of(evidence: Evidence, outage: Outage, views: Views, found: Sequence[Stages]) -> list[Round]:
    """Analyses the rounds that ``stages_in`` has found, and returns them in order of their start."""
    winner = next((stages for stages in reversed(found) if _ends(stages.last, outage)), None)
    rounds = []
    for stages in found:
        start = max(stages.start, outage.start)
        if stages is found[0] and reason_code(stages.last.reason) == "handed_over":  # No timer had to expire first.
            start = outage.start
        elif stages is not winner and _was_interrupted(views, stages):
            start = max(start, stages.last.start)
        tally = tally_of(evidence, views, stages.last)
        pre_vote = tally_of(evidence, views, stages.pre_vote) if stages.pre_vote else None
        result = "won" if stages is winner else _result(evidence, views, tally)
        rounds.append(Round(start, tally, pre_vote, result, is_costly=False))

    later_results: dict[str, str] = {}  # the result of each candidate's next round
    for position, stages in reversed(list(enumerate(found))):
        one = rounds[position]
        # A rival that started almost together with the winner is part of the winning election.
        is_rival = winner is not None and abs(winner.start - stages.start) <= 2 * evidence.usual_round_trip
        if not is_rival and _is_costly(evidence, views, one, later_results.get(one.candidate)):
            rounds[position] = Round(one.start, one.tally, one.pre_vote, one.result, is_costly=True)
        later_results[one.candidate] = one.result
    return sorted(rounds, key=attrgetter("start"))


def _was_interrupted(views: Views, stages: Stages) -> bool:
    """Whether a pre-vote outlasted a time without a majority, as happens when a frozen voter answers after its thaw."""
    return bool(stages.pre_vote) and not all(view.connected for view in views.between(stages.start, stages.last.start))


def _ends(election: Election, outage: Outage) -> bool:
    return (election.outcome, election.peer) == (
        "won",
        outage.next_leader,
    ) and election.end <= outage.end + TIME_TOLERANCE


def _is_costly(evidence: Evidence, views: Views, one: Round, next_result: str | None) -> bool:
    """``next_result`` is the result of the candidate's next round in this outage, or None if it had none."""
    connected = views.at(one.start).connected
    if one.result == "stale_log":  # Neither the candidate nor those who voted for it could have won.
        return False
    if one.result == "leader_alive":  # Being too early costs nothing, unless the candidate has to try again.
        return one.candidate in connected and next_result is not None
    if one.result == "stale_term" and one.election.pre:  # A refusal for the term hides whether the log was behind too.
        return one.candidate in connected and next_result not in (None, "stale_log")
    if one.candidate in connected:
        return True
    # A voter resets its timer when it grants a vote, but not when it grants a pre-vote.
    decisions = (decision for voter in connected for decision in evidence.decisions(one.election, voter))
    return not one.election.pre and any(decision.is_granted for decision in decisions)


def _result(evidence: Evidence, views: Views, tally: Tally) -> str:
    """Returns the first explanation that accounts for the missing majority."""
    election = tally.election
    if election.outcome == "won":
        return "leadership_lost"
    if obstacle := _obstacle(tally):
        return obstacle
    if _was_stopped(views, election, min(election.end, election.start + evidence.usual_round_trip)):
        return "candidate_stopped"
    if election.outcome == "open" and tally.has_majority_of("granted", "pending", "unknown"):
        return "open"
    if tally.voters("unknown"):
        return "unknown"
    if not tally.has_majority_of("granted", "late"):
        return "lost_votes"
    if _was_stopped(views, election, election.end):
        return "candidate_stopped"
    return "superseded" if tally.has_majority_of("granted") else "late_votes"


def _obstacle(tally: Tally) -> str | None:
    """Returns why the candidate would have failed even if no message had been lost or delayed, or None."""
    if tally.has_majority_without(*ABSENT, *REFUSALS.values()):
        is_overtaken = tally.election.outcome == "lost" and tally.voters("stale_term")
        return "stale_term" if is_overtaken else None  # One such refusal ends a candidacy.
    if not tally.has_majority_without(*ABSENT):
        return "voters_unavailable"
    if not tally.has_majority_without(*ABSENT, "stale_log"):
        return "stale_log"
    refusals = Counter(vote.outcome for vote in tally.votes.values() if vote.outcome in REFUSALS.values())
    del refusals["stale_log"]
    return max(refusals, key=lambda outcome: (refusals[outcome], outcome != "stale_term"))


def _was_stopped(views: Views, election: Election, time: float) -> bool:
    if views.are_intact:
        return False
    return views.before(time).roles[election.peer] == "frozen" or views.at(time).roles[election.peer] in ("down", "")
