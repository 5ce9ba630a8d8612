"""``FileResult``: the grade of a submitted file, or the reason why it has none."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Literal, NamedTuple

from groupkit.exercises.exercise import Exercise
from groupkit.exercises.grade import Grade

FAILED, NOT_GRADED = 1, 2  # exit statuses
Content = Literal[
    "solution",  # an attempt that was graded
    "other class",  # an attempt, but not under the class name that the lecturer specified
    "template",  # starter code that the student has not completed
    "unclear",  # possibly a solution, but it cannot be graded
    "unreadable",  # something that cannot be read as code
    "nothing",  # no class for this exercise
]


class FileResult(NamedTuple):
    """The outcome of grading one file. It contains only plain data, because it is sent between processes as JSON."""

    status: int  # the exit status of the command
    printed: str  # the grade as text
    grade: dict[str, Any]  # the grade as JSON. Its "score" is None if the file was not graded
    content: Content  # what the file contains
    imports: Sequence[str] = ()  # the student's other files that it imports
    summary: str = ""  # ``printed`` without the parts
    part_reports: Sequence[str] = ()  # the text of each part


def as_result(grade: Grade, file: str, notes: Sequence[str] = (), content: Content = "solution") -> FileResult:
    """Returns the ``FileResult`` for a file that received this grade."""
    grade = grade._without_inputs()
    parts = [{"name": part.name, "passed": part.passed, "text": part.text} for part in grade.parts]
    if grade._is_weighted:
        parts = [{**facts, "weight": part._weight} for facts, part in zip(parts, grade.parts)]
    data = {"exercise": grade.exercise, "passed": bool(grade), "score": grade.score, "parts": parts}
    missed = [f"Not reached: {situation}" for part in grade.parts for situation in part.missed]
    warned = [f"Warning: {text}" for text in grade.warnings]
    data.update(file=file, classes=list(grade.classes), notes=[*missed, *warned, *notes])
    if grade.taken:
        data["taken"] = list(grade.taken)
    footer = [f"File: {file}", *notes]
    printed, summary = "\n".join([str(grade), *footer]), "\n".join([grade._headline, *grade._notes, *footer])
    return FileResult(0 if grade else FAILED, printed, data, content, (), summary, [str(part) for part in grade.parts])


def ungraded(exercise: Exercise, why: str, file: str = "", content: Content = "unclear") -> FileResult:
    """Returns the ``FileResult`` for a file that cannot be graded. Its score is None rather than 0."""
    data: dict[str, Any] = {"exercise": exercise.name, "passed": False, "score": None, "parts": [], "error": why}
    data.update(file=file, classes=[], notes=[])
    return FileResult(NOT_GRADED, f"Not graded: {why}{'' if why.endswith(('.', '?')) else '.'}", data, content)
