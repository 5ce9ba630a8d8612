"""Reads the variables of a user's module without running a ``lazy import``.

After ``lazy import rules``, the module's dictionary holds a placeholder until the user's code first reads the variable.
groupkit must not run the import earlier, because a module can have side effects, or read a setting that is not set yet.
Once the module has been imported for any reason, resolving the placeholder runs no code. ``variable`` then returns the
real value, so that the placeholder hides nothing.

Python resolves a placeholder whenever it is read from a global variable or as a module's attribute. So hold one only in
local variables and containers.
"""

from __future__ import annotations

import gc
import sys
import types
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from importlib.machinery import PathFinder
from pathlib import Path
from typing import Any, Final, NamedTuple

from groupkit.internal.new_builtins import Absent

LAZY_IMPORT: Final[Any] = getattr(types, "LazyImportType", Absent)


class LazyName(NamedTuple):
    """What a lazy import refers to. ``name`` is the part after ``from module import``, or "" for ``import module``."""

    module: str
    name: str

    @classmethod
    def of(cls, placeholder: Any) -> LazyName:
        """Reads the parts of a placeholder, which has no attributes for them.

        Its ``repr`` does not tell ``import a.b``, which binds the package, from ``from a import b``.
        """
        parts = gc.get_referents(placeholder)
        text = next(part for part in parts if type(part) is str)
        statement = next((part for part in parts if type(part) is LAZY_IMPORT), None)
        if statement is None:
            return cls(text, "")
        module = cls.of(statement).module
        has_imported_names = any(type(part) is tuple for part in gc.get_referents(statement))
        if has_imported_names:
            return cls(module, text)
        package, _, submodule = module.rpartition(".")  # The statement is ``import package.submodule as name``.
        return cls(package, submodule)


def variable(variables: Mapping[str, Any], name: str, default: Any = None) -> Any:
    """Returns a variable of a module. The result is a placeholder only if resolving it would run the module."""
    return resolved(variables.get(name, default))


def resolved(value: Any) -> Any:
    """Returns what a placeholder refers to, if that has been imported already. Otherwise returns ``value`` itself."""
    target, visited = value, set()
    while type(target) is LAZY_IMPORT:  # A package can export a name that it imports lazily itself.
        lazy_name = LazyName.of(target)
        module = sys.modules.get(lazy_name.module)
        if module is None or lazy_name in visited:
            return value
        visited.add(lazy_name)
        if not lazy_name.name:
            return sys.modules.get(lazy_name.module.partition(".")[0], value)
        submodule = sys.modules.get(".".join(lazy_name), value)
        target = getattr(module, "__dict__", {}).get(lazy_name.name, submodule)
    return target


def has_lazy_submodule(package: Any, name: str) -> bool:
    """Whether ``lazy import package.name`` has yet to run. Until then, the package has no variable of that name."""
    if type(package) is not types.ModuleType or name in vars(package):
        return False
    return f"{package.__name__}.{name}" in getattr(sys, "lazy_modules", ())


def resolved_variables(variables: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a copy of a module's variables, without the lazy imports that would have to be run."""
    values = {name: resolved(value) for name, value in list(variables.items())}
    return {name: value for name, value in values.items() if type(value) is not LAZY_IMPORT}


@contextmanager
def eager_imports_from(folder: Path) -> Iterator[None]:
    """Makes a ``lazy import`` of a module in ``folder`` a plain import, for a folder that leaves ``sys.path`` soon."""
    if LAZY_IMPORT is Absent:
        yield
        return

    def stays_lazy(importer: str | None, name: str, imported_names: Any) -> bool:
        return PathFinder.find_spec(name.partition(".")[0], [str(folder)]) is None

    earlier_filter = sys.get_lazy_imports_filter()
    sys.set_lazy_imports_filter(stays_lazy)
    try:
        yield
    finally:
        sys.set_lazy_imports_filter(earlier_filter)
