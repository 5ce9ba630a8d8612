"""Draws the *ring*, which shows the peers in a circle, as SVG for a static image.

It uses the same symbols as the dashboard's live ring, but omits messages and timers.
"""

from __future__ import annotations

import cmath
import math
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, combinations

from groupkit.internal.colours import colour_of_leader, colour_of_term
from groupkit.pictures import svg
from groupkit.pictures.shapes import Area, Label, Line, Point, Shape
from groupkit.timeline.analysis.links import Links
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.state import PeerState
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.clients import ClientSign
from groupkit.timeline.content.feed import QUIET_ROLES
from groupkit.timeline.content.health import Health, sides_of
from groupkit.timeline.content.names import short_name
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording
from groupkit.timeline.short_texts import value_text
from groupkit.timeline.shown_values import numbers_in

Counters = Mapping[str, str]  # The value of each peer's counter, as text.

# Lengths are in pixels. A point is represented as the complex number x + y·i.
HEIGHT = 320  # The height of an image that has only the ring, and the usual minimum otherwise.
RING = 300  # The width of the ring's area.
CENTRE = complex(RING / 2, 176)
RADIUS, CROWD_RADIUS = 78.0, 106.0  # The ring's radius. With many peers, it needs less space for labels and is larger.
LINE = 12  # The height of a line of text.

MAX_LINKS = 30  # With more peers than this, links are not drawn.
MAX_PEERS_WITH_LABELS, MAX_PEERS_WITH_VALUES = 12, 9  # With more peers than this, most labels or values are omitted.
MAX_CLIENTS = 2  # The maximum number of lines about clients.
CROWN = (-0.9, -1.1 - 0.95j, -0.48 - 0.5j, -1.2j, 0.48 - 0.5j, 1.1 - 0.95j, 0.9)


def ring_elements(timeline: Recording, health: Health, clients: Sequence[ClientSign], counters: Counters) -> list[str]:
    """Returns the SVG elements for the peers and their links at the end of the run.

    A peer's value is the first number in its machine's ``shows``, its entry in ``counters``, or its commit index.
    """
    present = present_of(timeline.recorder)
    peers, links = present.peers(), present.state.links
    count, names = len(peers), list(peers)
    sides = [sorted(side, key=names.index) for side in sides_of(names, links)]
    size = RADIUS if count <= MAX_PEERS_WITH_LABELS else CROWD_RADIUS
    radius = max(2.5, min(22.0, size * math.sin(math.pi / max(2, count)) * (0.7 if size == RADIUS else 0.85)))
    side_of = {name: number for number, side in enumerate(sides) for name in side}
    seats = _seated({name: side_of[name] for name in peers})
    spots = {}
    for number, name in enumerate(seats):
        spots[name] = CENTRE + cmath.rect(size if count > 1 else 0, 2 * math.pi * number / count - math.pi / 2)
    elements = [f'<rect class="fill-card" x="4" y="38" width="{RING - 8}" height="{HEIGHT - 42}" rx="10"/>']
    for first in _first_of_sides(seats, side_of):  # Draw a wall from the centre before each side.
        outwards = (spots[first] - CENTRE) * cmath.rect(1.3, -math.pi / count)
        elements.append(svg.element(Line([_xy(CENTRE), _xy(CENTRE + outwards)], "amber", 1.8, dashed=True)))
    for a, b in (pair for side in sides for pair in combinations(side, 2)) if count <= MAX_LINKS else ():
        if "down" not in (peers[a].role, peers[b].role):
            leader = next((peers[name] for name in health.leaders if name in (a, b)), None)
            elements += map(svg.element, _link(links, a, b, spots, leader))
    inside = radius >= 5.5 and all(svg.text_width(name, 10) <= 2 * radius for name in peers)
    recent = min(present.group.at(timeline.end - 0.75 * election_time(timeline.meta)), present.group.values[-1])
    has_values = radius >= 10 and "committed" in attributes_of(timeline.recorder)
    legend = "counters" if counters else "#: commit index"
    numbers = {name: numbers_in(peer.values) for name, peer in peers.items() if peer.values_kind == "shown"}
    if first_number := next(chain(*numbers.values()), None):
        counters = {name: f"{own[first_number]:g}" if first_number in own else "–" for name, own in numbers.items()}
        legend = short_name(first_number)
    for name, peer in peers.items():
        leads = name in health.leaders
        elements += _peer(peer, spots[name], radius, leads)
        elements += map(svg.element, _words(name, peers, health, spots[name], radius, with_name=not inside))
        is_behind = peer.committed < recent  # The same rule as ``isBehind`` in js/ring/ring_labels.js.
        has_value = has_values and peer.role != "down" and (is_behind or count <= MAX_PEERS_WITH_VALUES)
        if has_value:
            elements += _value(counters.get(name, f"#{peer.committed}"), spots[name], is_behind, leads)
        if inside:
            elements.append(svg.element(_name(name, peer, spots[name] - 0.45j * radius * has_value, radius, leads)))
    if has_values and count <= MAX_PEERS_WITH_VALUES:
        elements.append(svg.element(Label(legend, 60, 50, "quiet")))
    for row, sign in enumerate(sorted(clients, key=lambda sign: -sign.waited)[:MAX_CLIENTS]):
        elements.append(svg.element(Label(sign.text, 12, HEIGHT - 14 - LINE * row, "quiet", "left", 10.5)))
    return elements


def _first_of_sides(seats: Sequence[str], side_of: Mapping[str, int]) -> list[str]:
    """Returns the peers whose anticlockwise neighbour is on another side."""
    return [name for seat, name in enumerate(seats) if side_of[name] != side_of[seats[seat - 1]]]


def _seated(side_of: Mapping[str, int]) -> list[str]:
    """Returns the peers in clockwise order, with each side on adjacent seats.

    ``side_of`` maps the peers, in their usual order, to the numbers of their sides. If peers have to move, this tries
    both directions around the ring and every starting seat, and picks the arrangement with the fewest moves. The live
    ring follows the same rule; see ``seated`` in js/ring/ring_layout.js.
    """
    names = list(side_of)
    if len(_first_of_sides(names, side_of)) <= len(set(side_of.values())):
        return names

    def movers(plan: Sequence[int]) -> list[str]:
        return [name for name, side in zip(names, plan) if side_of[name] != side]

    plans = []  # Each plan assigns a side to each seat.
    for order in (sorted(side_of.values()), sorted(side_of.values(), reverse=True)):
        plans += [order[first:] + order[:first] for first in range(len(order))]
    best = min(plans, key=lambda plan: len(movers(plan)))

    seats, unseated = list(names), movers(best)
    for seat, side in enumerate(best):
        if side_of[names[seat]] != side:
            seats[seat] = next(name for name in unseated if side_of[name] == side)
            unseated.remove(seats[seat])
    return seats


def _xy(point: complex) -> Point:
    return point.real, point.imag


def _link(links: Links, a: str, b: str, spots: dict[str, complex], leader: PeerState | None) -> Iterator[Shape]:
    """Yields the shapes for the link between two peers.

    A working link is a faint line, or a stronger one if it leads to a ``leader``. A cut link has a gap. If only one
    direction is cut, it is drawn as an arrow that runs into a bar.
    """
    cuts = [(src, dst) for src, dst in ((a, b), (b, a)) if (src, dst) in links.cut]
    if not cuts:
        ends = [_xy(spots[a]), _xy(spots[b])]
        yield Line(ends, colour_of_term(leader.term or 2), 1.6) if leader else Line(ends, "rule", 0.5)
        return
    start, end = (spots[name] for name in cuts[0])
    middle, step = (start + end) / 2, (end - start) / abs(end - start)
    if len(cuts) == 2:
        yield Line([_xy(start), _xy(middle - 7 * step)], "amber", 1.5)
        yield Line([_xy(middle + 7 * step), _xy(end)], "amber", 1.5)
        return
    yield Line([_xy(start), _xy(middle)], "amber", 1.5)
    yield Area([_xy(middle + corner * step) for corner in (5, -4 + 4j, -4 - 4j)], "amber")
    yield Line([_xy(middle + end_of_bar * step) for end_of_bar in (8 + 6j, 8 - 6j)], "amber", 2.5)


def _peer(peer: PeerState, spot: complex, radius: float, leads: bool) -> Iterator[str]:
    """Yields a peer's shape, its crown if it is a leader, and a badge if it has a fault.

    Only a leader that has a majority (``leads``) is drawn in solid colour.
    """
    is_down, full = peer.role == "down", colour_of_leader(peer.term)
    fill = full if leads else colour_of_term(0 if is_down else 2 if peer.term is None else peer.term)
    x, y = _xy(spot - complex(radius, radius))
    corner = radius * (0.2 if peer.role == "observer" else 1)
    shape = f'<rect x="{x:.1f}" y="{y:.1f}" width="{2 * radius:.1f}" height="{2 * radius:.1f}" rx="{corner:.1f}"'
    outline = f'stroke-{full}" stroke-dasharray="4 3' if peer.role == "candidate" else f"stroke-{fill}"
    yield f'{shape} class="fill-paper"/>'
    yield f'{shape} fill-opacity="{1 if leads else 0.35}" stroke-width="1.5" class="fill-{fill} {outline}"/>'
    if leads or peer.role == "leader":
        crown = [_xy(spot - (radius + 3) * 1j + point * max(5.0, radius * 0.46)) for point in CROWN]
        yield svg.element(Area(crown, full) if leads else Line([*crown, crown[0]], full, 1.0))
    for arm in (0.7 + 0.7j, 0.7 - 0.7j) if is_down else ():
        yield svg.element(Line([_xy(spot - arm * radius), _xy(spot + arm * radius)], "rule", 1.5))
    if peer.faults and not is_down:
        (x, y), size = _xy(spot + radius * (0.78 + 0.78j)), max(4.0, radius * 0.36)
        yield f'<circle class="fill-amber" cx="{x:.1f}" cy="{y:.1f}" r="{size:.1f}"/>'
        yield svg.element(Label("‖" if peer.is_frozen else "!", x, y, "on_term", size=1.4 * size, bold=True))


def _name(name: str, peer: PeerState, spot: complex, radius: float, leads: bool) -> Label:
    ink = "paper" if leads else "quiet" if peer.role == "down" else "ink"
    return Label(name, *_xy(spot), ink, size=15 if len(name) < 3 and radius > 15 else 10, bold=leads)


def _value(text: str, spot: complex, is_behind: bool, leads: bool) -> Iterator[str]:
    (x, y), width = _xy(spot), 6 * len(text) + 6
    if is_behind:
        yield f'<rect class="fill-amber" x="{x - width / 2:.1f}" y="{y:.1f}" width="{width}" height="13" rx="6"/>'
    yield svg.element(Label(text, x, y + 7, "on_term" if is_behind else "paper" if leads else "ink", bold=True))


def _facts(name: str, peers: dict[str, PeerState], health: Health) -> Iterator[tuple[str, str]]:
    """Yields (text, colour) for each fact about a peer: its fault, its role, its term, and its attributes."""
    peer = peers[name]
    if name in health.signs:
        yield health.signs[name], "amber_text"
    if name in health.removed:
        yield "non-voter", "quiet"
    elif peer.role != "down":
        if peer.role not in (*QUIET_ROLES, "leader", ""):  # A user-defined role, which has no symbol.
            yield short_name(peer.role), "ink"
        if peer.term and {peer.term} != {peers[one].term for one in health.leaders}:  # Omit the current leader's term.
            yield f"term {peer.term}", "quiet"
        for attribute, value in peer.values if peer.values_kind == "values" else ():
            is_old_vote = attribute == "vote" and peer.term and peer.leader  # That election is over.
            if attribute not in ("role", "term") and not is_old_vote:
                yield short_name(value_text(value)), "quiet"


def _words(
    name: str, peers: dict[str, PeerState], health: Health, spot: complex, radius: float, with_name: bool
) -> Iterator[Label]:
    """Yields the labels of a peer. They go below it, or above it if it is in the upper half of the ring."""
    peer, leads = peers[name], name in health.leaders
    lines = [(short_name(name), "ink")] if with_name and (radius >= 4 or leads) else []
    if len(peers) <= MAX_PEERS_WITH_LABELS:
        lines += _facts(name, peers, health)
    lines = lines[:3]
    outwards = (spot - CENTRE) / RADIUS  # The direction from the centre to the peer. y grows downwards.
    if outwards.imag > -0.1:
        top = spot.imag + radius + 10
    else:
        crown_height = 12 if leads or peer.role == "leader" else 0
        top = spot.imag - radius - 8 - LINE * (len(lines) - 1) - crown_height
    for row, (text, colour) in enumerate(lines):
        half = svg.text_width(text, 10.5) / 2
        x = min(max(spot.real + outwards.real * half, half), RING - half)
        yield Label(text, x, top + LINE * row, colour, size=10.5)
