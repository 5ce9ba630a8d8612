"""A run in one line of text, and its still picture as SVG."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from groupkit.plain.text import svg_text as escape
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.figure import svg
from groupkit.timeline.figure.bars import short_name
from groupkit.timeline.figure.commit_lane import index_range
from groupkit.timeline.figure.content import content_of
from groupkit.timeline.figure.folds import UNFOLDED, index_folds
from groupkit.timeline.figure.layout import TICKS, Layout
from groupkit.timeline.figure.shapes import FONT, Label, Line, Scale, Shape
from groupkit.timeline.figure.view import view_of
from groupkit.timeline.figure.words import in_words
from groupkit.timeline.pictures.colours import DARK, LIGHT, Theme
from groupkit.timeline.pictures.still_ring import HEIGHT, RING, ring_elements
from groupkit.timeline.protocols import recorded
from groupkit.timeline.recording import Recording, rules_note
from groupkit.timeline.sentences import counted


def headline(timeline: Recording) -> str:
    """Returns the run in one line: ``5 peers, 0 to 12.5 s, 3 terms led by 2 peers, 40 committed, …, seed 7``.

    What its protocol does not have is left out.
    """
    meta, certain = timeline.meta, recorded(timeline.recorder).certain
    periods, committed = periods_of(timeline.recorder), seen_in(timeline.recorder).committed
    parts = [counted(len(timeline.peers), "peer"), f"{timeline.start:.4g} to {timeline.end:.4g} s"]
    if periods.leaders:
        terms, leaders = len(periods.terms), counted(len(periods.leaders), "peer")
        parts.append(f"{counted(terms, 'term', ',')} led by {leaders}" if terms else f"led by {leaders}")
    elif "leader" in certain:
        parts.append("no leader")
    if committed or "committed" in certain:
        parts.append(f"{committed:,} committed")
    messages = len(timeline.recorder.sent) + timeline.dropped.messages
    parts += [counted(messages, "message", ","), f"seed {meta.get('seed')}"]
    if meta.get("quorum") == "bonded":
        parts.append("bonded quorum")
    return ", ".join(filter(None, [*parts, rules_note(meta)]))


WIDTH = 900  # pixels, of a picture with the figure
TOP = 20  # pixels above the figure
MOST_LANES = 25  # peers whose messages are drawn
MOST_MESSAGES = 400  # of more messages the newest


def still(timeline: Recording, *, ring: bool = False, plot: bool = True, since: float = 0.0) -> str:
    """Returns the still picture of a run as SVG, for saved notebooks, ``_repr_html_`` and pages without JavaScript.

    ``plot``: the figure of the run from ``since`` (virtual seconds) on; if its protocol commits nothing, the middle
    lane has the messages between the peers. ``ring``: the peers as they were at the end.
    """
    width = WIDTH if plot else RING
    elements = ring_elements(timeline) if ring else []
    if plot:
        start = max(timeline.start, min(since, timeline.end))
        story = in_words(timeline, start, timeline.end)
        elements.insert(0, f"<desc>{escape(story)}</desc>")
        shapes = "".join(map(svg.element, _figure(timeline, RING if ring else 0, start)))
        elements.append(f'<g transform="translate(0 {TOP})">{shapes}</g>')
    off = rules_note(timeline.meta)
    if off:
        position = f'x="{width - 6}" y="14" text-anchor="end" font-weight="600"'
        elements.append(f'<text class="off" {position}>{escape(off)}</text>')
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="gk-still" viewBox="0 0 {width} {HEIGHT}" width="{width}" '
        f'height="{HEIGHT}" role="img" font-family="sans-serif" font-size="11"><title>{escape(headline(timeline))}'
        f"</title><style>{_style()}</style>"
        f'<rect class="paper" width="{width}" height="{HEIGHT}"/>{"".join(elements)}</svg>'
    )


def _style() -> str:
    """Returns the CSS of the picture, which follows the light or dark theme of the browser."""
    return (
        ".gk-still{max-width:100%;height:auto}"
        f"{_colours(LIGHT)}@media (prefers-color-scheme:dark){{{_colours(DARK)}}}"
    )


def _colours(theme: Theme) -> str:
    looks = {
        "text": f"fill:{theme.ink}",
        ".faint": f"fill:{theme.faint}",
        ".paper": f"fill:{theme.paper}",
        ".leads": f"fill:{theme.gold}",
        ".red": f"fill:{theme.red};stroke:{theme.red}",
        ".off": f"fill:{theme.red}",
        ".sign": f"fill:{theme.amber}",
        ".on": "fill:#1c1c1c",
        ".peer": f"stroke:{theme.ink}",
        ".peer.first": f"stroke:{theme.gold};stroke-width:3",
        ".link": f"stroke:{theme.faint};stroke-opacity:.5",
        ".link.broken": f"stroke:{theme.red}",
        **svg.styles(theme),
    }
    return "".join(f".gk-still {name}{{{look}}}" for name, look in looks.items())


def _figure(timeline: Recording, left: int, start: float) -> Iterator[Shape]:
    """Yields the shapes of the figure from the time ``start`` on, to the right of the pixel ``left``."""
    end = timeline.end if timeline.end > start else start + 1.0
    content, measure = content_of(timeline, start, end), svg.text_width
    if content.commits is None:
        label_width = max((measure(short_name(peer), FONT) for peer in timeline.peers[:MOST_LANES]), default=0.0)
    else:
        _, high = index_range(content.commits, start, end)
        label_width = measure(f"{high:.0f}", FONT)
    first, last = left + max(56, label_width + 32), WIDTH - max(40, 1.2 * label_width + 12)
    view = view_of(timeline, content, start, end)
    has_story = bool(content.leaders or content.commits)  # messages alone are not folded
    folds = view.folds(last - first) if has_story and view.is_crowded(last - first) else UNFOLDED
    layout = Layout(content, Scale(start, end, first, last, folds), HEIGHT - TOP - TICKS)
    yield from layout.fold_marks(measure)
    yield from layout.bars(measure)
    yield from layout.time_axis(measure)
    if content.commits is None:
        yield from _messages(timeline, layout)
    else:
        folds = index_folds(folds, content.commits.group)
        index = Scale(*index_range(content.commits, start, end, folds), layout.bottom, layout.top, folds)
        yield from layout.commits(index, measure)
        yield from layout.index_axis(index, measure)


def _messages(timeline: Recording, layout: Layout) -> Iterator[Shape]:
    """Yields a line for each peer, and a thin one for each message. A red one ends half-way: the message was lost."""
    time, recorder = layout.time, timeline.recorder
    shown: Sequence[str] = timeline.peers[:MOST_LANES]
    lane_height = (layout.bottom - layout.top) / max(1, len(shown))
    lanes = {peer: layout.top + lane_height * (position + 0.5) for position, peer in enumerate(shown)}
    for peer, y in lanes.items():
        yield Line([(time.first, y), (time.last, y)], "faint", 1.0)
        yield Label(short_name(peer), time.first - 8, y, "ink", "right", min(FONT, lane_height))
    hidden = len(timeline.peers) - len(shown)
    yield Label(f"Messages; {hidden} more peers are not drawn" if hidden else "Messages", time.first, -9, "ink", "left")
    for number, sent, arrival, src, dst, _ in recorder.sent[-MOST_MESSAGES:]:
        if time.low <= sent <= time.high and src in lanes and dst in lanes:
            fate, _ = recorder.fates.get(number, ("delivered", 0.0))
            arrives = fate in ("delivered", "duplicate")
            last = sent if arrival is None else arrival
            reach = 1.0 if arrives or fate == "down" else 0.5
            visible = reach if last <= time.high else min(reach, (time.high - sent) / (last - sent))
            tip = time.pixel(sent + (last - sent) * visible), lanes[src] + (lanes[dst] - lanes[src]) * visible
            yield Line([(time.pixel(sent), lanes[src]), tip], "quiet" if arrives else "red", 0.8)
