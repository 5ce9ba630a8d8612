"""Finds the exercise that a command names: one of ours, such as ``vote``, or a lecturer's, such as ``my.py:lock``."""

from __future__ import annotations

import sys
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType
from typing import Final, NamedTuple

from groupkit import exercises
from groupkit.exercises.error_texts import line_of
from groupkit.exercises.exercise import Exercise

ALL: Final = {name: one for name in exercises.__all__ if isinstance(one := getattr(exercises, name), Exercise)}


class Entry(NamedTuple):
    """An exercise, the name of its variable, and the lecturer's file if it is not ours."""

    exercise: Exercise
    variable: str
    file: Path | None = None

    @property
    def address(self) -> str:
        """What ``look_up`` takes in another process."""
        return f"{self.file}:{self.variable}" if self.file else self.variable


def look_up(address: str) -> Entry:
    """The exercise with this name. ``LookupError`` says why there is none."""
    if address in ALL:
        return Entry(ALL[address], address)
    file, _, variable = (address, "", "") if address.endswith(".py") else address.rpartition(":")
    if not file.endswith(".py"):
        raise LookupError(f"invalid choice: {address!r} (choose from {', '.join(ALL)}, or name your own: my.py:lock)")
    path = Path(file).resolve()
    if not path.is_file():
        raise LookupError(f"there is no file {file!r}")
    found = {name: one for name, one in vars(_imported(path)).items() if isinstance(one, Exercise)}
    if not found:
        raise LookupError(f"{file} has no exercise: write lock = Exercise(...) in it")
    if variable not in found:
        raise LookupError(f"{address!r} names no exercise: write {' or '.join([f'{file}:{one}' for one in found])}")
    return Entry(found[variable], variable, path)


def _imported(path: Path) -> ModuleType:
    """The file as a module. A student's ``import`` gets this one, and not a copy that was handed in."""
    known = sys.modules.get(path.stem)
    if known is not None and getattr(known, "__file__", "") == str(path):
        return known
    if known is not None or path.stem in sys.stdlib_module_names or not path.stem.isidentifier():
        raise LookupError(f"students could not import {path.name}: give it another name, such as my_exercises.py")
    spec = spec_from_file_location(path.stem, path)
    assert spec is not None and spec.loader is not None
    module = sys.modules[path.stem] = module_from_spec(spec)
    sys.path.insert(0, str(path.parent))
    try:
        spec.loader.exec_module(module)
    except (Exception, SystemExit) as error:
        del sys.modules[path.stem]
        raise LookupError(f"{path.name} cannot be loaded: {type(error).__name__}: {error}{line_of(error)}") from None
    finally:
        sys.path.remove(str(path.parent))  # the lecturer's own solution may be there
    return module
