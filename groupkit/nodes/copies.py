"""Copies the attributes of a running node, for ``peer.node``.

A plain ``deepcopy`` would follow a reference to the node into the whole simulation, fail at a lock, and make
``node.state is LEADER`` false. So such objects are put into its ``memo`` first, each as its own copy.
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

from groupkit.nodes.node import Node, empty_copy
from groupkit.plain import attributes, plain_copy, set_state
from groupkit.plain.objects import taken_apart
from groupkit.plain.ties import parts_of

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost

MOST_MEMBERS: Final = 200  # that are read of one outside object; a notebook may have huge lists


def copied_attributes(host: NodeHost) -> dict[str, Any]:
    """Returns deep copies of the attributes of a node. They share only what is not its own, or cannot be copied."""
    node, copies, objects = host.node, attributes(host.node), {}
    for name, value in copies.items():
        try:
            copies[name] = plain_copy(value)
        except (TypeError, RecursionError):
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
    owner = memo[id(node)] = empty_copy(node)  # for helpers that refer to their node
    for name, value in objects.items():
        with suppress(Exception):  # then it is shared, and its half-made copies are not used again
            tried = dict(memo)
            copies[name], memo = deepcopy(value, tried), tried
    set_state(owner, copies)
    return copies


def _nested_members(holder: Any) -> list[Any]:
    """Returns up to ``MOST_MEMBERS`` values inside an outside object, the nearest first."""
    found = list(islice(_members(holder), MOST_MEMBERS))
    if issubclass(type(holder), ModuleType):
        return found
    for member in found:  # grows while it is read
        if len(found) == MOST_MEMBERS:
            break
        if not issubclass(type(member), (ModuleType, type)):
            found += islice(_members(member), MOST_MEMBERS - len(found))
    return found


def _members(holder: Any) -> Iterable[Any]:
    """Returns the values directly in an outside object, such as ``Phase.IDLE`` or ``databases["a"]``."""
    kind = type(holder)
    if issubclass(kind, (Node, FunctionType, str, int, float)):
        return ()
    if issubclass(kind, dict):
        return dict.values(holder)
    if kind in (list, tuple, set, frozenset):
        return cast("Iterable[Any]", holder)
    with suppress(Exception):  # it has no attributes
        return cast("Iterable[Any]", object.__getattribute__(holder, "__dict__").values())
    return ()


def _cannot_be_copied(part: Any) -> bool:
    """Whether ``part`` is a sentinel, a resource that the end of its copy would close, or something like a lock."""
    kind = type(part)
    return kind is object or hasattr(kind, "__del__") or (kind is not FunctionType and len(taken_apart(part)) == 1)


def _outside_objects(host: NodeHost) -> Iterator[Any]:
    """Yields what does not belong to one node: other nodes with their values, and the variables around its code."""
    for other in host.shared.hosts.values():
        if other is not host:
            yield other.node
            yield from attributes(other.node).values()
    make = host.make
    around: list[Any] = [make, *make.args, *make.keywords.values()] if isinstance(make, partial) else [make]
    for cls in type(host.node).__mro__:
        if cls not in (Node, object):
            around += vars(cls).values()
            yield from list(getattr(sys.modules.get(cls.__module__), "__dict__", {}).values())
    yield from list(getattr(make, "__globals__", {}).values())
    for value in around:
        yield value
        if isinstance(value, FunctionType):
            yield from value.__defaults__ or ()
            yield from gc.get_referents(*value.__closure__ or ())  # the values of its outer variables
