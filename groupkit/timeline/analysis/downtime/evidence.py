"""Looks up what a recording shows about one interval: the peers' states, faults, votes, messages and timers.

A dashboard asks for explanations repeatedly while the run grows. ``_Index`` therefore reads each row only once, and
keeps checkpoints from which the state at any time can be rebuilt quickly.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterator, Sequence
from itertools import groupby
from operator import attrgetter, itemgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.sim.places import Latencies
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.downtime.connectivity import Views
from groupkit.timeline.analysis.downtime.fault_spans import FaultSpans
from groupkit.timeline.analysis.downtime.view_builder import ViewBuilder
from groupkit.timeline.analysis.faults import added_peers
from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.analysis.state import RunState
from groupkit.timeline.analysis.timers import election_time, election_timeouts
from groupkit.timeline.recording import Recording, rules_off
from groupkit.timeline.schema import KIND, SENT_AT, TIME, is_builtin_raft

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder, Row
    from groupkit.timeline.analysis.elections import Election
    from groupkit.timeline.analysis.leaderships import LeaderSpan

STATE_KINDS: Final = frozenset({"state", "fault", "voters", "leave", "bond"})  # the rows that can change a ``View``
VOTE_KINDS: Final = frozenset({"prevote", "vote", "vote_reply"})
INDEXED_SECONDS: Final = 4  # The messages of these kinds are indexed on demand, in blocks of this length.
ROWS_PER_CHECKPOINT: Final = 200


class Decision(NamedTuple):
    """A voter's decision about a vote request. ``why`` is the recorded reason."""

    time: float
    is_granted: bool
    why: Any


class Message(NamedTuple):
    """A Raft message. If it was not delivered, ``arrival`` is infinite, and ``fate`` is as in ``messages()``."""

    time: float
    destination: str
    kind: str
    arrival: float
    fate: str


class Timer(NamedTuple):
    """The election timer of ``peer``, which was set at ``start`` to expire at ``due``."""

    peer: str
    start: float
    due: float


class Evidence:
    """Answers questions about ``run`` from the time ``since`` on. Create a new instance after the run has grown."""

    def __init__(self, run: Recording, since: float) -> None:
        self._index = _INDEXES.of(run.recorder)
        self._latencies = Latencies.from_meta(run.meta)
        self._vote_messages: dict[tuple[float, str, str, str], Message] = {}  # those of the ``_indexed_blocks``
        self._indexed_blocks: set[float] = set()
        self._grant_arrivals: dict[tuple[str, str, int, bool], list[float]] = {}
        self.run = run
        self.peers = run.peers
        self.names = [*run.peers, *self._latencies.peers_by_place()]  # of peers and places
        self.faults = self._index.faults
        self.leaderships = periods_of(run.recorder).leaderships(run.end, since - TIME_TOLERANCE)

        self.is_raft = is_builtin_raft(run.meta)
        self.is_bonded = run.meta.get("quorum") == "bonded"
        self.rules_off = rules_off(run.meta)
        self.timeouts = election_timeouts(run.meta)  # the shortest and the longest, or [] if they are not recorded
        self.timeout = election_time(run.meta)  # the shortest, or an estimate of it
        self.usual_round_trip = 2 * max(self._latencies.extremes())  # the longest one without faults

    def state_rows(self, start: float, end: float) -> list[Row]:
        """Returns rows that reproduce the state just before ``start``, followed by its changes up to ``end``."""
        rows = self._index.rows
        first = bisect_left(rows, start - TIME_TOLERANCE, key=itemgetter(TIME))
        last = bisect_right(rows, end + TIME_TOLERANCE, key=itemgetter(TIME))
        checkpoints = self._index.checkpoints
        checkpoint = checkpoints[bisect_right(checkpoints, first, key=attrgetter("position")) - 1]
        return checkpoint.rows + rows[checkpoint.position : last]

    def views(self, start: float, end: float) -> Views:
        """Returns the view just before ``start``, and one for each change up to ``end``."""
        rows = self.state_rows(start, end)
        first = bisect_left(rows, start - TIME_TOLERANCE, key=itemgetter(TIME))
        builder = ViewBuilder(RunState.after(rows[:first], self.peers, self._latencies), self.run.meta)
        views = [builder.view(rows[first - 1][TIME] if first else -math.inf)]
        for time, simultaneous in groupby(rows[first:], itemgetter(TIME)):
            builder.take(simultaneous)
            views.append(builder.view(time))
        return Views(views)

    def leader_at(self, time: float) -> LeaderSpan | None:
        """Returns the leadership with the highest term at ``time``, including one that ended just then."""
        spans = [span for span in self.leaderships if span.start <= time <= span.end + TIME_TOLERANCE]
        return max(spans, key=attrgetter("term", "start"), default=None)

    def decisions(self, election: Election, voter: str) -> Sequence[Decision]:
        """Returns a voter's decisions in order. A candidate's repeated pre-votes for one term share this list."""
        return self._index.decisions.get((voter, election.peer, election.term, election.pre), ())

    def operations(self, start: float, end: float) -> list[Row]:
        """Returns the rows of transfers, membership changes, faults and repairs from ``start`` to ``end``."""
        rows, key = self._index.operations, itemgetter(TIME)
        return rows[bisect_left(rows, start, key=key) : bisect_right(rows, end, key=key)]

    def has_messages(self, time: float) -> bool:
        """Whether the recording has the built-in Raft's messages from ``time`` on."""
        sent = self.run.recorder.sent
        return self.is_raft and bool(sent) and sent[0][SENT_AT] <= time

    def messages(self, peer: str, start: float, end: float) -> Iterator[Message]:
        """Yields the messages that ``peer`` sent from ``start`` to ``end``."""
        return (message for source, message in self._sent(start, end) if source == peer)

    def vote_message(self, time: float, source: str, destination: str, kind: str) -> Message:
        """Returns the fastest copy of a vote request or response. Without a bond, none is recorded."""
        block = time // INDEXED_SECONDS
        if block not in self._indexed_blocks:  # A lossy outage needs thousands of lookups.
            self._indexed_blocks.add(block)
            for sender, message in self._sent(block * INDEXED_SECONDS, (block + 1) * INDEXED_SECONDS, VOTE_KINDS):
                key = message.time, sender, message.destination, message.kind
                if key not in self._vote_messages or message.arrival < self._vote_messages[key].arrival:
                    self._vote_messages[key] = message
        found = self._vote_messages.get((time, source, destination, kind))
        return found or Message(time, destination, kind, math.inf, "no bond")

    def grant_arrivals(self, election: Election, voter: str) -> Sequence[float]:
        """Returns when the responses to the granted ones among these ``decisions`` arrived, in ascending order."""
        key = voter, election.peer, election.term, election.pre
        if key not in self._grant_arrivals:
            grants = [decision for decision in self.decisions(election, voter) if decision.is_granted]
            responses = [self.vote_message(grant.time, voter, election.peer, "vote_reply") for grant in grants]
            self._grant_arrivals[key] = sorted(response.arrival for response in responses)
        return self._grant_arrivals[key]

    def _sent(self, start: float, end: float, kinds: Collection[str] = ()) -> Iterator[tuple[str, Message]]:
        """Yields the sender and the message for all messages from ``start`` to ``end``, or only for some ``kinds``."""
        sent, fates, key = self.run.recorder.sent, self.run.recorder.fates, itemgetter(SENT_AT)
        for position in range(bisect_left(sent, start, key=key), bisect_right(sent, end, key=key)):
            number, time, arrival, source, destination, message = sent[position]
            kind = message[0] if type(message) is tuple else message.kind  # Frequent messages are stored as tuples.
            if kinds and kind not in kinds:
                continue
            fate = "lost" if arrival is None else "delivered"
            if number in fates:
                fate, _ = fates[number]
            if arrival is None or fate not in ("delivered", "duplicate"):
                arrival = math.inf
            yield source, Message(time, destination, kind, arrival, fate)

    def timer(self, peer: str, before: float) -> Timer | None:
        """Returns the last setting of a peer's election timer before a time, or None if it is not in the recording."""
        if peer not in self.run.recorder.waits:
            return None
        times = self.run.recorder.waits[peer].times  # pairs of start and due time; see ``analysis/timers.py``
        count = bisect_left(range(0, len(times), 2), before - TIME_TOLERANCE, key=times.__getitem__)
        return Timer(peer, times[2 * count - 2], times[2 * count - 1]) if count else None

    def round_trip(self, peer: str, other: str, time: float) -> tuple[float, float]:
        """Returns the shortest and the longest round trip that the latency of a link allowed at ``time``."""
        changes = [span for span in self.faults.at(time, with_benign=True) if span.kind == "latency"]
        shortest = longest = 0.0
        for pair in (peer, other), (other, peer):
            sizes = [span.size for span in changes if not span.pairs or pair in span.pairs]
            low, high = sizes[-1] if sizes else self._latencies.between(*pair)
            shortest, longest = shortest + low, longest + high
        return shortest, longest


class _Checkpoint(NamedTuple):
    """A few ``rows`` that reproduce the state after all rows before ``position``."""

    position: int
    rows: list[Row]


class _Index:
    """A reader that collects the votes, the faults, an operator's actions and the ``rows`` of ``STATE_KINDS``."""

    def __init__(self, recorder: Recorder) -> None:
        self._state = RunState(
            Recording(recorder).peers, Latencies.from_meta(recorder.meta), added_peers(recorder.rows)
        )
        self.faults = FaultSpans(self._state.faults)
        self.rows: list[Row] = []
        self.checkpoints = [_Checkpoint(0, [])]
        self.operations: list[Row] = []
        self.decisions: dict[tuple[str, str, int, bool], list[Decision]] = {}

    def take(self, row: Row) -> None:
        kind = row[KIND]
        if kind in STATE_KINDS:
            self._state.take(row)
            self.rows.append(row)
            if len(self.rows) % ROWS_PER_CHECKPOINT == 0 and self._is_checkpoint_worthwhile():
                self.checkpoints.append(_Checkpoint(len(self.rows), self._state.rows(row[TIME])))
        if kind in ("transfer", "change", "fault"):
            self.operations.append(row)
        if kind in ("fault", "stall"):
            self.faults.take(row)
        elif kind == "vote":
            time, _, voter, candidate, term, pre, is_granted, why = row
            self.decisions.setdefault((voter, candidate, term, pre), []).append(Decision(time, is_granted, why))

    def _is_checkpoint_worthwhile(self) -> bool:
        """Whether a checkpoint would replace more rows than it needs for the bonds, of which n peers have n²."""
        bonds = sum(len(peer.bonds) for peer in self._state.peers.values())
        return len(self.rows) - self.checkpoints[-1].position >= bonds


_INDEXES: Final = ReaderCache(_Index)
