"""``import_again``: the steps by which a reload imports a cluster's edited files again."""

from __future__ import annotations

import importlib
import sys
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from typing import Any, Final, NamedTuple

from groupkit.cluster.notebook import user_files
from groupkit.cluster.notebook.reimport import names
from groupkit.cluster.notebook.reimport.choosing import Choice, choose_modules, dropped_modules
from groupkit.cluster.notebook.reimport.import_time import has_cache, uses_users_code
from groupkit.cluster.notebook.reimport.registries import held_code, holds_earlier_code
from groupkit.cluster.notebook.reimport.running import run_again
from groupkit.cluster.notebook.reimport.settings import restore_settings
from groupkit.cluster.notebook.user_files import UsedFiles
from groupkit.plain.user_code import module_of

AUTORELOAD: Final = "IPython.extensions.autoreload"


class Reimport(NamedTuple):
    """What ``import_again`` has done."""

    modules: list[str]  # Those whose files have run again.
    variables: list[str]  # Those of the notebook that were updated.
    stale_registries: list[str]  # The modules that could not run again, and still hold earlier code.


NOTHING_IMPORTED: Final = Reimport(modules=[], variables=[], stale_registries=[])


def import_again(files: UsedFiles, command_classes: Iterable[type], shell: Any, undo: ExitStack) -> Reimport:
    """Runs the outdated modules of a cluster again. Closing ``undo`` restores the modules and the variables."""
    hooks = _autoreload_hooks(shell)
    for hook in hooks:  # After a click, ``%autoreload`` would otherwise replace the new classes once more.
        hook(None)
    user_files.look_at_files()
    importlib.invalidate_caches()  # An edited file may import a new one.
    undo.callback(user_files.note_imports)  # A new file stays imported after a failure, and may be edited next.

    notebook_values = [value for name, value in shell.user_ns.items() if not name.startswith("_")]  # Not the outputs.
    choice = choose_modules(files, command_classes, notebook_values)
    held_before = {registry: held_code(registry, choice.follows_subclasses) for registry in choice.kept_registries}
    if hooks or not _are_up_to_date(choice.needed):
        modules = _run(choice, undo)
    else:
        modules = []
        user_files.note_up_to_date(choice.needed, undo)

    dropped = dropped_modules(files)
    names.resolve_removed_classes(user_files.with_dependencies([*files.roots, *modules]), dropped, undo)
    for name in user_files.user_imports():  # For example, a package may export the machine's class.
        names.update_variables(vars(sys.modules[name]), undo)
    variables = names.update_variables(shell.user_ns, undo)

    stale_registries = [
        registry
        for registry, held in held_before.items()
        if registry not in dropped and holds_earlier_code(registry, held, dropped, choice.follows_subclasses)
    ]
    imported = [name for name in modules if not user_files.is_missing(name)]
    return Reimport(imported, variables, stale_registries)


def _autoreload_hooks(shell: Any) -> list[Callable[[None], None]]:
    return [hook for hook in shell.events.callbacks["pre_run_cell"] if module_of(hook) == AUTORELOAD]


def _are_up_to_date(modules: list[str]) -> bool:
    """Whether these modules only import a helper that the user has reloaded by hand, and have kept nothing of it.

    Running them anyway would replace the classes of the notebook's commands, and reset its settings.
    """
    has_edits = any(user_files.is_edited(name) or user_files.is_missing(name) for name in modules)
    has_earlier_values = any(uses_users_code(name) or has_cache(name) for name in modules)
    return not has_edits and not has_earlier_values


def _run(choice: Choice, undo: ExitStack) -> list[str]:
    """Runs the chosen modules, and returns the names of those that have run."""
    sources = choice.outdated
    earlier_imports = user_files.user_imports()
    earlier_definitions = {name: user_files.own_definitions(sys.modules[name]) for name in sources}
    earlier_variables = {name: dict(vars(sys.modules[name])) for name in choice.emptied_registries}

    modules = run_again(sources, choice.needed, undo)
    for registry, variables in earlier_variables.items():
        restore_settings(registry, variables)
    user_files.note_reimport({name: sources[name] for name in modules}, undo)
    user_files.note_imports()
    names.keep_removed_functions({name: earlier_definitions[name] for name in modules}, earlier_imports)
    return modules
