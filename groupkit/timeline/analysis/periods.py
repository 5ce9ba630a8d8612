"""Who led, who was down or faulty, and which elections had no winner: found once, while the run goes.

Frames, plots, pages and live widgets all show what ``History`` finds.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.incremental import Reading
from groupkit.timeline.analysis.links import UNKNOWN, Links
from groupkit.timeline.analysis.state import shown_role
from groupkit.timeline.figure.bars import GAP, STILL_NO_LEADER, Sign, Signs
from groupkit.timeline.recording import Recording
from groupkit.timeline.verbs import PeerFaults, faults_after, labels_of

if TYPE_CHECKING:
    from groupkit.plain import Reason
    from groupkit.sim.recorder import Recorder, Row

LEADER: Final = "leader"  # a peer led
NOBODY: Final = "nobody"  # there was no leader
DOWN: Final = "down"  # a peer was down
FAULTY: Final = "faulty"  # a peer was frozen, or had a faulty disk or clock
FAILED: Final = "failed"  # an election had no winner
CUT: Final = "cut"  # at least one link was cut
REVERTED: Final = "reverted"  # a committed index went back, which only a bonded quorum allows
BAR: Final = "bar"  # of the figure; in place of a peer it has its subject

ABSTAINS: Final = ("catching_up",)  # the reason of a vote that counts neither way (bonded quorum)
ELECTION_OUTCOMES: Final = ("won", "lost", "timed out", "open")


class Leadership(NamedTuple):
    """A peer led a term. ``followers_max``: how many others followed it at once, at most."""

    leader: str
    term: int
    start: float
    end: float
    open: bool
    followers_max: int


class Band(NamedTuple):
    """Something held from ``start`` to ``end``; ``label`` says what."""

    label: str
    start: float
    end: float


class Election(NamedTuple):
    """One candidacy, or with ``pre`` one pre-vote. ``why`` it began.

    ``votes_for`` and ``votes_against`` count the voters that granted or refused it, the candidate's own vote included,
    whether or not the answer reached the candidate.
    ``outcome``: "won"; "lost" (too many refused, another leader or a later term appeared, or the candidate went down);
    "timed out" (it started another election); "open" (undecided at the end of the run).
    """

    peer: str
    term: int
    pre: bool
    start: float
    end: float
    votes_for: int
    votes_against: int
    outcome: str
    why: Reason | str


class Finding:
    """Something that lasted from ``start`` to ``end`` (None: it still lasts). ``details``: of a leader its term; of a
    committed index that went back, from where to where; of a faulty peer, the labels of its faults by their verbs; of
    a bar, its ``Sign``."""

    __slots__ = ("details", "end", "kind", "peer", "start")

    def __init__(self, kind: str, peer: str | None, start: float, end: float | None = None, *details: Any) -> None:
        self.kind = kind
        self.peer = peer
        self.start = start
        self.end = end
        self.details = details

    def as_json(self, number: int) -> list[Any]:
        """For pictures: [number, kind, peer, start, end, …]."""
        end = None if self.end is None else round(self.end, 6)
        return [number, self.kind, self.peer, round(self.start, 6), end, *self.details]


class Candidacy:
    """One election as its candidate takes part in it, or one pre-vote."""

    __slots__ = ("end", "granted", "outcome", "peer", "pre", "refused", "start", "stood", "term", "why")

    def __init__(self, peer: str, start: float, term: int, pre: bool, why: Reason | str, stood: float) -> None:
        self.peer, self.start, self.term, self.pre, self.why = peer, start, term, pre, why
        self.stood = stood  # when its pre-vote began, if it had won one
        self.granted: tuple[str, ...] = (peer,)  # a long run has many candidacies, and sets are large
        self.refused: tuple[str, ...] = ()
        self.outcome = "open"
        self.end: float | None = None

    @property
    def answers(self) -> dict[str, bool]:
        """The vote of each peer."""
        return dict.fromkeys(sorted(self.refused), False) | dict.fromkeys(sorted(self.granted), True)


class History:
    """What ``take`` finds in the rows of a run. ``found`` has every finding; ``changes`` has its number each time that
    it begins, ends or is withdrawn.

    A peer leads from the moment that it won until it no longer leads that term. In a protocol without roles, a peer
    leads that is its own ``leader``. There is no leader while there is no such peer.

    Candidates that stand at the same time for the same term take part in one election. It had no winner if none of them
    won. A pre-vote counts only while there is no leader: a peer that is cut off from a healthy leader repeats it.
    """

    def __init__(
        self, peers: Sequence[str] = (), start: float = 0.0, built: Latencies = UNKNOWN, voters: Sequence[str] = ()
    ) -> None:
        self.found: list[Finding] = []
        self.changes: list[int] = []
        self.candidacies: list[Candidacy] = []
        self.leaders: set[str] = set()  # all that have led
        self.terms: set[int] = set()  # all that had a leader
        self._changed_at = [start]  # the time of each of ``changes``
        self._links = Links(peers, built)
        self._lasting: dict[tuple[str, str | None], int] = {}  # kind and peer -> number of the finding
        self._leaders = 0  # how many peers lead now
        self._following: dict[str, tuple[str, int]] = {}  # peer -> leader and term
        self._followers: dict[tuple[str, int], int] = {}  # leader and term -> how many follow it now
        self._most: dict[tuple[str, int], int] = {}  # leader and term -> how many followed it at once, at most
        self._newest: dict[str, Candidacy] = {}  # by candidate
        self._asked: dict[tuple[str, int, bool], Candidacy] = {}  # votes after the end of an election are counted too
        self._won: dict[int, float] = {}  # term -> when it was won
        self._committed: dict[str, int] = {}
        self._faults: dict[str, PeerFaults] = {}
        self._signs = Signs(peers, built, voters)
        self._begin(NOBODY, None, start)
        self._begin(BAR, GAP, start, *(STILL_NO_LEADER if start else self._signs.now[GAP]))

    def take(self, row: Row) -> None:
        """Apply the next row."""
        take = _TAKE.get(row[1])
        if take is not None:
            take(self, *row)
        if row[1] in Signs.KINDS:
            before = self._signs.now
            self._signs.take(row)
            self._change_bars(before, row[0])
        if len(self.changes) > len(self._changed_at):
            self._changed_at += [row[0]] * (len(self.changes) - len(self._changed_at))

    def _change_bars(self, before: dict[str, Sign], time: float) -> None:
        for subject, sign in before.items():
            if self._signs.now.get(subject) != sign:
                self._end(BAR, subject, time)
        for subject, sign in self._signs.now.items():
            self._begin(BAR, subject, time, *sign)

    # -- leaders, and peers that are down

    def _state(self, time: float, _: str, peer: str, role: str, term: int | None, leader: str | None) -> None:
        self._follow(peer, None if leader in (None, peer) or role == "down" else (str(leader), term or 0))
        leads = shown_role(peer, role, leader) == "leader"
        led = self._lasting.get((LEADER, peer))
        if led is not None and (not leads or self.found[led].details != (term,)):
            self._end(LEADER, peer, time)
            self._leaders -= 1
            led = None
        candidacy = self._newest.get(peer)
        if candidacy is not None and candidacy.end is None:
            self._candidate_changed(candidacy, time, role, term or 0)
        if leads and led is None:
            self._leaders += 1
            self.leaders.add(peer)
            if term:
                self.terms.add(term)
            self._end(NOBODY, None, time)
            self._begin(LEADER, peer, time, term)
        elif not self._leaders:
            self._begin(NOBODY, None, time)
        if role == "down":
            self._begin(DOWN, peer, time)
        else:
            self._end(DOWN, peer, time)

    def _follow(self, peer: str, after: tuple[str, int] | None) -> None:
        before = self._following.pop(peer, None)
        if before is not None:
            self._followers[before] -= 1
        if after is not None:
            self._following[peer] = after
            count = self._followers[after] = self._followers.get(after, 0) + 1
            self._most[after] = max(self._most.get(after, 0), count)

    # -- elections

    def _election(self, time: float, _: str, peer: str, term: int, pre: bool, why: Reason | str) -> None:
        before, stood = self._newest.get(peer), time
        if before is not None:
            if before.pre and not pre and before.term == term:
                self._close(before, time, "won")
                stood = before.start
            else:
                self._close(before, time, "timed out")
        candidacy = self._newest[peer] = self._asked[peer, term, pre] = Candidacy(peer, time, term, pre, why, stood)
        self.candidacies.append(candidacy)

    def _vote(self, _: float, __: str, voter: str, candidate: str, term: int, pre: bool, *answer: Any) -> None:
        candidacy, (granted, why) = self._asked.get((candidate, term, pre)), answer
        if candidacy is not None and why != ABSTAINS:
            if granted:
                candidacy.granted += (voter,)
            else:
                candidacy.refused += (voter,)

    def _defeated(self, time: float, _: str, peer: str, *__: Any) -> None:
        if peer in self._newest:
            self._close(self._newest[peer], time, "lost")

    def _candidate_changed(self, candidacy: Candidacy, time: float, role: str, term: int) -> None:
        """The candidate has a new role or term."""
        if role not in ("leader", "candidate"):
            self._close(candidacy, time, "lost")
        elif term >= candidacy.term and (candidacy.pre or role == "leader"):
            self._close(candidacy, time, "won" if term == candidacy.term else "lost")

    def _close(self, candidacy: Candidacy, time: float, outcome: str) -> None:
        if candidacy.end is not None:
            return
        candidacy.end, candidacy.outcome = time, outcome
        if outcome == "won":
            if not candidacy.pre:
                self._won[candidacy.term] = time
                self._withdraw(candidacy)
        elif self._won.get(candidacy.term, -1.0) < candidacy.start:  # otherwise another candidate has won this election
            whole = candidacy.start, time
            for stretch in self._without_leader(*whole) if candidacy.pre else [whole]:
                self._add(Finding(FAILED, candidacy.peer, *stretch, candidacy.term))

    def _without_leader(self, start: float, end: float) -> Iterator[tuple[float, float]]:
        """The parts of a stretch of time without a leader."""
        for finding in reversed(self.found):
            if finding.kind == NOBODY:
                last = end if finding.end is None else min(end, finding.end)
                if last > max(start, finding.start):
                    yield max(start, finding.start), last
                if finding.start <= start:
                    return

    def _withdraw(self, winner: Candidacy) -> None:
        """Others have failed in the election that ``winner`` has won now."""
        for number in range(len(self.found) - 1, -1, -1):
            finding = self.found[number]
            known = finding.end if finding.kind == FAILED and finding.end is not None else finding.start
            if known <= winner.stood:
                return
            if finding.kind == FAILED and finding.details == (winner.term,):
                finding.start = known
                self.changes.append(number)

    # -- faults and committed indexes

    def _fault(self, time: float, _: str, peer: str | None, verb: str, args: tuple[Any, ...]) -> None:
        if self._links.take((time, _, peer, verb, args)):
            (self._begin if self._links.cut else self._end)(CUT, None, time)
        if peer is not None:
            before = self._faults.get(peer, {})
            self._faults[peer] = faults_after(before, verb, args)
            labels = labels_of(self._faults[peer])
            if labels != labels_of(before):
                self._end(FAULTY, peer, time)
            if labels:
                self._begin(FAULTY, peer, time, labels)

    def _commit(self, time: float, _: str, peer: str, index: int) -> None:
        before = self._committed.get(peer, 0)
        self._committed[peer] = index
        if index < before and (DOWN, peer) not in self._lasting:  # a peer that restarts begins at 0
            self._add(Finding(REVERTED, peer, time, time, before, index))

    # -- findings

    def _add(self, finding: Finding) -> None:
        self.changes.append(len(self.found))
        self.found.append(finding)

    def _begin(self, kind: str, peer: str | None, time: float, *details: Any) -> None:
        if (kind, peer) not in self._lasting:
            self._lasting[kind, peer] = len(self.found)
            self._add(Finding(kind, peer, time, None, *details))

    def _end(self, kind: str, peer: str | None, time: float) -> None:
        number = self._lasting.pop((kind, peer), None)
        if number is not None:
            self.found[number].end = time
            self.changes.append(number)

    def since(self, start: float) -> dict[int, Finding]:
        """The findings that had not ended before ``start``, by their number. Older ones are not looked at."""
        numbers = {*self.changes[bisect_left(self._changed_at, start) :], *self._lasting.values()}
        found = ((number, self.found[number]) for number in sorted(numbers))
        return {number: one for number, one in found if one.end is None or one.end >= start}

    def bands(self, kind: str, end: float, start: float = 0.0) -> list[Band]:
        """The findings of one kind from ``start`` to ``end``, the time up to which rows were read. The label is the
        peer."""
        found = []
        for one in self.since(start).values():
            first, last = max(start, one.start), end if one.end is None else min(end, one.end)
            if one.kind == kind and (first < last or (first == last and kind == DOWN)):
                found.append(Band(str(one.peer or ""), first, last))
        return found

    def faulty(self, end: float, start: float = 0.0) -> list[tuple[Band, dict[str, str]]]:
        """As ``bands``: when a peer had the same faults, and their labels by verb."""
        found = [one for one in self.since(start).values() if one.kind == FAULTY and one.start != one.end]
        return [
            (Band(str(one.peer), max(start, one.start), end if one.end is None else one.end), one.details[0])
            for one in found
        ]

    @property
    def reverted(self) -> list[tuple[float, int, int, str]]:
        """When committed indexes went back: time, from, to, peer."""
        return [
            (one.start, one.details[0], one.details[1], str(one.peer)) for one in self.found if one.kind == REVERTED
        ]

    def leaderships(self, end: float, start: float = 0.0) -> list[Leadership]:
        """Every leadership that had not ended before ``start``, in order of its start."""
        found = []
        for one in self.since(start).values():
            if one.kind == LEADER:
                leader, term = str(one.peer), one.details[0] or 0
                last = end if one.end is None else one.end
                most = self._most.get((leader, term), 0)
                found.append(Leadership(leader, term, one.start, last, one.end is None, most))
        return sorted(found, key=lambda one: (one.start, one.term))

    def elections(self, end: float) -> list[Election]:
        """Every candidacy and every pre-vote, in order."""
        found = []
        for one in self.candidacies:
            votes = len(set(one.granted)), len(set(one.refused).difference(one.granted))
            last = end if one.end is None else one.end
            found.append(Election(one.peer, one.term, one.pre, one.start, last, *votes, one.outcome, one.why))
        return found


def _new_history(recorder: Recorder) -> History:
    peers = [str(peer) for peer in recorder.meta.get("peers", ())]
    voters = [str(peer) for peer in recorder.meta.get("voters") or ()]
    return History(peers, Recording(recorder).start, Latencies.of_run(recorder.meta), voters)


def history_of(recorder: Recorder) -> History:
    """What is found in a recorder's rows up to now. It goes on from where it ended the last time."""
    return _HISTORIES.of(recorder)


_HISTORIES: Final = Reading(_new_history)
_TAKE: Final[dict[str, Callable[..., None]]] = {
    "state": History._state,
    "election": History._election,
    "vote": History._vote,
    "defeated": History._defeated,
    "fault": History._fault,
    "committed": History._commit,
}
