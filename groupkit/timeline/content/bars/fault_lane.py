"""Returns the fault bars of a run without the cost of its other bars, for ``plot.faults``.

Most of the time that ``run_bars_of`` takes goes into the log entries and requests, on which no fault bar depends. The
reader in this module is never passed those rows, so its other bars are incomplete.
"""

from __future__ import annotations

from typing import Final

from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.content.bars.bar import DOWN, FAULT, Bar
from groupkit.timeline.content.bars.run_bars import RunBars, with_ends_of_settings
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import KIND

_KINDS: Final = frozenset({"state", "fault", "changed", "leave"})
_BARS: Final = ReaderCache(RunBars, lambda rows, _: with_ends_of_settings(row for row in rows if row[KIND] in _KINDS))


def all_fault_bars(run: Recording) -> list[Bar]:
    """Returns the bars that the main figure has in its fault lane. An open bar ends at the end of the run."""
    bars = _BARS.of(run.recorder).board.since(run.start)
    return [bar._replace(end=run.end) if bar.lasts else bar for bar in bars if _is_drawn(bar)]


def _is_drawn(bar: Bar) -> bool:
    if bar.style == DOWN:
        return True  # A peer that was restarted immediately has still lost its memory, although its bar has no length.
    return bar.style == FAULT and bar.end > bar.start
