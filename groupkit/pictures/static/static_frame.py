"""Draws the parts that surround the chart in a static image: the SVG document, health line, heading and time axis.

The *health line* is the top line of the image. It says which peer is the leader and what is broken.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from groupkit.internal.colours import DARK, LIGHT, Theme, colour_of_leader
from groupkit.pictures import svg
from groupkit.pictures.heading import HeadingLine, headline_lines, text_lines
from groupkit.pictures.shapes import TEXT, Label, Line, Scale, Shape, fitting, tick_time_text, time_ticks
from groupkit.pictures.static.static_ring import HEIGHT, RING
from groupkit.plain.text import svg_text as escape
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.content.findings import Window
from groupkit.timeline.content.headline import Headline, headline_of
from groupkit.timeline.content.health import HURT, STOPPED, WELL, Health
from groupkit.timeline.content.incident_views import focus_headline
from groupkit.timeline.content.settings import settings_line
from groupkit.timeline.content.times import moment_text
from groupkit.timeline.recording import Recording

WIDTH = 900  # The width of an image that includes a chart, in pixels.
TOP = 36  # The height of the health line, in pixels.
MARGIN = 8  # In pixels.
AXIS = 26  # The space below the time axis, in pixels.
LEVEL_COLOURS = {WELL: "green", HURT: "amber_text", STOPPED: "red"}


def document(elements: Iterable[str], width: int, height: int, title: str) -> str:
    """Wraps the elements in a complete SVG document. ``title`` is its alternative text."""
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="gk-still" viewBox="0 0 {width} {height}" width="{width}" '
        f'height="{height}" role="img" font-family="sans-serif" font-size="11"><title>{escape(title)}'
        f"</title><style>{_style()}</style>"
        f'<rect class="fill-paper" width="{width}" height="{height}"/>{"".join(elements)}</svg>'
    )


def health_line(health: Health, timeline: Recording, width: int) -> Iterator[Shape]:
    """Yields the health line, its time, and the run's settings. A narrow image puts them on several lines."""
    colour, settings = LEVEL_COLOURS.get(health.level, "quiet"), settings_line(timeline.meta, explained=False)
    is_calm = len(health.leaders) == 1 and health.level != STOPPED
    term = present_of(timeline.recorder).peers()[health.leaders[0]].term if is_calm else None
    yield Label(health.head, 8, 14, colour_of_leader(term) if is_calm else colour, "left", 15, bold=True)
    yield Label(f"at {timeline.end:.4g} s", width - 8, 14, "quiet", "right")
    is_narrow = width == RING  # The image has no chart.
    x, y, size = (8, 30, TEXT) if is_narrow else (18 + 1.1 * svg.text_width(health.head, 15), 14, 13)
    room = width - x - (8 if is_narrow else 88 + svg.text_width(settings, TEXT))  # Reserve 88 pixels for the time.
    rest_colour = "ink" if health.level == STOPPED else colour  # Text such as "now: a leads" must not be red.
    yield Label(fitting(health.rests, room, svg.text_width, size), x, y, rest_colour, "left", size)
    if settings:
        x, y = (width - 8, HEIGHT - 8) if is_narrow else (width - 88, 14)
        yield Label(settings, x, y, "quiet", "right")


def _style() -> str:
    """Returns the image's CSS, which follows the browser's light or dark theme."""
    return (
        ".gk-still{max-width:100%;height:auto}"
        f"{_colours(LIGHT)}@media (prefers-color-scheme:dark){{{_colours(DARK)}}}"
    )


def _colours(theme: Theme) -> str:
    return "".join(f".gk-still {name}{{{style}}}" for name, style in svg.styles(theme).items())


def heading_lines(finding: Headline, width: float) -> list[HeadingLine]:
    """Returns the lines above the chart. They omit the run's settings and how it ended, which the health line shows."""
    lines = headline_lines(finding, width, lambda text, size: svg.text_width(text, size) * 1.05, largest=13)
    below = " ".join(filter(None, [finding.cause, finding.safe and f"{finding.safe}."]))
    return lines + text_lines(below, "quiet", width, svg.text_width)


def focus_lines(focus: Window, width: float) -> list[HeadingLine]:
    """Returns the heading of the incident in ``focus``, as a live chart shows it, below a line that dates it."""
    when = text_lines(f"Last change, from {moment_text(focus.start)}:", "quiet", width, svg.text_width)
    lines = when + heading_lines(focus_headline(focus), width)
    whole = headline_of(focus.run)
    if whole.kind in ("loss", "violation") and whole.moment is not None and whole.moment < focus.start:
        lines += text_lines(f"Whole run: {whole.texts[-1]}.", "red", width, svg.text_width)
    return lines


def time_axis(time: Scale, y: float) -> Iterator[Shape]:
    """Yields the time axis at the height ``y``, with its ticks below it."""
    yield Line([(time.first, y), (time.last, y)], "rule", 1.0)
    for tick in time_ticks(time, svg.text_width):
        x, text = time.pixel(tick), tick_time_text(tick)
        yield Line([(x, y), (x, y + 3)], "rule", 1.0)
        yield Label(text, min(x, WIDTH - svg.text_width(text, TEXT) / 2), y + 13, "quiet", size=TEXT)


def group(shapes: Iterable[Shape], top: float) -> str:
    """Returns the shapes as one SVG element, moved down by ``top`` pixels."""
    return f'<g transform="translate(0 {top:g})">{"".join(map(svg.element, shapes))}</g>'
