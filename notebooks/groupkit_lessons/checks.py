"""Turns the errors in a student's answer into feedback.

A *judge* is a function that tries an answer, and returns a *verdict*: a text that starts with "Right" or "Not yet".
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from groupkit import Node
    from groupkit.exercises import Exercise, Grade

Answer = TypeVar("Answer")


def not_yet(error: Exception) -> str:
    """Returns the verdict for an answer that has raised an exception."""
    return f"Not yet: {type(error).__name__}: {error}"


def verdict_of(judge: Callable[..., str], *answers: object) -> str:
    """Returns the judge's verdict, even if the answer raises an exception."""
    try:
        return judge(*answers)
    except Exception as error:
        return not_yet(error)


async def async_verdict_of(judge: Callable[..., Awaitable[str]], *answers: object) -> str:
    """Like ``verdict_of``, for a judge that must be awaited."""
    try:
        return await judge(*answers)
    except Exception as error:
        return not_yet(error)


def is_right(verdict: str) -> bool:
    """Returns whether a verdict accepts the answer."""
    return verdict.startswith("Right")


def own_or_solution(own: Answer, solution: Answer, passes: bool) -> Answer:
    """Returns the student's function or class if it passes. Otherwise, says so and returns the solution."""
    if passes:
        return own
    print(f"{getattr(own, '__name__', 'Your answer')} does not pass yet, so the solution is used.")
    return solution


def run_exercise(exercise: Exercise, *classes: type[Node]) -> Grade | None:
    """Returns the grade of these classes, or prints why there is none.

    This is not a coroutine, because the grader of a saved notebook skips statements with ``await``.
    """
    try:
        return exercise.check(*classes)
    except Exception as error:
        print(not_yet(error))
        return None
