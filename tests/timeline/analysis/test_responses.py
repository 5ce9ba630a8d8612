"""Compares the mean duration that ``Responses`` reports with one computed directly from generated requests."""

import random
from statistics import mean

import pytest

from groupkit.timeline.analysis.responses import Responses
from tests.seeds import seeds


@pytest.mark.parametrize("seed", seeds(3))
def test_latency_averages_exactly_the_requests_that_lie_within_the_interval(seed):
    dice, responses = random.Random(seed), Responses()
    starts = [dice.randrange(40) for _ in range(60)]  # Whole numbers often coincide with the edges of an interval.
    requests = sorted(((start, start + dice.choice([0, 1, 1, 2, 15])) for start in starts), key=lambda one: one[1])
    for start, end in requests:
        responses.add("write", start, end)

    for _ in range(100):
        first, last = dice.randrange(60), dice.randrange(60)
        inside = [end - start for start, end in requests if first <= start and end <= last]
        assert responses.latency(first, last) == (len(inside), pytest.approx(mean(inside or [0])))
