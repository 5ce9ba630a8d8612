"""Adds a hidden legend to the plots in ``over_time.py``.

These plots label their lanes directly, so they need no legend. One is created anyway, because user code may try to move
or remove it.
"""

from __future__ import annotations

from collections.abc import Mapping

from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.legend import Legend
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.text import Text

from groupkit.pictures.figure.layout import BAND_OPACITY


def add_hidden_legend(ax: Axes, colours: Mapping[str, str], *, font_size: float, has_line: bool) -> None:
    """Adds a hidden legend to ``ax``, unless it already has a legend. ``font_size`` is in points."""
    if ax.get_legend() is not None:
        return

    entries: list[Artist] = []
    if has_line:
        entries.append(Line2D([], [], label="committed", color=colours["ink"]))
    entries += [
        Patch(label="leads", facecolor=colours["leader1"], alpha=1.0),
        Patch(label="has no majority", facecolor=colours["leader1"], alpha=0.35),
        Patch(label="outage", facecolor=colours["band"], alpha=BAND_OPACITY),
        Patch(label="fault", facecolor=colours["amber"], alpha=1.0),
    ]

    legend = ax.legend(handles=entries, loc="upper left", fontsize=font_size)
    legend.set_visible(False)
    legend.__class__ = HiddenLegend  # ``ax.legend`` has no way to create an instance of a subclass.


class HiddenLegend(Legend):
    """A legend that reports no entries while it is hidden, so that pandas does not copy them into its own legend."""

    @property
    def legend_handles(self) -> list[Artist | None]:  # type: ignore[override]
        """The symbols of the entries. This property shadows the instance attribute that ``Legend`` sets."""
        if not self.get_visible():
            return []
        return list(vars(self)["legend_handles"])

    def get_texts(self) -> list[Text]:
        """Returns the texts of the entries."""
        if not self.get_visible():
            return []
        return super().get_texts()
