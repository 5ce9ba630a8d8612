"""Reads the bars of leaders, faults, marks and lost writes from the rows of a run.

``RunBars`` passes each recorded row to the makers of these bars, which put them on one ``Board``. Each row is read
once, however often a live picture asks. The bars of outages and of stuck clients come from ``harm.py`` instead.

Pages get the bars and the periods of ``analysis/periods.py`` as one numbered list. So ``RunBars`` has a ``Periods`` of
its own, which writes to the same log as the board.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.derived_rows import with_derived
from groupkit.timeline.analysis.faults import added_peers
from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.analysis.period_log import PeriodLog
from groupkit.timeline.analysis.periods import Periods, new_log
from groupkit.timeline.analysis.state import RunState
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.content.bars.board import Board
from groupkit.timeline.content.bars.discards import DiscardMarks
from groupkit.timeline.content.bars.fault_bars import FaultBars
from groupkit.timeline.content.bars.leader_bars import LeaderBars
from groupkit.timeline.content.bars.marks import MARKED_KINDS, EventMarks
from groupkit.timeline.content.bars.reverts import Reverts
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import KIND, TIME

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder, Row


class RunBars:
    """A reader for the bars of a run. ``run_bars_of`` keeps one for each recorder."""

    def __init__(self, recorder: Recorder) -> None:
        meta = recorder.meta
        start = Recording(recorder).start
        log = new_log(recorder)

        self.board = Board(log)
        self._leaders = LeaderBars(self.board, start, meta)
        self.periods = Periods(recorder, log)
        self.reverts = Reverts(self.board, election_time(meta))
        self._discards = DiscardMarks(self.board, election_time(meta))
        self._faults = FaultBars(start, self.board, meta.get("places", {}))
        self._marks = EventMarks(self.board, start, has_violation=self.periods.past.violation is not None)

        # For speed, the state gets only the kinds of rows that can change a leader, its majority or a fault.
        peers = [str(peer) for peer in meta.get("peers", ())]
        self._state = RunState(peers, Latencies.of_run(meta), added_peers(recorder.rows))
        self._state_kinds = {"state", "fault", "voters", "changed", "leave"}
        if meta.get("quorum") == "bonded":
            self._state_kinds.add("bond")

    @property
    def first_served(self) -> float | None:
        """When a leader first had a majority, or None if none has had one."""
        return self._leaders.first_served

    def take(self, row: Row) -> None:
        """Applies the next row."""
        self.periods.take(row)  # This comes first, since it moves the log to the time of the row.

        kind = row[KIND]
        if kind in self._state_kinds:
            self._change_state(row)
        elif kind == "discard":
            self._discards.take(row)
        elif kind == "loss":
            _, _, _, loss = row
            self.reverts.take(loss)

        if kind in MARKED_KINDS:
            self._marks.take(row)

    def _change_state(self, row: Row) -> None:
        self._state.take(row)
        self._leaders.change(self._state, row[TIME])

        # A row "changed" commits new voters. That can end bars too, since the faults of former voters get none.
        by_fault = row[KIND] in ("fault", "changed")
        self._faults.change(self._state, self.periods.past.removed, row[TIME], by_fault=by_fault)


_RUN_BARS: Final = ReaderCache(RunBars, with_derived)


def run_bars_of(recorder: Recorder) -> RunBars:
    """Returns the bars of a run up to now. Only the rows since the last call are read."""
    return _RUN_BARS.of(recorder)


def periods_with_bars(recorder: Recorder) -> PeriodLog:
    """Returns the periods and the bars of a run up to now, numbered as pages get them."""
    return run_bars_of(recorder).periods.log


def bars_between(run: Recording, start: float, end: float, *styles: str) -> list[Bar]:
    """Returns the bars of these styles that reach into this time, uncut. One ``lasts`` if it goes on after ``end``."""
    bars = []
    for bar in run_bars_of(run.recorder).board.since(start):
        if bar.style not in styles or bar.start > end:
            continue
        if bar.lasts:
            bars.append(bar._replace(end=run.end))
        else:
            bars.append(bar._replace(lasts=bar.end > end))
    return bars
