"""The ``Election`` scene, which lasts from the first candidacy until no message to or from a candidate is in flight.

If a peer wins, the ``Victory`` scene replaces this one. Its own ending therefore always describes an election without a
winner.

An election has *rounds*: usually a pre-vote, followed by the real vote. The captions describe the most advanced round.
A peer that is still a candidate from an earlier election is ignored, because it is not currently asking for votes.
"""

from __future__ import annotations

from typing import NamedTuple

from groupkit.internal.wording import counted
from groupkit.raft.messages import Vote, VoteReply
from groupkit.sim.links import in_flight
from groupkit.sim.recorder import Row
from groupkit.timeline.analysis.majority import reachable
from groupkit.timeline.analysis.timers import TIMED_OUT
from groupkit.timeline.sentences import reason_code
from groupkit_widgets.dashboard.scenes.facts import Facts, is_candidate
from groupkit_widgets.dashboard.scenes.scene import Scene
from groupkit_widgets.dashboard.scenes.words import Sentence, by_number, majorities_of, majority_of, named

VOTE_FLIGHTS = 6  # The maximum length of the scene.

PRE_VOTE = "a pre-vote: “Would you vote for me?”"
REFUSALS = {  # The recorded reason for a refused vote, and the rule behind it.
    "log_behind": "a peer refuses a candidate whose log is behind its own",
    "leader_alive": "a peer that has just heard from a leader supports no candidate",
    "voted": "a peer has one vote in a term, and has given it already",
    "old_term": "a peer does not vote in a term that is over",
}


class Round(NamedTuple):
    """A vote or a pre-vote. Any vote sorts after any pre-vote, and rounds of the same kind sort by term."""

    is_vote: bool
    term: int


class Candidacy(NamedTuple):
    """The start of a round by a peer. ``reason`` is the recorded reason, or "" for a user's node."""

    time: float
    peer: str
    round: Round
    reason: str


class _Answer(NamedTuple):
    voter: str
    candidate: str
    is_granted: bool
    reason: str
    details: tuple[object, ...]  # The fields of the recorded reason that follow its code.


def candidacy_in(row: Row, facts: Facts) -> Candidacy | None:
    """Returns the candidacy that a row records, if any. For a user's node, only a change of role reveals it."""
    match row:
        case (time, "election", peer, term, is_pre_vote, (reason, *_)):
            return Candidacy(time, peer, Round(not is_pre_vote, term), reason)
        case (time, "state", peer, role, term, _) if is_candidate(role) and not facts.is_raft:
            return Candidacy(time, peer, Round(True, term or 0), reason="")
    return None


class Election(Scene):
    """Shows candidates asking for votes and receiving the responses."""

    kind = "votes"
    outlasts_faults = True

    def __init__(self, facts: Facts, first: Candidacy) -> None:
        super().__init__(facts, first.time, VOTE_FLIGHTS)
        self.can_be_won = facts.reach(first.peer).is_majority
        self._in_any_round = {first.peer}
        self._expects_rivals = False  # Whether several peers are about to win the pre-vote.
        self._is_decided = False  # Set at the end if voting has stopped and all candidates are still running.
        self._hit_by_loss: set[str] = set()  # Set at the end: the candidates whose requests or replies were lost.
        self._gave_up: str | None = None  # A candidate that timed out during the vote, and began another pre-vote.
        self._begin_round(first)

    def _begin_round(self, first: Candidacy) -> None:
        self._first = first
        self._candidates = {first.peer}
        self._is_stale = self.facts.peers[first.peer].log.last < self.facts.state.group.index
        self._answers: set[_Answer] = set()  # Only groupkit's Raft records them.
        self._is_answered = False  # Set once most requests have arrived.

    def add(self, candidacy: Candidacy) -> None:
        """Adds a rival candidate, or the next round of an existing candidate."""
        if self.can_be_won and not self.facts.reach(candidacy.peer).is_majority:
            return  # A peer on the minority side of a partition is not a rival.

        self._in_any_round.add(candidacy.peer)
        if candidacy.round > self._first.round:
            needed = self.facts.reach(candidacy.peer).voters // 2 + 1
            self._expects_rivals = sum(self._votes_for(name) >= needed for name in self._candidates) > 1
            self._begin_round(candidacy)
        elif candidacy.round == self._first.round:
            self._candidates.add(candidacy.peer)
        elif candidacy.peer in self._candidates:
            self._gave_up = candidacy.peer

    def take(self, row: Row) -> None:
        match row:
            case (_, "vote", voter, candidate, term, is_pre_vote, is_granted, (reason, *details)):
                if candidate in self._candidates and Round(not is_pre_vote, term) == self._first.round:
                    self._answers.add(_Answer(voter, candidate, is_granted, reason, tuple(details)))

    def update(self) -> None:
        if self._is_answered:
            return

        flying = self.facts.on_the_way(self._first.time)
        requests = [mail for mail in flying if mail.src in self._candidates]
        if self.facts.is_raft:
            self._is_answered = len(self._answers) > sum(isinstance(mail.content, Vote) for mail in requests)
        else:
            self._is_answered = sum(mail.dst in self._candidates for mail in flying) > len(requests)

    def is_over(self) -> bool:
        if self._gave_up is not None:
            return True
        return super().is_over() or self._has_lost_a_candidate() or self._has_voting_stopped()

    def _has_lost_a_candidate(self) -> bool:
        return not self._candidates.issubset(self.facts.running())

    def _has_voting_stopped(self) -> bool:
        facts = self.facts
        standing = {name for name in self._in_any_round if is_candidate(facts.peers[name].role)}
        if standing and facts.now <= self.start + facts.flight:
            return False  # Even a candidate that reaches nobody is shown for one flight.
        if facts.world.writing:
            return False  # A peer is waiting for its disk, and may send its vote afterwards.

        return not any(mail.src in standing or mail.dst in standing for mail in facts.on_the_way(self.start))

    # -- the steps

    def sentence(self) -> Sentence:
        if self._is_answered:
            return Sentence(self._about_answers())
        return Sentence(self._about_requests())

    def _about_requests(self) -> str:
        who = named(*self._candidates)
        has_rivals = len(self._candidates) > 1
        if not self._first.round.is_vote:
            if has_rivals:
                return f"Several peers timed out. Each holds {PRE_VOTE}"
            return f"{who} timed out. It holds {PRE_VOTE}"

        if not self.facts.is_raft:
            return f"{who} {by_number(self._candidates, 'starts', 'start')} an election{self._in_term}."
        if has_rivals or self._expects_rivals:  # Rivals join one by one, so a list of their names would keep changing.
            return f"The election{self._in_term} begins. Each candidate votes for itself, and asks the others."

        although = ", although it has missed committed entries" if self._is_stale else ""
        return f"{self._why_it_stands()}. It asks for votes{self._in_term}{although}."

    def _why_it_stands(self) -> str:
        who, reason = named(self._first.peer), self._first.reason
        if reason in TIMED_OUT:
            return f"{who} timed out"
        if reason == "pre_vote_won":
            return f"{who} won the pre-vote"
        if reason == "timeout_now" and not self.facts.has_random_faults:
            return f"You told {who} to skip its timer"
        if reason == "handed_over":
            return f"{who} need not wait for its timer, since the leader asked it to take over"
        return f"{who} does not wait for its timer"

    def _about_answers(self) -> str:
        facts = self.facts
        has_support = any(answer.is_granted for answer in self._answers)
        if has_support and not facts.reach(self._first.peer).is_majority:
            return f"Too few peers can answer {named(self._first.peer)}. The others are out of its reach."

        if not facts.is_raft:
            if any(mail.dst in self._candidates for mail in facts.on_the_way(self._first.time)):
                return f"Other peers answer {named(*self._candidates)}."
            return f"No answer is on its way to {named(*self._candidates)}."

        # On slow links, rounds overlap. The viewer sees the replies of all rounds, so the caption must fit them all.
        replies = [message for message in in_flight(facts.world) if message.kind == VoteReply.kind]
        awaiting = self._candidates.intersection(reply.dst for reply in replies)
        if not awaiting:
            return f"No answer is on its way to {named(*self._candidates)}."

        # Replies that have arrived count too, or the caption would change when only the last one is left.
        verdicts = {reply.payload["granted"] for reply in replies} | {answer.is_granted for answer in self._answers}
        if verdicts == {False}:
            reasons = {reason_code(reply.payload["reason"]) for reply in replies}
            return f"The answers on the way are no{_shared_rule(reasons | self._refusal_reasons())}."

        is_vote = self._first.round.is_vote
        answered = {answer.candidate for answer in self._answers}  # A rival may only just have asked.
        if verdicts == {True} and len(answered) > 1 and not is_vote:
            return "The answers on the way are yes. A pre-vote is not a promise, so a peer may say yes to all."

        aim = "win" if is_vote else "start the election"
        if len(answered | awaiting) > 1:
            candidate = "Each peer has one vote per term, and a candidate" if is_vote else "A candidate"
            return f"The answers travel back. {candidate} needs a majority to {aim}."
        (candidate,) = awaiting
        return f"The answers travel to {named(candidate)}. It needs {self._needed_votes(candidate)} to {aim}."

    def _needed_votes(self, candidate: str) -> str:
        """Returns a text such as "3 of 5 votes", or "a majority" if no single count applies."""
        if not self.facts.knows_reasons or self.facts.is_in_joint_change(candidate):
            return "a majority"
        voters = self.facts.reach(candidate).voters
        return f"{voters // 2 + 1} of {counted(voters, 'vote')}"

    def _refusal_reasons(self) -> set[str]:
        return {answer.reason for answer in self._answers if not answer.is_granted}

    @property
    def _in_term(self) -> str:
        term = self._first.round.term
        return f" in term {term}" if term else ""

    # -- the ending

    def finish(self) -> None:
        self._is_decided = self._has_voting_stopped() and not self._has_lost_a_candidate()
        self._hit_by_loss = set(filter(self._has_lost_messages, self._candidates))

    def ending(self) -> Sentence | None:
        if self._gave_up is not None:
            return self._about_timeout(self._gave_up)
        if not self._is_decided:
            return None

        tried = f"{named(*self._candidates)} tried to get elected, without success so far."
        return self._why_nobody_won() or Sentence(tried)

    def _about_timeout(self, candidate: str) -> Sentence:
        text = f"{named(candidate)} timed out again, without having won{self._in_term}."
        round_trip, timeout = 2 * self.facts.flight, self.facts.election_timeout
        if round_trip > timeout:
            text += f" A round trip takes up to {round_trip:g} s, but a timer can expire after {timeout:g} s."
        return Sentence(text)

    def _why_nobody_won(self) -> Sentence | None:
        facts, first = self.facts, self._first.peer
        if not facts.knows_reasons or self._has_lost_a_candidate():
            return None

        reach, voter_sets = facts.reach(first), facts.voter_sets(first)
        # The voters are changing, so a single count does not explain the result.
        if len(voter_sets) > 1 or first not in voter_sets[0]:
            if reach.is_majority:
                return None
            return Sentence(
                f"{named(first)} cannot win. While the voters change, it needs {majorities_of(voter_sets)}."
            )
        if not reach.is_majority:
            can_get = f"only {counted(reach.connected, 'vote')}, including its own"
            return Sentence(f"{named(first)} cannot win. It needs {majority_of(reach)}, and can get {can_get}.")

        return self._why_votes_were_missing(needed=reach.voters // 2 + 1)

    def _why_votes_were_missing(self, needed: int) -> Sentence | None:
        """Explains the failure of an election in which a majority was within reach."""
        who = named(*self._candidates)
        # Refusals explain a defeat only if the candidate could not have won with the other voters.
        unbeaten = {name for name in self._candidates if len(self._possible_supporters(name)) >= needed}
        if unbeaten:
            if not unbeaten & self._hit_by_loss:
                return None
            was = by_number(self._candidates, "was", "were")
            return Sentence(f"{who} {was} not elected. Some vote requests or answers were lost.")

        if len(self._candidates) > 1:
            if not self._first.round.is_vote:
                return None
            labels = {name: f"{name} got {counted(self._votes_for(name), 'vote')}" for name in self._candidates}
            outcome = f"Split vote: {who} voted for themselves. Nobody got {needed} votes"
            return Sentence(f"{outcome}. {self._about_next_timeouts()}.", labels)

        refusals = [answer for answer in self._answers if not answer.is_granted]
        if self._refusal_reasons() == {"log_behind"}:
            return _about_compared_logs(min(refusals))
        voters = {answer.voter for answer in refusals}
        return Sentence(f"{who} was not elected. {named(*voters)} said no{_shared_rule(self._refusal_reasons())}.")

    def _possible_supporters(self, candidate: str) -> set[str]:
        """Returns the voters within a candidate's reach that have neither refused it nor voted for a rival."""
        opponents = {one.voter for one in self._answers if one.candidate == candidate and not one.is_granted}
        if self._first.round.is_vote:
            opponents |= {one.voter for one in self._answers if one.candidate != candidate and one.is_granted}
        return self._voters_in_reach(candidate) - opponents

    def _voters_in_reach(self, candidate: str) -> set[str]:
        return reachable(self.facts.state, candidate).intersection(self.facts.voter_sets(candidate)[0])

    def _has_lost_messages(self, candidate: str) -> bool:
        """Whether a vote request or a reply was lost between a candidate and a voter within its reach."""
        voters = self._voters_in_reach(candidate)
        for mail in self.facts.mail(self._first.time):
            is_request = isinstance(mail.content, Vote) and mail.src == candidate and mail.dst in voters
            is_reply = isinstance(mail.content, VoteReply) and mail.dst == candidate and mail.src in voters
            if (is_request or is_reply) and self.facts.is_lost(mail):
                return True
        return False

    def _about_next_timeouts(self) -> str:
        """Warns if the timeouts are too similar to give one candidate a head start of a round trip."""
        jitter = self.facts.timeout_jitter
        if jitter == 0:
            return "All election timeouts are equal, so the tie can repeat"
        if jitter <= 2 * self.facts.flight:
            return f"Election timeouts differ by at most {1000 * jitter:g} ms, so the tie can repeat"
        return "Random timeouts decide who tries next"

    def _votes_for(self, candidate: str) -> int:
        others = {answer.voter for answer in self._answers if answer.candidate == candidate and answer.is_granted}
        return len(others | {candidate})


def _shared_rule(reasons: set[str]) -> str:
    """Returns a colon and the rule if all refusals have the same reason, or else ""."""
    match list(reasons):
        case [reason] if reason in REFUSALS:
            return f": {REFUSALS[reason]}"
    return ""


def _about_compared_logs(refusal: _Answer) -> Sentence:
    """Explains what a voter compared before it refused a candidate (section 5.4.1 of the Raft paper)."""
    last_term, length, voters_last_term, voters_length = refusal.details
    candidate, voter = named(refusal.candidate), named(refusal.voter)
    rule = "Voters compare last terms, then lengths"
    if last_term == voters_last_term:
        lengths = f"{candidate} had length {length}, and {voter} had length {voters_length}"
        compared = f"both logs ended in term {last_term}, but {lengths}"
    else:
        own = f"ended in term {last_term}" if length else "was empty"
        compared = f"the log of {candidate} {own}, but that of {voter} ended in term {voters_last_term}"
    return Sentence(f"{candidate} lost because its log was outdated. {rule}: {compared}.")
