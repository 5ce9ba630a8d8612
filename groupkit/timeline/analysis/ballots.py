"""The votes that have reached each candidate, as rows for pictures.

A "vote" row says when a voter answered. A picture must show when the answer arrived, if it did, so this module reads
the messages beside the rows.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator
from heapq import heappop, heappush
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.timeline.schema import KIND, SENT_AT, TIME

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder, Row


class Ballot(NamedTuple):
    """The answers that a candidate has received in one election, or with ``pre`` in one pre-vote."""

    term: int
    pre: bool
    granted: set[str]
    refused: set[str]

    def counts(self, reply: Any) -> bool:
        """Whether the candidate counts this answer.

        In a pre-vote, peers in term 4 are asked about term 5. A grant then carries term 5, and a refusal term 4."""
        asked = self.term if reply.granted or not self.pre else self.term - 1
        return bool(reply.pre == self.pre and reply.term == asked and not reply.abstains)

    def as_list(self) -> list[Any]:
        """Returns ``[is it a pre-vote, who granted, who refused]``."""
        return [self.pre, sorted(self.granted), sorted(self.refused)]


def with_ballots(rows: Iterable[Row], recorder: Recorder, end: float) -> Iterator[Row]:
    """Yields ``rows``, and between them ``(time, "ballot", peer, answers)`` where a ballot opens or gets an answer.

    ``rows`` must be in order, up to ``end`` (virtual seconds). ``answers`` is ``Ballot.as_list()``. An election whose
    answers the recorder may have dropped is left out.
    """
    count = _BallotCount(recorder)
    for row in rows:
        yield from count.up_to(row[TIME])
        yield row
        yield from count.take(row)
    yield from count.up_to(end)


class _BallotCount:
    """The open ballots, and the answers on their way to them. Messages are read only while a ballot is open."""

    def __init__(self, recorder: Recorder) -> None:
        self._recorder = recorder
        self._open: dict[str, Ballot] = {}
        self._coming: list[tuple[float, int, str, str, Any]] = []  # a heap: arrival, number, voter, candidate, answer
        self._frozen: dict[str, list[tuple[str, Any]]] = {}  # answers that wait for the thaw
        self._position = 0  # of the first of the recorder's messages that was not read yet

    def take(self, row: Row) -> Iterator[Row]:
        """Applies the next row, and yields the "ballot" rows that follow from it."""
        if row[KIND] not in ("election", "state", "fault"):
            return
        match row:
            case (time, "election", peer, term, pre_vote, _) if self._has_messages_from(time):
                if not self._open:  # skip the messages that were sent while no ballot was open
                    messages = self._recorder.sent
                    self._position = bisect_left(messages, time, lo=self._position, key=itemgetter(SENT_AT))
                ballot = self._open[peer] = Ballot(int(term), pre_vote, {str(peer)}, set())
                yield time, "ballot", peer, ballot.as_list()
            case (_, "state", peer, role, _, _) if role != "candidate":
                self._open.pop(peer, None)
            case (_, "fault", peer, "freeze", _):
                self._frozen[peer] = []
            case (_, "fault", peer, "kill", _):
                self._frozen.pop(peer, None)
            case (time, "fault", peer, "thaw", _):
                for voter, reply in self._frozen.pop(peer, ()):
                    yield from self._receive(time, voter, peer, reply)

    def up_to(self, time: float) -> Iterator[Row]:
        """Yields a "ballot" row for each answer that arrived up to and at ``time``."""
        if self._open:
            self._read_messages(time)
        while self._coming and self._coming[0][0] <= time:
            arrival, _, voter, candidate, reply = heappop(self._coming)
            if candidate in self._frozen:
                self._frozen[candidate].append((voter, reply))
            else:
                yield from self._receive(arrival, voter, candidate, reply)

    def _receive(self, time: float, voter: str, candidate: str, reply: Any) -> Iterator[Row]:
        ballot = self._open.get(candidate)
        if ballot is not None and ballot.counts(reply):
            (ballot.granted if reply.granted else ballot.refused).add(str(voter))
            yield time, "ballot", candidate, ballot.as_list()

    def _read_messages(self, time: float) -> None:
        """Queues the answers to open ballots that were sent up to ``time``, and that arrive."""
        messages, fates = self._recorder.sent, self._recorder.fates
        while self._position < len(messages) and messages[self._position][SENT_AT] <= time:
            number, _, arrival, voter, candidate, message = messages[self._position]
            self._position += 1
            if type(message) is tuple:  # the recorder's compact form, which a vote reply never has
                continue
            if message.kind != "vote_reply" or arrival is None or candidate not in self._open:
                continue
            fate, _ = fates.get(number, ("delivered", arrival))
            if fate in ("delivered", "duplicate"):
                heappush(self._coming, (arrival, number, voter, candidate, message))

    def _has_messages_from(self, time: float) -> bool:
        """Whether the recorder still has all messages that were sent from ``time`` on."""
        if not self._recorder.dropped_messages:
            return True
        messages = self._recorder.sent
        return bool(messages) and messages[0][SENT_AT] <= time
