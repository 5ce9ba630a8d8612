"""Grades all submissions that a learning platform hands out as a folder or a zip archive, and writes a table."""

from __future__ import annotations

import csv
import os
import re
import shutil
import sys
import zipfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import suppress
from functools import partial
from pathlib import Path, PurePosixPath
from typing import Final, NamedTuple

from groupkit.exercises.exercise import Exercise
from groupkit.exercises.file_grading import LIMIT, Result, grade_file
from groupkit.experiments.workers import cores

COLUMNS: Final = ("student", "points", "first mistake", "taken from the textbook", "file")
LARGEST: Final = 20 * 2**20  # bytes of a file in an archive. No solution is that large
DEEPEST: Final = 3  # archives in archives
IGNORED: Final = re.compile(r"^(__MACOSX|__pycache__|\..*|~\$.*|Thumbs\.db|desktop\.ini)$", re.IGNORECASE)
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
    if source.is_file():
        unpack(source, folder / "all")
        source = folder / "all"
    while len(inside := [one for one in source.iterdir() if not IGNORED.match(one.name)]) == 1 and inside[0].is_dir():
        if MOODLE.match(inside[0].name):
            break
        source = inside[0]  # a folder that holds everything
    found: dict[tuple[str, str], list[Path]] = {}
    for number, one in enumerate(sorted(inside)):
        files = found.setdefault(_student(one), [])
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


def _student(path: Path) -> tuple[str, str]:
    """Who has handed this in: the name and the number that Moodle or Canvas gives to a folder or file."""
    known = MOODLE.match(path.name) or CANVAS.match(path.name)
    return (known["student"], known["id"]) if known else (path.name if path.is_dir() else path.stem, path.suffix)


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
        except (zipfile.BadZipFile, OSError, RuntimeError, NotImplementedError):  # damaged, or with a password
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


def unpack(archive: Path, folder: Path) -> None:
    """Unpack a zip archive. Files that are too large for a solution are left out."""
    folder.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(archive) as opened:
        for member in opened.infolist():
            name = member.filename
            if not member.flag_bits & 0x800:  # the name is said to be in an old encoding, but macOS writes UTF-8
                with suppress(UnicodeError):
                    name = name.encode("cp437").decode("utf-8")
            parts = [re.sub(r'[<>:"|?*\x00-\x1f]', "_", part)[-150:] for part in PurePosixPath(name).parts]
            parts = [part for part in parts if part not in ("/", "..", ".")]
            if member.is_dir() or not parts or any(map(IGNORED.match, parts)) or member.file_size > LARGEST:
                continue
            target = folder.joinpath(*parts)
            target.parent.mkdir(parents=True, exist_ok=True)
            with opened.open(member) as source, open(target, "wb") as copy:
                shutil.copyfileobj(source, copy)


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


def write_table(path: Path, submissions: list[Submission], results: list[Result], points: float) -> None:
    """Write the grades as CSV, in the encoding that Excel expects. Without a grade, the points are empty."""
    with open(path, "w", newline="", encoding="utf-8-sig") as file:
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
