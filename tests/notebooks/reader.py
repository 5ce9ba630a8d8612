"""What a reader does with the mouse. This module runs in the kernel of a lesson."""

import asyncio
import math
import sys

from groupkit.cluster.run import Run
from groupkit.timeline.verbs import undo
from groupkit_widgets.dashboard.actions import Actions

DO = Run.apply_fault


def cluster():
    return vars(sys.modules["__main__"])["cluster"]


def live():
    """The cluster in the dashboard of lessons 6, 7 and 9."""
    return vars(sys.modules["__main__"])["live"]


def leader():
    return str(cluster().leader() or "a")


def follower():
    return "c" if leader() == "b" else "b"


def click(what, **details):
    Actions().do(cluster(), {"do": what, **details})


def cause(verb, *args):
    click("verb", verb=verb, args=args)


def unseat_leader_in_next_cell():
    """Freeze the leader for a while. It may be the peer at which the cell waits, so it must not stay away."""
    events = vars(sys.modules["__main__"])["get_ipython"]().events

    def freeze(_):
        events.unregister("pre_run_cell", freeze)
        name = leader()
        cluster().freeze(name)
        cluster().at(20, "thaw", name)

    events.register("pre_run_cell", freeze)


def stop_at_fault(on):
    """Press the stop button at the worst moment: when a cell that takes time has caused a fault."""

    def do(run, verb, *arguments):
        if run.clock.pace < math.inf and undo(verb, "a"):
            stop_at_fault(False)
            asyncio.get_running_loop().call_soon(asyncio.current_task().cancel)  # as ipykernel does
        return DO(run, verb, *arguments)

    Run.apply_fault = do if on else DO
