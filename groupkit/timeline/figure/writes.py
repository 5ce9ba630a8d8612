"""The bars of the lane of writes: where writes wait unusually long, and where they fail.

A write *waits* if it takes longer than ``long`` seconds. Its bar then begins when it was submitted. Writes that wait
at the same time share a bar, and so do those of a client that waits again and again. The bar of failures goes from the
first failure to the last, and counts them. A fault or a repair begins new bars, since it may change the cause.
"""

from __future__ import annotations

import math
from collections import Counter, OrderedDict
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from groupkit.sim.places import Latencies
from groupkit.timeline.figure.bars import FAILED, WAIT, Sign
from groupkit.timeline.figure.shapes import duration_text
from groupkit.timeline.sentences import reason_code

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

LATENCIES: Final = 8  # a write at a follower takes four messages, or six behind another write
SHORTEST_WAIT: Final = 0.05  # seconds
APART: Final = 2.0  # seconds between two failures that get a bar each, if a write has committed between them
SUCCESSES: Final = ("committed", "answered")
# The word for a failure, by its reason or else by its outcome. Other outcomes keep their names.
WORDS: Final[dict[str, str]] = {"no_answer": "timed out", "offline": "refused", "unknown": "unanswered"}


@dataclass(slots=True)
class _Stretch:
    """The newest bar of one look. ``closed``: a later write does not continue it."""

    start: float
    end: float
    closed: bool = False
    longest: float = 0.0  # of its waits, in seconds
    success: float = math.inf  # when the first write succeeded while others waited
    failures: Counter[str] = field(default_factory=Counter)


class Writes:
    """A reader for the rows of ``commands()``. ``meta`` is that of the run, which is known from ``start`` on.

    It calls ``show(start, end, sign)`` when a bar is new or has changed. ``end`` is None while a write still waits.
    """

    def __init__(
        self, meta: Mapping[str, Any], start: float, show: Callable[[float, float | None, Sign], None]
    ) -> None:
        self.long = max(SHORTEST_WAIT, LATENCIES * max(Latencies.of_run(meta).extremes()))
        self._noun = "write" if meta.get("quorum") else "request"  # those to a user's node may be reads
        self._start, self._show = start, show
        self._pending: OrderedDict[int, tuple[float, int]] = OrderedDict()  # number -> when submitted, how many
        self._waits: _Stretch | None = None
        self._failures: _Stretch | None = None
        self._succeeded = 0.0  # when a write last did

    def take(self, row: Row) -> None:
        """Applies the next row of one of ``CALL_KINDS``."""
        time, _, _, number, event, info = row
        if event == "submitted":
            count, _ = info
            self._pending[number] = time, count
        elif event == "pending":
            submitted, commands, _, _ = info
            self._pending[number] = submitted, len(commands)
        elif event != "indexed":
            self.reach(time)
            submitted, count = self._pending.pop(number, (time, 1))
            if event in SUCCESSES:
                self._succeeded = time
                if self._waits is not None:
                    self._waits.success = min(self._waits.success, time)
            if time - submitted > self.long:
                if not self.reach(time):
                    self._show_waits(ended=True)
            elif event in SUCCESSES and self._waits is not None:
                self._waits.closed = True
            if event not in SUCCESSES and (why := reason_code(info or "")) != "closed":  # a run that ends fails none
                self._fail(time, WORDS.get(why) or WORDS.get(event) or event, count)

    def interrupt(self, time: float) -> None:
        """Notes a fault or a repair."""
        self.reach(time)
        for stretch in filter(None, (self._waits, self._failures)):
            stretch.closed = True

    def reach(self, time: float) -> bool:
        """Returns whether a write waits at ``time``, and shows that. No row says when a write begins to wait."""
        since, _ = next(iter(self._pending.values()), (time, 0))
        if time - since <= self.long:
            return False
        waits = self._waits
        if waits is None or since > waits.end + (0.0 if waits.closed else waits.longest):
            waits = self._waits = _Stretch(since, time)
        waits.end, waits.closed, waits.longest = time, False, max(waits.longest, time - since)
        self._show_waits(ended=False)
        return True

    def _show_waits(self, ended: bool) -> None:
        waits = self._waits
        assert waits is not None
        noun, longest, whole = self._noun, duration_text(waits.longest), duration_text(waits.end - waits.start)
        if waits.start < self._start:  # what other writes did before is not known
            whole = f"at least {duration_text(waits.end - self._start)}"
        if waits.end - waits.start <= waits.longest + self.long:
            labels = f"{noun}s wait {longest}", f"wait {longest}"
        elif waits.success >= waits.end - self.long:
            labels = f"no {noun} succeeds for {whole}", f"none for {whole}"
        else:
            labels = f"{noun}s wait up to {longest} each", f"wait up to {longest}"
        self._show(waits.start, waits.end if ended else None, Sign(WAIT, None, labels))

    def _fail(self, time: float, outcome: str, count: int) -> None:
        bar = self._failures
        if bar is None or (time > bar.end and (bar.closed or (self._succeeded > bar.end and time > bar.end + APART))):
            bar = self._failures = _Stretch(time, time)
        bar.end, bar.closed = time, False
        bar.failures[outcome] += count
        label = ", ".join(f"{number:,} {word}" for word, number in bar.failures.most_common())
        short = [f"{bar.failures.total():,} errors"] if len(bar.failures) > 1 else []
        self._show(bar.start, bar.end, Sign(FAILED, None, (label, *short)))
