"""Protects what a cell has set in a registry, as in ``registry.FEE = 100``.

The user has not edited the registry, and so does not expect a reload to reset its variables. ``restore_settings`` puts
simple data back. If a module may have other settings, the registry does not run again.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable
from enum import Enum
from typing import Any, Final

from groupkit.cluster.notebook.reimport.registries import code_in
from groupkit.cluster.notebook.sources import COMPUTED, class_assignments, global_assignments
from groupkit.cluster.notebook.user_files import container_sizes, user_imports
from groupkit.plain.class_versions import is_definition
from groupkit.plain.copies import FIXED
from groupkit.plain.user_code import is_library, module_of
from groupkit.raft.fingerprints import same

EMPTY: Final[tuple[object, ...]] = ([], {}, ())  # A registry begins as one of these literals.


def may_lose_settings(name: str) -> bool:
    """Whether running this module again could reset something that a cell has set."""
    if _has_lost_items(name):
        return True
    variables, source = vars(sys.modules[name]), user_imports()[name].source
    for variable, assigned in global_assignments(source).items():
        if _may_be_setting(variables.get(variable), assigned, name):
            return True
    for variable, assignments in class_assignments(source).items():
        if _has_changed_attribute(variables.get(variable), assignments, name):
            return True
    return False


def shares_objects(name: str, notebook_values: Iterable[Any]) -> bool:
    """Whether the notebook holds an object that this module would replace, as after ``from registry import RULES``."""
    held = {id(value) for value in notebook_values if type(value) not in FIXED and not is_definition(value)}
    variables = vars(sys.modules[name])
    return any(id(variables.get(variable)) in held for variable in global_assignments(user_imports()[name].source))


def _has_lost_items(name: str) -> bool:
    """Whether a container has shrunk since this module was imported, as after ``del registry.RULES["tax"]``."""
    earlier_sizes = user_imports()[name].container_sizes
    sizes = container_sizes(sys.modules[name])
    variables = [variable for variable in sizes if not variable.startswith("__")]
    return any(sizes[variable] < earlier_sizes.get(variable, 0) for variable in variables)


def _may_be_setting(value: Any, assigned: Any, module: str) -> bool:
    """Whether a global variable may hold a setting that ``restore_settings`` would not put back."""
    if assigned in EMPTY:
        return _holds_users_code(value, module) and not _is_container_of_code(value, module)
    if assigned is not COMPUTED:
        return not same(value, assigned)
    if isinstance(value, list | dict | set):
        return not _is_container_of_code(value, module)
    if is_definition(value) or not _holds_users_code(value, module):
        return False
    return not all(_is_container_of_code(part, module) for part in getattr(value, "__dict__", {}).values())


def _has_changed_attribute(kind: Any, assignments: dict[str, Any], module: str) -> bool:
    """Whether an attribute of a class differs from the literal in the class's body."""
    for attribute, assigned in assignments.items():
        value = getattr(kind, "__dict__", {}).get(attribute, assigned)
        is_converted = isinstance(value, Enum) or hasattr(type(value), "__get__")  # For example, a field has a slot.
        if assigned is COMPUTED or is_converted or same(value, assigned):
            continue
        if not (assigned in EMPTY and _is_container_of_code(value, module)):
            return True
    return False


def _is_container_of_code(value: Any, module: str) -> bool:
    """Whether ``value`` is a container in which each item holds some of the user's code."""
    if not isinstance(value, list | tuple | dict | set):
        return False
    items = value.items() if isinstance(value, dict) else value
    return all(_holds_users_code(item, module) for item in items)


def restore_settings(registry: str, earlier_variables: dict[str, Any]) -> None:
    """Gives a registry that has run again its earlier data, apart from containers that its contributors have filled."""
    variables = vars(sys.modules[registry])
    for name, earlier in earlier_variables.items():
        new = variables.get(name)
        if name.startswith("__") or new is earlier or _holds_users_code(earlier, registry):
            continue
        if isinstance(new, list | dict | set) and type(new) is type(earlier):
            _fill_if_empty(new, earlier)  # Other modules may have imported the new container, so it is not replaced.
        elif not same(new, earlier):
            variables[name] = earlier


def _fill_if_empty(container: list[Any] | dict[Any, Any] | set[Any], items: Any) -> None:
    if container:
        return
    if isinstance(container, list):
        container.extend(items)
    else:
        container.update(items)


def _holds_users_code(value: Any, registry: str) -> bool:
    return not all(is_library(module_of(definition)) for definition in code_in([value], registry))
