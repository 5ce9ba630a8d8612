"""Shared by all plots: argument checks, the axes of a run, background bands and labels."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from matplotlib.axes import Axes
from matplotlib.colors import to_rgb
from matplotlib.text import Text

from groupkit.timeline.pictures.colours import Theme, theme

if TYPE_CHECKING:
    pass

WIDTH = 9.0  # inches, of a figure made here
GAP = 4.0  # points around a title
HATCH_FAILED = ".."


def literal(text: str) -> str:
    """``text`` for matplotlib, which would take what stands between two dollar signs as a formula."""
    return text.replace("$", r"\$")


def theme_of(ax: Axes) -> Theme:
    """The theme that suits the background of ``ax``."""
    face: Any = ax.get_facecolor()
    if face[3] < 0.5:
        face = ax.figure.get_facecolor()
    red, green, blue = to_rgb(face)
    return theme(0.2126 * red + 0.7152 * green + 0.0722 * blue < 0.5)


def left_title(ax: Axes, text: str, above: float = 0) -> None:
    """A title on the left. One that the user sets later, ``ax.set_title()``, goes above it."""
    height = float(ax.get_window_extent().height) / ax.figure.dpi * 72
    ax.inset_axes((0, 1, 1, (above + GAP) / max(1.0, height))).set_axis_off()  # matplotlib puts titles above insets
    title = ax.set_title(literal(text), loc="left", fontsize=10, verticalalignment="top")
    title.__class__ = _LeftTitle


class _LeftTitle(Text):
    """Hangs below its position. matplotlib gives all titles of axes the same one, and the others stand on it."""

    def convert_yunits(self, y: Any) -> Any:
        """Used to draw and to measure this text, but not to place the others."""
        ax = self.axes
        if not isinstance(ax, Axes):
            return y
        return y - GAP * ax.figure.dpi / 72 / max(1.0, float(ax.get_window_extent().height))
