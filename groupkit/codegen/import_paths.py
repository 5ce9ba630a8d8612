"""Formats paths to the user's files, and generates the lines that a printed script needs in order to import them."""

from __future__ import annotations

import keyword
import os
import sys
from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path
from typing import Final

from groupkit.plain.user_code import MAIN_MODULES, file_name_of, file_of, is_library

EXTEND_PATH: Final = "import sys; sys.path[:0] = "


def short_path(path: str | os.PathLike[str], start: str | os.PathLike[str] = os.curdir) -> str:
    """Returns ``path`` relative to ``start``, or unchanged if it is on another drive."""
    try:
        return os.path.relpath(path, start)
    except ValueError:
        return os.fspath(path)


def import_line(module: str, names: Sequence[str]) -> str:
    """Returns a line of Python that imports ``names`` from a module that is loaded in this process."""
    file, listed = _user_file(module), ", ".join(names)
    if file is not None and _import_root(module) is None:  # The module's name does not match the path of its file.
        return f"import runpy; [{listed}] = map(runpy.run_path({file.as_posix()!r}).get, {list(names)})"
    if all(part.isidentifier() and not keyword.iskeyword(part) for part in module.split(".")):
        return f"from {module} import {listed}"
    return f"import importlib; [{listed}] = map(vars(importlib.import_module({module!r})).get, {list(names)})"


def path_lines(modules: Iterable[str]) -> list[str]:
    """Returns lines that extend ``sys.path``, so that ``modules`` and their imports can be found from any directory.

    Directories under the current one are also added as relative paths, so that the script can work in a copy of the
    project on another computer. The list is empty if none of ``modules`` is the user's own.
    """
    user_modules = [module for module in modules if _user_file(module) is not None]
    if not user_modules:
        return []
    used_roots = {_cached_import_root(module, file_name_of(module)) for module in list(sys.modules)}
    searched = [Path(os.path.abspath(entry)) for entry in sys.path]
    candidates = [*map(_import_root, user_modules), *searched]
    roots = list(dict.fromkeys(root for root in candidates if root is not None and root in used_roots))
    relative = [root.relative_to(Path.cwd()) for root in roots if root.is_relative_to(Path.cwd())]
    folders = [folder.as_posix() for folder in (*roots, *relative)]
    return [f"{EXTEND_PATH}{folders}"] if folders else []


def _user_file(module: str) -> Path | None:
    """Returns the file of a module, or None if the module is installed or is the running script."""
    file = file_of(module)
    if file is None or file.suffix != ".py" or module in MAIN_MODULES or is_library(module):
        return None
    return Path(os.path.abspath(file))


def _import_root(module: str) -> Path | None:
    """Returns the directory that must be on ``sys.path`` to import a user's module by name, or None."""
    file, parts = _user_file(module), tuple(module.split("."))
    if file is None:
        return None
    path = file.parent if file.stem == "__init__" else file.with_suffix("")
    return path.parents[len(parts) - 1] if path.parts[-len(parts) :] == parts else None


@cache
def _cached_import_root(module: str, file_name: str | None) -> Path | None:
    """A cached ``_import_root``. A notebook has thousands of modules, and printing a storm looks up all of them.

    ``file_name`` is only used as part of the cache key, because a module that is loaded later under the same name may
    come from a different directory.
    """
    return _import_root(module)
