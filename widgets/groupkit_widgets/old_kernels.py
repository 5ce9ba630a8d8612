"""How clicks reach the kernel while a cell awaits.

ipykernel from 7.4 on delivers them at once. Older kernels and JupyterLite keep all messages until the cell has ended.
In JupyterLite pages use a ``BroadcastChannel``, and on ipykernel 6 the messages of live widgets bypass the kernel's
queue. For ipykernel 7.0 to 7.3 no way is known.
"""

from __future__ import annotations

import sys
import weakref
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from anywidget import AnyWidget

from groupkit.runtime.interrupts import jupyter_shell

Receive = Callable[[Any, dict[str, Any], Any], None]

_widgets: weakref.WeakValueDictionary[str, AnyWidget] = weakref.WeakValueDictionary()  # by the id of their comm


def needs_channel() -> bool:
    """Whether pages have to use a ``BroadcastChannel``: in JupyterLite."""
    return sys.platform == "emscripten" and jupyter_shell() is not None


def connect(widget: AnyWidget, uid: str, receive: Receive) -> None:
    """Where it is possible, let ``receive(widget, content, None)`` be called for a click also while a cell awaits."""
    if needs_channel():
        _open_channel(widget, uid, receive)
    elif _version() < (7,) and jupyter_shell() is not None:
        _widgets[str(widget.model_id)] = widget
        with suppress(Exception):  # it uses internals of ipykernel 6; without it, clicks wait for the end of the cell
            _bypass_queue()


def kernel_note() -> str:
    """In one line what to do where a click waits for the end of the cell; "" if it does not."""
    version = _version()
    if not (7,) <= version < (7, 4):
        return ""
    return (
        f"ipykernel {version[0]}.{version[1]}: a click waits until the cell has ended. Install ipykernel>=7.4, or plan "
        'faults in the cell: cluster.at(2.0, "kill", "a")'
    )


def _version() -> tuple[int, ...]:
    """The version of ipykernel; that of the newest where there is none."""
    return getattr(sys.modules.get("ipykernel"), "version_info", (7, 4))[:2]


def _open_channel(widget: AnyWidget, uid: str, receive: Receive) -> None:
    from js import BroadcastChannel
    from pyodide.ffi import create_proxy

    ref, channel = weakref.ref(widget), BroadcastChannel.new(uid)

    def message(event: Any) -> None:
        there = ref()
        if there is not None:
            receive(there, event.data.to_py(), None)

    channel.onmessage = create_proxy(message)
    weakref.finalize(widget, channel.close)


def _bypass_queue() -> None:
    """ipykernel 6 puts all messages into one queue, whose next one waits for the end of the cell."""
    kernel: Any = jupyter_shell().kernel
    if getattr(kernel, "_groupkit_bypass", False):
        return
    usual, session = partial(kernel.schedule_dispatch, kernel.dispatch_shell), kernel.session

    def is_for_widget(parts: list[Any]) -> bool:
        _, (_, header, _, _, content, *_) = session.feed_identities(parts, copy=False)
        if session.unpack(header.bytes)["msg_type"] != "comm_msg":
            return False
        return session.unpack(content.bytes)["comm_id"] in _widgets

    def receive(parts: list[Any]) -> None:
        try:
            bypasses = is_for_widget(parts)
        except Exception:
            bypasses = False
        if not bypasses:
            usual(parts)
            return
        identities, rest = session.feed_identities(parts, copy=False)
        message = session.deserialize(rest, content=True, copy=False)  # checks the signature
        kernel._publish_status("busy", "shell", parent=message)
        try:
            kernel.comm_manager.comm_msg(kernel.shell_stream, identities, message)
        finally:
            kernel._publish_status("idle", "shell", parent=message)

    kernel.shell_stream.on_recv(receive, copy=False)
    kernel._groupkit_bypass = True
