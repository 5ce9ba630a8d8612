"""Stands in for the kernel when a lesson's cells run in the test process."""

import io
from contextlib import contextmanager, redirect_stdout
from unittest.mock import patch

from groupkit_lessons.puzzle import Puzzle
from groupkit_widgets import Predict


@contextmanager
def captured_output():
    """Captures what a cell prints, including the text of each ``reveal`` and the first verdict of each puzzle."""
    with (
        patch.object(Predict, "_display_answer", lambda _, output: print(output["text/plain"])),
        patch.object(Puzzle, "_display", lambda _, attempt: print(attempt.verdict)),
        patch("IPython.display.display", lambda *outputs, **options: None),
        redirect_stdout(io.StringIO()) as printed,
    ):
        yield printed


async def read_for(seconds, clock):
    """Advances the clock as it would advance while a student reads.

    Autopause has no effect outside a kernel, so this function lets the cluster settle instead. Unlike a kernel, it does
    so even after a cell that only reads.
    """
    if clock.paused:
        return
    if clock.autopause:
        await clock.settle()
    elif seconds:
        await clock.advance(seconds)
