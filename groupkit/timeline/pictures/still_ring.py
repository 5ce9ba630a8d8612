"""The ring of peers in a still picture."""

from __future__ import annotations

import math
from itertools import combinations

from groupkit.plain.text import svg_text as escape
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.state import PeerState, RunState
from groupkit.timeline.figure.bars import short_name
from groupkit.timeline.figure.shapes import colour_of_term
from groupkit.timeline.recording import Recording
from groupkit.timeline.sentences import QUIET_ROLES
from groupkit.timeline.short_texts import value_text
from groupkit.timeline.verbs import labels_of

WIDTH, HEIGHT, RING = 900, 320, 240  # pixels; of the ring its width
MOST_LINKS = 30  # peers: between more of them links are not drawn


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
