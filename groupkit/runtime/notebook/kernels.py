"""Adapts ipykernel, so that the callbacks of ipywidgets run on the event loop of the cells, also while a cell awaits.

How it works
------------
The page sends the kernel an ``execute_request`` for a cell, and a ``comm_msg`` for a click or the move of a slider. The
kernel publishes the status "busy" before it handles a message, and "idle" after it. Output appears at the message that
is the kernel's current *parent*. While a cell awaits, this goes wrong in ways that depend on the version:

- ipykernel 6 holds the click back until the cell has ended. ``_Kernel6`` takes the messages of widgets before they
  enter the kernel's queue, and handles them at once.
- From 7.4 on, the click arrives at once. But after a widget's first answer, its messages may go to a *subshell*, which
  is another thread. ``_Kernel7`` keeps them on the shell that made the widget.
- That kernel also publishes no "idle" for the message, and a slider sends its next value only after that.
  ``_Adapter.confirm`` publishes it.

In both versions, ``_Adapter.handle`` surrounds the callbacks: the stop button can end them, and they do not take the
figures of the cell that awaits.

What always holds
-----------------
- A kernel is adapted completely or not at all. The constructors only look private names up, and ``install`` replaces
  them. A kernel that lacks one stays as it is, with a warning. So do ipykernel 7.0 to 7.3, without one.
- Each replacement calls the kernel's own function with all arguments that it got, also if its own part fails.
- While a cell runs, "busy" follows each "idle" that the adapter adds, so the page never shows an idle kernel then.
- Messages on a subshell are handled by the kernel's own code.

This file has all private names of ipykernel and of matplotlib's backends that groupkit uses. A guard such as
``with CLICKS:`` swallows any ``Exception``, warns once, and sets ``CLICKS.lost``. So the line after such a block is the
fallback, also where the block ends with ``return``.
"""

from __future__ import annotations

import asyncio
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from contextvars import copy_context
from inspect import signature
from typing import Any, Final

from groupkit.internal.borrowed import PrivateNameGuard
from groupkit.runtime.notebook.cells import called_by_cell
from groupkit.runtime.stop_button import StopButton, Stopped

CLICKS: Final = PrivateNameGuard(
    "ipykernel", "while a cell awaits, clicks and sliders may be late, or run on another thread"
)
INLINE: Final = PrivateNameGuard("matplotlib_inline", "a click may show the unfinished figure of a cell that awaits")
IPYMPL: Final = PrivateNameGuard("ipympl", "a click may take the figure of a cell that awaits")
Message = dict[str, Any]  # of the Jupyter protocol
OnOpen = Callable[[Any], None]  # gets the comm of a widget
AroundCallbacks = Callable[[Any], AbstractContextManager[None]]  # gets the comm of a widget, too


def adapt(kernel: Any, on_open: OnOpen, around_callbacks: AroundCallbacks) -> None:
    """Adapts ipykernel 6, or 7 from 7.4 on. A second call changes nothing.

    From now on ``on_open(comm)`` is called for each widget, and its callbacks run inside ``around_callbacks(comm)``."""
    version = getattr(sys.modules.get("ipykernel"), "version_info", (0,))[:2]
    if version < (6,) or (7,) <= version < (7, 4) or is_adapted(kernel) or not _is_ipykernel(kernel):
        return
    with CLICKS:
        (_Kernel6 if version < (7,) else _Kernel7)(kernel, on_open, around_callbacks).install()
        kernel._groupkit_adapted = True


def _is_ipykernel(kernel: Any) -> bool:
    """Whether ``kernel`` is one of ipykernel. JupyterLite and xeus have others, and a module of that name."""
    return any(kind.__module__.startswith("ipykernel.") for kind in type(kernel).__mro__)


def is_adapted(kernel: Any) -> bool:
    """Whether ``adapt`` has changed this kernel."""
    return hasattr(kernel, "_groupkit_adapted")


class _Adapter:
    """The changes that both versions of ipykernel need. Each ``_usual_`` attribute is a function that it replaces."""

    def __init__(self, kernel: Any, on_open: OnOpen, around_callbacks: AroundCallbacks) -> None:
        self.kernel = kernel
        self._on_open = on_open
        self._around_callbacks = around_callbacks
        self.comms = kernel.comm_manager.comms  # the kernel's own table, by id; each widget has one comm
        self._usual_register = kernel.comm_manager.register_comm
        self._usual_handle = kernel.shell_handlers["comm_msg"]
        self._usual_publish = kernel._publish_status
        # The request of the cell that runs on the main shell; None between cells. At first, the cell of the import.
        self.cell_request: Message | None = kernel.get_parent("shell") if called_by_cell() else None
        # The last message, other than that of a cell, that was answered with "idle". It needs no second answer.
        self.confirmed: Message | None = None

    def install(self) -> None:
        """Replaces the functions of the kernel."""
        for comm in filter(_is_widget, self.comms.values()):
            self._on_open(comm)
        self.kernel.comm_manager.register_comm = self._register
        self.kernel.shell_handlers["comm_msg"] = self.handle
        self.kernel._publish_status = self.publish

    def _register(self, comm: Any, *more: Any, **options: Any) -> Any:
        """Registers a new comm. For a widget, also notes which cell and which shell make it."""
        with CLICKS:
            if _is_widget(comm):
                self._on_open(comm)
                comm._groupkit_subshell = None if _on_main_thread() else self._subshell()
        return self._usual_register(comm, *more, **options)

    def _subshell(self) -> str | None:
        """Returns the subshell whose request is being handled; None for the main shell."""
        return (self.kernel.get_parent("shell").get("header") or {}).get("subshell_id")

    def handle(self, *arguments: Any, **options: Any) -> Any:
        """Runs the callbacks for one ``comm_msg``."""
        if not _on_main_thread():
            return self._usual_handle(*arguments, **options)
        # Each preparation has its own guard, so the callbacks run even if it fails. The outer one covers the cleanup.
        with CLICKS, ExitStack() as around:
            with INLINE:
                around.enter_context(_inline_figures_set_aside())
            with IPYMPL:
                around.enter_context(_ipympl_figures_set_aside())
            with CLICKS:
                _, _, message, *_ = arguments
                around.enter_context(_stoppable())
                around.enter_context(self._around_callbacks(self.comms.get(message["content"].get("comm_id"))))
            return self._usual_handle(*arguments, **options)
        return None  # after a swallowed error, or the stop button

    def publish(self, *arguments: Any, **options: Any) -> Any:
        """Publishes the status "busy" or "idle" for a message, and notes which cell runs."""
        result = self._usual_publish(*arguments, **options)
        with CLICKS:
            self._note_status(*arguments, **options)
        return result

    def _note_status(self, status: str, channel: str, parent: Message | None = None, *_: Any, **__: Any) -> None:
        if channel == "shell" and _on_main_thread():
            message = parent or self.kernel.get_parent("shell")
            if message.get("msg_type") == "execute_request":
                self.cell_request = message if status == "busy" else None
            elif status == "idle":
                self.confirmed = message

    def confirm(self, message: Message) -> None:
        """Publishes "idle" for ``message``. The page shows the last status, so "busy" follows while a cell runs."""
        self.publish("idle", "shell", message)
        if self.cell_request is not None:
            self.publish("busy", "shell", self.cell_request)


class _Kernel7(_Adapter):
    """Adapts ipykernel 7.4 and later: keeps a widget on the shell that made it, and confirms messages during a cell."""

    def __init__(self, kernel: Any, *hooks: Any) -> None:
        super().__init__(kernel, *hooks)
        self._comm_class = sys.modules["ipykernel.comm.comm"].BaseComm
        self._usual_route = self._comm_class._reply_subshell_for  # chooses the shell for the next message of a comm
        self._usual_dispatch = kernel.dispatch_shell
        if "concurrent" not in signature(type(kernel).dispatch_shell).parameters:
            CLICKS.lose("the argument concurrent of dispatch_shell is gone")

    def install(self) -> None:
        def route(comm: Any, *arguments: Any, **options: Any) -> Any:
            subshell = self._usual_route(comm, *arguments, **options)
            with CLICKS:
                return self._home_of(comm) if _is_widget(comm) else subshell
            return subshell

        super().install()
        self._comm_class._reply_subshell_for = route
        self.kernel.dispatch_shell = self._dispatch

    def _home_of(self, comm: Any) -> str | None:
        """Returns the subshell that made this widget, while it exists; otherwise None, for the main shell."""
        subshell = getattr(comm, "_groupkit_subshell", None)
        exists = subshell is not None and subshell in self.kernel.shell_channel_thread.manager.list_subshell()
        return subshell if exists else None

    async def _dispatch(self, *arguments: Any, **options: Any) -> None:
        """Handles any message as usual, and confirms a ``comm_msg`` that has arrived during a cell."""
        await self._usual_dispatch(*arguments, **options)
        with CLICKS:
            if options.get("concurrent") and _on_main_thread():
                message = self.kernel.get_parent("shell")
                # A later version of ipykernel may publish "idle" itself. Then the message is ``confirmed`` already.
                if message.get("msg_type") == "comm_msg" and message is not self.confirmed:
                    self.confirm(message)


class _Kernel6(_Adapter):
    """Adapts ipykernel 6: lets the messages of widgets pass the queue in which all others wait for the cell's end."""

    def __init__(self, kernel: Any, *hooks: Any) -> None:
        super().__init__(kernel, *hooks)
        self._session = kernel.session  # unpacks messages
        self._senders = kernel._parent_ident  # by channel: the sender of the current parent
        self._loop = kernel.io_loop
        self._on_receive = kernel.shell_stream.on_recv  # sets the function that gets each message from the socket
        self._enqueue = kernel.schedule_dispatch

    def install(self) -> None:
        super().install()
        self._on_receive(self._receive, copy=False)

    def _receive(self, parts: list[Any]) -> None:
        """Gets each message of the shell channel, as the raw parts in which it has arrived."""
        if not CLICKS.lost and self._is_for_widget(parts):
            with CLICKS:
                copy_context().run(self._handle_at_once, parts)
        else:
            self._enqueue(self.kernel.dispatch_shell, parts)

    def _is_for_widget(self, parts: list[Any]) -> bool:
        with suppress(Exception):  # the kernel reports a damaged message
            _, (_, header, _, _, content, *_) = self._session.feed_identities(parts, copy=False)
            if self._session.unpack(header.bytes)["msg_type"] == "comm_msg":
                return _is_widget(self.comms.get(self._session.unpack(content.bytes)["comm_id"]))
        return False

    def _handle_at_once(self, parts: list[Any]) -> None:
        """Handles the message of a widget as the kernel would, then makes the former parent current again."""
        kernel = self.kernel
        sender, rest = self._session.feed_identities(parts, copy=False)
        message = self._session.deserialize(rest, content=True, copy=False)  # checks the signature
        former_sender, former_parent = self._senders["shell"], kernel.get_parent("shell")

        def share_with_cell() -> None:
            # This has an effect only if the callback waits in ``run_sync``. The cell may end meanwhile, and needs its
            # parent for the result.
            if kernel.get_parent("shell") is message:
                kernel.set_parent(former_sender, former_parent)
                kernel.shell.display_pub.set_parent(message)

        _flush()  # what the cell has printed so far belongs to the cell
        kernel.set_parent(sender, message)  # an Output widget catches only what answers this message
        self._loop.add_callback(share_with_cell)
        try:
            self.publish("busy", "shell", message)
            self.handle(kernel.shell_stream, sender, message)
        finally:
            _flush()
            self.confirm(message)
            parent = kernel.get_parent("shell")
            if parent is message or parent is former_parent:  # else another cell has begun
                kernel.set_parent(former_sender, former_parent)


def _is_widget(comm: Any) -> bool:
    return getattr(comm, "target_name", "") == "jupyter.widget"


def _on_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


def _flush() -> None:
    sys.stdout.flush()
    sys.stderr.flush()


@contextmanager
def _stoppable() -> Iterator[None]:
    """Lets the stop button end the callback inside the block, and then the cell that awaits.

    The cell's own signal handler only cancels the cell, so it would end no callback."""

    def stop() -> None:
        if callable(button.before):  # the handler of SIGINT that the button has replaced
            button.before(signal.SIGINT, None)
        raise KeyboardInterrupt

    button = StopButton(stop)
    try:
        with suppress(KeyboardInterrupt, asyncio.CancelledError, Stopped):
            yield
    finally:
        button.remove()


@contextmanager
def _inline_figures_set_aside() -> Iterator[None]:
    """Hides the figures of the awaiting cell from matplotlib's inline backend inside the block.

    After each message of a widget, that backend shows and closes all figures."""
    inline: Any = sys.modules.get("matplotlib_inline.backend_inline")
    if inline is None or not INLINE.needs(inline.show, "_to_draw", "_draw_called") or not inline.show._to_draw:
        yield
        return
    figures, to_draw = dict(inline.Gcf.figs), inline.show._to_draw
    inline.show._to_draw = []
    inline.Gcf.figs.clear()
    try:
        yield
    finally:
        inline.Gcf.figs.update(figures)
        inline.show._to_draw, inline.show._draw_called = to_draw, True


@contextmanager
def _ipympl_figures_set_aside() -> Iterator[None]:
    """Hides the figures of the awaiting cell from ipympl (``%matplotlib widget``) inside the block.

    ipympl would send them as an answer to the widget's message, for which the page has no output area."""
    module: Any = sys.modules.get("ipympl.backend_nbagg")
    backend: Any = module and IPYMPL.needs(module, "_Backend_ipympl") and module._Backend_ipympl
    if not (backend and IPYMPL.needs(backend, "_to_show", "_draw_called") and backend._to_show):
        yield
        return
    to_show, backend._to_show = backend._to_show, []
    try:
        yield
    finally:
        backend._to_show, backend._draw_called = [*to_show, *backend._to_show], True
