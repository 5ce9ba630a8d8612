"""The public live widgets: ``Dashboard``, and its parts as widgets of their own."""

from __future__ import annotations

from collections.abc import Iterable
from typing import ClassVar

from groupkit import Network
from groupkit_widgets.dashboard.live_widget import Live


class Topology(Live):
    """The ring of peers with their links and messages.

    A click kills or restarts a peer, and cuts or heals a link. A lasso around some peers separates them by a partition.
    """

    parts: ClassVar[tuple[str, ...]] = ("topology",)


class CommitPlot(Live):
    """The figure of ``timeline.plot()``, live: leaders, the committed index and faults. A click shows the cluster as it
    was at that time."""

    parts: ClassVar[tuple[str, ...]] = ("timeline",)


class Leadership(Live):
    """Who led when, and the faults. A click shows the cluster as it was at that time."""

    parts: ClassVar[tuple[str, ...]] = ("leadership",)


class Logs(Live):
    """The logs of all peers."""

    parts: ClassVar[tuple[str, ...]] = ("logs",)


class Feed(Live):
    """The events and their reasons, as sentences."""

    parts: ClassVar[tuple[str, ...]] = ("feed",)


class Controls(Live):
    """Pause, step and pace; write and heal; random faults and timings."""

    parts: ClassVar[tuple[str, ...]] = ("controls",)


PANELS = {  # name -> part
    "ring": "topology", "logs": "logs", "timeline": "timeline", "messages": "spacetime", "feed": "feed",
    "commits": "timeline", "leadership": "timeline",
}  # fmt: skip


class Dashboard(Live):
    """Watch a cluster and act on it: the ring of peers, and panels that a click opens.

    ``show`` names the panels that are open at first, besides the ring: ``Dashboard(cluster, show=("ring", "logs"))``.
    There are ``"logs"``, ``"timeline"`` (leaders, commits and faults; ``"commits"`` and ``"leadership"`` open it too),
    ``"messages"`` and ``"feed"``; a protocol of your own has those for which its class has attributes. Without
    ``show``, the browser opens those that were open last time.

    It updates by itself, also while a cell awaits. Each click calls the method of the cluster that does the same.

    Drag along the timeline to see an earlier moment. *Try another future* continues there in a fork, without the later
    faults. Clicks then act on the fork, until *Back to the original* closes it.
    """

    parts: ClassVar[tuple[str, ...]] = ("controls", "topology", "logs", "timeline", "spacetime", "feed")

    def __init__(self, cluster: Network, *, show: str | Iterable[str] | None = None) -> None:
        names = None if show is None else [show] if isinstance(show, str) else list(show)
        for name in names or ():
            if name not in PANELS:
                raise ValueError(f"show takes names of panels, {', '.join(map(repr, PANELS))}, not {name!r}")
        self._show = None if names is None else [PANELS[name] for name in names if name != "ring"]
        super().__init__(cluster)
