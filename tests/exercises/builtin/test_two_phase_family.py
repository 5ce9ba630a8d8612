"""Tests that exactly the safe designs of a generated family get full marks in ``two_phase_commit``.

The expected results come from ``two_phase_oracle.py``, which is itself tested against a few model-labelled designs.
"""

import pytest

from groupkit import Node, exercises
from groupkit.exercises.builtin.two_phase_commit import generated_runs as runs
from tests.exercises.builtin.single_parts import only
from tests.exercises.builtin.two_phase_family import Design, classes, designs
from tests.exercises.builtin.two_phase_oracle import why_unsafe

FAMILY = designs(seed=1, count=400)
MODEL_LABELLED = [
    (Design(), False),
    (Design(resend="remind", boss_restart="ask again"), False),
    (Design(worker_timeout="ask others", asked="abort and store", aborts_at_once=True), False),
    (Design(worker_timeout="ask boss", inquiry="abort if restarted"), False),
    (Design(worker_stores="no vote", resend="prepare"), False),  # It votes afresh, with the same result.
    (Design(resend="remind", repeat="yes"), True),
    (Design(resend="remind", worker_stores="no veto"), True),
    (Design(boss_restart="ask again", boss_stores="no list"), True),
    (Design(count="number"), True),
    (Design(worker_timeout="abort"), True),
    (Design(worker_timeout="ask others", asked="say abort"), True),
    (Design(worker_stores="no vote", idle="abort"), True),
]


def search_passes(design):
    return bool(only("two_phase_commit", "the coordinator fails", runs.all_orders).check(*classes(design, Node)))


def is_safe(design):
    # With three workers, the votes of a, b and a count as three. The oracle cannot see that with two.
    return not why_unsafe(design) and design.count != "not the last sender"


@pytest.mark.further(main=3)
@pytest.mark.parametrize("design, is_unsafe", MODEL_LABELLED)
def test_oracle_agrees_with_the_model_labelled_designs(design, is_unsafe):
    assert bool(why_unsafe(design)) == is_unsafe


@pytest.mark.parametrize("number", [1, 7, 20, 126, 156])
def test_search_rejects_a_sample_of_unsafe_designs(number):
    assert why_unsafe(FAMILY[number]) and not search_passes(FAMILY[number])


def test_search_passes_the_simplest_design():
    assert search_passes(Design())


@pytest.mark.slow(ci=4)
@pytest.mark.parametrize("design", FAMILY, ids=range(len(FAMILY)))
def test_exactly_the_safe_designs_get_full_marks(design):
    if is_safe(design):
        grade = exercises.two_phase_commit.check(*classes(design, Node))
        assert grade, (design, grade)
    else:  # Full marks need the search to pass, and the search is much quicker than the whole check.
        assert not search_passes(design), (why_unsafe(design), design)
