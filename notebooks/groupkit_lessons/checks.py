"""Turns the errors in a student's answer into feedback, and shows verdicts.

A *judge* is a function that tries an answer, and returns a *verdict*: a text that starts with "Right", "Not yet" or
"Not written yet".

After Shift+Enter, JupyterLab may show only the end of a tall output. The verdict must therefore be the last output of
its cell. A check passes it to ``show_verdict``, or to ``with_verdict`` if the check returns a report.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Final

from groupkit import ApplyFailed
from groupkit_lessons.base import display, show_figures

if TYPE_CHECKING:
    from groupkit import Exploration, Node
    from groupkit.exercises import Exercise, Grade


MAX_VISIBLE_LINES: Final = 3  # The first line of a longer verdict may be off the screen.
SEE_TABLE: Final = "Not yet: the table above shows what went wrong"


def show_verdict(verdict: str, *reports: object) -> None:
    """Shows the cell's figures, the reports and then the verdict.

    A report is an object that Jupyter can display, a dict that is keyed by MIME type, or None for no report. After a
    long verdict, a last line repeats whether the answer is right.
    """
    show_figures()
    for report in reports:
        if report is not None:
            display(report, raw=isinstance(report, dict))
    print(verdict)
    if len(verdict.splitlines()) > MAX_VISIBLE_LINES:
        print("Right (see above)" if is_right(verdict) else "Not yet (see above)")


def with_verdict[Report: ("Grade", "Exploration")](
    verdict: str, report: Report, details: object = None, plot: Callable[[], object] | None = None
) -> Report:
    """Returns the report, which from now on is followed by any details and the verdict whenever Jupyter displays it.

    Jupyter displays a cell's value after everything that the cell has printed, so a check that returns its report
    cannot print the verdict itself. ``details`` is a second report, in a form that ``show_verdict`` accepts. ``plot``
    is called after the report has been displayed, and can draw a figure.
    """

    def show() -> None:
        show_figures()
        display({"text/plain": repr(report), "text/html": report._repr_html_()}, raw=True)
        if plot is not None:
            plot()
        show_verdict(verdict, details)

    vars(report)["_ipython_display_"] = show  # A Grade is frozen.
    return report


def not_yet(error: BaseException) -> str:
    """Returns the verdict for an answer that has raised an exception."""
    if isinstance(error, ApplyFailed) and error.commands and error.__cause__ is not None:
        # Its own text says how to repair the cluster, but the student has no access to that of a check.
        return f"{not_yet(error.__cause__)}\nYour state machine raised this when it applied {error.commands[0]!r}."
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


def own_or_solution[Answer](own: Answer, solution: Answer, passes: bool) -> Answer:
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
        show_verdict(not_yet(error))
        return None
