"""Tests ``calling_cell``, which attributes code to the running cell only if that cell started it.

Tasks can outlive their cell. The test imitates them with contexts, and keeps track of where each one came from.
"""

from contextvars import copy_context
from random import Random

import pytest
from IPython.core.events import EventManager, available_events

from groupkit.runtime.notebook import cells, interrupts


class Shell:
    run_cell_async = None  # groupkit checks that IPython has this name

    def __init__(self):
        self.events = EventManager(self, available_events)


@pytest.mark.parametrize("seed", range(5))
def test_asyncio_task_is_attributed_to_the_notebook_cell_that_started_it_only_until_that_cell_ends(seed, monkeypatch):
    monkeypatch.setattr(interrupts, "in_notebook", lambda: True)
    monkeypatch.setattr(cells, "_running", None)
    shell, random, kernel = Shell(), Random(seed), copy_context()
    cells.follow_cells(shell)
    tasks = [(kernel.copy(), None)]  # each task's context, and the number of the cell that started it
    for number in range(5):
        kernel.run(shell.events.trigger, "pre_run_cell", None)
        tasks.append((kernel.copy(), number))
        tasks += [(context.copy(), cell) for context, cell in random.choices(tasks, k=3)]
        assert cells.running_cell() is not None
        for context, cell in tasks:
            assert context.run(cells.calling_cell) is (cells.running_cell() if cell == number else None)
        kernel.run(shell.events.trigger, "post_run_cell", None)
        assert not any(context.run(cells.calling_cell) for context, _ in tasks)
