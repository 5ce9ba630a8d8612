"""Adapts ipykernel, so that the callbacks of ipywidgets run on the event loop of the cells, also while a cell awaits.

This file has all private names of ipykernel and of matplotlib's backends that groupkit uses. A kernel that lacks
one of them stays as it is.
"""

from __future__ import annotations

import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from contextvars import copy_context
from typing import Any, Final

from groupkit.runtime.notebook.cells import called_by_cell

SWITCH: Final = "GROUPKIT_ADAPT_KERNEL"  # the environment variable; "0" switches all of this off
Message = dict[str, Any]


def adapt(kernel: Any, opened: Callable[[Any], None], around: Callable[[Any], AbstractContextManager[None]]) -> None:
    """Adapt ipykernel 6, or 7 from 7.4 on. Twice is harmless.

    From now on ``opened(comm)`` is called for each widget, and its callbacks run inside ``around(comm)``."""
    major = getattr(sys.modules.get("ipykernel"), "version_info", (0,))[0]
    kind = {6: _Kernel6, 7: _Kernel7}.get(major)
    if kind is None or is_adapted(kernel) or os.environ.get(SWITCH) == "0":
        return
    try:
        adapter = kind(kernel, opened, around)
    except (AttributeError, KeyError):
        return
    adapter.install()
    kernel._groupkit_adapted = True


def is_adapted(kernel: Any) -> bool:
    """Whether ``adapt`` has changed this kernel."""
    return hasattr(kernel, "_groupkit_adapted")


class _Adapter:
    """What both versions need. The constructor only looks names up; ``install`` changes the kernel."""

    def __init__(
        self, kernel: Any, opened: Callable[[Any], None], around: Callable[[Any], AbstractContextManager[None]]
    ) -> None:
        self.kernel, self._opened, self._around = kernel, opened, around
        self.comms, self._usual_register = kernel.comm_manager.comms, kernel.comm_manager.register_comm
        self._usual_handle, self._usual_publish = kernel.shell_handlers["comm_msg"], kernel._publish_status
        self.cell: Message | None = kernel.get_parent("shell") if called_by_cell() else None  # its request
        self.confirmed: Message | None = None  # the last message that was answered with "idle"

    def install(self) -> None:
        for comm in filter(_is_widget, self.comms.values()):
            self._opened(comm)
        self.kernel.comm_manager.register_comm = self._register
        self.kernel.shell_handlers["comm_msg"], self.kernel._publish_status = self.handle, self.publish

    def _register(self, comm: Any) -> Any:
        if _is_widget(comm):
            self._opened(comm)
            comm._groupkit_subshell = None if _on_main_thread() else self._subshell()
        return self._usual_register(comm)

    def _subshell(self) -> str | None:
        """The subshell whose request is being handled; None for the main shell."""
        return (self.kernel.get_parent("shell").get("header") or {}).get("subshell_id")

    def handle(self, stream: Any, sender: Any, message: Message) -> Any:
        """Run the callbacks for one message."""
        if not _on_main_thread():
            return self._usual_handle(stream, sender, message)
        comm = self.comms.get(message["content"].get("comm_id"))
        with _inline_figures_set_aside(), _ipympl_figures_set_aside(), _stoppable(), self._around(comm):
            return self._usual_handle(stream, sender, message)

    def publish(self, status: str, channel: str, parent: Message | None = None) -> None:
        """Tell the page "busy" or "idle", and note which cell runs."""
        self._usual_publish(status, channel, parent)
        if channel == "shell" and _on_main_thread():
            message = parent or self.kernel.get_parent("shell")
            if message.get("msg_type") == "execute_request":
                self.cell = message if status == "busy" else None
            elif status == "idle":
                self.confirmed = message

    def confirm(self, message: Message) -> None:
        """A slider sends its next value only after "idle". The page shows the last status, so "busy" follows."""
        self.publish("idle", "shell", message)
        if self.cell is not None:
            self.publish("busy", "shell", self.cell)


class _Kernel7(_Adapter):
    """ipykernel 7.4 moves a widget to another thread after its first answer, and confirms nothing during a cell."""

    def __init__(self, kernel: Any, *hooks: Any) -> None:
        super().__init__(kernel, *hooks)
        self._comm_class = sys.modules["ipykernel.comm.comm"].BaseComm
        self._usual_route, self._usual_dispatch = self._comm_class._reply_subshell_for, kernel.dispatch_shell

    def install(self) -> None:
        def route(comm: Any, *arguments: Any, **options: Any) -> Any:
            subshell = self._usual_route(comm, *arguments, **options)
            return self._home_of(comm) if _is_widget(comm) else subshell

        super().install()
        self._comm_class._reply_subshell_for, self.kernel.dispatch_shell = route, self._dispatch

    def _home_of(self, comm: Any) -> str | None:
        """The subshell that made this widget, while it exists. None: the main shell."""
        subshell = getattr(comm, "_groupkit_subshell", None)
        exists = subshell is not None and subshell in self.kernel.shell_channel_thread.manager.list_subshell()
        return subshell if exists else None

    async def _dispatch(self, *arguments: Any, **options: Any) -> None:
        await self._usual_dispatch(*arguments, **options)
        if options.get("concurrent") and _on_main_thread():
            message = self.kernel.get_parent("shell")
            if message.get("msg_type") == "comm_msg" and message is not self.confirmed:  # a later kernel may do it
                self.confirm(message)


class _Kernel6(_Adapter):
    """ipykernel 6 puts all messages into one queue, whose next one waits for the end of the cell."""

    def __init__(self, kernel: Any, *hooks: Any) -> None:
        super().__init__(kernel, *hooks)
        self._session, self._senders, self._loop = kernel.session, kernel._parent_ident, kernel.io_loop
        self._on_receive, self._enqueue = kernel.shell_stream.on_recv, kernel.schedule_dispatch

    def install(self) -> None:
        super().install()
        self._on_receive(self._receive, copy=False)

    def _receive(self, parts: list[Any]) -> None:
        if self._is_for_widget(parts):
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
        kernel = self.kernel
        sender, rest = self._session.feed_identities(parts, copy=False)
        message = self._session.deserialize(rest, content=True, copy=False)  # checks the signature
        before = self._senders["shell"], kernel.get_parent("shell")

        def share_with_cell() -> None:
            """The callback waits in ``run_sync``. The cell may end meanwhile, and needs its parent for the result."""
            if kernel.get_parent("shell") is message:
                kernel.set_parent(*before)
                kernel.shell.display_pub.set_parent(message)

        _flush()
        kernel.set_parent(sender, message)  # an Output widget catches only what answers this message
        self._loop.add_callback(share_with_cell)
        try:
            self.publish("busy", "shell", message)
            self.handle(kernel.shell_stream, sender, message)
        finally:
            _flush()
            self.confirm(message)
            if any(kernel.get_parent("shell") is one for one in (message, before[1])):  # else another cell has begun
                kernel.set_parent(*before)


def _is_widget(comm: Any) -> bool:
    return getattr(comm, "target_name", "") == "jupyter.widget"


def _on_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


def _flush() -> None:
    sys.stdout.flush()
    sys.stderr.flush()


@contextmanager
def _stoppable() -> Iterator[None]:
    """The stop button ends the callback inside, and then the cell that awaits, whose handler alone ends no callback."""
    before = signal.getsignal(signal.SIGINT)

    def stop(number: int, frame: Any) -> None:
        if callable(before):
            before(number, frame)
        raise KeyboardInterrupt

    signal.signal(signal.SIGINT, stop)
    try:
        with suppress(KeyboardInterrupt):
            yield
    finally:
        if signal.getsignal(signal.SIGINT) is stop:  # else the cell has ended, during run_sync
            signal.signal(signal.SIGINT, before)


@contextmanager
def _inline_figures_set_aside() -> Iterator[None]:
    """After each message of a widget, matplotlib shows and closes all figures: also those of the cell that awaits."""
    inline: Any = sys.modules.get("matplotlib_inline.backend_inline")
    if not getattr(getattr(inline, "show", None), "_to_draw", None):
        yield
        return
    figures, to_draw, inline.show._to_draw = dict(inline.Gcf.figs), inline.show._to_draw, []
    inline.Gcf.figs.clear()
    try:
        yield
    finally:
        inline.Gcf.figs.update(figures)
        inline.show._to_draw, inline.show._draw_called = to_draw, True


@contextmanager
def _ipympl_figures_set_aside() -> Iterator[None]:
    """The same for ``%matplotlib widget``, which would show them as an answer to that message, where no page looks."""
    backend: Any = getattr(sys.modules.get("ipympl.backend_nbagg"), "_Backend_ipympl", None)
    if not getattr(backend, "_to_show", None):
        yield
        return
    to_show, backend._to_show = backend._to_show, []
    try:
        yield
    finally:
        backend._to_show, backend._draw_called = [*to_show, *backend._to_show], True
