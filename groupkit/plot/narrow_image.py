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

NARROW_SHARE: Final = 0.65  # of the default width. This is about 520 pixels, and a cell beside the dashboard has 500.

_default_widths: weakref.WeakKeyDictionary[Figure, float] = weakref.WeakKeyDictionary()


def allow_narrow_image(figure: Figure) -> None:
    """Marks a new figure of the default size, whose labels also fit if it is drawn narrower."""
    _default_widths[figure] = figure.get_figwidth()


def narrow_image(figure: Figure, shell: Any) -> Any:
    """Returns what IPython's PNG formatter produces for a narrow copy of ``figure``.

    Returns None if the figure is not marked or has been resized, if no dashboard can be open, or if the copy cannot be
    drawn properly.
    """
    width = figure.get_figwidth()
    if width != _default_widths.get(figure) or not _may_have_dashboard(shell):
        return None
    try:
        with warnings.catch_warnings(action="error", category=UserWarning):  # for example, if the layout collapses
            narrow = _copy_without_pyplot(figure)
            narrow.set_figwidth(width * NARROW_SHARE)
            return shell.display_formatter.formatters["image/png"].lookup(narrow)(narrow)
    except Exception:  # Users can attach anything to a figure, including objects that cannot be copied.
        return None


def _may_have_dashboard(shell: Any) -> bool:
    """Whether the widgets are in use, and the cell is run by a person rather than by a tool such as nbconvert."""
    request = getattr(shell, "get_parent", dict[str, Any])() or {}
    return "groupkit_widgets" in sys.modules and (request.get("content") or {}).get("allow_stdin") is not False


def _copy_without_pyplot(figure: Figure) -> Figure:
    """Copies a figure. While it has a manager, matplotlib would add the copy to pyplot, which would display it too."""
    manager, figure.canvas.manager = figure.canvas.manager, None
    try:
        return copy.deepcopy(figure)
    finally:
        figure.canvas.manager = manager
