"""Computes digests of settings, which are equal in two processes if the settings have the same content.

Pickles cannot be compared instead, because they depend on the order of sets and on which strings happen to be shared.
The digest of an object that cannot be pickled, such as a lock or a connection, covers only its type. So does that of a
random generator, whose state is expected to differ; see ``generators.py``.
"""

from __future__ import annotations

import copyreg
import os
import re
import sys
from collections.abc import Iterable, Iterator
from enum import Enum
from functools import cache
from hashlib import sha1
from pathlib import Path, PurePath
from pickle import PickleBuffer
from types import CellType, CodeType, FunctionType, MappingProxyType, ModuleType, SimpleNamespace
from typing import Any, Final, NamedTuple
from uuid import uuid4

from groupkit.experiments import by_value
from groupkit.experiments.sweep.workers.generators import is_generator
from groupkit.experiments.sweep.workers.pickles import ATOMS, per_process_references
from groupkit.experiments.sweep.workers.settings import Key, attributes_of, is_importable
from groupkit.internal.lazy_imports import LAZY_IMPORT
from groupkit.internal.new_builtins import DICTS
from groupkit.plain.user_code import is_library, module_of

CONTAINER_MODULES: Final = ("builtins", "collections", "functools", "types")  # Their objects hold the user's values.
_is_library: Final = cache(is_library)


class _Seen(NamedTuple):
    value: Any  # This keeps the object alive, so that no other object gets its ID.
    first_key: Key
    digest: str


class Digests:
    """The digests of these settings, which belong to ``modules``.

    A digest also shows with which other setting an object is shared. ``generators`` lists the random generators that
    were found, each with the setting that holds it.
    """

    def __init__(self, settings: dict[Key, Any], modules: Iterable[str]) -> None:
        self._references = per_process_references()
        self._folders = _Folders(modules)
        self._seen: dict[int, _Seen] = {}
        self._group_of = {key: {key} for key in settings}
        self.generators: list[tuple[Key, Any]] = []
        self.by_key = {key: self._digest_of_setting(value, key) for key, value in settings.items()}

    def groups(self) -> list[list[Key]]:
        """Returns the keys of each group of settings that share objects."""
        groups = {id(group): group for group in self._group_of.values()}
        return [sorted(group) for group in groups.values()]

    def _digest_of_setting(self, value: Any, key: Key) -> str:
        try:
            return _hash(self._digest(value, key))
        except Exception:  # A value that cannot be compared, such as a very deeply nested one, counts as different.
            return uuid4().hex

    def _digest(self, value: Any, key: Key) -> str:
        kind = type(value)
        if kind in (bytes, PickleBuffer):
            return sha1(PickleBuffer(value).raw()).hexdigest()
        if kind in ATOMS or issubclass(kind, PurePath):
            return self._folders.hide_in(repr(value))
        if id(value) in self._references:
            return str(self._references[id(value)])
        if id(value) not in self._seen:
            self._seen[id(value)] = _Seen(value, key, "a cycle")
            self._seen[id(value)] = _Seen(value, key, self._digest_of_content(value, key))
        seen = self._seen[id(value)]
        if not has_identity(value):
            return seen.digest
        self._join_groups(key, seen.first_key)
        return f"{seen.digest} of {seen.first_key}"

    def _digest_of_content(self, value: Any, key: Key) -> str:
        kind = type(value)
        if is_generator(value):
            self.generators.append((key, value))
            return kind.__name__
        try:
            parts = _parts_of(value)
        except RecursionError:
            raise
        except Exception:
            return kind.__name__
        if kind in (list, tuple) and set(map(type, parts)) <= ATOMS:  # This is much faster for a long list.
            digests = [self._folders.hide_in(repr(parts))]
        else:
            digests = [self._digest(part, key) for part in parts]
        if issubclass(kind, set | frozenset):
            digests.sort()
        return _hash(repr((kind.__name__, digests)))

    def _join_groups(self, one: Key, other: Key) -> None:
        if self._group_of[one] is not self._group_of[other]:
            group = self._group_of[one] | self._group_of[other]
            self._group_of.update(dict.fromkeys(group, group))


def _hash(text: str) -> str:
    return sha1(text.encode(errors="backslashreplace")).hexdigest()


def _parts_of(value: Any) -> Any:
    """Returns a collection of the values that make up ``value``. Raises an exception if it cannot be pickled."""
    kind = type(value)
    if kind in (tuple, list) or issubclass(kind, set | frozenset):
        return value
    if kind in (*DICTS, MappingProxyType):
        return list(value), list(value.values())
    if kind is ModuleType:
        return [value.__name__]
    if kind is LAZY_IMPORT:
        return [repr(value)]
    if issubclass(kind, type | FunctionType):
        return _parts_of_definition(value)
    if kind is CodeType:
        return value.co_code, value.co_consts, value.co_names
    if kind in (CellType, property, staticmethod, classmethod):
        return [getattr(value, name, None) for name in ("cell_contents", "fget", "fset", "__func__")]
    if kind.__name__ == "DataFrame" and module_of(kind).startswith("pandas"):
        # Merely reading a DataFrame can change how pandas stores its columns.
        return value.index, value.columns, value.attrs, [column.array for _, column in value.items()]
    if _is_library(module_of(kind)) and module_of(kind) not in CONTAINER_MODULES:
        _check_picklable(value)  # This fails for a thread pool or a log handler, whose attributes are not settings.
    return _parts_for_pickle(value)


def _parts_for_pickle(value: Any) -> Any:
    reducer = copyreg.dispatch_table.get(type(value))
    parts: Any = value.__reduce_ex__(5) if reducer is None else reducer(value)
    if isinstance(parts, str):  # The object is pickled by its name.
        return module_of(value), parts
    return [list(part) if issubclass(type(part), Iterator) else part for part in parts]


def _parts_of_definition(value: Any) -> Any:
    """The settings of an importable class or function have keys of their own, so its name is enough."""
    is_class = isinstance(value, type)
    if is_importable(value) or (is_class and _is_library(module_of(value))):
        return module_of(value), value.__qualname__
    if is_class:
        return value.__qualname__, value.__bases__, attributes_of(value)
    return value.__code__, value.__defaults__, value.__kwdefaults__, value.__closure__


def _check_picklable(value: Any) -> None:
    discarding_file = SimpleNamespace(write=lambda data: None)
    by_value.Pickler(discarding_file).dump(value)


def has_identity(value: Any) -> bool:
    """Whether a program could notice that it has a copy of this object."""
    kind: Any = type(value)
    if kind in ATOMS or issubclass(kind, type | Enum | ModuleType) or is_importable(value):
        return False
    if kind is tuple:
        return any(map(has_identity, value))
    is_hashed_by_value = kind.__hash__ not in (None, object.__hash__)
    return not (is_hashed_by_value and _is_library(module_of(kind)))


class _Folders:
    """The folders that contain the modules, at any depth.

    A worker on another machine may have the files elsewhere. A path that a module has computed from ``__file__`` is
    then not a changed setting, so digests contain a marker in place of such a folder.
    """

    def __init__(self, modules: Iterable[str]) -> None:
        self._markers: dict[str, str] = {}
        for module in sorted(modules):
            *folders, _root = Path(os.path.abspath(str(sys.modules[module].__file__))).parents
            for depth, folder in enumerate(folders):
                for spelling in (str(folder), folder.as_posix()):
                    self._markers.setdefault(repr(spelling)[1:-1], f"<folder {depth} above {module}>")
        longest_first = sorted(self._markers, key=len, reverse=True)
        alternatives = "|".join(map(re.escape, longest_first))
        self._pattern = re.compile(rf"""['"]({alternatives})(?=['"/\\])""")

    def hide_in(self, text: str) -> str:
        """Replaces these folders at the start of each quoted string in ``text``."""
        return self._pattern.sub(lambda match: self._markers[match[1]], text) if self._markers else text
