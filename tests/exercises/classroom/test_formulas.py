"""Tests that no text in the graders' tables becomes a formula, whichever separator a spreadsheet expects."""

import csv
from random import Random

import pytest

from groupkit.exercises.classroom.tables import save_table


@pytest.mark.parametrize("separator", [",", ";", "\t"])
def test_no_cell_begins_like_a_formula(separator, tmp_path):
    random = Random(1)
    rows = [["".join(random.choices('a;;,"\t\n =+-@', k=random.randrange(7))) for _ in "ab"] for _ in range(2000)]
    with save_table(tmp_path / "grades.csv", rows).open(encoding="utf-8-sig", newline="") as file:
        cells = [cell for line in file for cell in next(csv.reader([line], delimiter=separator))]
    assert len(cells) >= len(rows)
    assert not [cell for cell in cells if cell.lstrip().startswith(("=", "+", "-", "@"))]


def test_ordinary_text_is_unchanged(tmp_path):
    table = save_table(tmp_path / "grades.csv", [["a=b; c-d", "7.5"]])
    assert table.read_text(encoding="utf-8-sig") == "a=b; c-d,7.5\n"
