"""Tests ``groupkit.internal.bytecode`` on small functions.

The expected results are written by hand, and are the same for every version of Python.
"""

import pytest

from groupkit.internal import bytecode


def code(body):
    names = {}
    exec(f"def outer(kept):\n def function(self):\n  {body}\n return function", names)
    return names["outer"](0).__code__


def test_bytecode_analysis_finds_names_that_are_read_or_set_including_in_inner_functions():
    found = code("import time; self.x = any(self.now > settings.limit for _ in self.peers())")
    assert set(bytecode.globals_read(found)) == {"any", "settings"}
    assert set(bytecode.attributes_read(found)) == {"now", "limit", "peers"}
    assert bytecode.attributes_set(found) == ("x",) and bytecode.imports(found) == ("time",)
    assert ("settings", "limit") in bytecode.global_paths(found)
    assert set(bytecode.names_set(code("global a; a = self.b = c = 1"))) == {"a", "b"}
    assert bytecode.sets_outer_variables(code("nonlocal kept; kept = 1"))
    assert not bytecode.sets_outer_variables(code("own = 1; return lambda: own + kept"))


@pytest.mark.parametrize(
    ("body", "may_fail", "empty"),
    [("pass", False, True), ("...", False, True), ("'text'", False, True), ("print(1)", False, False),
     ("return True", False, False), ("return False", True, False), ("assert self", True, False),
     ("return self.x", True, False), ("return self.x and True", True, False)],
)  # fmt: skip
def test_bytecode_analysis_detects_functions_that_can_fail_are_empty_or_return_nothing(body, may_fail, empty):
    assert (bytecode.raises(code(body)) or bytecode.may_return_false(code(body))) == may_fail
    assert bytecode.does_nothing(code(body)) == empty
    assert bytecode.returns_nothing(code(body)) != body.startswith("return")


def test_bytecode_comparison_distinguishes_functions_that_differ_only_in_a_constant():
    one, same, other = (code(f"return lambda: self.x < {limit}") for limit in (1000, 1000, 2000))
    assert bytecode.same_instructions(one, same) and not bytecode.same_instructions(one, other)
