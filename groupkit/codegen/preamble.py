"""The imports and definitions with which a printed cell or script begins, so that it can use the user's values."""

from __future__ import annotations

import builtins
import inspect
import re
import sys
import textwrap
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from importlib import import_module
from types import CodeType, FunctionType, ModuleType
from typing import Any, Final

from groupkit.bytecode import globals_read
from groupkit.codegen.find_source import ANNOTATIONS, LAZY, Main, compiled
from groupkit.codegen.import_paths import import_line, path_lines
from groupkit.codegen.source_writer import SourceWriter, lambda_source
from groupkit.plain import class_name, short_repr

STRING: Final = r"""'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*\""""  # a literal in one line


class Preamble:
    """What ``written(value)`` needs for each of ``values``. A cell knows what its notebook has defined; for a script
    that is taken from ``main``. What was defined inside a function is defined again in both. What cannot be defined
    is named in a comment. Lines that use the values have to pass ``adapted``."""

    def __init__(self, values: Iterable[Any], main: Main | None = None) -> None:
        self._main = main
        self._lazy = main is not None and main.lazy
        self._imports: dict[str, dict[str, None]] = {}  # names by module
        self._texts: dict[tuple[float, str], str] = {}  # by their places in ``main``
        self._missing: list[str] = []
        self._locals: dict[str, Any] = {}
        self._variables: list[tuple[float, str]] = []  # the keys of those ``_texts`` that a writer has made
        self._writer = SourceWriter()
        self._meanings: dict[str, Any] = {}  # what the names of the values' classes and functions stand for
        self.names: set[str] = set()
        for value in values:
            self._need(value)
        if self.names.difference(*self._imports.values()):
            self._global("__main__", "*")
        modules = sorted({path.partition(".")[0] for path in self._writer.paths})
        self._aliases = {module: self._free_name(module) for module in modules}
        self._texts |= {key: self.adapted(self._texts[key]) for key in self._variables}

    def _free_name(self, module: str) -> str:
        """A name for the module: ``datetime_`` if the user has written ``from datetime import datetime``."""
        name, variables = module, vars(sys.modules["__main__"]) | self._locals
        while variables.get(name, None if name in self.names else sys.modules[module]) is not sys.modules[module]:
            name += "_"
        return name

    def adapted(self, line: str) -> str:
        """The line with the names under which this preamble imports modules."""

        def renamed(match: re.Match[str]) -> str:
            module, _, rest = match[0].partition(".")
            return f"{self._aliases[module]}.{rest}" if match[0] in self._writer.paths else match[0]

        return re.sub(rf"{STRING}|(?<![\w.])\w+\.\w+", renamed, line)

    def lines(self, first_imports: Iterable[str]) -> list[str]:
        """All of it. Definitions end with an empty line."""
        texts = [self._texts[key] for key in sorted(self._texts, key=lambda key: key[0])]
        own = re.sub(r"\n{3,}", "\n\n\n", "\n".join(texts)).strip("\n")
        first = list(first_imports)
        modules = [f"import {module}" + f" as {name}" * (name != module) for module, name in self._aliases.items()]
        unwritten = dict.fromkeys(short_repr(value, 60).replace("\n", " ") for value in self._writer.unwritten)
        return [
            *([ANNOTATIONS] if self._lazy and own else []),
            *(path_lines(self._imports) if self._main else []),
            *[line for line in modules if line not in texts],
            *first,
            *self._import_lines(first),
            *([f"# define here: {', '.join(dict.fromkeys(self._missing))}"] if self._missing else []),
            *[f"# fill in below, since it cannot be written as Python: {text}" for text in unwritten],
            *([own, ""] if own else []),
        ]

    def _import_lines(self, first: list[str]) -> Iterator[str]:
        """The imports of the values' classes and functions, without those that ``first`` has."""
        for module, names in self._imports.items():
            start = f"from {module} import "
            done = [name for line in first if line.startswith(start) for name in line.removeprefix(start).split(", ")]
            if rest := [name for name in names if name not in done]:
                yield import_line(module, rest)

    def _need(self, value: Any) -> None:
        known = len(self._writer.definitions)
        self._writer.write(value)
        for definition in dict.fromkeys(self._writer.definitions[known:]):
            name = class_name(definition).partition(".")[0]  # a class inside another comes with that
            if name == "<lambda>":
                self._used_by(compiled(lambda_source(definition), lazy=False), [definition])
            elif self._meanings.setdefault(class_name(definition), definition) is not definition:
                self._missing.append(f"{name} of {definition.__module__} under another name")
            elif "<locals>" in definition.__qualname__:
                self._local(definition.__name__, definition)
            elif hasattr(sys.modules.get(definition.__module__), name):
                self._global(definition.__module__, name)
            else:  # such as a class that namedtuple() has made inside a function
                self._missing.append(name)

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
            self._texts[place, name] = text = self._definition(name, value)
            if text.startswith(f"{name} = "):
                self._variables.append((place, name))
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
        text = SourceWriter("?").write(value)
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
