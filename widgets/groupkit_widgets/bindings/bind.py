"""``bind``: lets any ipywidget show a value of the When API."""

from __future__ import annotations

import html
from collections.abc import Callable
from typing import Any, TypeVar

import ipywidgets
import traitlets

from groupkit import Cursor
from groupkit_widgets.bindings.arguments import check_plain_function, checked_source
from groupkit_widgets.bindings.updater import WidgetUpdater

WidgetT = TypeVar("WidgetT", bound=ipywidgets.Widget)
SHARE = 1 / 30  # of the wall time, for all bindings


def bind(widget: WidgetT, source: Any, function: Callable[[Any], Any] | None = None, trait: str = "value") -> WidgetT:
    """Keeps a trait of an ipywidget equal to a watched value of a cluster.

    The binding ends with the widget or the cluster, when its cell or its ``interact`` runs again, and when the same
    trait is bound again.

    Parameters
    ----------
    widget : ipywidgets.Widget
        An open widget, such as ``Label()``.
    source : watcher
        ``group.when()``, ``cluster.when()``, ``group.when().committed()`` or ``group.when().log()``.
    function : callable, optional
        The widget shows ``function(value)``. By default it shows the value itself. An ``HTML`` widget escapes that
        value, but takes the result of ``function`` as HTML.
    trait : str, default "value"
        The trait of the widget that is set.

    Returns
    -------
    ipywidgets.Widget
        The same ``widget``.
    """
    if not isinstance(widget, ipywidgets.Widget) or widget.comm is None:
        raise TypeError(f"bind takes an open widget first, such as Label(), not {widget!r}")
    trait_type, class_name = widget.traits().get(trait), type(widget).__name__
    if trait_type is None:
        trait_names = ", ".join(key for key in sorted(widget.keys) if not key.startswith("_"))
        raise ValueError(f"a {class_name} has no trait {trait!r}: give one of {trait_names} as trait=")
    watched = checked_source(source, "bind")
    is_text = isinstance(trait_type, traitlets.Unicode)
    if function is not None:
        check_plain_function(function, "bind takes a function of the value, such as lambda status: status.role")
    elif not is_text and not isinstance(watched.read(), int | Cursor):
        raise TypeError(
            f"a {class_name} cannot show a whole status: add a function, such as lambda status: status.term"
        )

    def show(value: Any) -> None:
        if function is not None:
            value = function(value)
        elif isinstance(widget, ipywidgets.HTML | ipywidgets.HTMLMath):
            value = html.escape(str(value))
        if is_text:
            value = str(value)
        elif isinstance(value, Cursor):
            value = int(value)
        setattr(widget, trait, value)

    WidgetUpdater(widget, trait, watched, show, SHARE)  # it keeps itself alive in ``WidgetUpdater.active``
    return widget
