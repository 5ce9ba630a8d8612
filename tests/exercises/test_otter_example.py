"""Runs the Otter test file from the docstring of ``Grade.points``, with a stub in place of Otter."""

from __future__ import annotations

import sys
from textwrap import dedent
from types import ModuleType

import pytest

from groupkit import exercises
from tests.exercises.mistakes import IgnoresTheLog


@pytest.mark.slow
@pytest.mark.usefixtures("brief_grading")
def test_otter_example_awards_the_same_points_as_grade_points(monkeypatch) -> None:
    """Otter collects the functions that ``test_case`` decorates, and awards the points of those that do not raise."""
    cases = []
    otter = ModuleType("otter.test_files")
    otter.test_case = lambda points: lambda function: cases.append((points, function))
    monkeypatch.setitem(sys.modules, "otter", ModuleType("otter"))
    monkeypatch.setitem(sys.modules, "otter.test_files", otter)
    exec(dedent(exercises.Grade.points.__doc__.partition("its own points:")[2]), {})
    points = 0.0
    for worth, case in cases:
        try:
            case(IgnoresTheLog)
            points += worth
        except AssertionError as error:
            assert "Leader Completeness" in str(error)
    assert points == 5 == exercises.vote.check(IgnoresTheLog).points(10)

    class NeedsAModule(exercises.vote.Start):
        def grants_vote(self, **arguments):
            return __import__("only_at_home").grants(self, **arguments)

    for _, case in cases:
        with pytest.raises(exercises.NotGraded, match="only_at_home"):
            case(NeedsAModule)
