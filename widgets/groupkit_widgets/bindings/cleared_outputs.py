"""Notices when an ``Output`` widget, such as that of an ``interact``, replaces what it shows."""

from __future__ import annotations

import sys
import weakref
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache
from typing import Any

import ipywidgets

from groupkit.runtime.notebook.interrupts import jupyter_shell

VIEW = "application/vnd.jupyter.widget-view+json"
_shown: weakref.WeakKeyDictionary[Any, list[str]] = weakref.WeakKeyDictionary()  # Output -> the ids of its widgets
_listeners: dict[Callable[[Cleared], None], None] = {}


@dataclass(frozen=True, slots=True)
class Cleared:
    """One of ``outputs`` was cleared, and ``widgets`` left the page. ``by_interact``: its function runs again."""

    outputs: set[Any]
    widgets: set[Any]
    by_interact: bool

    def replaces(self, widget: Any, made_in: list[Any]) -> bool:
        """Whether this ends a display of ``widget`` that was made while the Outputs ``made_in`` were capturing."""
        return widget in self.widgets or (self.by_interact and self.outputs.issubset(made_in))


def capturing() -> list[Any]:
    """The Outputs whose ``with`` block is running."""
    return [one for one in list(_widgets().values()) if isinstance(one, ipywidgets.Output) and one.msg_id]


def listen(listener: Callable[[Cleared], None]) -> None:
    """Call ``listener`` whenever an Output is cleared."""
    _listeners[listener] = None
    _watch(jupyter_shell().display_pub)


def forget(listener: Callable[[Cleared], None]) -> None:
    """Call it no more."""
    _listeners.pop(listener, None)


@cache
def _watch(publisher: Any) -> None:
    """Only the page knows what an Output shows, so this follows what IPython sends to it."""
    usual_publish, usual_clear = publisher.publish, publisher.clear_output

    def publish(data: Any, *arguments: Any, **options: Any) -> Any:
        if _listeners and VIEW in data:
            for output in capturing():
                _shown.setdefault(output, []).append(data[VIEW]["model_id"])
        return usual_publish(data, *arguments, **options)

    def clear_output(*arguments: Any, **options: Any) -> Any:
        if _listeners and (outputs := capturing()):
            widgets = set.intersection(*(set(_contents(output, set())) for output in outputs))  # those of the innermost
            if len(outputs) == 1:
                _shown.pop(outputs[0], None)
            by_interact = sys._getframe(2).f_globals.get("__name__") == ipywidgets.interactive.__module__
            for listener in list(_listeners):
                listener(Cleared(set(outputs), widgets, by_interact))
        return usual_clear(*arguments, **options)

    publisher.publish, publisher.clear_output = publish, clear_output


def _contents(widget: Any, known: set[Any]) -> Iterator[Any]:
    """All widgets inside an Output or a box."""
    for part in [*map(_widgets().get, _shown.get(widget, ())), *getattr(widget, "children", ())]:
        if isinstance(part, ipywidgets.Widget) and part not in known:
            known.add(part)
            yield part
            yield from _contents(part, known)


def _widgets() -> dict[str, Any]:
    """All open widgets by their id. ipywidgets 8 has no public name for them."""
    module = sys.modules[ipywidgets.Widget.__module__]
    widgets: dict[str, Any] = module._instances if hasattr(module, "_instances") else ipywidgets.Widget.widgets
    return widgets
