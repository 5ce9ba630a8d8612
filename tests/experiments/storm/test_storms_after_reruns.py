"""Tests that a storm does not blame the code under test for a cell that was rerun.

Without a change, the bank's total reaches 3, so the invariant ``small`` is the only possible failure.
"""

import pickle

import pytest

from tests.cluster.code_changes.rerun_cells import notebook_as_main

PAY = """
from dataclasses import dataclass
from groupkit import StateMachine, storm
@dataclass(frozen=True)
class Pay:
    amount: int
"""
BANK = """
def price(amount): return amount
def limit(): return 3
def ceiling(): return 1000
class Bank(StateMachine):
    total = 0
    def apply(self, pay, ctx): self.total += price(pay.amount)
def small(nodes): return all(node.machine.total < limit() for node in nodes)
def modest(nodes): return all(node.machine.total < ceiling() for node in nodes)
"""
FAILS = """
result = storm(0, machine=Bank, commands=lambda r: Pay(1), invariants=[small, modest], peers=1, seconds=2)
assert not result
"""


@pytest.fixture
def notebook():
    with notebook_as_main() as notebook:
        notebook.run(PAY + BANK)
        yield notebook


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    ("cell", "outcome"),
    [
        ("def price(amount): return 1 / 0", r"ends differently \(a has stopped"),
        ("def price(amount): return 0", "passes"),
        ("def ceiling(): return 2", r"ends differently \(modest violated"),
    ],
)
def test_shrunk_raises_if_the_run_no_longer_meets_the_same_failure(notebook, cell, outcome):
    notebook.run(FAILS)
    notebook.run(cell)
    with pytest.raises(RuntimeError, match=rf"^the shrunk run now {outcome}.* has changed, .* call .*storm\(0, "):
        notebook.run("result.shrunk()")


@pytest.mark.further
def test_shrunk_raises_if_the_machine_now_crashes_in_another_function(notebook):
    notebook.run("def price(amount): return 1 / 0")
    notebook.run(FAILS)
    notebook.run("def price(amount): return fee()\ndef fee(): return {}[0]")
    with pytest.raises(RuntimeError, match=r"ends differently .*KeyError"):
        notebook.run("result.shrunk()")


@pytest.mark.further
@pytest.mark.parametrize("shrink", [True, False])
def test_shrunk_keeps_its_failure_if_a_helper_is_only_defined_again(notebook, shrink):
    notebook.run(FAILS.replace("peers=1", f"peers=1, shrink={shrink}"))
    notebook.run("\n\ndef price(amount): return amount")
    assert notebook.peek("result").shrunk().harm.startswith("small violated")


@pytest.mark.further
def test_shrunk_of_a_pickled_storm_raises_if_the_machine_now_crashes(notebook):
    notebook.run(FAILS)
    result = pickle.loads(pickle.dumps(notebook.peek("result")))
    assert result.shrunk().harm.startswith("small violated")
    notebook.run("def price(amount): return 1 / 0")
    with pytest.raises(RuntimeError, match="ends differently"):
        result.shrunk()


@pytest.mark.further
def test_shrunk_raises_if_the_class_of_its_commands_was_defined_again(notebook):
    notebook.run(FAILS)
    notebook.run(PAY + BANK)
    with pytest.raises(TypeError, match="Pay was defined again"):
        notebook.run("result.shrunk()")


@pytest.mark.further
def test_shrunk_of_a_storm_that_has_passed_only_repeats_it(notebook):
    notebook.run(FAILS.replace("small, ", "").replace("assert not", "assert"))
    assert notebook.peek("result").shrunk()
