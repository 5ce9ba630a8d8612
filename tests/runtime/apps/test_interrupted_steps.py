"""Tests an interrupt, such as pytest-timeout's, that arrives while an app's step swaps ``time`` and ``random``.

Later steps must get the same values as a step that was never interrupted.
"""

import itertools
import linecache
import random
import sys
import time
from contextlib import suppress

from groupkit.runtime.apps import time_and_random
from groupkit.runtime.apps.virtual_time import Clocks, VirtualTime
from groupkit.sim.world import World


def step():
    return Clocks(World(1), VirtualTime(time=1000)).outside_apps().call(lambda: (round(time.time()), random.random()))


def interrupted_step(line):
    """Interrupt a step at the given line of the loops that swap the functions.

    Return False if the loops execute fewer lines than that.
    """
    lines = itertools.count()

    def trace(frame, event, value):
        in_loop = "namespace" in linecache.getline(frame.f_code.co_filename, frame.f_lineno)
        if event == "line" and in_loop and next(lines) == line:
            raise KeyboardInterrupt
        return trace if frame.f_globals is vars(time_and_random) else None

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        with suppress(KeyboardInterrupt):
            step()
            return False
    finally:
        sys.settrace(before)
    return True


def test_interrupt_while_swapping_time_and_random_affects_neither_later_steps_nor_other_code():
    expected, real = step(), (time.time, random.random)
    for line in itertools.count():
        if not interrupted_step(line):
            break
        assert step() == expected, line
        assert (time.time, random.random) == real, line
    assert line > 50
