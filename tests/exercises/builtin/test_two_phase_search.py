"""Tests the search in the grader of ``two_phase_commit``: it finds unsafe orders, and blames no correct solution."""

import pytest

from groupkit import explore
from groupkit.exercises.builtin.two_phase_commit import generated_runs as runs
from groupkit.exercises.builtin.two_phase_commit import search, steps
from tests.exercises.builtin.single_parts import only
from tests.exercises.mistakes import CommitsWhenItsSecondTimerExpires
from tests.exercises.solutions import two_phase_styles as styles
from tests.exercises.solutions.two_phase_commit import PAIRS, Coordinator, Worker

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
    is_searched_completely = solution[0] not in (styles.KeepsAnIterator, styles.Polls, styles.PopsFromASet)
    assert bool(part.missed) != is_searched_completely


def test_search_finds_a_coordinator_that_commits_on_a_timer_after_a_restart():
    part = searched(CommitsWhenItsSecondTimerExpires, Worker)
    assert not part.passed and not part.missed
    assert "boss decided to commit, but a had to vote no" in part.text and "boss crashes and restarts" in part.text
    assert part.cluster["boss"].node.decision == "commit"


@pytest.mark.parametrize("boss, worker", [(styles.Unstarted, Worker), (styles.Careful, styles.WorksBeforeVoting)])
def test_only_the_graders_search_skips_exceptions_and_orders_timers(boss, worker):
    peers = {"boss": boss, "a": worker, "b": worker}
    options = {"requests": {"boss": []}, "crashes": 1, "timers": 4, "progress": False}
    assert explore(peers=peers, invariants=[steps.Atomicity("")], **options).verdict == "broken"
    assert searched(boss, worker).passed


class ForgetsItsNo(Worker):
    """Repeats its vote if it is asked again, but a restart turns its "no" into a "yes"."""

    durable, asked, yes = ("decision", "asked"), False, True

    def on_prepare(self, sender, no):
        if not self.asked:
            self.asked, self.yes = True, self.id not in no
        self.send(sender, "vote", yes=self.yes)


class AsksASet(styles.Careful):
    def on_client_request(self, request, value):
        self.request, self.waiting = request, set(self.others)
        self.after(1.0, self.ask, value)

    def ask(self, no):
        for worker in self.waiting:
            self.send(worker, "prepare", no=no)
        self.after(1.0, self.decide, "abort")


@pytest.mark.parametrize("boss, last", [(styles.Careful, "a"), (styles.CountsToThree, "c"), (AsksASet, "a")])
def test_search_combines_a_lost_vote_with_a_crash_and_a_copy_and_lists_only_the_necessary_steps(boss, last):
    part = searched(boss, ForgetsItsNo)
    assert not part.passed and f"boss decided to commit, but {last} had to vote no" in part.text
    assert part.cluster["boss"].node.decision == "commit"
    story = part.text.split("after these steps: ")[1].split(". Any other messages are lost")[0].split("; ")
    question = f"boss -> {last}: prepare(no=['{last}'])"
    assert [step for step in story[1:] if f"{last}: " in step or step.startswith(f"{last} ")] == [
        f"{question}, which will arrive again",
        f"{last} crashes and restarts",
        question,
        f"{last} -> boss: vote(yes=True)",
    ]
    assert sum(step.startswith(("b -> ", "boss -> b")) for step in story) == 2


class CountsItsMessages(styles.Careful):
    received = 0

    def on_vote(self, sender, yes):
        self.received += 1
        super().on_vote(sender, yes)


def test_search_finds_a_bug_although_a_counter_makes_the_states_endless():
    assert "had to vote no" in searched(CountsItsMessages, ForgetsItsNo).text


def test_grade_says_if_the_search_has_not_tried_all_pairs_of_faults(monkeypatch):
    monkeypatch.setattr(search, "MAX_STATES", 20)
    part = searched(Coordinator, Worker)
    assert part.passed and "the solution has too many states" in part.missed[0]


def test_bug_in_the_search_is_raised_instead_of_passing_the_solution(monkeypatch):
    monkeypatch.setattr(search, "MAX_STATES", None)
    with pytest.raises(TypeError, match="NoneType"):
        searched(styles.Careful, ForgetsItsNo)


def test_error_in_the_solutions_own_code_only_stops_the_search():
    class Uncopyable:
        def __reduce_ex__(self, protocol):
            raise RuntimeError("do not copy me")

    class HoldsIt(styles.Careful):
        def on_start(self):
            self.helper = Uncopyable()

    part = searched(HoldsIt, Worker)
    assert part.passed and "cannot run this solution" in part.missed[0]


def test_steps_leave_out_a_worker_that_plays_no_part_in_the_bug():
    class TrustsOneVote(styles.Careful):
        def on_vote(self, sender, yes):
            if yes:
                self.decide("commit")

    exercise = only("two_phase_commit", "the coordinator fails", runs.all_orders)
    text = exercise.check(TrustsOneVote, Worker).parts[0].text
    assert "boss -> b: prepare" in text and "boss -> a" not in text


@pytest.mark.parametrize("deadline", [600, 86_400])
def test_worker_that_polls_the_clock_for_a_distant_deadline_fails_although_the_search_has_no_clock(deadline):
    class PollsForADeadline(Worker):
        def on_prepare(self, sender, no):
            super().on_prepare(sender, no)
            self.poll(self.now + deadline)

        def poll(self, end):
            if self.decision is None and self.now > end:
                self.decision = "abort"
            elif self.decision is None:
                self.after(1, self.poll, end)

    exercise = only("two_phase_commit", "a worker fails", runs.cut_off_worker)
    assert "decided to abort" in exercise.check(Coordinator, PollsForADeadline).parts[0].text
