"""Finds the settings of the user's modules: everything in them that a program can rebind."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from contextlib import suppress
from types import CellType, FunctionType, ModuleType
from typing import Any, Final, NamedTuple

from groupkit.edits.user_files import user_imports
from groupkit.plain.class_versions import is_definition
from groupkit.plain.user_code import MAIN_MODULES, module_of

# The attributes that hold settings, but are not in the object's ``__dict__``.
SLOTS: Final = {FunctionType: ("__defaults__", "__kwdefaults__"), CellType: ("cell_contents",)}


class Key(NamedTuple):
    """The name of a setting, such as ``Key("config", "LEASE")`` or ``Key("config.Queue", "limit")``."""

    owner: str
    attribute: str

    @property
    def name(self) -> str:
        """The name by which code refers to the setting, such as "LEASE"."""
        return str(self).rpartition(".")[2]

    def __str__(self) -> str:
        return self.owner if self.attribute == "cell_contents" else f"{self.owner}.{self.attribute}"


def owners_in(modules: Iterable[str]) -> dict[str, Any]:
    """Returns the objects that hold settings, by name: the modules, their classes and functions, and closure cells."""
    owners: dict[str, Any] = {}
    imports = user_imports()
    for module in modules:
        owners[module] = sys.modules[module]
        defined = imports[module].definitions
        definitions: list[Any] = [*defined.classes.values(), *defined.functions]
        for definition in filter(is_importable, definitions):
            name = f"{module}.{definition.__qualname__}"
            owners[name] = definition
            if type(definition) is FunctionType:
                for variable, cell in zip(definition.__code__.co_freevars, definition.__closure__ or ()):
                    owners[f"{name}.{variable}"] = cell
    return owners


def settings_of(owners: dict[str, Any]) -> dict[Key, Any]:
    """Returns the current settings of these owners, in an order that is the same in every process."""
    settings = {}
    for name, owner in owners.items():
        for attribute, value in attributes_of(owner).items():
            settings[Key(name, attribute)] = value
    return {key: settings[key] for key in sorted(settings)}


def attributes_of(owner: Any) -> dict[str, Any]:
    """Returns the settings of one module, class, function or closure cell."""
    variables = getattr(owner, "__dict__", {})
    attributes = {name: value for name, value in variables.items() if _is_setting(owner, name, value)}
    for name in SLOTS.get(type(owner), ()):
        with suppress(ValueError):  # A closure variable may have no value yet.
            attributes[name] = getattr(owner, name)
    return attributes


def _is_setting(owner: Any, name: str, value: Any) -> bool:
    if name.startswith("_") and name.endswith("_"):
        # Names such as ``__file__`` and an enum's ``_member_map_`` belong to Python, but ``__init__`` can be patched.
        return type(value) is FunctionType and not name.startswith("__annotate")
    # Python gives a package a variable for each submodule that this process happens to have imported.
    is_submodule = type(value) is type(owner) is ModuleType and value.__name__ == f"{owner.__name__}.{name}"
    return not is_submodule


def is_importable(value: Any) -> bool:
    """Whether ``value`` is a class or a function that another process can find by its name."""
    if not is_definition(value) or module_of(value) in MAIN_MODULES:
        return False
    found: Any = sys.modules.get(module_of(value))
    for name in value.__qualname__.split("."):
        found = getattr(found, name, None)
    return found is value
