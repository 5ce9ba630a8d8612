"""Copies the attributes of a running node, for ``peer.node``.

A plain ``deepcopy`` has three problems. It would follow a reference to the node and copy the whole simulation, it would
fail on a lock, and it would copy constants, so that ``node.state is LEADER`` would be false. To avoid this, we add such
objects to the ``memo`` of ``deepcopy`` beforehand, which makes it treat them as already copied.

An *outside object* is one that does not belong to the node, such as another node or a global variable.
"""

from __future__ import annotations

import gc
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from copy import deepcopy
from functools import partial
from itertools import islice
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any, Final, cast

from groupkit.internal.lazy_imports import resolved_variables
from groupkit.internal.new_builtins import FROZENDICT
from groupkit.nodes.node import Node, empty_copy
from groupkit.plain import attributes, plain_copy, set_state
from groupkit.plain.aliasing import parts_of
from groupkit.plain.objects import taken_apart

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost

MAX_MEMBERS: Final = 200  # how many members of one outside object are inspected; a notebook may have huge lists


def copied_attributes(host: NodeHost) -> dict[str, Any]:
    """Returns deep copies of a node's attributes. Outside objects and uncopyable objects are shared instead."""
    node, copies, objects = host.node, attributes(host.node), {}
    for name, value in copies.items():
        try:
            copies[name] = plain_copy(value)
        except TypeError, RecursionError:
            objects[name] = value
    if not objects:
        return copies
    memo = {id(value): value for value in _outside_objects(host)}
    parts = parts_of(objects, node, copied=True, ends=memo)
    classes = {type(part) for part in parts.values()}
    members: list[Any] = []
    for holder in [*memo.values(), *classes]:
        members += _nested_members(holder)
    memo.update({key: parts[key] for key in parts.keys() & map(id, members)})
    memo.update({key: part for key, part in parts.items() if _cannot_be_copied(part)})
    memo.update({id(part): part for part in gc.get_referents(*parts.values()) if isinstance(part, ModuleType)})
    owner = memo[id(node)] = empty_copy(node)  # for helper objects that refer back to their node
    for name, value in objects.items():
        with suppress(Exception):  # on failure, the value is shared, and its partial copies are discarded
            tried = dict(memo)
            copies[name], memo = deepcopy(value, tried), tried
    set_state(owner, copies)
    return copies


def _nested_members(holder: Any) -> list[Any]:
    """Returns up to ``MAX_MEMBERS`` values that are nested in an outside object, in breadth-first order."""
    found = list(islice(_members(holder), MAX_MEMBERS))
    if issubclass(type(holder), ModuleType):
        return found
    for member in found:  # the list grows during the loop
        if len(found) == MAX_MEMBERS:
            break
        if not issubclass(type(member), (ModuleType, type)):
            found += islice(_members(member), MAX_MEMBERS - len(found))
    return found


def _members(holder: Any) -> Iterable[Any]:
    """Returns the values that an outside object holds directly, such as ``Phase.IDLE`` or ``databases["a"]``."""
    kind = type(holder)
    if issubclass(kind, (Node, FunctionType, str, int, float)):
        return ()
    if issubclass(kind, dict):
        return dict.values(holder)
    if kind is FROZENDICT:
        return cast("Iterable[Any]", holder.values())
    if kind in (list, tuple, set, frozenset):
        return cast("Iterable[Any]", holder)
    with suppress(Exception):  # it may have no ``__dict__``
        return cast("Iterable[Any]", object.__getattribute__(holder, "__dict__").values())
    return ()


def _cannot_be_copied(part: Any) -> bool:
    """Whether ``part`` is a sentinel, a resource that its copy's ``__del__`` would close, or something like a lock."""
    kind = type(part)
    return kind is object or hasattr(kind, "__del__") or (kind is not FunctionType and len(taken_apart(part)) == 1)


def _outside_objects(host: NodeHost) -> Iterator[Any]:
    """Yields the objects that do not belong to this node.

    These are the other nodes and their attributes, and the variables that the node's class and factory can see.
    """
    for other in host.shared.hosts.values():
        if other is not host:
            yield other.node
            yield from attributes(other.node).values()
    make = host.make
    around: list[Any] = [make, *make.args, *make.keywords.values()] if isinstance(make, partial) else [make]
    for cls in type(host.node).__mro__:
        if cls not in (Node, object):
            around += vars(cls).values()
            yield from resolved_variables(getattr(sys.modules.get(cls.__module__), "__dict__", {})).values()
    yield from resolved_variables(getattr(make, "__globals__", {})).values()
    for value in around:
        yield value
        if isinstance(value, FunctionType):
            yield from value.__defaults__ or ()
            yield from gc.get_referents(*value.__closure__ or ())  # the values in its closure
