"""Describes elections: who won, which votes a candidate did not get, and why."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from groupkit.internal.wording import counted
from groupkit.timeline.analysis.downtime.mechanisms import delayed_heartbeats, round_trips
from groupkit.timeline.analysis.downtime.timeouts import alignment
from groupkit.timeline.analysis.downtime.votes import Vote
from groupkit.timeline.content.times import duration_text
from groupkit.timeline.postmortem import fault_text
from groupkit.timeline.postmortem.mechanism_text import rule_off
from groupkit.timeline.postmortem.words import code, names, size_text, time_text, were
from groupkit.timeline.verbs import KINDS, PAUSING, word_of

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.connectivity import View
    from groupkit.timeline.analysis.downtime.evidence import Evidence
    from groupkit.timeline.analysis.downtime.phases import Analysis
    from groupkit.timeline.analysis.downtime.rounds import Round
    from groupkit.timeline.analysis.leaderships import LeaderSpan

MAX_RIVALS: Final = 3  # With more rival candidates than this, they are not named.
# The name of each kind of fault that can delay the messages from a leader.
DELAYS: Final = {**{verb: KINDS[verb].words.event for verb in PAUSING}, "slow_disk": "a slow disk"}
MISSING_VOTES: Final = {  # The keys are the outcomes of a ``Vote``, and the special cases in ``_case_of``.
    "split_vote": "{who} had voted for {detail}",
    "other_candidates": "{who} had voted for other candidates",
    "candidate": "{who} had voted for {themselves}",
    "stale_log": "{who} refused because {peer}'s log was behind",
    "stale_term": "{who} had already reached that term or a later one",
    "leader_alive": "{who} refused, having heard from the leader {detail} within the election timeout",
    **{
        f"after_{kind}": f"{{who}} refused, because {cause} had delayed the last messages from the leader {{detail}}"
        for kind, cause in DELAYS.items()
    },
    "leader": "{who} still considered {themselves} the leader",
    "catching_up": "{who} abstained while catching up",
    "down": "{who} {were} down",
    "left": "{who} {were} not in the group",
    "frozen": "{who} {were} {detail}",
    "isolated": "{who} {were} isolated",
    "cut_off": "{who} {were} separated from {peer} by {detail}",
    "unreachable": "{who} had no connection to {peer}",
    "lost": "the request or the response was lost for {who}",
    "late": "no response from {who} arrived in time",
    "pending": "no response from {who} had arrived yet",
    "unknown": "the recording does not show whether {peer} heard from {who}",
}


def missing_votes(evidence: Evidence, peer: str, votes: Mapping[str, Vote]) -> str:
    """Says why ``peer`` did not get each of the votes that were not granted."""
    rivals = [vote.rival for vote in votes.values() if vote.outcome == "split_vote"]
    groups = defaultdict(list)
    for voter, vote in votes.items():
        if vote.outcome != "granted":
            groups[_case_of(evidence, peer, voter, vote, rivals)].append(voter)

    clauses = []
    for case, detail in sorted(groups, key=lambda key: list(MISSING_VOTES).index(key[0])):
        voters = groups[case, detail]
        words = {"who": names(voters), "were": were(voters), "themselves": "themselves" if voters[1:] else "itself"}
        clauses.append(MISSING_VOTES[case].format(peer=code(peer), detail=detail, **words))
    return "; ".join(clauses)


def _case_of(evidence: Evidence, peer: str, voter: str, vote: Vote, rivals: Sequence[str]) -> tuple[str, str]:
    """Returns a key of ``MISSING_VOTES``, and the detail that its clause needs."""
    match vote.outcome:
        case "split_vote" if len(set(rivals)) > MAX_RIVALS and (vote.rival != voter or rivals.count(voter) > 1):
            return "other_candidates", ""
        case "split_vote" if vote.rival == voter and rivals.count(voter) == 1:
            return "candidate", ""
        case "leader_alive" if vote.rival == voter:
            return "leader", ""
        case "leader_alive" if fault := delayed_heartbeats(evidence, voter, vote):
            return f"after_{fault.kind}", code(vote.rival)
        case "frozen":
            return "frozen", _pause_word(evidence, {voter: vote})
        case "unreachable" if cut := evidence.faults.cutting(peer, voter, vote.time):
            if (cut.kind, cut.peer) == ("isolate", voter) and cut.pairs_at(vote.time) == cut.pairs:
                return "isolated", ""
            return "cut_off", fault_text.cut_name(cut, evidence.peers)
    return vote.outcome, code(vote.rival)


def _pause_word(evidence: Evidence, votes: Mapping[str, Vote]) -> str:
    """Returns the word for the fault that had paused these voters, or the name of their state if no one word fits."""
    words = set()
    for voter, vote in votes.items():
        spans = evidence.faults.touching(vote.time, vote.time)
        words |= {word_of(span.kind) for span in spans if span.peer == voter and span.kind in PAUSING}
    return words.pop() if len(words) == 1 else "frozen"


def missing_voters(evidence: Evidence, view: View, peer: str) -> str:
    """Says why ``peer`` could not reach some of its voters."""
    return missing_votes(evidence, peer, {voter: Vote(why, view.time) for voter, why in view.absences(peer).items()})


def failure(evidence: Evidence, one: Round) -> str:
    """Accounts for a failed round."""
    election, tally, peer = one.election, one.tally, code(one.candidate)
    if not evidence.is_raft:
        return f"{peer} became a candidate at {time_text(election.start)}, but did not win"
    where = (
        f"in a pre-vote at {time_text(election.start)}" if election.pre else f"in the election for term {election.term}"
    )
    if one.result == "candidate_stopped":
        return f"{where}, {peer} was stopped before it could count the votes"
    if tally.has_majority_of("granted"):
        if ahead := tally.voters("stale_term"):
            return f"{where}, {peer} gave up because {names(ahead)} {were(ahead)} in a later term"
        return f"{where}, a majority supported {peer}, but the attempt ended before {peer} had counted the votes"

    count, voters = tally.electorate.quorum(tally.voters("granted"))
    result = "did not win" if tally.voters("unknown") else f"got {count} of the {voters // 2 + 1} votes it needed"
    return f"{where}, {peer} {result}: {missing_votes(evidence, one.candidate, tally.votes)}"


def failure_count(rounds: Sequence[Round]) -> str:
    """Counts failed rounds. Each candidate's attempt counts once, even if several competed for the same term."""
    pre_votes = sum(one.election.pre for one in rounds)
    clause = f"{names([one.candidate for one in rounds])} made {counted(len(rounds), 'unsuccessful attempt', ',')}"
    if len(rounds) == 1 or not pre_votes:
        return clause
    if pre_votes == len(rounds):
        return f"{clause}, without getting past the pre-vote"
    return f"{clause}, of which {pre_votes:,} ended in the pre-vote"


def split_causes(analysis: Analysis, one: Round) -> Iterator[str]:
    """Says why several peers were candidates in the same term."""
    evidence, term = analysis.evidence, one.election.term
    # A peer can start an election for this term much later, without having taken any of these votes.
    candidates = {one.candidate, *(one.tally.votes[voter].rival for voter in one.tally.voters("split_vote"))}
    same_term = [other for other in analysis.rounds if other.election.term == term and not other.election.pre]
    rivals = [other for other in same_term if other.candidate in candidates]
    if len(rivals) > 1:
        starts = [other.election.start for other in rivals]
        gap = max(starts) - min(starts)
        when = f"within {duration_text(gap)} of each other" if gap >= 0.001 else "simultaneously"
        yield f"{names([other.candidate for other in rivals])} had started elections for that term {when}"

    if aligned := alignment(evidence, one):
        yield f"{fault_text.active([aligned], evidence.peers)} at {time_text(aligned.start)}"
    if rule := rule_off(evidence, "timers_randomised", "the election timeout had no random jitter"):
        yield rule
    elif evidence.timeouts:
        jitter = max(evidence.timeouts) - min(evidence.timeouts)
        shortest, _ = round_trips(evidence, one.candidate, one.tally.voters("split_vote"), one.start)
        if jitter < shortest:
            yield f"the random jitter of the election timeout was only {size_text(jitter)}, less than a round trip"


def frozen_voters(analysis: Analysis, one: Round) -> Iterator[str]:
    """Says if a round could not succeed until a voter thawed, and why the other voters were not enough."""
    for tally in filter(None, (one.pre_vote, one.tally)):
        granted = tally.voters("granted")
        others = granted - {one.candidate}
        thawed = {voter for voter in others if analysis.views.before(tally.votes[voter].time).roles[voter] == "frozen"}
        if thawed and not tally.electorate.is_majority(granted - thawed):
            until = time_text(max(tally.votes[voter].time for voter in thawed))
            paused = _pause_word(analysis.evidence, {voter: tally.votes[voter] for voter in thawed})
            yield f"{code(one.candidate)} had to wait until {until} for {names(thawed)}, which {were(thawed)} {paused}"
            if missing := missing_votes(analysis.evidence, one.candidate, tally.votes):
                yield f"when it asked for votes at {time_text(tally.election.start)}, {missing}"


def victory(one: Round) -> str:
    """Says who won, and with how many votes if that is known."""
    term, tally = one.election.term, one.tally
    clause = f"{code(one.candidate)} won {f'term {term}' if term else 'the election'}"
    quorum = tally.electorate.quorum(tally.voters("granted"))
    if not quorum.is_majority or tally.voters("unknown") or len(tally.electorate.sets) > 1:
        return clause
    return f"{clause} with {quorum.connected} of {counted(quorum.voters, 'vote')}"


def brief_leaders(spans: Sequence[LeaderSpan]) -> Iterator[str]:
    """Describes the leaders that were elected during an outage without ending it."""
    if len(spans) > 1:
        longest = duration_text(max(span.end - span.start for span in spans))
        who = names([span.leader for span in spans])
        yield f"{who} won {len(spans)} terms and led for up to {longest}, but did not keep in contact with a majority"
    elif spans:
        (span,) = spans
        won = f"won term {span.term}" if span.term else "became the leader"
        led = "" if span.open else f" and led for {duration_text(span.end - span.start)}"
        yield f"{code(span.leader)} {won} at {time_text(span.start)}{led}, but did not keep in contact with a majority"
