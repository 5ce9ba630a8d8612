"""Reads and runs the cells from *Copy as cell*."""

import ast
import inspect
import re
from itertools import takewhile
from unittest.mock import patch

from groupkit_widgets.dashboard.copied_cell.whole_run import cell_of


async def run_cell(text, variables):
    result = eval(compile(text, "<cell>", "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), variables)
    if inspect.iscoroutine(result):
        await result


async def copy_from(cell, variables=None):
    """Runs a copied cell with only these ``variables``, and returns the cluster that it passes to ``Dashboard``."""
    shown = []
    with patch("groupkit_widgets.Dashboard", shown.append):
        try:
            await run_cell(cell, {} if variables is None else variables)
        except Exception as error:
            error.add_note(cell)
            raise
    [copy] = shown
    return copy


def notes_in(cell):
    """Returns the comments that open a cell, as one text."""
    return " ".join(line[2:] for line in takewhile(lambda line: line.startswith("# "), cell.splitlines()))


def calls_in(cell):
    """Returns the lines of a cell that call the copy, except for those that only concern its clock."""
    return [line for line in cell.splitlines() if re.match(r"(again|other)\d*(\[|\.(?!clock))", line)]


def code_of_click(actions, cluster, request):
    """Performs a click, and returns the last call in the cell for the run."""
    actions.do(cluster, request)
    return calls_in(cell_of(cluster))[-1]
