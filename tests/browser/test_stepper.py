"""Tests the ``Stepper`` widget: solving a puzzle in JupyterLab, and the layout of its labels in a plain page."""

from random import Random

import pytest

from groupkit_widgets import Stepper
from tests.browser.widget_pages import RENDER, THEMES, UNREADABLE
from tests.experiments.explore.small_protocols import SHORT
from tests.widgets.stepper.stepper_pages import page_of

SETUP = """
import asyncio
from groupkit import Rules
from groupkit_widgets import Stepper
rules = Rules().without("pre_vote", "check_quorum", "one_vote_a_term")
stepper = Stepper(rules=rules, timers=2, losses=1, requests={"a": "<b>x</b>"})
stepper
"""
AWAITS = "while not stepper.violation:\n    await asyncio.sleep(0.05)\nlen(stepper.steps)"
# The labels of a picture that overlap another one, or are not wholly inside its box.
BAD_LABELS = """(box) => {
  const labels = [...box.querySelectorAll("text")];
  const [outer, ...all] = [box, ...labels].map((one) => one.getBoundingClientRect());
  const meet = (a, b) => a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
  const cut = (a) => a.left < outer.left || a.right > outer.right || a.top < outer.top || a.bottom > outer.bottom + 1;
  return labels.filter((_, at) => cut(all[at]) || all.some((one) => meet(one, all[at]))).map((one) => one.textContent);
}"""


@pytest.mark.browser
def test_stepper_puzzle_can_be_solved_with_clicks_and_keys_while_a_cell_awaits(notebook):
    nb = notebook([SETUP, AWAITS], shared=True)
    nb.run_all(wait=False)
    press = nb.page.keyboard.press

    def at(place):
        nb.page.wait_for_selector(f".gk-side .gk-stepper[data-place='{place}']")

    nb.click("beside the text")
    at(0)
    assert "<b>x</b>" in nb.text(".gk-events")
    nb.click("runs out at a")
    at(1)
    assert not nb.locator(".gk-row [data-changed]").first.is_visible()
    nb.locator("button.gk-role").first.click()
    assert nb.text(".gk-row [data-changed]") == "vote a"
    assert "a sends to b, c: vote request" in nb.text(".gk-effects")
    nb.click("lose")
    at(2)
    press("u")
    at(1)
    press("n")
    at(2)
    assert nb.locator("[aria-expanded=true].gk-role").count() == 1
    press("u")
    at(1)
    press("ArrowDown")
    press("Enter")
    for place in range(2, 6):
        at(place)
        press("h")
        nb.wait_text(".gk-says", f"is {6 - place} step")
        press("h")
        nb.wait_text(".gk-says", "Next")
        press("Enter")
    nb.wait_text(".gk-violation", "both lead in term 1")
    nb.wait_text(".gk-solved", "Solved in 6 moves. The fewest possible: 6")
    nb.wait_done()
    assert nb.outputs()[1] == "6"
    assert nb.locator(".gk-events kbd").first.is_visible()
    press("c")
    exec(nb.locator(".gk-says textarea").input_value(), {})
    press("u")
    nb.page.wait_for_selector("[data-gk-still] img[alt='Raft after 5 steps']", state="attached")
    press("Escape")
    nb.locator(".gk-events kbd").first.wait_for(state="hidden")


@pytest.mark.browser
@pytest.mark.parametrize(("peers", "theme"), [(3, "no colours"), (5, "dark with light variables")])
def test_stepper_labels_are_readable_in_a_narrow_side_panel_and_in_the_static_image(page, peers, theme):
    stepper, random = Stepper(peers=peers, rules=SHORT, timers=8, losses=1, requests={"a": "W" * 60}), Random(3)
    page.set_viewport_size({"width": 1100, "height": 514})
    for steps in (1, 6, 12, 30):
        while len(stepper.steps) < steps:
            stepper.take(random.choices(stepper.choices, [9 if " -> " in one else 1 for one in stepper.choices])[0])
        page.set_content(f"<!DOCTYPE html><style>{THEMES[theme]}</style>{stepper._still()[1]}")
        page.evaluate(RENDER, ["out", stepper.get_state(), [page_of(stepper)("open")]])
        page.evaluate("() => { Object.assign(out, { className: 'gk-side', style: 'top: 0; width: 434px' }); }")
        assert page.evaluate(UNREADABLE) == []
        for box in (".gk-so-far", ".gk-steps"):
            assert page.eval_on_selector(box, BAD_LABELS) == [], (steps, box)
