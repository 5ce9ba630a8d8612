"""Draws the space-time diagram of a ``Stepper`` as SVG, for both the live widget and a saved notebook.

In a ``Stepper``, the user runs a protocol by hand, and each *step* is one action, such as delivering a message. ``way``
is the path so far, with a ``Position`` (the state of all peers and messages) for each step: ``way[0]`` is the initial
position, and ``way[n]`` is the position after step n. Messages that were lost before ``way[0]`` are not drawn.

Each peer has a horizontal *lane*, and each step has its own column. The only labels are step numbers and term numbers.
Horizontal coordinates are percentages, so the same SVG fits any width.

Shapes have a CSS class such as ``gk-c-red`` instead of a colour. ``colours`` defines these classes for each theme.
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
from groupkit.internal.colours import LIGHT, Theme, colour_of_leader, ink_on_term
from groupkit.plain.text import valid_xml
from groupkit_widgets.stepper.symbols import PeerSigns, signs

TOP: Final = 6  # The space above the first lane, in pixels, which is needed for a leader's crown.
AXIS: Final = 14  # The space below the last lane, in pixels.
FEW_STEPS: Final = 16  # With up to this many steps, every step is numbered, and there is space for larger symbols.
CROWN: Final = "M-1 0l-.1-.95.65.53.45-.73.45.73.65-.53-.1.95z"


def escape(text: str) -> str:
    """Escapes text for SVG, and replaces control characters, which SVG does not allow."""
    return html.escape("".join(char if char.isprintable() else " " for char in valid_xml(text)))


def term_class(term: int | None) -> str:
    """Returns the CSS class for the colour of a term. The colours repeat in a cycle, and term 0 has its own."""
    if term is None:
        return "gk-c-plain"
    return f"gk-c-{(term - 1) % len(LIGHT.terms) + 1 if term else 0}"


def colours(theme: Theme, scope: str) -> str:
    """Returns the CSS that sets the ``color`` of each class within the selector ``scope``."""
    named: dict[Any, str] = dict(enumerate((theme.none, *theme.terms)))
    named |= {name: getattr(theme, name) for name in ("ink", "paper", "amber", "red", "accent")}
    named |= {f"leader{number}": colour for number, colour in enumerate(theme.deep, 1)}
    named |= {"plain": theme.faint, "on": ink_on_term(1)}
    return "".join(f"{scope} .gk-c-{name}{{color:{colour}}}" for name, colour in named.items())


def token(peer: PeerSigns, radius: float) -> str:
    """Returns a peer's *token*, the symbol that represents it on the dashboard, as SVG centred on (0, 0)."""
    leads = peer.role == "leader"
    colour = f"gk-c-{colour_of_leader(peer.term)}" if leads else term_class(peer.term or 0)
    corner = 2 if peer.role == "observer" else radius
    shape = f'rect x="{-radius}" y="{-radius}" width="{2 * radius}" height="{2 * radius}" rx="{corner}"'
    svg = f'<{shape} class="{colour}" fill="currentColor"/>'
    edge = f'{shape} fill="none" stroke="currentColor"'
    if peer.role == "down":
        svg += _cross(radius * 0.6)
    elif leads:
        transform = f"translate(0 {-radius}) scale({radius * 0.65:.1f})"
        svg += f'<path class="{colour} gk-crown" fill="currentColor" transform="{transform}" d="{CROWN}"/>'
    elif peer.role == "candidate":
        svg += f'<{edge} class="gk-c-ink" stroke-width="1.2" stroke-dasharray="3 2"/>'
    if peer.term is not None:
        size = min(radius / 2 + 6, 2.7 * radius / len(str(peer.term)))
        ink = "paper" if leads else "on" if peer.term else "ink"
        style = f'class="gk-c-{ink}" font-size="{size:.1f}" font-weight="600"'
        svg += f'<text {style} fill="currentColor" text-anchor="middle" dy=".36em">{peer.term}</text>'
    return svg


def _cross(size: float) -> str:
    path = f"M{-size} {-size}L{size} {size}M{size} {-size}L{-size} {size}"
    return f'<path class="gk-c-amber" stroke="currentColor" stroke-width="2" stroke-linecap="round" d="{path}"/>'


@dataclass
class Arrow:
    """A message, with the step in which it was sent and the step in which it was delivered or lost."""

    delivery: Action  # The action that delivers the message.
    sent: int
    ended: int | None = None  # None while the message is in flight.
    lost: bool = False


def arrows(way: Sequence[Position]) -> list[Arrow]:
    """Returns an arrow for each message sent in these steps, plus one for each duplicate delivery."""
    messages: list[Arrow] = []
    model, actions = way[-1].judge.space.model, way[-1].actions
    # A *start* is the first handler that a peer runs. It normally runs in step 0. If it makes random choices
    # (``draws``), the user picks their outcome in a separate step, so the start is one of the ``actions`` instead.
    starts = [(0, start) for start in model.starts(actions) if not start.draws]
    # ``actions`` begins with the actions that led to ``way[0]``, which get step numbers of 0 or less. These only lose
    # messages and run no handler, so ``way[step - 1]`` below is not evaluated for them.
    first_step = 1 - len(way[0].actions)
    for step, action in [*starts, *enumerate(actions, first_step)]:
        if action.sender:  # The action delivers, duplicates or loses a message.
            delivery = action.event._replace(kind="deliver")
            arrow = next(arrow for arrow in messages if arrow.ended is None and arrow.delivery == delivery)
            if action.kind == "repeat":
                messages.append(replace(arrow, ended=step))
            else:
                arrow.ended, arrow.lost = step, action.kind == "lose"
        if action.kind not in ("lose", "stop"):  # A handler runs, and may send messages.
            # -1 is a placeholder: for a start, ``outcome`` ignores the state.
            state_before = -1 if action.kind == "start" else way[step - 1].local_state(action.peer)
            sent = model.outcome(state_before, action).sent
            messages += [Arrow(Action("deliver", to, number, action.peer), step) for to, number in sent]
        for arrow in messages:  # Messages to a peer that is down are lost.
            if arrow.ended is None and arrow.delivery.peer in way[max(step, 0)].judge.space.down:
                arrow.ended, arrow.lost = step, True
    # Omit messages that ended before ``way[0]``. If no actions led to ``way[0]``, keep those that ended in step 0.
    return [arrow for arrow in messages if arrow.ended is None or arrow.ended > 0 or not way[0].actions]


class Diagram:
    """A space-time diagram with a lane for each peer, a column for each step, and an arrow for each message."""

    def __init__(self, way: Sequence[Position]) -> None:
        self._way, self._last_step = way, len(way) - 1
        self._model = way[-1].judge.space.model
        peers = self._model.peers
        self._signs = {peer: [signs(position, peer) for position in way] for peer in peers}
        self._lane_height = 28 if len(peers) <= 3 else 19
        self._radius = 8 if self._last_step <= FEW_STEPS and len(peers) <= 3 else 6
        self._columns = max(self._last_step, 7) + 1.5
        self._id = uuid4().hex[:8]  # SVG ids must be unique across all images on a web page.

    def as_data(self) -> dict[str, Any]:
        """Returns the markup for the inside of the ``svg`` element, along with its dimensions in pixels.

        ``width`` is the minimum width, ``height`` is the total height, and ``lane`` is the height of one lane.
        """
        height = TOP + self._lane_height * len(self._signs) + AXIS
        svg = "".join([*self._steps(height), *self._lanes(), *self._arrows(), *self._events()])
        width = round(self._columns * (16 if self._last_step <= FEW_STEPS else 12))
        return {"svg": svg, "width": width, "height": height, "lane": self._lane_height}

    def _x(self, step: float) -> str:
        return f"{(step + 0.3) / self._columns:.3%}"

    def _y(self, peer: str) -> float:
        return TOP + self._lane_height * (self._model.peers.index(peer) + 0.5)

    def _at(self, step: float, y: float, shape: str) -> str:
        """Returns ``shape``, translated from (0, 0) to the column of ``step`` and the height ``y``."""
        return f'<svg x="{self._x(step)}" y="{y}" style="overflow:visible" pointer-events="none">{shape}</svg>'

    def _line(self, start: tuple[float, float], end: tuple[float, float], style: str, title: str = "") -> str:
        """Returns a line between two points (step, y). ``title`` is its tooltip."""
        (start_step, start_y), (end_step, end_y) = start, end
        ends = f'x1="{self._x(start_step)}" y1="{start_y}" x2="{self._x(end_step)}" y2="{end_y}"'
        tooltip = f"<title>{escape(title)}</title>" if title else ""
        return f'<line {ends} stroke="currentColor" {style}>{tooltip}</line>'

    def _steps(self, height: int) -> Iterator[str]:
        """Yields a column for each step. The newest step and the first violation are shaded."""
        for step, position in enumerate(self._way[1:], 1):
            is_newest = step == self._last_step
            yield f'<g data-to="{step}" fill="currentColor"><title>Step {step}: {escape(position.sentence)}</title>'
            violates = position.violation and not self._way[step - 1].violation
            opacity = 0.12 if is_newest or violates else 0
            style = f'class="gk-c-{"red" if violates else "accent"}" fill-opacity="{opacity}"'
            yield f'<rect x="{self._x(step - 0.5)}" width="{1 / self._columns:.3%}" height="{height}" rx="4" {style}/>'
            if is_newest or self._last_step <= FEW_STEPS or (step % 5 == 0 and step < self._last_step - 1):
                style = f'class="gk-c-ink" opacity="{1 if is_newest else 0.65}" font-size="10" text-anchor="middle"'
                yield f'<text x="{self._x(step)}" y="{height - 3}" {style}>{step}</text>'
            yield "</g>"

    def _lanes(self) -> Iterator[str]:
        """Yields the lanes, each in the colour of its peer's term. A leader's lane is wider and in full colour."""
        for peer, states in self._signs.items():
            y = self._y(peer)
            yield self._line((0, y), (self._columns, y), 'class="gk-c-plain" opacity=".25"')
            roles_and_terms = [(state.role, state.term) for state in states]
            for (role, term), period in groupby(range(len(states)), roles_and_terms.__getitem__):
                steps = list(period)
                ends = (steps[0], y), (min(steps[-1] + 1, self._last_step + 0.5), y)
                if role == "leader":
                    yield self._line(*ends, f'class="gk-c-{colour_of_leader(term)}" stroke-width="6"')
                elif role == "down":
                    yield self._line(*ends, 'class="gk-c-plain" stroke-dasharray="2 4"')
                else:
                    yield self._line(*ends, f'class="{term_class(term or 0)}" stroke-width="3"')

    def _arrows(self) -> Iterator[str]:
        """Yields the arrows for the messages, followed by the definitions of their arrowheads.

        A message in flight is a short dashed line that points towards its receiver. A lost message ends in a cross just
        short of the receiver's lane.
        """
        heads: dict[str, str] = {}
        for arrow in arrows(self._way):
            sender, receiver = arrow.delivery.sender, arrow.delivery.peer
            start, end, title = self._y(sender), self._y(receiver), self._model.sentence(arrow.delivery)
            colour = term_class(self._signs[sender][arrow.sent].term or None)
            before_end = end - (0.4 if end > start else -0.4) * self._lane_height
            if arrow.ended is None:
                opacity = 1 if arrow.sent == self._last_step else 0.55
                style = f'class="{colour}" stroke-dasharray="3 3" opacity="{opacity}"'
                yield self._line((arrow.sent, start), (arrow.sent + 0.8, before_end), style, f"{title} (on its way)")
            elif arrow.lost:
                yield self._line(
                    (arrow.sent, start), (arrow.ended, before_end), 'class="gk-c-amber"', f"{title} (lost)"
                )
                yield self._at(arrow.ended, before_end, _cross(3))
            else:
                gap = self._radius if self._token_changes(receiver, arrow.ended) else 2
                name = f"{colour}-{gap}-{self._id}"
                heads[name] = (
                    f'<marker id="{name}" markerUnits="userSpaceOnUse" markerWidth="7" markerHeight="6" orient="auto" '
                    f'refX="{7 + gap}" refY="3"><path class="{colour}" fill="currentColor" d="M0 0l7 3-7 3z"/></marker>'
                )
                style = f'class="{colour}" stroke-width="1.3" marker-end="url(#{name})"'
                yield self._line((arrow.sent, start), (arrow.ended, end), style, title)
        yield from heads.values()

    def _token_changes(self, peer: str, step: int) -> bool:
        """Whether this step changes the role or the term of the peer."""
        old, new = self._signs[peer][step - 1 : step + 1]
        return (old.role, old.term) != (new.role, new.term)

    def _events(self) -> Iterator[str]:
        """Yields a symbol for each step other than a message loss, on the lane of the peer concerned.

        The symbol is a cross for a crash or an error, the peer's token if its role or term changes, a dot for any other
        delivery, and a diamond for anything else, such as a timer.
        """
        for step, action in enumerate(self._way[-1].actions[len(self._way[0].actions) :], 1):
            if action.kind == "lose":
                continue
            if action.kind in ("restart", "stop") or self._way[step].error:
                shape = _cross(4.5)
            elif self._token_changes(action.peer, step):
                shape = token(self._signs[action.peer][step], self._radius)
            elif action.sender:
                shape = '<circle class="gk-c-ink" fill="currentColor" r="2.2"/>'
            else:
                shape = '<path class="gk-c-ink" fill="currentColor" d="M0-5l5 5-5 5-5-5z"/>'
            yield self._at(step, self._y(action.peer), shape)
