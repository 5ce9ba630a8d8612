"""Looks up an exercise by the name given on the command line, which is called its *address*.

An address is either the name of a built-in exercise, such as ``vote``, or a file and a variable, such as
``my.py:lock``.
"""

from __future__ import annotations

import sys
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType
from typing import Final, NamedTuple

from groupkit import exercises
from groupkit.exercises.error_texts import line_of
from groupkit.exercises.exercise import Exercise
from groupkit.internal.lazy_imports import eager_imports_from

# The built-in exercises, by name.
ALL: Final = {name: value for name in exercises.__all__ if isinstance(value := getattr(exercises, name), Exercise)}


class Entry(NamedTuple):
    """An exercise, the name of the variable that holds it, and the file that defines it (None if it is built in)."""

    exercise: Exercise
    variable: str
    file: Path | None = None

    @property
    def address(self) -> str:
        """The string to pass to ``look_up`` to find this exercise in another process."""
        return f"{self.file}:{self.variable}" if self.file else self.variable


def look_up(address: str) -> Entry:
    """Returns the exercise at ``address``. Raises ``LookupError`` with an explanation if there is none."""
    if address in ALL:
        return Entry(ALL[address], address)
    file, _, variable = (address, "", "") if address.endswith(".py") else address.rpartition(":")
    if not file.endswith(".py"):
        raise LookupError(
            f"invalid choice: {address!r} (choose from {', '.join(ALL)}, or pass your own exercise, such as my.py:lock)"
        )
    path = Path(file).resolve()
    if not path.is_file():
        raise LookupError(f"there is no file {file!r}")
    in_file = {name: value for name, value in vars(_imported(path)).items() if isinstance(value, Exercise)}
    if not in_file:
        raise LookupError(f"{file} does not define an exercise: add one, such as lock = Exercise(...)")
    if variable not in in_file:
        addresses = " or ".join([f"{file}:{name}" for name in in_file])
        raise LookupError(f"{address!r} does not refer to an exercise: use {addresses}")
    return Entry(in_file[variable], variable, path)


def _imported(path: Path) -> ModuleType:
    """Imports the lecturer's file.

    The module is registered in ``sys.modules``, so a student's ``import`` gets it rather than a submitted copy.
    """
    loaded = sys.modules.get(path.stem)
    if loaded is not None and getattr(loaded, "__file__", "") == str(path):
        return loaded
    if loaded is not None or path.stem in sys.stdlib_module_names or not path.stem.isidentifier():
        raise LookupError(
            f"students would not be able to import {path.name}: rename it, for example to my_exercises.py"
        )
    spec = spec_from_file_location(path.stem, path)
    assert spec is not None and spec.loader is not None
    module = sys.modules[path.stem] = module_from_spec(spec)
    sys.path.insert(0, str(path.parent))
    try:
        with eager_imports_from(path.parent):  # Later, a student's file of the same name would be imported instead.
            spec.loader.exec_module(module)
    except (Exception, SystemExit) as error:
        del sys.modules[path.stem]
        raise LookupError(f"{path.name} cannot be loaded: {type(error).__name__}: {error}{line_of(error)}") from None
    finally:
        sys.path.remove(str(path.parent))  # that folder may contain the lecturer's own solution
    return module
