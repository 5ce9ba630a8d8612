"""Draws the first number in ``shows`` for a static image, which has no selector, as a strip above the time axis."""

from __future__ import annotations

from typing import Final

from groupkit.pictures.figure.value_lane import last_texts, number_text, value_range, value_shapes, value_ticks
from groupkit.pictures.shapes import BOLD, TEXT, Label, Scale, Shape
from groupkit.pictures.static.static_frame import MARGIN, WIDTH
from groupkit.pictures.svg import text_width
from groupkit.timeline.content.value_lines import lines_between, numbers_of, peer_values
from groupkit.timeline.recording import Recording

# These lengths are in pixels.
TITLE_HEIGHT: Final = 26.0
LINES_HEIGHT: Final = 120.0
MAX_CHANGES: Final = 500  # A peer with more changes is sampled, which keeps a saved notebook small.


class ValueStrip:
    """The strip from ``start`` to ``end``. It is empty unless it ``is_wanted`` and the run has a ``number``.

    ``height`` is the height of the strip, and ``label_width`` is the space that it needs on each side.
    """

    def __init__(self, run: Recording, start: float, end: float, *, is_wanted: bool = True) -> None:
        self._start, self._end = start, end
        numbers = numbers_of(run.recorder) if is_wanted else []
        self.number = numbers[0] if numbers else None
        self.height = self.label_width = 0.0
        if self.number is not None:
            self._lines = lines_between(
                peer_values(run), self.number, start, max(start, min(end, run.end)), MAX_CHANGES
            )
            texts = [*last_texts(self._lines).values(), *map(number_text, value_ticks(self._lines, self._scale(0.0)))]
            self.height = TITLE_HEIGHT + LINES_HEIGHT
            self.label_width = BOLD * max((text_width(text, TEXT) for text in texts), default=0.0)

    def time_scale(self, left: float, before: float, after: float) -> Scale:
        """Returns the time scale of a chart that begins at x = ``left``, and has labels of these widths beside it."""
        first = left + max(before, self.label_width + 10)
        return Scale(self._start, self._end, first, WIDTH - 2 * MARGIN - max(after, self.label_width))

    def _scale(self, top: float) -> Scale:
        return Scale(*value_range(self._lines), top + TITLE_HEIGHT + LINES_HEIGHT, top + TITLE_HEIGHT)

    def shapes(self, time: Scale, top: float) -> list[Shape]:
        """Returns the shapes of the strip, which begins at y = ``top``."""
        if self.number is None:
            return []

        y = self._scale(top)
        shapes = list(value_shapes(self._lines, time, y, text_width))
        for tick in value_ticks(self._lines, y):
            shapes.append(Label(number_text(tick), time.first - 10, y.pixel(tick), "quiet", "right", TEXT))
        return [*shapes, Label(self.number.label, time.first, y.last - 10, "ink", "left", TEXT, bold=True)]
