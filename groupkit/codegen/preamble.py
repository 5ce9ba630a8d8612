"""Generates the imports and definitions at the top of a printed cell or script, so that it can use the user's values.

For example, groupkit prints a script that reproduces a failed run. If that script contains
``Cluster(3, machine=Bank)``, it must first define the user's class ``Bank``, and everything that ``Bank`` uses.

``SourceWriter`` collects the classes and functions that the source of a value refers to. Each one is *provided* in one
of these ways, depending on where it was defined:

- If it was defined in a module, it is imported.
- If it was defined at the top level of ``__main__``, its statements are copied, along with everything that they use.
  Only a script needs this, because a cell runs in the notebook that already has the definition.
- If it was defined inside a function, it is redefined at the top level, along with the variables that it uses.
- Otherwise, a comment asks the user to define it.

How it works
------------
``Preamble.__init__`` performs a depth-first search through these dependencies, and ``lines`` only formats the result.
The search consists of four methods:

- ``_add_value`` chooses one of the ways above for each class and function in a value.
- ``_add_global`` adds a name to ``_imports``, or adds its statements to ``_texts`` and continues with the names that
  they use.
- ``_add_local`` generates a new definition from the current value of a name, and adds it to ``_texts``. It continues
  with ``_add_names_used_by`` for a class or a function, and with ``_add_value`` for data.
- ``_add_names_used_by`` calls ``_add_global`` or ``_add_local`` for each name that a piece of code reads.

If a step fails, the name is added to ``_missing``. Definitions can depend on each other in a cycle, so a statement is
added to ``_texts``, and a name to ``_locals``, before its dependencies are visited. The search skips anything that is
already there.
"""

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

from groupkit.codegen.call_effects import OTHER_MODULE
from groupkit.codegen.find_source import FUTURE_IMPORT, LAZY_ANNOTATIONS, MainModule, compiled
from groupkit.codegen.import_paths import import_line, path_lines
from groupkit.codegen.source_writer import SourceWriter, lambda_source
from groupkit.internal.annotations import signature_of
from groupkit.internal.bytecode import globals_read, imports
from groupkit.plain import class_name, short_repr

STRING: Final = r"""'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*\""""  # matches a single-line string literal
# Definitions are sorted by position. A copied statement's position is its index in ``MainModule.statements``. Other
# definitions can use these two positions:
_BEFORE_STATEMENTS: Final = -1
_AFTER_STATEMENTS: Final = float("inf")


class Preamble:
    """The imports and definitions needed by the source that ``SourceWriter`` generates for ``values``.

    For a script, pass the statements of the user's program as ``main``. For a notebook cell, leave it as None. Call
    ``lines`` to get the result. Every line that uses one of the values must be passed through ``adapted``.
    """

    def __init__(self, values: Iterable[Any], main: MainModule | None = None) -> None:
        self._main = main
        self._lazy = main is not None and main.lazy  # whether ``from __future__ import annotations`` is needed
        self._imports: dict[str, dict[str, None]] = {}  # names by module
        self._copied_imports: list[str] = []  # the modules that copied statements import
        # The source of the definitions, by (position in ``main``, name). Copied statements have the name "".
        self._texts: dict[tuple[float, str], str] = {}
        self._missing: list[str] = []  # the names that cannot be defined
        self._locals: dict[str, Any] = {}  # the names that are defined from their current values
        self._variables: list[tuple[float, str]] = []  # the keys in ``_texts`` of generated assignments
        self._writer = SourceWriter()
        self._meanings: dict[str, Any] = {}  # each class and function by name, to detect name clashes
        self.names: set[str] = set()  # all global names that the values need
        for value in values:
            self._add_value(value)
        if main is not None:
            self._add_implicit_dependencies(main)
        # Now that all names are known, choose an unused name for each module in source such as ``datetime.date(...)``.
        modules = sorted({path.partition(".")[0] for path in self._writer.dotted_names})
        self._aliases = {module: self._free_name(module) for module in modules}
        self._texts |= {key: self.adapted(self._texts[key]) for key in self._variables}

    def _free_name(self, module: str) -> str:
        """Returns a name under which ``module`` can be imported without a clash.

        For example, the name is ``datetime_`` if the user has written ``from datetime import datetime``.
        """
        variables = vars(sys.modules["__main__"]) | self._locals

        def is_taken(name: str) -> bool:
            if name in variables:
                return variables[name] is not sys.modules[module]
            return name in self.names

        name = module
        while is_taken(name):
            name += "_"
        return name

    @property
    def has_user_code(self) -> bool:
        """Whether this preamble defines or imports any of the user's own code, or asks the user to define some."""
        return bool(self._texts or self._missing or _has_user_module(self._imports))

    def adapted(self, line: str) -> str:
        """Returns ``line`` with module names replaced by this preamble's aliases. String literals are unchanged."""

        def renamed(match: re.Match[str]) -> str:
            module, _, rest = match[0].partition(".")
            return f"{self._aliases[module]}.{rest}" if match[0] in self._writer.dotted_names else match[0]

        return re.sub(rf"{STRING}|(?<![\w.])\w+\.\w+", renamed, line)

    def lines(self, first_imports: Iterable[str]) -> list[str]:
        """Returns the lines of the preamble, including the caller's ``first_imports``.

        If there are definitions, an empty line follows them.
        """
        # Sort by position only, not by name. The sort is stable, so definitions with the same position keep the order
        # in which ``_add_local`` has stored them: a base class before its subclass.
        texts = [self._texts[key] for key in sorted(self._texts, key=lambda key: key[0])]
        definitions = re.sub(r"\n{3,}", "\n\n\n", "\n".join(texts)).strip("\n")
        first = list(first_imports)
        modules = [_import_as(module, name) for module, name in self._aliases.items()]
        unwritten = dict.fromkeys(short_repr(value, 60).replace("\n", " ") for value in self._writer.unwritten)
        return [
            *([FUTURE_IMPORT] if self._lazy and definitions else []),
            *(path_lines([*self._imports, *self._copied_imports]) if self._main else []),
            *[line for line in modules if line not in texts],
            *first,
            *self._import_lines(first),
            *([f"# define here: {', '.join(dict.fromkeys(self._missing))}"] if self._missing else []),
            *[f"# fill in below, since it cannot be written as Python: {text}" for text in unwritten],
            *([definitions, ""] if definitions else []),
        ]

    def _import_lines(self, first: list[str]) -> Iterator[str]:
        """Yields the imports for the values' classes and functions, omitting names that ``first`` already imports."""
        for module, names in self._imports.items():
            start = f"from {module} import "
            done = [name for line in first if line.startswith(start) for name in line.removeprefix(start).split(", ")]
            if rest := [name for name in names if name not in done]:
                yield import_line(module, rest)

    def _add_implicit_dependencies(self, main: MainModule) -> None:
        """Copies statements that may be needed even though no name refers to them.

        ``main.positions`` lists them under two keys that are not variable names: "*" and ``OTHER_MODULE``.
        """
        names_not_imported = self.names.difference(*self._imports.values())
        if names_not_imported:  # any ``from module import *`` may have defined them
            self._add_global("__main__", "*")
        # A decorator from another of the user's modules, such as ``@register``, may add to a table in that module. Any
        # user code, whether copied or imported, may read that table, so the decorated definitions must run too.
        if OTHER_MODULE in main.positions and (self._texts or _has_user_module(self._imports)):
            self._add_global("__main__", OTHER_MODULE)

    def _add_value(self, value: Any) -> None:
        """Provides each class and function that the source of ``value`` refers to."""
        count_before = len(self._writer.definitions)
        self._writer.write(value)
        for definition in dict.fromkeys(self._writer.definitions[count_before:]):
            name = class_name(definition).partition(".")[0]  # for ``Bank.Deposit``, provide ``Bank``
            if name == "<lambda>":
                self._add_names_used_by(compiled(lambda_source(definition), lazy=False), [definition])
            elif self._meanings.setdefault(class_name(definition), definition) is not definition:
                self._missing.append(f"{name} of {definition.__module__} under another name")
            elif "<locals>" in definition.__qualname__:
                self._add_local(definition.__name__, definition)
            elif hasattr(sys.modules.get(definition.__module__), name):
                self._add_global(definition.__module__, name)
            else:  # for example, a class that namedtuple() created inside a function
                self._missing.append(name)

    def _add_global(self, module: str, name: str) -> None:
        """Provides a global name of ``module``, by importing it or by copying its statements from ``__main__``."""
        self.names.add(name)
        if module not in ("__main__", "builtins"):
            self._imports.setdefault(_public_module(module, name), {})[name] = None
        if module == "__main__" and self._main is not None:
            self._copy_statements(self._main, name)

    def _copy_statements(self, main: MainModule, name: str) -> None:
        """Copies the statements that define or modify the global ``name``, and provides the names that they read."""
        positions = main.positions.get(name, [])
        # Blocks such as loops and ``if`` are not copied. If one of them set the name, assign its current value instead.
        if any(main.statements[position].block for position in positions):
            if name in main.variables:
                self._add_local(name, main.variables[name], positions[-1])
            return
        if not positions and name in main.variables:  # the variable exists, but no known statement has set it
            may_come_from_star_import = "*" in main.positions
            is_set_by_python = name.startswith("__")  # such as ``__name__``
            if not (may_come_from_star_import or is_set_by_python):
                self._missing.append(name)
        self._copy_positions(main, positions)

    def _copy_positions(self, main: MainModule, positions: list[int]) -> None:
        """Copies the statements at these ``positions``, and provides the names that they read."""
        for position in positions:
            if (position, "") not in self._texts:
                self._texts[position, ""] = main.statements[position].text
                self._copied_imports += imports(main.statements[position].code)
                for used in globals_read(main.statements[position].code):
                    self._add_global("__main__", used)
                    # After ``n = 3``, ``x = n + 4`` and ``n = 5``, the assignment to ``x`` needs the first ``n``.
                    inputs = main.statements[position].inputs.get(used, [])
                    replaced = [earlier for earlier in inputs if earlier not in main.positions[used]]
                    if not any(main.statements[earlier].block for earlier in replaced):
                        self._copy_positions(main, replaced)

    def _add_local(self, name: str, value: Any, position: float = _AFTER_STATEMENTS) -> None:
        """Defines ``name`` from its current value, at ``position`` among the copied statements."""
        self.names.add(name)
        if name in self._locals:
            if self._locals[name] is not value:  # two different values have this name
                self._missing.append(name)
            return
        self._locals[name] = value
        try:
            text = self._definition(name, value)
            self._texts[position, name] = text  # after its dependencies, which ``_definition`` has just stored
            if text.startswith(f"{name} = "):
                self._variables.append((position, name))
        except OSError, SyntaxError, TypeError:  # For example, the source is unavailable, or uses ``nonlocal``.
            self._missing.append(name)

    def _definition(self, name: str, value: Any) -> str:
        """Returns the source that binds ``name`` to ``value``: an import, a definition or an assignment.

        It also provides everything that this source uses.
        """
        if isinstance(value, ModuleType):
            return _import_as(value.__name__, name)
        is_definition = isinstance(value, type | FunctionType) and value.__name__ == name
        if is_definition and ("<locals>" in value.__qualname__ or value.__module__ == "__main__"):
            text = textwrap.dedent(inspect.getsource(value))
            parts = map(inspect.unwrap, vars(value).values() if isinstance(value, type) else [value])
            functions = [part for part in parts if isinstance(part, FunctionType)]
            self._lazy |= any(function.__code__.co_flags & LAZY_ANNOTATIONS for function in functions)
            self._add_names_used_by(compiled(text, self._lazy), functions, value)
            return f"\n\n{text}\n\n"
        # The writer emits "?" for any part that it cannot express, such as an open file. The text then fails to
        # compile, and the SyntaxError makes ``_add_local`` list the name as missing.
        text = SourceWriter("?").write(value)
        compiled(text, lazy=False)
        self._add_value(value)
        return "" if text == name else f"{name} = {text}"  # an imported class needs no ``Bank = Bank``

    def _add_names_used_by(self, code: CodeType, functions: list[FunctionType], owner: Any = None) -> None:
        """Provides the names read by ``code``, which is the compiled source that redefines ``functions`` at top level.

        ``owner`` is the class or function that ``code`` defines, or None for a lambda.
        """
        enclosing = {base.__name__: base for base in getattr(owner, "__bases__", ())}
        for function in functions:
            enclosing |= _enclosing_variables(function)
        module = (functions[0] if owner is None else owner).__module__
        module_globals = functions[0].__globals__ if owner is None else vars(import_module(module))
        for name in globals_read(code):
            if name in enclosing:
                self._add_local(name, enclosing[name])
            elif module != "__main__" and _is_installed_module(module_globals.get(name)):
                # Write ``import json``, not ``from users_file import json``. In ``__main__``, the next branch copies
                # the user's own import statement.
                self._add_local(name, module_globals[name], _BEFORE_STATEMENTS)
            elif name in module_globals and not name.startswith("__"):
                self._add_global(module, name)
            elif not hasattr(builtins, name) and not hasattr(owner, name):  # a class body may read its own attributes
                self._missing.append(name)


def _enclosing_variables(function: FunctionType) -> Mapping[str, Any]:
    """Returns the variables that ``function`` captures from its enclosing functions.

    This includes variables that are used as default values, as in ``lambda n=n: ...``.
    """
    variables: dict[str, Any] = {}
    for name, parameter in signature_of(function).parameters.items():
        if parameter.default is not parameter.empty:
            with suppress(OSError):
                default_is_name = rf"\b{name}\s*(?::[^=,]+)?=\s*(?P<variable>[^\W\d]\w*)\s*[,:)]"
                if match := re.search(default_is_name, inspect.getsource(function)):
                    variables[match["variable"]] = parameter.default
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
        with suppress(ValueError):  # the variable has no value yet
            variables[name] = cell.cell_contents
    return variables


def _import_as(module: str, name: str) -> str:
    return f"import {module}" if name == module else f"import {module} as {name}"


def _has_user_module(modules: Iterable[str]) -> bool:
    """Whether any of ``modules`` is the user's own. Only such modules need lines that extend ``sys.path``."""
    return bool(path_lines(modules))


def _is_installed_module(value: Any) -> bool:
    return isinstance(value, ModuleType) and not _has_user_module([value.__name__])


def _public_module(module: str, name: str) -> str:
    """Returns the module to import ``name`` from. For groupkit's names, this is the outermost package that has it."""
    parts = module.split(".")
    packages = [".".join(parts[:length]) for length in range(1, len(parts))] if parts[0] == "groupkit" else []
    return next((package for package in packages if hasattr(import_module(package), name)), module)
