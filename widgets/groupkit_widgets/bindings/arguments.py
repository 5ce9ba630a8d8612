"""Argument checks for ``bind`` and ``LivePlot``."""

from __future__ import annotations

import inspect
from typing import Any

from groupkit import Cluster, Group
from groupkit.internal.arguments import check_function


def checked_watcher(source: Any, caller: str) -> Any:
    """Returns ``source`` if it is a watcher, or the ``when()`` of a cluster or a group.

    Raises ``TypeError`` for anything else. ``caller`` is the name to use in the error message.
    """
    watcher = source.when() if isinstance(source, Cluster | Group) else source
    if not hasattr(type(watcher), "latest"):
        raise TypeError(
            f"the source for {caller} must be a cluster, a group, or a watcher such as cluster.when(), group.when(), "
            f"group.when().committed() or group.when().log(), not {source!r}"
        )
    return watcher


def check_plain_function(function: Any, expected: str) -> None:
    """Raises ``TypeError`` unless ``function`` is a non-async callable that accepts one argument.

    ``expected`` is the beginning of the error message.
    """
    check_function(function, expected, None)
    if inspect.iscoroutinefunction(function):
        raise TypeError(f"{expected}; the function must not be async")
