"""Tests what a replay, an excerpt or a reload keeps of the rests and the comparison of its source."""

from dataclasses import dataclass

import pytest

from groupkit.timeline.content.experiments import copy_experiments, experiments_of, keep_experiments


class Run:
    """The part of a recorder that the functions read."""

    def __init__(self, now, input_count=0):
        self.now, self.inputs = lambda: now, [None] * input_count


@dataclass
class Comparison:
    start: float
    end: float
    max_inputs: int


def fork():
    run = Run(now=10)
    experiments_of(run).rests = [2, 5, 9]
    experiments_of(run).comparison = Comparison(start=5, end=8, max_inputs=3)
    return run


@pytest.mark.parametrize(
    ("now", "input_count", "rests", "comparison"),
    [
        (4, 1, [2], None),
        (5, 1, [2, 5], None),
        (6, 2, [2, 5], Comparison(5, 6, 2)),
        (10, 4, [2, 5, 9], Comparison(5, 8, 3)),
    ],
)
def test_copy_is_compared_only_for_the_period_that_it_shares_with_its_source(now, input_count, rests, comparison):
    copy = Run(now, input_count)
    copy_experiments(fork(), copy)
    assert (experiments_of(copy).rests, experiments_of(copy).comparison) == (rests, comparison)


def test_reload_keeps_everything_but_has_rests_of_its_own():
    source, reloaded = fork(), Run(now=0)
    keep_experiments(source, reloaded)
    assert experiments_of(reloaded) == experiments_of(source)
    experiments_of(reloaded).rests.append(12)
    assert experiments_of(source).rests == [2, 5, 9]
