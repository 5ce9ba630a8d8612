"""The last seconds of a run as a recorder of their own, at a cost that does not grow with the run.

Such a recorder looks like one that has dropped its oldest rows: it begins with a few rows that say what holds then.
To find them quickly, ``Checkpoints`` keeps such rows for every few hundred rows of the run.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from operator import itemgetter
from typing import Final

from groupkit.sim.recorder import Recorder, Row, Waits
from groupkit.timeline.analysis.incremental import Reading
from groupkit.timeline.analysis.state import RunState, summarise
from groupkit.timeline.recording import EXCERPT, Recording

APART: Final = 200  # rows between two checkpoints, at least


class Checkpoints:
    """``marks``: how many rows were taken, and the state after them as rows."""

    def __init__(self, recorder: Recorder) -> None:
        self._state = RunState(Recording(recorder).peers)
        self._taken = 0
        self.marks: list[tuple[int, list[Row]]] = [(0, [])]

    def take(self, row: Row) -> None:
        """Apply the next row."""
        self._state.take(row)
        self._taken += 1
        taken, summary = self.marks[-1]
        if self._taken - taken >= max(APART, 8 * len(summary)):  # they take little memory beside the run
            self.marks.append((self._taken, self._state.rows(row[0])))


_CHECKPOINTS: Final = Reading(Checkpoints)


def since(recorder: Recorder, start: float) -> Recorder:
    """What ``recorder`` holds from ``start`` (virtual seconds) on. ``start`` is after its beginning."""
    end, rows, sent = recorder.now(), recorder.rows, recorder.sent
    first_row = bisect_left(rows, start, key=itemgetter(0))
    first_sent = bisect_left(sent, start, key=itemgetter(1))
    marks = _CHECKPOINTS.of(recorder).marks
    taken, summary = marks[bisect_right(marks, first_row, key=itemgetter(0)) - 1]
    summary = summarise([*summary, *rows[taken:first_row]], Recording(recorder).peers, start)

    complete = first_sent > 0 or not recorder.dropped_messages  # or else its frames must say what is missing
    recent = Recorder(lambda: end, {**recorder.meta, EXCERPT: complete}, events=lambda: -1, unpack=recorder.unpack)
    recent.machine, recent.invariants = recorder.machine, recorder.invariants
    recent.rows, recent.dropped_rows = [*summary, *rows[first_row:]], recorder.dropped_rows + first_row
    recent.sent, recent.dropped_messages = sent[first_sent:], recorder.dropped_messages + first_sent
    recent.fates = {number: recorder.fates[number] for number, *_ in recent.sent if number in recorder.fates}
    recent.waits = {peer: _waits_since(waits, start) for peer, waits in recorder.waits.items()}
    recent.inputs = recorder.inputs[bisect_left(recorder.inputs, start, key=itemgetter(1)) :]
    return recent


def _waits_since(waits: Waits, start: float) -> Waits:
    """The timers from the one on that ran at ``start``."""
    later = bisect_right(range(0, len(waits.times), 2), start, key=waits.times.__getitem__)
    return Waits(waits.factor, waits.times[2 * max(0, later - 1) :])
