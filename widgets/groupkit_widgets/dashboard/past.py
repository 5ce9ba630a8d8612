"""Answers to a page whose user looks back: rows older than it holds, messages and ballots around a time."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import TYPE_CHECKING, Any

from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.ballots import with_ballots
from groupkit.timeline.analysis.state import RunState
from groupkit.timeline.analysis.timers import with_timers
from groupkit.timeline.pictures.json_data import (
    Frame,
    RowWriter,
    beginning,
    messages_as_json,
)

if TYPE_CHECKING:
    from groupkit import Network

ROWS_A_PIECE = 4000  # in one message: between two of them the cluster goes on
ROWS_BEFORE = 2000  # so many more than were asked for, since users look back step by step
MESSAGES_A_PIECE = 2000
ROWS_AROUND = 1000  # on either side of the time whose ballots are asked for
MESSAGES_AROUND = 5000  # likewise: so many are searched for answers to candidates
AROUND = 2.0  # virtual seconds of messages before the time that is looked at


def past_rows(network: Network, wanted: float, until: float) -> Iterator[Frame]:
    """All rows from before ``wanted`` up to and at ``until`` (virtual seconds), in pieces. The first has the state
    before them; the last is marked."""
    recorder = network.recorder
    kept = recorder.rows
    end = bisect_right(kept, round(until, 6), key=lambda row: round(row[0], 6))
    first = bisect_left(kept, wanted, hi=end, key=lambda row: row[0])
    first = max(0, first - ROWS_BEFORE)
    state = RunState.after(kept[:first], sorted(map(str, recorder.meta["peers"])), Latencies.of_run(recorder.meta))
    start = kept[first][0] if first < len(kept) else 0.0
    piece = {**beginning(state, recorder, start), "since": start if first else network.timeline.start, "until": until}
    chosen = kept[first:end]  # a copy: the recorder may drop some meanwhile
    since = chosen[0][0] if chosen else until
    timed = with_timers(chosen, recorder, since, until + 5e-7, state)  # ``until`` was rounded
    writer, last = RowWriter(state), False
    while not last:
        rows = list(islice(timed, ROWS_A_PIECE))
        last = len(rows) < ROWS_A_PIECE
        yield {"k": "past", **piece, "rows": list(writer.as_json(rows)), "last": last}
        piece = {}


def messages_around(network: Network, wanted: float) -> Frame:
    """The messages around a time: those sent from a little before it on, and their fates."""
    recorder = network.recorder
    sent = recorder.messages
    first = bisect_left(sent, wanted - AROUND, key=lambda one: one[1])
    place = bisect_left(sent, wanted, key=lambda one: one[1])
    first = max(first, place - MESSAGES_A_PIECE // 2)
    chosen = sent[first : first + MESSAGES_A_PIECE]
    last = first + len(chosen)
    return {
        "k": "mail",
        "from": round(chosen[0][1], 6) if chosen and (first or recorder.dropped_messages) else 0.0,
        "to": round(sent[last][1], 6) if last < len(sent) else None,
        **messages_as_json(chosen, recorder, brief=False),
    }


def ballots_around(network: Network, wanted: float, peers: Iterable[str]) -> Frame:
    """The answers that candidates had around a time: rows ``[time, "ballot", peer, [pre-vote?, for, against]]``.

    ``peers``: the candidates at that time. Each has a row up to it, with None where the recorder dropped the answers.
    """
    recorder = network.recorder
    rows, sent, now = recorder.rows, recorder.messages, network.clock.now
    place = bisect_right(rows, wanted + 5e-7, key=lambda row: row[0])  # ``wanted`` was rounded
    first, last, high = max(0, place - ROWS_AROUND), min(place + ROWS_AROUND, len(rows)), now
    middle = bisect_right(sent, wanted, key=lambda one: one[1])
    if middle > MESSAGES_AROUND:
        first = max(first, bisect_left(rows, sent[middle - MESSAGES_AROUND][1], hi=place, key=lambda row: row[0]))
    if middle + MESSAGES_AROUND < len(sent):
        high = sent[middle + MESSAGES_AROUND][1]
    if last < len(rows):
        high = min(high, rows[last][0])
    first = min(first, _candidates_since(rows, place, set(peers)))
    stretch = [row for row in rows[first:last] if row[0] <= high]
    found = [[round(row[0], 6), *row[1:]] for row in with_ballots(stretch, recorder, high) if row[1] == "ballot"]
    low = min(wanted, round(stretch[0][0], 6)) if stretch else wanted
    known = {row[2] for row in found if row[0] <= wanted}
    unknown = [[low, "ballot", peer, None] for peer in peers if peer not in known]
    return {"k": "ballots", "from": low, "to": max(wanted, high), "rows": [*unknown, *found]}


def _candidates_since(rows: list[Any], place: int, peers: set[str]) -> int:
    """The place from which on, up to ``place``, each of these peers was a candidate; 0 if the recorder dropped it."""
    while place and peers:
        place -= 1
        if rows[place][1] == "election":
            peers.discard(rows[place][2])
    return place
