"""Detects when an ``Output`` widget, such as the one in an ``interact``, is cleared.

An ``interact`` reruns its function whenever a slider moves. The live plots, bound widgets and clients from the previous
run must then stop, or they would accumulate. The modules that manage them call ``listen``, and receive a ``Cleared``
event each time an Output is cleared.

Only the browser knows what an Output is showing, so this module wraps two methods of IPython's display publisher.
``publish`` reveals which widgets are added to an Output, and ``clear_output`` reveals when they are removed.

An Output is *capturing* while its ``with`` block is running. If such blocks are nested, several Outputs are capturing.
"""

from __future__ import annotations

import sys
import weakref
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache
from typing import Any

from groupkit.internal.private_api import PrivateNameGuard
from groupkit.runtime.notebook.interrupts import jupyter_shell

# This module relies on ipywidgets internals, which may change. ``with IPYWIDGETS_GUARD`` turns any exception into a
# single warning with this message.
IPYWIDGETS_GUARD = PrivateNameGuard("ipywidgets", "a binding, plot or client keeps running after its Output is cleared")
VIEW = "application/vnd.jupyter.widget-view+json"
_shown: weakref.WeakKeyDictionary[Any, list[str]] = weakref.WeakKeyDictionary()  # Output -> the ids of its widgets
_listeners: dict[Callable[[Cleared], None], None] = {}  # an ordered set


@dataclass(frozen=True, slots=True)
class Cleared:
    """An event that reports that the innermost Output in ``outputs`` was cleared."""

    outputs: set[Any]  # the Outputs that were capturing
    widgets: set[Any]  # the widgets that were removed from the page
    by_interact: bool  # whether an ``interact`` cleared the Output in order to rerun its function

    def replaces(self, widget: Any, made_in: list[Any]) -> bool:
        """Whether this event ends a display of ``widget``.

        ``made_in`` lists the Outputs that were capturing when the display was created. The display ends if the widget
        was removed from the page. It also ends if the ``interact`` that created it is running again, even if the widget
        is shown elsewhere. In such a rerun, all of the currently capturing Outputs are in ``made_in``.
        """
        return widget in self.widgets or (self.by_interact and self.outputs.issubset(made_in))


def capturing() -> list[Any]:
    """Returns the Outputs whose ``with`` block is running, which are those that have a ``msg_id``."""
    if "ipywidgets" not in sys.modules or jupyter_shell() is None:  # nothing can be capturing; skip the slow import
        return []
    import ipywidgets

    return [
        widget for widget in list(_open_widgets().values()) if isinstance(widget, ipywidgets.Output) and widget.msg_id
    ]


def listen(listener: Callable[[Cleared], None]) -> None:
    """Register ``listener`` to be called whenever an Output is cleared."""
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
                # The innermost Output is being cleared. Its widgets are those that every capturing Output contains.
                widgets = set.intersection(*(set(_contents(output, set())) for output in outputs))
                if len(outputs) == 1:  # with nested Outputs, we cannot tell which one is innermost
                    _shown.pop(outputs[0], None)
                caller = sys._getframe(2)  # frame 1 is IPython's ``clear_output`` function; frame 2 is its caller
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
        widgets = module._instances
    return widgets
