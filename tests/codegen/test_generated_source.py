"""Tests how values are written as Python source, and how generated scripts copy definitions from ``__main__``.

The expected source is written by hand. Most generated scripts are executed, and must compute the original values.
"""

from __future__ import annotations

import functools
import subprocess
import sys
from dataclasses import dataclass
from enum import Enum
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from groupkit import KeyValue
from groupkit.check import KeyValueModel
from groupkit.codegen.find_source import MainModule
from groupkit.codegen.preamble import Preamble
from groupkit.codegen.source_writer import written
from groupkit.experiments.storm.faults import Flood


class Colour(Enum):
    RED = 1


@dataclass(frozen=True)
class Paint:
    colour: Colour
    where: tuple[str, ...] = ()


class Missing(KeyValueModel):
    init = None


class Linear:
    def __init__(self, model: Any, limit: int = 3, *, strict: bool = False) -> None:
        self.model, self._limit, self.strict = model, limit, strict

    def holds(self, nodes: Any) -> bool:
        return True


class Secret:
    def __init__(self, given: int) -> None:
        self.other = given + 1


def at_most(most: int, nodes: Any) -> bool:
    return len(nodes) <= most


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (Paint(Colour.RED, ("door",)), "Paint(colour=Colour.RED, where=('door',))"),
        (KeyValue.Put("k", {1: {2}}), "KeyValue.Put('k', {1: {2}})"),
        ([float("inf"), frozenset()], "[float('inf'), frozenset()]"),
        (Linear(Missing()), "Linear(Missing(), 3, strict=False)"),
        (Linear(5).holds, "Linear(5, 3, strict=False).holds"),
        (functools.partial(at_most, 3), "partial(at_most, 3)"),
        (Colour, "Colour"),
        (lambda nodes: at_most(2, nodes), "lambda nodes: at_most(2, nodes)"),
        (Flood([KeyValue.Put("flood", n) for n in range(9)]), "[KeyValue.Put('flood', n) for n in range(9)]"),
        (Secret(1), "..."),
    ],
)  # fmt: skip
def test_values_are_written_as_the_python_expressions_that_create_them(value: Any, text: str) -> None:
    assert written(value) == text


SCRIPT = """
from dataclasses import dataclass
import groupkit
from groupkit import *

LIMIT = 3

class Base(Node):
    value = 0

@dataclass
class AtMost:
    limit: int

    def __call__(self, nodes):
        return all(node.value <= self.limit for node in nodes)

class Setter(Base):
    def on_client_request(self, request, value):
        self.value = value + LIMIT

def ask(random):
    return random.randrange(3)

checks = [AtMost(4), lambda nodes: len(nodes) <= LIMIT]
print(groupkit.storm(1, node=Setter, requests=ask, invariants=checks, faults=["crash"]).script)
"""


@pytest.mark.slow
def test_script_that_reproduces_a_fault_storm_includes_the_users_definitions_and_runs_on_its_own(
    tmp_path: Path,
) -> None:
    """The generated script must not copy the user's call of ``storm``."""
    (tmp_path / "own.py").write_text(SCRIPT, encoding="utf-8")
    printed = [SCRIPT]
    for name in ("own.py", "printed.py"):
        found = subprocess.run([sys.executable, tmp_path / name], capture_output=True, text=True, check=True)
        printed.append(found.stdout)
        (tmp_path / "printed.py").write_text(found.stdout, encoding="utf-8")
    assert (
        "invariants=[AtMost(limit=4), lambda nodes: len(nodes) <= LIMIT]" in printed[1] and "storm(" not in printed[1]
    )
    assert printed[2].startswith("[<AtMost violated at ")


def test_lambda_that_calls_an_attribute_of_an_imported_name_is_written_as_source() -> None:
    assert written(lambda r: KeyValue.Put("k", r.random())) == "lambda r: KeyValue.Put('k', r.random())"


def x_in_printed_script(cell: str) -> Any:
    """Runs ``cell`` as ``__main__``, and returns the value of ``x`` in a script that needs it."""
    main, printed = ModuleType("__main__"), {}
    main.In = [f"{cell}\ndef get(): return x"]
    exec(main.In[0], vars(main))
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(sys.modules, "__main__", main)
        lines = Preamble([main.get], MainModule()).lines([])
    exec("\n".join(lines), printed)
    return printed["x"]


def test_generated_script_keeps_a_definition_that_a_later_definition_depends_on() -> None:
    assert x_in_printed_script("x = 1\nx = x + 1") == 2
    assert x_in_printed_script("class A: n = 3\nclass A(A): pass\nx = A.n") == 3


def test_generated_script_runs_a_line_with_several_statements_only_once() -> None:
    assert x_in_printed_script("x = []\nx.append(1); x.append(2)\nx.append(3)\nx.append(3)") == [1, 2, 3, 3]


def test_generated_script_keeps_del_statements_and_appends_to_a_deque() -> None:
    assert x_in_printed_script("x = {1: 1, 2: 2}\ndel x[2]") == {1: 1}
    assert list(x_in_printed_script("from collections import deque\nx = deque()\nx.append(1)")) == [1]


def test_generated_script_keeps_a_definition_that_was_replaced_after_it_was_used() -> None:
    assert x_in_printed_script("n = 3\nx = n + 4\nn = 5") == 7
    assert x_in_printed_script("n = 3\nx = [n for _ in 'ab']\nfor n in range(2): pass") == [3, 3]
    assert x_in_printed_script("import math\ndef f(n=math.floor(7.5)): return n\nimport math\nx = f()") == 7
    assert x_in_printed_script("from enum import Enum\nclass A(Enum): n = 7\nfrom enum import Enum\nx = A.n.value") == 7


def test_generated_script_imports_both_a_package_and_its_submodule() -> None:
    main = ModuleType("__main__")
    main.In = ["import os.misspelt", "import os.path\nimport os\ndef get(): return os.path"]
    exec(main.In[1], vars(main))
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(sys.modules, "__main__", main)
        assert Preamble([main.get], MainModule()).lines([])[0].startswith("import os.path\nimport os\n")


def test_form_feed_or_line_separator_in_a_cell_does_not_corrupt_the_generated_script() -> None:
    assert x_in_printed_script("\f\nx = [\n'a\u2028b']") == ["a\u2028b"]


def test_object_is_written_as_source_with_its_args_and_kwargs() -> None:
    class Batch:
        def __init__(self, first: int, *rest: int, **options: int) -> None:
            self.first, self.rest, self._options = first, rest, options

    assert written(Batch(1, 2, 3, limit=4)) == "Batch(1, 2, 3, limit=4)"


def test_lambdas_on_the_same_line_are_written_as_source_with_their_own_defaults() -> None:
    limits = [lambda n, most=1: n <= most, lambda n, most=2: n <= most]
    assert written(limits) == "[lambda n, most=1: n <= most, lambda n, most=2: n <= most]"


@pytest.mark.parametrize("definition", ["class In: pass", "In = 3", "In = 'a'", "In = [1]"])
def test_script_generator_finds_the_users_definitions_even_if_one_is_named_like_ipythons_in_list(
    definition, tmp_path, monkeypatch
):
    script = tmp_path / "script.py"
    script.write_text(f"{definition}\nx = 1\n", encoding="utf-8")
    main = ModuleType("__main__")
    main.__file__ = str(script)
    exec(script.read_text(encoding="utf-8"), vars(main))
    monkeypatch.setitem(sys.modules, "__main__", main)
    assert set(MainModule().positions) == {"In", "x"}
