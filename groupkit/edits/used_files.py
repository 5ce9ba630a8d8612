"""Follows the user's files on which a notebook's cluster depends, to notice when one of them is edited.

The files are read only when a cell begins or ends, the user clicks in a dashboard, or a reload or an experiment begins.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Sequence
from typing import Any, Final
from weakref import WeakSet

from groupkit.edits.data_files import forget_searches
from groupkit.edits.dependencies import newer_dependencies, with_dependencies
from groupkit.edits.import_record import Import
from groupkit.edits.used_code import modules_behind, used_values
from groupkit.edits.used_modules import UsedModule
from groupkit.edits.user_files import has_autoreload, imported_source, note_imports, saved_source, user_imports
from groupkit.internal.lazy_imports import LAZY_IMPORT
from groupkit.plain.class_versions import newer_version

_in_use: Final[WeakSet[UsedFiles]] = WeakSet()
_changed_before_cell: Final[set[str]] = set()


class UsedFiles:
    """The user's files on which one cluster depends, as they were when it started.

    ``code`` holds the classes of its machines or nodes, their base classes, and the functions that have created them.
    ``roots`` names their modules, and those that they use from a cell. ``change`` is a clause such as "bank.py has
    changed", or "". It is never reset.
    """

    def __init__(self, code: Sequence[Any]) -> None:
        self._classes = [definition for definition in code if isinstance(definition, type)]
        self.roots: list[str] = []
        self._imports: dict[str, Import] = {}
        self.modules: dict[str, UsedModule] = {}
        self._first_sources: dict[str, Any] = {}
        note_imports()
        imports = user_imports()
        used_directly = self._add_modules(code)

        # The cluster may have been created from the classes of an earlier import.
        newer = [dependency for name in used_directly for dependency in newer_dependencies(name)]
        newer += [kind.__module__ for kind in self._classes if kind.__module__ in imports and newer_version(kind)]
        self.has_earlier_import = bool(newer)
        self.change = f"{imports[newer[0]].files.name} was imported again" if newer else ""
        _in_use.add(self)

    def _add_modules(self, code: Sequence[Any]) -> list[str]:
        """Notes the new modules behind ``code``, and returns the names of those that are not merely packages.

        It keeps ``code`` in ``lazy_code`` as long as a lazy import may lead to further modules.
        """
        imports = user_imports()
        has_lazy_import = any(type(value) is LAZY_IMPORT for _, value, _ in used_values(code, imports))
        self.lazy_code = code if has_lazy_import else ()
        roots = [name for name in modules_behind(code, imports) if name not in self.roots]
        self.roots += roots
        self._imports = {name: imports[name] for name in with_dependencies(roots, imported_source)} | self._imports

        # Unlike ``_imports``, this omits the packages, which usually only export the classes.
        used_directly = with_dependencies(roots, imported_source, packages=False)
        for name in used_directly:
            self.modules.setdefault(name, UsedModule(sys.modules[name], imports[name].files.name))
            self._first_sources.setdefault(name, saved_source(name))
        return used_directly

    def look_for_edits(self) -> None:
        """Sets ``change`` if a file differs from the version with which the cluster started."""
        if self.lazy_code:
            self._add_modules(self.lazy_code)
        changes = {name: change for name in self._imports if (change := self._change_of(name))}
        self.change = next(iter(changes.values()), self.change)
        self.expect_autoreload(changes)

    def _change_of(self, name: str) -> str:
        first = self._imports[name]
        latest = user_imports().get(name, first)  # It knows the new files that have been imported since.
        return first.files._replace(submodules=latest.files.submodules).change()

    def expect_autoreload(self, changed: Iterable[str]) -> None:
        """Marks those of the ``changed`` modules that ``%autoreload`` may patch while the cluster is running."""
        for name in self.modules.keys() & changed if has_autoreload() else ():
            self.modules[name].may_be_patched |= saved_source(name) != self._first_sources[name]

    def earlier_class(self, kinds: Iterable[type]) -> str:
        """Returns the name of a class that ``kinds`` still use although its module has run again since, or ""."""
        have_run = {name for name, module in self.modules.items() if module.has_run_again()}
        kept = [base for kind in kinds for base in kind.__mro__ if base in self._classes]
        return next((base.__name__ for base in kept if base.__module__ in have_run), "")


def used_files(code: Sequence[Any]) -> UsedFiles | None:
    """Returns the user's files behind these classes and functions, or None if there are none."""
    files = UsedFiles(code)
    return files if files.roots or files.lazy_code else None


def look_at_files() -> None:
    """Notes new imports, and tells the ``UsedFiles`` of each cluster about edits."""
    note_imports()
    for files in list(_in_use):
        files.look_for_edits()


def on_cell_start() -> None:
    """Remembers which files had changed before this cell, because only those edits may end it."""
    forget_searches()
    _changed_before_cell.clear()
    _changed_before_cell.update(name for name, latest in user_imports().items() if latest.files.change())
    for files in list(_in_use):
        files.expect_autoreload(_changed_before_cell)


def had_changed_before_cell(name: str) -> bool:
    """Whether the files of a module differed from its import when the latest cell began or reloaded them."""
    return name in _changed_before_cell


def forget_changes(names: Iterable[str]) -> None:
    """Notes that the running cell has imported these modules again."""
    _changed_before_cell.difference_update(names)
