"""``Result``: the grade of a file, or why it has none."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Literal, NamedTuple

from groupkit.exercises.exercise import Exercise
from groupkit.exercises.grade import Grade

FAILED, NOT_GRADED = 1, 2
Found = Literal["solution", "template", "unclear", "unreadable", "nothing"]


class Result(NamedTuple):
    """``status``: the exit status. ``printed``: for a person. ``grade``: as JSON. ``found``: what the file has.
    ``imports``: the student's other modules that it uses."""

    status: int
    printed: str
    grade: dict[str, Any]
    found: Found
    imports: Sequence[str] = ()


def as_result(grade: Grade, file: str, notes: Sequence[str] = (), found: Found = "solution") -> Result:
    """The result that belongs to a grade."""
    parts = [{"name": part.name, "passed": part.passed, "text": part.text} for part in grade.parts]
    data = {"exercise": grade.exercise, "passed": bool(grade), "score": grade.score, "parts": parts}
    missed = [f"Not reached: {one}" for part in grade.parts for one in part.missed]
    data.update(file=file, classes=list(grade.classes), notes=[*missed, *notes])
    if grade.taken:
        data["taken"] = list(grade.taken)
    return Result(0 if grade else FAILED, "\n".join([str(grade), f"File: {file}", *notes]), data, found)


def ungraded(exercise: Exercise, why: str, file: str = "", found: Found = "unclear") -> Result:
    """The result of a file that cannot be graded: no points, which are not 0 points."""
    data: dict[str, Any] = {"exercise": exercise.name, "passed": False, "score": None, "parts": [], "error": why}
    data.update(file=file, classes=[], notes=[])
    return Result(NOT_GRADED, f"Not graded: {why}{'' if why.endswith(('.', '?')) else '.'}", data, found)
