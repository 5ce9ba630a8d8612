"""Tests cells that are indented or have prompts, which IPython removes before it runs a cell.

The cells are generated from plain code, so the expected result is that code. IPython confirms each layout.
"""

import ast
from random import Random
from textwrap import indent

import pytest
from IPython.core.inputtransformer2 import TransformerManager

from groupkit.exercises.grading.file_formats import cleaned_cell
from tests.exercises.grading.submitted_files import CODE, notebook
from tests.seeds import seeds

STATEMENTS = ["x = 1", "import math", "def f():\n    ...", "class A:\n    y = 2\n\n    z = 3", "y = [\n1,\n    2]"]
LAYOUTS = [(" ", " "), ("    ", "    "), ("\t", "\t"), (">>> ", "... "), ("  >>> ", "  ... "), ("In [12]: ", "  ...: ")]


def pasted(code, first_prefix, later_prefix):
    return first_prefix + code.replace("\n", f"\n{later_prefix}")


def tree_of(code):
    return ast.dump(ast.parse(code))


@pytest.mark.parametrize("seed", seeds(1))
def test_cell_is_cleaned_as_in_ipython_and_keeps_its_line_numbers(seed):
    random = Random(seed)
    for _ in range(60):
        code = "\n".join(random.choices(STATEMENTS, k=random.randint(1, 3)))
        cell = random.choice(["", "\n", "  \n\n"]) + pasted(code, *random.choice(LAYOUTS))
        assert tree_of(cleaned_cell(cell)) == tree_of(code) == tree_of(TransformerManager().transform_cell(cell)), cell
        assert cleaned_cell(cell).count("\n") == cell.count("\n")


@pytest.mark.further
@pytest.mark.parametrize(
    "cell",
    [
        f" {CODE}",  # IPython 7 and 8 accept this cell and the next one.
        f"\n !pip install groupkit\n{CODE}",
        f"      # A comment\n{indent(CODE, '  ')}",
        f"# A comment\n{pasted(CODE, '>>> ', '... ')}",
        f"%%time\n{indent(CODE, '  ')}",
        indent(f"%%time\n{CODE}", "  "),
        indent(f"%%writefile solution.py\n{CODE}", "  "),
        f"get_ipython().run_cell_magic('time', '', {indent(CODE, '  ')!r})",
    ],
    ids=lambda cell: cell[:16],
)
def test_solution_is_loaded_from_a_pasted_cell(cell, load):
    loaded = load(notebook(cell))
    assert ([definition.name for definition in loaded.defined], loaded.error) == (["Mine"], "")


@pytest.mark.parametrize(
    "cell", ["x = '''\n>>> 1\n... 2\n  \n'''", " # A comment\nx = '''\n a'''", "  x = (", "%%writefile a.py\n    x = 1"]
)
def test_cell_is_unchanged_if_cleaning_is_not_needed_or_does_not_help(cell):
    assert cleaned_cell(cell) == cell


def test_indented_python_file_is_an_error_as_it_is_for_python(load):
    assert "IndentationError" in load(indent(CODE, " "), "mine.py").error
