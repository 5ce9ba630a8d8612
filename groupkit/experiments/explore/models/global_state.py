"""Detects when users' code changes global variables, class attributes or closure variables.

These are shared by all branches of a search (``explore``), and by all runs of a storm (a test with random faults).
Anything that one branch or run stores there leaks into the next, so callers raise an error or warn if it happens::

    outside = Outside([handler])    # before the user's code runs
    handler()                       # does votes.append(...) on a global list
    outside.changed()               # "votes"

``Outside`` follows the names in the bytecode of the user's functions. It takes a ``Snapshot`` of the variables and
attributes that it finds (each is a ``Place``), and ``changed`` compares that snapshot with a new one. The functions at
the end of this file list the user's code, for callers that inspect its bytecode.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import is_dataclass
from enum import EnumType
from functools import partial
from inspect import getattr_static
from types import BuiltinFunctionType, CodeType, FunctionType, MethodType, ModuleType
from typing import Any, Final, NamedTuple

from groupkit.experiments.explore.models.copies import ONLY_WATCHED, content, in_cell, seen_objects
from groupkit.internal.bytecode import global_paths, names_set
from groupkit.internal.lazy_imports import LAZY_IMPORT, has_lazy_submodule, variable
from groupkit.plain.references import held_code, imported_variables
from groupkit.plain.user_code import UserCode, module_of

MAX_OBJECTS_PER_EVENT: Final = 2_000  # with more objects than this, compare only at the end, not after every event


class Place(NamedTuple):
    """A variable or attribute to watch. ``name`` is for error messages, and ``read()`` returns the value in a list."""

    name: str
    read: Callable[[], list[Any]]


class Snapshot(NamedTuple):
    """The values of some watched variables and attributes at one point in time."""

    contents: list[Any]  # for each ``Place``, a key that stays equal as long as nothing in its value changes
    objects: dict[int, Any]  # the mutable objects in the values, at any depth, keyed by id


class Outside:
    """Watches the state that ``functions`` can reach other than through their arguments.

    The initial snapshot is taken when this object is created. ``common`` maps names to additional objects to watch. If
    ``variables`` is False, the functions' own defaults and closure variables are not watched.

    ``shared`` holds the objects that were found, keyed by id. ``many`` is true if there are so many that calling
    ``changed`` after every event would be too slow. ``functions`` holds the user's functions, including those inside
    other values, such as a table of handlers.

    A lazy import is followed only once the user's code has run it. ``changed`` then takes a further snapshot.
    """

    # These have defaults, because older pickles lack them.
    _lazy: Sequence[tuple[Any, tuple[str, ...]]] = ()  # the arguments of ``_follow`` that have led to a lazy import
    _late: Sequence[tuple[list[Place], list[Any]]] = ()  # the places behind lazy imports, with their first contents

    def __init__(self, functions: Iterable[Any], common: Mapping[str, Any] = {}, variables: bool = True) -> None:
        functions = list(functions)
        self._user_code = UserCode(functions or common.values())
        self._variables = variables
        self._visited: dict[int, Any] = {}
        self._classes: set[type] = set()
        self._set: set[str] = set()  # the names of the variables and attributes that some function assigns to
        self._found: dict[tuple[str, int], Place] = {}  # keyed by (name, id of the owning class, cell, etc.)
        self.shared: dict[int, Any] = {}
        self.functions: dict[int, FunctionType] = {}
        for function in functions:
            self._visit(function)
        for name, value in common.items():
            if id(value) not in self._visited:
                self._add(name, name, value, partial(_item, common, name))
        self._places = self._changeable(self._found)
        before = _snapshot(self._places)
        self._before = before.contents
        self.shared.update(before.objects)
        self.many = len(before.objects) > MAX_OBJECTS_PER_EVENT

    @property
    def has_lazy_imports(self) -> bool:
        """Whether the functions use a lazy import that has not run, so that its code and variables are unknown."""
        return bool(self._lazy)

    @property
    def has_late_places(self) -> bool:
        """Whether some variables were found only after a lazy import had run, so that their first change was missed."""
        return bool(self._late)

    def _changeable(self, keys: Iterable[tuple[str, int]]) -> list[Place]:
        return [self._found[key] for key in keys if self._may_change(key[0], self._found[key])]

    def _may_change(self, name: str, place: Place) -> bool:
        """Whether some function assigns to ``name``, or the value at ``place`` is mutable."""
        objects = _snapshot([place]).objects
        return name in self._set or len(objects) > 1  # one object is just the list that ``place.read`` returns

    @property
    def is_constant(self) -> bool:
        """Whether nothing that the functions can reach is able to change."""
        return not self._places

    @property
    def names(self) -> list[str]:
        """The names of the variables and attributes that can change."""
        return [place.name for place in self._places]

    def changed(self) -> str:
        """Returns the name of a variable or an attribute that has changed, or ""."""
        if not (self._places or self._lazy or self._late):  # the usual case, after each event of a search
            return ""
        return next(self.changes(), "")

    def changes(self) -> Iterator[str]:
        """Yields the name of each variable and attribute that has changed."""
        self._follow_new_imports()
        for places, contents in [(self._places, self._before), *self._late]:
            for place, before, now in zip(places, contents, _snapshot(places).contents):
                if now != before:
                    yield place.name

    def _follow_new_imports(self) -> None:
        """Starts to watch the variables behind the lazy imports that the user's code has run since the last call."""
        waiting, self._lazy = self._lazy, ()
        known = len(self._found)
        for owner, names in waiting:
            self._follow(owner, names)
        if places := self._changeable(list(self._found)[known:]):
            before = _snapshot(places)
            self._late = [*self._late, (places, before.contents)]
            self.shared.update(before.objects)

    # Finding the variables and attributes to watch.

    def _visit(self, value: Any) -> None:
        """Looks for variables to watch in a function, in a wrapper around a function, or in an object's class."""
        if id(value) in self._visited:
            return
        self._visited[id(value)] = value
        if isinstance(value, staticmethod | classmethod | MethodType):
            self._visit(value.__func__)
        elif isinstance(value, property):
            self._visit(value.fget)
            self._visit(value.fset)
        elif isinstance(value, partial):
            self._visit(value.func)
        elif isinstance(value, FunctionType):
            # ``functools.wraps`` copies the user's ``__module__`` to a library's wrapper. Only ``__globals__`` shows in
            # which module the wrapper was written. ``in self._user_code`` tests the name of a module.
            if hasattr(value, "__wrapped__") and value.__globals__.get("__name__") not in self._user_code:
                self._visit(value.__wrapped__)  # the state of a library's decorator is not the user's state
            elif value.__module__ in self._user_code:
                self._visit_function(value)
        elif getattr_static(value, "__wrapped__", None) is not None:  # such as a function with functools.cache
            self._visit(value.__wrapped__)
        elif not isinstance(value, ModuleType | BuiltinFunctionType):
            self._visit_class(value if isinstance(value, type) else type(value))
        self._visit_held([value])

    def _visit_held(self, values: list[Any]) -> None:
        """Looks for global variables and class attributes to watch in the code that ``values`` hold.

        The closure of such a function is part of the value that holds it, which may be the private state of one node.
        """
        for code in held_code(values, self._user_code):
            if isinstance(code, type):
                self._visit_class(code)
            elif id(code) not in self.functions and code.__module__ in self._user_code:
                self.functions[id(code)] = code
                if code.__globals__.get("__name__") in self._user_code:  # See ``_visit`` about ``functools.wraps``.
                    self._watch_globals(code)
                self._visit_held(_own_values(code))

    def _visit_class(self, cls: type) -> None:
        if isinstance(cls, EnumType):  # its members are fixed
            return
        for owner in cls.__mro__:
            if owner.__module__ in self._user_code and owner not in self._classes:
                self._classes.add(owner)
                for name, value in list(vars(owner).items()):
                    # Watch only data, such as ``votes = []``. Skip the entries that Python and ``abc`` add, and
                    # descriptors such as methods.
                    if not name.startswith("__") and not name.startswith("_abc_") and not hasattr(value, "__get__"):
                        self._add(f"{owner.__name__}.{name}", name, value, partial(_item, owner, name))
                    # Skip this function, which Python adds. It refers to the class's dict, which Python itself
                    # changes.
                    if name != "__annotate_func__":
                        self._visit(value)

    def _visit_function(self, function: FunctionType) -> None:
        self.shared[id(function)] = function
        if function.__dict__:
            name = function.__name__
            self._found[name, id(function)] = Place(f"an attribute of {name}", lambda: [function.__dict__])
        if self._variables:
            if function.__defaults__ or function.__kwdefaults__:
                place = Place(f"a default argument of {function.__name__}", partial(_defaults, function))
                self._found["", id(function)] = place
            for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
                self.shared[id(cell)] = cell
                for value in in_cell(cell):
                    self._add(name, name, value, partial(in_cell, cell))
        self._watch_globals(function)

    def _watch_globals(self, function: FunctionType) -> None:
        self._set.update(names_set(function.__code__))
        for names in global_paths(function.__code__):
            self._follow(function.__globals__, names)
        for module, name in imported_variables(function.__code__, self._user_code):
            self._follow(vars(module), (name,))

    def _follow(self, owner: Any, names: tuple[str, ...]) -> None:
        """Watches a global variable, and follows a dotted name such as ``settings.limits`` into modules and classes."""
        for depth, name in enumerate(names, 1):
            if isinstance(owner, dict) and name not in owner:  # a builtin
                return
            (value,) = _item(owner, name)
            is_unloaded_submodule = depth > 1 and has_lazy_submodule(owner, name)
            if type(value) is LAZY_IMPORT or is_unloaded_submodule:  # Running the import is not a change.
                self._lazy = [*self._lazy, (owner, names[depth - 1 :])]
                return
            self._add(".".join(names[:depth]), name, value, partial(_item, owner, name))
            if not isinstance(value, ModuleType | type) or module_of(value) not in self._user_code:
                return
            owner = value

    def _add(self, shown: str, name: str, value: Any, read: Callable[[], list[Any]]) -> None:
        """Watches a variable unless it holds code, and looks for more variables to watch in its ``value``.

        ``shown`` is the name to use in errors, such as "Paxos.votes" if ``name`` is "votes". ``read`` must be a
        ``partial`` whose first argument is the owner of the variable.
        """
        if not isinstance(value, type | FunctionType | BuiltinFunctionType | ModuleType | property):
            self._found[name, id(read.args[0])] = Place(shown, read)  # type: ignore[attr-defined]
            if is_dataclass(value):
                # A frozen dataclass is immutable, so no snapshot lists it. It must still count as shared: otherwise a
                # search would copy it along with its node, and ``self.phase is IDLE`` would be false for the copy.
                self.shared[id(value)] = value
        self._visit(value)


def _snapshot(places: Iterable[Place]) -> Snapshot:
    contents = []
    # ``seen`` is shared between the calls, so that ``content`` detects aliasing between variables.
    seen: dict[Any, Any] = {ONLY_WATCHED: True}
    for place in places:
        try:
            contents.append(content(place.read(), seen))
        except Exception:  # the value cannot be copied, for example because it is a file
            contents.append(repr(place.read()))
    return Snapshot(contents, seen_objects(seen))


def _defaults(function: FunctionType) -> list[Any]:
    return [function.__defaults__, function.__kwdefaults__]


def _own_values(function: FunctionType) -> list[Any]:
    closure = [value for cell in function.__closure__ or () for value in in_cell(cell)]
    return [*_defaults(function), vars(function), *closure]


def _item(owner: Any, name: str) -> list[Any]:
    names: Mapping[str, Any] = owner if isinstance(owner, dict) else vars(owner)
    return [variable(names, name)]


def _methods(cls: type) -> list[CodeType]:
    """Returns the code of the methods that a user wrote for ``cls``."""
    return [
        value.__code__
        for owner in cls.__mro__
        if not owner.__module__.startswith("groupkit.nodes.")
        for value in vars(owner).values()
        if isinstance(value, FunctionType)
    ]


def functions_of(roots: Iterable[Any]) -> list[FunctionType]:
    """Returns the user's functions and methods that are reachable from these functions, classes and objects."""
    outside = Outside(roots)
    return [value for value in (outside.shared | outside.functions).values() if isinstance(value, FunctionType)]


def code_of(roots: Sequence[Any]) -> Iterator[CodeType]:
    """Yields the code of these functions and objects, and of the user's functions that they call."""
    for root in roots:
        yield from [root.__code__] if isinstance(root, FunctionType) else _methods(type(root))
    yield from (function.__code__ for function in functions_of(roots))


def takes_elements(cls: type) -> bool:
    """Guesses from the names in its methods whether ``cls`` may depend on a set's order, as ``votes.pop()`` does."""
    return any(not {"pop", "next", "iter", "list", "tuple"}.isdisjoint(code.co_names) for code in _methods(cls))
