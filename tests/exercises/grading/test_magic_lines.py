"""Tests which lines of a cell the grader takes for IPython's magics and shell commands.

The cells are generated. The expected values come from running IPython's own translation of each cell.
"""

import ast
from random import Random
from textwrap import indent
from unittest.mock import Mock

import pytest
from IPython.core.inputtransformer2 import TransformerManager

from groupkit.exercises.grading.file_formats import as_code
from tests.exercises.grading.submitted_files import CODE, notebook
from tests.seeds import seeds

MAGIC_STARTS = ["!pip install", "!!ls", "%pip install", "% env", "files = !ls", "files: list = %sx ls", "!echo it's ("]
MAGIC_PARTS = ["  -q groupkit", "seen.append('part')", '"""', "# (", "!ls", "%d )", ""]
STATEMENTS = [
    "seen.append(1)",
    "seen.append(2)  # it's ( \\",
    "# a comment ( \\\nseen.append(3)",
    'seen.append("""\n!not a command \\\n""")',
    "seen.append('''\nfiles = %d\nWhy?\n''')",
    "seen.append('a\\\n%b')",
    "seen.append(7\n%4)",
    "seen.append([7\n\n  != 4])",
    "value = 7 \\\n% 4 \\\n+ 1\nseen.append(value)",
]


def random_cell(random):
    pieces = []
    for _ in range(random.randint(1, 5)):
        magic = " \\\n".join([random.choice(MAGIC_STARTS), *random.sample(MAGIC_PARTS, random.randrange(3))])
        piece = random.choice([magic, random.choice(STATEMENTS)])
        pieces.append(random.choice([piece, f"if True:\n{indent(piece, '    ')}"]))
    return "\n".join([*pieces, "seen.append('end')"])


def values_seen(code):
    variables = {"seen": [], "get_ipython": Mock()}
    exec(code, variables)
    return variables["seen"]


@pytest.mark.parametrize("seed", seeds(1))
def test_grader_runs_the_same_python_as_ipython_and_keeps_the_line_numbers(seed):
    random = Random(seed)
    for _ in range(80):
        cell = random_cell(random)
        code = as_code("cell", cell).text
        assert values_seen(code) == values_seen(TransformerManager().transform_cell(cell)), cell
        assert ast.parse(code).body[-1].lineno == cell.count("\n") + 1


def test_continued_magic_is_remembered_as_one_line():
    block = as_code("cell", "x = 1\n%time y = \\\n7 % 4\nz = !ls \\")
    assert block.text == "x = 1\npass\n\nz = None"
    assert block.magics == ((2, "%time y =  7 % 4"), (4, "z = !ls "))


@pytest.mark.parametrize("first_line", ["", "%%time\n"])
@pytest.mark.parametrize("sign", "!%")
def test_solution_is_loaded_from_a_cell_that_begins_with_a_continued_command(first_line, sign, load):
    loaded = load(notebook(f"{first_line}{sign}pip install -q groupkit \\\n    matplotlib\n{CODE}"))
    assert [definition.name for definition in loaded.defined] == ["Mine"]


def test_unclosed_bracket_is_reported_at_its_own_line_if_there_are_magics_around_it(load):
    assert "line 3" in load(notebook("!ls \\\n  -l\nx = (1,\n!ls")).error
