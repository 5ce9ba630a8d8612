"""Renders shapes as SVG. Colours are set through CSS classes, so the same image works on light and dark pages."""

from __future__ import annotations

import unicodedata
from collections.abc import Iterable, Iterator

from groupkit.internal.colours import Theme
from groupkit.pictures.heading import LEADING, HeadingLine
from groupkit.pictures.shapes import Area, Label, Line, Point, Ring, Shape, palette
from groupkit.plain.text import svg_text as escape

ANCHORS = {"left": "start", "center": "middle", "right": "end"}


def text_width(text: str, size: float) -> float:
    """Returns a generous estimate of the width of ``text``. The font is not known until the image is displayed."""
    return size * sum(map(_letter_width, text))


def _letter_width(letter: str) -> float:
    if letter in " ijlft.,:|·":
        return 0.39
    if letter in "mwMW%@…←→×" or unicodedata.east_asian_width(letter) in "WF":
        return 1.0
    return 0.79 if letter.isupper() else 0.64


def styles(theme: Theme) -> dict[str, str]:
    """Returns the CSS declarations for the colour classes that ``element`` uses, keyed by selector."""
    colours = palette(theme).items()
    return {f".{kind}-{name}": f"{kind}:{colour}" for name, colour in colours for kind in ("fill", "stroke")}


def element(shape: Shape) -> str:
    """Returns a shape as an SVG element."""
    match shape:
        case Area(points, colour, opacity):
            return f'<path class="fill-{colour}" fill-opacity="{opacity:g}" d="{_path(points)}z"/>'
        case Line(points, colour, width, dashed):
            attributes = (
                f'fill="none" stroke-width="{width:g}" stroke-linejoin="round" stroke-linecap="round"'
                + ' stroke-dasharray="5 4"' * dashed
            )
            return f'<path class="stroke-{colour}" {attributes} d="{_path(points)}"/>'
        case Ring(x, y, radius, colour):
            attributes = f'class="fill-paper stroke-{colour}" stroke-width="1.5"'
            return f'<circle {attributes} cx="{x:.1f}" cy="{y:.1f}" r="{radius}"/>'
        case Label(text, x, y, colour, align, size, bold):
            attributes = f'font-size="{size:g}" text-anchor="{ANCHORS[align]}"' + ' font-weight="700"' * bold
            return (
                f'<text class="fill-{colour}" x="{x:.1f}" y="{y + 0.35 * size:.1f}" {attributes}>{escape(text)}</text>'
            )


def _path(points: Iterable[Point]) -> str:
    return "M" + "L".join(f"{x:.1f} {y:.1f}" for x, y in points)


def heading_elements(lines: Iterable[HeadingLine], x: float, top: float) -> Iterator[str]:
    """Yields the lines of a heading as SVG elements."""
    for parts, size, bold in lines:
        spans = "".join(f'<tspan class="fill-{colour}">{escape(text)}</tspan>' for text, colour in parts)
        y, weight = top + (LEADING / 2 + 0.35) * size, ' font-weight="700"' * bold
        yield f'<text x="{x:.1f}" y="{y:.1f}" font-size="{size:g}"{weight}>{spans}</text>'
        top += size * LEADING
