"""Tests a bad command that is part of a long batch, or that is submitted by a task in a ``TaskGroup``."""

import logging

import pytest

from groupkit import ApplyFailed
from groupkit.cluster import machine_errors
from groupkit.cluster.notebook.mistakes import explain_mistakes
from groupkit.raft.log import MAX_ENTRIES_PER_MESSAGE
from tests.simulated_notebook import simulated_notebook

# With this seed, a leads. A bad command stops a and then c, so b never learns that it was committed.
SETUP = """
from groupkit import StateMachine

class Prices(StateMachine):
    def apply(self, command, ctx):
        return {"tea": 3}[command]

cluster = Cluster(3, machine=Prices, seed=0, pace=20)
await cluster["b"].group.execute("tea")
"""
IN_TASK_GROUP = """
async def order():
    await cluster["a"].group.execute("cake")

async with asyncio.TaskGroup() as tasks:
    tasks.create_task(order())
"""


@pytest.fixture
def notebook(monkeypatch):
    monkeypatch.setattr(logging.getLogger("groupkit"), "hasHandlers", lambda: False)
    monkeypatch.setattr(machine_errors.oversights, "check_last", lambda check: None)
    monkeypatch.setattr("tests.simulated_notebook.MAX_CELL_SECONDS", 10)
    with simulated_notebook() as notebook:
        explain_mistakes(notebook.shell)
        notebook.run(SETUP)
        yield notebook


def test_stranded_batch_fails_even_if_its_first_commands_are_known_to_be_committed(notebook):
    before = notebook.peek("cluster['b'].group.committed()")
    with pytest.raises(ApplyFailed, match="cake"):
        notebook.run(f"await cluster['b'].group.execute_many(['tea'] * {2 * MAX_ENTRIES_PER_MESSAGE} + ['cake'])")
    assert notebook.peek("cluster['b'].alive") and notebook.peek("cluster['b'].group.committed()") > before


def test_error_inside_an_exception_group_gets_the_note_that_offers_a_reload(notebook):
    for _ in range(2):  # Only the first cell would also get a note when the peer stops.
        with pytest.raises(ExceptionGroup):
            notebook.run(IN_TASK_GROUP)
        assert sum("`cluster.reload()`" in note.texts[-1] for note in notebook.notes) == 1
