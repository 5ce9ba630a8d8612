"""Helpers for any matplotlib axes: the theme that suits them, text without formulas, and a title on the left."""

from __future__ import annotations

from typing import Any

from matplotlib import rcParams
from matplotlib.axes import Axes
from matplotlib.colors import to_rgba
from matplotlib.text import Text

from groupkit.internal.colours import Theme, theme

WIDTH = 9.0  # inches, of a figure made here
TITLE_PADDING = 4.0  # points around a title


def literal(text: str) -> str:
    """Escapes dollar signs. matplotlib would take the text between two of them as a formula."""
    return text.replace("$", r"\$")


def theme_of(ax: Axes) -> Theme:
    """Returns the theme that suits the background of ``ax`` or of its figure; if both are transparent, the text."""
    opaque = [colour for colour in (ax.get_facecolor(), ax.figure.get_facecolor()) if to_rgba(colour)[3] >= 0.5]
    red, green, blue, _ = to_rgba(opaque[0] if opaque else rcParams["text.color"])
    is_dark = 0.2126 * red + 0.7152 * green + 0.0722 * blue < 0.5
    return theme(dark=is_dark if opaque else not is_dark)


def quiet_axes(ax: Axes, points: float = 0.75) -> None:
    """Leaves only the lower edge of the axes, and makes ticks and labels grey. ``points``: the width of that edge."""
    colours = theme_of(ax)
    ax.spines[["left", "right", "top"]].set_visible(False)
    ax.spines["bottom"].set(color=colours.rule, linewidth=points)
    ax.tick_params(color=colours.rule, labelcolor=colours.quiet)
    ax.tick_params(axis="y", length=0)
    ax.xaxis.label.set_color(colours.quiet)


def title_support(ax: Axes, height: float = 0.1) -> Axes:
    """Adds an empty inset above ``ax``, of ``height`` as a share of theirs. matplotlib puts titles above insets."""
    inset = ax.inset_axes((0, 1, 1, height))
    inset.xaxis.set_visible(False)  # in a style without ticks, such as seaborn's, the title would go above its numbers
    inset.set(in_layout=False, navigate=False, visible=False)
    return inset


def left_title(ax: Axes, text: str) -> None:
    """Adds a title on the left, over the axes. A later ``ax.set_title()`` goes above it."""
    height = float(ax.get_window_extent().height) / ax.figure.dpi * 72
    title_support(ax, TITLE_PADDING / max(1.0, height))
    title = ax.set_title(literal(text), loc="left", fontsize=10, fontweight="bold", verticalalignment="top")
    title.__class__ = _LeftTitle


class _LeftTitle(Text):
    """A title that hangs below its position. All titles of axes have one position, so the others stand above it."""

    def convert_yunits(self, y: Any) -> Any:
        """Moves this text down. matplotlib calls it to draw and to measure the text, but not to place other titles."""
        ax = self.axes
        if not isinstance(ax, Axes):
            return y
        return y - TITLE_PADDING * ax.figure.dpi / 72 / max(1.0, float(ax.get_window_extent().height))
