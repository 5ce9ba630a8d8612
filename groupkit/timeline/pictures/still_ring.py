"""The ring of peers in a static picture, as SVG. It has the signs of the live ring, without messages and timers."""

from __future__ import annotations

import cmath
import math
from collections.abc import Iterator, Sequence
from itertools import combinations

from groupkit.timeline.analysis.links import Links
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.state import PeerState
from groupkit.timeline.figure import svg
from groupkit.timeline.figure.bars import short_name
from groupkit.timeline.figure.shapes import Area, Label, Line, Point, Shape
from groupkit.timeline.pictures.chart import colour_of
from groupkit.timeline.pictures.clients import ClientSign
from groupkit.timeline.pictures.feed import QUIET_ROLES
from groupkit.timeline.pictures.health import Health
from groupkit.timeline.recording import Recording
from groupkit.timeline.short_texts import value_text

# Pixels. A point is a complex number: x + y·i.
HEIGHT = 320  # of the whole picture
RING = 300  # the width of the ring's part
CENTRE = complex(RING / 2, 172)
RADIUS = 86.0  # of the ring
LINE = 12  # the height of a line of text

MOST_LINKS = 30  # peers: between more of them links are not drawn
MOST_WITH_WORDS = 12  # peers
MOST_CLIENTS = 2  # lines about them
CROWN = (-0.9, -1.1 - 0.95j, -0.48 - 0.5j, -1.2j, 0.48 - 0.5j, 1.1 - 0.95j, 0.9)


def ring_elements(timeline: Recording, health: Health, clients: Sequence[ClientSign]) -> list[str]:
    """Returns the peers at the end of the run, with their links. A line below them names the clients."""
    present = present_of(timeline.recorder)
    peers = present.peers()
    count = len(peers)
    radius = max(2.5, min(19.0, RADIUS * math.sin(math.pi / max(2, count)) * 0.7))
    spots = {}
    for number, name in enumerate(peers):
        spots[name] = CENTRE + cmath.rect(RADIUS if count > 1 else 0, 2 * math.pi * number / count - math.pi / 2)
    harm = "red" if health.blocked else "amber"  # the colour of faults: red if no peer reaches a majority
    elements: list[str] = []
    for a, b in combinations(peers if count <= MOST_LINKS else (), 2):
        if "down" not in (peers[a].role, peers[b].role):
            elements += map(svg.element, _link(present.state.links, a, b, spots, harm))
    inside = radius >= 5.5 and all(svg.text_width(name, 10) <= 2 * radius for name in peers)
    for name, peer in peers.items():
        leads = name in health.leaders
        elements += _peer(peer, spots[name], radius, leads, "faint" if name in health.removed else harm)
        elements += map(svg.element, _words(name, peers, health, spots[name], radius, with_name=not inside))
        if inside:
            elements.append(svg.element(_name(name, peer, spots[name], radius, leads)))
    for row, sign in enumerate(sorted(clients, key=lambda sign: -sign.waited)[:MOST_CLIENTS]):
        elements.append(svg.element(Label(sign.text, 8, HEIGHT - 8 - LINE * row, "quiet", "left", 10.5)))
    return elements


def _xy(point: complex) -> Point:
    return point.real, point.imag


def _link(links: Links, a: str, b: str, spots: dict[str, complex], harm: str) -> Iterator[Shape]:
    """Yields a faint line, or a cut one with a gap. One that is cut one way is an arrow that hits a bar."""
    cuts = [(src, dst) for src, dst in ((a, b), (b, a)) if (src, dst) in links.cut]
    if not cuts:
        yield Line([_xy(spots[a]), _xy(spots[b])], "grid", 1.0)
        return
    start, end = (spots[name] for name in cuts[0])
    middle, step = (start + end) / 2, (end - start) / abs(end - start)
    if len(cuts) == 2:
        is_split = links.cut[a, b] == "partition"
        if is_split and len(spots) > MOST_WITH_WORDS:  # so many lines would be one blot
            return
        width = 0.6 if is_split else 1.5
        yield Line([_xy(start), _xy(middle - 7 * step)], harm, width)
        yield Line([_xy(middle + 7 * step), _xy(end)], harm, width)
        return
    yield Line([_xy(start), _xy(middle)], harm, 1.5)
    yield Area([_xy(middle + corner * step) for corner in (5, -4 + 4j, -4 - 4j)], harm)
    yield Line([_xy(middle + end_of_bar * step) for end_of_bar in (8 + 6j, 8 - 6j)], harm, 2.5)


def _peer(peer: PeerState, spot: complex, radius: float, leads: bool, harm: str) -> Iterator[str]:
    """Yields the shape of a peer, its crown, and the badge of a fault. Only a leader has the full colour."""
    down = peer.role == "down"
    colour = colour_of(0 if down else peer.term)
    x, y = _xy(spot - complex(radius, radius))
    corner = radius * (0.2 if peer.role == "observer" else 1)
    shape = f'<rect x="{x:.1f}" y="{y:.1f}" width="{2 * radius:.1f}" height="{2 * radius:.1f}" rx="{corner:.1f}"'
    outline = 'stroke-ink" stroke-dasharray="4 3' if peer.role == "candidate" else f"stroke-{colour}"
    yield f'{shape} class="fill-paper"/>'
    yield f'{shape} fill-opacity="{1 if leads else 0.35}" stroke-width="1.5" class="fill-{colour} {outline}"/>'
    if leads or peer.role == "leader":
        crown = [_xy(spot - (radius + 3) * 1j + point * max(5.0, radius * 0.46)) for point in CROWN]
        yield svg.element(Area(crown, "gold") if leads else Line([*crown, crown[0]], "faint", 1.0))
    if down or peer.faults:
        (x, y), size = _xy(spot + radius * (0.78 + 0.78j)), max(4.0, radius * 0.36)
        sign = "×" if down else "‖" if "freeze" in peer.faults else "!"
        yield f'<circle class="fill-{harm}" cx="{x:.1f}" cy="{y:.1f}" r="{size:.1f}"/>'
        yield svg.element(Label(sign, x, y, "paper", size=1.5 * size, bold=True))


def _name(name: str, peer: PeerState, spot: complex, radius: float, leads: bool) -> Label:
    ink = "on_term" if leads and peer.term != 0 else "ink"
    size = 14 if len(name) < 3 and radius > 12 else 10
    return Label(name, *_xy(spot), "quiet" if peer.role == "down" else ink, size=size, bold=leads)


def _facts(name: str, peers: dict[str, PeerState], health: Health) -> Iterator[tuple[str, str]]:
    """Yields (text, colour) for each fact about a peer: its fault, its role, its term, and its attributes."""
    peer = peers[name]
    if name in health.signs:
        yield health.signs[name], "red" if health.blocked else "amber_text"
    if name in health.removed:
        yield "no voter", "quiet"
    elif peer.role != "down":
        if peer.role not in (*QUIET_ROLES, "leader", ""):  # a role of a user's protocol, which no shape shows
            yield short_name(peer.role), "ink"
        leader_term = peers[health.leaders[0]].term if len(health.leaders) == 1 else None
        if peer.term and peer.term != leader_term:  # the line above the ring names the leader's term
            yield f"term {peer.term}", "quiet"
        for attribute, value in peer.values:
            is_old_vote = attribute == "vote" and peer.term and peer.leader  # its election is over
            if attribute not in ("role", "term") and not is_old_vote:
                yield short_name(value_text(value)), "quiet"


def _words(
    name: str, peers: dict[str, PeerState], health: Health, spot: complex, radius: float, with_name: bool
) -> Iterator[Label]:
    """Yields the lines of text at a peer: below it, or above it in the upper half of the ring."""
    peer, leads = peers[name], name in health.leaders
    lines = [(short_name(name), "ink")] if with_name and (radius >= 4 or leads) else []
    if len(peers) <= MOST_WITH_WORDS:
        lines += _facts(name, peers, health)
    lines = lines[:3]
    outwards = (spot - CENTRE) / RADIUS  # the direction from the centre to the peer; y grows downwards
    if outwards.imag > -0.1:
        top = spot.imag + radius + 10
    else:
        crown_height = 12 if leads or peer.role == "leader" else 0
        top = spot.imag - radius - 8 - LINE * (len(lines) - 1) - crown_height
    for row, (text, colour) in enumerate(lines):
        half = svg.text_width(text, 10.5) / 2
        x = min(max(spot.real + outwards.real * half, half), RING - half)
        yield Label(text, x, top + LINE * row, colour, size=10.5)
