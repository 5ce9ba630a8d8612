"""Tests grades, cluster tables and collapsed answers in pages that imitate the styles of other front ends."""

import re

import pytest

from groupkit import Cluster, Rules, run
from groupkit.exercises.grade import Grade, Part
from tests.browser.widget_pages import THEMES, UNREADABLE
from tests.repository.notebook_files import LESSONS, read

pytestmark = pytest.mark.browser

MARIMO = "table { border-collapse: collapse } td { padding: 0 }"
NBCLASSIC = "summary { display: block }"
GAP = """([left, right]) => {
  const textOf = (cell) => {
    const range = new Range();
    range.selectNodeContents(cell);
    return range.getBoundingClientRect();
  };
  return textOf(right).left - textOf(left).right;
}"""


async def broken_cluster():
    cluster = Cluster(3, rules=Rules(one_vote_a_term=False))
    return cluster._repr_html_()


def test_failure_notices_are_readable_in_each_theme_and_grade_columns_are_spaced_apart(page):
    grade = Grade("vote", (Part("one vote", False, "b voted twice"), Part("logs", True, "")))
    for name, css in THEMES.items():
        page.set_content(f"<!DOCTYPE html><style>{css} {MARIMO}</style>{grade._repr_html_()}<div>{run(broken_cluster)}")
        assert page.get_by_text("✗ failed").is_visible() and page.get_by_text("rules off").is_visible()
        assert page.evaluate(UNREADABLE) == [], name
    assert page.locator("td").evaluate_all(GAP) >= 8


def test_collapsed_lesson_answers_show_a_disclosure_triangle_in_nbclassic(page):
    texts = "".join(cell.source for path in LESSONS for cell in read(path).cells)
    summaries = re.findall("<summary.*?</summary>", texts)
    page.set_content(f"<style>{NBCLASSIC}</style>" + "".join(f"<details>{one}</details>" for one in summaries))
    displays = page.locator("summary").evaluate_all("all => all.map((one) => getComputedStyle(one).display)")
    assert set(displays) == {"list-item"}
