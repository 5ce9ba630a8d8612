"""Chooses the modules that a reload runs again. Nothing here changes any state.

A module is *outdated* if its file was edited, or if it imports a module that has run again or is about to. A registry
(see ``registries.py``) is also outdated if it holds the code of such a module, unless running it would lose something.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from typing import Any, NamedTuple

from groupkit.cluster.notebook.reimport.import_time import only_exports
from groupkit.cluster.notebook.reimport.registries import can_be_refilled, contributors
from groupkit.cluster.notebook.reimport.settings import may_lose_settings, shares_objects
from groupkit.cluster.notebook.sources import mentioned_names
from groupkit.cluster.notebook.user_files import (
    UsedFiles,
    dependencies,
    is_edited,
    is_missing,
    newer_dependencies,
    saved_source,
    user_imports,
    with_dependencies,
)
from groupkit.plain.user_code import module_of


class Choice(NamedTuple):
    """The modules for one reload."""

    outdated: dict[str, bytes]  # The source of each module that runs again as soon as something imports it.
    needed: list[str]  # The outdated modules on which the cluster depends, in the order in which to import them.
    emptied_registries: list[str]  # The registries that run again although neither they nor their imports have changed.
    kept_registries: list[str]  # The registries that hold outdated code, but must not run again.
    follows_subclasses: bool  # See ``registries.held_code``.


def choose_modules(files: UsedFiles, command_classes: Iterable[type], notebook_values: list[Any]) -> Choice:
    """Chooses the modules for a cluster with these ``files``.

    ``command_classes`` are those of the commands that the cluster has received, and ``notebook_values`` are the values
    of the notebook's variables.
    """
    project = _Project(files)
    command_modules = set(map(module_of, command_classes))
    changed = project.with_importers(filter(_has_changed, project.candidates))
    changed -= {name for name in changed if project.is_exporting_package(name, changed)}
    outdated, kept_registries = _add_registries(project, changed, command_modules, notebook_values)

    ordered = [name for name in user_imports() if name in outdated]
    sources = {name: saved_source(name) for name in ordered}
    needed = _entry_points_first([name for name in ordered if name in project.followed])

    # The cluster no longer imports a module whose classes have all moved. Running that module reveals their removal.
    homes_of_classes = command_modules | {module_of(one) for one in notebook_values if issubclass(type(one), type)}
    former_homes = project.dropped & homes_of_classes & files.imports.keys()
    if changed:  # The file of the machine itself may have been renamed.
        former_homes.update(name for name in files.roots if project.is_orphan(name))
    for name in sorted(former_homes):
        if is_missing(name) or is_edited(name):
            sources[name] = b"" if is_missing(name) else saved_source(name)
            needed.append(name)

    emptied_registries = [name for name in sorted(outdated - changed) if outdated.isdisjoint(dependencies(name))]
    return Choice(sources, needed, emptied_registries, kept_registries, project.follows_subclasses)


def _add_registries(
    project: _Project, outdated: set[str], command_modules: set[str], notebook_values: list[Any]
) -> tuple[set[str], list[str]]:
    """Returns ``outdated`` with the registries that can run again and their importers, and the other registries."""
    homes_of_objects = command_modules | {module_of(type(value)) for value in notebook_values}
    kept: list[str] = []
    while registries := project.stale_registries(outdated, ignored=kept):
        registry = registries[0]
        with_registry = project.with_importers([*outdated, registry])
        added = with_registry - outdated
        # A command that the notebook has kept would no longer match its class.
        replaces_commands = not homes_of_objects.isdisjoint(added)
        resets_settings = any(may_lose_settings(name) or shares_objects(name, notebook_values) for name in added)
        loses_code = not can_be_refilled(registry, project.contributors.keys(), project.follows_subclasses)
        if replaces_commands or resets_settings or loses_code:
            kept.append(registry)
        else:
            outdated = with_registry
    return outdated, [name for name in kept if name not in outdated]


def dropped_modules(files: UsedFiles) -> set[str]:
    """Returns the modules that the cluster's files no longer import, and those whose own files are gone."""
    unused = user_imports().keys() - with_dependencies(files.roots)
    return {name for name in unused if name in files.imports or is_missing(name)}


class _Project:
    """The modules around one cluster, according to the files as they are saved now.

    ``followed`` holds the modules on which the cluster depends: those that its files import, and those that have
    contributed to a registry among them. It no longer depends on those in ``dropped``. ``candidates`` holds all
    modules that may have to run, because a new file may turn out to import a dropped or an unrelated one.
    ``contributors`` says whose code each followed or dropped module holds.
    """

    def __init__(self, files: UsedFiles) -> None:
        self._imports, self._roots = user_imports(), files.roots
        self._dependencies = cache(dependencies)
        imported, dropped = with_dependencies(files.roots), dropped_modules(files)
        sources = [*map(saved_source, imported), *(first.source for first in files.imports.values())]
        self.follows_subclasses = any("__subclasses__" in mentioned_names(source) for source in sources)

        self.followed = set(imported)
        self.contributors: dict[str, set[str]] = {}
        while unexamined := (self.followed | dropped) - self.contributors.keys():
            for name in unexamined:
                self.contributors[name] = contributors(name, self.follows_subclasses)
                self.followed.update(with_dependencies(self.contributors[name] - dropped))

        self.dropped = dropped - self.followed
        self.candidates = {*self.followed, *self.dropped, *filter(is_edited, self._imports)}

    def with_importers(self, names: Iterable[str]) -> set[str]:
        """Returns ``names``, and the candidates that import one of them, directly or indirectly."""
        found = set(names)
        while more := {name for name in self.candidates - found if not found.isdisjoint(self._dependencies(name))}:
            found |= more
        return found

    def is_exporting_package(self, name: str, changed: set[str]) -> bool:
        """Whether this is an unedited package that no file imports, and that only exports the ``changed`` code.

        It need not repeat its side effects, because ``names.update_variables`` updates its classes and functions.
        """
        is_package = self._imports[name].spec.submodule_search_locations is not None
        is_imported = any(name in self._dependencies(other) for other in self.candidates - {name})
        if not is_package or is_imported or name in self._roots or is_edited(name):
            return False
        return only_exports(name, changed.union(newer_dependencies(name)))

    def is_orphan(self, name: str) -> bool:
        """Whether this followed module's file is missing, and no other followed module imports it."""
        is_imported = any(name in self._dependencies(other) for other in self.followed - {name})
        return name in self.followed and is_missing(name) and not is_imported

    def stale_registries(self, outdated: set[str], ignored: list[str]) -> list[str]:
        """Returns the modules that would hold earlier code if only those in ``outdated`` ran again."""
        remaining = sorted(self.contributors.keys() - outdated - set(ignored))
        return [name for name in remaining if self.contributors[name] & (outdated | self.dropped | self._newer(name))]

    def _newer(self, name: str) -> set[str]:
        """Returns the modules that have run again since this one did."""
        return {other for other, latest in self._imports.items() if latest.age > self._imports[name].age}


def _has_changed(name: str) -> bool:
    return is_edited(name) or bool(newer_dependencies(name))


def _entry_points_first(names: list[str]) -> list[str]:
    """Orders the modules for importing, because a circular import may work only if it begins at a certain module.

    ``names`` is in the order in which the first imports have ended. So the notebook itself has imported each module
    that no later one imports.
    """
    entry_points, others = [], []
    for position, name in enumerate(names):
        if any(name in dependencies(later) for later in names[position + 1 :]):
            others.append(name)
        else:
            entry_points.append(name)
    return [*entry_points, *reversed(others)]
