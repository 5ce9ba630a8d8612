"""A run in one line of text, and its still picture as SVG."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from html import escape
from itertools import combinations

from groupkit.timeline import spans
from groupkit.timeline.colours import DARK, LIGHT, Theme
from groupkit.timeline.periods import CUT, DOWN, FAILED, REVERTED, Band, history_of
from groupkit.timeline.present import present_of
from groupkit.timeline.protocols import attributes_of, recorded
from groupkit.timeline.reading import seen_in
from groupkit.timeline.recording import Recording, rules_note
from groupkit.timeline.sentences import QUIET_ROLES, counted, value_text
from groupkit.timeline.state import PeerState, RunState, Steps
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
TOP, BOTTOM = 46, HEIGHT - 44  # of the plot
STEP = 0.5  # pixels: changes that lie closer together are drawn as one
MOST_LANES = 25
MOST_MESSAGES = 400  # of more messages the newest
MOST_LINKS = 30  # peers: between more of them links are not drawn
FAULT_ROW = 17  # pixels for the bar of a faulty peer and its text
NAME = 12  # characters of a peer's name


def still(timeline: Recording, *, ring: bool = False, plot: bool = True, since: float = 0.0) -> str:
    """The still picture of a run, as one SVG: for saved notebooks, ``_repr_html_`` and pages without JavaScript.

    ``plot``: over virtual time, from ``since`` (seconds) on, committed indexes and who led; if its protocol commits
    nothing, a lane for each peer and the messages between them. Behind them: failed elections, cut links and peers that
    were down or faulty. ``ring``: the peers as they were at the end.
    """
    width = WIDTH if plot else RING
    inside = _ring(timeline) if ring else []
    if plot:
        inside += _Plot(timeline, RING if ring else 0, since).parts()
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
        ".line": f"stroke:{theme.ink};fill:none;stroke-opacity:.75",
        ".axis": f"stroke:{theme.faint};stroke-opacity:.4",
        ".message": f"stroke:{theme.ink};stroke-opacity:.5",
        ".message.lost": f"stroke:{theme.red}",
        ".leads": f"fill:{theme.gold}",
        ".red": f"fill:{theme.red};stroke:{theme.red}",
        ".off": f"fill:{theme.red}",
        ".down": f"fill:{theme.red}",
        ".failed": f"fill:{theme.amber}",
        ".faulty": f"fill:{theme.accent}",
        ".outlined": f"stroke:{theme.paper};stroke-width:3;paint-order:stroke",
        ".cut": f"fill:{theme.faint}",
        ".sign": f"fill:{theme.amber}",
        ".on": "fill:#1c1c1c",
        ".peer": f"stroke:{theme.ink}",
        ".peer.first": f"stroke:{theme.gold};stroke-width:3",
        ".link": f"stroke:{theme.faint};stroke-opacity:.5",
        ".link.broken": f"stroke:{theme.red}",
        **{f".t{place}": f"fill:{colour}" for place, colour in enumerate((theme.none, *theme.terms))},
    }
    return "".join(f".gk-still {name}{{{look}}}" for name, look in looks.items())


def _term_class(term: int | None) -> str:
    return f"t{(term - 1) % len(LIGHT.terms) + 1 if term else 0}"


# The plot over time


class _Plot:
    """One plot: the stretches of the run that it shows, and its scales."""

    def __init__(self, timeline: Recording, left: int, since: float) -> None:
        self.peers, self.recorder = timeline.peers, timeline.recorder
        self.start, self.end = max(timeline.start, min(since, timeline.end)), timeline.end
        self.left, self.right = left + 46, WIDTH - 96
        history = history_of(timeline.recorder)
        self.led = history.leaderships(self.end, self.start)
        self.reverted = [one for one in history.since(self.start).values() if one.kind == REVERTED]
        self.downs, self.cuts, self.failed = (history.bands(kind, self.end, self.start) for kind in (DOWN, CUT, FAILED))
        self.faulty = history.faulty(self.end, self.start)
        faulty = sorted({band.label for band, _ in self.faulty})  # each has a row above the committed indexes
        self.fault_row = min(FAULT_ROW, (BOTTOM - TOP) / 2 / max(1, len(faulty)))
        self.fault_tops = {peer: TOP + self.fault_row * place for place, peer in enumerate(faulty)}
        commits = "committed" in attributes_of(timeline.recorder)
        self.lines = present_of(timeline.recorder).committed(self.start) if commits else {}
        self.high = max([1, *(max(line.values) for line in self.lines.values())])

    def x(self, time: float) -> float:
        part = (min(max(time, self.start), self.end) - self.start) / ((self.end - self.start) or 1.0)
        return self.left + part * (self.right - self.left)

    def y(self, index: float) -> float:
        return BOTTOM - index / self.high * (BOTTOM - TOP - 10 - self.fault_row * len(self.fault_tops))

    def parts(self) -> list[str]:
        """Everything in it, what lies behind first."""
        return [
            *self._terms(),
            *self._bars(spans.union(self.failed), "failed", 1),
            *self._bars(self.cuts, "cut", 0),
            *(self._committed() if self.lines else self._lanes()),
            *self._time_axis(),
            *self._legend(),
        ]

    def _rect(self, start: float, end: float, top: float, height: float, look: str) -> str:
        left = self.x(start)
        wide = max(1.5, self.x(end) - left)
        return f'<rect x="{left:.1f}" y="{top:.1f}" width="{wide:.1f}" height="{height:.1f}" {look}/>'

    def _bars(self, bands: Iterable[Band], name: str, lane: int) -> list[str]:
        """Thin bars along the time axis, in a lane above others."""
        shown = [band for band in bands if band.end >= self.start]
        return [self._rect(band.start, band.end, BOTTOM - 3 - 4 * lane, 3, f'class="{name}"') for band in shown]

    def _terms(self) -> list[str]:
        """The strip on top that says who led, the pale bands below it, and a gold mark where somebody won."""
        found = []
        for one in spans.terms_on_top(self.led):
            colour = f'class="{_term_class(one.term)}"'
            found.append(self._rect(one.start, one.end, TOP, BOTTOM - TOP, f'{colour} fill-opacity=".12"'))
            found.append(self._rect(one.start, one.end, 24, 16, colour))
        for start, end, texts in spans.captions(self.led):
            text = next((text for text in texts if len(text) * 6 + 8 < self.x(end) - self.x(start)), "")
            if text:
                found.append(f'<text class="on" x="{self.x(start) + 6:.1f}" y="36">{escape(text)}</text>')
        for at in [self.x(one.start) for one in self.led if one.start >= self.start]:
            found.append(f'<path class="leads" d="M{at - 4:.1f} 17h8l-4 7z"/>')
        return found

    def _committed(self) -> list[str]:
        """A step line for each peer, its last value beside it, and red marks where an index went back."""
        found = [*self._bars(spans.union(self.downs), "down", 2)]
        for index in sorted({0, self.high // 2, self.high}):
            found.append(f'<path class="axis" d="M{self.left} {self.y(index):.1f}H{self.right}"/>')
            place = f'x="{self.left - 6}" y="{self.y(index) + 4:.1f}" text-anchor="end"'
            found.append(f'<text class="faint" {place}>{escape(str(index))}</text>')
        found += [self._stairs(line) for line in self.lines.values()]
        found += self._reverted()
        found += self._faults(self.fault_tops, self.fault_row)
        groups: dict[int, list[str]] = {}
        for peer, line in self.lines.items():
            groups.setdefault(line.values[-1], []).append(peer)
        free = 0.0
        for index in sorted(groups, reverse=True):
            free = max(free + 12, self.y(index) + 4)
            text = escape(f"{index} {_names(groups[index])}")
            found.append(f'<text x="{self.right + 6}" y="{free:.1f}">{text}</text>')
        return found

    def _faults(self, tops: dict[str, float], tall: float) -> list[str]:
        """A bar while a peer was faulty, in its row. Below it stand the faults where there is room."""
        found, free = [], dict.fromkeys(tops, math.inf)
        for (peer, start, end), labels in reversed(self.faulty):
            if peer not in tops:
                continue
            found.append(self._rect(start, end, tops[peer], 3, 'class="faulty"'))
            text = f"{_short(peer)}: {', '.join(labels.values())}"
            left = max(self.left, min(self.x(start), self.right - 6 * len(text)))
            if tall >= FAULT_ROW and left + 6 * len(text) < free[peer]:
                free[peer] = left
                found.append(f'<text class="outlined" x="{left:.1f}" y="{tops[peer] + 13:.1f}">{escape(text)}</text>')
        return found

    def _stairs(self, line: Steps) -> str:
        path, pixel, last = f"M{self.left} {self.y(line.values[0]):.1f}", float(self.left), line.values[0]
        waiting = False
        for time, value in zip(line.times[1:], line.values[1:]):
            at = self.x(time)
            if at - pixel >= STEP or value < last:
                path += f"H{at:.1f}{'M' if value < last else 'V'}"
                path += f"{at:.1f} {self.y(value):.1f}" if value < last else f"{self.y(value):.1f}"
                pixel, waiting = at, False
            else:
                waiting = True  # too close: it shows with the next step, or at the end
            last = value
        if waiting:
            path += f"V{self.y(last):.1f}"
        return f'<path class="line" d="{path}H{self.right}"/>'

    def _reverted(self) -> list[str]:
        """Committed indexes that went back, which only a bonded quorum allows."""
        places: dict[tuple[int, int, int], list[str]] = {}
        for fall in self.reverted:
            before, after = fall.details
            places.setdefault((round(self.x(fall.start)), before, after), []).append(str(fall.peer))
        found = []
        for (at, before, after), names in places.items():
            found.append(f'<path class="red" stroke-width="2.5" d="M{at} {self.y(before):.1f}V{self.y(after):.1f}"/>')
            text = escape(f"{_names(names)}: {before} → {after}")
            found.append(f'<text class="off" x="{at + 5}" y="{self.y(after):.1f}">{text}</text>')
        return found

    def _lanes(self) -> list[str]:
        """A lane for each peer, red while it was down, and the messages between them."""
        shown = self.peers[:MOST_LANES]
        tall = min(72.0, (BOTTOM - TOP) / max(1, len(shown)))
        lanes = {peer: TOP + tall * (place + 0.5) for place, peer in enumerate(shown)}
        found = self._messages(lanes) + self._faults({peer: middle + 2 for peer, middle in lanes.items()}, tall)
        for peer, middle in lanes.items():
            found.append(f'<path class="axis" d="M{self.left} {middle:.1f}H{self.right}"/>')
            found.append(f'<text x="{self.right + 6}" y="{middle + 4:.1f}">{escape(_short(peer))}</text>')
            for band in self.downs:
                if band.label == peer and band.end >= self.start:
                    found.append(self._rect(band.start, band.end, middle - 1.5, 3, 'class="down"'))
        if len(self.peers) > len(shown):
            text = f"{len(self.peers) - len(shown)} more peers are not drawn"
            found.append(f'<text class="faint" x="{self.left}" y="{BOTTOM - 4}">{text}</text>')
        return found

    def _messages(self, lanes: dict[str, float]) -> list[str]:
        """A thin line for each message; a red one ends half-way, as the message was lost."""
        arrived: list[str] = []
        lost: list[str] = []
        for number, sent, arrival, src, dst, _ in self.recorder.sent[-MOST_MESSAGES:]:
            if sent < self.start or sent > self.end or src not in lanes or dst not in lanes:
                continue
            fate, _ = self.recorder.fates.get(number, ("duplicate", 0.0))
            last = sent if arrival is None else arrival
            way = 1.0 if fate in ("duplicate", "down") else 0.5
            part = way if last <= self.end else min(way, (self.end - sent) / (last - sent))
            x, y = self.x(sent + (last - sent) * part), lanes[src] + (lanes[dst] - lanes[src]) * part
            line = f"M{self.x(sent):.1f} {lanes[src]:.1f}L{x:.1f} {y:.1f}"
            (arrived if fate == "duplicate" else lost).append(line)
        looks = (("message", arrived), ("message lost", lost))
        return [f'<path class="{look}" d="{"".join(lines)}"/>' for look, lines in looks if lines]

    def _time_axis(self) -> list[str]:
        title = " and ".join(["committed index" if self.lines else "messages", *["who led"] * bool(self.led)])
        found = [f'<text x="{self.left - 40}" y="14" font-weight="600">{title.capitalize()}</text>']
        for time in _round_times(self.start, self.end):
            at = f'x="{self.x(time):.1f}" y="{BOTTOM + 14}" text-anchor="middle"'
            found.append(f'<text class="faint" {at}>{time:.6g} s</text>')
        return found

    def _legend(self) -> list[str]:
        marks = [("leads", "election won", self.led), ("failed", "election failed", self.failed)]
        marks += [("cut", "links cut", self.cuts), ("down", "a peer is down", self.downs)]
        marks += [("faulty", "a peer is faulty", self.faulty)]
        found, at = [], float(self.left)
        for name, text, there in marks:
            if there:
                found.append(f'<rect class="{name}" x="{at:.1f}" y="{HEIGHT - 17}" width="11" height="10"/>')
                found.append(f'<text class="faint" x="{at + 15:.1f}" y="{HEIGHT - 8}">{text}</text>')
                at += len(text) * 6 + 26
        return found


def _round_times(start: float, end: float) -> list[float]:
    """Up to seven round times from ``start`` to ``end``."""
    least = (end - start) / 6
    if least <= 0:
        return [start]
    unit = 10.0 ** math.floor(math.log10(least))
    step = unit * next((part for part in (1, 2, 5) if unit * part >= least), 10)
    return [place * step for place in range(math.ceil(start / step), math.floor(end / step) + 1)]


def _names(names: Sequence[str]) -> str:
    """A few names; of many, how many there are."""
    text = " ".join(names)
    return text if len(text) <= NAME else _short(text) if len(names) == 1 else f"{len(names)} peers"


def _short(name: str) -> str:
    """Long names lose their middle: those that begin alike often differ at the end."""
    return name if len(name) <= NAME else f"{name[: NAME // 2]}…{name[1 - NAME // 2 :]}"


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
    look = f'class="peer {_term_class(0 if down else peer.term)}{" first" if leads else ""}"'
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
        lines = [_short(name), *faults, *map(_short, facts if peer.role != "down" else [])][:3]
        top = y + r + 13 if math.sin(turn) > -0.1 else y - r - 6 - 12 * (len(lines) - 1) - (10 if leads else 0)
        found = []
        for line, text in enumerate(lines):
            at = min(max(x, 3.2 * len(text)), RING - 3.2 * len(text))
            look = 'class="faint"' if line else 'font-weight="600"'
            place = f'x="{at:.1f}" y="{top + 12 * line:.1f}" text-anchor="middle"'
            found.append(f"<text {place} {look}>{escape(text)}</text>")
        return found
    text, far = _short(name), r + (20 if leads and math.sin(turn) < -0.5 else 12)
    half = 4.0 * len(text)
    at, below = x + far * math.cos(turn), y + far * math.sin(turn) + 4
    if len(text) > 2 and not half <= at <= RING - half:
        at, below = min(max(at, half), RING - half), y + (r + 13 if math.sin(turn) > -0.1 else -r - 6)
    place = f'x="{at:.1f}" y="{max(9.0, below):.1f}" text-anchor="middle" font-weight="600"'
    return [f"<text {place}>{escape(text)}</text>"]
