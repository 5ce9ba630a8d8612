"""What all still pictures have around their figure: the SVG document, the health line, the heading and the axis."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from groupkit.internal.colours import DARK, LIGHT, Theme, colour_of_leader
from groupkit.pictures import svg
from groupkit.pictures.heading import HeadingLine, headline_lines, text_lines
from groupkit.pictures.shapes import TEXT, Label, Line, Scale, Shape, fitting, time_text, time_ticks
from groupkit.pictures.still.still_ring import HEIGHT, RING
from groupkit.plain.text import svg_text as escape
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.content.headline import Headline
from groupkit.timeline.content.health import HURT, STOPPED, WELL, Health
from groupkit.timeline.content.settings import settings_line
from groupkit.timeline.recording import Recording

WIDTH = 900  # pixels, of a picture with the chart
TOP = 36  # pixels for the health line
MARGIN = 8  # pixels
AXIS = 26  # pixels below the time axis
LEVEL_COLOURS = {WELL: "green", HURT: "amber_text", STOPPED: "red"}


def document(elements: Iterable[str], width: int, height: int, title: str) -> str:
    """Returns the whole SVG around its elements. ``title`` is its text alternative."""
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="gk-still" viewBox="0 0 {width} {height}" width="{width}" '
        f'height="{height}" role="img" font-family="sans-serif" font-size="11"><title>{escape(title)}'
        f"</title><style>{_style()}</style>"
        f'<rect class="fill-paper" width="{width}" height="{height}"/>{"".join(elements)}</svg>'
    )


def health_line(health: Health, timeline: Recording, width: int) -> Iterator[Shape]:
    """Yields the health line with its time, and the settings. A narrow picture needs several lines."""
    colour, settings = LEVEL_COLOURS.get(health.level, "quiet"), settings_line(timeline.meta, explained=False)
    is_calm = len(health.leaders) == 1 and health.level != STOPPED
    term = present_of(timeline.recorder).peers()[health.leaders[0]].term if is_calm else None
    yield Label(health.head, 8, 14, colour_of_leader(term) if is_calm else colour, "left", 15, bold=True)
    yield Label(f"at {timeline.end:.4g} s", width - 8, 14, "quiet", "right")
    is_narrow = width == RING  # the picture has no chart
    x, y, size = (8, 30, TEXT) if is_narrow else (18 + 1.1 * svg.text_width(health.head, 15), 14, 13)
    room = width - x - (8 if is_narrow else 88 + svg.text_width(settings, TEXT))  # 88 pixels are for the time
    rest_colour = "ink" if health.level == STOPPED else colour  # text such as "now: a leads" must not be red
    yield Label(fitting(health.rests, room, svg.text_width, size), x, y, rest_colour, "left", size)
    if settings:
        x, y = (width - 8, HEIGHT - 8) if is_narrow else (width - 88, 14)
        yield Label(settings, x, y, "quiet", "right")


def _style() -> str:
    """Returns the CSS of the picture, which follows the light or dark theme of the browser."""
    return (
        ".gk-still{max-width:100%;height:auto}"
        f"{_colours(LIGHT)}@media (prefers-color-scheme:dark){{{_colours(DARK)}}}"
    )


def _colours(theme: Theme) -> str:
    return "".join(f".gk-still {name}{{{style}}}" for name, style in svg.styles(theme).items())


def heading_lines(finding: Headline, width: float) -> list[HeadingLine]:
    """Returns the lines above the figure. The health line above them has the ending and the settings."""
    lines = headline_lines(finding, width, lambda text, size: svg.text_width(text, size) * 1.05, largest=13)
    below = " ".join(filter(None, [finding.cause, finding.safe and f"{finding.safe}."]))
    return lines + text_lines(below, "quiet", width, svg.text_width)


def time_axis(time: Scale, y: float) -> Iterator[Shape]:
    """Yields the time axis at the height ``y``, with its ticks below it."""
    yield Line([(time.first, y), (time.last, y)], "rule", 1.0)
    for tick in time_ticks(time, svg.text_width):
        x, text = time.pixel(tick), time_text(tick)
        yield Line([(x, y), (x, y + 3)], "rule", 1.0)
        yield Label(text, min(x, WIDTH - svg.text_width(text, TEXT) / 2), y + 13, "quiet", size=TEXT)


def group(shapes: Iterable[Shape], top: float) -> str:
    """Returns the shapes as one SVG element, moved down by ``top`` pixels."""
    return f'<g transform="translate(0 {top:g})">{"".join(map(svg.element, shapes))}</g>'
