"""``TimelinePlot``: the live plot whose window and time are traits.

The traits are not synced, because some kernels lose synced traits while a cell awaits. They travel as messages, and the
kernel has the last word:

- A page sends the notice ``view`` with what the user has changed.
- The kernel sends a message ``view`` with all three traits: as the answer to that notice, and after any other change.
  Each full frame has them, too.

The page's side is ``groupkit/pictures/js/run/shared_view.js``.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, ClassVar

import traitlets

from groupkit_widgets.dashboard.live_widget import LiveWidget
from groupkit_widgets.dashboard.view_traits import TimeTrait, WindowTrait, time_as_json
from groupkit_widgets.dashboard.window_still import WindowStill
from groupkit_widgets.saved import LayoutArgument, layout_option

if TYPE_CHECKING:
    from groupkit import Group, Network, Timeline
    from groupkit_widgets.dashboard.pages import Page, Request
    from groupkit_widgets.dashboard.updates import FrameWriter

HALVES = ("leadership", "commits")
SETTLED = 0.4  # For so many seconds of wall time the traits must rest, before the still is drawn again.


class TimelinePlot(LiveWidget):
    """A live plot of a cluster: the role of each peer above the committed index, on one time axis.

    Drag across the plot to select a time range. ``window`` then holds the start and end of your selection in seconds,
    and ``timeline`` holds the data for that period::

        live_plot = TimelinePlot(cluster, layout={"height": "300px"})  # set the size with layout=
        live_plot.window = (5, 10)                                     # read or set the selection
        live_plot.timeline.committed(every=0.5)                        # the selection as a DataFrame
        live_plot.timeline.plot().figure.savefig("window.png")         # save it as an image

    The widget is not a matplotlib figure, so it has no ``savefig`` method. Use ``timeline.plot()`` as shown above, or
    click *Download PNG*.

    Click or drag on the time axis to see the state of the cluster at an earlier time. Clicking an outage does the same,
    and also zooms in on it. A ``Dashboard`` of the same cluster is rewound too, and can then *Explain* the outage.
    *Initial window* returns to the ``window`` that you passed, and a double click returns to the whole run and the
    present. The docstrings of ``Leadership`` and ``CommitPlot`` explain the symbols.

    Parameters
    ----------
    cluster : Cluster, Network or Group
        The cluster to show. A ``Network`` must have one group. A ``Group`` stands for its whole cluster.
    show : {"leadership", "commits"}, optional
        Shows only the rows of the peers, or only the curve. By default the plot has both.
    window : (float, float) or float, optional
        The virtual seconds on the axis. ``(17.5, 31)`` grows until its end has come, ``(40, None)`` reaches up to now,
        and ``10`` is the last ten seconds. By default it is the whole run.
    time : float, optional
        The virtual time to which the plot is rewound. By default it is the present.
    title : str, optional
        Plain text above the plot. It also names the file of *Download PNG*.
    layout : ipywidgets.Layout or dict, optional
        As for any widget. A height such as ``{"height": "300px"}`` scales the plot; the default is 460 pixels, also for
        a percentage. The widget grows if the plot cannot be that small.

    Notes
    -----
    ``window``, ``time`` and ``title`` are traits, so you can set them, ``observe`` them, and ``link`` them to another
    plot or to a slider. ``jslink`` does not work. Setting a trait never changes the run, and running a cell never
    changes a trait.

    To link a slider, use a float slider with a small step, such as ``FloatRangeSlider(max=20, step=0.001)``. The slider
    rounds the window to its step and writes the result back. Integer sliders and ``Play`` cannot hold ``inf``.

    Once you have rewound the plot by mouse or keyboard, rewinding the dashboard also sets ``time``, until you run a
    cell. Setting ``time`` from Python does not move the dashboard. During the replay of *Explain*, the plot's handle
    moves, but ``time`` does not change.

    After a click on the plot, ``+`` and ``-`` zoom, Shift with an arrow key moves the window, and ``0`` resets it. The
    arrow keys alone move ``time``, and End returns to the present.

    Above a window that has ended, the heading summarises the window, and its second line gives the cause or the state
    at ``time``. Any other window also has the health line, which describes the present, or ``time`` if that is set.

    After about 60 faults and elections, the whole run appears as a summary. A click or a drag in it sets the window.
    The plot marks only the newest 100 outages, and says so in an older window. ``timeline`` has all of them.
    """

    parts: ClassVar[tuple[str, ...]] = ("plot",)

    window = WindowTrait(
        help="The shown seconds, ``(start, end)``. The end ``inf`` is now; with it, a negative start counts from now."
    )
    time = TimeTrait(help="The virtual time to which the plot is rewound, or ``inf`` for the present.")
    title = traitlets.Unicode(help="Plain text above the plot.")

    _is_taking_view = False  # The notice ``view`` of a page is being handled. Its answer will have all changes.
    _next_still: asyncio.TimerHandle | None = None

    def __init__(
        self,
        cluster: Network | Group,
        *,
        show: str | Iterable[str] | None = None,
        window: tuple[float | None, float | None] | float | None = None,
        time: float | None = None,
        title: str = "",
        layout: LayoutArgument = None,
    ) -> None:
        # A wrong value is refused before the widget is opened.
        self._show = _halves_in(show)
        self.window, self.time, self.title = window, time, title
        self._initial_window = self.window
        self._window_still = WindowStill(self._show)
        super().__init__(cluster, **layout_option(layout))

    @property
    def timeline(self) -> Timeline:
        """The part of the run in ``window``, as ``cluster.timeline.between(*plot.window)`` gives it.

        It does not grow with the run, and it does not depend on ``time``.
        """
        cluster = self._network_ref()
        if cluster is None:
            raise LookupError("the cluster of this plot is gone: keep it in a variable, and make the plot again")
        return cluster.timeline.between(*self.window)

    def close(self) -> None:
        """Removes the widget from all pages."""
        super().close()
        self._keep_alive = None

    def _let_go(self) -> None:
        super()._let_go()
        self._window_still.forget()

    def _keep_final_state(self, writer: FrameWriter, cluster: Network) -> None:
        """Keeps a cluster that has ended for as long as a page shows it: the user can still select a window."""
        super()._keep_final_state(writer, cluster)
        self._keep_alive = cluster

    def _admit(self, page_id: str) -> Page:
        self._keep_alive = self._network_ref()  # Also if it has ended.
        return super()._admit(page_id)

    # -- the traits, to and from the pages -----------------------------------------------------------------------

    def _view_as_json(self) -> dict[str, object]:
        return {"window": list(map(time_as_json, self.window)), "time": time_as_json(self.time), "title": self.title}

    def _widget_meta(self, peer_count: int) -> dict[str, object]:
        return {**super()._widget_meta(peer_count), "initial_window": list(map(time_as_json, self._initial_window))}

    def notify_change(self, change: Any) -> None:
        """Sends a change to the pages, and then calls the observers.

        This is not an observer itself, because ``unobserve_all`` would then disconnect the plot from its pages.
        """
        if change["name"] in ("window", "time", "title") and self.comm is not None:
            self._view_changed()
        super().notify_change(change)

    def _view_changed(self) -> None:
        if not self._is_taking_view:
            self.send({"k": "view", "view": self._view_as_json()})
        self._update_still_when_settled()

    def _take_view(self, request: Request) -> None:
        """Sets the traits that the user has changed on a page. The answer has what the observers have made of them."""
        problem = ""
        self._is_taking_view = True
        try:
            for name in ("window", "time"):
                try:
                    if name in request:
                        setattr(self, name, request[name])
                except Exception as error:  # It comes from an observer, and there is no cell to show it.
                    problem = f"An observer of {name} raised {type(error).__name__}: {error}"
        finally:  # The page waits for the answer, also if the stop button has ended an observer.
            self._is_taking_view = False
            self._reply(request, {"k": "view", "view": self._view_as_json(), "problem": problem})

    # -- the still -----------------------------------------------------------------------------------------------

    def _update_still_when_settled(self) -> None:
        """Draws the still once the traits rest. A slider changes them many times a second."""
        if self._next_still is not None:
            self._next_still.cancel()
        with suppress(RuntimeError):  # This thread has no event loop. The end of the next cell draws the still.
            self._next_still = asyncio.get_running_loop().call_later(SETTLED, self._show_view_in_still)

    def _show_view_in_still(self) -> None:
        self._clicked(on_group=True)
        self._update_still()

    def _still(self) -> tuple[str, str] | None:
        cluster = self._network_ref()
        return None if cluster is None else self._window_still.draw(cluster, self.window, self.time, self.title)


def _halves_in(show: str | Iterable[str] | None) -> list[str]:
    """Returns the halves of the plot that ``show`` names, from the top."""
    if show is None:
        return list(HALVES)

    names = list(show) if isinstance(show, Iterable) and not isinstance(show, str) else [show]
    if not names or any(name not in HALVES for name in names):
        raise ValueError(f"show takes 'leadership' or 'commits', or None for both, not {show!r}")
    return [half for half in HALVES if half in names]
