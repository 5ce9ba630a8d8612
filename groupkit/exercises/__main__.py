"""The command line of the exercises: grades a file or a whole class, or writes a notebook with a task.

    python -m groupkit.exercises vote solution.py --json grade.json
    python -m groupkit.exercises class vote submissions.zip
    python -m groupkit.exercises new vote

Exit status: 0 if everything held, 1 if something failed, 2 for a wrong call or a file that cannot be graded.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import sys
import tempfile
import zipfile
from pathlib import Path
from typing import Any

from groupkit.console import print_any_text
from groupkit.exercises import submissions
from groupkit.exercises.archives import with_long_paths
from groupkit.exercises.exercise import Exercise
from groupkit.exercises.file_grading import ALL, LIMIT, grade_file

PROGRAM = "python -m groupkit.exercises"


def main(arguments: list[str] | None = None) -> int:
    """Run the command line. Returns the exit status."""
    print_any_text()
    given = sys.argv[1:] if arguments is None else arguments
    if given[:1] == ["new"]:
        return _new(given[1:])
    if given[:1] == ["class"]:
        return _class(given[1:])
    parser = argparse.ArgumentParser(
        prog=PROGRAM,
        description="Grade a solution of an exercise.",
        epilog=f"'{PROGRAM} class EXERCISE FOLDER' grades a whole class. '{PROGRAM} new EXERCISE' writes a notebook "
        "with the task.",
    )
    _add_exercise(parser)
    parser.add_argument(
        "solution",
        help="a notebook or a Python file. Its last class that does what the task asks for is graded, or the one that "
        "is named: solution.py:Name. two_phase_commit takes two: solution.py:Name,Name",
    )
    parser.add_argument("--json", metavar="FILE", help="write the grade to this file, too")
    options = parser.parse_args(given)
    path, names = _split(options.solution)
    if not os.path.exists(path):
        parser.error(f"there is no file {path!r}")
    _check_options(parser, options.json, options.seed)
    result = grade_file(ALL[options.exercise], [path], names, options.seed, LIMIT)
    print(result.printed)
    if options.json:
        _write(parser, Path(options.json), result.grade)
    return result.status


def _add_exercise(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("exercise", choices=ALL, metavar="EXERCISE", help=", ".join(ALL))
    parser.add_argument("--seed", type=int, default=1, help="with another seed clients send other values (default: 1)")


def _check_options(parser: argparse.ArgumentParser, file: str | None, seed: int) -> None:
    if file and not os.path.isdir(os.path.dirname(os.path.abspath(file))):
        parser.error(f"there is no folder for {file!r}")
    if file and os.path.isdir(file):
        parser.error(f"{file!r} is a folder: name a file")
    if not 0 <= seed < 2**64:
        parser.error(f"--seed must be a whole number from 0 to 2**64-1, not {seed}")


def _split(solution: str) -> tuple[str, str]:
    """The file, and the names of classes if ``solution`` is ``solution.py:Name``."""
    named = re.fullmatch(r"(.+):(\w+(?:,\w+)*)", solution)
    return (named[1], named[2]) if named and not os.path.exists(solution) else (solution, "")


def _write(parser: argparse.ArgumentParser, path: Path, data: object) -> None:
    try:
        path.write_text(json.dumps(data, indent=1, ensure_ascii=False) + "\n", encoding="utf-8")
    except OSError as error:
        parser.error(f"{path} cannot be written ({error.strerror}): close it in other programs, or name another file")


# -- a whole class


def _class(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(
        prog=f"{PROGRAM} class",
        description="Grade all submissions in a folder or zip archive, as Moodle and Canvas hand them out.",
    )
    _add_exercise(parser)
    parser.add_argument("submissions", help="the folder or zip archive")
    parser.add_argument("--csv", metavar="FILE", default="grades.csv", help="the table (default: grades.csv)")
    parser.add_argument("--points", type=float, default=10.0, help="for a solution without mistakes (default: 10)")
    options = parser.parse_args(arguments)
    source = Path(options.submissions)
    if not source.is_dir() and not zipfile.is_zipfile(source):
        parser.error(f"{str(source)!r} is {'no zip archive' if source.exists() else 'no folder or zip archive'}")
    _check_options(parser, options.csv, options.seed)
    temporary = with_long_paths(Path(tempfile.gettempdir()))
    with tempfile.TemporaryDirectory(dir=temporary, ignore_cleanup_errors=True) as folder:
        found = submissions.find(source, Path(folder), options.exercise)
        if not found:
            parser.error(f"there are no files in {str(source)!r}")
        results = submissions.grade_all(ALL[options.exercise], found, options.seed)
    table = submissions.save_table(Path(options.csv), found, results, options.points)
    without = sum(result.grade["score"] is None for result in results)
    print(f"{table}: {len(found)} submissions{f', {without} of them without a grade' if without else ''}")
    return 0


# -- notebooks


def _new(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(
        prog=f"{PROGRAM} new", description="Write a notebook with the task of an exercise."
    )
    parser.add_argument("exercise", choices=ALL, metavar="EXERCISE", help=", ".join(ALL))
    parser.add_argument("file", nargs="?", help="where to write it (default: EXERCISE.ipynb)")
    options = parser.parse_args(arguments)
    path = Path(options.file or f"{options.exercise}.ipynb")
    if path.exists():
        parser.error(f"{path} exists already: move it, or name another file: new {options.exercise} FILE")
    _write(parser, path, notebook(ALL[options.exercise]))
    print(f"{path} is written. Open it with: jupyter lab {path}")
    return 0


def notebook(exercise: Exercise) -> dict[str, Any]:
    """A notebook with the task, the code to complete, and the check."""
    classes = ", ".join(exercise.takes) if len(exercise.takes) > 1 else "Mine"
    cells = [
        ("markdown", "task", exercise.task),
        ("code", "solution", f"from groupkit import Node, exercises\n\n\n{exercise.begin}"),
        ("code", "check", f"result = exercises.{exercise.name}.check({classes})\nresult"),
        (
            "markdown",
            "look",
            "`result.parts[0].plot()` draws the run of the first part.",
        ),
    ]
    code: dict[str, Any] = {"execution_count": None, "outputs": []}
    return {
        "cells": [
            {"cell_type": kind, "id": name, "metadata": {}, "source": text, **(code if kind == "code" else {})}
            for kind, name, text in cells
        ],
        "metadata": {"kernelspec": {"display_name": "Python 3 (ipykernel)", "language": "python", "name": "python3"}},
        "nbformat": 4,
        "nbformat_minor": 5,
    }


if __name__ == "__main__":
    sys.exit(main())
