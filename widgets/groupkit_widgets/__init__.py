"""Live widgets for notebooks: ``Dashboard(cluster)``, its parts, ``Replay``, ``Stepper``, ``bind`` and ``LivePlot``."""

from groupkit_widgets.binding import bind
from groupkit_widgets.live import CommitPlot, Controls, Dashboard, Feed, Leadership, Logs, Topology
from groupkit_widgets.live_plot import LivePlot
from groupkit_widgets.replay import Replay
from groupkit_widgets.stepper import Stepper

__all__ = [
    "Dashboard",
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
