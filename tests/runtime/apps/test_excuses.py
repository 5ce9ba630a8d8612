"""Which exception of a task may stay unread: no failed assert, however deep it lies in groups."""

from functools import partial
from random import Random

import pytest

from groupkit import AppFailed
from tests.runtime.apps.failing_apps import waits_and_cancels, with_app


def grouped(errors, random):
    """The errors in groups of any depth."""
    errors = list(errors)
    while len(errors) > 1 or random.random() < 0.5:
        first = random.randrange(len(errors))
        errors[first : first + 2] = [BaseExceptionGroup("several", errors[first : first + 2])]
    return errors[0]


@pytest.mark.parametrize("seed", range(12))
def test_a_kill_excuses_a_group_of_exceptions_unless_one_of_them_is_a_failed_assert(seed):
    random = Random(seed)
    errors = [random.choice([KeyError, OSError])() for _ in range(random.randint(1, 3))]
    killed = partial(with_app, end=lambda cluster: cluster.kill("a"))
    killed(partial(waits_and_cancels, grouped(errors, random)))
    errors.insert(random.randint(0, len(errors)), AssertionError())
    with pytest.raises(AppFailed):
        killed(partial(waits_and_cancels, grouped(errors, random)))
