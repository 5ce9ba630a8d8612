"""Argument checks of ``bind`` and ``LivePlot``."""

from __future__ import annotations

import inspect
from typing import Any

from groupkit import Cluster, Group
from groupkit.arguments import check_function
from groupkit.runtime.watchers import Source, source_of


def checked_source(given: Any, call: str) -> Source[Any]:
    """The value behind a watcher, or behind the ``when()`` of a cluster or a group."""
    watcher = given.when() if isinstance(given, Cluster | Group) else given
    if not hasattr(type(watcher), "latest"):
        raise TypeError(
            f"{call} follows cluster.when(), group.when(), group.when().committed() or group.when().log(), "
            f"not {given!r}"
        )
    return source_of(watcher.latest())


def check_plain_function(function: Any, what: str) -> None:
    """Refuse what cannot be called with one value, or would have to be awaited."""
    check_function(function, what, None)
    if inspect.iscoroutinefunction(function):
        raise TypeError(f"{what}; write it without async")
