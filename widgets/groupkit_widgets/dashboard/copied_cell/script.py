"""``Script``: collects the lines of a copied cell, and moves the clock between them.

To repeat a run, each call must be made at its recorded point: at the same virtual time, and after the same number of
events. ``advance`` runs all events of a moment, so only ``step(n)`` can reach a point between two of them.

The time of a call is a part of the run, because it is also the time of the messages that the call sends. The duration
before a call therefore has as many digits as that takes. The last duration can be shorter, since it only has to stop
before ``Snapshot.stop_before``.
"""

from __future__ import annotations

import math
import textwrap
from typing import Any, Final

from groupkit import Network, __version__
from groupkit.sim.world import TIME_TOLERANCE
from groupkit_widgets.dashboard.copied_cell.call_lines import CallLine
from groupkit_widgets.dashboard.copied_cell.snapshot import Point, Snapshot
from groupkit_widgets.dashboard.copied_cell.values import Code, missing_in, with_imports

DIGEST_DIGITS: Final = 8
MAX_DECIMALS: Final = 20
MIN_DECIMALS: Final = 2  # With fewer decimals, an idle cluster would stop at a visibly later time.
COMMENT_WIDTH: Final = 79


class Script:
    """Lines of code that leave the cluster in ``variable`` at the point ``end``."""

    def __init__(self, variable: str) -> None:
        self.variable = variable
        self.end = Point(0.0, 0)
        self.notes: list[str] = []  # The sentences that open the cell.
        self.is_exact = True  # False once it is known that the copy cannot have the digest of the original.
        self._lines: list[str] = []
        self._later_lines: list[str] = []  # They come after the check of the digest.
        self._values: list[Any] = []

    def add(self, code: Code, *, is_for_later: bool = False) -> None:
        """Appends some code. If it ``is_for_later``, it only schedules something, and follows all other lines."""
        (self._later_lines if is_for_later else self._lines).append(code.text)
        self._values += code.values

    def add_call(self, call: CallLine) -> None:
        """Appends a call without moving the clock, or notes that it is missing."""
        if call.missing:
            self.note_missing(f"{call.missing} (at {call.point.time:.2f} s).")
            self._lines.append(f"# Missing here: {call.missing}.")
        else:
            self.add(call.code)

    def note_missing(self, what: str) -> None:
        """Notes that something is missing without which the run will differ."""
        self.notes.append(f"Missing: {what}")
        self.is_exact = False

    def go_to(self, point: Point, *, has_due_calls: bool = False) -> None:
        """Moves the clock to exactly ``point``. A fork ``has_due_calls`` if it must repeat some on the way there."""
        end, self.end = self.end, point
        if point.is_inside_moment and point.events is not None and end.events is not None and point.events > end.events:
            comment = f"to {point.time:.2f} s; this count fits only this exact run"
            self._move(f"step({point.events - end.events})", comment)
        elif (point.time, point.events) != (end.time, end.events) or has_due_calls:
            for seconds in exact_durations(end.time, max(end.time, point.time)):
                self._move(f"advance({seconds!r})", f"to {point.time:.2f} s")

    def stop_at_end(self, run: Snapshot, *, has_due_calls: bool = False) -> None:
        """Moves the clock to the end of ``run`` or, if that takes fewer digits, a little further."""
        point, start = run.end, self.end.time
        if not point.is_inside_moment and point.time > start:
            point = point._replace(time=start + shortest_between(point.time - start, run.stop_before - start))
        self.go_to(point, has_due_calls=has_due_calls)

    def _move(self, call: str, comment: str) -> None:
        self._lines.append(f"await {self.variable}.clock.{call}  # {comment}")

    def as_cell(self, network: Network) -> str:
        """Returns the whole cell. By its end, ``variable`` must hold the copy of ``network``."""
        for missing in missing_in(self._values):
            self.note_missing(missing)
        clock = f"{self.variable}.clock"
        pace = 1 if math.isinf(network.clock.pace) else network.clock.pace  # Otherwise, *Play* would not move it.
        lines = [*self._lines, *self._check_of_digest(network), "", *self._later_lines, f"{clock}.pace = {pace:g}"]
        if network.clock.autopause:
            lines.append(f"{clock}.autopause = True")
        lines.append(f"Dashboard({self.variable})  # The clock is paused: press Play.")

        notes = [*dict.fromkeys(self.notes), *([] if self.is_exact else ["The run may differ from the original."])]
        comments = [f"# {line}" for note in notes for line in textwrap.wrap(note, COMMENT_WIDTH - len("# "))]
        code = Code("\n".join(lines), self._values)
        return "\n".join([*comments, with_imports(code, network.recorder.meta["peers"])])

    def _check_of_digest(self, network: Network) -> list[str]:
        if not self.is_exact or any(network.timeline.dropped):  # Equal runs may drop different parts.
            return []
        return [
            "",
            "# After you edit the cell, delete this check.",
            f"if not {self.variable}.timeline.digest().startswith({network.timeline.digest()[:DIGEST_DIGITS]!r}):",
            f"    print('This run differs from the one that was copied with groupkit {__version__}.')",
        ]


def shortest_between(earliest: float, limit: float) -> float:
    """Returns the shortest number that is in the moment ``earliest``, or between that moment and ``limit``."""
    for decimals in range(MIN_DECIMALS, 10):
        # Without the tolerance, a sum such as 0.30000000000000004 would become 0.31.
        rounded_up = math.ceil((earliest - TIME_TOLERANCE / 100) * 10**decimals) / 10**decimals
        if rounded_up < limit - 2 * TIME_TOLERANCE or rounded_up <= earliest:
            return float(rounded_up)
    return earliest


def exact_durations(start: float, end: float) -> list[float]:
    """Returns the shortest duration that leads from ``start`` to exactly ``end``, or two if no single float does."""
    for decimals in range(MAX_DECIMALS):
        if start + (seconds := round(end - start, decimals)) == end:
            return [seconds]
    first = 0.75 * (end - start)
    return [first, end - (start + first)]  # The difference of two close floats is exact.
