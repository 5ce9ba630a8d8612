"""Draws the ticket office of lesson 12 as a hall of 30 seats on each peer.

The drawing uses only what every office has. A peer's ``sold`` says which seats are filled in its hall, and the
responses that the customers have received say whose they are.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from ipywidgets import HTML

from groupkit import Cluster, Violation
from groupkit.pictures.shapes import Area, Label, Line, Shape, rectangle
from groupkit_lessons.base import display, folded, listed
from groupkit_lessons.picture import WIDTH, Picture, shortened
from groupkit_widgets import bind, exports

SEATS: Final = range(1, 31)
SEATS_PER_ROW: Final = 6
SEAT_WIDTH: Final = 25  # in pixels, like the other lengths; this includes the gap to the next seat
SEAT_HEIGHT: Final = 19
TOP: Final = 20
NOTES_TOP: Final = TOP + 5 * SEAT_HEIGHT + 11
LINE_HEIGHT: Final = 16

Buyers = Mapping[int, Sequence[tuple[Any, ...]]]  # for each seat, the different orders that have received it


class Hall(NamedTuple):
    """One peer's copy of the office."""

    peer: str
    sold: object
    is_down: bool
    differs: bool

    def has_sold(self, seat: int) -> bool:
        return isinstance(self.sold, int) and seat <= self.sold

    @property
    def title(self) -> str:
        state = ", down" if self.is_down else ", differs" if self.differs else ""
        return f"{self.peer}: {shortened(repr(self.sold), 6)} sold{state}"


def show_halls(cluster: Cluster, *, is_folded: bool) -> None:
    """Displays the halls, and redraws them as the cluster runs. A batch run and a folded picture are static."""
    output: dict[str, Any] = {**halls_picture(cluster).output()}
    if is_folded:
        output = {**folded(output)}
    elif not exports.in_document_cell():
        image = bind(HTML(), cluster, lambda _: halls_picture(cluster).html)
        output["application/vnd.jupyter.widget-view+json"] = image.get_view_spec()
    display(output, raw=True)


def halls_picture(cluster: Cluster) -> Picture:
    """Draws each peer's hall, and below the halls a line for each kind of problem."""
    halls, buyers = _halls(cluster), _buyers(cluster)
    names = sorted({str(orders[0][0]) for orders in buyers.values()})
    colours = {name: f"term{1 + number % 5}" for number, name in enumerate(names)}
    shapes: list[Shape] = []
    for position, hall in enumerate(halls):
        left = 1 + position * (WIDTH + 6) / 3
        colour = "red" if hall.differs else "amber_text" if hall.is_down else "ink"
        shapes.append(Label(hall.title, left, 9, colour, "left", size=13, bold=True))
        for seat in SEATS:
            row, column = divmod(seat - 1, SEATS_PER_ROW)
            shapes += _seat(hall, seat, buyers, colours, left + column * SEAT_WIDTH, TOP + row * SEAT_HEIGHT)
        if hall.differs:
            frame = rectangle(left - 1, TOP - 2, left + SEATS_PER_ROW * SEAT_WIDTH - 1, TOP + 5 * SEAT_HEIGHT)
            shapes.append(Line([*frame, frame[0]], "red", 2))
    notes = [*_notes(cluster, halls, buyers)]
    for line, (note, colour) in enumerate(notes):
        shapes.append(Label(shortened(note, 76), 1, NOTES_TOP + line * LINE_HEIGHT, colour, "left"))
    text = " ".join([f"{'; '.join(hall.title for hall in halls)}.", *(note for note, _ in notes)])
    return Picture(shapes, NOTES_TOP + len(notes) * LINE_HEIGHT - 6, text)


def _halls(cluster: Cluster) -> list[Hall]:
    """Once groupkit has found different states, a peer differs if no other with the same commands has its state."""
    nodes = {peer.id: peer.node for peer in cluster}
    has_violation = any(found.property == "Machines Equal" for found in cluster.violations)
    halls = []
    for peer in cluster:
        node = nodes[peer.id]
        others = [other for other in nodes.values() if other is not node and other.committed == node.committed]
        differs = has_violation and bool(others) and all(vars(other.machine) != vars(node.machine) for other in others)
        halls.append(Hall(peer.id, getattr(node.machine, "sold", None), not peer.alive, differs))
    return halls


def _buyers(cluster: Cluster) -> Buyers:
    buyers: dict[int, list[tuple[Any, ...]]] = {}
    for operation in cluster.history():
        order, seat = operation.input, operation.output
        if isinstance(order, tuple) and order and isinstance(seat, int) and order not in buyers.get(seat, []):
            buyers.setdefault(int(seat), []).append(tuple(order))
    return buyers


def _seat(hall: Hall, seat: int, buyers: Buyers, colours: Mapping[str, str], x: float, y: float) -> Iterator[Shape]:
    box = rectangle(x, y, x + SEAT_WIDTH - 2, y + SEAT_HEIGHT - 2)
    middle = x + SEAT_WIDTH / 2 - 1, y + SEAT_HEIGHT / 2 - 1
    orders, opacity = buyers.get(seat, []), 0.4 if hall.is_down else 1.0
    if len(orders) > 1:
        yield Area(box, "red", opacity)
        yield Label(f"{len(orders)}×", *middle, "paper", size=11, bold=True)
    elif not hall.has_sold(seat):
        yield Area(box, "idle", 0.15)
        yield Label(str(seat), *middle, "quiet", size=10)
    elif orders:
        name = str(orders[0][0])
        yield Area(box, colours[name], opacity)
        yield Label(name[:3], *middle, "on_term", size=10)
    else:
        yield Area(box, "amber", opacity)
        yield Label("?", *middle, "on_term", size=11, bold=True)


def _notes(cluster: Cluster, halls: Sequence[Hall], buyers: Buyers) -> Iterator[tuple[str, str]]:
    """Yields a sentence and its colour for the first example of each kind of problem."""
    if shared := [seat for seat, orders in buyers.items() if len(orders) > 1]:
        yield f"Seat {shared[0]} is sold to {listed(buyers[shared[0]])}.", "red"
    if missing := [seat for seat in buyers if seat not in SEATS]:
        yield f"{buyers[missing[0]][0]} has got seat {missing[0]}, which does not exist.", "red"
    seats_per_order = Counter(repr(order) for orders in buyers.values() for order in orders)
    if repeated := [order for order, count in seats_per_order.items() if count > 1]:
        seats = [seat for seat, orders in buyers.items() if repeated[0] in map(repr, orders)]
        yield f"The one order {repeated[0]} has got the seats {listed(seats)}.", "red"
    if any(hall.has_sold(seat) and seat not in buyers for hall in halls for seat in SEATS):
        yield "?: this seat is sold, but no customer has been told.", "amber_text"
    if found := next((found for found in cluster.violations if found.property == "Machines Equal"), None):
        yield _difference(cluster, found), "red"


def _difference(cluster: Cluster, violation: Violation) -> str:
    """Names the attributes in which the two peers of a violation differ now."""
    ours, theirs = (vars(cluster[peer].node.machine) for peer in violation.peers)
    names = [name for name in ours | theirs if ours.get(name) != theirs.get(name)]
    where = f" in {listed(f'self.{name}' for name in names)}" if names else ""
    return f"After the same orders, {listed(violation.peers)} differ{where}."
