"""Renders the plot of a history as SVG, for the HTML of a result."""

from __future__ import annotations

import math
from html import escape
from typing import Final

from groupkit.check.label_layout import BAR_HEIGHT, FONT_SIZE, LINE_HEIGHT, PADDING, Label, Layout, text_width
from groupkit.check.picture import FADED_OPACITY, GREY, RED, CallBar, Drawing

WIDTH: Final = 520  # in pixels; the SVG is narrow enough to be readable in half a window
TOP: Final = 6
MAX_NAME_CHARS: Final = 15
MIN_SHORTENED_CHARS: Final = 2
HALO_WIDTH: Final = 7  # Bars have their true length, so a short wrong response needs a halo to be seen.
OVERHANG: Final = 5  # A bar that begins before the time axis extends this far to the left of it, and is left open.


def svg(drawn: Drawing) -> str:
    """Renders the drawing as SVG. All values are escaped."""
    names = [name[:MAX_NAME_CHARS] for name in drawn.rows]
    left = 16 + 7 * max(map(len, names), default=0)  # the space for the names
    length = WIDTH - 4 - left
    layout = Layout(drawn, length)
    base = layout.height + 8  # the y coordinate of the time axis
    parts = [
        f'<svg viewBox="{-left} {-TOP} {WIDTH} {TOP + base + 16:g}" role="img" aria-label="{escape(drawn.title)}" '
        f'style="width:100%;max-width:{WIDTH}px" font-family="sans-serif" font-size="{FONT_SIZE}" fill="currentColor">'
    ]
    for name, middle in zip(names, layout.middles):
        parts.append(f'<text x="-8" y="{middle + 4:g}" text-anchor="end">{escape(name)}</text>')
    parts += [_bar(drawn, layout, bar, layout.labels.get(index)) for index, bar in enumerate(drawn.bars)]
    parts.append(f'<path d="M0 {base:g}H{length}" stroke="currentColor" stroke-opacity=".4"/>')
    limits = drawn.start, drawn.last
    start_label, last_label = drawn.clock.texts(limits) if drawn.clock else _time_labels(*limits)
    parts.append(f'<text x="0" y="{base + 13:g}">{start_label}</text>')
    last = layout.x(drawn.last)
    if last > 100:
        parts.append(f'<text x="{last:.1f}" y="{base + 13:g}" text-anchor="end">{last_label}</text>')
    parts.append("</svg>")
    return "".join(parts)


def _time_labels(start: float, last: float) -> list[str]:
    """Formats both ends of the time axis, with enough decimal places to show its length to three digits."""
    length = last - start
    decimals = max(0, 2 - math.floor(math.log10(length))) if 0 < length < math.inf else 3
    return [str(round(time, decimals)).removesuffix(".0") for time in (start, last)]


def _bar(drawn: Drawing, layout: Layout, bar: CallBar, label: Label | None) -> str:
    """Returns the SVG of one bar, with its tooltip, its triangle and its label."""
    (left, right), middle = layout.span(bar), layout.middles[bar.row]
    label = label or _shortened(bar, left, right)
    colour, thick, tint = (RED, 2.5, 0.25) if bar.failed else ("currentColor", 1, 0.08)
    outline, thick = (RED, 2) if bar.conflicts else (colour, thick)
    style = "" if bar.returned else ' stroke-dasharray="4 3"'
    if bar.start < drawn.start:
        left -= OVERHANG
        style += ' style="clip-path:inset(-1px -1px -1px 3px)"'

    parts = [
        f'<g opacity="{FADED_OPACITY}">' if drawn.is_faded(bar) else "<g>",
        f"<title>{escape(bar.text)}</title>",
        f'<rect x="{left:.1f}" y="{middle - BAR_HEIGHT / 2:g}" width="{right - left:.1f}" height="{BAR_HEIGHT}" rx="3" '
        f'fill="{colour}" fill-opacity="{tint}" stroke="{outline}" stroke-width="{thick}"{style}/>',
    ]
    if bar.failed and right - left < HALO_WIDTH:
        halo = f"M{(left + right) / 2:.1f} {middle - BAR_HEIGHT / 2:g}v{BAR_HEIGHT}"
        parts.append(f'<path d="{halo}" stroke="{RED}" stroke-width="{HALO_WIDTH}" stroke-opacity=".55"/>')
    if bar.effect is not None:
        parts.append(f'<path d="M{layout.x(bar.effect):.1f} {middle + 6:g}l4 7h-8z"/>')
    if label is not None:
        parts.append(_label(bar, label, middle))
    return "".join([*parts, "</g>"])


def _shortened(bar: CallBar, left: float, right: float) -> Label | None:
    """Returns the beginning of the bar's label, as far as it fits into the bar."""
    for count in range(len(bar.label), MIN_SHORTENED_CHARS - 1, -1):
        text = f"{bar.label[:count]}…"
        if (width := PADDING + text_width(text)) <= right - left:
            return Label((text,), left, "right", width)
    return None


def _label(bar: CallBar, label: Label, middle: float) -> str:
    """Returns the SVG of a label and its pointer. ``middle`` is the y coordinate of its row."""
    x, anchor = (label.x - PADDING, "end") if label.side == "left" else (label.x + PADDING, "start")
    first_baseline = middle + label.y - LINE_HEIGHT * (len(label.lines) - 1) / 2 + 4
    weight = ' font-weight="bold"' if bar.failed else ""
    parts = [
        f'<text x="{x:.1f}" y="{first_baseline + LINE_HEIGHT * number:g}" text-anchor="{anchor}"{weight}>'
        f"{escape(line)}</text>"
        for number, line in enumerate(label.lines)
    ]
    if label.pointer is not None:
        near, far = label.pointer
        colour = RED if bar.is_culprit else GREY
        parts.append(f'<path d="M{label.x:.1f} {middle + near:g}V{middle + far:g}" stroke="{colour}"/>')
    return "".join(parts)
