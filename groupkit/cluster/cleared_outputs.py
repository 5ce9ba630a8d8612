"""Notices when an ``Output`` widget, such as that of an ``interact``, replaces what it shows.

Each move of a slider runs the function of an ``interact`` again. The live plots, bound widgets and clients of its last
run must stop then, or they would pile up. Their modules call ``listen``, and get a ``Cleared`` for each clearing.

Only the browser knows what an Output shows. So this module wraps two methods of IPython's display publisher:
``publish`` shows which widgets go into an Output, and ``clear_output`` shows when they leave it. An Output is
*capturing* while its ``with`` block runs. Several are if the blocks are nested.
"""

from __future__ import annotations

import sys
import weakref
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache
from typing import Any

from groupkit.internal.borrowed import PrivateNameGuard
from groupkit.runtime.notebook.interrupts import jupyter_shell

# This module uses internals of ipywidgets, which may change. ``with IPYWIDGETS_GUARD`` turns any exception into one
# warning with this text.
IPYWIDGETS_GUARD = PrivateNameGuard("ipywidgets", "a binding, plot or client goes on after its Output was cleared")
VIEW = "application/vnd.jupyter.widget-view+json"
_shown: weakref.WeakKeyDictionary[Any, list[str]] = weakref.WeakKeyDictionary()  # Output -> the ids of its widgets
_listeners: dict[Callable[[Cleared], None], None] = {}  # an ordered set


@dataclass(frozen=True, slots=True)
class Cleared:
    """The event that the innermost of ``outputs`` was cleared."""

    outputs: set[Any]  # the Outputs that were capturing
    widgets: set[Any]  # the widgets that have left the page
    by_interact: bool  # whether an ``interact`` has cleared it, to run its function again

    def replaces(self, widget: Any, made_in: list[Any]) -> bool:
        """Whether this ends a display of ``widget`` that was made while the Outputs ``made_in`` were capturing.

        It does if the widget has left the page. It also does if the ``interact`` that made the display runs again, even
        if the widget is shown elsewhere. Then all Outputs that capture now are among ``made_in``.
        """
        return widget in self.widgets or (self.by_interact and self.outputs.issubset(made_in))


def capturing() -> list[Any]:
    """Returns the Outputs whose ``with`` block is running. Only then is their ``msg_id`` set."""
    if "ipywidgets" not in sys.modules or jupyter_shell() is None:  # no Output captures, so skip the slow import
        return []
    import ipywidgets

    return [
        widget for widget in list(_open_widgets().values()) if isinstance(widget, ipywidgets.Output) and widget.msg_id
    ]


def listen(listener: Callable[[Cleared], None]) -> None:
    """Calls ``listener`` from now on whenever an Output is cleared."""
    _listeners[listener] = None
    with IPYWIDGETS_GUARD:
        _wrap_publisher(jupyter_shell().display_pub)


def forget(listener: Callable[[Cleared], None]) -> None:
    """Stops calling ``listener``."""
    _listeners.pop(listener, None)


@cache
def _wrap_publisher(publisher: Any) -> None:
    """Wraps ``publish`` and ``clear_output`` of IPython's display publisher. The cache makes this happen only once."""
    import ipywidgets

    usual_publish, usual_clear = publisher.publish, publisher.clear_output

    def publish(*arguments: Any, **options: Any) -> Any:
        with IPYWIDGETS_GUARD:
            if _listeners and VIEW in (data := arguments[0] if arguments else options["data"]):
                for output in capturing():
                    _shown.setdefault(output, []).append(data[VIEW]["model_id"])
        return usual_publish(*arguments, **options)

    def clear_output(*arguments: Any, **options: Any) -> Any:
        with IPYWIDGETS_GUARD:
            if _listeners and (outputs := capturing()):
                # The innermost Output is cleared. Its widgets are those that all capturing Outputs contain.
                widgets = set.intersection(*(set(_contents(output, set())) for output in outputs))
                if len(outputs) == 1:  # of nested Outputs it is not known which is the innermost
                    _shown.pop(outputs[0], None)
                caller = sys._getframe(2)  # frame 1 is IPython's function ``clear_output``, and frame 2 has called it
                by_interact = caller.f_globals.get("__name__") == ipywidgets.interactive.__module__
                for listener in list(_listeners):
                    listener(Cleared(set(outputs), widgets, by_interact))
        return usual_clear(*arguments, **options)

    publisher.publish, publisher.clear_output = publish, clear_output


def _contents(widget: Any, seen: set[Any]) -> Iterator[Any]:
    """Yields all widgets inside an Output or a box that are not in ``seen``, and adds them to it."""
    import ipywidgets

    for child in [*map(_open_widgets().get, _shown.get(widget, ())), *getattr(widget, "children", ())]:
        if isinstance(child, ipywidgets.Widget) and child not in seen:
            seen.add(child)
            yield child
            yield from _contents(child, seen)


def _open_widgets() -> dict[str, Any]:
    """Returns all open widgets by their id. ipywidgets 8 has no public name for them."""
    import ipywidgets

    widgets: dict[str, Any] = {}
    with IPYWIDGETS_GUARD:
        module = sys.modules[ipywidgets.Widget.__module__]
        widgets = module._instances if hasattr(module, "_instances") else ipywidgets.Widget.widgets
    return widgets
