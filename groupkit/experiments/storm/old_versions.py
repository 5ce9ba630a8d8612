"""The actions of storms that earlier versions pickled."""

from __future__ import annotations

import ast
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from groupkit.cluster.actions import EVERYBODY, LEADER
from groupkit.machines import KeyValue

if TYPE_CHECKING:
    from groupkit.experiments.storm.faults import Action


def without_verbs(acts: Iterable[tuple[Any, ...]], latency: tuple[float, float]) -> tuple[Action, ...]:
    """Of version 0.1.0, which had verbs of its own for clients and the leader."""
    return tuple([(time, *_action(verb, arguments, latency)) for time, verb, arguments in acts])


def _action(verb: str, arguments: tuple[Any, ...], latency: tuple[float, float]) -> Action:
    if verb == "append":
        peer, key, value = arguments
        return "submit", peer, "execute", (KeyValue.Append(key, value),)
    if verb == "get":
        return "query", arguments[0], KeyValue.Get(arguments[1])
    if verb == "flood":
        peer, count = arguments
        return "submit", peer, "execute_many", tuple([KeyValue.Put("flood", n) for n in range(count)])
    if verb == "isolate_leader":
        return "isolate", LEADER
    if verb in ("link", "plain"):
        a, b, name, *value = arguments
        return "link", a, b, name, value[0] if value else latency if name == "latency" else 0.0
    return verb, *arguments


def without_lines(actions: Iterable[tuple[Any, ...]]) -> tuple[Action, ...]:
    """Of the version after 0.1.0, whose actions were lines of Python, such as ``c.kill('a')``, with their times."""
    return tuple([action if action[1].isidentifier() else (action[0], *_read(*action[1:])) for action in actions])


def _read(line: str, value: Any = None) -> Action:
    """The action of a line. ``value`` is what a client sent, if the line calls it so."""
    statement: Any = ast.parse(line).body[0]
    if type(statement).__name__ == "If":
        return statement.body[0].value.func.attr, LEADER
    if type(statement).__name__ == "With":
        statement = statement.body[0]
    if type(statement).__name__ == "Assign":
        target: Any = statement.targets[0]
        return "link", *map(ast.literal_eval, target.value.args), target.attr, ast.literal_eval(statement.value)
    if type(statement.value).__name__ == "ListComp":
        return statement.value.elt.func.attr, EVERYBODY
    call = statement.value
    verb, owner = call.func.attr, call.func.value
    given = [value if type(one).__name__ == "Name" else _argument(one) for one in call.args]
    named = {one.arg: tuple(_argument(one.value)) for one in call.keywords}
    while type(owner).__name__ == "Attribute":  # ``c['a'].group``
        owner = owner.value
    if type(owner).__name__ == "Name":
        return verb, *given
    peer = ast.literal_eval(owner.slice)
    if verb in ("execute", "execute_many"):
        return "submit", peer, verb, (given[0],) if verb == "execute" else given[0]
    if verb == "transfer_leadership":
        return "administer", peer, (), (), given[0]
    if verb.endswith(("voter", "voters")):
        named = named or {verb.partition("_")[0]: tuple(given)}
        return "administer", peer, named.get("add", ()), named.get("remove", ()), None
    return verb, peer, *given


def _argument(node: Any) -> Any:
    """A literal, a command of ``KeyValue``, or many of them that count up."""
    if type(node).__name__ == "ListComp":
        count = ast.literal_eval(node.generators[0].iter.args[0])
        return tuple([KeyValue.Put("flood", n) for n in range(count)])
    if type(node).__name__ == "Call":
        return getattr(KeyValue, node.func.attr)(*map(ast.literal_eval, node.args))
    return ast.literal_eval(node)
