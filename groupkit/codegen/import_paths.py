"""Users' files as modules: how to import one, here and in a printed script."""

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
    """The path from ``start``; the whole path if it is on another drive."""
    try:
        return os.path.relpath(path, start)
    except ValueError:
        return os.fspath(path)


@lru_cache(maxsize=1)
def load_file(path: str) -> ModuleType:
    """Import the file with this absolute path. It may import from its folder, its package and the current folder."""
    file = Path(path)
    root = _package_root(file)
    hides = any(other.stem in sys.stdlib_module_names for other in root.glob("*.py"))  # such as token.py or queue.py
    sys.path.insert(len(sys.path) if hides else 0, str(root))
    sys.path.extend(folder for folder in (str(file.parent), os.getcwd()) if folder not in sys.path)
    name = file.stem
    if root != file.parent:
        parts = file.with_suffix("").relative_to(root).parts
        package = importlib.import_module(parts[0])
        if str(root / parts[0]) in getattr(package, "__path__", ()):
            return importlib.import_module(".".join(parts).removesuffix(".__init__"))
        if _levels(file):
            raise ImportError(f"Python has another module {parts[0]!r} already: rename the folder {root / parts[0]}")
    name = f"{name}_" if name in sys.modules or name in sys.stdlib_module_names else name
    spec = importlib.util.spec_from_file_location(name, path)
    if spec is None or spec.loader is None:
        raise ImportError(f"{file.name} is no Python file: put the class into a file whose name ends with .py")
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def _package_root(file: Path) -> Path:
    """The folder above the outermost package of a file. Relative imports show a package without ``__init__.py``."""
    root = file.parents[min(_levels(file), len(file.parents) - 1)]
    while (root / "__init__.py").is_file() and root.name and "." not in root.name:
        root = root.parent
    return root


def _levels(file: Path) -> int:
    """The most dots of a relative import in the file."""
    nodes = ast.walk(ast.parse(file.read_bytes(), str(file))) if file.suffix == ".py" else ()
    return max([node.level for node in nodes if isinstance(node, ast.ImportFrom)], default=0)


# -- In a script ---------------------------------------------------------------------------------------------------


def import_line(module: str, names: Sequence[str]) -> str:
    """Python that imports ``names`` from a module that is loaded here."""
    file, listed = _own_file(module), ", ".join(names)
    if file is not None and _root(module) is None:  # it was loaded under another name than that of its file
        return f"import runpy; [{listed}] = map(runpy.run_path({file.as_posix()!r}).get, {list(names)})"
    if all(part.isidentifier() and not keyword.iskeyword(part) for part in module.split(".")):
        return f"from {module} import {listed}"
    return f"import importlib; [{listed}] = map(vars(importlib.import_module({module!r})).get, {list(names)})"


def path_lines(modules: Iterable[str]) -> list[str]:
    """Python after which these modules, and what they import, are found from any folder.

    The relative paths are for a copy of the project on another computer."""
    own = [module for module in modules if _own_file(module) is not None]
    if not own:
        return []
    used = {_root(module) for module in list(sys.modules)}
    searched = [Path(os.path.abspath(entry)) for entry in sys.path]
    roots = list(dict.fromkeys([root for root in (*map(_root, own), *searched) if root is not None and root in used]))
    near = [root.relative_to(Path.cwd()) for root in roots if root.is_relative_to(Path.cwd())]
    folders = [folder.as_posix() for folder in (*roots, *near)]
    return [f"import sys; sys.path[:0] = {folders}"] if folders else []


def _own_file(module: str) -> Path | None:
    """The file of a module that is neither installed nor the running script."""
    file = file_of(module)
    if file is None or file.suffix != ".py" or module in SCRIPTS or is_library(module):
        return None
    return Path(os.path.abspath(file))


def _root(module: str) -> Path | None:
    """The folder from which ``import`` finds a module of the user by its name."""
    file, parts = _own_file(module), tuple(module.split("."))
    if file is None:
        return None
    path = file.parent if file.stem == "__init__" else file.with_suffix("")
    return path.parents[len(parts) - 1] if path.parts[-len(parts) :] == parts else None
