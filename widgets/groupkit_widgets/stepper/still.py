"""The picture of a ``Stepper`` in a saved notebook: the violation, the diagram, and each step with what it did."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from groupkit.experiments.explore.manual.effects import effects
from groupkit.experiments.explore.manual.position import Board, Position
from groupkit.timeline.pictures.colours import DARK, LIGHT
from groupkit.timeline.sentences import counted
from groupkit_widgets.stepper.diagram import TOP, Diagram, colours, escape
from groupkit_widgets.stepper.view import QUICK

WIDTH: Final = 640  # pixels, as are the following
MARGIN: Final = 12
SIZE: Final = 12  # of the font
LINE: Final = 17
INDENT: Final = 32  # of steps, behind their numbers
QUIET: Final = 'class="gk-c-ink" opacity=".7"'
RED: Final = 'class="gk-c-red"'
WIDTHS: Final = {" ijl'.,:;": 0.4, "frt()[]-_": 0.5, "abcdeghknopqsuvxyz0123456789": 0.72}  # in units of SIZE


def picture(board: Board, way: Sequence[Position]) -> str:
    """The steps of ``way`` as SVG."""
    page, now = _Page(), way[-1]
    title = f"{board.model.name} after {counted(len(now.actions), 'step')}"
    page.write(title, 'font-weight="600"')
    if board.subject.rules and board.subject.rules.off():
        page.write(f"rules off: {', '.join(board.subject.rules.off())}", QUIET)
    if violation := now.violation or board.stuck(now, QUICK):
        page.write(f"Violation: {board.titled(violation)}", f'{RED} font-weight="600"')
    page.draw(Diagram(way), board.model.peers)
    for step, position in enumerate(way[1:], 1):
        page.bottom += 4
        page.put(f"{step}.", INDENT - 6, page.bottom + SIZE, 'text-anchor="end"')
        page.write(position.sentence.replace(" -> ", " → ", 1), "", INDENT)
        for kind, text in effects(way[: step + 1]):
            if kind not in ("message", "timer"):  # those that matter are later steps
                page.write(text, RED if kind in ("error", "refusal", "lost") else QUIET, INDENT + 12)
    height = page.bottom + MARGIN
    style = f"{colours(LIGHT, '.gk-steps')}@media (prefers-color-scheme:dark){{{colours(DARK, '.gk-steps')}}}"
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="gk-steps" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" '
        f'height="{height}" role="img" font-family="sans-serif" font-size="{SIZE}" fill="currentColor">'
        f'<title>{escape(title)}</title><style>{style}</style><rect class="gk-c-paper" width="100%" height="100%"/>'
        f'<g class="gk-c-ink" transform="translate({MARGIN})">{"".join(page.parts)}</g></svg>'
    )


class _Page:
    """Parts of an SVG, from the top down to ``bottom``."""

    def __init__(self) -> None:
        self.parts: list[str] = []
        self.bottom = MARGIN

    def put(self, text: str, x: float, y: float, look: str) -> None:
        self.parts.append(f'<text x="{x}" y="{y}" {look}>{escape(text)}</text>')

    def write(self, text: str, look: str, indent: int = 0) -> None:
        for paragraph in text.splitlines():
            for line in _wrapped(paragraph, WIDTH - 2 * MARGIN - indent):
                self.put(line, indent, self.bottom + SIZE, look)
                self.bottom += LINE

    def draw(self, diagram: Diagram, peers: Sequence[str]) -> None:
        """A diagram of many steps is drawn smaller."""
        data, left = diagram.as_data(), round(max(map(_width, peers))) + 8
        width = max(data["width"], WIDTH - 2 * MARGIN - left)
        scale = (WIDTH - 2 * MARGIN) / (left + width)
        self.parts.append(f'<g transform="translate(0 {self.bottom + 8}) scale({scale:.3f})">')
        for place, peer in enumerate(peers):
            self.put(peer, 0, TOP + data["lane"] * (place + 0.5) + 4, 'font-weight="600"')
        self.parts.append(f'<svg x="{left}" width="{width}" height="{data["height"]}">{data["svg"]}</svg></g>')
        self.bottom += round(data["height"] * scale) + 16


def _width(text: str) -> float:
    """The pixels that are enough in a wide, bold font: SVG cannot wrap text, and the reader's font is not known."""
    return SIZE * sum(next((width for letters, width in WIDTHS.items() if one in letters), 1.25) for one in text)


def _wrapped(text: str, room: float) -> Iterator[str]:
    line = ""
    for word in re.findall(r"\s?\S{1,32}", text):
        if _width(line + word) > room:
            yield line
            line, word = "", word.lstrip()
        line += word
    yield line
