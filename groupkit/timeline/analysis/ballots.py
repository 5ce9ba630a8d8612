"""Tracks the votes that each candidate has received, and generates "ballot" rows for the visualisations.

A *row* is a recorded event, and a *ballot* is a candidate's tally in one election or pre-vote. The recorded "vote" row
says when a voter replied, but a visualisation has to show whether and when that reply arrived. This module therefore
reads the recorded messages as well as the rows.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator
from heapq import heappop, heappush
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.timeline.schema import KIND, SENT_AT, TIME
from groupkit.timeline.verbs import PAUSING, RESUMING

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder, Row


class Ballot(NamedTuple):
    """The replies that a candidate has received in one election, or in one pre-vote if ``pre`` is true."""

    term: int
    pre: bool
    granted: set[str]
    refused: set[str]

    def counts(self, reply: Any) -> bool:
        """Whether the candidate counts this reply towards the ballot.

        A pre-vote asks about the next term. If peers in term 4 are asked about term 5, a grant carries term 5 and a
        refusal carries term 4.
        """
        asked = self.term if reply.granted or not self.pre else self.term - 1
        return bool(reply.pre == self.pre and reply.term == asked and not reply.abstains)

    def as_list(self) -> list[Any]:
        """Returns ``[is_pre_vote, voters who granted, voters who refused]``."""
        return [self.pre, sorted(self.granted), sorted(self.refused)]


def with_ballots(rows: Iterable[Row], recorder: Recorder, end: float) -> Iterator[Row]:
    """Yields ``rows``, inserting ``(time, "ballot", peer, answers)`` whenever a ballot opens or receives a reply.

    ``rows`` must be in time order, and extend no further than ``end`` (in virtual seconds). ``answers`` is the result
    of ``Ballot.as_list()``. An election is omitted if the recorder may have dropped some of its replies.
    """
    count = _BallotCount(recorder)
    for row in rows:
        yield from count.up_to(row[TIME])
        yield row
        yield from count.take(row)
    yield from count.up_to(end)


class _BallotCount:
    """Tracks the open ballots and the replies in flight to them. Messages are read only while a ballot is open."""

    def __init__(self, recorder: Recorder) -> None:
        self._recorder = recorder
        self._open: dict[str, Ballot] = {}
        # A heap of (arrival time, message number, voter, candidate, reply).
        self._coming: list[tuple[float, int, str, str, Any]] = []
        self._frozen: dict[str, list[tuple[str, Any]]] = {}  # Replies held until a frozen candidate is thawed.
        self._position = 0  # The position of the first unread message in ``recorder.sent``.

    def take(self, row: Row) -> Iterator[Row]:
        """Applies the next row, and yields any "ballot" rows that result from it."""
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
            case (_, "fault", peer, verb, _) if verb in PAUSING:
                self._frozen[peer] = []
            case (_, "fault", peer, "kill", _):
                self._frozen.pop(peer, None)
            case (time, "fault", peer, verb, _) if verb in RESUMING:
                for voter, reply in self._frozen.pop(peer, ()):
                    yield from self._receive(time, voter, peer, reply)

    def up_to(self, time: float) -> Iterator[Row]:
        """Yields a "ballot" row for each reply that arrived at or before ``time``."""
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
        """Queues the replies to open ballots that were sent at or before ``time`` and are going to be delivered."""
        messages, fates = self._recorder.sent, self._recorder.fates
        while self._position < len(messages) and messages[self._position][SENT_AT] <= time:
            number, _, arrival, voter, candidate, message = messages[self._position]
            self._position += 1
            if type(message) is tuple:  # The recorder's compact form, which is never used for vote replies.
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
