"""Formats an *action* (a call on a cluster, as a tuple; see ``actions.py``) as a line of Python that users can run.

For example, ``("kill", "a")`` becomes ``cluster.kill('a')``. The dashboard shows such a line when the user clicks a
control. The script that reproduces a *storm* (a run with random faults) contains one for each fault.
"""

from __future__ import annotations

from typing import Any

from groupkit.cluster.actions import EVERYBODY, LEADER, Someone, peer_call
from groupkit.codegen.source_writer import written


def as_python(verb: str, *arguments: Any, cluster: str = "cluster") -> str:
    """Returns the line of Python that performs an action. ``cluster`` is the name of the cluster's variable."""
    call = peer_call(verb, arguments[1:])  # for a call on a peer, arguments[0] is its name; otherwise this is None
    if call is not None:
        texts = [*map(written, call.positional), *[f"{name}={written(value)}" for name, value in call.named.items()]]
        return f"{cluster}[{arguments[0]!r}].{call.method}({', '.join(texts)})"
    if verb == "link":
        a, b, setting, value = arguments
        return f"{cluster}.link({a!r}, {b!r}).{setting} = {written(value)}"
    # Trailing None and False arguments are defaults, so omit them. The exception is ``set_latency``, whose argument is
    # required.
    while verb != "set_latency" and arguments and (arguments[-1] is None or arguments[-1] is False):
        arguments = arguments[:-1]
    placeholders = {LEADER: f"{cluster}.leader()", EVERYBODY: "peer"}
    texts = [placeholders[value] if isinstance(value, Someone) else written(value) for value in arguments]
    line = f"{cluster}.{verb}({', '.join(texts)})"
    if LEADER in arguments[:1]:
        return f"if {cluster}.leader(): {line}"
    if EVERYBODY in arguments[:1]:
        return f"[{line} for peer in {cluster}]"
    return line
