"""Tests that a lesson announces each long wait in slow motion. Its cells run on a simulated wall clock."""

import re

import matplotlib.pyplot as plt
import pytest

from tests.notebooks.definitions import cells_of, definitions
from tests.notebooks.lesson_cells import LESSONS, is_a
from tests.notebooks.reading import captured_output
from tests.simulated_notebook import simulated_notebook

LONG_SECONDS = 20
READING_SECONDS = 20
DURATION = re.compile(r"takes (?:about (\d+) seconds|half a minute) in \*?slow motion")
WITH_SLOW_MOTION = [
    number for number, path in enumerate(LESSONS, start=1) if "slow_motion=True" in path.read_text(encoding="utf-8")
]


def is_experiment(cell):
    """Returns whether a code cell may wait for a clock. The checks, and the plots of their results, only compute."""
    return not is_a("check", cell) and not cell.source.startswith("result.") and ".check(" not in cell.source


def longest_waits(number, is_solved):
    """Returns each text of a lesson with the wall seconds of the longest cell between it and the next text."""
    waits = {}
    with simulated_notebook() as notebook, captured_output():
        notebook.shell.user_ns.update(definitions(number), grade=is_solved, display=lambda *outputs: None)
        for cell in cells_of(number):
            if cell.cell_type == "markdown":
                text = cell.source
                waits[text] = 0
            elif is_experiment(cell):
                waits[text] = max(waits[text], notebook.run(cell.source, cell_id=cell.id))
                notebook.read(READING_SECONDS)
    plt.close("all")
    return waits


@pytest.mark.slow
@pytest.mark.parametrize("number, is_solved", [*[(number, False) for number in WITH_SLOW_MOTION], (11, True)])
def test_text_above_a_long_cell_states_roughly_how_long_it_takes(number, is_solved):
    for text, seconds in longest_waits(number, is_solved).items():
        if announced := DURATION.search(text):
            assert seconds == pytest.approx(int(announced[1] or 30), rel=0.3), text
        else:
            assert seconds < LONG_SECONDS, text
