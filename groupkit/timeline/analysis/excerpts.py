"""Copies a part of a recorded run into a new ``Recorder``, for ``Timeline.until``, ``last`` and ``between``.

``until`` gives the beginning of the run, and ``since`` its end. Both cut each collection of the recorder: ``rows``
(events), ``sent`` (messages), ``fates`` (of messages that were lost or duplicated), ``waits`` (election timers) and
``inputs`` (the calls from outside the simulation).

The result of ``since`` begins with a *summary*: a few rows that give the state at its start, such as who leads.
``Checkpoints`` keeps a summary every few hundred rows. ``since`` reads on from the nearest one, so its cost does not
grow with the run.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from functools import reduce
from operator import itemgetter
from typing import Final

from groupkit.sim.places import Latencies
from groupkit.sim.recorder import Recorder, Row, Sent, Waits
from groupkit.timeline.analysis.derived_rows import hand_over, hand_over_until, with_derived
from groupkit.timeline.analysis.faults import added_peers
from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.analysis.past import Past
from groupkit.timeline.analysis.state import RunState
from groupkit.timeline.compare import planned_arrivals
from groupkit.timeline.recording import EXCERPT, Recording
from groupkit.timeline.schema import CALLED_AT, KIND, PICTURE_ROWS, SENT_AT, TIME

CHECKPOINT_ROWS: Final = 200  # between two checkpoints, at least


def until(recorder: Recorder, time: float) -> Recorder:
    """Returns what ``recorder`` held up to and at ``time``. Messages that were on their way then still are."""
    end = min(time, recorder.now())
    later_peers = [args[0] for _, called, verb, *args in recorder.inputs if verb == "add_peer" and called > end]
    meta = dict(recorder.meta)
    if later_peers:
        meta["peers"] = [peer for peer in meta["peers"] if peer not in later_peers]
    # Two items of ``meta`` serve *forks*, which repeat the recorded calls of a run with a change. Their times must not
    # lie after the cut. "reactions" has the last times at which the user's code may have reacted to the run
    # (``runtime/reactions.py``). "calls_end" is when the recorded requests of a fork end. If ``end`` is the present
    # time, nothing is cut off, and both stay as they are.
    if "reactions" in meta:
        latest = math.inf if end == recorder.now() else end
        meta["reactions"] = {calls: min(when, latest) for calls, when in meta["reactions"].items()}
    if end < recorder.now() and meta.get("calls_end", 0.0) > end:
        del meta["calls_end"]
    excerpt = Recorder(
        lambda: end, meta, keep_rows=recorder.keep_rows, keep_messages=recorder.keep_messages, events=_unknown_events
    )
    excerpt.machine, excerpt.invariants, excerpt.unpack = recorder.machine, recorder.invariants, recorder.unpack
    row_count = bisect_right(recorder.rows, end, key=itemgetter(TIME))
    excerpt.rows = recorder.rows[:row_count]
    messages = recorder.sent[: bisect_right(recorder.sent, end, key=itemgetter(SENT_AT))]
    excerpt.sent = _without_delays(messages, recorder.rows[row_count:])
    excerpt.fates = {number: (fate, when) for number, (fate, when) in recorder.fates.items() if when <= end}
    for peer, (factor, times) in recorder.waits.items():
        if peer not in later_peers:
            timer_count = bisect_right(times[::2], end)  # ``times`` is flat: started, due, started, due, ...
            excerpt.waits[peer] = Waits(factor, times[: 2 * timer_count])
    excerpt.inputs = [call for call in recorder.inputs if call[CALLED_AT] <= end]
    # The calls that a fork has still to repeat. They follow the present time, so an earlier cut gets none.
    excerpt.upcoming = list(recorder.upcoming) if end == recorder.now() else ()
    excerpt.dropped_rows, excerpt.dropped_messages = recorder.dropped_rows, recorder.dropped_messages
    hand_over_until(recorder, excerpt)
    return excerpt


def _without_delays(messages: list[Sent], later_rows: list[Row]) -> list[Sent]:
    """Returns the messages with the arrival times that they had before ``later_rows`` delayed them."""
    planned = planned_arrivals(later_rows)
    if not planned:
        return messages
    return [
        (number, sent, planned.get(number, arrival), source, destination, message)
        for number, sent, arrival, source, destination, message in messages
    ]


def _unknown_events() -> int:
    """The number of events at the end of an excerpt is not known."""
    return -1


class Checkpoints:
    """Takes the rows of a run in order, and keeps a summary of the state every few hundred rows."""

    def __init__(self, recorder: Recorder) -> None:
        self._state = RunState(Recording(recorder).peers, Latencies.of_run(recorder.meta), added_peers(recorder.rows))
        self._taken = 0  # the number of recorded rows so far
        self._past = Past.at_start(recorder)
        # Each is (how many rows it replaces, the summary, the ``Past``: earlier leaders, voters and violations).
        self.summaries: list[tuple[int, list[Row], Past]] = [(0, [], self._past)]

    def take(self, row: Row) -> None:
        """Applies the next row."""
        # ``PICTURE_ROWS`` are derived, not recorded. They are not counted, and no checkpoint is made just before one.
        if row[KIND] not in PICTURE_ROWS:
            summarised, summary, _ = self.summaries[-1]
            # Large summaries are further apart, so that they take little memory beside the run.
            if self._taken - summarised >= max(CHECKPOINT_ROWS, 8 * len(summary)):
                # ``reached_rows`` adds the indexes that were committed before restarts, which ``rows`` lacks.
                summary = [*self._state.rows(row[TIME]), *self._state.reached_rows(row[TIME])]
                self.summaries.append((self._taken, summary, self._past))
            self._taken += 1
        self._state.take(row)
        self._past = self._past.after(row)


_CHECKPOINTS: Final = ReaderCache(Checkpoints, with_derived)


def since(recorder: Recorder, start: float) -> Recorder:
    """Returns what ``recorder`` holds from ``start`` (virtual seconds) on. ``start`` must be after its beginning."""
    end, rows, sent = recorder.now(), recorder.rows, recorder.sent
    first_row = bisect_left(rows, start, key=itemgetter(TIME))
    first_sent = bisect_left(sent, start, key=itemgetter(SENT_AT))
    summaries = _CHECKPOINTS.of(recorder).summaries
    checkpoint = bisect_right(summaries, first_row, key=itemgetter(0)) - 1  # the last one up to ``first_row``
    summarised, summary, past = summaries[checkpoint]
    past = reduce(Past.after, rows[summarised:first_row], past)
    state = RunState.after(
        [*summary, *with_derived(rows[summarised:first_row], recorder)],
        Recording(recorder).peers,
        Latencies.of_run(recorder.meta),
        added_peers(rows[summarised:]),
    )
    summary = state.rows(start)

    # False if the recorder may have dropped messages after ``start``. Frames of the excerpt then say what is missing.
    complete = first_sent > 0 or not recorder.dropped_messages
    excerpt = Recorder(
        lambda: end,
        # A true ``EXCERPT`` means "cut on purpose", and turns off the note about dropped data. "past" has the leaders,
        # voters and violations before ``start``.
        {**recorder.meta, EXCERPT: complete, "past": past.as_json()},
        events=_unknown_events,
        unpack=recorder.unpack,
    )
    excerpt.machine, excerpt.invariants = recorder.machine, recorder.invariants
    excerpt.rows, excerpt.dropped_rows = [*summary, *rows[first_row:]], recorder.dropped_rows + first_row
    excerpt.sent, excerpt.dropped_messages = sent[first_sent:], recorder.dropped_messages + first_sent
    excerpt.fates = {number: recorder.fates[number] for number, *_ in excerpt.sent if number in recorder.fates}
    excerpt.waits = {peer: _waits_since(waits, start) for peer, waits in recorder.waits.items()}
    excerpt.inputs = recorder.inputs[bisect_left(recorder.inputs, start, key=itemgetter(CALLED_AT)) :]
    # Discarded entries and lost writes cannot be derived from a summary, so the excerpt gets those of the whole run.
    hand_over(recorder, excerpt, start, summary, state.reached_rows(start))
    return excerpt


def _waits_since(waits: Waits, start: float) -> Waits:
    """Returns the settings of an election timer, from the one that was running at ``start`` on."""
    start_positions = range(0, len(waits.times), 2)
    started_count = bisect_right(start_positions, start, key=waits.times.__getitem__)
    return Waits(waits.factor, waits.times[2 * max(0, started_count - 1) :])
