"""Grades all submissions that a learning platform hands out as a folder or a zip archive, and writes a table."""

from __future__ import annotations

import csv
import itertools
import os
import re
import sys
import tempfile
import zipfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from functools import partial
from pathlib import Path, PurePosixPath
from typing import Final, NamedTuple

from groupkit.exercises.archives import IGNORED, unpack, with_long_paths
from groupkit.exercises.exercise import Exercise
from groupkit.exercises.file_grading import LIMIT, Result, grade_file
from groupkit.experiments.processes import cores

COLUMNS: Final = ("student", "points", "first mistake", "taken from the textbook", "file")
DEEPEST: Final = 3  # archives in archives
MOODLE: Final = re.compile(r"^(?P<student>.+?)_(?P<id>\d+)_assignsubmission_[a-z]+(_.*)?$")
CANVAS: Final = re.compile(r"^(?P<student>[^_]+)(_LATE)?_(?P<id>\d+)_\d+_.+$")
PATIENT: Final = 600.0 if os.name == "posix" else LIMIT  # seconds for one check. A busy computer must cost no points


class Submission(NamedTuple):
    """What one student has handed in. ``files``: those that may have the solution, the most probable one first."""

    student: str
    files: list[str]


# -- finding the submissions


def find(source: Path, folder: Path, exercise: str) -> list[Submission]:
    """The submissions in a folder or archive, sorted by name. Archives are unpacked into ``folder``."""
    folder = with_long_paths(folder)
    packed_as: dict[Path, str] = {}
    if source.is_file():
        packed_as = unpack(source, folder / "all")
        source = folder / "all"
    while len(inside := [one for one in source.iterdir() if not IGNORED.match(one.name)]) == 1 and inside[0].is_dir():
        if MOODLE.match(inside[0].name):
            break
        source = inside[0]  # a folder that holds everything
    found: dict[tuple[str, str], list[Path]] = {}
    for number, one in enumerate(sorted(inside, key=str)):
        files = found.setdefault(_student(packed_as.get(one, one.name), one.is_dir()), [])
        files += _files(one, folder / str(number))
    names = [name for name, _ in found]
    order = partial(_order, exercise)
    return [
        Submission(
            name if names.count(name) == 1 else f"{name} ({id})", [str(file) for file in sorted(files, key=order)]
        )
        for (name, id), files in found.items()
        if files
    ]


def _student(name: str, is_folder: bool) -> tuple[str, str]:
    """Who has handed this in: the name and the number that Moodle or Canvas gives to a folder or file."""
    known, path = MOODLE.match(name) or CANVAS.match(name), PurePosixPath(name)
    return (known["student"], known["id"]) if known else (name if is_folder else path.stem, path.suffix)


def _files(path: Path, folder: Path, depth: int = 1) -> Iterator[Path]:
    """The files of one submission, those in archives too."""
    if IGNORED.match(path.name):
        return
    if path.is_dir():
        for number, one in enumerate(sorted(path.iterdir())):
            yield from _files(one, folder / str(number), depth)
    elif depth <= DEEPEST and zipfile.is_zipfile(path):
        try:
            unpack(path, folder / "files")
        except (zipfile.BadZipFile, OSError, RuntimeError, NotImplementedError):  # damaged
            yield path
            return
        inner = list(_files(folder / "files", folder / "inner", depth + 1))
        yield from inner or [path]
    else:
        yield path


def _order(exercise: str, path: Path) -> tuple[bool, bool, bool, str]:
    """Sorts the files of one submission: code first, and files with the exercise's name before others."""
    code = path.suffix.lower() in (".py", ".ipynb")
    return not code, exercise not in path.name.lower(), path.name.startswith("test_"), str(path)


# -- grading them


def grade_all(exercise: Exercise, submissions: list[Submission], seed: int) -> list[Result]:
    """Grade all submissions, as many at a time as there are processors. Prints a line after each of them."""
    with ThreadPoolExecutor(cores()) as pool:
        students = {
            pool.submit(grade_file, exercise, submission.files, seed=seed, limit=PATIENT): submission.student
            for submission in submissions
        }
        for count, done in enumerate(as_completed(students), 1):
            text = done.result().printed.splitlines()[0]
            print(f"[{count}/{len(students)}] {students[done]}: {text}", file=sys.stderr, flush=True)
    return [done.result() for done in students]


def first_mistake(result: Result) -> str:
    """The first part that failed and why, or why nothing was graded."""
    if "error" in result.grade:
        return str(result.grade["error"])
    failed = next((part for part in result.grade["parts"] if not part["passed"]), None)
    return f"{failed['name']}: {failed['text'].splitlines()[0]}" if failed else ""


def save_table(path: Path, submissions: list[Submission], results: list[Result], points: float) -> Path:
    """Write the table, to a new file if ``path`` cannot be written: Excel locks what it shows. Returns the file."""
    try:
        write_table(path, submissions, results, points)
        return path
    except OSError as error:
        print(f"{path} cannot be written ({error.strerror}). Is it open in another program?", file=sys.stderr)
    numbered = (path.with_stem(f"{path.stem}-{number}") for number in itertools.count(2))
    other = next(one for one in numbered if not os.path.lexists(one))
    try:
        write_table(other, submissions, results, points)
    except OSError:  # the whole folder cannot be written
        other = Path(tempfile.mkdtemp(prefix="groupkit-"), "grades.csv")
        write_table(other, submissions, results, points)
    print(f"The grades are in {other} instead.", file=sys.stderr)
    return other


def write_table(path: Path, submissions: list[Submission], results: list[Result], points: float) -> None:
    """Write the grades as CSV, in the encoding that Excel expects. Without a grade, the points are empty."""
    with open(path, "w", newline="", encoding="utf-8-sig", errors="backslashreplace") as file:
        table = csv.writer(file)
        table.writerow(COLUMNS)
        for submission, result in zip(submissions, results):
            score = result.grade["score"]
            table.writerow(
                [
                    as_text(submission.student),
                    "" if score is None else f"{points * score:.4g}",
                    as_text(first_mistake(result)),
                    as_text(", ".join(result.grade.get("taken", ()))),
                    as_text(os.path.basename(result.file)),
                ]
            )


def as_text(value: str) -> str:
    """A spreadsheet would compute ``=1+1``. After an apostrophe it is text."""
    value = " ".join(value.split())
    return f"'{value}" if value.startswith(("=", "+", "-", "@")) else value
