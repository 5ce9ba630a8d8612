"""Tests the weights of an exercise's parts, and that the values which a seed produces do not reveal the seed."""

import pickle
from fractions import Fraction
from random import Random

import pytest

from groupkit import Node
from groupkit.exercises import Exercise, Section
from groupkit.exercises.grading.results import as_result
from tests.helpers import unwrapped
from tests.seeds import seeds

pytestmark = pytest.mark.further


class Idle(Node):
    pass


def exercise(outcomes, **options):
    parts = [Section(name, "", [lambda run, passes=passes: passes]) for name, passes in outcomes.items()]
    return Exercise("own", "", "", parts=parts, **options)


@pytest.mark.parametrize("seed", seeds(10))
def test_points_json_and_report_agree_on_the_weighted_score(seed):
    random = Random(seed)
    outcomes = {name: random.random() < 0.5 for name in "abcde"}
    weights = {name: random.choice([2, 7, 0.5, Fraction(1, 3)]) for name in random.sample("abcde", 3)}
    earned = sum(weights.get(name, 1) for name in outcomes if outcomes[name])
    share = float(earned / (sum(weights.values()) + 2))
    grade = exercise(outcomes, weights=weights).check(Idle)
    data = as_result(grade, "a.py").grade
    assert grade.points(10) == pytest.approx(10 * share) and data["score"] == pytest.approx(share)
    assert [part["weight"] for part in data["parts"]] == [float(weights.get(name, 1)) for name in outcomes]
    assert f"The parts that passed are worth {100 * share:.4g}%" in unwrapped(grade)
    assert pickle.loads(pickle.dumps(grade)).score == grade.score


def test_exercise_without_weights_does_not_mention_them():
    grade = exercise({"a": True, "b": False, "c": False}).check(Idle)
    assert as_result(grade, "a.py").status == 1
    assert grade.score == 1 / 3 and "weight" not in repr(as_result(grade, "a.py")).lower()


@pytest.mark.parametrize(
    "weights, error, message",
    [
        ([3], TypeError, r"weights must be a dict such as \{'a': 3\}, not \[3\]"),
        ({"b": 3}, ValueError, r"weights contains 'b', which is not a part: choose from \['a'\]"),
        *[
            ({"a": weight}, ValueError, f"the weight of 'a' must be a positive number below 1e9, not {weight!r}")
            for weight in (0, -1, "3", True, None, float("nan"), float("inf"))
        ],
    ],
)
def test_invalid_weights_are_refused(weights, error, message):
    with pytest.raises(error, match=message):
        exercise({"a": True}, weights=weights)


def test_variant_is_0_for_the_default_seed_and_otherwise_unrelated_to_the_seed():
    variants = []
    own = Exercise("own", "", "", parts=[Section("a", "", [lambda run: variants.append(run.variant)])])
    for seed in (1, 4711, *range(4700, 4720), 0, 2**64 - 1):
        own.check(Idle, seed=seed)
    default, repeated, *others = variants
    assert default == 0 and repeated == others[11] and all(0 < variant < 10**6 for variant in others)
    assert len({variant - seed for variant, seed in zip(others, range(4700, 4720))}) == 20
