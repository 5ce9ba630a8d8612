"""Tests that a reload uses an invariant that a cell has defined again, or refuses to keep its earlier code."""

import pytest

from tests.cluster.code_changes.rerun_cells import notebook_as_main, notes_of

START = """
import functools
from groupkit import Counter, check
def logged(function):
    @functools.wraps(function)
    def wrapper(nodes): return function(nodes)
    return wrapper
"""
RUN = """
cluster = Cluster(1, machine=Counter, invariants={}, pace=math.inf)
await cluster["a"].group.execute(Counter.Increment(10))
"""
TEST = "all(node.machine.value < {} for node in nodes)"
FUNCTION = f"def cap(nodes): return {TEST}"
CLASS = f"class Cap:\n    def __call__(self, nodes): return {TEST}"
LOOP = f"caps = []\nfor most in (5, 100):\n    def cap(nodes, most=most): return {TEST.format('min(most, {})')}\n"
LOOP += "    caps.append(cap)"
MODEL = "class Model:\n    init = 0\n    def step(self, state, input, output): return True, {}"
REPLACED = [
    (FUNCTION, "[cap]"),
    (f"cap = lambda nodes: {TEST}", "[cap]"),
    (f"cap = lambda nodes, most={{}}: {TEST.format('most')}", "[cap]"),
    (FUNCTION, "[functools.partial(cap)]"),
    (FUNCTION, "[lambda nodes: cap(nodes)]"),
    (f"@logged\n{FUNCTION}", "[cap]"),
    (f"def cap(nodes, most={{}}): return {TEST.format('most')}", "[cap]"),
]
HELD = [
    (CLASS, "[Cap()]"),
    (CLASS, "[Cap().__call__]"),
    (f"def make():\n    {FUNCTION}\n    return cap", "[make()]"),
    (FUNCTION, "[logged(cap)]"),
    (LOOP, "caps"),
    (MODEL, "[check.Linearizable(Model)]"),
]


@pytest.fixture
def notebook():
    with notebook_as_main() as notebook:
        yield notebook


@pytest.mark.parametrize(("before", "after"), [(100, 5), (5, 100)])
@pytest.mark.parametrize(("cell", "invariants"), REPLACED)
def test_reload_uses_the_current_definition_of_a_function(notebook, cell, invariants, before, after):
    notes_of(notebook, START, cell.format(before), RUN.format(invariants))
    assert bool(notebook.peek("cluster.violations")) == (before < 10)
    notes_of(notebook, cell.format(after), "cluster.reload()")
    assert bool(notebook.peek("cluster.violations")) == (after < 10)


@pytest.mark.parametrize(("cell", "invariants"), HELD)
def test_reload_refuses_an_invariant_that_holds_earlier_code_only_after_an_edit(notebook, cell, invariants):
    notes_of(notebook, START, cell.format(100), RUN.format(invariants))
    first = notebook.peek("list(cluster.recorder.invariants)")
    for rerun in ["pass", f"\n{cell.format(100)}"]:
        assert bool(notebook.peek("cluster.violations")) == (cell is LOOP)
        notes_of(notebook, rerun, "cluster.reload()")
    assert list(map(type, notebook.peek("cluster.recorder.invariants"))) == list(map(type, first))
    assert bool(notebook.peek("cluster.violations")) == (cell is LOOP)

    notes_of(notebook, cell.format(7))
    with pytest.raises(ValueError, match="has changed, but an invariant would keep its earlier version: make a new"):
        notebook.run("cluster.reload()")


def test_reload_keeps_a_lambda_if_a_loop_has_put_another_into_its_variable(notebook):
    loop = f"""
clusters = []
for most in (5, 100):
    cap = lambda nodes, most=most: {TEST.format("most")}
    clusters.append(Cluster(1, machine=Counter, invariants=[cap], pace=math.inf))
await clusters[0]["a"].group.execute(Counter.Increment(10))
assert clusters[0].violations
clusters[0].reload()"""
    notes_of(notebook, loop)
    assert notebook.peek("[len(cluster.violations) for cluster in clusters]") == [1, 0]
