"""Draws the static image of a ``Stepper`` for a saved notebook: any violation, the diagram, and the list of steps."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from groupkit.experiments.explore.manual.effects import effects
from groupkit.experiments.explore.manual.position import Board, Position
from groupkit.internal.colours import DARK, LIGHT
from groupkit.internal.wording import counted
from groupkit_widgets.stepper.diagram import TOP, Diagram, colours, escape
from groupkit_widgets.stepper.view import QUICK_SEARCH

WIDTH: Final = 640  # In pixels, like the next four constants.
MARGIN: Final = 12
FONT_SIZE: Final = 12
LINE_HEIGHT: Final = 17
INDENT: Final = 32  # The indentation of a step's text, which leaves space for its number.
QUIET: Final = 'class="gk-c-ink" opacity=".7"'
RED: Final = 'class="gk-c-red"'
# Maps groups of characters to their width, as a multiple of ``FONT_SIZE``.
LETTER_WIDTHS: Final = {" ijl'.,:;": 0.4, "frt()[]-_": 0.5, "abcdeghknopqsuvxyz0123456789": 0.72}
OTHER_WIDTH: Final = 1.25  # The width of any other character.


def picture(board: Board, way: Sequence[Position]) -> str:
    """Returns the steps of ``way`` as SVG."""
    canvas, now = _Canvas(), way[-1]
    title = f"{board.model.name} after {counted(len(way) - 1, 'step')}"
    canvas.write(title, 'font-weight="600"')
    if board.subject.rules and board.subject.rules.off():
        canvas.write(f"rules off: {', '.join(board.subject.rules.off())}", QUIET)
    if violation := now.violation or board.why_goal_unreachable(now, QUICK_SEARCH):
        canvas.write(f"Violation: {board.titled(violation)}", f'{RED} font-weight="600"')
    canvas.draw(Diagram(way), board.model.peers)
    for step, position in enumerate(way[1:], 1):
        canvas.bottom += 4
        canvas.put(f"{step}.", INDENT - 6, canvas.bottom + FONT_SIZE, 'text-anchor="end"')
        canvas.write(position.sentence.replace(" -> ", " → ", 1), "", INDENT)
        for kind, text in effects(way[: step + 1]):
            if kind not in ("message", "timer"):  # A message or timer that matters appears as a later step.
                canvas.write(text, RED if kind in ("error", "refusal", "lost") else QUIET, INDENT + 12)
    height = canvas.bottom + MARGIN
    css = f"{colours(LIGHT, '.gk-steps')}@media (prefers-color-scheme:dark){{{colours(DARK, '.gk-steps')}}}"
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="gk-steps" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" '
        f'height="{height}" role="img" font-family="sans-serif" font-size="{FONT_SIZE}" fill="currentColor">'
        f'<title>{escape(title)}</title><style>{css}</style><rect class="gk-c-paper" width="100%" height="100%"/>'
        f'<g class="gk-c-ink" transform="translate({MARGIN})">{"".join(canvas.parts)}</g></svg>'
    )


class _Canvas:
    """Collects the elements of an SVG from top to bottom. ``bottom`` is the height used so far."""

    def __init__(self) -> None:
        self.parts: list[str] = []
        self.bottom = MARGIN

    def put(self, text: str, x: float, y: float, style: str) -> None:
        """Adds one line of text at this point."""
        self.parts.append(f'<text x="{x}" y="{y}" {style}>{escape(text)}</text>')

    def write(self, text: str, style: str, indent: int = 0) -> None:
        """Appends text at the bottom, wrapped to fit the width of the image."""
        for paragraph in text.splitlines():
            for line in _wrapped(paragraph, WIDTH - 2 * MARGIN - indent):
                self.put(line, indent, self.bottom + FONT_SIZE, style)
                self.bottom += LINE_HEIGHT

    def draw(self, diagram: Diagram, peers: Sequence[str]) -> None:
        """Appends a diagram at the bottom, with the names of its peers. It is scaled down if it is too wide."""
        data, left = diagram.as_data(), round(max(map(_width, peers))) + 8
        width = max(data["width"], WIDTH - 2 * MARGIN - left)
        scale = (WIDTH - 2 * MARGIN) / (left + width)
        self.parts.append(f'<g transform="translate(0 {self.bottom + 8}) scale({scale:.3f})">')
        for lane, peer in enumerate(peers):
            self.put(peer, 0, TOP + data["lane"] * (lane + 0.5) + 4, 'font-weight="600"')
        self.parts.append(f'<svg x="{left}" width="{width}" height="{data["height"]}">{data["svg"]}</svg></g>')
        self.bottom += round(data["height"] * scale) + 16


def _width(text: str) -> float:
    """Estimates the width of ``text`` in pixels, for wrapping it, which SVG cannot do itself.

    The actual font is not known, so the estimate assumes a wide, bold one.
    """
    return FONT_SIZE * sum(map(_letter_width, text))


def _letter_width(letter: str) -> float:
    return next((width for letters, width in LETTER_WIDTHS.items() if letter in letters), OTHER_WIDTH)


def _wrapped(text: str, room: float) -> Iterator[str]:
    """Wraps text into lines that are at most ``room`` pixels wide. A word may be broken after 32 characters."""
    line = ""
    for word in re.findall(r"\s?\S{1,32}", text):
        if _width(line + word) > room:
            yield line
            line, word = "", word.lstrip()
        line += word
    yield line
