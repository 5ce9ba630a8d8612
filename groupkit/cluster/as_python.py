"""Actions as Python source, for copied cells and the scripts of storms."""

from __future__ import annotations

from typing import Any

from groupkit.cluster.actions import EVERYBODY, LEADER, Someone, call_of_peer
from groupkit.codegen.source_writer import written as written


def as_python(verb: str, *arguments: Any, cluster: str = "cluster") -> str:
    """The line of Python that does this. ``cluster`` is the variable of the cluster."""
    call = call_of_peer(verb, arguments[1:])
    if call is not None:
        method, positional, named = call
        texts = [*map(written, positional), *[f"{name}={written(value)}" for name, value in named.items()]]
        return f"{cluster}[{arguments[0]!r}].{method}({', '.join(texts)})"
    if verb == "link":
        a, b, name, value = arguments
        return f"{cluster}.link({a!r}, {b!r}).{name} = {written(value)}"
    while verb != "set_latency" and arguments and (arguments[-1] is None or arguments[-1] is False):  # defaults
        arguments = arguments[:-1]
    names = {LEADER: f"{cluster}.leader()", EVERYBODY: "peer"}
    texts = [names[one] if isinstance(one, Someone) else written(one) for one in arguments]
    line = f"{cluster}.{verb}({', '.join(texts)})"
    if LEADER in arguments[:1]:
        return f"if {cluster}.leader(): {line}"
    return f"[{line} for peer in {cluster}]" if EVERYBODY in arguments[:1] else line
