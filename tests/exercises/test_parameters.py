"""The names of a method's parameters do not matter, and a wrong number of them gets a plain message."""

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
    """A right solution, whose methods have the parameters and pass on the values that ``write(names)`` returns."""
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
def test_other_names_get_full_marks(name):
    grade = getattr(exercises, name).check(with_parameters(name, renamed))
    assert grade.points() == 1 and grade.classes == ("Mine",) and not grade.warnings


def test_a_handler_needs_the_names_of_its_message():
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
def test_each_value_reaches_its_parameter_in_any_style(base):
    for parameters, values in STYLES:
        method = eval(f"lambda self, {parameters}: [{values}]")
        solution = adapted(type("Mine", (base,), {"grants_vote": method}), ["grants_vote"])
        assert solution.grants_vote(None, **dict(zip(NAMES, range(4)))) == [0, 1, 2, 3], parameters


def test_a_solution_with_other_names_also_runs_outside_a_check():
    class Mine(exercises.append.Start):
        def fits(self, i, t):
            return i <= len(self.log) and self.term_at(i) == t

        def take(self, i, new):
            assert self.fits(i=0, t=0)  # its own calls have its own names
            Raft.take(self, i, new)

    class Whole(with_parameters("vote", renamed, exercises.vote.Start), Mine):
        pass

    async def main():
        cluster = Cluster(3, node=Whole)
        return await cluster[await cluster.when().leader_elected()].request("x")

    assert groupkit.run(main, seed=1) == 1


@pytest.mark.parametrize("name", RIGHT)
@pytest.mark.parametrize("parameters", ["", "p, q, r, s, t"])
def test_a_wrong_number_of_parameters_shows_the_right_line(name, parameters):
    exercise = getattr(exercises, name)
    grade = exercise.check(with_parameters(name, lambda names: (parameters, "")))
    right_line = re.search(rf"def {exercise.methods[0]}\(.*\)", exercise.begin)[0]
    assert grade.score == 0 and f"Write {right_line}." in grade.parts[0].text and "Error" not in str(grade)


@pytest.mark.slow
def test_a_solution_that_makes_the_call_itself_may_have_any_parameters():
    class Mine(exercises.commit.Start):
        def find_committed(self):
            for index in range(self.committed + 1, len(self.log) + 1):
                if self.can_commit(index, self.term_at(index)):
                    self.commit(index)

        def can_commit(self, index, term):
            return term == self.term and 2 * sum(one >= index for one in self.match.values()) > len(self.peers)

    assert exercises.commit.check(Mine)


def test_an_empty_method_with_other_names_is_not_written_yet():
    class Mine(exercises.commit.Start):
        def can_commit(self, i):
            return ...

    assert "not written yet" in exercises.commit.check(Mine).parts[0].text
