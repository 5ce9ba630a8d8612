"""The live widgets: ``Dashboard`` and its parts.

Kernel and page exchange custom messages, never synced traits: traits get lost while a cell awaits. Everything that
touches the cluster runs on the cluster's event loop, because the front end may deliver a click on any thread.
"""

from __future__ import annotations

import asyncio
import json
import math
import time
import weakref
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

import traitlets

from groupkit import Network
from groupkit.cluster.network import run_of
from groupkit.runtime.notebook.interrupts import jupyter_shell
from groupkit.timeline.sentences import counted
from groupkit_widgets import old_kernels
from groupkit_widgets.bundles import bundle
from groupkit_widgets.dashboard import actions, answers, past, still
from groupkit_widgets.dashboard.actions import OF_THE_CLOCK, Actions
from groupkit_widgets.dashboard.forks import ShownFork
from groupkit_widgets.dashboard.menu_pauses import MenuPauses, pauses_of
from groupkit_widgets.dashboard.saved_moment import FollowingWidget
from groupkit_widgets.dashboard.updates import FrameWriter

if TYPE_CHECKING:
    from groupkit.timeline.pictures.json_data import Frame

FRAME = 0.05  # seconds of wall time between two messages with news: 20 a second
IDLE = 0.1  # seconds between two messages that only tell the time
SHARE = 12  # a message that took 1 ms to make is followed by a break of 12 ms, so that large groups stay usable
LONGEST_BREAK = 0.75  # seconds: one slow message, such as the first after a night, must not freeze the picture
BREATH = 0.01  # seconds between two pieces of the past
cpu_time = getattr(time, "thread_time", time.perf_counter)  # a browser has no clock for threads
UNREAD = 240  # messages that a page may leave unread before it counts as closed

Answer = dict[str, Any]
QUERIES: dict[str, Callable[[Network, Answer], Answer]] = {  # what a page asks for without changing anything
    "message": lambda network, asked: {"k": "message", **answers.message(network, int(asked["number"]))},
    "mail": lambda network, asked: past.messages_around(network, float(asked["time"])),
    "ballots": lambda network, asked: past.ballots_around(
        network, float(asked["time"]), list(map(str, asked["peers"]))
    ),
    "recipe": lambda network, _: {"k": "cell", "text": answers.recipe(network)},
}
PAUSES: dict[str, Callable[[MenuPauses, tuple[str, str]], None]] = {  # for the menu of a message
    "hold": MenuPauses.hold,
    "holding": MenuPauses.renew,
    "release": MenuPauses.release,
}


class Page:
    """One page in a browser that shows a widget."""

    __slots__ = ("read", "saves", "shown")

    def __init__(self, read: int) -> None:
        self.read = read  # the number of the last message that it confirmed
        self.shown = False
        self.saves = False  # it writes the picture for the saved notebook


class Live(FollowingWidget):
    """A widget that follows a cluster until the cluster ends. Subclasses name their ``parts``.

    After *Try another future*, its pages show a fork and act on that. The saved picture stays that of the cluster."""

    _esm = bundle("dashboard.min.js")
    _css = bundle("dashboard.min.css")

    _parts = traitlets.List(traitlets.Unicode()).tag(sync=True)  # these three never change
    _show: Any = traitlets.List(traitlets.Unicode(), allow_none=True, default_value=None).tag(sync=True)
    _channel = traitlets.Bool().tag(sync=True)  # whether pages send to the BroadcastChannel named _uid

    # Defaults for ``close()`` of a widget whose constructor has raised.
    _handle: asyncio.TimerHandle | None = None
    _network: Network | None = None
    _writer: FrameWriter | None = None
    _fork: ShownFork | None = None

    def __init__(self, cluster: Network) -> None:
        if not isinstance(cluster, Network):
            raise TypeError(f"{type(self).__name__} takes a Cluster (or a Network with one group), not {cluster!r}")
        self._network = cluster  # keeps the cluster alive while a page shows this widget
        self._cluster = {"id": id(cluster), "name": _name_of(cluster)}  # for the heading of the side panel
        self._own_actions = Actions()
        self._writer = self._writer_for(cluster)
        self._forks = 0  # how many it has made
        self._pages: dict[str, Page] = {}
        self._sequence = 0
        self._sent_at = -math.inf
        self._last: Frame | None = None  # the last state of a cluster that has ended
        super().__init__(cluster, _parts=list(self.parts), _channel=old_kernels.needs_channel())
        self.on_msg(_receive)
        old_kernels.connect(self, self._uid, _receive)

    # -- the cluster, or a fork of it ----------------------------------------------------------------------------

    @property
    def _shown_network(self) -> Network | None:
        return self._network_ref() if self._fork is None else self._fork.cluster

    @property
    def _actions(self) -> Actions:
        return self._own_actions if self._fork is None else self._fork.actions

    def _writer_for(self, network: Network) -> FrameWriter:
        parts = self.parts
        return FrameWriter(network, says="feed" in parts, messages="topology" in parts, writing=self._actions.writing)

    def _try_another_future(self, time: float) -> None:
        original = self._network_ref()
        if original is None or run_of(original).pump.closed:
            raise LookupError("this cluster has ended: call fork(cluster.timeline, at) in a cell")
        fork = ShownFork(original, self._fork, time)
        self._forks += 1
        self._show_fork(fork)
        run_of(original).world.before_end[self._back_to_original] = None

    def _back_to_original(self) -> None:
        if self._fork is not None:
            self._show_fork(None)

    def _show_fork(self, fork: ShownFork | None) -> None:
        """Show ``fork`` from now on; None: the cluster itself."""
        self._leave_shown()
        self._fork = fork
        if (network := self._shown_network) is not None:
            self._writer = self._writer_for(network)
            self._send_full()

    def _leave_shown(self) -> None:
        """Its menus pause the shown network no longer. A fork is closed."""
        if (network := self._shown_network) is not None:
            pauses_of(network).release_widget(self._uid)
        if self._fork is not None:
            self._fork.close()
            self._fork = None
            if (original := self._network_ref()) is not None:
                run_of(original).world.before_end.pop(self._back_to_original, None)

    # -- from the page -------------------------------------------------------------------------------------------

    def _receive(self, asked: dict[str, Any]) -> None:
        """Handle a message from a page. Runs on the cluster's event loop."""
        if self.comm is None:
            return
        name = str(asked.get("do", ""))
        if name in ("open", "show", "hide", "close", "ack", "save"):
            getattr(self, f"_{name}_page")(asked)
            return
        network, back = self._shown_network, {"id": asked.get("id"), "page": asked.get("page", "")}
        line = ""
        try:
            if network is None:
                raise LookupError("this cluster is gone: run the cell that makes it again")
            if name in QUERIES:
                self.send({**QUERIES[name](network, asked), **back})
                return
            if name == "past":
                self._send_past(past.past_rows(network, float(asked["time"]), float(asked["until"])), back)
                return
            if name == "script":
                script = "\n".join(self._actions.lines) if self._fork is None else self._fork.as_cell()
                self.send({"k": "cell", "text": script, **back})
                return
            if name in PAUSES:
                PAUSES[name](pauses_of(network), (self._uid, str(back["page"])))
            elif name == "fork":
                self._try_another_future(float(asked["time"]))
            elif name == "original":
                self._back_to_original()
            else:
                line = self._actions.do(network, asked)
                if self._fork is None:
                    self._clicked(network, acted=name not in OF_THE_CLOCK)
        except Exception as error:
            self.send({"k": "error", "text": f"{type(error).__name__}: {error}", **back})
        else:
            self.send({"k": "done", "line": line, **back})
            self._cancel_tick()  # show the effect at once, not with the next regular message
            self._tick_later()

    def _open_page(self, asked: dict[str, Any]) -> None:
        self._page(asked)
        self._send_full()

    def _show_page(self, asked: dict[str, Any]) -> None:
        self._page(asked).shown = True
        if asked.get("n", -1) not in (-1, self._sequence):
            self._send_full()
        self._tick_later()

    def _hide_page(self, asked: dict[str, Any]) -> None:
        self._page(asked).shown = False

    def _close_page(self, asked: dict[str, Any]) -> None:
        page, network = str(asked.get("page", "")), self._shown_network
        self._pages.pop(page, None)
        if network is not None:
            pauses_of(network).release((self._uid, page))
        if not self._pages:
            self._back_to_original()
            self._network = None

    def _save_page(self, asked: dict[str, Any]) -> None:
        self._page(asked).saves = True
        if self._drawn is None:  # it stands in a box, and no cell has shown it by itself
            self._follow_cells()
            self._update_still()

    def _ack_page(self, asked: dict[str, Any]) -> None:
        counted_as_closed = asked.get("page", "") not in self._pages
        page = self._page(asked)
        page.read = max(page.read, int(asked.get("n", 0)))
        if counted_as_closed:
            page.shown = True
            self._send_full()
            self._tick_later()

    def _page(self, asked: dict[str, Any]) -> Page:
        if self._writer is not None:
            self._network = self._network_ref()
        return self._pages.setdefault(str(asked.get("page", "")), Page(self._sequence))

    # -- to the pages --------------------------------------------------------------------------------------------

    def _send_full(self) -> None:
        network = self._shown_network
        if network is not None and self._writer is not None:
            self._send_frame(self._writer.full(network))
        elif self._last is not None:
            self._send_frame(self._last)

    def _send_frame(self, frame: Frame) -> None:
        self._sequence += 1
        frame["n"] = self._sequence
        if "meta" in frame:
            frame["meta"]["cluster"] = self._cluster
            frame["script"] = list(self._actions.lines)
            if self._fork is not None:
                frame.update(fork=self._forks, original=self._fork.original_index)
            if self._writer is not None:
                frame["meta"].update(
                    writes=frame["meta"]["machine"] in actions.MACHINES, note=old_kernels.kernel_note()
                )
        if self._writer is not None:
            self._writer.sent(frame)
        self._sent_at = time.monotonic()
        self.send(frame)

    def send(self, content: Any, buffers: Any = None) -> None:
        """Send a message to the pages, as plain JSON: marimo would show a ``PeerId`` as an object."""
        super().send(json.loads(json.dumps(content)), buffers)

    def _send_past(self, pieces: Iterator[dict[str, Any]], back: dict[str, Any]) -> None:
        """Send one piece now and the others later, so that the cluster can run in between."""
        piece = next(pieces, None)
        if piece is not None and self.comm is not None:
            self.send({**piece, **back})
            asyncio.get_running_loop().call_later(BREATH, self._send_past, pieces, back)

    @property
    def _watched(self) -> bool:
        for name, page in list(self._pages.items()):
            if page.shown and self._sequence - page.read > UNREAD:
                del self._pages[name]
        return any(page.shown for page in self._pages.values())

    def _tick_later(self, after: float = 0.0) -> None:
        if self._handle is None and self._writer is not None:
            self._handle = asyncio.get_running_loop().call_later(after, _tick, weakref.ref(self))

    def _cancel_tick(self) -> None:
        if self._handle is not None:
            self._handle.cancel()
            self._handle = None

    def _tick(self) -> None:
        """Send what is new, and plan the next tick."""
        self._handle = None
        network = self._network_ref()
        if network is None or self._writer is None or self.comm is None:
            return
        if not self._watched:
            self._refresh_stills(network, now=True)
            return
        began = cpu_time()
        frame = self._writer.delta(network if self._fork is None else self._fork.cluster)
        if frame is not None and (frame["news"] or time.monotonic() - self._sent_at >= IDLE * 0.9):
            self._send_frame(frame)
        if network.view(wires=False)["ended"]:  # keep the last state, but not the cluster
            self._last = self._writer.full(network)
            self._last["meta"].update(writes=False, note="")
            self._refresh_stills(network, now=True)
            self._network = self._writer = None
            return
        took = cpu_time() - began
        self._refresh_stills(network)
        self._tick_later(max(FRAME - took, min(took * SHARE, LONGEST_BREAK)))

    def close(self) -> None:
        """Remove the widget from all pages."""
        self._cancel_tick()
        if self._writer is not None:
            self._leave_shown()
        self._network = self._writer = None
        super().close()

    # -- without a kernel ----------------------------------------------------------------------------------------

    def __repr__(self) -> str:
        network = self._network_ref()
        return f"<{type(self).__name__} of {'a cluster that has ended' if network is None else repr(network)}>"

    def _replace_still(self, drawn: dict[str, str]) -> None:
        if drawn != self._drawn and any(page.saves for page in self._pages.values()):
            self.send({"k": "still", "data": drawn})
        super()._replace_still(drawn)

    def _still(self) -> tuple[str, str] | None:
        network = self._network_ref()
        return None if network is None else (still.text(network), still.picture(network, self.parts))


def _receive(widget: Live, content: dict[str, Any], buffers: Any) -> None:
    """Hand a message from a page over to the cluster's event loop. Runs on any thread."""
    network = widget._network_ref()
    if network is None:
        widget._receive(content)
        return
    try:
        network.post(widget._receive, content)
    except RuntimeError as error:
        widget.send({"k": "error", "id": content.get("id"), "text": str(error)})


def _name_of(cluster: Network) -> str:
    """The variable that holds the cluster in the notebook, and what it is: ``shop: 5 peers, seed 7``."""
    shell, timeline = jupyter_shell(), cluster.timeline
    variables = {} if shell is None else shell.user_ns
    names = [name for name, value in variables.items() if value is cluster and not name.startswith("_")]
    return ": ".join([*names[:1], f"{counted(len(timeline.peers), 'peer')}, seed {timeline.meta.get('seed')}"])


def _tick(ref: weakref.ref[Live]) -> None:
    widget = ref()
    if widget is not None:
        widget._tick()
