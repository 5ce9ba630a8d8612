"""Imports the file that the user passes to the command ``groupkit storm``."""

from __future__ import annotations

import ast
import importlib.util
import os
import sys
from functools import lru_cache
from pathlib import Path
from types import ModuleType


@lru_cache(maxsize=1)
def load_file(path: str) -> ModuleType:
    """Imports the file at the absolute ``path``.

    The file can import modules from its own folder, from its package, and from the current directory.
    """
    file = Path(path)
    root = _package_root(file)
    # If the folder has a file such as token.py or queue.py, add it last so that it cannot shadow the standard library.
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
            raise ImportError(f"another module is already named {parts[0]!r}: rename the folder {root / parts[0]}")
    if name in sys.modules or name in sys.stdlib_module_names:
        name += "_"
    spec = importlib.util.spec_from_file_location(name, path)
    if spec is None or spec.loader is None:
        raise ImportError(f"{file.name} is not a Python file: put the class in a file whose name ends with .py")
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def _package_root(file: Path) -> Path:
    """Returns the folder that contains the file's outermost package, or the file's own folder if it has no package.

    A package without an ``__init__.py`` is detected from the file's relative imports.
    """
    root = file.parents[min(_relative_import_depth(file), len(file.parents) - 1)]
    while (root / "__init__.py").is_file() and root.name and "." not in root.name:
        root = root.parent
    return root


def _relative_import_depth(file: Path) -> int:
    """Returns the largest number of leading dots in the file's relative imports, or 0 if it has none."""
    nodes = ast.walk(ast.parse(file.read_bytes(), str(file))) if file.suffix == ".py" else ()
    return max([node.level for node in nodes if isinstance(node, ast.ImportFrom)], default=0)
