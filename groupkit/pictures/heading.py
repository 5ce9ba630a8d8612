"""Lays out the *heading*: the lines of text above a figure.

The heading contains the headline, its cause, and a summary of what ran and how it ended. The text itself comes from
``timeline/content/headline/``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from groupkit.pictures.shapes import TEXT, Measure, fitting
from groupkit.timeline.content.headline import Headline

# Pixels
HEADLINE_SIZES: Final = {560: 17.0, 380: 14.0, 0: 12.0}  # Maps a minimum heading width to a font size.
AIR: Final = 10.0  # The space below the heading.

LEADING: Final = 1.55  # The line height, as a multiple of the font size.
MAX_LINES: Final = 3  # Per text. A user's invariant can report a reason of any length.


class HeadingLine(NamedTuple):
    """One line of the heading. ``parts`` holds its pieces as ``(text, colour)`` pairs."""

    parts: Sequence[tuple[str, str]]
    size: float = TEXT
    bold: bool = False


def headline_wording(
    headline: Headline, width: float, bold_measure: Measure, largest: float = 17.0
) -> tuple[str, float]:
    """Returns the longest wording of the headline that fits on one line, or else the shortest, and its font size."""
    size = min(largest, next(size for least, size in HEADLINE_SIZES.items() if max(0.0, width) >= least))
    return fitting(headline.texts, width, bold_measure, size) or "".join(headline.texts[-1:]), size


def headline_lines(headline: Headline, width: float, bold_measure: Measure, largest: float = 17.0) -> list[HeadingLine]:
    """Returns the lines of the wording that ``headline_wording`` chooses."""
    text, size = headline_wording(headline, width, bold_measure, largest)
    red = text.find(headline.red) if headline.red else -1
    lines, start = [], 0
    for line in _wrapped(text, width, bold_measure, size):
        first, last = (max(0, edge - start) * (red >= 0) for edge in (red, red + len(headline.red)))
        parts = (line[:first], "ink"), (line[first:last], "red"), (line[last:], "ink")
        lines.append(HeadingLine([(words, colour) for words, colour in parts if words], size, bold=True))
        start += len(line) + 1
    return lines


def text_lines(text: str, colour: str, width: float, measure: Measure, max_lines: int = MAX_LINES) -> list[HeadingLine]:
    """Wraps ``text`` into at most ``max_lines`` lines. Returns no lines if the text is empty."""
    return [HeadingLine([(line, colour)]) for line in _wrapped(text, width, measure, TEXT, max_lines)]


def height_of(lines: Sequence[HeadingLine]) -> float:
    """Returns the height of these lines in pixels, including the space below them."""
    return sum(line.size * LEADING for line in lines) + AIR * bool(lines)


def _wrapped(text: str, width: float, measure: Measure, size: float, max_lines: int = MAX_LINES) -> list[str]:
    lines: list[str] = []
    for word in text.split():
        is_last = len(lines) == max_lines  # The last line must leave space for an ellipsis.
        if lines and measure(f"{lines[-1]} {word}{' …' * is_last}", size) <= width:
            lines[-1] += f" {word}"
        elif is_last:
            return [*lines[:-1], f"{lines[-1]} …"]
        else:
            lines.append(word)
    return lines
