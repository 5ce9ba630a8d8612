"""Simulates a reader's mouse clicks. This module is imported in the kernel that runs a lesson."""

import asyncio
import math
import sys

from groupkit.cluster.run import Run
from groupkit.timeline.verbs import undo
from groupkit_widgets.dashboard.actions import Actions

DO = Run.apply_fault


def variable(name):
    """Returns one of the lesson's variables, such as a button."""
    return vars(sys.modules["__main__"])[name]


def cluster():
    """The cluster in the dashboard. Lesson 2 has other names for those of its tasks."""
    if variable("lesson").__module__.endswith("break_it"):
        return variable("lesson")._shown
    return variable("cluster")


def live():
    """The cluster in the dashboard of lessons 6, 7 and 9."""
    return variable("live")


def leader():
    return str(cluster().leader() or "a")


def follower():
    return "c" if leader() == "b" else "b"


def click(what, **details):
    Actions().do(cluster(), {"do": what, **details})


def cause(verb, *args):
    click("verb", verb=verb, args=args)


def stop_at_fault(on):
    """If ``on`` is true, simulates the stop button right after a cell next injects a fault at a finite pace."""

    def do(run, verb, *arguments):
        is_in_cell = asyncio.current_task() is not None  # A fork repeats its recorded faults outside any task.
        if is_in_cell and run.clock.pace < math.inf and undo(verb, "a"):
            stop_at_fault(False)
            asyncio.get_running_loop().call_soon(asyncio.current_task().cancel)  # as ipykernel does
        return DO(run, verb, *arguments)

    Run.apply_fault = do if on else DO
