"""Tests that a solution's methods may rename their parameters, and that a wrong signature gets a clear message.

Most solutions here wrap a correct solution in methods with other signatures.
"""

import inspect
import re
from itertools import permutations

import pytest

import groupkit
from groupkit import Cluster, exercises
from groupkit.exercises.parameters import CALLS, adapted
from groupkit.textbook import Raft
from tests.exercises.solutions import acceptor, append, commit, vote

RIGHT = {"vote": vote.InOneLine, "append": append.Slices, "commit": commit.Counted, "acceptor": acceptor.Usual}


def with_parameters(name, write, base=None):
    """Wraps the methods of a correct solution in methods with other signatures.

    ``write(names)`` returns the source of the new parameter list, and of the arguments for the wrapped method.
    """
    right, members = RIGHT[name], {}
    for method in getattr(exercises, name).methods:
        names = list(inspect.signature(getattr(right, method)).parameters)[1:]
        parameters, values = write(names)
        members[method] = eval(f"lambda self, {parameters}: right(self, {values})", {"right": getattr(right, method)})
    return type("Mine", (base or right,), members)


def renamed(names):
    short = ", ".join("pqrs"[: len(names)])
    return short, short


@pytest.mark.slow
@pytest.mark.parametrize("name", ["commit", "vote", "append"])
def test_solution_with_renamed_parameters_gets_full_marks(name):
    grade = getattr(exercises, name).check(with_parameters(name, renamed))
    assert grade.points() == 1 and grade.classes == ("Mine",) and not grade.warnings


def test_message_handler_with_renamed_parameters_fails_and_shows_the_required_signature():
    grade = exercises.acceptor.check(with_parameters("acceptor", renamed))
    assert grade.score == 0 and "Write def on_prepare(self, sender, ballot)." in grade.parts[0].text
    assert "other names" not in grade.parts[0].text


NAMES = CALLS["grants_vote"].named
STYLES = [
    *[(", ".join(order), ", ".join(NAMES)) for order in permutations(NAMES)],
    ("*, " + ", ".join(NAMES), ", ".join(NAMES)),
    (", ".join(NAMES) + ", /", ", ".join(NAMES)),
    ("who, asked_in, index, term", "who, asked_in, index, term"),
    ("p, q, r, s, extra=None", "p, q, r, s"),
    ("*values", "*values"),
    ("**named", f"*[named[name] for name in {NAMES}]"),
]


@pytest.mark.parametrize("base", [exercises.vote.Start, Raft])
def test_solution_method_receives_the_right_arguments_with_any_style_of_signature(base):
    for parameters, values in STYLES:
        method = eval(f"lambda self, {parameters}: [{values}]")
        solution = adapted(type("Mine", (base,), {"grants_vote": method}), ["grants_vote"])
        assert solution.grants_vote(None, **dict(zip(NAMES, range(4)))) == [0, 1, 2, 3], parameters


def test_solution_with_renamed_parameters_also_runs_in_an_ordinary_cluster():
    class Mine(exercises.append.Start):
        def fits(self, i, t):
            return i <= len(self.log) and self.term_at(i) == t

        def take(self, i, new):
            assert self.fits(i=0, t=0)  # The solution's own calls use its own parameter names.
            Raft.take(self, i, new)

    class Whole(with_parameters("vote", renamed, exercises.vote.Start), Mine):
        pass

    async def main():
        cluster = Cluster(3, node=Whole)
        return await cluster[await cluster.when().leader_elected()].request("x")

    assert groupkit.run(main, seed=1) == 1


@pytest.mark.parametrize("name", RIGHT)
@pytest.mark.parametrize("parameters", ["", "p, q, r, s, t"])
@pytest.mark.further(main=2)
def test_method_with_the_wrong_number_of_parameters_fails_and_shows_the_required_signature(name, parameters):
    exercise = getattr(exercises, name)
    grade = exercise.check(with_parameters(name, lambda names: (parameters, "")))
    right_line = re.search(rf"def {exercise.methods[0]}\(.*\)", exercise.begin)[0]
    assert grade.score == 0 and f"Write {right_line}." in grade.parts[0].text and "Error" not in str(grade)


@pytest.mark.slow
def test_solution_method_may_have_any_signature_if_the_solution_also_overrides_its_caller():
    class Mine(exercises.commit.Start):
        def find_committed(self):
            for index in range(self.committed + 1, len(self.log) + 1):
                if self.can_commit(index, self.term_at(index)):
                    self.commit(index)

        def can_commit(self, index, term):
            return term == self.term and 2 * sum(one >= index for one in self.match.values()) > len(self.peers)

    assert exercises.commit.check(Mine)


def test_empty_method_with_renamed_parameters_is_reported_as_not_written_yet():
    class Mine(exercises.commit.Start):
        def can_commit(self, i):
            return ...

    assert "not written yet" in exercises.commit.check(Mine).parts[0].text
