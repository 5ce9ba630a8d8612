"""Examines *registries*: modules that hold the functions or classes of other modules, as a list of handlers does.

If only a contributing module ran again, the registry would hold both versions of its code. So the registry has to run
again too, which empties it, and then each contributor has to register its code again.
"""

from __future__ import annotations

import gc
import sys
from collections import deque
from collections.abc import Collection
from dataclasses import is_dataclass
from enum import Enum
from functools import cache, partial
from types import CellType, MappingProxyType, MethodType
from typing import Any, Final

from groupkit.cluster.notebook.user_files import user_imports, with_dependencies
from groupkit.plain.class_versions import is_definition
from groupkit.plain.user_code import MAIN_MODULES, is_library, module_of

CONTAINERS: Final = (list, tuple, set, frozenset, dict, deque, MappingProxyType)
WRAPPERS: Final = (partial, MethodType, CellType)


def held_code(name: str, subclasses: bool) -> list[Any]:
    """Returns the classes and functions that a module holds, apart from those that it has merely imported.

    With ``subclasses``, a class holds its subclasses too, as it does for code that calls ``__subclasses__()``.
    """
    other_files = user_imports().keys() - {name}
    variables = [value for variable, value in vars(sys.modules[name]).items() if not variable.startswith("__")]
    not_imported = [value for value in variables if not (is_definition(value) and module_of(value) in other_files)]
    return code_in(not_imported, name, subclasses)


def code_in(values: list[Any], name: str, subclasses: bool = False) -> list[Any]:
    """Returns the classes and functions in these ``values`` of the module ``name``, at any depth."""
    is_users = cache(lambda module: not is_library(module))
    held, seen, waiting = [], set(), list(values)
    for value in waiting:  # The list grows during the iteration.
        if id(value) in seen:
            continue
        seen.add(id(value))
        kind = type(value)
        if is_definition(value):
            held.append(value)
            if module_of(value) == name:
                waiting += _parts_of_definition(value, subclasses)
        elif issubclass(kind, CONTAINERS + WRAPPERS) or is_users(module_of(kind)):
            waiting += _parts_of_object(value)
    return held


def _parts_of_definition(definition: Any, subclasses: bool) -> list[Any]:
    parts = list(vars(definition).values())
    if not isinstance(definition, type):
        return [*parts, *(definition.__closure__ or ())]
    return [*parts, *type.__subclasses__(definition)] if subclasses else parts


def _parts_of_object(value: Any) -> list[Any]:
    """Returns what an object refers to, without calling any of its methods. That includes a class of the user."""
    kind = type(value)
    parts = filter(gc.is_tracked, gc.get_referents(value))  # This skips the numbers and strings of a large table.
    is_data = is_dataclass(kind) or issubclass(kind, tuple | Enum)  # A stored command registers nothing.
    return [part for part in parts if not (is_data and part is kind)]


def contributors(name: str, subclasses: bool) -> set[str]:
    """Returns the user's other modules whose code this module holds."""
    owners = set(map(module_of, held_code(name, subclasses)))
    return (owners & user_imports().keys()) - {name}


def can_be_refilled(registry: str, modules: Collection[str], subclasses: bool) -> bool:
    """Whether running ``modules`` can register all of the registry's code again. A cell cannot be run again."""
    if not MAIN_MODULES.isdisjoint(map(module_of, held_code(registry, subclasses))):
        return False
    # Only a module that imports both the registry and a contributor can have registered that contributor's code.
    imports_of_modules = [with_dependencies([name]) for name in modules]
    reachable = {name for imported in imports_of_modules if registry in imported for name in imported}
    return contributors(registry, subclasses).intersection(modules) <= reachable


def holds_earlier_code(registry: str, held_before: list[Any], dropped: Collection[str], subclasses: bool) -> bool:
    """Whether a registry that has not run again still holds code that a restarted kernel would not have."""
    imports = user_imports()
    still_held = set(map(id, held_code(registry, subclasses)))
    for definition in held_before:
        owner = module_of(definition)
        if id(definition) not in still_held or owner not in imports:
            continue
        has_run_again = imports[owner].age > imports[registry].age
        if owner in dropped or (has_run_again and not imports[owner].defines(definition)):
            return True
    return False
