"""Helpers for any matplotlib ``Axes``: choosing a colour theme, escaping text, and adding a left-aligned title."""

from __future__ import annotations

from typing import Any

from matplotlib import rcParams
from matplotlib.axes import Axes
from matplotlib.colors import to_rgba
from matplotlib.text import Text

from groupkit.internal.colours import Theme, theme

WIDTH = 9.0  # the width of a new figure, in inches
TITLE_PADDING = 4.0  # points around a title


def literal(text: str) -> str:
    """Escapes dollar signs, because matplotlib renders the text between two of them as a formula."""
    return text.replace("$", r"\$")


def theme_of(ax: Axes) -> Theme:
    """Returns the light or dark theme, whichever suits the background of ``ax``.

    If the axes are transparent, the figure's background is used. If that is transparent too, the theme is inferred from
    matplotlib's default text colour.
    """
    opaque = [colour for colour in (ax.get_facecolor(), ax.figure.get_facecolor()) if to_rgba(colour)[3] >= 0.5]
    red, green, blue, _ = to_rgba(opaque[0] if opaque else rcParams["text.color"])
    is_dark = 0.2126 * red + 0.7152 * green + 0.0722 * blue < 0.5
    return theme(dark=is_dark if opaque else not is_dark)


def quiet_axes(ax: Axes, points: float = 0.75) -> None:
    """Hides all spines except the bottom one, whose width is ``points``, and makes the ticks and labels grey."""
    colours = theme_of(ax)
    ax.spines[["left", "right", "top"]].set_visible(False)
    ax.spines["bottom"].set(color=colours.rule, linewidth=points)
    ax.tick_params(color=colours.rule, labelcolor=colours.quiet)
    ax.tick_params(axis="y", length=0)
    ax.xaxis.label.set_color(colours.quiet)


def title_support(ax: Axes, height: float = 0.1) -> Axes:
    """Adds an invisible inset above ``ax`` to push its titles up, since matplotlib places titles above insets.

    ``height`` is a fraction of the height of ``ax``.
    """
    inset = ax.inset_axes((0, 1, 1, height))
    # Otherwise, in a style without ticks (such as seaborn's), the title would move above the inset's tick labels.
    inset.xaxis.set_visible(False)
    inset.set(in_layout=False, navigate=False, visible=False)
    return inset


def left_title(ax: Axes, text: str) -> None:
    """Adds a left-aligned title above the axes. A title added later with ``ax.set_title()`` appears above this one."""
    height = float(ax.get_window_extent().height) / ax.figure.dpi * 72
    title_support(ax, TITLE_PADDING / max(1.0, height))
    title = ax.set_title(literal(text), loc="left", fontsize=10, fontweight="bold", verticalalignment="top")
    title.__class__ = _LeftTitle


class _LeftTitle(Text):
    """A title that is drawn below its nominal position.

    All titles of an ``Axes`` share one vertical position, so lowering this title leaves the others above it.
    """

    def convert_yunits(self, y: Any) -> Any:
        """Shifts this text down. matplotlib calls this to draw and measure the text, but not to place other titles."""
        ax = self.axes
        if not isinstance(ax, Axes):
            return y
        return y - TITLE_PADDING * ax.figure.dpi / 72 / max(1.0, float(ax.get_window_extent().height))
