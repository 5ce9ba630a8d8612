"""Finds the lambdas and local classes that a snapshot from groupkit 2.1 or earlier names, as in ``"<lambda>#2"``.

Those names depend on the version of Python, which a snapshot does not record. Up to Python 3.11, a comprehension was a
function of its own, so the lambdas in it had their own qualified name and their own numbers. In this example, "#1" is
the second lambda on Python 3.11, but the first one on later versions::

    counts = [defaultdict(lambda: 0) for _ in range(2)]
    balances = defaultdict(lambda: 100)

So each name is looked up in both numberings. If they disagree, the other names in the snapshot may show which one has
been used. Otherwise, the snapshot is refused, because a guess could restore the wrong function.

A disk records only the release that has created it. So on a disk that was created before 2.1, even a snapshot that 2.1
has written can be refused.

Version 2.2 differs from later ones only in the names of global lambdas; see ``current_names``.
"""

from __future__ import annotations

import ast
import linecache
import pickle
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from types import CodeType
from typing import Any, Final

from groupkit.plain.definitions import Definition, label_of, reachable
from groupkit.plain.user_code import MAIN_MODULES, file_of

COMPREHENSIONS: Final = {ast.ListComp: "<listcomp>.", ast.SetComp: "<setcomp>.", ast.DictComp: "<dictcomp>."}
COMPREHENSION_IN_NAME: Final = re.compile(r"<(?:list|set|dict)comp>\.")
# A disk appends this to a snapshot if it knows that Python 3.12 or later wrote it. Pickle ignores trailing bytes.
LATER_PYTHON_MARK: Final = b"\0Python 3.12+"
GLOBAL_LAMBDA_OF_2_2: Final = re.compile(r"([^<]+?)\.(<lambda>.*)")


def current_names(name: str, home: str) -> list[str]:
    """Returns the names that a stored ``name`` may have today, the likeliest first. ``home`` is the class's module.

    Version 2.2 named a global lambda like ``"bank.<lambda>@1"``, or ``"__main__.<lambda>@1"`` if bank.py was the
    script. The same file may now be running in the other way.
    """
    match = GLOBAL_LAMBDA_OF_2_2.fullmatch(name)
    if match is None:
        return [name]
    module, rest = match.groups()
    names = [name, f"{module}:{rest}"]  # The first is for a lambda in a class body, as in ``"Bank.<lambda>@1"``.
    if module in (home, *MAIN_MODULES) or (home in MAIN_MODULES and _is_file_of(home, module)):
        names.append(f":{rest}")
    return names


def _is_file_of(script: str, module: str) -> bool:
    """Whether the running ``script`` has the file name that ``module`` would have."""
    file = file_of(script)
    return file is not None and file.stem == module.rpartition(".")[2]


class OldNames:
    """The definitions that the classes and functions in ``roots`` use, under the names that 2.1 and earlier stored."""

    def __init__(self, roots: Iterable[Any]) -> None:
        self._later: dict[str, Definition] = {}  # as numbered on Python 3.12 and later
        self._on_3_11: dict[str, Definition] = {}  # with the comprehensions moved to the front of each name
        self._without_source: set[str] = set()  # the labels of lambdas that may or may not be in a comprehension
        later_numbers, numbers_on_3_11 = Counter[str](), Counter[str]()
        for name, value, scope in reachable(roots, as_in_2_1=True):
            label = label_of(name, value)
            later_numbers[label] += 1
            self._later[f"{label}#{later_numbers[label]}"] = value, scope

            comprehensions = _comprehensions_around(value)
            if comprehensions is None:
                self._without_source.add(label)
            label = (comprehensions or "") + label
            numbers_on_3_11[label] += 1
            self._on_3_11[f"{label}#{numbers_on_3_11[label]}"] = value, scope

    def find(self, name: str, snapshot: bytes) -> Definition | None:
        """Returns the definition that ``name`` means in ``snapshot``. Raises ``UnpicklingError`` if that is unclear."""
        if self._is_from_later_python(snapshot):
            return self._later.get(name)

        comprehensions = "".join(COMPREHENSION_IN_NAME.findall(name))
        name = COMPREHENSION_IN_NAME.sub("", name)
        label, _, _ = name.rpartition("#")
        if label in self._without_source:
            if f"{label}#2" in self._later:
                raise pickle.UnpicklingError(
                    f"the snapshot has one of several lambdas named {label}, and only their source can tell which: "
                    "define the class in a file or in a notebook's cell"
                )
            return self._later.get(name)

        on_3_11, later = self._on_3_11.get(comprehensions + name), self._later.get(name)
        if on_3_11 is None or later is None or COMPREHENSION_IN_NAME.search(snapshot.decode("latin-1")):
            return on_3_11
        if on_3_11[0] is not later[0]:
            raise pickle.UnpicklingError(_ambiguity_text(on_3_11[0], later[0]))
        return later

    def _is_from_later_python(self, snapshot: bytes) -> bool:
        only_later = self._later.keys() - self._on_3_11.keys()
        return snapshot.endswith(LATER_PYTHON_MARK) or any(name.encode() in snapshot for name in only_later)


def _ambiguity_text(on_3_11: CodeType, later: CodeType) -> str:
    """Returns the error's text. It is short, because a peer that stops records only the start of it."""
    return (
        f"a stored lambda is on line {on_3_11.co_firstlineno} if Python 3.11 wrote it, else on line "
        f"{later.co_firstlineno}. Rewrite comprehensions with lambdas: for 3.11 as list(... for ...), else as for loops"
    )


def _comprehensions_around(definition: Any) -> str | None:
    """Returns what Python 3.11 added to a lambda's name, such as "<listcomp>.", or None if it has no source."""
    if not isinstance(definition, CodeType) or not definition.co_qualname.endswith(("<lambda>", "<genexpr>")):
        return ""
    try:
        tree = ast.parse("".join(linecache.getlines(definition.co_filename)))
    except SyntaxError:
        return None
    if definition.co_name == "<genexpr>":  # A snapshot cannot hold a generator, so its number does not matter.
        return ""
    matches = [around for node, around in _lambdas(tree, "") if _is_body_of(definition, node.body)]
    return matches[-1] if matches else None  # The last one is the innermost.


def _lambdas(node: ast.AST, around: str) -> Iterator[tuple[ast.Lambda, str]]:
    """Yields each lambda below ``node``, with the comprehensions around it. Outer lambdas come first."""
    if isinstance(node, ast.Lambda):
        yield node, around
    parts = list(ast.iter_child_nodes(node))
    if isinstance(node, ast.ListComp | ast.SetComp | ast.DictComp):
        first_loop = node.generators[0]
        yield from _lambdas(first_loop.iter, around)  # It is evaluated outside the comprehension.
        parts = [part for part in parts if part is not first_loop] + first_loop.ifs
        around += COMPREHENSIONS[type(node)]
    for part in parts:
        yield from _lambdas(part, around)


def _is_body_of(code: CodeType, body: ast.expr) -> bool:
    """Whether the instructions of ``code`` were compiled from within ``body``."""
    start, end = (body.lineno, body.col_offset), (body.end_lineno or 0, body.end_col_offset or 0)
    spans = [
        ((line, column), (last_line, last_column))
        for line, last_line, column, last_column in code.co_positions()
        if line and last_line and column is not None and last_column
    ]
    return bool(spans) and all(start <= first and last <= end for first, last in spans)
