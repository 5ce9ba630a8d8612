"""Grades all submissions of a class, and decides which file of a student counts."""

from __future__ import annotations

import os
import re
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, as_completed
from fnmatch import fnmatchcase
from itertools import permutations
from pathlib import Path
from typing import Final, NamedTuple

from groupkit.exercises.classroom.submissions import Submission
from groupkit.exercises.exercise import Exercise
from groupkit.exercises.grading.catalogue import Entry
from groupkit.exercises.grading.file_formats import Unreadable, read
from groupkit.exercises.grading.file_grading import LIMIT, grade_file
from groupkit.exercises.grading.results import Result, ungraded
from groupkit.experiments.processes import cores

PATIENT: Final = 600.0 if os.name == "posix" else LIMIT  # seconds for one check. A busy computer must cost no points
MOST_FILES: Final = 30  # with classes, of one student
CODE: Final = (".py", ".ipynb")


class Wanted(NamedTuple):
    """What the lecturer has stated: the exercise, the seed, a pattern for the name of the file, and the classes."""

    entry: Entry
    seed: int = 1
    file: str = "*"
    names: str = ""


class Mark(NamedTuple):
    """The result of one student, and what became of each file."""

    result: Result
    files: dict[str, str]


def grade_all(wanted: Wanted, submissions: list[Submission]) -> list[Mark]:
    """Grade all submissions, as many at a time as there are processors. Prints a line after each of them."""
    pool = ThreadPoolExecutor(cores())
    try:
        students = {pool.submit(grade_student, wanted, one): one.student for one in submissions}
        for count, done in enumerate(as_completed(students), 1):
            text = done.result().result.printed.splitlines()[0]
            print(f"[{count}/{len(students)}] {students[done]}: {text}", file=sys.stderr, flush=True)
    finally:
        pool.shutdown(cancel_futures=True)
    return [done.result() for done in students]


def grade_student(wanted: Wanted, submission: Submission) -> Mark:
    """Grade each file that may have a solution."""
    exercise, files = wanted.entry.exercise, submission.files
    results = {name: found for name, path in files.items() if (found := _without_running(wanted, name, path))}
    code = [name for name in files if name not in results]
    for name in code:
        if len(code) > MOST_FILES:
            results[name] = ungraded(exercise, f"{len(code)} files have classes: name one with --file")
        else:
            results[name] = grade_file(wanted.entry, str(files[name]), wanted.names, wanted.seed, PATIENT, name)
    fates = {name: one.grade.get("error") or f"not counted: {_brief(one)}" for name, one in results.items()}
    for user, name in permutations(code, 2):
        if user in results and name in results and _builds_on(results[user], results[name], files[name]):
            del results[name]
            fates[name] = f"imported by {user}"
    if not results:
        reasons = ", ".join(sorted(set(submission.aside.values()))) or "the folder is empty"
        return Mark(ungraded(exercise, f"there is no file to grade ({reasons})"), submission.aside)
    result = _counting(exercise, sorted(results.values(), key=lambda one: not _is_code(one)))
    if result.grade["score"] is not None:
        fates[result.grade["file"]] = "graded"
    return Mark(result, submission.aside | fates)


def _without_running(wanted: Wanted, name: str, path: Path) -> Result | None:
    """The result of a file that need not be run."""
    exercise, own = wanted.entry.exercise, wanted.entry.file
    if not fnmatchcase(path.name.lower(), wanted.file.lower()):
        return ungraded(exercise, f"{name} does not match --file {wanted.file}", name, "nothing")
    try:
        text = "\n".join([block.text for block in read(path, name)])
    except Unreadable as error:
        return ungraded(exercise, str(error), name, "unreadable" if path.stat().st_size > 4 else "nothing")
    if own and path.name == own.name and "Exercise(" in text and _classes(path) <= _classes(own):
        return ungraded(exercise, f"{name} is a copy of the exercise", name, "nothing")
    if not re.search(r"class\s+\w+\s*\(", text):
        return ungraded(exercise, f"{name} defines no class that inherits from Node", name, "nothing")
    return None


def _classes(path: Path) -> Counter[str]:
    """How often the text of a file defines each class. A student may add a solution to the file of the exercise."""
    return Counter([name for block in read(path) for name in re.findall(r"class\s+(\w+)\s*\(", block.text)])


def _builds_on(user: Result, module: Result, path: Path) -> bool:
    """Whether a solution imports this file. An experiment that imports the solution must not take its place."""
    return (
        user.found == "solution" and path.name in user.imports and (module.grade["score"] or 0) <= user.grade["score"]
    )


def _counting(exercise: Exercise, results: list[Result]) -> Result:
    """The result that counts. There are points only if no other file could give a different mark."""
    solutions = [one for one in results if one.found == "solution"]
    if len({one.grade["score"] for one in solutions}) > 1:
        both = "; ".join([f"{one.grade['file']}: {_brief(one)}" for one in solutions])
        return ungraded(exercise, f"several files have a solution ({both}). Name one with --file")
    if not solutions:  # beside an untouched template, the work may be in a file that cannot be read
        return min(results, key=lambda one: ("unclear", "unreadable", "template", "nothing").index(one.found))
    first = solutions[0]
    doubts = [one for one in results if one.found in ("unclear", "unreadable") and _is_code(one)]
    if doubts and not first.grade["passed"]:
        why = f"{first.grade['file']}: {_brief(first)}, but {doubts[0].grade['error']}. Name one file with --file"
        return ungraded(exercise, why)
    return first


def _is_code(result: Result) -> bool:
    return str(result.grade["file"]).lower().endswith(CODE)


def _brief(result: Result) -> str:
    outcome = "is not written yet" if result.found == "template" else f"would get {result.grade['score']:.0%}"
    return f"{', '.join(result.grade['classes'])} {outcome}"
