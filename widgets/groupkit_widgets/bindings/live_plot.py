"""``LivePlot``: a matplotlib picture that is drawn again when a value of the When API changes."""

from __future__ import annotations

import base64
import io
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import traitlets

from groupkit.arguments import require
from groupkit.runtime.notebook.interrupts import jupyter_shell
from groupkit_widgets import old_kernels
from groupkit_widgets.bindings.arguments import check_plain_function, checked_source
from groupkit_widgets.bindings.updater import Follower
from groupkit_widgets.bundles import bundle
from groupkit_widgets.saved import PICTURE, SavedWidget

if TYPE_CHECKING:
    from matplotlib.axes import Axes

SHARE = 1 / 7  # of the wall time, for all plots
UNSEEN = 2  # after so many pictures that no page has shown, a plot rests


class LivePlot(SavedWidget):
    """Calls ``draw(ax)`` with empty axes, now and whenever ``source`` changes, and shows the picture.

    ``source`` is a cluster, a group, or what ``bind`` takes; the plot ends as a binding does. ``figsize`` is in
    inches. ``png`` has the last picture, and ``error`` the text of an exception in the last drawing."""

    _esm = bundle("live_plot.min.js")
    _output: Any = traitlets.Dict().tag(sync=True)  # the picture, as an output of a notebook
    error = traitlets.Unicode().tag(sync=True)
    _png = b""
    _unseen = 0

    def __init__(self, source: Any, draw: Callable[[Axes], object], *, figsize: tuple[float, float] = (6, 2.8)) -> None:
        followed = checked_source(source, "LivePlot")
        check_plain_function(draw, "LivePlot takes a function of the axes, such as lambda ax: frame.plot(ax=ax)")
        require("matplotlib", "pandas")
        _render(lambda ax: None, figsize)  # refuses a wrong size; and to load fonts does not count as drawing
        super().__init__()
        self.on_msg(LivePlot._seen)
        Follower(self, "png", followed, lambda _: self._draw(draw, figsize), SHARE, self._wanted, self._drop_still)

    @property
    def png(self) -> bytes:
        """The last picture. A plot that rests draws it now."""
        if self._follower is not None and not self._wanted():
            self._follower.update()
        return self._png

    def redraw(self, *_: object) -> None:
        """Draw again though the cluster has not changed, as in ``slider.observe(plot.redraw, "value")``."""
        self._unseen = 0
        if self._follower is not None:
            self._follower.wake(force=True)

    @property
    def _follower(self) -> Follower | None:
        return Follower.active.get((self, "png"))

    def _seen(self, *_: object) -> None:
        """A page has the picture in view."""
        self._unseen = 0
        if self._follower is not None:
            self._follower.wake()

    def _wanted(self) -> bool:
        """Whether a page shows the plot, or could not say so."""
        return self._unseen < UNSEEN or jupyter_shell() is None or old_kernels.holds_messages()

    def _drop_still(self) -> None:
        self._output, self._drawn = {}, None

    def _draw(self, draw: Callable[[Axes], object], figsize: tuple[float, float]) -> None:
        self._unseen += 1
        self.send({"k": "seen?"})  # also if the picture stays the same
        try:
            self._png = _render(draw, figsize)
        except Exception as error:
            self.error = f"{type(error).__name__}: {error}"
            raise
        picture = base64.b64encode(self._png).decode()
        page = PICTURE.replace("svg+xml", "png").format(uid=self._uid, alt="A plot of the cluster", svg=picture)
        self.error, self._output = "", {"text/plain": repr(self), "text/html": page, "image/png": picture}
        self._update_still()

    def _as_output(self) -> dict[str, str]:
        return dict(self._output or {"text/plain": ""})

    def _repr_mimebundle_(self, **kwargs: Any) -> Any:
        data, metadata = super()._repr_mimebundle_(**kwargs)
        return {**data, **{kind: value for kind, value in self._output.items() if kind != "text/html"}}, metadata

    def _still(self) -> None:
        """There is no SVG."""

    def __repr__(self) -> str:
        return "<LivePlot>"


def _render(draw: Callable[[Axes], object], figsize: tuple[float, float]) -> bytes:
    """The picture as PNG. ``draw`` may use pyplot, or make a figure of its own; other figures stay as they are."""
    import matplotlib.pyplot as plt

    # This loads the backend, which may switch the interactive mode on; the end of ioff() would undo that.
    plt.draw_if_interactive()  # type: ignore[no-untyped-call]
    before, show = plt.get_fignums(), plt.show
    current = plt.gcf() if before else None
    try:
        with plt.ioff():
            figure, ax = plt.subplots(figsize=figsize)
            plt.show = lambda *_, **__: None
            draw(ax)
            own = [number for number in plt.get_fignums() if number not in before]
            if own and not ax.has_data():
                figure = plt.figure(own[-1])
            file = io.BytesIO()
            figure.savefig(file, format="png", bbox_inches="tight")
            return file.getvalue()
    finally:
        plt.show = show
        for number in set(plt.get_fignums()).difference(before):
            plt.close(number)
        if current is not None:
            plt.figure(current)
