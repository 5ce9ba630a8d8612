"""How clicks reach the kernel while a cell awaits.

ipykernel from 7.4 on delivers them at once. Older kernels and JupyterLite keep all messages until the cell has ended.
In JupyterLite pages use a ``BroadcastChannel``, and on ipykernel 6 the messages of widgets bypass the kernel's queue
(``groupkit.runtime.notebook.kernels``). For ipykernel 7.0 to 7.3 no way is known.
"""

from __future__ import annotations

import sys
import weakref
from collections.abc import Callable
from typing import Any

from anywidget import AnyWidget

from groupkit.runtime.notebook.interrupts import jupyter_shell
from groupkit.runtime.notebook.kernels import is_adapted

Receive = Callable[[Any, dict[str, Any], Any], None]


def needs_channel() -> bool:
    """Whether pages have to use a ``BroadcastChannel``: in JupyterLite."""
    return sys.platform == "emscripten" and jupyter_shell() is not None


def connect(widget: AnyWidget, uid: str, receive: Receive) -> None:
    """Where it is possible, let ``receive(widget, content, None)`` be called for a click also while a cell awaits."""
    if needs_channel():
        _open_channel(widget, uid, receive)


def holds_messages() -> bool:
    """Whether ordinary messages of widgets wait for the end of the cell."""
    return needs_channel() or (_version() < (7, 4) and not is_adapted(jupyter_shell().kernel))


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
