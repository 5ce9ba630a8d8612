"""Lets clicks reach the kernel while a cell awaits, in JupyterLite and before ipykernel 7.4.

- ipykernel from 7.4 on delivers the messages of widgets at once. The others keep them until the cell has ended.
- In JupyterLite, the widgets' JavaScript sends through a ``BroadcastChannel`` instead.
- On ipykernel 6, the messages of widgets bypass the kernel's queue (``groupkit.runtime.notebook.kernels``).
- For ipykernel 7.0 to 7.3 no way is known, so the dashboard shows a note.
"""

from __future__ import annotations

import sys
import weakref
from collections.abc import Callable
from typing import Any

from anywidget import AnyWidget

from groupkit.runtime.notebook.interrupts import jupyter_shell
from groupkit.runtime.notebook.kernels import is_adapted

Receive = Callable[[Any, dict[str, Any], Any], None]  # takes the widget, the content of a message, and its buffers


def needs_channel() -> bool:
    """Whether pages have to use a ``BroadcastChannel``: in JupyterLite."""
    return sys.platform == "emscripten" and jupyter_shell() is not None


def connect(widget: AnyWidget, uid: str, receive: Receive) -> None:
    """Calls ``receive(widget, content, None)`` for each message on the channel named ``uid``, if pages need one."""
    if needs_channel():
        _open_channel(widget, uid, receive)


def holds_messages() -> bool:
    """Whether ordinary messages of widgets wait for the end of the cell."""
    # ``is_adapted``: groupkit has patched the kernel, so that these messages bypass its queue.
    return needs_channel() or (_version() < (7, 4) and not is_adapted(jupyter_shell().kernel))


def kernel_note() -> str:
    """Returns one line of advice if this kernel delays clicks until the end of the cell, or "" if it does not."""
    version = _version()
    if not (7,) <= version < (7, 4):
        return ""
    major, minor = version
    return (
        f"ipykernel {major}.{minor}: a click waits until the cell has ended. Install ipykernel>=7.4, or plan "
        'faults in the cell: cluster.at(2.0, "kill", "a")'
    )


def _version() -> tuple[int, ...]:
    """Returns the major and minor version of ipykernel. Without ipykernel it is 7.4, which needs no help."""
    return getattr(sys.modules.get("ipykernel"), "version_info", (7, 4))[:2]


def _open_channel(widget: AnyWidget, uid: str, receive: Receive) -> None:
    from js import BroadcastChannel
    from pyodide.ffi import create_proxy

    widget_ref, channel = weakref.ref(widget), BroadcastChannel.new(uid)

    def on_message(event: Any) -> None:
        live_widget = widget_ref()
        if live_widget is not None:
            receive(live_widget, event.data.to_py(), None)

    channel.onmessage = create_proxy(on_message)
    weakref.finalize(widget, channel.close)
