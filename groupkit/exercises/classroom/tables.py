"""The CSV tables of a class: the grades, and what became of each file."""

from __future__ import annotations

import csv
import errno
import itertools
import os
import sys
import tempfile
from pathlib import Path

from groupkit.exercises.classroom.class_grading import Mark
from groupkit.exercises.classroom.submissions import Course
from groupkit.exercises.grading.results import Result
from groupkit.whole_files import replacing

Rows = list[list[str]]
ERRORS = "backslashreplace"  # for the names of files that are no Unicode


def grades(course: Course, marks: list[Mark], points: float) -> Rows:
    """A row for each student. Without a grade, the points are empty."""
    rows = [["student", "points", "first mistake", "taken from the textbook", "file", "class", "id", "notes"]]
    for one, (result, _) in zip(course.submissions, marks):
        taken, classes = (", ".join(result.grade.get(key, ())) for key in ("taken", "classes"))
        file, notes = result.grade["file"], "; ".join(result.grade["notes"])
        rows.append(
            [one.student, points_of(result, points), first_mistake(result), taken, file, classes, one.id, notes]
        )
    return rows


def files(course: Course, marks: list[Mark]) -> Rows:
    """A row for each file."""
    rows = [[file, "", fate] for file, fate in course.others.items()]
    for one, mark in zip(course.submissions, marks):
        rows += [[file, one.student, fate.removeprefix(f"{file} ")] for file, fate in mark.files.items()]
    return [["file", "student", "result"], *sorted(rows)]


def points_of(result: Result, points: float) -> str:
    """The points as text; "" if there is no grade."""
    score = result.grade["score"]
    return "" if score is None else f"{float(f'{points * score:.4g}'):g}"


def first_mistake(result: Result) -> str:
    """The first part that failed and why, or why nothing was graded."""
    if "error" in result.grade:
        return str(result.grade["error"])
    failed = next((part for part in result.grade["parts"] if not part["passed"]), None)
    return f"{failed['name']}: {failed['text'].splitlines()[0]}" if failed else ""


def save_table(path: Path, rows: Rows, encoding: str = "utf-8-sig") -> Path:
    """Write the table, to a new file if ``path`` cannot be written: Excel locks what it shows. Returns the file.

    ``OSError`` if no file can be written."""
    try:
        _write(path, rows, encoding)
        return path
    except OSError as error:
        hint = "" if error.errno == errno.ENOSPC else " Is it open in another program?"
        print(f"{path} cannot be written ({error.strerror}), and stays as it was.{hint}", file=sys.stderr)
    numbered = (path.with_stem(f"{path.stem}-{number}") for number in itertools.count(2))
    other = next(one for one in numbered if not os.path.lexists(one))
    try:
        _write(other, rows, encoding)
    except OSError:  # the whole folder cannot be written
        other = Path(tempfile.mkdtemp(prefix="groupkit-"), path.name)
        try:
            _write(other, rows, encoding)
        except OSError:
            other.parent.rmdir()
            raise
    print(f"The table is in {other} instead.", file=sys.stderr)
    return other


def _write(path: Path, rows: Rows, encoding: str) -> None:
    with replacing(path) as partial, open(partial, "w", newline="", encoding=encoding, errors=ERRORS) as file:
        csv.writer(file).writerows([map(as_text, row) for row in rows])


def as_text(value: str) -> str:
    """A spreadsheet would compute ``=1+1``. After an apostrophe it is text."""
    value = " ".join(value.split())
    return f"'{value}" if value.startswith(("=", "+", "-", "@")) else value
