"""Converts the actions of storms that were pickled by earlier versions to the current format."""

from __future__ import annotations

import ast
from collections.abc import Iterable
from typing import Any

from groupkit.cluster.actions import EVERYBODY, LEADER
from groupkit.experiments.storm.actions import Call, RawAction, as_actions
from groupkit.machines import KeyValue


def from_old_verbs(acts: Iterable[tuple[Any, ...]], latency: tuple[float, float]) -> list[RawAction]:
    """Converts the actions of version 0.1.0, which used special verbs for clients and for the leader."""
    return [(time, *_call_of_old_verb(verb, arguments, latency)) for time, verb, arguments in acts]


def _call_of_old_verb(verb: str, arguments: tuple[Any, ...], latency: tuple[float, float]) -> Call:
    call: Call = verb, *arguments
    match call:
        case "append", peer, key, value:
            return "submit", peer, "execute", (KeyValue.Append(key, value),)
        case "get", peer, key:
            return "query", peer, KeyValue.Get(key)
        case "flood", peer, count:
            return "submit", peer, "execute_many", _flood(count)
        case "isolate_leader", *_:
            return "isolate", LEADER
        case "link" | "plain", a, b, setting, value:
            return "link", a, b, setting, value
        case "link" | "plain", a, b, setting:  # back to the usual value
            return "link", a, b, setting, latency if setting == "latency" else 0.0
    return call


def _flood(count: int) -> tuple[KeyValue.Put, ...]:
    return tuple([KeyValue.Put("flood", n) for n in range(count)])


def from_python_lines(actions: Iterable[RawAction]) -> list[RawAction]:
    """Converts the actions of the version after 0.1.0, which stored a line such as ``c.kill('a')`` instead of a verb.

    Actions from later versions are returned unchanged.
    """
    return [
        action if action.verb.isidentifier() else (action.time, *_call_of_line(*action.call))
        for action in as_actions(actions)
    ]


def _call_of_line(line: str, value: Any = None) -> Call:
    """Parses one line of code into a ``Call``. A variable in the line refers to ``value``, which a client sent."""
    statement: Any = ast.parse(line).body[0]
    if type(statement).__name__ == "If":  # a fault on the leader, guarded by a check that there is one
        return statement.body[0].value.func.attr, LEADER
    if type(statement).__name__ == "With":  # ``with suppress(...):`` around a call
        statement = statement.body[0]
    if type(statement).__name__ == "Assign":  # ``c.link('a', 'b').loss = 0.3``
        target: Any = statement.targets[0]
        return "link", *map(ast.literal_eval, target.value.args), target.attr, ast.literal_eval(statement.value)
    if type(statement.value).__name__ == "ListComp":  # the same call for each peer
        return statement.value.elt.func.attr, EVERYBODY
    call = statement.value
    verb, owner = call.func.attr, call.func.value
    arguments = [value if type(node).__name__ == "Name" else _argument(node) for node in call.args]
    named = {keyword.arg: tuple(_argument(keyword.value)) for keyword in call.keywords}
    while type(owner).__name__ == "Attribute":  # ``c['a'].group``
        owner = owner.value
    if type(owner).__name__ == "Name":  # a method of the cluster
        return verb, *arguments
    peer = ast.literal_eval(owner.slice)
    if verb in ("execute", "execute_many"):
        return "submit", peer, verb, (arguments[0],) if verb == "execute" else arguments[0]
    if verb == "transfer_leadership":
        return "administer", peer, (), (), arguments[0]
    if verb.endswith(("voter", "voters")):
        named = named or {verb.partition("_")[0]: tuple(arguments)}
        return "administer", peer, named.get("add", ()), named.get("remove", ()), None
    return verb, peer, *arguments


def _argument(node: Any) -> Any:
    """Evaluates an argument, which is a literal, a ``KeyValue`` command, or a list comprehension of such commands."""
    if type(node).__name__ == "ListComp":
        return _flood(ast.literal_eval(node.generators[0].iter.args[0]))
    if type(node).__name__ == "Call":
        return getattr(KeyValue, node.func.attr)(*map(ast.literal_eval, node.args))
    return ast.literal_eval(node)
