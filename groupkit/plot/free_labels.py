"""``FreeLabels``: adds text labels to a plot without letting them overlap."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.transforms import Bbox

from groupkit.plot.axes import literal

Point = tuple[float, float]


class FreeLabels:
    """Places labels in ``ax``. Create it after drawing everything else, since titles and legends change the layout."""

    def __init__(self, ax: Axes) -> None:
        self._ax = ax
        figure: Any = ax.figure
        if layout := figure.figure.get_layout_engine():  # ``ax.figure`` may be a subfigure
            layout.execute(figure.figure)
        self._taken = [text.get_window_extent() for text in ax.texts]

    def avoid(self, artist: Artist) -> None:
        """Keeps further labels out of the bounding box of ``artist``."""
        self._taken.append(artist.get_window_extent())

    def write(self, text: str, points: Sequence[Point], offsets: Sequence[Point], **style: Any) -> bool:
        """Writes ``text`` at the first free position. Returns False if there is none.

        The candidate positions are all combinations of ``points`` (in data coordinates) and ``offsets`` (in typographic
        points). The text is right-aligned if the offset is to the left, and left-aligned otherwise.
        """
        label = self._ax.annotate(
            literal(text), (0, 0), (0, 0), textcoords="offset points", va="center", zorder=6, in_layout=False, **style
        )
        label.set_annotation_clip(False)  # a clipped annotation cannot be measured
        width, height = label.get_window_extent().size
        pixels_per_point = self._ax.figure.dpi / 72
        for right, up in offsets:
            for point in points:
                x, y = self._ax.transData.transform(point)
                left = x + right * pixels_per_point - (width if right < 0 else 0)
                box = Bbox.from_bounds(left, y + up * pixels_per_point - height / 2, width, height).padded(1)
                is_inside = self._ax.bbox.x0 <= box.x0 and box.x1 <= self._ax.figure.bbox.x1
                if is_inside and not any(box.overlaps(other) for other in self._taken):
                    label.xy, label.xyann = point, (right, up)
                    label.set(horizontalalignment="right" if right < 0 else "left", annotation_clip=None)
                    self._taken.append(box)
                    return True
        label.remove()
        return False
