"""Turns an exception into feedback for the student, including the line of the student's code that raised it."""

from __future__ import annotations

import os
import re
import traceback
from collections.abc import Sequence
from types import CodeType
from typing import Final

from groupkit.check import LinearizabilityResult
from groupkit.check.report import summary
from groupkit.cluster.apps import AppFailed
from groupkit.cluster.errors import CommandError, NodeFailed, SafetyViolated
from groupkit.exercises.trial import Mistake
from groupkit.experiments.explore import Exploration
from groupkit.plain import MAX_TEXT_LENGTH, cut, short_repr

PACKAGE_FOLDER: Final = os.path.dirname(os.path.dirname(__file__))
# Path prefixes of groupkit and the standard library. Code in any other file is considered to be the student's.
NOT_OF_STUDENTS: Final = (PACKAGE_FOLDER + os.sep, os.path.dirname(os.__file__) + os.sep, "<frozen ")


def first_mistake(errors: Sequence[BaseException]) -> str:
    """Returns the feedback for the first exception that indicates a bug in the solution, or "" if none does."""
    return next(filter(None, map(_mistake_text, errors)), "")


def _mistake_text(error: BaseException | None) -> str:
    """Returns the feedback for this exception, or "" if it does not indicate a bug in the solution."""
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


def _student_frames(error: BaseException | None) -> list[tuple[CodeType, int]]:
    """Returns the code and line number of each of the student's frames in the traceback, outermost first.

    ``traceback.extract_tb`` would be too slow: an endless recursion leaves a thousand frames in every small case.
    """
    frames = traceback.walk_tb(None if error is None else error.__traceback__)
    return [(frame.f_code, line) for frame, line in frames if not frame.f_code.co_filename.startswith(NOT_OF_STUDENTS)]


def line_of(error: BaseException | None, with_file: bool = False) -> str:
    """Returns the innermost location of the student's code in the traceback, such as " (line 7)", or "" if none."""
    if not (frames := _student_frames(error)):
        return ""
    code, line = frames[-1]
    return f" ({location(code.co_filename, line, with_file)})"


def location(filename: str, line: int | None, with_file: bool) -> str:
    """Describes a line of the student's code, as in "line 7", "cell 2, line 7" or "util.py, line 7"."""
    if cell := re.search(r"cell \d+$", filename):  # a cell of a submitted notebook
        return f"{cell[0]}, line {line}"
    return f"{os.path.basename(filename)}, line {line}" if with_file else f"line {line}"


def _with_student_method(text: str, error: BaseException | None) -> str:
    """Replaces the handler's name in a ``NodeFailed`` message with the name of the student's outermost function.

    The handler may be inherited from groupkit. For example, if it called the student's ``grants_vote``, which raised
    ``error``, then "MyVote.<handler> raised ..." becomes "MyVote.grants_vote raised ...".
    """
    frames = _student_frames(error)
    return re.sub(r"\.\w+ raised ", f".{frames[0][0].co_name} raised ", text, count=1) if frames else text


def returned_text(result: object) -> str:
    """Describes the false value that a run returned.

    This text is written to the grader's files, so it must not depend on how a report is laid out for display.
    """
    if isinstance(result, LinearizabilityResult):
        return cut(f"<LinearizabilityResult: {summary(result)}>", MAX_TEXT_LENGTH)
    if isinstance(result, Exploration):
        headline = f"{result.verdict}: {result.why} ({result.states:,} states, {result.seconds:.1f} s)"
        steps = [f"  {number}. {step}" for number, step in enumerate(result._masked_steps(), 1)]
        unused = [f"never ran: {', '.join(result.unused)}"] if result.unused and result.verdict != "broken" else []
        return cut("\n".join([headline, *steps, *result.notes, *unused]), MAX_TEXT_LENGTH)
    return short_repr(result)
