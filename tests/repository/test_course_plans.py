"""Checks that the course plans on the page for teachers are consistent with its list of lessons."""

import re

import pytest

from tests.repository import tree

pytestmark = pytest.mark.habit

LIST, PLANS, *_ = (tree.ROOT / "notebooks" / "README.md").read_text(encoding="utf-8").split("\n## ")
LESSON = re.compile(r"\b[01]\d\b")


def test_every_lesson_is_in_a_course_plan_and_follows_its_prerequisites():
    rows = re.findall(r"^\| (\d\d) \|.*?\|(.*?)\|", LIST, re.MULTILINE)
    needs = {lesson: set(LESSON.findall(text)) for lesson, text in rows}
    plans = [LESSON.findall(block) for block in PLANS.split("\n\n") if block.startswith("|")]
    assert {lesson for plan in plans for lesson in plan} == {
        path.name[:2] for path in tree.ROOT.glob("notebooks/*.ipynb")
    }
    for plan in plans:
        for place, lesson in enumerate(plan):
            assert needs[lesson] <= set(plan[:place]), f"{lesson} in {plan}"
