"""Tests that neither a grade nor a displayed violation shows a password that a client has sent."""

import pytest

from groupkit import Cluster, Node, SafetyViolated, StateMachine, check, explore, run_sync
from groupkit.exercises import Exercise, Section

pytestmark = pytest.mark.further

PUT, GET = ("put", "password", "hunter22"), ("get", "password")
CHECKS = {"invariants": [check.Linearizable(check.KeyValueModel)]}


class Unreplicated(Node):
    value = ""

    def on_client_request(self, request, value):
        if value[0] == "put":
            self.value = value[2]
        self.answer(request, self.value)


class Raises(Node):
    def on_client_request(self, request, value):
        raise KeyError(value[-1])


async def stale_read(run):
    cluster = run.start(2, **CHECKS)
    for peer, request in [("b", PUT), ("a", ("put", "password", "hunter33")), ("b", GET)]:
        await cluster[peer].request(request)


def search(run):
    run.explore(2, requests={"a": PUT, "b": GET}, **CHECKS)


def returns_search(run):
    return explore(run.solution[0], 2, requests={"a": PUT, "b": GET}, progress=False, **CHECKS)


def grade_of(test, solution):
    return Exercise("store", "", "", parts=[Section("reads", "", [test])]).check(solution)


@pytest.mark.parametrize("solution", [Unreplicated, Raises])
@pytest.mark.parametrize("test", [stale_read, search, returns_search])
def test_feedback_masks_passwords(test, solution):
    grade = grade_of(test, solution)
    for text in (str(grade), grade._repr_html_(), grade.parts[0].text):
        assert "***" in text and "hunter" not in text


def test_displayed_violation_masks_a_password_that_a_read_has_returned():
    (violation,) = grade_of(stale_read, Unreplicated).parts[0].cluster.violations
    assert "hunter22" in violation.text
    for text in (str(violation), violation._repr_html_(), str(SafetyViolated(violation))):
        assert "***" in text and "hunter" not in text


@pytest.mark.parametrize("name", ["password", "nickname"])
@pytest.mark.parametrize("order", [1, -1])
def test_violation_shows_values_that_differ_between_state_machines_unless_they_are_passwords(name, order):
    numbers = iter(range(10)[::order])

    class Resets(StateMachine):
        def __init__(self):
            setattr(self, name, "")

        def apply(self, command, ctx):
            setattr(self, name, f"hunter{next(numbers)}")

        def query(self, query):
            return None

    cluster = Cluster(3, machine=Resets, seed=1)
    run_sync(cluster["a"].group.execute("reset"))
    run_sync(cluster.clock.advance(2))
    violation = cluster.violations[0]
    for text in (str(violation), violation._repr_html_()):
        assert name in text and ("hunter" in text) == (name == "nickname")


def test_violation_masks_a_password_that_only_a_shown_attribute_reveals():
    class Keeps(Node):
        shows = ("password",)
        password = "hunter22"

    def forgotten(nodes):
        assert not nodes[0].password, f"the password {nodes[0].password} is kept"

    (violation,) = Cluster(1, node=Keeps, invariants=[forgotten]).violations
    assert str(violation).endswith("the password *** is kept")


def test_violation_masks_a_password_that_an_invariant_quotes_without_its_name():
    def is_empty(nodes):
        assert not nodes[0].value, f"stored {nodes[0].value}"

    cluster = Cluster(1, node=Unreplicated, invariants=[is_empty])
    run_sync(cluster["a"].request(PUT))
    (violation,) = cluster.violations
    for text in (str(violation), violation._repr_html_(), str(SafetyViolated(violation))):
        assert "stored ***" in text and "hunter" not in text


def test_violation_without_a_recording_masks_a_password_by_its_name():
    def fails(nodes):
        raise AssertionError("password='hunter22'")

    (violation,) = Cluster(1, invariants=[fails], record=False).violations
    assert str(violation).endswith("password=***")
