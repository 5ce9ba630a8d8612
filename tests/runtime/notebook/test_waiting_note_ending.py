"""Tests the last line of the note below a waiting cell. The expected line follows from how each wait ends.

A list replaces the display, so no kernel is needed. ``test_waiting_note.py`` tests the note in a real kernel.
"""

from types import SimpleNamespace

import pytest

from groupkit import Cluster
from groupkit.runtime.notebook import waiting_note
from groupkit.runtime.notebook.cells import RunningCell
from tests.helpers import virtual


@pytest.mark.parametrize(
    ("timeout", "times_out", "last_line"),
    [
        (0.001, True, "Stopped waiting for leader_elected() of the cluster: no peer leads."),
        (10, False, None),
    ],
)
@virtual
async def test_still_waiting_notice_disappears_only_if_the_await_did_not_time_out(
    timeout, times_out, last_line, monkeypatch
):
    updates = []
    shown = SimpleNamespace(update=updates.append, remove=lambda: updates.append(None))
    monkeypatch.setattr(waiting_note, "ChangingNote", lambda text: shown)
    cluster = Cluster(3, seed=7)
    wait = cluster.when().leader_elected(timeout=timeout)
    note = waiting_note.WaitingNote(cluster._pump, wait, RunningCell(), "no peer leads")

    await cluster.clock.advance(10)
    note.end()

    assert isinstance(wait.exception(), TimeoutError) is times_out
    assert updates == [last_line]
