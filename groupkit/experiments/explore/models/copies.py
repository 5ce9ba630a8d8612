"""Copies a node's attributes, and builds hashable keys that are equal if two nodes are in the same state.

``content`` builds the key of a value, and ``Copier`` copies the value. The two must be consistent: a copy has the same
key as its original, and shares no mutable objects with it. Unlike ``copy.deepcopy``, both also look inside functions,
at their closures and defaults. A ``Copier`` can also reverse the iteration order of sets, to reveal whether a handler
depends on that order.
"""

from __future__ import annotations

import copyreg
import gc
import itertools
import operator
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import is_dataclass
from enum import Enum
from types import (
    BuiltinFunctionType,
    CellType,
    CodeType,
    FrameType,
    FunctionType,
    GeneratorType,
    MethodType,
    ModuleType,
)
from typing import Any, Final

from groupkit.experiments.explore.models.model import CannotSearch
from groupkit.experiments.explore.randomness.draws import Dice
from groupkit.internal.new_builtins import DICTS, FROZENDICT
from groupkit.nodes.requests import Request
from groupkit.plain import short_repr, stable_repr

SharedObjects = Mapping[int, Any]  # objects that several nodes can reach, keyed by id; they are not copied
PLAIN: Final = frozenset({int, str, type(None), bytes})  # types whose values serve as their own keys
IMMUTABLE_TYPES: Final = frozenset(  # types whose values need not be copied
    {
        int, str, type(None), bytes, bool, float, complex, range, type, object, BuiltinFunctionType, ModuleType,
        CodeType,
    }
)  # fmt: skip
LARGEST_SET: Final = "sets"  # a key in ``seen`` whose value is the size of the largest set
HAS_ORDERED_DICT: Final = "dicts"  # a key in ``seen`` that is present if some dict has several items
ONLY_WATCHED: Final = "watched"  # a key in ``seen`` that the caller adds if the value does not have to be copied


class AnyOrder(set[Any]):
    """A set that iterates in reverse order, as do the sets that its operators and methods return."""

    def __iter__(self) -> Iterator[Any]:
        yield from reversed(list(super().__iter__()))

    def pop(self) -> Any:
        """Removes and returns the first element in this order."""
        if not self:
            raise KeyError("pop from an empty set")
        first = next(iter(self))
        self.discard(first)
        return first

    def __repr__(self) -> str:
        return stable_repr(set(self))


class AnyFrozenOrder(frozenset[Any]):
    """The frozenset counterpart of ``AnyOrder``, which iterates in reverse order."""

    def __iter__(self) -> Iterator[Any]:
        yield from reversed(list(super().__iter__()))

    def __repr__(self) -> str:
        return stable_repr(frozenset(self))


def _keep_order(kind: Any, base: Any) -> None:
    """Overrides the methods that ``kind`` inherits from ``base``, so that the new sets they return are of ``kind``."""
    for name in ("and", "or", "sub", "xor"):
        for method in (f"__{name}__", f"__r{name}__"):
            setattr(kind, method, _returning(kind, getattr(base, method)))
    for method in ("copy", "union", "intersection", "difference", "symmetric_difference"):
        setattr(kind, method, _returning(kind, getattr(base, method)))


def _returning(kind: Any, method: Any) -> Any:
    def call(self: Any, *others: Any) -> Any:
        result = method(self, *others)
        return result if result is NotImplemented else kind(result)

    return call


_keep_order(AnyOrder, set)
_keep_order(AnyFrozenOrder, frozenset)
_OTHER_ORDER: Final[dict[type, type]] = {set: AnyOrder, frozenset: AnyFrozenOrder}
_USUAL: Final[dict[type, type]] = {AnyOrder: set, AnyFrozenOrder: frozenset}
_SETS: Final = frozenset({*_OTHER_ORDER, *_USUAL})
_CONTAINERS: Final = frozenset({list, *DICTS, *_SETS})


def content(value: Any, seen: dict[Any, Any] | None = None, shared: SharedObjects = {}, ordered: bool = True) -> Any:  # noqa: B006
    """Returns a hashable key that is equal for values that behave in the same way.

    The order of a dict is significant (unless ``ordered`` is False), but the order of a set is not. Aliasing is
    significant too: two references to one list are not the same as two equal lists. To detect it, ``seen`` collects
    each mutable object as ``id -> (number, object)``. ``seen`` also receives the keys ``LARGEST_SET`` and
    ``HAS_ORDERED_DICT``. Objects in ``shared`` are compared by identity.

    Most keys have the form ``(type, *keys of the parts)``. An object that was seen before becomes
    ``("again", its number)``, which also handles cycles. With ``x = [7]``, the key of ``[x, x]`` is
    ``(list, (list, 7), ("again", 1))``.
    """
    kind = type(value)
    if kind in PLAIN:
        return value
    if kind is bool or kind is float:
        return kind, repr(value)  # True, 1 and 1.0 are equal in Python, but must get different keys
    if kind is tuple:
        return kind, *[part if type(part) in PLAIN else content(part, seen, shared, ordered) for part in value]
    if kind not in _CONTAINERS:
        # ``waiting.append`` has an immutable type, but its key must include the list ``waiting``.
        if (kind in IMMUTABLE_TYPES and not _is_bound(value)) or isinstance(value, type):
            return value
        if kind is Dice:  # a node's ``self.random``, whose state is irrelevant because the search picks its results
            return kind
        if kind is FunctionType and not _has_own_values(value) and id(value) not in shared:
            return value.__code__  # a ``lambda`` makes a new function each time, always with the same code
    if id(value) in shared:
        return "shared", id(value)
    seen = {} if seen is None else seen
    if kind not in (frozenset, FROZENDICT) and (kind in _CONTAINERS or _may_change(value)):
        if id(value) in seen:
            number, _ = seen[id(value)]
            return "again", number
        seen[id(value)] = len(seen), value  # keep a reference, so that the id cannot be reused
    if kind is list:
        return kind, *[part if type(part) in PLAIN else content(part, seen, shared, ordered) for part in value]
    if kind in DICTS:
        if len(value) > 1:
            seen[HAS_ORDERED_DICT] = True
        items = [(content(k, seen, shared, ordered), content(v, seen, shared, ordered)) for k, v in value.items()]
        return (kind, *items) if ordered else (kind, frozenset(items))
    if kind in _SETS:
        seen[LARGEST_SET] = max(len(value), seen.get(LARGEST_SET, 0))
        parts = [part if type(part) in PLAIN else content(part, seen, shared, ordered) for part in value]
        return _USUAL.get(kind, kind), frozenset(parts)
    is_iterator = kind is GeneratorType or kind.__module__ == "itertools"
    parts = _position_of(value) if is_iterator and ONLY_WATCHED in seen else _parts(value)
    return kind, *[content(part, seen, shared, ordered) for part in parts]


def without_list_order(key: Any) -> Any:
    """Converts a key from ``content`` into one that ignores the order of the items in lists."""
    if type(key) is not tuple and type(key) is not frozenset:
        return key
    parts = [without_list_order(part) for part in key]
    return frozenset(Counter(parts).items()) if type(key) is tuple and key[:1] == (list,) else type(key)(parts)


def seen_objects(seen: Mapping[Any, Any]) -> dict[int, Any]:
    """Returns the objects that ``content`` has collected in ``seen``, keyed by id."""
    entries = [seen[key] for key in seen if key not in (LARGEST_SET, HAS_ORDERED_DICT, ONLY_WATCHED)]
    return {id(value): value for _, value in entries}


def _may_change(value: Any) -> bool:
    """Whether an object is mutable, so that two references to it behave differently from two equal objects."""
    return not isinstance(value, Enum | Request) and not _is_frozen(type(value))


def _parts(value: Any) -> list[Any]:
    """Returns the values from which an object's key is built."""
    kind = type(value)
    if kind is FunctionType:
        return [value.__code__, *_own_values(value)]
    if kind is CellType:
        return in_cell(value)
    if kind is MethodType:
        return [value.__name__ if type(value.__self__) is Dice else value.__func__, value.__self__]
    if kind is BuiltinFunctionType:
        return [value.__name__, value.__self__]
    try:
        made = value.__reduce_ex__(4)  # the recipe from which ``copy`` and ``pickle`` rebuild the object
    except TypeError:
        text = f"explore copies the attributes of nodes, but {short_repr(value)} cannot be copied"
        raise CannotSearch(text) from None
    if isinstance(made, str):  # a constant
        return [made]
    return [list(part) if isinstance(part, Iterator) else part for part in made]


def _position_of(iterator: Any) -> list[Any]:
    """Returns values that change when an iterator advances, for the kinds of iterator that Python cannot copy."""
    if type(iterator) is itertools.cycle:  # It does not reveal its position, so it has to count as changed.
        return [object()]
    held = [part for part in gc.get_referents(iterator) if type(part) is not FrameType]
    if type(iterator) is GeneratorType:
        return [iterator.gi_frame and iterator.gi_frame.f_lasti, *held]
    return [repr(iterator), *held]  # The text of a ``count`` has its next number.


def _is_bound(value: Any) -> bool:
    """Whether ``value`` is a built-in method of an object, such as ``waiting.append``."""
    return type(value) is BuiltinFunctionType and not isinstance(value.__self__, ModuleType | type | None)


def _own_values(function: FunctionType) -> list[Any]:
    return [function.__closure__, function.__defaults__, function.__kwdefaults__, function.__dict__]


def _has_own_values(function: FunctionType) -> bool:
    """Whether a function has a closure, defaults or attributes, any of which could change."""
    return any(_own_values(function))


def in_cell(cell: CellType) -> list[Any]:
    """Returns the value in a closure cell as a one-item list, or an empty list if the variable is not set."""
    try:
        return [cell.cell_contents]
    except ValueError:
        return []


def _is_frozen(kind: type) -> bool:
    return is_dataclass(kind) and kind.__dataclass_params__.frozen  # type: ignore[attr-defined]


class Copier:
    """Copies values like ``copy.deepcopy``, but also copies functions, with their closures and defaults.

    Functions are copied because a function that a node stores is part of its state. Objects in ``shared`` are not
    copied. With ``reorder``, copied sets iterate in reverse order. If the ``dicts`` attribute is also set, so do dicts.
    """

    def __init__(self, shared: SharedObjects, reorder: bool = False) -> None:
        self._shared = shared
        self._reorder = reorder
        self.dicts = False

    def copy(self, value: Any, memo: dict[int, Any]) -> Any:
        """Returns a copy of ``value``. ``memo`` holds the copies made so far, keyed by the ids of their originals."""
        kind = type(value)
        if kind in IMMUTABLE_TYPES:
            return getattr(self.copy(value.__self__, memo), value.__name__) if _is_bound(value) else value
        if id(value) in memo:
            return memo[id(value)]
        if id(value) in self._shared or kind is Dice or isinstance(value, type):
            return value
        if kind is list:
            new: list[Any] = []
            memo[id(value)] = new
            new.extend([part if type(part) in PLAIN else self.copy(part, memo) for part in value])
            return new
        if kind is dict:
            return self._copy_dict(value, memo)
        if kind is FROZENDICT:
            items = reversed(value.items()) if self._reorder and self.dicts else value.items()
            copied = FROZENDICT({self.copy(name, memo): self.copy(part, memo) for name, part in items})
            return memo.setdefault(id(value), copied)
        if kind in _SETS:
            new_kind: Any = (_OTHER_ORDER if self._reorder else _USUAL).get(kind, kind)
            memo[id(value)] = new_kind([part if type(part) in PLAIN else self.copy(part, memo) for part in value])
            return memo[id(value)]
        if kind is tuple:
            parts = [part if type(part) in PLAIN else self.copy(part, memo) for part in value]
            return value if all(map(operator.is_, parts, value)) else memo.setdefault(id(value), tuple(parts))
        return self._copy_object(value, memo)

    def _copy_dict(self, value: dict[Any, Any], memo: dict[int, Any]) -> dict[Any, Any]:
        new: dict[Any, Any] = {}
        memo[id(value)] = new
        for name, part in reversed(value.items()) if self._reorder and self.dicts else value.items():
            new[self.copy(name, memo)] = self.copy(part, memo)
        return new

    def _copy_object(self, value: Any, memo: dict[int, Any]) -> Any:
        if isinstance(value, Request):
            request = memo[id(value)] = Request(value.client, value.key, self.copy(value.value, memo), value.attempt)
            request.open = value.open
            return request
        if isinstance(value, FunctionType):
            return self._copy_function(value, memo) if _has_own_values(value) else value
        if isinstance(value, CellType):
            cell = memo[id(value)] = CellType()
            for contents in in_cell(value):
                cell.cell_contents = self.copy(contents, memo)
            return cell
        if isinstance(value, MethodType):
            function, owner = value.__func__, value.__self__
            # A function defined in the class is shared by all instances. One that was bound manually is part of the
            # state.
            of_class = any(function in vars(base).values() for base in type(owner).__mro__)
            return MethodType(function if of_class else self.copy(function, memo), self.copy(owner, memo))
        deepcopy = getattr(value, "__deepcopy__", None)
        if deepcopy is not None:
            new = memo[id(value)] = deepcopy(memo)
            return new
        reduce = copyreg.dispatch_table.get(type(value))
        made = value.__reduce_ex__(4) if reduce is None else reduce(value)
        return value if isinstance(made, str) else self._make(value, made, memo)

    def _copy_function(self, value: FunctionType, memo: dict[int, Any]) -> Any:
        cells = tuple([self.copy(cell, memo) for cell in value.__closure__ or ()])
        if id(value) in memo:  # the function's closure refers to the function itself
            return memo[id(value)]
        new = FunctionType(value.__code__, value.__globals__, value.__name__, None, cells or None)
        memo[id(value)] = new
        new.__defaults__ = self.copy(value.__defaults__, memo)
        new.__kwdefaults__ = self.copy(value.__kwdefaults__, memo)
        new.__dict__.update(self.copy(value.__dict__, memo))
        new.__qualname__, new.__module__ = value.__qualname__, value.__module__
        return new

    def _make(self, value: Any, made: tuple[Any, ...], memo: dict[int, Any]) -> Any:
        """Builds a copy of ``value`` from ``made``, the result of its ``__reduce_ex__``."""
        # Keep the temporary parts of ``made`` alive, or new objects could reuse their ids in ``memo``. The key 0 is
        # safe because no object has that id.
        memo.setdefault(0, []).append(made)
        function, arguments, *more = made
        state, items, pairs, set_state = [*more, None, None, None, None][:4]
        new = function(*[self.copy(part, memo) for part in arguments])
        memo[id(value)] = new
        if state is not None:
            state = self.copy(state, memo)
            if set_state is not None:
                set_state(new, state)
            elif hasattr(new, "__setstate__"):
                new.__setstate__(state)
            else:
                attributes, slots = state if type(state) is tuple else (state, None)
                if attributes:
                    vars(new).update(attributes)
                for name, part in (slots or {}).items():
                    setattr(new, name, part)
        for part in items or ():
            new.append(self.copy(part, memo))
        for name, part in pairs or ():
            new[self.copy(name, memo)] = self.copy(part, memo)
        return new
