"""The imports and definitions with which a printed cell or script begins, so that it can use the user's values."""

from __future__ import annotations

import builtins
import inspect
import re
import textwrap
from collections.abc import Iterable, Mapping
from contextlib import suppress
from importlib import import_module
from types import CodeType, FunctionType, ModuleType
from typing import Any

from groupkit.bytecode import globals_read
from groupkit.cluster.as_python import definitions_in, written
from groupkit.experiments.find_source import ANNOTATIONS, LAZY, Main, compiled
from groupkit.experiments.import_paths import import_line, path_lines


class Preamble:
    """What ``written(value)`` needs for each of ``values``. A cell knows what its notebook has defined; for a script
    that is taken from ``main``. What was defined inside a function is defined again in both."""

    def __init__(self, values: Iterable[Any], main: Main | None = None) -> None:
        self._main = main
        self._lazy = main is not None and main.lazy
        self._imports: dict[str, dict[str, None]] = {}  # names by module
        self._texts: dict[tuple[float, str], str] = {}  # by their places in ``main``
        self._missing: list[str] = []
        self._locals: dict[str, Any] = {}
        self.names: set[str] = set()
        for value in values:
            self._need(value)
        if self.names.difference(*self._imports.values()):
            self._global("__main__", "*")

    def lines(self, first_imports: Iterable[str]) -> list[str]:
        """All of it. Definitions end with an empty line."""
        texts = [self._texts[key] for key in sorted(self._texts, key=lambda key: key[0])]
        own = re.sub(r"\n{3,}", "\n\n\n", "\n".join(texts)).strip("\n")
        return [
            *([ANNOTATIONS] if self._lazy and own else []),
            *(path_lines(self._imports) if self._main else []),
            *first_imports,
            *[import_line(module, list(names)) for module, names in self._imports.items()],
            *([f"# define here: {', '.join(dict.fromkeys(self._missing))}"] if self._missing else []),
            *([own, ""] if own else []),
        ]

    def _need(self, value: Any) -> None:
        for one in definitions_in(value):
            if one.__name__ == "<lambda>":
                self._used_by(compiled(written(one), lazy=False), [one])
            elif "<locals>" in one.__qualname__:
                self._local(one.__name__, one)
            else:  # a class inside another comes with that
                self._global(one.__module__, one.__qualname__.partition(".")[0])

    def _global(self, module: str, name: str) -> None:
        self.names.add(name)
        if module not in ("__main__", "builtins"):
            self._imports.setdefault(_home(module, name), {})[name] = None
        if module != "__main__" or (main := self._main) is None:
            return
        places = main.places.get(name, [])
        if any(main.statements[place].block for place in places):
            if name in main.variables:
                self._local(name, main.variables[name], places[-1])
            return
        if not places and name in main.variables and "*" not in main.places and not name.startswith("__"):
            self._missing.append(name)
        for place in places:
            if (place, "") not in self._texts:
                self._texts[place, ""] = main.statements[place].text
                for used in globals_read(main.statements[place].code):
                    self._global(module, used)

    def _local(self, name: str, value: Any, place: float = float("inf")) -> None:
        """Define ``name`` from its present value."""
        self.names.add(name)
        if name in self._locals:
            self._missing += [name] if self._locals[name] is not value else []
            return
        self._locals[name] = value
        try:
            self._texts[place, name] = self._definition(name, value)
        except (OSError, SyntaxError, TypeError):  # its source is not known, or sets variables of a function around it
            self._missing.append(name)

    def _definition(self, name: str, value: Any) -> str:
        if isinstance(value, ModuleType):
            return f"import {value.__name__}" + f" as {name}" * (name != value.__name__)
        is_own = isinstance(value, type | FunctionType) and value.__name__ == name
        if is_own and ("<locals>" in value.__qualname__ or value.__module__ == "__main__"):
            text = textwrap.dedent(inspect.getsource(value))
            parts = map(inspect.unwrap, vars(value).values() if isinstance(value, type) else [value])
            functions = [one for one in parts if isinstance(one, FunctionType)]
            self._lazy |= any(one.__code__.co_flags & LAZY for one in functions)
            self._used_by(compiled(text, self._lazy), functions, value)
            return f"\n\n{text}\n\n"
        text = written(value, "?")
        compiled(text, lazy=False)
        self._need(value)
        return "" if text == name else f"{name} = {text}"

    def _used_by(self, code: CodeType, functions: list[FunctionType], owner: Any = None) -> None:
        """``code`` defines these ``functions`` again, as if they stood at the top level."""
        around = {base.__name__: base for base in getattr(owner, "__bases__", ())}
        for function in functions:
            around |= _variables_around(function)
        module = (functions[0] if owner is None else owner).__module__
        known = functions[0].__globals__ if owner is None else vars(import_module(module))
        for name in globals_read(code):
            if name in around:
                self._local(name, around[name])
            elif module != "__main__" and isinstance(known.get(name), ModuleType) and _is_installed(known[name]):
                self._local(name, known[name], -1)
            elif name in known and not name.startswith("__"):
                self._global(module, name)
            elif not hasattr(builtins, name) and not hasattr(owner, name):
                self._missing.append(name)


def _variables_around(function: FunctionType) -> Mapping[str, Any]:
    """Those of the functions around it, also where they give a default, as in ``lambda n=n: ...``."""
    found: dict[str, Any] = {}
    for name, parameter in inspect.signature(function).parameters.items():
        if parameter.default is not parameter.empty:
            with suppress(OSError):
                given = re.search(rf"\b{name}\s*(?::[^=,]+)?=\s*([^\W\d]\w*)\s*[,:)]", inspect.getsource(function))
                found |= {given[1]: parameter.default} if given else {}
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
        with suppress(ValueError):  # the variable has no value yet
            found[name] = cell.cell_contents
    return found


def _is_installed(module: ModuleType) -> bool:
    return not path_lines([module.__name__])


def _home(module: str, name: str) -> str:
    """The shortest path to a class of groupkit; users import from there."""
    parts = module.split(".")
    homes = [".".join(parts[:length]) for length in range(1, len(parts))] if parts[0] == "groupkit" else []
    return next((home for home in homes if hasattr(import_module(home), name)), module)
