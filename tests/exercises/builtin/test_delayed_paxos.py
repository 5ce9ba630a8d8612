"""Tests the Paxos grader with solutions that reply from timers. The expected verdict is that without the delay."""

from copy import copy

import pytest

import groupkit
from groupkit import exercises
from groupkit.exercises import NotGraded, Section
from groupkit.exercises.builtin.paxos import generated_runs, written_runs
from groupkit.exercises.builtin.paxos.late_answers import find_reply_timers
from groupkit.exercises.builtin.paxos.steps import Peers
from tests.exercises import mistakes, styles
from tests.exercises.builtin.delays import flushing, handling_late, sending_late
from tests.exercises.solutions.paxos import Learners, Paxos, Quiet

pytestmark = pytest.mark.further

DELAYS = {
    "2 ms": lambda solution: handling_late(solution, 0.002),
    "0.01 ms": lambda solution: handling_late(solution, 0.00001),
    "80 ms": lambda solution: handling_late(solution, 0.08),
    "random": lambda solution: handling_late(solution, lambda random: random.expovariate(200)),
    "only prepare": lambda solution: handling_late(solution, 0.002, ["prepare"]),
    "only accept": lambda solution: handling_late(solution, 0.002, ["accept"]),
    "proposer handles late": lambda solution: handling_late(solution, 0.002, ["promise", "accepted"]),
    "proposer sends late": lambda solution: sending_late(solution, (0.001, 0.01), ["prepare", "accept"]),
    "all send late": lambda solution: sending_late(solution, (0.001, 0.01)),
    "periodic flush": lambda solution: flushing(solution, 0.01),
    "two timers in a row": lambda solution: handling_late(flushing(solution, 0.01), 0.02),
}


def check(solution, *runs, trial=None):
    """Grades the solution with a single part that consists of these runs."""
    exercise = copy(exercises.paxos)
    exercise._parts = [Section("part", "", runs)]
    exercise._trial = trial or exercise._trial
    return exercise.check(solution)


@pytest.mark.parametrize("delay", DELAYS)
def test_correct_paxos_with_delays_reaches_and_passes_scenarios_with_stopped_clocks(delay):
    (part,) = check(DELAYS[delay](Paxos), written_runs.replaced_value, generated_runs.old_refusals).parts
    assert (part.passed, part.missed) == (True, ())


@pytest.mark.parametrize("delay", DELAYS)
def test_paxos_that_accepts_without_promising_fails_despite_delays(delay):
    grade = check(DELAYS[delay](mistakes.AcceptsWithoutPromise), written_runs.old_proposal)
    assert grade.points() == 0 and "Agreement does not hold" in grade.parts[0].text


@pytest.mark.long
@pytest.mark.parametrize("delay", ["2 ms", "proposer sends late", "periodic flush"])
def test_correct_paxos_with_delays_gets_full_marks_and_reaches_every_scenario(delay):
    grade = exercises.paxos.check(DELAYS[delay](Paxos))
    assert grade.points() == 1 and not any(part.missed for part in grade.parts)


class Raises(Paxos):
    def on_accept(self, sender, number, value):
        raise KeyError(number)


@pytest.mark.parametrize("solution", [Learners, Quiet, styles.made(styles.Paxos, "waits"), mistakes.AsksAll, Raises])
def test_paxos_that_replies_directly_has_no_reply_timers(solution):
    assert groupkit.run(find_reply_timers, solution) == ()


@pytest.mark.parametrize(
    "solution, run",
    [(Paxos, written_runs.same_peer), (handling_late(Paxos, 0.002), written_runs.one_client)],
    ids=["direct replies", "running clocks"],
)
def test_run_is_unchanged_if_replies_are_direct_or_all_clocks_run(solution, run):
    adapted, plain = [check(solution, run, trial=trial).parts[0].timeline for trial in (None, Peers)]
    assert adapted.messages().equals(plain.messages())


def test_grader_does_not_simulate_a_periodic_flush_long_after_the_last_response():
    (part,) = check(flushing(Paxos, 0.05), written_runs.same_peer).parts
    assert part.passed and part.cluster.clock.now < 3


def test_paxos_with_delays_has_the_whole_time_limit_to_answer_its_clients():
    class AnswersLate(handling_late(Paxos, 0.002)):
        def on_chosen(self, sender, value):
            self.chosen = value
            self.after(19, self.respond)

        def respond(self):
            super().on_chosen(self.id, self.chosen)

    assert check(AnswersLate, written_runs.same_peer)


def test_paxos_whose_replies_wait_for_its_clock_is_not_graded():
    grade = check(flushing(Paxos, 0.02, min_age=0.01), written_runs.old_proposal, written_runs.one_client)
    assert not grade
    with pytest.raises(NotGraded, match=r"^some tests stop the acceptors' clocks.*graded by hand"):
        grade.points()


def test_bug_is_reported_even_if_an_earlier_run_could_not_test_the_solution():
    solution = flushing(mistakes.ForgetsWhatItAccepted, 0.02, min_age=0.01)
    (part,) = check(solution, written_runs.old_proposal, written_runs.restarts).parts
    assert "was chosen before the crash" in part.text and not part.missed


def test_direct_paxos_that_needs_an_extra_round_trip_is_graded_as_it_is():
    class LearnsFromAnEcho(Paxos):
        def on_chosen(self, sender, value):
            if sender != self.id and self.chosen is None:
                self.send(sender, "chosen", value=value)
                super().on_chosen(sender, value)

    assert groupkit.run(find_reply_timers, LearnsFromAnEcho) == ()


def test_paxos_with_delays_that_needs_more_than_a_majority_is_graded_as_it_is():
    assert groupkit.run(find_reply_timers, handling_late(mistakes.AsksAll, 0.002)) == ()


def test_node_handles_its_messages_to_itself_before_a_timer_fires_early():
    class NotesFirst(Paxos):
        noted = False

        def on_accept(self, sender, number, value):
            self.send(self.id, "note")
            self.after(0.002, self.store, sender, number, value)

        def on_note(self, sender):
            self.noted = True

        def store(self, *message):
            assert self.noted
            super().on_accept(*message)

    assert check(NotesFirst, written_runs.old_proposal)
