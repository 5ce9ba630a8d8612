"""Renders a sequence diagram, either as an SVG image for the output of a cell or as a matplotlib figure."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Sequence
from html import escape
from typing import TYPE_CHECKING

from groupkit.experiments.explore.sequence.layout import WIDTH, Layout
from groupkit.experiments.explore.sequence.rows import Diagram
from groupkit.internal.colours import DARK, LIGHT, Theme
from groupkit.pictures import svg
from groupkit.plain.text import valid_xml

if TYPE_CHECKING:
    from matplotlib.axes import Axes


def as_html(diagram: Diagram, steps: Sequence[str]) -> str:
    """Returns the diagram as an ``img`` element whose alt text lists the ``steps``. This does not need matplotlib.

    The image follows the page's light or dark theme. It has its own background, in case it cannot detect the theme.
    """
    layout = Layout(diagram, svg.text_width)
    size = f'width="{WIDTH}" height="{layout.height}"'
    image = (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {layout.height}" {size} '
        'font-family="Verdana, DejaVu Sans, sans-serif" xml:space="preserve">'
        f"<style>{_css(LIGHT)}@media (prefers-color-scheme:dark){{{_css(DARK)}}}</style>"
        f'<rect class="fill-paper" {size}/>{"".join(map(svg.element, layout.shapes))}</svg>'
    )
    source = f"data:image/svg+xml;base64,{b64encode(image.encode()).decode()}"
    return f'<img alt="{escape(_in_words(diagram, steps))}" style="max-width:100%" src="{source}">'


def as_figure(diagram: Diagram, steps: Sequence[str]) -> Axes:
    """Draws the diagram in a new figure whose alt text lists the ``steps``."""
    from groupkit.plot import drawing  # matplotlib is loaded only when a figure is needed

    layout = Layout(diagram, drawing.text_width)
    return drawing.figure_of_shapes(layout.shapes, WIDTH, layout.height, _in_words(diagram, steps))


def _css(theme: Theme) -> str:
    return "".join(f"{selector}{{{style}}}" for selector, style in svg.styles(theme).items())


def _in_words(diagram: Diagram, steps: Sequence[str]) -> str:
    lines = ["A sequence diagram.", *[f"{number}. {step}" for number, step in enumerate(steps, 1)], diagram.violation]
    return valid_xml("\n".join(filter(None, lines)))
