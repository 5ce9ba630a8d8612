"""Builds the bars for leaders, faults, marks and lost writes from the recorded events (*rows*) of a run.

``RunBars`` passes each row to the classes that create these bars, which all share one ``Board``. Each row is read only
once, no matter how often a live widget requests the bars. The bars for outages and stuck clients come from
``outage_bars.py`` instead.

The browser receives the bars and the periods of ``analysis/periods.py`` as a single numbered list. ``RunBars``
therefore has its own ``Periods`` object, which writes to the same log as the board.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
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
    """Reads the rows of a run and maintains its bars. ``run_bars_of`` caches one instance per recorder."""

    def __init__(self, recorder: Recorder) -> None:
        meta = recorder.meta
        start = Recording(recorder).start
        log = new_log(recorder)

        self.board = Board(log)
        self._leaders = LeaderBars(self.board, start, meta)
        self.periods = Periods(recorder, log)
        self.reverts = Reverts(self.board, election_time(meta))
        self.discards = DiscardMarks(self.board, election_time(meta))
        self._faults = FaultBars(start, self.board)
        self._marks = EventMarks(self.board, start, has_violation=self.periods.past.violation is not None)

        # For speed, the state gets only the kinds of rows that can change a leader, its majority or a fault.
        peers = [str(peer) for peer in meta.get("peers", ())]
        self._state = RunState(peers, Latencies.from_meta(meta), added_peers(recorder.rows))
        self._state_kinds = {"state", "fault", "voters", "changed", "leave"}
        if meta.get("quorum") == "bonded":
            self._state_kinds.add("bond")

    @property
    def first_served(self) -> float | None:
        """When a leader first had a majority, or None if none has had one."""
        return self._leaders.first_served

    def take(self, row: Row) -> None:
        """Applies the next row. The rows must come from ``with_ends_of_settings``."""
        kind = row[KIND]
        if kind == "links_set":
            self._leaders.change(self._state, row[TIME])
            self._faults.change(self._state, self.periods.past.removed, row[TIME], by_fault=True)
            return

        self.periods.take(row)  # This must come first, because it advances the log to the row's time.
        if kind in self._state_kinds:
            self._change_state(row)
        elif kind == "discard":
            self.discards.take(row)
        elif kind == "loss":
            _, _, _, loss = row
            self.reverts.take(loss)

        if kind in MARKED_KINDS:
            self._marks.take(row)

    def _change_state(self, row: Row) -> None:
        self._state.take(row)
        if _setting_of(row):
            return
        self._leaders.change(self._state, row[TIME])

        # A "changed" row commits a new set of voters. This can also end bars, since the faults of former voters are not
        # shown.
        by_fault = row[KIND] in ("fault", "changed")
        self._faults.change(self._state, self.periods.past.removed, row[TIME], by_fault=by_fault)


def with_ends_of_settings(rows: Iterable[Row]) -> Iterator[Row]:
    """Yields ``rows``, with a "links_set" row after each series of simultaneous settings of different links.

    A call such as ``set_loss`` records a row for each direction of each link. Listing all current faults after each of
    these rows would take minutes for 100 peers, so the bars are updated only at the end of the series.
    """
    series: set[tuple[str, ...]] = set()
    time = 0.0
    for row in rows:
        setting = _setting_of(row)
        if series and (setting is None or setting in series or row[TIME] != time):
            yield time, "links_set", None
            series.clear()
        if setting:
            series.add(setting)
            time = row[TIME]
        yield row
    if series:
        yield time, "links_set", None


def _setting_of(row: Row) -> tuple[str, ...] | None:
    """Returns the source, the destination and the name of the setting if a row sets one link, and otherwise None."""
    if row[KIND] != "fault":
        return None
    _, _, source, verb, args = row
    return (source, *args[:2]) if verb == "link" else None


_RUN_BARS: Final = ReaderCache(RunBars, lambda rows, recorder: with_ends_of_settings(with_derived(rows, recorder)))


def run_bars_of(recorder: Recorder) -> RunBars:
    """Returns the bars of a run up to now. Only the rows since the last call are read."""
    return _RUN_BARS.of(recorder)


def periods_with_bars(recorder: Recorder) -> PeriodLog:
    """Returns the log of a run's periods and bars up to now, numbered as they are sent to the browser."""
    return run_bars_of(recorder).periods.log


def bars_between(run: Recording, start: float, end: float, *styles: str) -> list[Bar]:
    """Returns the bars with the given styles that overlap the window from ``start`` to ``end``.

    The bars are not clipped to the window. In the result, ``lasts`` is true if a bar continues after ``end``, and a bar
    that is still open ends at the end of the run.
    """
    bars = []
    for bar in run_bars_of(run.recorder).board.since(start):
        if bar.style not in styles or bar.start > end:
            continue
        if bar.lasts:
            bars.append(bar._replace(end=run.end))
        else:
            bars.append(bar._replace(lasts=bar.end > end))
    return bars
