"""Notices that the user has edited a file on which a cluster depends. ``reimport/`` imports such files again.

Python does not keep the source that it has imported. So ``note_imports`` reads each of the user's files once, when the
importing cell ends or first uses the file for a cluster. Edits are detected by comparing a file with that source, only
when a cell ends, the user clicks in a dashboard, or a reload begins. None of this happens in a script, whose imported
names could not be updated.

A module may also hold classes or constants of an earlier version of a module that it imports. The *age* of an import
shows which of the two has run last.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from functools import cache
from importlib.machinery import ModuleSpec, SourceFileLoader
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any, Final, NamedTuple
from weakref import WeakSet

from groupkit.cluster.notebook.sources import defined_names, imported_names
from groupkit.plain.class_versions import is_definition, newer_version, note_removed
from groupkit.plain.user_code import MAIN_MODULES, is_library, module_of


class Import(NamedTuple):
    """The latest import of one of the user's modules."""

    spec: ModuleSpec  # ``importlib.reload`` replaces a module's spec, which shows that it has run again.
    source: bytes
    age: int  # Higher for a later import. It stays 0 until some module is imported for the second time.
    functions: dict[FunctionType, CodeType]
    classes: dict[str, type]  # The classes that this import has defined, by qualified name.
    removed_classes: dict[str, type]  # The classes that only an earlier import has defined.
    container_sizes: dict[str, int]  # The length of each global list, dict or set after this import.

    @property
    def file_name(self) -> str:
        """The name by which a note refers to the file."""
        path = Path(str(self.spec.origin))
        return f"{path.parent.name}/{path.name}" if path.stem == "__init__" else path.name

    def defines(self, definition: Any) -> bool:
        """Whether this class, function or method comes from this import, rather than from an earlier one."""
        return definition in self.classes.values() if isinstance(definition, type) else definition in self.functions

    def is_patched(self) -> bool:
        """Whether ``%autoreload`` has put new code into the functions. It can do so without running the module."""
        return any(function.__code__ is not code for function, code in self.functions.items())


_imports: Final[dict[str, Import]] = {}  # by the module's name, in the order in which their first imports have ended
_in_use: Final[WeakSet[UsedFiles]] = WeakSet()
_is_library: Final = cache(is_library)


class UsedFiles:
    """The user's files on which one cluster depends, as they were when it started.

    ``code`` holds the classes of its machines or nodes, their base classes, and the functions that have created them.
    ``roots`` names their modules. ``change`` is a clause such as "bank.py has changed", or "". It is never reset.
    """

    def __init__(self, code: Sequence[Any]) -> None:
        note_imports()
        self.change = ""
        self.roots = [module_of(definition) for definition in code]
        self.imports = {name: _as_it_runs_now(name) for name in with_dependencies(self.roots, _imported_source)}
        self._classes = [definition for definition in code if isinstance(definition, type)]
        # Unlike ``imports``, this omits the packages, which usually only export the classes.
        self._used_directly = with_dependencies(self.roots, _imported_source, packages=False)
        _in_use.add(self)

    def look_for_edits(self, read: Callable[[str], bytes]) -> None:
        """Sets ``change`` if a file differs from the version with which the cluster started."""
        for name, first in self.imports.items():
            if read(name) != first.source:
                self.change = f"{first.file_name} has changed"

    def newer_file(self) -> str:
        """Returns a file of which newer code than the cluster's has been imported, or "". It reads no file."""
        newer = [name for name, first in self.imports.items() if self._has_run_again(name) or first.is_patched()]
        newer += [dependency for name in self._used_directly for dependency in newer_dependencies(name)]
        newer += [kind.__module__ for kind in self._classes if kind.__module__ in _imports and newer_version(kind)]
        return _imports[newer[0]].file_name if newer else ""

    def earlier_class(self, kinds: Iterable[type]) -> str:
        """Returns the name of a class that ``kinds`` still use although its module has run again since, or ""."""
        kept = [base for kind in kinds for base in kind.__mro__ if base in self._classes]
        return next((base.__name__ for base in kept if self._has_run_again(base.__module__)), "")

    def _has_run_again(self, name: str) -> bool:
        first = self.imports.get(name)
        if first is None or name not in sys.modules:
            return False
        latest = _imports[name]
        return latest.classes is not first.classes or latest.spec is not sys.modules[name].__spec__


def used_files(code: Sequence[Any]) -> UsedFiles | None:
    """Returns the user's files behind these classes and functions, or None if there are none."""
    modules = set(map(module_of, code)) - MAIN_MODULES
    if all(map(_is_library, modules)):
        return None
    files = UsedFiles(code)
    return files if files.imports else None


def look_at_files() -> None:
    """Notes new imports, and tells the ``UsedFiles`` of each cluster about edits."""
    note_imports()
    read = cache(saved_source)
    for files in list(_in_use):
        files.look_for_edits(read)


# -- what has been imported


def user_imports() -> dict[str, Import]:
    """Returns the user's modules that are loaded, in the order in which their first imports have ended."""
    return {name: latest for name, latest in _imports.items() if name in sys.modules}


def latest_age() -> int:
    """Returns the age of the latest import, which is 0 until some module is imported for the second time."""
    return max((one.age for one in _imports.values()), default=0)


def note_imports() -> None:
    """Remembers the source of each of the user's modules that was imported, or imported again, since the last call."""
    for name, module in list(sys.modules.items()):  # Their order is that in which their latest imports have ended.
        if type(module) is not ModuleType or name in MAIN_MODULES or _is_library(name):
            continue
        spec, earlier = vars(module).get("__spec__"), _imports.get(name)
        is_known = earlier is not None and earlier.spec is spec
        if is_known or not isinstance(spec, ModuleSpec) or not isinstance(spec.loader, SourceFileLoader):
            continue
        if earlier is not None and _has_replaced_nothing(module, earlier):  # The import has failed.
            _imports[name] = earlier._replace(spec=spec)
        else:
            age = latest_age() + 1 if earlier else latest_age()
            _imports[name] = _describe(name, _source_of(spec) or b"", age)
            note_removed(name, _imports[name].removed_classes)


def note_reimport(sources: dict[str, bytes], undo: ExitStack) -> None:
    """Remembers that these modules have run again together. Closing ``undo`` reverses this."""
    age = latest_age() + 1
    _replace_imports({name: _describe(name, source, age) for name, source in sources.items()}, undo)
    for name in sources:
        note_removed(name, _imports[name].removed_classes)


def note_up_to_date(names: Iterable[str], undo: ExitStack) -> None:
    """Remembers that these modules hold nothing of an earlier version, although they have not run again."""
    age = latest_age()
    _replace_imports({name: _imports[name]._replace(age=age) for name in names}, undo)


def _replace_imports(imports: dict[str, Import], undo: ExitStack) -> None:
    undo.callback(_imports.update, {name: _imports[name] for name in imports})
    _imports.update(imports)


def _describe(name: str, source: bytes, age: int) -> Import:
    """Describes a module that has just run. After ``importlib.reload``, it still contains the removed classes."""
    module, earlier = sys.modules[name], _imports.get(name)
    earlier_classes = {} if earlier is None else earlier.removed_classes | earlier.classes
    in_source = defined_names(source) if earlier_classes else set()  # A file may skip a definition when it runs again.
    classes = {
        path: kind
        for path, kind in _classes_of(module).items()
        if kind is not earlier_classes.get(path) or path.partition(".")[0] in in_source
    }
    removed_classes = {path: kind for path, kind in earlier_classes.items() if path not in classes}
    spec = vars(module)["__spec__"]
    return Import(spec, source, age, _functions_of(module), classes, removed_classes, container_sizes(module))


def _has_replaced_nothing(module: ModuleType, earlier: Import) -> bool:
    if earlier.functions:
        return earlier.functions.keys() <= _functions_of(module).keys()
    return bool(earlier.classes) and earlier.classes.items() <= _classes_of(module).items()


def _as_it_runs_now(name: str) -> Import:
    known = _imports[name]
    if known.is_patched():
        return known._replace(source=saved_source(name), functions=_functions_of(sys.modules[name]))
    return known


def own_definitions(module: ModuleType) -> dict[str, Any]:
    """Returns the variables of ``module`` that hold its own classes and functions, rather than imported ones."""
    variables = vars(module).items()
    return {name: value for name, value in variables if is_definition(value) and module_of(value) == module.__name__}


def container_sizes(module: ModuleType) -> dict[str, int]:
    """Returns the length of each list, dict or set among the variables of ``module``."""
    return {name: len(value) for name, value in vars(module).items() if type(value) in (list, dict, set)}


def _functions_of(module: ModuleType) -> dict[FunctionType, CodeType]:
    """Returns the functions and methods that ``module`` defines, each with its code."""
    own = own_definitions(module).values()
    members = [member for value in own for member in vars(value).values()]
    return {value: value.__code__ for value in (*own, *members) if type(value) is FunctionType}


def _classes_of(module: ModuleType) -> dict[str, type]:
    """Returns the classes that ``module`` defines, including nested ones such as ``Bank.Pay``, by qualified name."""
    classes = [value for value in own_definitions(module).values() if isinstance(value, type)]
    for outer in classes:  # The list grows during the iteration.
        members = [member for member in vars(outer).values() if issubclass(type(member), type)]
        classes += [member for member in members if member.__qualname__.startswith(f"{outer.__qualname__}.")]
    return {kind.__qualname__: kind for kind in classes}


# -- what has been saved


def saved_source(name: str) -> bytes:
    """Returns the text of a module's file. A file that is missing counts as unchanged."""
    source = _source_of(_imports[name].spec)
    return _imported_source(name) if source is None else source


def is_edited(name: str) -> bool:
    """Whether a module's file differs from what was imported."""
    return saved_source(name) != _imported_source(name)


def is_missing(name: str) -> bool:
    """Whether a module's file has been deleted or renamed."""
    return _source_of(_imports[name].spec) is None


def _imported_source(name: str) -> bytes:
    return _imports[name].source


def _source_of(spec: ModuleSpec) -> bytes | None:
    try:
        return Path(str(spec.origin)).read_bytes()
    except OSError:
        return None


# -- which modules depend on which


def dependencies(name: str, read: Callable[[str], bytes] = saved_source) -> list[str]:
    """Returns the user's loaded modules that the import statements of this module mention."""
    mentioned = imported_names(read(name), _imports[name].spec.parent)
    return [other for other in mentioned if other in _imports and other in sys.modules]


def with_dependencies(
    names: Iterable[str], read: Callable[[str], bytes] = saved_source, *, packages: bool = True
) -> list[str]:
    """Returns the user's modules that Python would run to import ``names``, with or without their ``packages``."""
    found = []
    waiting = list(names)
    for name in waiting:  # The list grows during the iteration.
        if name in found:
            continue
        if name in _imports and name in sys.modules:
            found.append(name)
            waiting += dependencies(name, read)
        if packages and "." in name:
            waiting.append(name.rpartition(".")[0])
    return found


def newer_dependencies(name: str) -> list[str]:
    """Returns the modules that this module imports, and that have run again since it did."""
    return [other for other in dependencies(name, _imported_source) if _imports[other].age > _imports[name].age]
