"""What surrounds each turn of a pump: where its events print, which clock they see, and their exceptions.

The *pump* (``pump.py``) runs the events of a simulation in batches, called *turns*. For each turn it schedules one of
the callbacks of ``AroundTurns`` on the event loop. Both call ``_run_turn``, which wraps ``Pump.turn``.

The wrappers, from the outside in:

1. Always a copy of ``event_context``. It belongs to no *app* (a user's coroutine on a peer).
2. Always ``indivisibly``, which delays a Ctrl-C so that no event is left half done.
3. Simulated ``time`` and ``random``, if the cluster has a ``VirtualTime`` and checks invariants or conditions.
4. A stand-in for ``sys.stdout``, if the cluster runs users' ``Node`` classes, whose printed text is recorded.

The last two are set up once for the whole turn, which saves doing so for each event.
"""

from __future__ import annotations

import weakref
from collections.abc import Callable
from contextvars import copy_context
from functools import partial
from typing import TYPE_CHECKING

from groupkit.internal import printing
from groupkit.runtime.apps.context import current_app, outside_apps
from groupkit.runtime.event_loop.planned_callbacks import CheckCallback, TurnCallback
from groupkit.runtime.stop_button import Stopped, indivisibly

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump


class AroundTurns:
    """The callbacks with which the event loop calls ``Pump.turn``, and the context in which that runs."""

    __slots__ = ("callback", "captures", "context", "event_context", "idle_callback")

    def __init__(self, pump: Pump) -> None:
        # Their reference is weak, so that a planned turn does not keep a forgotten network in memory.
        self.callback = TurnCallback(_run_turn, weakref.ref(pump))
        # For a turn that is planned although no event is due. Code that asks whether the loop still has work ignores a
        # ``CheckCallback``, so an idle pump does not look busy.
        self.idle_callback = CheckCallback(_run_turn, weakref.ref(pump))
        # In Jupyter, the context decides below which cell printed text appears.
        self.context = copy_context()  # of the cell that made the network; a failed ``post()`` is logged there
        self.event_context = outside_apps(copy_context)  # events run in it
        self.captures = False  # whether events capture what they print, as the handlers of users' nodes do

    def note_caller(self) -> None:
        """Lets events run in the caller's context, so that they print below the last cell that has caused some."""
        if current_app.get() is None:
            self.event_context = copy_context()


def _run_turn(pump_ref: weakref.ref[Pump]) -> None:
    """Runs one turn of a pump that still exists. This is what the event loop calls."""
    pump = pump_ref()
    if pump is None:
        return
    try:
        turn: Callable[[], None] = pump.turn
        if pump.around.captures:
            turn = partial(printing.with_stand_in, turn)
        # ``given`` is the ``VirtualTime`` of ``Cluster(app_time=...)``. ``after_event`` is set while there are
        # invariants or conditions. ``watched=False`` leaves out the slow profiler that finds calls of the real clock.
        if pump.clocks.given is not None and pump.world.after_event is not None:
            turn = partial(pump.clocks.outside_apps().call, turn, watched=False)
        pump.around.event_context.copy().run(indivisibly, pump, turn)
    except Stopped:  # a repeated Ctrl-C inside an event
        pass  # ``indivisibly`` has already ended the simulation
    except (KeyboardInterrupt, SystemExit):
        # Usually a Ctrl-C that was delayed to the end of the turn. The simulation goes on, so it needs a next turn. If
        # the exception came from inside an event, ``indivisibly`` has ended the simulation.
        pump.plan_turn_again()
        raise
    except BaseException as error:
        pump.around.event_context.copy().run(pump.fail, error)
