"""Notices that the user has edited a file on which a cluster depends, and imports it again for ``Cluster.reload``.

Python does not keep the source that it has imported. So ``note_imports`` reads each of the user's files once, when the
importing cell ends or first uses the file for a cluster. Edits are detected by comparing a file with that source, only
when a cell ends or a reload begins. None of this happens in a script, whose imported names could not be updated.

A module has to run again if its file was edited, or if a module that it imports has run again, because it may then
hold classes or constants of the earlier version. The *age* of an import orders the two.

Unlike ``%autoreload``, this module never changes an existing class or object. A reload creates new objects instead.
"""

from __future__ import annotations

import ast
import importlib.util
import sys
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack, suppress
from functools import cache, lru_cache
from importlib.machinery import ModuleSpec, SourceFileLoader
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any, Final, NamedTuple
from weakref import WeakSet

from groupkit.plain.class_versions import is_definition, newer_version
from groupkit.plain.user_code import MAIN_MODULES, is_library, module_of

AUTORELOAD: Final = "IPython.extensions.autoreload"


class _Import(NamedTuple):
    """The latest import of one of the user's modules."""

    spec: ModuleSpec  # ``importlib.reload`` replaces a module's spec, which shows that it has run again.
    source: bytes
    age: int  # Higher for a later import. It stays 0 until some module is imported for the second time.
    functions: dict[FunctionType, CodeType]

    @property
    def file_name(self) -> str:
        return Path(str(self.spec.origin)).name

    def is_patched(self) -> bool:
        """Whether ``%autoreload`` has put new code into the functions. It can do so without running the module."""
        return any(function.__code__ is not code for function, code in self.functions.items())


_imports: Final[dict[str, _Import]] = {}  # by the module's name
_in_use: Final[WeakSet[UsedFiles]] = WeakSet()
_is_library: Final = cache(is_library)


class UsedFiles:
    """The user's files on which one cluster depends, as they were when it started.

    ``code`` holds the classes of its machines or nodes, their base classes, and the functions that have created them.
    ``change`` is a clause such as "bank.py has changed", or "". It is never reset.
    """

    def __init__(self, code: Sequence[Any]) -> None:
        note_imports()
        self.change = ""
        self._classes = [definition for definition in code if isinstance(definition, type)]
        self._roots = [module_of(definition) for definition in code]
        names = _with_dependencies(self._roots, lambda name: _imports[name].source)
        self.imports = {name: _as_it_runs_now(name) for name in names}
        _in_use.add(self)

    def look_for_edits(self, read: Callable[[str], bytes]) -> None:
        """Sets ``change`` if a file differs from the version with which the cluster started."""
        for name, first in self.imports.items():
            if read(name) != first.source:
                self.change = f"{first.file_name} has changed"

    def has_newer_code(self) -> bool:
        """Whether newer code than the cluster's has been imported. If so, this sets ``change``. It reads no file."""
        newer = [name for name, first in self.imports.items() if self._has_run_again(name) or first.is_patched()]
        newer += [dependency for name in self.imports for dependency in _newer_dependencies(name)]
        newer += [kind.__module__ for kind in self._classes if kind.__module__ in _imports and newer_version(kind)]
        if newer and not self.change:
            self.change = f"{_imports[newer[0]].file_name} was imported again"
        return bool(newer)

    def earlier_class(self, kinds: Iterable[type]) -> str:
        """Returns the name of a class that ``kinds`` still use although its module has run again since, or ""."""
        kept = [base for kind in kinds for base in kind.__mro__ if base in self._classes]
        return next((base.__name__ for base in kept if self._has_run_again(base.__module__)), "")

    def _has_run_again(self, name: str) -> bool:
        first = self.imports.get(name)
        if first is None or name not in sys.modules:
            return False
        return _imports[name].age != first.age or _imports[name].spec is not sys.modules[name].__spec__

    def import_again(self, shell: Any, undo: ExitStack) -> tuple[list[str], list[str]]:
        """Runs the outdated modules again. Returns their files, and the notebook's variables that were updated.

        Closing ``undo`` restores the modules and the variables.
        """
        _let_autoreload_run(shell)
        look_at_files()
        importlib.invalidate_caches()  # An edited file may import a new one.

        files, age = [], latest_age() + 1
        names = _with_dependencies(self._roots, _read)
        while outdated := [name for name in names if _is_outdated(name) and _imports[name].age < age]:
            _run_again(outdated[0], age, undo)
            files.append(_imports[outdated[0]].file_name)
        note_imports()

        for name in _imports.keys() & sys.modules.keys():  # For example, a package may export the machine's class.
            _update_names(vars(sys.modules[name]), undo)
        return files, _update_names(shell.user_ns, undo)


def used_files(code: Sequence[Any]) -> UsedFiles | None:
    """Returns the user's files behind these classes and functions, or None if there are none."""
    modules = set(map(module_of, code)) - MAIN_MODULES
    if all(map(_is_library, modules)):
        return None
    files = UsedFiles(code)
    return files if files.imports else None


# -- what has been imported


def look_at_files() -> None:
    """Notes new imports, and tells the ``UsedFiles`` of each cluster about edits."""
    note_imports()
    read = cache(_read)
    for files in list(_in_use):
        files.look_for_edits(read)


def note_imports() -> None:
    """Remembers the source of each of the user's modules that was imported, or imported again, since the last call."""
    for name, module in list(sys.modules.items()):  # Their order is that in which their latest imports have ended.
        if type(module) is not ModuleType or name in MAIN_MODULES or _is_library(name):
            continue
        spec, earlier = vars(module).get("__spec__"), _imports.get(name)
        is_known = earlier is not None and earlier.spec is spec
        if is_known or not isinstance(spec, ModuleSpec) or not isinstance(spec.loader, SourceFileLoader):
            continue
        functions = _functions_of(module)
        if earlier and earlier.functions and earlier.functions.keys() <= functions.keys():
            _imports[name] = earlier._replace(spec=spec)  # Nothing was replaced, so the import has failed.
        else:
            age = latest_age() + 1 if earlier else latest_age()
            _imports[name] = _Import(spec, _source_of(spec) or b"", age, functions)


def latest_age() -> int:
    """Returns the age of the latest import, which is 0 until some module is imported for the second time."""
    return max((one.age for one in _imports.values()), default=0)


def _functions_of(module: ModuleType) -> dict[FunctionType, CodeType]:
    """Returns the functions and methods that ``module`` defines, each with its code."""
    own = [value for value in vars(module).values() if is_definition(value) and value.__module__ == module.__name__]
    members = [member for value in own for member in vars(value).values()]
    return {value: value.__code__ for value in (*own, *members) if type(value) is FunctionType}


def _as_it_runs_now(name: str) -> _Import:
    known = _imports[name]
    if known.is_patched():
        return known._replace(source=_read(name), functions=_functions_of(sys.modules[name]))
    return known


def _read(name: str) -> bytes:
    """Returns the text of a module's file. A file that is missing counts as unchanged."""
    source = _source_of(_imports[name].spec)
    return _imports[name].source if source is None else source


def _source_of(spec: ModuleSpec) -> bytes | None:
    try:
        return Path(str(spec.origin)).read_bytes()
    except OSError:
        return None


# -- which modules depend on which


def _with_dependencies(names: Iterable[str], read: Callable[[str], bytes]) -> list[str]:
    """Returns the user's modules among ``names`` and all that they import. Each comes after those that it imports."""
    ordered, seen = [], set()

    def visit(name: str) -> None:
        if name in _imports and name in sys.modules and name not in seen:
            seen.add(name)
            for dependency in _imported_modules(read(name), _imports[name].spec.parent):
                visit(dependency)
            ordered.append(name)

    for name in names:
        visit(name)
    return ordered


def _newer_dependencies(name: str) -> list[str]:
    """Returns the modules that this module imports, and that have run again since it did."""
    known = _imports[name]
    dependencies = _imported_modules(known.source, known.spec.parent)
    return [other for other in dependencies if other in _imports and _imports[other].age > known.age]


@lru_cache(maxsize=256)
def _imported_modules(source: bytes, package: str | None) -> list[str]:
    """Returns the names in the import statements of ``source`` that could be those of modules."""
    names = []
    with suppress(SyntaxError, ValueError, ImportError):  # Running the module raises such an error for the user.
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Import):
                names += [alias.name for alias in node.names]
            elif isinstance(node, ast.ImportFrom):
                module = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
                names += [module, *(f"{module}.{alias.name}" for alias in node.names)]
    return names


# -- importing again


def _let_autoreload_run(shell: Any) -> None:
    """Lets ``%autoreload`` see the edits now. After a click, it would otherwise replace the new classes once more."""
    for hook in list(shell.events.callbacks["pre_run_cell"]):
        if getattr(hook, "__module__", "") == AUTORELOAD:
            hook(None)


def _is_outdated(name: str) -> bool:
    return _read(name) != _imports[name].source or bool(_newer_dependencies(name))


def _run_again(name: str, age: int, undo: ExitStack) -> None:
    """Runs a module's file in its existing namespace.

    ``importlib.reload`` would do the same, but it can miss an edit within the second in which it has cached the code.
    """
    known, source, module = _imports[name], _read(name), sys.modules[name]
    undo.callback(_imports.update, {name: known})
    undo.callback(vars(module).update, dict(vars(module)))
    undo.callback(vars(module).clear)  # The callbacks run in reverse order.
    exec(compile(source, str(known.spec.origin), "exec", dont_inherit=True), vars(module))
    _imports[name] = _Import(known.spec, source, age, _functions_of(module))


def _update_names(variables: dict[str, Any], undo: ExitStack) -> list[str]:
    """Replaces the classes and functions that were imported from the user's files, and returns their names.

    A variable with another name than its value may be a deliberate copy, as in ``OldBank = Bank``, so it is kept.
    """
    updated = []
    for name, value in list(variables.items()):
        newer = newer_version(value)
        if newer is not None and newer.__module__ in _imports and newer.__name__ == name:
            undo.callback(variables.update, {name: value})
            variables[name] = newer
            updated.append(name)
    return sorted(updated)
