"""Live widgets for notebooks, such as ``Dashboard(cluster)``, ``TimelinePlot(cluster)``, ``bind`` and ``LivePlot``.

By itself, ipykernel does not deliver every move of a slider while a cell awaits, and it may run a callback on another
thread. So ``import groupkit`` adapts the kernel, for all widgets in it:

- Callbacks run on the thread of the cells. They wait while a cell computes, and run while it awaits.
- They do not display or close the matplotlib figures of that cell. The stop button ends both the callback and the cell.

For this, groupkit wraps the kernel's handling of widget messages, and adds callbacks to IPython's ``pre_run_cell`` and
``post_run_cell``. These give each cell a handler of SIGINT, which delays the stop button until the present event of the
simulation has ended. ipykernel 7.0 to 7.3, JupyterLite and other kernels are not adapted.

With ``GROUPKIT_ADAPT_KERNEL=0``, the import does none of this. The first cluster still adds the two callbacks. On
ipykernel 6, clicks then wait for the end of the cell. If a new version of Python or ipykernel breaks an adaptation, a
``CompatibilityWarning`` says what no longer works.

A saved notebook has a still picture of each widget, with about the newest 300 changes. The latest dashboard keeps what
was on the screen. Other widgets keep the end of their cell, or your last click in them.
"""

# Each widget has a part in Python, which runs in the kernel, and a part in JavaScript, which runs in the browser.
#
#   widget                      Python        JavaScript
#   Dashboard and its parts     dashboard/    dashboard.js, controls.js, forks.js and side_panel.js, here
#   TimelinePlot                dashboard/    dashboard.js and timeline_plot.js
#   Replay                      replay.py     replay.js
#   Stepper                     stepper/      stepper/stepper.js
#   LivePlot; bind (no script)  bindings/     bindings/live_plot.js
#
# The ring, the plots and the feed are drawn by groupkit/pictures/js/, as on the HTML page of a run. The widgets load
# their JavaScript from bundles/, so run ``dev.py bundle`` after a change.
#
# All widgets share saved.py and saved.js (the still picture in a saved notebook). old_kernels.py lets clicks through
# while a cell awaits. Start with dashboard/__init__.py, which explains how the kernel and a page communicate.

from typing import TYPE_CHECKING, Any

from groupkit.internal.wrong_names import advice, public_names
from groupkit_widgets.bindings.bind import bind
from groupkit_widgets.bindings.live_plot import LivePlot
from groupkit_widgets.dashboard.timeline_plot import TimelinePlot
from groupkit_widgets.dashboard.widgets import CommitPlot, Controls, Dashboard, Feed, Leadership, Logs, Topology
from groupkit_widgets.replay import Replay

if TYPE_CHECKING:
    from groupkit_widgets.stepper import Stepper

__all__ = [
    "Dashboard",
    "TimelinePlot",
    "Topology",
    "CommitPlot",
    "Leadership",
    "Logs",
    "Feed",
    "Controls",
    "Replay",
    "Stepper",
    "bind",
    "LivePlot",
]


if not TYPE_CHECKING:  # or a type checker would accept every misspelt name

    def __getattr__(name: str) -> Any:
        """Loads ``Stepper`` at its first use: it needs the search and its libraries, and a dashboard does not."""
        if name != "Stepper":
            raise AttributeError(f"groupkit_widgets has no {name!r}. {advice(name, __all__)}")
        from groupkit_widgets.stepper import Stepper

        return Stepper


def __dir__() -> list[str]:
    return public_names(globals())
