"""Tests that the grader gives a ``%%writefile`` file and its notebook separate namespaces, as IPython does."""

import pytest

from groupkit import exercises
from groupkit.exercises.grading.find_solution import choose
from tests.exercises.grading.submitted_files import notebook

MINE = """from groupkit import exercises
class Mine(exercises.vote.Start):
    def grants_vote(self, candidate, term, last_index, last_term):
        return VALUE
"""
OTHER = "%%writefile other.py\nVALUE = 'file'"
SOLUTION = f"%%writefile solution.py\nVALUE = 'file'\n{MINE}"


@pytest.mark.parametrize(
    ("cells", "expected"),
    [
        (["VALUE = 'cell'", MINE, OTHER], "cell"),
        (["VALUE = 'cell'", OTHER, MINE], "cell"),
        (["VALUE = 'cell'", MINE, OTHER, "%run other.py"], "file"),
        ([OTHER, "VALUE = 'cell'", MINE, "%run other"], "file"),
        ([OTHER, "%run other.py", "VALUE = 'cell'", MINE], "cell"),
        (["VALUE = 'cell'", SOLUTION], "file"),
        ([SOLUTION, "VALUE = 'cell'"], "file"),
    ],
)
def test_writefile_cell_shares_its_globals_with_the_notebook_only_after_a_run_magic(cells, expected, load):
    (definition,) = choose(exercises.vote, load(notebook(*cells))).solution
    assert definition.cls.grants_vote(None, "a", 1, 0, 0) == expected
