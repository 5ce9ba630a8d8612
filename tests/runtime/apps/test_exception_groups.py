"""Tests that an app's task may leave an exception group unretrieved at a kill, unless it contains a failed assert."""

from functools import partial
from random import Random

import pytest

from groupkit import AppFailed
from tests.runtime.apps.failing_apps import waits_and_cancels, with_app


def grouped(errors, random):
    """Return the errors, nested in exception groups of random depth."""
    errors = list(errors)
    while len(errors) > 1 or random.random() < 0.5:
        first = random.randrange(len(errors))
        errors[first : first + 2] = [BaseExceptionGroup("several", errors[first : first + 2])]
    return errors[0]


@pytest.mark.slow(main=4)
@pytest.mark.parametrize("seed", range(12))
def test_unretrieved_exception_group_fails_the_app_of_a_killed_peer_only_if_it_contains_an_assert(seed):
    random = Random(seed)
    errors = [random.choice([KeyError, OSError])() for _ in range(random.randint(1, 3))]
    killed = partial(with_app, end=lambda cluster: cluster.kill("a"))
    killed(partial(waits_and_cancels, grouped(errors, random)))
    errors.insert(random.randint(0, len(errors)), AssertionError())
    with pytest.raises(AppFailed):
        killed(partial(waits_and_cancels, grouped(errors, random)))
