"""Says whether a cluster can be reloaded, and finds the code that a reload would use.

``Cluster.reload`` and the advice to call it both ask this module, so that a reload is offered only if it is possible.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from functools import partial
from types import FunctionType, MethodType
from typing import TYPE_CHECKING, Any

from groupkit.cluster.recorded_calls import has_repeatable_calls
from groupkit.plain.class_versions import can_replace

if TYPE_CHECKING:
    from groupkit.cluster.run import Run


def why_no_reload(run: Run) -> str:
    """Returns the reason why ``run`` cannot be repeated, or "" if it can."""
    if run.changes is None:
        return "it is not a running Cluster"
    if run.pump.closed:
        return "an error has ended its simulation"
    if not run.recorders:
        return "it was created with record=False"
    if has_storage(run):
        return "it was created with storage=, and its disks cannot go back in time"
    recorder, *other_groups = run.recorders.values()
    if other_groups:
        return "its peers are in several groups"
    if not recorder.meta.get("cluster"):
        return "its steps were chosen by explore"
    if recorder.meta.get("apps"):
        return "it has run apps, whose code is not recorded"
    if recorder.dropped_rows:
        return "it has run for so long that its recording has dropped rows"
    if not has_repeatable_calls(recorder):
        return "it has had a drop rule, whose predicate is not recorded"
    return ""


def has_storage(run: Run) -> bool:
    """Whether ``run`` was created with ``storage=``. A new cluster can use its files only after it has been closed."""
    protocol = None if run.changes is None else run.changes.protocol
    return protocol is not None and protocol.has_storage


def latest_definition(factory: Any) -> Any:
    """Returns the current version of a ``machine`` or ``node`` argument, or None if it cannot be found by its name."""
    if isinstance(factory, partial):
        function = latest_definition(factory.func)
        return None if function is None else partial(function, *factory.args, **factory.keywords)

    if isinstance(factory, Mapping):  # A class that cannot be found must not hide the new versions of the others.
        return {key: latest_definition(part) or part for key, part in factory.items()}

    if isinstance(factory, MethodType) and isinstance(factory.__self__, type):  # a class method
        return getattr(latest_definition(factory.__self__), factory.__name__, None)

    if isinstance(factory, type | FunctionType):
        name: str = vars(factory).get("_groupkit_name", factory.__qualname__)  # See ``raft/shown.py``.
        found: Any = sys.modules.get(factory.__module__)
        for part in name.split("."):
            found = getattr(found, part, None)
        if isinstance(found, type | FunctionType) and can_replace(found, factory):
            return found
    # A lambda looks up the class's name in each call, so it creates the new class with the same arguments.
    return factory if isinstance(factory, FunctionType) else None
