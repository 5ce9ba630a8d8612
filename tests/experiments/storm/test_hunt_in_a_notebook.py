"""Tests the progress bar of ``hunt`` and its response to the stop button, while an event loop is running."""

import asyncio
import signal

import pytest

from groupkit import run
from tests.front_end import front_end

SETUP = """
import asyncio, groupkit.internal.progress
from groupkit import Node, hunt

groupkit.internal.progress.DELAY = 0

class Idle(Node):
    pass

def few_peers(nodes):
    return len(nodes) < 5
"""


def test_interrupt_just_before_a_run_ends_is_not_lost():
    async def short_run():
        signal.raise_signal(signal.SIGINT)

    async def cell():
        with pytest.raises(KeyboardInterrupt):
            run(short_run)

    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # A background job ignores the signal.
    try:
        asyncio.run(cell())
    finally:
        signal.signal(signal.SIGINT, before)


@pytest.mark.slow
def test_hunt_shows_one_bar_and_an_interrupt_says_how_far_it_came(tmp_path):
    with front_end(tmp_path) as front:
        front.run(SETUP)

        failing = front.finish(front.start("result = hunt(node=Idle, invariants=[few_peers])"))
        assert len(front.answers(failing, "display_data")) == 1 and not front.answers(failing, "comm_open", "error")
        assert front.answers(failing, "update_display_data")[-1]["data"]["text/plain"] == ""

        endless = front.start("await asyncio.sleep(0)\nhunt(node=Idle, invariants=[], budget=100)")
        front.wait_update(endless, "hunt: no failure in")
        front.interrupt()
        (error,) = front.answers(front.finish(endless), "error")
        assert error["ename"] == "KeyboardInterrupt" and "The hunt had found no failure in" in str(error["traceback"])
