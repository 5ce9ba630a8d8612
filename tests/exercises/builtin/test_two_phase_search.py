"""Tests the search in the grader of ``two_phase_commit``: it finds unsafe orders, and blames no correct solution."""

import pytest

from groupkit import explore
from groupkit.exercises.builtin.two_phase_commit import generated_runs as runs
from groupkit.exercises.builtin.two_phase_commit.steps import Atomicity
from groupkit.experiments.explore.models.lenient import is_lenient
from tests.exercises.builtin.single_parts import only
from tests.exercises.mistakes import CommitsWhenItsSecondTimerExpires
from tests.exercises.solutions import two_phase_styles as styles
from tests.exercises.solutions.two_phase_commit import PAIRS, Worker

pytestmark = pytest.mark.further


def searched(*solution):
    """Returns the result of a part that consists of one written run and the search."""
    exercise = only("two_phase_commit", "the coordinator fails")
    exercise._parts = [exercise._parts[0]._replace(runs=[runs.late_votes_after_restart, runs.all_orders])]
    return exercise.check(*solution).parts[0]


@pytest.mark.parametrize("solution", [*PAIRS, *styles.PAIRS], ids=lambda pair: pair[0].__name__ + pair[1].__name__)
def test_search_passes_a_correct_solution(solution):
    part = searched(*solution)
    assert part.passed, part.text
    is_searched_completely = solution[0] not in (styles.KeepsAnIterator, styles.Polls)
    assert bool(part.missed) != is_searched_completely


def test_search_finds_a_coordinator_that_commits_on_a_timer_after_a_restart():
    part = searched(CommitsWhenItsSecondTimerExpires, Worker)
    assert not part.passed and not part.missed
    assert "boss decided to commit, but a had to vote no" in part.text and "boss crashes and restarts" in part.text
    assert part.cluster["boss"].node.decision == "commit"


@pytest.mark.parametrize("boss, worker", [(styles.Unstarted, Worker), (styles.Careful, styles.WorksBeforeVoting)])
def test_only_the_graders_search_skips_exceptions_and_orders_timers(boss, worker):
    def verdict(**options):
        peers = {"boss": boss, "a": worker, "b": worker}
        options |= {"requests": {"boss": []}, "crashes": 1, "timers": 4, "progress": False}
        return explore(peers=peers, invariants=[Atomicity("")], **options).verdict

    assert verdict() == "broken"
    with is_lenient.set(True):
        assert verdict() == "holds"
        assert verdict(most_states=10) == "gave up"  # after random walks, which also meet the skipped events
