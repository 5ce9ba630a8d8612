"""Tests the mutation testing of the graders, which is in ``mutation/``.

A *hole* is an incorrect mutant that keeps full marks. The command must find holes in a deliberately weakened grader,
and none in a seeded sample of mutants for the real graders.
"""

import pytest

from groupkit import exercises
from groupkit.exercises.grading.catalogue import ALL
from tests.exercises.mutation import __main__ as command
from tests.exercises.mutation import judges
from tests.exercises.mutation.changes import mutants
from tests.exercises.mutation.grading import RIGHT, first_failure, mutants_of, runs_of
from tests.exercises.mutation.reasons import reasons


def test_mutation_testing_covers_every_built_in_exercise():
    assert set(RIGHT) == set(ALL)


@pytest.mark.slow
@pytest.mark.parametrize("exercise", RIGHT)
def test_each_documented_surviving_mutant_exists_and_has_a_reason(exercise):
    names = {mutant.name for right in RIGHT[exercise] for mutant in mutants_of(exercise, right)}
    assert set(reasons(exercise)) <= names and all(reasons(exercise).values())


@pytest.mark.long
@pytest.mark.parametrize("exercise", RIGHT)
def test_sampled_mutants_of_correct_solutions_lose_marks_get_a_warning_or_are_known_to_be_harmless(exercise, tmp_path):
    survey = command.Survey(exercise, command.Results(tmp_path / "results"), effort=1)
    right = RIGHT[exercise][0]
    for mutant in command.shuffled(exercise, right, seed=1)[:5]:
        verdict, why = survey.verdict(right, mutant)
        assert verdict not in command.FAILURES, (mutant.change, why)


@pytest.mark.slow
@pytest.mark.parametrize(
    "exercise, change",
    [
        ("two_phase_commit", "self.decision is None -> True"),
        ("paxos", "self.accepted -> self.promised"),
        ("raft", "('term', 'vote', 'log') -> ('term', 'vote')"),
    ],
)
def test_buggy_mutant_of_a_solution_is_caught_by_both_the_grader_and_an_independent_checker(exercise, change):
    right = RIGHT[exercise][0]
    (solution,) = (one.applied(right) for one in mutants(right[0]) if one.change.endswith(change))
    assert judges.broken(exercise, solution, effort=1)
    assert first_failure(exercise, solution, runs_of(exercise))


@pytest.mark.slow
def test_mutation_command_finds_holes_in_a_weakened_grader_and_caches_its_results(tmp_path, monkeypatch, capsys):
    first = exercises.two_phase_commit._parts[0]
    monkeypatch.setattr(exercises.two_phase_commit, "_parts", [first._replace(runs=first.runs[:1])])
    monkeypatch.setitem(RIGHT, "two_phase_commit", RIGHT["two_phase_commit"][:1])
    dropped = [one for one in mutants(RIGHT["two_phase_commit"][0][0]) if one.change.endswith("pass")]
    monkeypatch.setattr(command, "mutants_of", lambda exercise, right: list(dropped))
    arguments = ["two_phase_commit", "--effort", "1", "--results", str(tmp_path / "results")]
    assert command.main(arguments) == 1
    first = capsys.readouterr().out
    assert "self.after(1.0, self.decide, 'abort') -> pass | search: answered can no longer be reached" in first
    monkeypatch.delattr(command, "limited")
    assert command.main(arguments) == 1 and capsys.readouterr().out == first
