"""Runs each row of ``table.py`` through each feature, in a real kernel.

Both forms of a row must give the results in ``program.FEATURES``, or the refusals that the row lists. CI runs the
newer form of the first row, which combines the constructs, and of the rows with refusals.
"""

from textwrap import dedent

import pytest

from tests.front_end import front_end
from tests.repository.tree import ROOT
from tests.spellings import program
from tests.spellings.table import ROWS


def cases():
    for number, name in enumerate(ROWS):
        for form in ("newer", "older"):
            is_in_ci = form == "newer" and (number == 0 or ROWS[name].refusals)
            yield pytest.param(name, form, marks=pytest.mark.further if is_in_ci else pytest.mark.slow)


def outcome_of(front, cells):
    """Returns the text of the feature's outcome or the name of its error, and the output of its last cell."""
    for cell in [*cells, "print(repr(outcome))"]:
        request = front.finish(front.start(cell))
        if errors := front.answers(request, "error"):
            return repr(errors[0]["ename"]), front.text(request)
    return front.text(request), ""


@pytest.mark.parametrize(("name", "form"), list(cases()))
def test_each_feature_gives_the_same_result_for_both_spellings(name, form, tmp_path):
    row = ROWS[name]
    gaps = getattr(row, form)
    for path, text in program.FILES.items():
        (tmp_path / path).parent.mkdir(exist_ok=True)
        (tmp_path / path).write_text(text, encoding="utf-8")

    wrong = {}
    with front_end(tmp_path / "ipython", PYTHONPATH=str(ROOT)) as front:
        front.run(f"import os; os.chdir({str(tmp_path)!r})")
        for cell in (program.IMPORTS, "$definitions", program.COMMANDS, program.MACHINE, program.PROTOCOL):
            front.run(program.filled(cell, gaps))
        for feature, (source, usual) in program.FEATURES.items():
            if row.refusals and feature not in row.refusals:
                continue
            outcome, output = outcome_of(front, program.filled(dedent(source), gaps).split("# %%"))
            if outcome != repr(row.refusals.get(feature, usual)):
                wrong[feature] = outcome, output
            if (tmp_path / "unused.py.imported").exists():
                wrong.setdefault("an unused module was imported by", feature)
    assert not wrong, "\n".join(f"{feature}: {details}" for feature, details in wrong.items())
