"""The stepper in JupyterLab."""

import pytest

SETUP = """
import asyncio
from groupkit import Rules
from groupkit_widgets import Stepper
rules = Rules().without("pre_vote", "check_quorum", "one_vote_a_term")
stepper = Stepper(rules=rules, timers=2, losses=1, requests={"a": "<b>x</b>"})
stepper
"""
AWAITS = "while not stepper.violation:\n    await asyncio.sleep(0.05)\nlen(stepper.steps)"


@pytest.mark.browser
def test_a_puzzle_is_solved_with_clicks_and_keys_while_a_cell_awaits(notebook):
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
    assert nb.text(".gk-row [data-changed]") == "vote a"
    assert "a sends to b, c: vote request" in nb.text(".gk-effects")
    nb.click("lose")
    at(2)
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
    nb.wait_done()
    assert nb.outputs()[1] == "6"
    press("c")
    exec(nb.locator(".gk-says textarea").input_value(), {})
    press("u")
    nb.page.wait_for_selector("[data-gk-still] img[alt='Raft after 5 steps']", state="attached")
