"""``bind``: lets any ipywidget show a value of the When API."""

from __future__ import annotations

import html
from collections.abc import Callable
from typing import Any, TypeVar

import ipywidgets
import traitlets

from groupkit import Cursor
from groupkit_widgets.bindings.arguments import check_plain_function, checked_source
from groupkit_widgets.bindings.updater import Follower

WidgetT = TypeVar("WidgetT", bound=ipywidgets.Widget)
SHARE = 1 / 30  # of the wall time, for all bindings


def bind(widget: WidgetT, source: Any, function: Callable[[Any], Any] | None = None, trait: str = "value") -> WidgetT:
    """Keep ``widget.value``, or another ``trait``, equal to ``function(value)`` of ``source``. Returns the widget.

    ``source`` is ``group.when()``, ``cluster.when()``, ``group.when().committed()`` or ``group.when().log()``. Without
    a function the widget shows the value itself. The binding ends with the widget or the cluster, when its cell or its
    ``interact`` runs again, and when the same trait is bound again."""
    if not isinstance(widget, ipywidgets.Widget) or widget.comm is None:
        raise TypeError(f"bind takes an open widget first, such as Label(), not {widget!r}")
    kind, name = widget.traits().get(trait), type(widget).__name__
    if kind is None:
        known = ", ".join(key for key in sorted(widget.keys) if not key.startswith("_"))
        raise ValueError(f"a {name} has no trait {trait!r}: give one of {known} as trait=")
    followed = checked_source(source, "bind")
    is_text = isinstance(kind, traitlets.Unicode)
    if function is not None:
        check_plain_function(function, "bind takes a function of the value, such as lambda status: status.role")
    elif not is_text and not isinstance(followed.read(), int | Cursor):
        raise TypeError(f"a {name} cannot show a whole status: add a function, such as lambda status: status.term")

    def show(value: Any) -> None:
        if function is not None:
            value = function(value)
        elif isinstance(widget, ipywidgets.HTML | ipywidgets.HTMLMath):
            value = html.escape(str(value))
        setattr(widget, trait, str(value) if is_text else int(value) if isinstance(value, Cursor) else value)

    Follower(widget, trait, followed, show, SHARE)
    return widget
