"""Draws logs in the style of figures 7 and 8 of the Raft paper, with a row per peer and a panel per point in time."""

from __future__ import annotations

import io
import math
from base64 import b64encode
from collections.abc import Collection, Mapping, Sequence
from html import escape
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.internal.arguments import require
from groupkit.internal.colours import term_colour
from groupkit.plain.text import valid_xml
from groupkit.situation.terms import GAP, Log

if TYPE_CHECKING:
    from matplotlib.axes import Axes

CELL_INCHES: Final = 0.3  # the size of one log entry (a *cell*), which is the unit of both axes
MAX_ROW_CELLS: Final = 32  # the width in cells at which the panels wrap to a new row
LETTER_WIDTH: Final = 0.3  # the width of a letter, in cells


class Panel(NamedTuple):
    """The logs of all peers at one point in time."""

    title: str
    logs: Mapping[str, Log | None]
    leader: str | None = None
    down: Collection[str] = ()
    committed: Mapping[str, int] = {}  # the entries up to this index have a thick border
    notes: Mapping[str, str] = {}  # shown to the right of each log
    gone: Collection[str] = ()  # the peers that never come back; one that is only ``down`` may restart
    first: int = 1  # the index of the first entry of each log

    def state(self, name: str) -> str:
        """Returns "leads", "is gone", "is down" or ""."""
        if name == self.leader:
            return "leads"
        if name in self.gone:
            return "is gone"
        return "is down" if name in self.down else ""

    def label(self, name: str) -> str:
        """Returns the label that is shown to the left of a peer's log."""
        return f"{name} {self.state(name)}".removesuffix(" ")


def draw(panels: Sequence[Panel], ax: Axes | None = None, *, new_figure: Any = None) -> Axes:
    """Draws the panels on ``ax``, or in a new figure that is sized to fit them.

    ``new_figure`` is the function that creates the figure. It defaults to ``pyplot.figure``.
    """
    require("matplotlib")
    # All widths and heights are in cells.
    labels = LETTER_WIDTH * max(len(panel.label(name)) for panel in panels for name in panel.logs) + 0.5
    notes = LETTER_WIDTH * max([0, *[len(note) for panel in panels for note in panel.notes.values()]])
    columns = max(1, *[len(log or ()) for panel in panels for log in panel.logs.values()])
    width = max(labels + columns + notes, LETTER_WIDTH * max(len(panel.title) for panel in panels)) + 0.8
    height = len(panels[0].logs) + 2.2
    in_row = min(len(panels), max(1, int(MAX_ROW_CELLS / width)))
    size = width * in_row, height * math.ceil(len(panels) / in_row)
    if ax is None:
        if new_figure is None:
            from matplotlib.pyplot import figure as new_figure
        ax = new_figure(figsize=(size[0] * CELL_INCHES, size[1] * CELL_INCHES)).add_axes((0, 0, 1, 1))
    ax.set(xlim=(0, size[0]), ylim=(size[1], 0), aspect="equal")
    ax.set_axis_off()
    box = ax.get_window_extent()
    # The font size is 9 points if a cell has its usual size, and scales with the size of ``ax``.
    font = 9 * min(box.width / size[0], box.height / size[1]) / ax.figure.dpi / CELL_INCHES
    for position, panel in enumerate(panels):
        row, column = divmod(position, in_row)
        _draw_panel(ax, panel, column * width, labels, row * height, columns, font)
    return ax


def _draw_panel(ax: Axes, panel: Panel, left: float, labels: float, top: float, columns: int, font: float) -> None:
    from matplotlib.collections import PatchCollection
    from matplotlib.patches import Rectangle

    from groupkit.plot.axes import literal, theme_of

    theme, zero, boxes = theme_of(ax), left + labels - 0.5, []  # ``zero`` is the x of the centre of index 0

    def write(x: float, y: float, text: object, colour: str = theme.ink, ha: str = "center", **style: Any) -> None:
        style.setdefault("fontsize", font)
        ax.text(x, y, literal(str(text)), color=colour, ha=ha, va="center_baseline", **style)

    write(left + 0.2, top + 0.5, panel.title, ha="left", weight="bold")
    skipped = panel.first - 1
    small = font * min(1, 3 / len(str(skipped + columns)))  # so that long indexes do not touch
    for index in range(1, columns + 1):
        write(zero + index, top + 1.3, skipped + index, alpha=0.6, fontsize=small)
    for row, (name, log) in enumerate(panel.logs.items()):
        y, colour = top + 2.2 + row, theme.quiet if name in panel.down or name in panel.gone else theme.ink
        write(zero + 0.3, y, panel.label(name), colour, "right", weight="bold" if name == panel.leader else "normal")
        write(zero + columns + 0.7, y, panel.notes.get(name, ""), ha="left", alpha=0.7)
        if log is None:
            write(zero + 1, y, "?")
        for index, term in enumerate(log or (), 1):
            if term == GAP:
                continue
            border = 2.0 if skipped + index <= panel.committed.get(name, 0) else 0.6
            style: dict[str, Any] = {"facecolor": term_colour(term, theme.dark), "edgecolor": theme.ink}
            boxes.append(Rectangle((zero + index - 0.44, y - 0.39), 0.88, 0.78, linewidth=border, **style))
            write(zero + index, y, term, theme.on_term)
    ax.add_collection(PatchCollection(boxes, match_original=True))


def image(panels: Sequence[Panel], description: str) -> str:
    """Returns the panels as an HTML image, or "" if matplotlib is not installed."""
    if find_spec("matplotlib") is None:
        return ""
    from matplotlib.figure import Figure

    figure: Any = draw(panels, new_figure=Figure).figure
    file = io.BytesIO()
    figure.savefig(file, format="svg", metadata={"Date": None})
    data = b64encode(valid_xml(file.getvalue().decode()).encode()).decode()
    return f'<img alt="{escape(description)}" src="data:image/svg+xml;base64,{data}">'
