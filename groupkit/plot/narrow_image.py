"""Renders a second, narrower image of a figure, for a notebook whose cells share the window with a dashboard.

Beside the dashboard, the browser would shrink a figure of the default size to less than two thirds, which makes its
text hard to read. The cell's output therefore contains both images, and the dashboard's ``narrow_cells.css`` shows the
one that fits. The narrow image is drawn from a copy, so the user's figure and the files that it saves do not change.
"""

from __future__ import annotations

import copy
import sys
import warnings
import weakref
from typing import Any, Final

from matplotlib.figure import Figure

from groupkit.internal.kernel_requests import current_request, is_batch_run
from groupkit.pictures.heading import height_of
from groupkit.plot.margins import runs_in

NARROW_SHARE: Final = 0.65  # of the default width. This is about 520 pixels, and a cell beside the dashboard has 500.
NARROW_PANE_SHARE: Final = 0.6  # A pane shrinks more than its figure, because the margins keep their size.

_default_widths: weakref.WeakKeyDictionary[Figure, float] = weakref.WeakKeyDictionary()


def allow_narrow_image(figure: Figure) -> None:
    """Marks a new figure of the default size, whose labels also fit if it is drawn narrower."""
    _default_widths[figure] = figure.get_figwidth()


def wants_narrow_image(figure: Figure, shell: Any) -> bool:
    """Whether the figure is marked and has not been resized, and a dashboard may be open."""
    return figure.get_figwidth() == _default_widths.get(figure) and _may_have_dashboard(shell)


def narrow_image(figure: Figure, shell: Any) -> Any:
    """Returns what IPython's PNG formatter produces for a narrow copy of ``figure``.

    Returns None if no narrow image is wanted, or if the copy cannot be drawn properly.
    """
    if not wants_narrow_image(figure, shell):
        return None
    try:
        with warnings.catch_warnings(action="error", category=UserWarning):  # for example, if the layout collapses
            narrow = narrow_copy(figure)
            return shell.display_formatter.formatters["image/png"].lookup(narrow)(narrow)
    except Exception:  # Users can attach anything to a figure, including objects that cannot be copied.
        return None


def narrow_copy(figure: Figure) -> Figure:
    """Returns a narrow copy of a figure that has been drawn. The copy is taller if its headings need more lines."""
    narrow = _copy_without_pyplot(figure)
    extra_inches: dict[bool, float] = {}  # for the main pane, and for the row of close-ups
    for run in runs_in(narrow.axes):
        wide = run.sized(run.room.box)
        run.pane = run.pane._replace(wide_width=wide.width)
        heading = run.pane.heading(wide.width * NARROW_PANE_SHARE, wide.height, wide.font)
        extra = (height_of(heading) - height_of(wide.heading([wide.pane]))) * wide.pixel
        extra_inches[run.pane.is_closeup] = max(extra, extra_inches.get(run.pane.is_closeup, 0.0))

    width, height = figure.get_size_inches()
    narrow.set_size_inches(width * NARROW_SHARE, height + sum(extra_inches.values()))
    return narrow


def _may_have_dashboard(shell: Any) -> bool:
    """Whether the widgets are in use, and the cell is run by a person rather than by a tool such as nbconvert."""
    return "groupkit_widgets" in sys.modules and not is_batch_run(current_request(shell))


def _copy_without_pyplot(figure: Figure) -> Figure:
    """Copies a figure. While it has a manager, matplotlib would add the copy to pyplot, which would display it too."""
    manager, figure.canvas.manager = figure.canvas.manager, None
    try:
        return copy.deepcopy(figure)
    finally:
        figure.canvas.manager = manager
