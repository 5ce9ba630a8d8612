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


def first_mistake(errors: Sequence[BaseException]) -> str:
    return next(filter(None, map(_mistake, errors)), "")


def _mistake(error: BaseException | None) -> str:
    """The mistake of a solution that this exception shows; "" if it shows none."""
    match error:
        case ExceptionGroup():
            return first_mistake(error.exceptions)
        case AppFailed():
            return _mistake(error.__cause__)
        case SafetyViolated():
            return str(error.violation.text)
        case NodeFailed(__cause__=cause) | Mistake(__cause__=NodeFailed(__cause__=cause)):
            return f"{_named_by_function(str(error), cause)}{line_of(cause)}"
        case Mistake() | AssertionError() | CommandError() | TimeoutError():
            return str(error) or traceback.extract_tb(error.__traceback__)[-1].line or type(error).__name__
    return ""


OURS: Final = os.path.dirname(os.path.dirname(__file__))
NOT_OF_STUDENTS: Final = (OURS + os.sep, os.path.dirname(os.__file__) + os.sep, "<frozen ")


def _own_frames(error: BaseException | None) -> list[traceback.FrameSummary]:
    frames = [] if error is None else traceback.extract_tb(error.__traceback__)
    return [frame for frame in frames if not frame.filename.startswith(NOT_OF_STUDENTS)]


def line_of(error: BaseException | None, with_file: bool = False) -> str:
    """Where in the student's code an exception was raised."""
    own = _own_frames(error)
    if not own:
        return ""
    cell = re.search(r"cell \d+$", own[-1].filename)  # of a notebook that is graded as a file
    place = cell[0] if cell else os.path.basename(own[-1].filename) if with_file else ""
    return f" ({place}, line {own[-1].lineno})" if place else f" (line {own[-1].lineno})"


def _named_by_function(text: str, error: BaseException | None) -> str:
    """The text of an error with the student's method instead of the method of ``Start`` that called it."""
    own = _own_frames(error)
    return re.sub(r"\.\w+ raised ", f".{own[0].name} raised ", text, count=1) if own else text
