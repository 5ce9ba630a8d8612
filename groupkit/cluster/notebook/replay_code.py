"""Writes the cell that replaces a notebook's cluster with a replay that runs the current code.

The cell never contains the value of a command or of a machine's argument, which may be a secret.
"""

from __future__ import annotations

import math
import weakref
from collections.abc import Mapping
from functools import partial
from types import FunctionType
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.client import Client
from groupkit.cluster.cluster import Cluster
from groupkit.cluster.groups.group import Group, member_of
from groupkit.cluster.network import run_of
from groupkit.cluster.notebook.earlier_clusters import user_variables
from groupkit.cluster.peer import Peer
from groupkit.cluster.replays.playback import calls_of, check_repeatable
from groupkit.cluster.replays.replay import check_timeline

if TYPE_CHECKING:
    from groupkit.cluster.run import Run

NOTEBOOK_PACE: Final = 1.0  # The pace that a replay gets by default.
# The run of each open ``Dashboard``, by the widget's ``id``. The widget adds and removes its own entry.
open_dashboards: Final[weakref.WeakValueDictionary[int, Run]] = weakref.WeakValueDictionary()


def variable_of(run: Run) -> str:
    """Returns the name of a variable that holds the cluster of ``run``, or "" if there is none."""
    for name, value in user_variables().items():
        if issubclass(type(value), Cluster) and run_of(value) is run:
            return name
    return ""


def can_pass_new_code(run: Run) -> bool:
    """Whether the replay uses the latest definition of the machine or the nodes, once their cell has been rerun."""
    if run.classes is None:
        return False
    return any(_factory_code(recorder.machine, "machine") for recorder in run.recorders.values())


def replay_code(run: Run, until: float = math.inf, *, stops_clients: bool = False) -> list[str]:
    """Returns the lines of the cell. There are none unless a variable holds the cluster, and it can be replayed."""
    name = variable_of(run)
    if not name or not run.recorders:
        return []
    cluster: Cluster = user_variables()[name]
    if not _can_replay(cluster, until):
        return []

    imports, lines = _replacement(name, cluster, until)
    lines += _new_handles(name, cluster, until)
    if stops_clients:
        lines.append(f"for _client in {name}.clients: _client.stop()  # A client sent the command.")
    lines.append(f"{name}.clock.resume()")
    if run in open_dashboards.values():
        imports.append("from groupkit_widgets import Dashboard")
        lines.append(f"Dashboard({name})")
    return imports + lines


def _can_replay(cluster: Cluster, until: float) -> bool:
    if cluster.recorder.meta.get("apps"):  # A replay does not run them, so the cluster would continue without them.
        return False
    try:
        check_timeline(cluster.timeline, "replay")
        check_repeatable(call for call in calls_of(cluster.recorder) if call.time <= until)
    except ValueError:
        return False
    return True


def _replacement(name: str, cluster: Cluster, until: float) -> tuple[list[str], list[str]]:
    """Returns the imports and the lines that assign the new cluster to the variable ``name``."""
    factory = _factory_code(cluster.machine, f"{name}.machine") if can_pass_new_code(run_of(cluster)) else ""
    imports = ["from functools import partial"] if "partial(" in factory else []

    if "protocol" in cluster.recorder.meta:  # Edited nodes usually send other messages, so a replay would diverge.
        arguments = [f"{name}.timeline", "at=0", f"node={factory}", *_clock_options(cluster)]
        seconds = math.floor(1000 * cluster.clock.now + 1) / 1000  # just after the latest call
        lines = [f"{name} = fork({', '.join(arguments)})", f"await {name}.clock.advance({seconds})"]
        return [*imports, "from groupkit import fork"], lines

    arguments = [f"{name}.timeline"]
    if until < math.inf:
        arguments.append(f"until={until!r}")
    if factory:
        arguments.append(f"machine={factory}")
    arguments += _clock_options(cluster)
    return [*imports, "from groupkit import replay"], [f"{name} = replay({', '.join(arguments)})"]


def _factory_code(factory: Any, path: str) -> str:
    """Returns an expression for the current version of a ``machine`` or ``node`` argument, or "" if there is none.

    ``path`` is an expression for the recorded version, ``factory``.
    """
    if isinstance(factory, partial):
        function = _factory_code(factory.func, f"{path}.func")
        arguments = [function]
        if factory.args:
            arguments.append(f"*{path}.args")
        if factory.keywords:
            arguments.append(f"**{path}.keywords")
        return f"partial({', '.join(arguments)})" if function else ""

    if isinstance(factory, Mapping):
        parts = {key: _factory_code(part, f"{path}[{key!r}]") for key, part in factory.items()}
        items = [f"{key!r}: {code}" for key, code in parts.items()]
        return "{" + ", ".join(items) + "}" if all(parts.values()) else ""

    if isinstance(factory, type | FunctionType):
        name: str = vars(factory).get("_groupkit_name", factory.__qualname__)  # See ``raft/shown.py``.
        if getattr(user_variables().get(name), "__module__", None) == factory.__module__:
            return name
    # A lambda looks up the class's name in each call, so it creates the new class with the same arguments.
    return path if isinstance(factory, FunctionType) else ""


def _clock_options(cluster: Cluster) -> list[str]:
    """Returns the keyword arguments that keep the settings of the clock."""
    clock, options = cluster.clock, []
    if clock.pace != NOTEBOOK_PACE:
        options.append('pace=float("inf")' if math.isinf(clock.pace) else f"pace={clock.pace:g}")
    if clock.autopause:
        options.append("autopause=True")
    return options


def _new_handles(name: str, cluster: Cluster, until: float) -> list[str]:
    """Returns the lines that make the variables that hold clients, groups or peers refer to the new cluster."""
    run = run_of(cluster)
    later_calls = [call for call in calls_of(cluster.recorder) if call.time > until]
    later_peers = {call.arguments[0] for call in later_calls if call.verb == "add_peer"}

    lines = []
    for variable, value in user_variables().items():
        kind = type(value)
        if issubclass(kind, Client) and value._run is run:
            # The user may start or stop clients before running this line, so it cannot use a position in the list.
            lines.append(f"{variable} = {{c.name: c for c in {name}.clients}}.get({value.name!r}, {variable})")
        elif kind is Group and member_of(value).run is run and member_of(value).host.id not in later_peers:
            lines.append(f"{variable} = {name}[{str(member_of(value).host.id)!r}].group")
        elif kind is Peer and value._run is run and value.id not in later_peers:
            lines.append(f"{variable} = {name}[{str(value.id)!r}]")
    return lines
