"""Grades all submissions of a class, and decides which of each student's files counts."""

from __future__ import annotations

import os
import re
import sys
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from fnmatch import fnmatchcase
from itertools import permutations
from pathlib import Path
from threading import Event
from typing import Final, NamedTuple

from groupkit.exercises.classroom.submissions import Submission
from groupkit.exercises.exercise import Exercise
from groupkit.exercises.grading.catalogue import Entry
from groupkit.exercises.grading.file_formats import Unreadable, read
from groupkit.exercises.grading.file_grading import LIMIT, grade_file
from groupkit.exercises.grading.results import FileResult, ungraded
from groupkit.experiments.cpu_limits import cores
from groupkit.internal.console import show

# Seconds of wall-clock time per file. On POSIX, processor time is limited separately, so this limit can be generous
# enough that a busy computer does not cost students points.
LIMIT_IN_CLASS: Final = 600.0 if os.name == "posix" else LIMIT
MAX_FILES: Final = 30  # if a student has more files with classes than this, none of them is run
CODE_SUFFIXES: Final = (".py", ".ipynb")


class GradingOptions(NamedTuple):
    """The grading options from the command line."""

    entry: Entry  # the exercise
    seed: int = 1
    file: str = "*"  # a glob pattern for the names of the files to grade
    names: str = ""  # the names of the classes to grade, separated by commas
    workers: int | None = None  # how many submissions to grade at a time, or None for one per core
    advice: str = ""  # what to do about several solutions, if --file is not available


class Mark(NamedTuple):
    """One student's result, and what happened to each of the student's files."""

    result: FileResult
    files: dict[str, str]  # file name -> its *fate*: "graded", or the reason why it does not count


def grade_all(options: GradingOptions, submissions: list[Submission]) -> list[Mark]:
    """Grades all submissions in parallel. Prints a progress line as each one finishes."""
    pool, ended = ThreadPoolExecutor(options.workers or cores()), Event()
    try:
        teams: dict[object, list[Submission]] = {}  # The members of a team share their files, which are graded once.
        for one in submissions:
            teams.setdefault(_files_key(one), []).append(one)
        marks = {key: pool.submit(grade_student, options, team[0], ended) for key, team in teams.items()}
        names = {marks[key]: ", ".join([one.student for one in team]) for key, team in teams.items()}
        for count, done in enumerate(as_completed(names), 1):
            text = done.result().result.printed.splitlines()[0]
            show(f"[{count}/{len(names)}] {names[done]}: {text}", sys.stderr)
    finally:
        # After Ctrl-C or sys.exit, stop any grading that is still in progress. Otherwise, ``shutdown`` could wait for a
        # student's endless loop.
        ended.set()
        pool.shutdown(cancel_futures=True)
    return [marks[_files_key(one)].result() for one in submissions]


def _files_key(submission: Submission) -> object:
    """Returns a key that is equal for the submissions that consist of the very same files."""
    return tuple(submission.files.values()) or (submission.student, submission.id)


def grade_student(options: GradingOptions, submission: Submission, ended: Event | None = None) -> Mark:
    """Grades each of a student's files that may contain a solution, and returns the result that counts."""
    exercise, files = options.entry.exercise, submission.files
    results = {}
    for name in files:
        if result := _without_running(options, name, files[name], submission.other_names.get(name, ())):
            results[name] = result
    to_run = [name for name in files if name not in results]
    for name in to_run:
        if len(to_run) > MAX_FILES:
            advice = options.advice.lower() or "choose one with --file"
            results[name] = ungraded(exercise, f"{len(to_run)} files define classes, which is too many: {advice}")
        else:
            path = str(files[name])
            results[name] = grade_file(options.entry, path, options.names, options.seed, LIMIT_IN_CLASS, name, ended)
    fates = {name: result.grade.get("error") or f"not counted: {_summary(result)}" for name, result in results.items()}
    # A solution may be spread over files. If main.py imports base.py, then base.py is not a second solution.
    for importer, name in permutations(to_run[:MAX_FILES], 2):
        if importer in results and name in results and _builds_on(results[importer], results[name], files[name]):
            del results[name]
            fates[name] = f"imported by {importer}"
    if not results:  # ``aside`` holds the reasons why files were excluded earlier, such as "an earlier attempt"
        reasons = ", ".join(sorted(set(submission.aside.values()))) or "the folder is empty"
        return Mark(ungraded(exercise, f"there is no file to grade ({reasons})", content="nothing"), submission.aside)
    # If results are equally good, the first one counts. Sort them so that vote.py is preferred to vote.txt.
    code_first = sorted(results.values(), key=lambda result: not _is_code(result))
    counted = _result_that_counts(exercise, code_first, options.advice)
    if counted.grade["score"] is not None:
        fates[counted.grade["file"]] = "graded"
    return Mark(counted, submission.aside | fates)


def _without_running(
    options: GradingOptions, name: str, path: Path, other_names: Sequence[str] = ()
) -> FileResult | None:
    """Returns the result for a file that can be ruled out without running it, or None if it has to be run."""
    exercise, exercise_file = options.entry.exercise, options.entry.file
    if not any(fnmatchcase(one.lower(), options.file.lower()) for one in (path.name, *other_names)):
        return ungraded(exercise, f"{name} does not match --file {options.file}", name, "nothing")
    try:
        text = "\n".join([block.text for block in read(path, name)])
    except Unreadable as error:
        is_empty = path.stat().st_size <= 4  # at most a byte order mark or a line break
        return ungraded(exercise, str(error), name, "nothing" if is_empty else "unreadable")
    if exercise_file and _is_copy(path, text, exercise_file):
        return ungraded(exercise, f"{name} is a copy of the exercise", name, "nothing")
    if not re.search(r"class\s+\w+\s*\(", text):
        return ungraded(exercise, f"{name} defines no class that inherits from Node", name, "nothing")
    return None


def _is_copy(path: Path, text: str, exercise_file: Path) -> bool:
    """Whether this is a copy of the lecturer's exercise file to which the student has not added a class."""
    if path.name != exercise_file.name or "Exercise(" not in text:
        return False
    return _class_counts(path) <= _class_counts(exercise_file)


def _class_counts(path: Path) -> Counter[str]:
    """Counts how many times each class name is defined in a file's text."""
    return Counter([name for block in read(path) for name in re.findall(r"class\s+(\w+)\s*\(", block.text)])


def _builds_on(importer: FileResult, module: FileResult, path: Path) -> bool:
    """Whether ``importer`` is a solution that imports the file at ``path``, and scores at least as well as that file.

    The second condition prevents an experiment that imports the real solution from being graded instead of it.
    """
    if importer.content != "solution" or path.name not in importer.imports:
        return False
    return bool((module.grade["score"] or 0) <= importer.grade["score"])


def _result_that_counts(exercise: Exercise, results: list[FileResult], advice: str) -> FileResult:
    """Chooses the result that counts for a student, or withholds the grade if the files are ambiguous.

    The files are ambiguous if their solutions have different scores, or if a solution without full marks is accompanied
    by a code file whose ``content`` is "unclear" or "unreadable". See ``Content`` in ``grading/results.py`` for these
    values.
    """
    solutions = [result for result in results if result.content == "solution"]
    if len({result.grade["score"] for result in solutions}) > 1:
        listing = "; ".join([f"{result.grade['file']}: {_summary(result)}" for result in solutions])
        return ungraded(exercise, f"several files contain a solution ({listing}). {advice or 'Choose one with --file'}")
    if not solutions:  # an unreadable file takes priority over an untouched template, as it may contain the work
        order = "unclear", "other class", "unreadable", "template", "nothing"
        return min(results, key=lambda result: order.index(result.content))
    first = solutions[0]
    doubts = [result for result in results if result.content in ("unclear", "unreadable") and _is_code(result)]
    if doubts and not first.grade["passed"]:  # the ungraded file may contain a better solution
        why = f"{first.grade['file']}: {_summary(first)}, but {doubts[0].grade['error']}"
        return ungraded(exercise, f"{why}. {advice or 'Choose one file with --file'}")
    return first


def _is_code(result: FileResult) -> bool:
    return str(result.grade["file"]).lower().endswith(CODE_SUFFIXES)


def _summary(result: FileResult) -> str:
    outcome = "is not written yet" if result.content == "template" else f"would get {result.grade['score']:.0%}"
    return f"{', '.join(result.grade['classes'])} {outcome}"
