"""A run in one line of text, and its still picture as SVG."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from itertools import combinations

from groupkit.plain.text import svg_text as escape
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.analysis.periods import history_of
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.state import PeerState, RunState
from groupkit.timeline.figure import svg
from groupkit.timeline.figure.bars import short_name
from groupkit.timeline.figure.commit_lane import index_range
from groupkit.timeline.figure.content import content_of
from groupkit.timeline.figure.layout import TICKS, Layout
from groupkit.timeline.figure.shapes import FONT, Label, Line, Scale, Shape, colour_of_term
from groupkit.timeline.pictures.colours import DARK, LIGHT, Theme
from groupkit.timeline.protocols import recorded
from groupkit.timeline.recording import Recording, rules_note
from groupkit.timeline.sentences import QUIET_ROLES, counted, value_text
from groupkit.timeline.verbs import labels_of


def headline(timeline: Recording) -> str:
    """The run in one line: ``5 peers, 0 to 12.5 s, 3 terms led by 2 peers, 40 committed, …, seed 7``. What its protocol
    does not have is left out."""
    meta, certain = timeline.meta, recorded(timeline.recorder).certain
    history, committed = history_of(timeline.recorder), seen_in(timeline.recorder).committed
    parts = [counted(len(timeline.peers), "peer"), f"{timeline.start:.4g} to {timeline.end:.4g} s"]
    if history.leaders:
        terms, leaders = len(history.terms), counted(len(history.leaders), "peer")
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


WIDTH, HEIGHT, RING = 900, 320, 240  # pixels; of the ring its width
TOP = 20  # pixels above the figure
MOST_LANES = 25
MOST_MESSAGES = 400  # of more messages the newest
MOST_LINKS = 30  # peers: between more of them links are not drawn


def still(timeline: Recording, *, ring: bool = False, plot: bool = True, since: float = 0.0) -> str:
    """The still picture of a run, as one SVG: for saved notebooks, ``_repr_html_`` and pages without JavaScript.

    ``plot``: the figure of the run from ``since`` (virtual seconds) on; if its protocol commits nothing, the middle
    lane has the messages between the peers. ``ring``: the peers as they were at the end.
    """
    width = WIDTH if plot else RING
    inside = _ring(timeline) if ring else []
    if plot:
        shapes = "".join(map(svg.element, _figure(timeline, RING if ring else 0, since)))
        inside.append(f'<g transform="translate(0 {TOP})">{shapes}</g>')
    off = rules_note(timeline.meta)
    if off:
        place = f'x="{width - 6}" y="14" text-anchor="end" font-weight="600"'
        inside.append(f'<text class="off" {place}>{escape(off)}</text>')
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="gk-still" viewBox="0 0 {width} {HEIGHT}" width="{width}" '
        f'height="{HEIGHT}" role="img" font-family="sans-serif" font-size="11"><title>{escape(headline(timeline))}'
        f"</title><style>{_style()}</style>"
        f'<rect class="paper" width="{width}" height="{HEIGHT}"/>{"".join(inside)}</svg>'
    )


def _style() -> str:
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


# The figure


def _figure(timeline: Recording, left: int, since: float) -> Iterator[Shape]:
    start = max(timeline.start, min(since, timeline.end))
    end = timeline.end if timeline.end > start else start + 1.0
    content, measure = content_of(timeline, start, end), svg.text_width
    if content.commits is None:
        beside = max((measure(short_name(peer), FONT) for peer in timeline.peers[:MOST_LANES]), default=0.0)
    else:
        low, high = index_range(content.commits, start, end)
        beside = measure(f"{high:.0f}", FONT)
    time = Scale(start, end, left + max(56, beside + 32), WIDTH - max(40, 1.2 * beside + 12))
    layout = Layout(content, time, HEIGHT - TOP - TICKS)
    yield from layout.bars(measure)
    yield from layout.time_axis(measure)
    if content.commits is None:
        yield from _messages(timeline, layout)
    else:
        index = Scale(low, high, layout.bottom, layout.top)
        yield from layout.commits(index, measure)
        yield from layout.index_axis(index, measure)


def _messages(timeline: Recording, layout: Layout) -> Iterator[Shape]:
    """A line for each peer, and a thin one for each message. A red one ends half-way, as the message was lost."""
    time, recorder = layout.time, timeline.recorder
    shown: Sequence[str] = timeline.peers[:MOST_LANES]
    tall = (layout.bottom - layout.top) / max(1, len(shown))
    lanes = {peer: layout.top + tall * (place + 0.5) for place, peer in enumerate(shown)}
    for peer, y in lanes.items():
        yield Line([(time.first, y), (time.last, y)], "faint", 1.0)
        yield Label(short_name(peer), time.first - 8, y, "ink", "right", min(FONT, tall))
    hidden = len(timeline.peers) - len(shown)
    yield Label(f"Messages; {hidden} more peers are not drawn" if hidden else "Messages", time.first, -9, "ink", "left")
    for number, sent, arrival, src, dst, _ in recorder.sent[-MOST_MESSAGES:]:
        if time.low <= sent <= time.high and src in lanes and dst in lanes:
            fate, _ = recorder.fates.get(number, ("duplicate", 0.0))
            last = sent if arrival is None else arrival
            way = 1.0 if fate in ("duplicate", "down") else 0.5
            part = way if last <= time.high else min(way, (time.high - sent) / (last - sent))
            tip = time.pixel(sent + (last - sent) * part), lanes[src] + (lanes[dst] - lanes[src]) * part
            yield Line([(time.pixel(sent), lanes[src]), tip], "quiet" if fate == "duplicate" else "red", 0.8)


# The ring of peers


def _ring(timeline: Recording) -> list[str]:
    """The peers at the end of the run: colour is term, a crown marks leaders, squares are observers."""
    present = present_of(timeline.recorder)
    state = present.state
    far = 84.0 if len(state.peers) > 1 else 0.0
    radius = max(2.5, min(17.0, far * math.sin(math.pi / max(2, len(state.peers))) * 0.6))
    spots = {}
    for place, name in enumerate(state.peers):
        turn = 2 * math.pi * place / len(state.peers) - math.pi / 2
        spots[name] = (RING / 2 + far * math.cos(turn), HEIGHT / 2 + far * math.sin(turn), turn)
    found = _links(state, spots) if len(state.peers) <= MOST_LINKS else []
    for name, peer in present.peers().items():
        found += _peer(peer, spots[name], radius)
        found += _label(name, peer, spots[name], radius)
    return found


def _links(state: RunState, spots: dict[str, tuple[float, float, float]]) -> list[str]:
    found, up = [], [name for name, peer in state.peers.items() if peer.role != "down"]
    for a, b in combinations(up, 2):
        (ax, ay, _), (bx, by, _) = spots[a], spots[b]
        look = 'class="link"'
        if (a, b) in state.links.cut or (b, a) in state.links.cut:
            long = math.hypot(bx - ax, by - ay)
            look = f'class="link broken" stroke-dasharray="{long * 0.42:.1f} {long * 0.16:.1f}"'
        found.append(f'<path {look} d="M{ax:.1f} {ay:.1f}L{bx:.1f} {by:.1f}"/>')
    return found


def _peer(peer: PeerState, spot: tuple[float, float, float], r: float) -> list[str]:
    x, y, _ = spot
    leads, down = peer.role == "leader", peer.role == "down"
    look = f'class="peer fill-{colour_of_term(0 if down else peer.term)}{" first" if leads else ""}"'
    look += ' stroke-dasharray="4 3"' if peer.role == "candidate" else ""
    if peer.role == "observer":
        found = [f'<rect x="{x - r:.1f}" y="{y - r:.1f}" width="{2 * r:.1f}" height="{2 * r:.1f}" {look}/>']
    else:
        found = [f'<circle cx="{x:.1f}" cy="{y:.1f}" r="{r:.1f}" {look}/>']
    if r >= 8 and peer.term is not None and not down:
        ink = ' class="on"' if peer.term else ""
        found.append(f'<text{ink} x="{x:.1f}" y="{y + 4:.1f}" text-anchor="middle">{escape(str(peer.term))}</text>')
    if down:
        d = r * 0.7
        cross = f"M{x - d:.1f} {y - d:.1f}L{x + d:.1f} {y + d:.1f}M{x + d:.1f} {y - d:.1f}L{x - d:.1f} {y + d:.1f}"
        found.append(f'<path class="red" stroke-width="2" d="{cross}"/>')
    if labels := labels_of(peer.faults):
        at, below, size = x + r * 0.8, y + r * 0.8, max(4.0, r * 0.42)
        title = f"<title>{escape(', '.join(labels.values()))}</title>"
        found.append(f'<circle class="sign" cx="{at:.1f}" cy="{below:.1f}" r="{size:.1f}">{title}</circle>')
        place = f'x="{at:.1f}" y="{below + size / 2:.1f}" font-size="{size * 1.5:.1f}" text-anchor="middle"'
        found.append(f'<text class="on" {place} font-weight="700">!</text>')
    if leads:
        s = min(9.0, r)
        crown = ((-1, 0), (-1.1, -1), (-0.4, -0.45), (0, -1.15), (0.4, -0.45), (1.1, -1), (1, 0))
        points = " ".join(f"{x + dx * s:.1f},{y - r - 2 + dy * s:.1f}" for dx, dy in crown)
        found.append(f'<polygon class="leads" points="{points}"/>')
    return found


def _label(name: str, peer: PeerState, spot: tuple[float, float, float], r: float) -> list[str]:
    """The name beside its peer; where there is no room, above or below it. So are the attributes that it shows."""
    x, y, turn = spot
    leads = peer.role == "leader"
    if r < 4 and not leads:
        return []
    facts = [] if peer.role in (*QUIET_ROLES, "leader", "") else [peer.role]
    facts += [value_text(value) for name, value in peer.values if name not in ("role", "term")]
    faults = labels_of(peer.faults).values()
    if (facts or faults) and r >= 12:
        lines = [short_name(name), *faults, *map(short_name, facts if peer.role != "down" else [])][:3]
        top = y + r + 13 if math.sin(turn) > -0.1 else y - r - 6 - 12 * (len(lines) - 1) - (10 if leads else 0)
        found = []
        for line, text in enumerate(lines):
            at = min(max(x, 3.2 * len(text)), RING - 3.2 * len(text))
            look = 'class="faint"' if line else 'font-weight="600"'
            place = f'x="{at:.1f}" y="{top + 12 * line:.1f}" text-anchor="middle"'
            found.append(f"<text {place} {look}>{escape(text)}</text>")
        return found
    text, far = short_name(name), r + (20 if leads and math.sin(turn) < -0.5 else 12)
    half = 4.0 * len(text)
    at, below = x + far * math.cos(turn), y + far * math.sin(turn) + 4
    if len(text) > 2 and not half <= at <= RING - half:
        at, below = min(max(at, half), RING - half), y + (r + 13 if math.sin(turn) > -0.1 else -r - 6)
    place = f'x="{at:.1f}" y="{max(9.0, below):.1f}" text-anchor="middle" font-weight="600"'
    return [f"<text {place}>{escape(text)}</text>"]
