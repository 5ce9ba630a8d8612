"""Supports kernels that delay clicks while a cell is awaiting: JupyterLite, and ipykernel before 7.4.

ipykernel 7.4 and later deliver widget messages immediately. The other kernels hold them until the cell has finished,
and each needs a different workaround:

- In JupyterLite, the widgets' JavaScript sends its messages through a ``BroadcastChannel`` instead.
- On ipykernel 6, ``groupkit.runtime.notebook.kernels`` makes widget messages bypass the kernel's queue.
- For ipykernel 7.0 to 7.3 there is no known workaround, so the dashboard shows a note.

In JupyterLite, messages also pass through JSON in both directions. Pyodide's own conversion would drop each key whose
value is None, and would turn ``null`` into an object that is not None.
"""

from __future__ import annotations

import json
import sys
import weakref
from collections.abc import Callable
from typing import Any

from anywidget import AnyWidget

from groupkit.runtime.notebook.interrupts import jupyter_shell
from groupkit.runtime.notebook.kernels import is_adapted

Receive = Callable[[Any, dict[str, Any], Any], None]  # Called with the widget, a message's content, and its buffers.


def needs_channel() -> bool:
    """Whether the browser must send its messages through a ``BroadcastChannel``, which is the case in JupyterLite."""
    return sys.platform == "emscripten" and jupyter_shell() is not None


def connect(widget: AnyWidget, uid: str, receive: Receive) -> None:
    """Arranges for ``receive(widget, content, None)`` to be called for each message on the channel named ``uid``.

    Does nothing unless the kernel needs a ``BroadcastChannel``.
    """
    if needs_channel():
        _open_channel(widget, uid, receive)


def for_browser(content: Any) -> Any:
    """Returns the content of a message in a form that this kernel delivers unchanged."""
    if not needs_channel():
        return content
    from js import JSON

    return JSON.parse(json.dumps(content))


def holds_messages() -> bool:
    """Whether this kernel holds ordinary widget messages until the running cell has finished."""
    # ``is_adapted`` means that groupkit has patched the kernel, so that widget messages bypass its queue.
    return needs_channel() or (_version() < (7, 4) and not is_adapted(jupyter_shell().kernel))


def kernel_note() -> str:
    """Returns a line of advice if the kernel is ipykernel 7.0 to 7.3, which delays clicks. Otherwise returns ""."""
    version = _version()
    if not (7,) <= version < (7, 4):
        return ""
    major, minor = version
    return (
        f"ipykernel {major}.{minor} delays clicks until the running cell has finished. Install ipykernel>=7.4, or "
        'schedule faults in the cell: cluster.at(2.0, "kill", "a")'
    )


def _version() -> tuple[int, ...]:
    """Returns ipykernel's major and minor version. If it is not loaded, returns (7, 4), which needs no workaround."""
    return getattr(sys.modules.get("ipykernel"), "version_info", (7, 4))[:2]


def _open_channel(widget: AnyWidget, uid: str, receive: Receive) -> None:
    from js import JSON, BroadcastChannel
    from pyodide.ffi import create_proxy

    widget_ref, channel = weakref.ref(widget), BroadcastChannel.new(uid)

    def on_message(event: Any) -> None:
        live_widget = widget_ref()
        if live_widget is not None:
            receive(live_widget, json.loads(JSON.stringify(event.data)), None)

    channel.onmessage = create_proxy(on_message)
    weakref.finalize(widget, channel.close)
