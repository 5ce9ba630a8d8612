"""Refuses a reload whose run would not have the values that the latest code gives. ``reload.py`` then undoes it."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from groupkit.cluster.code_changes.cell_invariants import edited_in_cell
from groupkit.cluster.code_changes.outdated import classes_of_peers, outdated_class
from groupkit.cluster.code_changes.reload_advice import definitions_of, stale_code
from groupkit.cluster.reloading.aliases import missing_alias, recorded_names
from groupkit.edits.dependencies import with_dependencies
from groupkit.edits.used_code import earlier_code, modules_behind, used_values
from groupkit.edits.user_files import is_missing, user_imports
from groupkit.nodes.node import Node
from groupkit.plain.class_versions import aliases_of, newer_version, replaced_class
from groupkit.plain.user_code import is_library
from groupkit.runtime.event_loop.defaults import is_interactive

if TYPE_CHECKING:
    from groupkit.cluster.run import Run


def check_command_classes(run: Run, kinds: Iterable[type]) -> None:
    """Raises ``ValueError`` if a file no longer defines one of these classes of recorded commands."""
    imports = user_imports()
    for kind in kinds:
        home, name = imports.get(kind.__module__), kind.__qualname__
        if home is None or name not in home.definitions.removed_classes:
            continue
        # The name may refer to a class that has moved, or be an alias, as in ``Add = Put``.
        successor = newer_version(kind) or getattr(sys.modules[kind.__module__], name, None)
        if not isinstance(successor, type) or successor in (kind, home.definitions.removed_classes[name]):
            raise missing_alias(run, name) or ValueError(
                f"{home.files.name} no longer defines {name}, which recorded commands use: define a class of that "
                "name, or call groupkit.reload_files() and make a new cluster"
            )


class UnusedCommands:
    """Finds a class of recorded commands that the code of ``old`` has used, but that the code of ``new`` does not.

    The new code would probably ignore these commands, as it does if their class has been renamed. But it may also have
    stopped testing their class, so it is accepted if it names no other class instead, and leaves the past as it was.
    """

    def __init__(self, old: Run, new: Run, kinds: Iterable[type]) -> None:
        earlier, current = _names_of_used_classes(old), _names_of_used_classes(new)
        own_names = {base.__qualname__ for kind in classes_of_peers(new) for base in kind.__mro__}
        self._uses_other_class = bool(current - earlier - own_names)
        self._unused = ""
        old_class_names = recorded_names(old)
        for kind in kinds:
            names = {base.__qualname__ for base in kind.__mro__}
            if names & current:
                continue
            if names & earlier:
                self._unused = kind.__qualname__
            # If an alias has changed, the same commands have had a class of another name in the old run.
            for name in kind.__qualname__, *aliases_of(kind):
                if old_class_names.get(name) in earlier:
                    self._unused = name

    def check(self, *, has_past_changed: bool = False) -> None:
        """Raises ``ValueError`` if the new code seems to ignore the commands."""
        if self._unused and (self._uses_other_class or has_past_changed):
            name = self._unused
            raise ValueError(
                f"the new code no longer uses {name}, the class of recorded commands, so it could ignore them: if you "
                f"have renamed the class, write `{name} = NewName` after its definition, and rerun the cells that "
                f"use it. Otherwise, name {name} in the new code, for example in `commands`, or make a new cluster"
            )


def _names_of_used_classes(run: Run) -> set[str]:
    if run.command_classes is None:
        return set()
    # Only ``UsedClasses`` looks inside modules, and only ``used_values`` inside objects, as for ``singledispatch``.
    used = [value for _, value, _ in used_values(classes_of_peers(run), imports={}) if issubclass(type(value), type)]
    return run.command_classes.used().names() | {kind.__qualname__ for kind in used if not is_library(kind.__module__)}


def check_arguments(old: Run, code: Any, invariants: Sequence[Any]) -> None:
    """Raises ``ValueError`` if the new ``machine`` or ``node`` of ``old``, or an invariant, holds earlier code."""
    if not is_interactive():
        return
    imports = user_imports()
    for name in filter(is_missing, with_dependencies(modules_behind([code, *invariants], imports))):
        raise ValueError(
            f"{imports[name].files.name} is missing, but the cluster's code uses it: restore the file, or import that "
            "code from its new file and make a new cluster"
        )
    if earlier := earlier_code([code], imports):
        raise _earlier_version(earlier, old, has_files=True)
    earlier, names = stale_code(old, [code])
    if earlier:
        cells = definitions_of(names) if names else f"the cells that use {earlier}"
        raise ValueError(
            f"{earlier} was defined again, but the cluster's code holds a value of the earlier class: rerun {cells}, "
            "and reload again"
        )
    if earlier := earlier_code(invariants, imports, classes=False):
        raise ValueError(
            f"{earlier} has changed, but an invariant would keep its earlier version: call groupkit.reload_files(), "
            "and make a new cluster"
        )
    if earlier := edited_in_cell(invariants):
        raise ValueError(f"{earlier} has changed, but an invariant would keep its earlier version: make a new cluster")


def check_peers(old: Run, new: Run) -> None:
    """Raises ``ValueError`` if the peers of ``new``, which is to replace ``old``, would run earlier code."""
    kinds = classes_of_peers(new)
    earlier = replaced_class(kinds) or outdated_class(new)
    if not earlier and old.files is not None:
        earlier = old.files.earlier_class(kinds)  # It may be a local class, which has no name in its file.
    if earlier:
        raise _earlier_version(earlier, new, has_files=new.files is not None)

    if new.files is not None:
        new.files.look_for_edits()
        if new.files.change:  # For example, the user has passed the code, so no file was imported.
            raise ValueError(f"{new.files.change}, so the cluster would run earlier code: call groupkit.reload_files()")


def _earlier_version(name: str, run: Run, *, has_files: bool) -> ValueError:
    kind = classes_of_peers(run)[0]
    keyword = "node" if issubclass(kind, Node) else "machine"
    first_step = "call groupkit.reload_files(), " if has_files else ""
    return ValueError(
        f"{name} has changed, but the cluster would keep its earlier version: {first_step}define or import "
        f"{kind.__name__} and what it uses again, and pass it to reload() as {keyword}="
    )
