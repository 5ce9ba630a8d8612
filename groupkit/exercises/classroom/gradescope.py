"""Converts the grade of one file to the ``results.json`` of a Gradescope autograder.

The format is specified at https://gradescope-autograders.readthedocs.io/en/latest/specs/.
"""

from __future__ import annotations

from typing import Any, Final

from groupkit.exercises.classroom.tables import points_of
from groupkit.exercises.grading.results import FileResult

# Reports quote the student's code and errors, so Gradescope must not interpret them as HTML or Markdown.
FORMATS: Final = {"output_format": "text", "test_output_format": "text", "test_name_format": "text"}
PLACEHOLDER: Final = "Gradescope requires a score, so it shows 0. This is not a mark: resubmit, or ask your lecturer."


def gradescope_results(result: FileResult, points: float) -> dict[str, Any]:
    """Returns the results, with one test for each part. If the file was not graded, there are no tests."""
    if result.grade["score"] is None:
        return {"score": 0, "output": f"{result.printed}\n{PLACEHOLDER}", **FORMATS, "tests": []}
    parts = result.grade["parts"]
    total_weight = sum(part.get("weight", 1) for part in parts)
    tests = []
    for part, report in zip(parts, result.part_reports, strict=True):
        max_score = round(points * part.get("weight", 1) / total_weight, 4)
        score, status = (max_score, "passed") if part["passed"] else (0, "failed")
        tests.append({"name": part["name"], "score": score, "max_score": max_score, "status": status, "output": report})
    # This score overrides the sum of the tests, whose scores are rounded.
    return {"score": float(points_of(result, points)), "output": result.summary, **FORMATS, "tests": tests}
