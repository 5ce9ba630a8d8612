"""Live widgets for notebooks: ``Dashboard(cluster)``, its parts, ``Replay``, ``Stepper``, ``bind`` and ``LivePlot``."""

from typing import TYPE_CHECKING, Any

from groupkit_widgets.bindings.bind import bind
from groupkit_widgets.bindings.live_plot import LivePlot
from groupkit_widgets.dashboard.widgets import CommitPlot, Controls, Dashboard, Feed, Leadership, Logs, Topology
from groupkit_widgets.replay import Replay

if TYPE_CHECKING:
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


if not TYPE_CHECKING:  # or a type checker would accept every misspelt name

    def __getattr__(name: str) -> Any:
        """``Stepper`` is loaded at its first use: it needs the search and its libraries, and a dashboard does not."""
        if name != "Stepper":
            raise AttributeError(f"groupkit_widgets has no {name!r}; it has {', '.join(__all__)}")
        from groupkit_widgets.stepper import Stepper

        return Stepper


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
