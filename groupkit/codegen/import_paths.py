"""Imports a user's file as a module, and writes the lines with which a printed script imports such modules."""

from __future__ import annotations

import ast
import importlib.util
import keyword
import os
import sys
from collections.abc import Iterable, Sequence
from functools import lru_cache
from pathlib import Path
from types import ModuleType

from groupkit.plain.user_code import SCRIPTS, file_of, is_library


def short_path(path: str | os.PathLike[str], start: str | os.PathLike[str] = os.curdir) -> str:
    """Returns ``path`` relative to ``start``, or the whole path if it is on another drive."""
    try:
        return os.path.relpath(path, start)
    except ValueError:
        return os.fspath(path)


@lru_cache(maxsize=1)
def load_file(path: str) -> ModuleType:
    """Import the file with this absolute path. It may import from its folder, its package and the current folder."""
    file = Path(path)
    root = _package_root(file)
    # A folder with a file such as token.py or queue.py comes last, or it would hide the standard library.
    hides_library = any(other.stem in sys.stdlib_module_names for other in root.glob("*.py"))
    sys.path.insert(len(sys.path) if hides_library else 0, str(root))
    sys.path.extend(folder for folder in (str(file.parent), os.getcwd()) if folder not in sys.path)
    name = file.stem
    if root != file.parent:  # the file is in a package
        parts = file.with_suffix("").relative_to(root).parts
        package = importlib.import_module(parts[0])
        if str(root / parts[0]) in getattr(package, "__path__", ()):
            return importlib.import_module(".".join(parts).removesuffix(".__init__"))
        if _relative_import_depth(file):
            raise ImportError(f"Python has another module {parts[0]!r} already: rename the folder {root / parts[0]}")
    if name in sys.modules or name in sys.stdlib_module_names:
        name += "_"
    spec = importlib.util.spec_from_file_location(name, path)
    if spec is None or spec.loader is None:
        raise ImportError(f"{file.name} is no Python file: put the class into a file whose name ends with .py")
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def _package_root(file: Path) -> Path:
    """Returns the folder above the outermost package of a file, or its own folder if it is in no package.

    Relative imports also reveal a package that has no ``__init__.py``.
    """
    root = file.parents[min(_relative_import_depth(file), len(file.parents) - 1)]
    while (root / "__init__.py").is_file() and root.name and "." not in root.name:
        root = root.parent
    return root


def _relative_import_depth(file: Path) -> int:
    """Returns the greatest number of dots in a relative import of the file; 0 if it has none."""
    nodes = ast.walk(ast.parse(file.read_bytes(), str(file))) if file.suffix == ".py" else ()
    return max([node.level for node in nodes if isinstance(node, ast.ImportFrom)], default=0)


# -- lines for a printed script


def import_line(module: str, names: Sequence[str]) -> str:
    """Returns a line of Python that imports ``names`` from a module that is loaded in this process."""
    file, listed = _user_file(module), ", ".join(names)
    if file is not None and _import_root(module) is None:  # it was loaded under another name than that of its file
        return f"import runpy; [{listed}] = map(runpy.run_path({file.as_posix()!r}).get, {list(names)})"
    if all(part.isidentifier() and not keyword.iskeyword(part) for part in module.split(".")):
        return f"from {module} import {listed}"
    return f"import importlib; [{listed}] = map(vars(importlib.import_module({module!r})).get, {list(names)})"


def path_lines(modules: Iterable[str]) -> list[str]:
    """Returns the lines that set ``sys.path``, so that these modules and their imports are found from any folder.

    They also have relative paths, for a copy of the project on another computer.
    """
    user_modules = [module for module in modules if _user_file(module) is not None]
    if not user_modules:
        return []
    used_roots = {_import_root(module) for module in list(sys.modules)}
    searched = [Path(os.path.abspath(entry)) for entry in sys.path]
    candidates = [*map(_import_root, user_modules), *searched]
    roots = list(dict.fromkeys(root for root in candidates if root is not None and root in used_roots))
    relative = [root.relative_to(Path.cwd()) for root in roots if root.is_relative_to(Path.cwd())]
    folders = [folder.as_posix() for folder in (*roots, *relative)]
    return [f"import sys; sys.path[:0] = {folders}"] if folders else []


def _user_file(module: str) -> Path | None:
    """Returns the file of a module, or None if the module is installed or is the running script."""
    file = file_of(module)
    if file is None or file.suffix != ".py" or module in SCRIPTS or is_library(module):
        return None
    return Path(os.path.abspath(file))


def _import_root(module: str) -> Path | None:
    """Returns the folder from which ``import`` finds a user's module by its name, or None if there is none."""
    file, parts = _user_file(module), tuple(module.split("."))
    if file is None:
        return None
    path = file.parent if file.stem == "__init__" else file.with_suffix("")
    return path.parents[len(parts) - 1] if path.parts[-len(parts) :] == parts else None
