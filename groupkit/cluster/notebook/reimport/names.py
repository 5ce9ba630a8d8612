"""Updates the names of the classes and functions that importing again has replaced, moved or removed."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from contextlib import ExitStack
from types import FunctionType
from typing import Any

from groupkit.cluster.notebook.sources import mentioned_names, used_variables
from groupkit.cluster.notebook.user_files import Import, user_imports
from groupkit.plain.class_versions import is_definition, newer_version
from groupkit.plain.user_code import module_of


def update_variables(variables: dict[str, Any], undo: ExitStack) -> list[str]:
    """Replaces the classes and functions that were imported from the user's files, and returns their names.

    A variable whose name differs from that of its value may be a deliberate copy, as in ``OldBank = Bank``, so it is
    kept.
    """
    imports, updated = user_imports(), []
    for name, value in list(variables.items()):
        newer = newer_version(value) or _renamed_class(value, imports)
        if newer is not None and newer.__module__ in imports and value.__name__ == name:
            undo.callback(variables.update, {name: value})
            variables[name] = newer
            updated.append(name)
    return sorted(updated)


def _renamed_class(value: Any, imports: dict[str, Import]) -> type | None:
    """Returns ``Put`` for a class ``Add`` that its file has replaced with ``Add = Put``, and otherwise None."""
    if not is_definition(value):
        return None
    module, name = module_of(value), value.__qualname__
    if module not in imports or value is not imports[module].removed_classes.get(name):
        return None
    alias = vars(sys.modules[module]).get(name)
    return alias if isinstance(alias, type) and alias is not value else None


def resolve_removed_classes(used: list[str], dropped: Iterable[str], undo: ExitStack) -> None:
    """Gives each ``used`` or ``dropped`` module a variable for each class that it no longer defines.

    Recorded commands and snapshots name their class by its module. If exactly one of the ``used`` modules now defines a
    class of that name, the class has moved, and the variable refers to it. Otherwise, it refers to the earlier class.
    """
    imports = user_imports()
    for module in [*used, *dropped]:
        variables = vars(sys.modules[module])
        for name, removed in imports[module].removed_classes.items():
            is_nested = "." in name
            if is_nested or variables.get(name, removed) is not removed:  # For example, the module now imports it.
                continue
            namesakes = [imports[other].classes[name] for other in used if name in imports[other].classes]
            undo.callback(variables.update, {name: removed})
            variables[name] = namesakes[0] if len(namesakes) == 1 else removed


def keep_removed_functions(earlier_definitions: dict[str, dict[str, Any]], earlier_imports: dict[str, Import]) -> None:
    """Puts back the removed functions that only earlier code calls, because another cluster may still run that code.

    ``earlier_definitions`` holds the classes and functions of each module that has run again. If the new code still
    calls a removed function, it fails, as it would in a restarted kernel.
    """
    in_earlier_code = {name for one in earlier_definitions for name in mentioned_names(earlier_imports[one].source)}
    for module, definitions in earlier_definitions.items():
        variables = vars(sys.modules[module])
        for name, value in definitions.items():
            if name in variables or type(value) is not FunctionType:
                continue
            was_kept_before = not earlier_imports[module].defines(value)
            if (was_kept_before or name in in_earlier_code) and not _is_still_used(module, name, earlier_definitions):
                variables[name] = value


def _is_still_used(module: str, function: str, users: Iterable[str]) -> bool:
    """Whether the new code of ``module`` or of the modules in ``users`` looks the function up in ``module``."""
    imports = user_imports()
    as_attribute = f"{module.rpartition('.')[2]}.{function}"
    is_used_by_others = any(as_attribute in used_variables(imports[user].source) for user in users)
    return is_used_by_others or function in used_variables(imports[module].source)
