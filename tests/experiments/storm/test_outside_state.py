"""Tests that a storm's report points out failures that may be caused by state outside the run.

The nodes and invariants keep their state in known places, such as a global variable or a class attribute.
"""

from itertools import count

import pytest

from groupkit import Node, storm, textbook
from groupkit.invariants import stateless

pytestmark = pytest.mark.further

FIRST_LEADERS = {}


def digit(random):
    return random.randint(1, 9)


@pytest.mark.parametrize("failing_runs", [1, 2, 10**6])
def test_storm_warns_if_a_failure_does_not_recur(failing_runs):
    failures = count(1)

    class Flaky(Node):
        def on_client_request(self, request, value):
            assert next(failures) > failing_runs

    result = storm(0, node=Flaky, peers=1, seconds=5, requests=digit, invariants=[])
    assert not result and not result.shrunk()
    assert ("warning: the failure did not recur" in str(result)) == (failing_runs < 10)


def in_a_global(nodes):
    return all(FIRST_LEADERS.setdefault(node.term, node.id) == node.id for node in nodes if node.role == "leader")


@stateless
def declared(nodes):
    return all(node.role != "leader" or node.id in FIRST_LEADERS for node in nodes)


class InTheClass:
    leaders = {}

    def __call__(self, nodes):
        return all(self.leaders.setdefault(node.term, node.id) == node.id for node in nodes if node.role == "leader")


class InTheObject:
    def __init__(self):
        self.leaders = {1: "x", 2: "x"}

    __call__ = InTheClass.__call__


@pytest.mark.parametrize(
    ("check", "hint"),
    [
        (in_a_global, "note: in_a_global uses FIRST_LEADERS, which outlives a run"),
        (InTheClass(), "note: InTheClass uses InTheClass.leaders, which outlives a run"),
        (InTheObject(), ""),
        (declared, ""),
    ],
)
def test_storm_report_names_global_or_class_state_that_a_violated_invariant_uses(check, hint):
    FIRST_LEADERS.clear()
    InTheClass.leaders.clear()
    checks = [check, lambda nodes: len(FIRST_LEADERS) < 100]
    results = (storm(seed, node=textbook.Raft, seconds=3, invariants=checks, shrink=False) for seed in range(9))
    report = str(next(result for result in results if not result))
    assert hint in report and report.count("outlives a run") == bool(hint)
