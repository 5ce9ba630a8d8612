"""Draws a visit to the shop of lesson 3: the customer, the peers, and what became of the order on each peer."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from enum import Enum
from typing import Final

from groupkit import Cluster, KeyValue, Peer
from groupkit.pictures.shapes import Area, Label, Line, Shape, disc, rectangle
from groupkit_lessons.picture import Picture, arrow, shortened

TOP: Final = 52  # of the first row's centre; in pixels, like the other lengths
ROW_HEIGHT: Final = 40
PEER_X: Final = 166
RADIUS: Final = 14
COLUMN_XS: Final = (322, 420)
CHIP_WIDTH: Final = 90


class Fate(Enum):
    """Where an order is on one peer."""

    MISSING = "not in the log"
    STORED = "in the log"
    COMMITTED = "committed"
    REPLACED = "replaced"


def fates_of(cluster: Cluster, order: object, earlier: Mapping[str, Fate] | None = None) -> dict[str, Fate]:
    """Returns where the order is on each peer. It has been replaced if it was in that peer's log ``earlier``."""
    fates: dict[str, Fate] = {}
    for peer in cluster:
        node = peer.node
        indexes = [index for index, (_, command) in enumerate(node.log, start=1) if command == order]
        if indexes:
            fates[peer.id] = Fate.COMMITTED if indexes[0] <= node.committed else Fate.STORED
        else:
            fates[peer.id] = Fate.REPLACED if earlier and earlier[peer.id] is not Fate.MISSING else Fate.MISSING
    return fates


def roles_of(cluster: Cluster) -> dict[str, tuple[str, str]]:
    """Returns each peer's role, and what is wrong with it, which may be ""."""
    return {
        peer.id: ("leader" if peer.id == cluster.leader() else "follower", _trouble(cluster, peer)) for peer in cluster
    }


def _trouble(cluster: Cluster, peer: Peer) -> str:
    if not peer.alive:
        return "down"
    if not peer.group.is_online():
        return "offline"
    cut = [cluster.link(other, peer).is_cut for other in cluster if other is not peer]
    return "cut off" if all(cut) else ""


def visit_picture(
    roles: Mapping[str, tuple[str, str]],
    order: KeyValue.Append,
    asked: str,
    request: str,
    response: str,
    columns: Mapping[str, Mapping[str, Fate]],
) -> Picture:
    """Draws a row for each peer, with the customer beside the one that was asked.

    ``columns`` has the order's fates at two points in time, by their headings.
    """
    shapes: list[Shape] = [Label(f"The order of {order.value} {order.key}", sum(COLUMN_XS) / 2, 8, "ink", bold=True)]
    shapes += [Label(heading, x, 24, "quiet", size=11) for heading, x in zip(columns, COLUMN_XS)]
    lines = [f"The customer {request} at {asked}, and gets {response}."]
    for row, (peer, (role, trouble)) in enumerate(roles.items()):
        y = TOP + row * ROW_HEIGHT
        shapes += _peer(peer, role, trouble, y)
        for fates, x in zip(columns.values(), COLUMN_XS):
            shapes += _chip(fates[peer], x, y)
        if peer == asked:
            shapes += _customer(request, response, y)
        history = "; ".join(f"{heading}: {fates[peer].value}" for heading, fates in columns.items())
        lines.append(f"{peer} ({', '.join(filter(None, [role, trouble]))}) {history}")
    return Picture(shapes, TOP + len(roles) * ROW_HEIGHT - 12, "\n".join(lines))


def _customer(request: str, response: str, y: float) -> Iterator[Shape]:
    left, right = 26, PEER_X - RADIUS - 3
    yield Area(disc(12, y - 8, 5.5), "slate")
    yield Area([(3, y + 12), (6, y - 1), (18, y - 1), (21, y + 12)], "slate")
    yield Label("The customer", 2, y - 34, "ink", "left", bold=True)
    yield Label(request, (left + right) / 2, y - 16, "ink", size=11)
    yield from arrow((left, y - 6), (right, y - 6), "ink")
    yield from arrow((right, y + 6), (left, y + 6), "red")
    yield Label(shortened(response, 22), (left + right) / 2, y + 17, "red", size=11, bold=True)


def _peer(name: str, role: str, trouble: str, y: float) -> Iterator[Shape]:
    is_leader, left = role == "leader", PEER_X + RADIUS + 7
    yield Area(disc(PEER_X, y, RADIUS), "leader1" if is_leader else "term0" if trouble else "term1")
    yield Label(name, PEER_X, y, "paper" if is_leader else "on_term", size=14, bold=True)
    yield Label(role, left, y - 7 if trouble else y, "ink", "left", bold=is_leader)
    if trouble:
        yield Label(trouble, left, y + 7, "amber_text", "left", bold=True)


def _chip(fate: Fate, x: float, y: float) -> Iterator[Shape]:
    """Draws an order as the logs do: pale and dashed until it is committed. A replaced order is red."""
    box = rectangle(x - CHIP_WIDTH / 2, y - 12, x + CHIP_WIDTH / 2, y + 12)
    match fate:
        case Fate.MISSING:
            yield Label(fate.value, x, y, "quiet", size=11)
        case Fate.COMMITTED:
            yield Area(box, "term1")
            yield Label(fate.value, x, y, "on_term", bold=True)
        case Fate.STORED:
            yield Area(box, "term1", 0.3)
            yield Line([*box, box[0]], "leader1", 1.2, dashed=True)
            yield Label(fate.value, x, y, "ink")
        case Fate.REPLACED:
            yield Line([*box, box[0]], "red", 1.5)
            yield Label(fate.value, x, y, "red", bold=True)
