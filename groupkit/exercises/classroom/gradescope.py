"""Converts the grade of one file to the ``results.json`` of a Gradescope autograder.

The format is specified at https://gradescope-autograders.readthedocs.io/en/latest/specs/.
"""

from __future__ import annotations

from itertools import accumulate, pairwise
from typing import Any, Final

from groupkit.exercises.classroom.tables import points_of
from groupkit.exercises.grading.results import FileResult

# Reports quote the student's code and errors, so Gradescope must not interpret them as HTML or Markdown.
FORMATS: Final = {"output_format": "text", "test_output_format": "text", "test_name_format": "text"}
PLACEHOLDER: Final = "Gradescope requires a score, so it shows 0. This is not a mark: resubmit, or ask your lecturer."
VISIBILITIES: Final = ("visible", "hidden", "after_due_date", "after_published")


def gradescope_results(result: FileResult, points: float, visibility: str = "visible") -> dict[str, Any]:
    """Returns the results, with one test for each part. If the file was not graded, its parts have no tests."""
    if result.grade["score"] is None:
        score, output, tests = 0.0, f"{result.printed}\n{PLACEHOLDER}", []
    else:  # This score overrides the sum of the tests, whose scores are rounded differently.
        score, output, tests = float(points_of(result, points)), result.summary, _tests(result, points)

    # ``visibility`` is specified only for tests, so an output that may reveal a result becomes a test too.
    if visibility != "visible" and result.content not in ("nothing", "unreadable"):
        tests.append({"name": "summary", "output": output})
        output = f"Your submission was received. {_hidden_outcome(result)}"
    return {"score": score, "output": output, "visibility": visibility, **FORMATS, "tests": tests}


def _hidden_outcome(result: FileResult) -> str:
    if result.grade["score"] is None:
        return "Not graded: if it contains several solutions, submit only one. Otherwise, ask your lecturer."
    return f"Your lecturer decides when you see the results for {result.grade['file']}."


def _tests(result: FileResult, points: float) -> list[dict[str, Any]]:
    """Returns a test for each part. Their running total is rounded, so that the maximums add up to ``points``."""
    parts = result.grade["parts"]
    weights = list(accumulate([part.get("weight", 1) for part in parts], initial=0))
    totals = [round(points * weight / weights[-1], 4) for weight in weights]
    tests = []
    for part, report, (before, after) in zip(parts, result.part_reports, pairwise(totals), strict=True):
        max_score = round(after - before, 4)
        score, status = (max_score, "passed") if part["passed"] else (0, "failed")
        tests.append({"name": part["name"], "score": score, "max_score": max_score, "status": status, "output": report})
    return tests
