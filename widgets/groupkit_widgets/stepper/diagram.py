"""The space-time diagram of a ``Stepper`` as SVG, for its page and for a saved notebook.

Places along the axis are percentages, so the same SVG fits every width. Its only labels are the numbers of steps and
of terms, and each has a column of its own.
"""

from __future__ import annotations

import html
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Any, Final
from uuid import uuid4

from groupkit.experiments.explore.manual.position import Position
from groupkit.experiments.explore.models.model import Action
from groupkit.plain.text import valid_xml
from groupkit.timeline.pictures.colours import LIGHT, Theme, ink_on_term
from groupkit_widgets.stepper.signs import Signs, signs

TOP: Final = 6  # pixels above the first lane, for a crown
AXIS: Final = 14  # pixels below the last lane
FEW: Final = 16  # up to so many steps, each has its number and large signs
CROWN: Final = "M-1 0l-.1-.95.65.53.45-.73.45.73.65-.53-.1.95z"


def escape(text: str) -> str:
    """Text for SVG, which allows no control characters."""
    return html.escape("".join(one if one.isprintable() else " " for one in valid_xml(text)))


def term_class(term: int | None) -> str:
    """The CSS class with the colour of a term."""
    return "gk-c-plain" if term is None else f"gk-c-{term and (term - 1) % len(LIGHT.terms) + 1}"


def colours(theme: Theme, scope: str) -> str:
    """CSS that gives each class its ``color`` inside the selector ``scope``."""
    named: dict[Any, str] = dict(enumerate((theme.none, *theme.terms)))
    named |= {name: getattr(theme, name) for name in ("ink", "paper", "gold", "red", "accent")}
    named |= {"plain": theme.faint, "on": ink_on_term(1)}
    return "".join(f"{scope} .gk-c-{name}{{color:{colour}}}" for name, colour in named.items())


def token(peer: Signs, radius: float) -> str:
    """A peer as on the dashboard, around the point (0, 0)."""
    colour = term_class(peer.term or 0)
    corner = 2 if peer.role == "observer" else radius
    shape = f'rect x="{-radius}" y="{-radius}" width="{2 * radius}" height="{2 * radius}" rx="{corner}"'
    found = f'<{shape} class="{colour}" fill="currentColor"/>'
    edge = f'{shape} fill="none" stroke="currentColor"'
    if peer.role == "down":
        found += _cross(radius * 0.6)
    elif peer.role == "leader":
        place = f"translate(0 {-radius}) scale({radius * 0.65:.1f})"
        found += f'<{edge} class="gk-c-gold" stroke-width="2"/>'
        found += f'<path class="gk-c-gold gk-crown" fill="currentColor" transform="{place}" d="{CROWN}"/>'
    elif peer.role == "candidate":
        found += f'<{edge} class="gk-c-ink" stroke-width="1.2" stroke-dasharray="3 2"/>'
    if peer.term is not None:
        size = min(radius / 2 + 6, 2.7 * radius / len(str(peer.term)))
        look = f'class="gk-c-{"on" if peer.term else "ink"}" font-size="{size:.1f}" font-weight="600"'
        found += f'<text {look} fill="currentColor" text-anchor="middle" dy=".36em">{peer.term}</text>'
    return found


def _cross(size: float) -> str:
    path = f"M{-size} {-size}L{size} {size}M{size} {-size}L{-size} {size}"
    return f'<path class="gk-c-red" stroke="currentColor" stroke-width="2" stroke-linecap="round" d="{path}"/>'


@dataclass
class Arrow:
    """A message, with the steps in which it was sent, and in which it arrived or was lost."""

    delivery: Action
    sent: int
    ended: int | None = None
    lost: bool = False


def arrows(way: Sequence[Position]) -> list[Arrow]:
    """All messages of these steps."""
    found: list[Arrow] = []
    model, actions = way[-1].judge.space.model, way[-1].actions
    starts = [(0, start) for start in model.starts(actions) if not start.draws]
    for step, action in [*starts, *enumerate(actions, 1)]:
        if action.sender:
            delivery = action.event._replace(kind="deliver")
            arrow = next(one for one in found if one.ended is None and one.delivery == delivery)
            if action.kind == "repeat":
                found.append(replace(arrow, ended=step))
            else:
                arrow.ended, arrow.lost = step, action.kind == "lose"
        if action.kind not in ("lose", "stop"):
            sent = model.outcome(way[max(step - 1, 0)].own(action.peer), action).sent
            found += [Arrow(Action("deliver", to, number, action.peer), step) for to, number in sent]
        for arrow in found:
            if arrow.ended is None and arrow.delivery.peer in way[step].judge.space.down:
                arrow.ended, arrow.lost = step, True
    return found


class Diagram:
    """A lane for each peer, a column for each step, and messages as arrows."""

    def __init__(self, way: Sequence[Position]) -> None:
        self._way, self._last = way, len(way) - 1
        self._model = way[-1].judge.space.model
        peers = self._model.peers
        self._signs = {peer: [signs(position, peer) for position in way] for peer in peers}
        self._lane = 28 if len(peers) <= 3 else 19
        self._radius = 8 if self._last <= FEW and len(peers) <= 3 else 6
        self._columns = max(self._last, 7) + 1.5
        self._id = uuid4().hex[:8]  # ids are shared by all pictures of a page

    def as_data(self) -> dict[str, Any]:
        """What is inside the ``svg`` element, and in pixels its least width, its height, and the height of a lane."""
        height = TOP + self._lane * len(self._signs) + AXIS
        svg = "".join([*self._steps(height), *self._lanes(), *self._arrows(), *self._events()])
        width = round(self._columns * (16 if self._last <= FEW else 12))
        return {"svg": svg, "width": width, "height": height, "lane": self._lane}

    def _x(self, step: float) -> str:
        return f"{(step + 0.3) / self._columns:.3%}"

    def _y(self, peer: str) -> float:
        return TOP + self._lane * (self._model.peers.index(peer) + 0.5)

    def _at(self, step: float, y: float, shape: str) -> str:
        return f'<svg x="{self._x(step)}" y="{y}" style="overflow:visible" pointer-events="none">{shape}</svg>'

    def _line(self, start: tuple[float, float], end: tuple[float, float], look: str, title: str = "") -> str:
        ends = f'x1="{self._x(start[0])}" y1="{start[1]}" x2="{self._x(end[0])}" y2="{end[1]}"'
        return f'<line {ends} stroke="currentColor" {look}>{title and f"<title>{escape(title)}</title>"}</line>'

    def _steps(self, height: int) -> Iterator[str]:
        for step, position in enumerate(self._way[1:], 1):
            newest = step == self._last
            yield f'<g data-to="{step}" fill="currentColor"><title>Step {step}: {escape(position.sentence)}</title>'
            breaks = position.violation and not self._way[step - 1].violation
            look = f'class="gk-c-{"red" if breaks else "accent"}" fill-opacity="{0.12 if newest or breaks else 0}"'
            yield f'<rect x="{self._x(step - 0.5)}" width="{1 / self._columns:.3%}" height="{height}" rx="4" {look}/>'
            if newest or self._last <= FEW or (step % 5 == 0 and step < self._last - 1):
                look = f'class="gk-c-ink" opacity="{1 if newest else 0.65}" font-size="10" text-anchor="middle"'
                yield f'<text x="{self._x(step)}" y="{height - 3}" {look}>{step}</text>'
            yield "</g>"

    def _lanes(self) -> Iterator[str]:
        """A lane has the colour of its peer's term, and a gold edge while the peer leads."""
        for peer, states in self._signs.items():
            y = self._y(peer)
            yield self._line((0, y), (self._columns, y), 'class="gk-c-plain" opacity=".25"')
            for (role, term), same in groupby(enumerate(states), lambda one: (one[1].role, one[1].term)):
                steps = [step for step, _ in same]
                ends = (steps[0], y), (min(steps[-1] + 1, self._last + 0.5), y)
                if role == "leader":
                    yield self._line(*ends, 'class="gk-c-gold" stroke-width="6"')
                if role == "down":
                    yield self._line(*ends, 'class="gk-c-red" stroke-dasharray="2 4"')
                else:
                    yield self._line(*ends, f'class="{term_class(term or 0)}" stroke-width="3"')

    def _arrows(self) -> Iterator[str]:
        """A message on its way is a short dashed line towards its receiver. A lost one ends in a cross before it."""
        heads: dict[str, str] = {}
        for arrow in arrows(self._way):
            sender, receiver = arrow.delivery.sender, arrow.delivery.peer
            start, end, title = self._y(sender), self._y(receiver), self._model.sentence(arrow.delivery)
            colour = term_class(self._signs[sender][arrow.sent].term or None)
            short = end - (0.4 if end > start else -0.4) * self._lane
            if arrow.ended is None:
                look = f'class="{colour}" stroke-dasharray="3 3" opacity="{1 if arrow.sent == self._last else 0.55}"'
                yield self._line((arrow.sent, start), (arrow.sent + 0.8, short), look, f"{title} (on its way)")
            elif arrow.lost:
                yield self._line((arrow.sent, start), (arrow.ended, short), 'class="gk-c-red"', f"{title} (lost)")
                yield self._at(arrow.ended, short, _cross(3))
            else:
                gap = self._radius if self._changes(receiver, arrow.ended) else 2
                name = f"{colour}-{gap}-{self._id}"
                heads[name] = (
                    f'<marker id="{name}" markerUnits="userSpaceOnUse" markerWidth="7" markerHeight="6" orient="auto" '
                    f'refX="{7 + gap}" refY="3"><path class="{colour}" fill="currentColor" d="M0 0l7 3-7 3z"/></marker>'
                )
                look = f'class="{colour}" stroke-width="1.3" marker-end="url(#{name})"'
                yield self._line((arrow.sent, start), (arrow.ended, end), look, title)
        yield from heads.values()

    def _changes(self, peer: str, step: int) -> bool:
        old, new = self._signs[peer][step - 1 : step + 1]
        return (old.role, old.term) != (new.role, new.term)

    def _events(self) -> Iterator[str]:
        for step, action in enumerate(self._way[-1].actions, 1):
            if action.kind == "lose":
                continue
            if action.kind in ("restart", "stop") or self._way[step].error:
                shape = _cross(4.5)
            elif self._changes(action.peer, step):
                shape = token(self._signs[action.peer][step], self._radius)
            elif action.sender:
                shape = '<circle class="gk-c-ink" fill="currentColor" r="2.2"/>'
            else:
                shape = '<path class="gk-c-ink" fill="currentColor" d="M0-5l5 5-5 5-5-5z"/>'
            yield self._at(step, self._y(action.peer), shape)
