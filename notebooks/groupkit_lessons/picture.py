"""``Picture``: shapes that a cell displays as an image. The image follows the theme, and is saved with the notebook."""

from __future__ import annotations

import math
from base64 import b64encode
from collections.abc import Sequence
from dataclasses import dataclass
from html import escape
from typing import Final

from groupkit.pictures.shapes import Area, Line, Point, Shape
from groupkit.pictures.static.static_frame import document
from groupkit.pictures.svg import element
from groupkit_widgets import exports

WIDTH: Final = 470  # in pixels; this fits beside the dashboard on a laptop without being scaled down


@dataclass(frozen=True)
class Picture:
    """An image that is ``WIDTH`` pixels wide. ``text`` says the same in words, for screen readers and text exports."""

    shapes: Sequence[Shape]
    height: int
    text: str

    @property
    def svg(self) -> str:
        """The image as an SVG document."""
        return document(map(element, self.shapes), WIDTH, self.height, title=self.text)

    @property
    def html(self) -> str:
        """The image as an HTML element. It states its size, so that the page does not jump while it loads."""
        source = f"data:image/svg+xml;base64,{b64encode(self.svg.encode()).decode()}"
        size = f'width="{WIDTH}" height="{self.height}" style="max-width: 100%; height: auto"'
        return f'<img alt="{escape(self.text)}" {size} src="{source}">'

    def output(self) -> dict[str, str]:
        """Returns the image as an output that is keyed by MIME type. A batch run adds a PNG, for exports to PDF."""
        output = {"text/plain": self.text, "text/html": self.html}
        return exports.with_png(output, self.svg) if exports.in_document_cell() else output

    def _repr_mimebundle_(self, **options: object) -> dict[str, str]:
        return self.output()


def arrow(start: Point, end: Point, colour: str) -> list[Shape]:
    """Returns the shapes of a straight arrow."""
    x, y = end
    angle = math.atan2(y - start[1], x - start[0])
    corners = [(x - 8 * math.cos(angle + side), y - 8 * math.sin(angle + side)) for side in (-0.4, 0.4)]
    return [Line([start, end], colour, 1.4), Area([end, *corners], colour)]


def shortened(text: str, length: int) -> str:
    """Returns a text of at most this length, which ends in "…" if it was longer."""
    return text if len(text) <= length else f"{text[: length - 1]}…"
