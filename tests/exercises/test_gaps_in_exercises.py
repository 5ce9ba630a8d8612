"""Tests that a solution loses no points if an exercise's storm or search could not check everything."""

import pytest

from groupkit import Node
from groupkit.exercises import Exercise, Section

pytestmark = pytest.mark.further


class Stamps(Node):
    stamp = 0.0

    def on_client_request(self, request, value):
        self.stamp = self.now


def forgets_return(nodes):
    len(nodes)


def grade_of(test):
    return Exercise("one", "", "", parts=[Section("x", "", [test])]).check(Stamps)


@pytest.mark.parametrize(
    ("test", "text"),
    [
        (lambda run: run.explore(requests={"a": 1}), "Stamps uses self.now"),
        (lambda run: run.storm(1, seconds=1, requests=lambda _: 1, invariants=[forgets_return]), "cannot fail"),
    ],
)
def test_solution_keeps_its_points_and_the_grade_says_what_was_not_checked(test, text):
    with pytest.warns(RuntimeWarning, match=text):
        grade = grade_of(test)
    assert grade and text in " ".join(grade.warnings)


def test_solution_is_not_graded_if_an_invariant_of_the_exercise_looks_up_a_dead_peer():
    checks = [lambda nodes: all(nodes[peer].stamp >= 0 for peer in "abc")]
    grade = grade_of(lambda run: run.storm(1, faults=["crash"], requests=lambda _: 1, invariants=checks))
    assert not grade and "in nodes first" in grade.doubt
