"""Turns an exception into the text of a mistake, with the line of the student's code that raised it."""

from __future__ import annotations

import os
import re
import traceback
from collections.abc import Sequence
from typing import Final

from groupkit.cluster.apps import AppFailed
from groupkit.cluster.errors import CommandError, NodeFailed, SafetyViolated
from groupkit.exercises.trial import Mistake

PACKAGE_FOLDER: Final = os.path.dirname(os.path.dirname(__file__))
# The beginnings of the file names of groupkit and of the standard library. All other code counts as the student's.
NOT_OF_STUDENTS: Final = (PACKAGE_FOLDER + os.sep, os.path.dirname(os.__file__) + os.sep, "<frozen ")


def first_mistake(errors: Sequence[BaseException]) -> str:
    """Returns the text of the first exception that shows a mistake of the solution, or "" if none does."""
    return next(filter(None, map(_mistake_text, errors)), "")


def _mistake_text(error: BaseException | None) -> str:
    """Returns the mistake of a solution that this exception shows, or "" if it shows none."""
    match error:
        case ExceptionGroup():
            return first_mistake(error.exceptions)
        case AppFailed():
            return _mistake_text(error.__cause__)
        case SafetyViolated():
            return str(error.violation.text)
        case NodeFailed(__cause__=cause) | Mistake(__cause__=NodeFailed(__cause__=cause)):
            return f"{_with_student_method(str(error), cause)}{line_of(cause)}"
        case Mistake() | AssertionError() | CommandError() | TimeoutError():
            return str(error) or traceback.extract_tb(error.__traceback__)[-1].line or type(error).__name__
    return ""


def _student_frames(error: BaseException | None) -> list[traceback.FrameSummary]:
    frames = [] if error is None else traceback.extract_tb(error.__traceback__)
    return [frame for frame in frames if not frame.filename.startswith(NOT_OF_STUDENTS)]


def line_of(error: BaseException | None, with_file: bool = False) -> str:
    """Returns where in the student's code an exception was raised, as " (line 7)", or "" if it was not raised there."""
    frames = _student_frames(error)
    if not frames:
        return ""
    innermost = frames[-1]
    if cell := re.search(r"cell \d+$", innermost.filename):  # of a notebook that is graded as a file
        place = cell[0]
    else:
        place = os.path.basename(innermost.filename) if with_file else ""
    return f" ({place}, line {innermost.lineno})" if place else f" (line {innermost.lineno})"


def _with_student_method(text: str, error: BaseException | None) -> str:
    """Returns the text of a ``NodeFailed`` with the student's outermost function in place of the handler's name.

    The handler may be inherited from groupkit. If it has called the student's ``grants_vote``, which raised ``error``,
    then "MyVote.<handler> raised ..." becomes "MyVote.grants_vote raised ...".
    """
    frames = _student_frames(error)
    return re.sub(r"\.\w+ raised ", f".{frames[0].name} raised ", text, count=1) if frames else text
