"""Tests that the note below a waiting cell gives advice that works in JupyterLite, which cannot interrupt a cell."""

import logging
from unittest.mock import patch

import pytest

from groupkit import GroupTerminated
from groupkit.cluster import machine_errors
from groupkit.runtime.event_loop import pyodide
from groupkit_widgets.dashboard.reload_notice import advice_for, reload_on_click
from tests.simulated_notebook import simulated_notebook

SHOP = """
from groupkit import StateMachine

class Shop(StateMachine):
    def apply(self, command, ctx):
        return {"tea": 1}[command]
"""
START = "cluster = Cluster(3, machine=Shop, seed=0, {}); b = cluster['b'].group; await b.execute('tea')"
BUG = "b.execute('cake'); await cluster.clock.advance(20)"  # It stops a, which leads, and c.


@pytest.fixture
def notebook(monkeypatch):
    """Yields a notebook in which the ``groupkit`` logger has no handler, as in a real one."""
    monkeypatch.setattr(logging.getLogger("groupkit"), "hasHandlers", lambda: False)
    monkeypatch.setattr(machine_errors.oversights, "check_last", lambda check: None)
    with simulated_notebook(is_adapted=False) as notebook:
        monkeypatch.setattr(pyodide, "IN_BROWSER", True)
        notebook.run(SHOP)
        yield notebook


def note_of_endless_wait(notebook, wait):
    with patch("tests.simulated_notebook.MAX_CELL_SECONDS", 30), pytest.raises(TimeoutError, match="hangs"):
        notebook.run(f"await {wait}")
    return notebook.notes[0].texts[0]


@pytest.mark.parametrize(
    ("before", "wait", "advice"),
    [
        ("cluster.clock.pause()", "b.when().leader_changed()", "press Play in a dashboard.\nOr restart the kernel."),
        ("cluster.kill('b')", "b.when().leader_changed()", "press Recover in a dashboard.\nOr restart the kernel."),
        ("cluster.kill('a', 'c')", "b.when().leader_changed()", "Use a dashboard, or restart the kernel.\nCause: "),
        ("pass", "b.when().leader_changed()", "\nJupyterLite cannot interrupt a cell, so restart the kernel instead."),
    ],
)
def test_note_offers_a_restart_of_the_kernel_in_place_of_an_interrupt(notebook, before, wait, advice):
    notebook.run(f"{START.format('')}; {before}")
    assert advice in note_of_endless_wait(notebook, wait)


@pytest.mark.parametrize(
    ("before", "wait"),
    [
        (BUG, "cluster['a'].group.when().leader_elected()"),
        # The task keeps the write waiting. In JupyterLite it always waits, because the tasks cannot be inspected.
        ("task = asyncio.create_task(asyncio.sleep(1000))", "b.execute('cake')"),
    ],
)
def test_reload_cluster_ends_a_cell_that_waits_after_a_bug_as_the_note_says(notebook, before, wait):
    notebook.run(f"{START.format('')}; {before}")
    cluster, notes = notebook.peek("cluster"), []

    def click():
        notes.extend(note.texts[-1] for note in notebook.notes)
        assert advice_for(cluster)["has_button"]
        reload_on_click(cluster)

    notebook.loop.call_later(30, click)
    with pytest.raises(GroupTerminated):
        notebook.run(f"await {wait}")
    assert "press Reload cluster if a dashboard offers it. Otherwise, restart the kernel.\nCause: " in notes[-1]


def test_note_does_not_promise_the_button_to_a_cluster_that_cannot_be_reloaded(notebook):
    notebook.run(f"{START.format('record=False')}; {BUG}")
    note = note_of_endless_wait(notebook, "cluster['a'].group.when().leader_elected()")
    assert not advice_for(notebook.peek("cluster"))["has_button"]
    assert "if a dashboard offers it. Otherwise, restart the kernel" in note and "nterrupt" not in note
