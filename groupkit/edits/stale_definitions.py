"""Finds the notebook's definitions that have to run again, because they hold a value of a class that was replaced.

After ``class Hall: empty = Status.FREE``, rerunning only the cell of ``Status`` leaves the earlier member in ``Hall``.
A definition that holds such a class, as a machine does with ``commands = (Order,)``, has to run again after it.

Looking up a global variable does not count, because that finds the latest value. Nor does an annotation, because
Python does not use it to compute anything.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Sequence
from typing import Any

from groupkit.edits.used_code import used_values
from groupkit.edits.user_files import user_imports
from groupkit.plain.definitions import Scope
from groupkit.plain.used_classes import ANNOTATIONS

Use = tuple[str, Any, Scope]  # See ``used_values``.


def stale_definitions(code: Sequence[Any], ignored: Iterable[Any]) -> tuple[str, list[str]]:
    """Returns the name of a replaced class of which ``code`` holds an instance, and the variables to define again.

    The variables are in the order in which their cells have to run. Both results are empty if there is no such class.
    The contents of the ``ignored`` containers do not count.
    """
    variables = vars(sys.modules["__main__"])
    annotations = [value for name, value, _ in used_values(code, user_imports()) if name.startswith(ANNOTATIONS)]
    ignored = [*ignored, *annotations]
    used = list(used_values(code, user_imports(), ignored))
    named = {name: value for name, value, scope in used if _is_lookup((name, value, scope), variables)}

    # An earlier class that the code names, as in ``OldPay``, is kept on purpose.
    kept = [value for value in named.values() if issubclass(type(value), type)]
    kinds = dict.fromkeys(type(value) for _, value, _ in used)
    leftovers = [kind for kind in kinds if _is_replaced(kind, variables) and kind not in kept]
    if not leftovers:
        return "", []

    for _, value, _ in used:  # The machine's own class is not looked up by its name.
        if issubclass(type(value), type) and variables.get(name := value.__qualname__) is value:
            named[name] = value
    named = {name: value for name, value in named.items() if not any(value is one for one in ignored)}
    held = {name: _held_by(value, [*ignored, *named.values()], variables) for name, value in named.items()}
    return leftovers[0].__qualname__, _in_order_of_rerun(named, held, leftovers)


def _is_lookup(use: Use, variables: Scope) -> bool:
    name, value, scope = use
    return scope is variables and name in variables and variables[name] is value


def _is_replaced(kind: type, variables: Scope) -> bool:
    current = variables.get(kind.__qualname__) if kind.__module__ == "__main__" else None
    return issubclass(type(current), type) and current not in kind.__mro__


def _held_by(definition: Any, boundaries: list[Any], variables: Scope) -> list[Any]:
    """Returns ``definition`` and what it holds. It does not look inside the other ``boundaries``."""
    others = [value for value in boundaries if value is not definition]
    uses = used_values([definition], user_imports(), others)
    return [value for name, value, scope in uses if not _is_lookup((name, value, scope), variables)]


def _in_order_of_rerun(named: dict[str, Any], held: dict[str, list[Any]], leftovers: list[type]) -> list[str]:
    """Returns the names of the stale definitions. Each comes after the stale definitions that it holds."""
    stale = [name for name, values in held.items() if any(type(value) in leftovers for value in values)]
    parts: dict[str, set[str]] = {}  # the names of the other definitions that each one holds
    for name, values in held.items():
        held_ids = {id(value) for value in values if value is not named[name]}
        parts[name] = {other for other, definition in named.items() if id(definition) in held_ids}
    for name in stale:  # The list grows during the iteration.
        stale += [holder for holder in named if name in parts[holder] and holder not in stale]

    ordered: list[str] = []
    while stale:
        # Two definitions can hold each other, for example through a registry. Either may then come first.
        name = next((one for one in stale if parts[one].isdisjoint(stale)), stale[0])
        ordered.append(name)
        stale.remove(name)
    return ordered
