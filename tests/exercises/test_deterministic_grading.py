"""Tests that grading is deterministic, even for solutions that use global randomness or the wall clock.

Each solution is a correct election timeout with one added expression.
"""

import random
import secrets
import time
from random import uniform

import numpy as np
import pytest

from groupkit import exercises
from groupkit.exercises.grading.results import as_result
from tests.helpers import unwrapped

pytestmark = pytest.mark.filterwarnings("ignore::groupkit.RepeatabilityWarning", "ignore::groupkit.NodeWarning")


def jitter():
    return random.random()


def solution(draw):
    class Mine(exercises.timeout.Start):
        def election_timeout(self):
            return 1.5 + self.draw() / 10, 4.0

    Mine.draw = draw
    return Mine


@pytest.mark.slow
@pytest.mark.parametrize(
    ("draw", "way_out"),
    [
        (lambda self: random.uniform(0, 1), "self.random"),
        (lambda self: uniform(0, 1), "self.random"),
        (lambda self: jitter(), "self.random"),
        (lambda self: random.Random().random(), "self.random"),
        (lambda self: secrets.randbelow(10**9) / 10**9, "self.random"),
        (lambda self: np.random.default_rng().random(), "self.random"),
        (lambda self: time.perf_counter() % 1, "self.now"),
    ],
)
def test_nondeterministic_solution_always_scores_zero_with_a_hint_and_leaves_global_random_unchanged(draw, way_out):
    state = random.getstate()
    first, second = (exercises.timeout.check(solution(draw)) for _ in range(2))
    assert first == second and first.points() == 0
    assert f"use {way_out}" in first.parts[0].text
    assert random.getstate() == state


@pytest.mark.slow
@pytest.mark.parametrize(
    ("draw", "note"),
    [(lambda self: print(time.time()) or 0, "Mine.draw uses time"), (lambda self: id and 0, "write self.id")],
)
@pytest.mark.usefixtures("brief_grading")
def test_suspicious_code_in_a_deterministic_solution_is_noted_in_the_grade_and_costs_no_points(draw, note):
    grade = exercises.timeout.check(solution(draw))
    assert grade.points() == 1 and note in unwrapped(grade)
    assert note in as_result(grade, "mine.py").grade["notes"][0]
