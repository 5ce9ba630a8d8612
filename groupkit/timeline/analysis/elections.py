"""Determines how each election ended, on behalf of ``periods.py``.

A *candidacy* is one peer's attempt to win a term, or to win the pre-vote for that term. It begins with an "election"
row, and its outcome never changes once it is decided. Only a peer's newest candidacy can be open.

Candidates that compete for the same term at the same time are part of the same election. If none of them wins, each
gets a ``FAILED`` period. A candidate may give up before its rival wins, in which case its period is withdrawn by
setting its length to 0. A pre-vote counts as failed only while there is no leader, because a peer that is cut off from
a healthy leader repeats its pre-vote indefinitely.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.timeline.analysis.leaderships import Leaderships, Standing
from groupkit.timeline.analysis.period_log import FAILED, NO_LEADER, Period, PeriodLog
from groupkit.timeline.sentences import reason_code

if TYPE_CHECKING:
    from groupkit.plain import Reason
    from groupkit.sim.recorder import Row

ABSTAINS: Final = ("catching_up",)  # With a bonded quorum, a vote with this reason is an abstention.
WITHOUT_PRE_VOTE: Final = ("timeout_now", "handed_over")  # An election with one of these reasons skips the pre-vote.
ELECTION_OUTCOMES: Final = ("won", "lost", "timed out", "open")


class Election(NamedTuple):
    """The result of one peer's attempt to win an election, or a pre-vote if ``pre`` is true.

    ``reason`` says why the attempt began. ``votes_for`` and ``votes_against`` count the voters that granted or refused
    their vote, whether or not the reply reached the candidate. The candidate's own vote is included.

    ``outcome`` is one of:

    - "won";
    - "lost": too many voters refused, another leader or a later term appeared, or the candidate went down;
    - "timed out": the candidate started another election;
    - "open": the election was still undecided at the end of the run.
    """

    peer: str
    term: int
    pre: bool
    start: float
    end: float
    votes_for: int
    votes_against: int
    outcome: str
    reason: Reason | str


@dataclass(slots=True, eq=False)
class Candidacy:
    """The mutable record of one candidate's election or pre-vote. ``as_election`` converts it to an ``Election``."""

    peer: str
    term: int
    pre: bool
    reason: Reason | str
    start: float
    stood: float  # When the peer became a candidate: the start of the pre-vote that it won, or else ``start``.
    # The names of the voters, possibly with duplicates. Sets would use too much memory in a long run.
    granted: tuple[str, ...] = ()
    refused: tuple[str, ...] = ()
    outcome: str = "open"
    end: float | None = None  # None while it is open.

    @property
    def answers(self) -> dict[str, bool]:
        """Maps each voter that replied to whether it granted its vote. If a voter did both, the grant counts."""
        return dict.fromkeys(sorted(self.refused), False) | dict.fromkeys(sorted(self.granted), True)

    def as_election(self, now: float) -> Election:
        """Returns the result so far. A candidacy that is still open ends ``now``."""
        granted = set(self.granted)
        return Election(
            peer=self.peer,
            term=self.term,
            pre=self.pre,
            start=self.start,
            end=now if self.end is None else self.end,
            votes_for=len(granted),
            votes_against=len(set(self.refused) - granted),
            outcome=self.outcome,
            reason=self.reason,
        )


class Elections:
    """Collects the candidacies of a run, and maintains the ``FAILED`` periods in a ``PeriodLog``."""

    def __init__(self, log: PeriodLog, leaderships: Leaderships) -> None:
        self.candidacies: list[Candidacy] = []
        self._log = log
        self._leaderships = leaderships
        self._newest: dict[str, Candidacy] = {}  # The latest candidacy of each peer.
        # Keyed by (candidate, term, pre), as in a "vote" row. Closed candidacies are kept, since late votes count too.
        self._by_request: dict[tuple[str, int, bool], Candidacy] = {}
        self._won_at: dict[int, float] = {}  # When each term was won.

    def take_election(self, row: Row) -> None:
        """Begins a candidacy, and closes the same peer's previous one."""
        time, _, peer, term, pre, why = row
        candidacy = Candidacy(peer, term, pre, reason=why, start=time, stood=time, granted=(peer,))

        previous = self._newest.get(peer)
        if previous is not None:
            if _is_won_pre_vote(previous, followed_by=candidacy):
                self._win(previous)
                candidacy.stood = previous.start
            else:
                self._fail(previous, "timed out")

        self.candidacies.append(candidacy)
        self._newest[peer] = candidacy
        self._by_request[peer, term, pre] = candidacy

        # If the peer's own vote is enough, it is already the leader, because an event's "state" row is recorded first.
        if self._leaderships.leads(peer, term):
            self._win(candidacy)

    def take_vote(self, row: Row) -> None:
        """Counts a vote."""
        _, _, voter, candidate, term, pre, granted, reason = row
        candidacy = self._by_request.get((candidate, term, pre))
        if candidacy is None or reason == ABSTAINS:
            return

        if granted:
            candidacy.granted += (voter,)
        else:
            candidacy.refused += (voter,)

    def take_defeated(self, row: Row) -> None:
        """Closes a candidacy that too many voters have refused."""
        _, _, peer, _, _, _ = row
        if peer in self._newest:
            self._fail(self._newest[peer], "lost")

    def take_standing(self, new: Standing) -> None:
        """Closes a peer's candidacy if its new role decides the outcome.

        If the new role is "candidate", ``take_election`` closes the previous candidacy instead.
        """
        candidacy = self._newest.get(new.peer)
        if candidacy is None or new.role == "candidate":
            return

        if new.role != "leader":
            self._fail(candidacy, "lost")
        elif candidacy.term == (new.term or 0) and not candidacy.pre:
            self._win(candidacy)

    def _win(self, candidacy: Candidacy) -> None:
        """Closes a candidacy as won, unless it is closed already."""
        if candidacy.end is not None:
            return
        candidacy.end = self._log.now
        candidacy.outcome = "won"

        if not candidacy.pre:
            self._won_at[candidacy.term] = self._log.now
            self._withdraw_failures(winner=candidacy)

    def _fail(self, candidacy: Candidacy, outcome: str) -> None:
        """Closes a candidacy as "lost" or "timed out", unless it is closed already."""
        if candidacy.end is not None:
            return
        candidacy.end = self._log.now
        candidacy.outcome = outcome

        won_at = self._won_at.get(candidacy.term)
        if won_at is not None and won_at >= candidacy.start:
            return  # A rival has won, so the election has not failed.

        if candidacy.pre:
            times = self._times_without_leader(since=candidacy.start)
        else:
            times = [(candidacy.start, candidacy.end)]
        for start, end in times:
            self._log.add(Period(FAILED, candidacy.peer, start, end, details=(candidacy.term,)))

    def _times_without_leader(self, since: float) -> list[tuple[float, float]]:
        """Returns (start, end) for each leaderless interval between ``since`` and now, newest first."""
        times = []
        for period in reversed(self._log.since(since).values()):
            if period.kind != NO_LEADER:
                continue
            start, end = max(since, period.start), period.end_or(self._log.now)
            if start < end:
                times.append((start, end))
        return times

    def _withdraw_failures(self, winner: Candidacy) -> None:
        """Withdraws the ``FAILED`` periods of rivals that gave up while ``winner`` was a candidate."""
        for number in self._log.changed_after(winner.stood):
            period = self._log.by_number[number]
            if period.kind != FAILED:
                continue

            (term,) = period.details
            end = period.end_or(self._log.now)
            if term == winner.term and end > winner.stood:
                self._log.replace(number, replace(period, start=end))


def _is_won_pre_vote(candidacy: Candidacy, followed_by: Candidacy) -> bool:
    """Whether ``candidacy`` is a successful pre-vote. No row records this, so it is inferred from the next election."""
    if not candidacy.pre or followed_by.pre:
        return False
    return candidacy.term == followed_by.term and reason_code(followed_by.reason) not in WITHOUT_PRE_VOTE
