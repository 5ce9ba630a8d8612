"""Tests the caption of *Step* and the arrow keys in JupyterLab. The split vote is read from docs/lectures.md."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.browser.notebook import WAIT_SECONDS

MANUAL = Path(__file__).parents[2] / "docs" / "lectures.md"
PATIENCE = WAIT_SECONDS * 1000


@pytest.mark.browser
def test_arrow_keys_move_by_one_step_on_every_tab_and_the_caption_stays_below_the_ring(notebook):
    cell = re.search(r"A split vote.*?```python\n(.*?)```", MANUAL.read_text(encoding="utf-8"), re.DOTALL)[1]
    nb = notebook([f"from groupkit import *\nfrom groupkit_widgets import Dashboard\n{cell}"], shared=True)
    nb.run_cell(0)
    caption, button, keyboard = nb.locator(".gk-change"), nb.locator("[data-do=step]"), nb.page.keyboard

    for peer in "dbce":
        button.click()
        expect(caption).to_contain_text(f"{peer} starts an election in term 2", timeout=PATIENCE)
    ring, position = nb.locator(".gk-ring").bounding_box(), button.bounding_box()
    assert caption.bounding_box()["y"] >= ring["y"] + ring["height"]

    for tab in ("logs", "state", "spacetime", "feed", "timeline"):
        nb.locator(f"[data-panel={tab}]").click()
        for key, peer, candidates in (("ArrowLeft", "c", 3), ("ArrowRight", "e", 4)):
            keyboard.press(key)
            expect(caption).to_contain_text(f"{peer} starts an election", timeout=PATIENCE)
            expect(nb.locator("[data-peer][data-role=candidate]")).to_have_count(candidates, timeout=PATIENCE)

    keyboard.press("ArrowLeft")
    expect(caption).to_contain_text("c starts an election", timeout=PATIENCE)
    assert button.bounding_box() == position
    button.click()
    expect(caption).to_contain_text("e starts an election", timeout=PATIENCE)

    nb.locator("[data-panel=logs]").press("ArrowRight")
    expect(nb.locator("[data-panel=state]")).to_be_focused(timeout=PATIENCE)
