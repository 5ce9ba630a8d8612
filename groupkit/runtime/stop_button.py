"""Ctrl-C and the notebook's stop button: an interrupt takes effect between two events, and never inside one.

Python raises ``KeyboardInterrupt`` at any line. Inside an event, that would leave a command applied on one peer only,
or a client without its next write, and the run could not be replayed.

How it works
------------
Three kinds of work change a simulation, and all of them run through ``indivisibly``:

- a *turn*: a batch of events. The *pump* (``pump.py``) runs the simulation in turns, as callbacks of the event loop;
- a *step* of an app: a user's coroutine on a peer runs up to its next ``await``;
- a *call from outside*: the user's code calls a method such as ``execute``.

If an interrupt comes meanwhile, the handler ``StopButton`` only counts it, and ends the turn after the present event.
Then the interrupt is passed on to the handler that was installed before.

A user's ``apply`` may never return. So a second interrupt raises ``Stopped`` inside the user's function. The event is
then half done (*torn*), and the simulation ends. Inside groupkit's own code it takes a third interrupt, so that a
double click does no harm.

To exchange a handler takes as long as several events. So the handler is installed as seldom as possible:

- once for each cell of a notebook (``notebook/cells.py``), and once for each ``run_sync``;
- never inside ``asyncio.run`` and ``groupkit.run``. There the first interrupt only cancels a task, or ends the run;
- otherwise for each turn, step and call.
"""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Callable
from functools import partial, wraps
from operator import attrgetter
from types import FrameType
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

from groupkit.internal.interruptible import DeferringHandler, cancels_task, indivisible_work, on_main_thread
from groupkit.runtime.event_loop.defaults import run_seed
from groupkit.runtime.notebook.interrupts import in_notebook

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump

T = TypeVar("T")
F = TypeVar("F", bound=Callable[..., Any])
_PACKAGE: Final = os.path.dirname(os.path.dirname(__file__)) + os.sep  # the folder groupkit/


class Stopped(BaseException):
    """Raised by a repeated interrupt inside code that does not return. ``except Exception`` must not catch it."""


class _Presses:
    """The state that all handlers share."""

    __slots__ = ("deferred", "handlers")

    def __init__(self) -> None:
        self.handlers = 0  # how many are installed
        self.deferred = 0  # the interrupts during the present turn, step or call


_presses: Final = _Presses()


class StopButton(DeferringHandler):
    """The handler of SIGINT from its creation until ``remove``. Create it on the main thread.

    It passes interrupts on to ``act``, or else to the handler before it.
    """

    def __init__(self, act: Callable[[], None] | None = None) -> None:
        self._act = act
        self.before: Any = signal.SIG_IGN  # for an interrupt that comes before the next line has ended
        _presses.handlers += 1
        try:
            self.before = signal.signal(signal.SIGINT, self)
        except BaseException:
            _presses.handlers -= 1
            raise

    def remove(self) -> None:
        """Installs the former handler again, unless other code has replaced this one meanwhile."""
        _presses.handlers -= 1
        # None stands for a handler that a program in C has installed. Python cannot restore it.
        present = signal.signal(signal.SIGINT, signal.SIG_DFL if self.before is None else self.before)
        if present is not self:
            signal.signal(signal.SIGINT, present)

    def pass_on(self, frame: FrameType | None) -> None:
        """Lets an interrupt take effect, now that nothing is half done."""
        if self._act is not None:
            self._act()
        elif callable(self.before):
            self.before(signal.SIGINT, frame)

    def __call__(self, number: int, frame: FrameType | None) -> None:
        if (pump := indivisible_work.owner) is None:
            self.pass_on(frame)
            return
        pump.world.woken = True  # the turn ends after this event
        _presses.deferred += 1
        if _presses.deferred > 1 and ((where := _users_function(frame)) or _presses.deferred > 2):
            raise Stopped(f"the stop button ended it in the midst of {where or 'an event'}")


def needs_handler() -> bool:
    """Whether a simulation that begins to run here needs a ``StopButton`` while none is installed."""
    handler = signal.getsignal(signal.SIGINT)
    inside_groupkit_run = run_seed.get() is not None
    if inside_groupkit_run or handler is signal.SIG_DFL or handler is None:
        return False
    may_raise = not (handler is signal.SIG_IGN or cancels_task(handler))
    return may_raise or in_notebook()  # a kernel installs a handler for each cell, and that of a later cell may raise


def indivisibly(pump: Pump, function: Callable[[], T], is_step: bool = False) -> T:
    """Returns ``function()``, which changes the simulation of ``pump``. An interrupt waits for its end.

    ``is_step``: the function is a step of an app. Its task must not get the interrupt, so the event loop passes that
    on. And if the step is stopped, only its app fails.
    """
    is_outermost = indivisible_work.owner is None and on_main_thread()
    button = None
    try:
        if is_outermost:
            indivisible_work.owner = pump
            if pump.needs_handler and not _presses.handlers:
                button = StopButton()
        try:
            return function()
        except (Stopped, KeyboardInterrupt, SystemExit) as cause:
            if not is_step:
                pump.abort_event(cause)
            raise
    finally:
        if is_outermost:
            try:
                if button is not None:
                    button.remove()
            finally:
                indivisible_work.owner = None
                deferred, _presses.deferred = _presses.deferred, 0
            if deferred and is_step and pump.loop is not None:
                pump.loop.call_soon(_pass_on)
            elif deferred:
                _pass_on()


def _pass_on() -> None:
    if callable(handler := signal.getsignal(signal.SIGINT)):
        handler(signal.SIGINT, None)


def indivisible(pump_path: str) -> Callable[[F], F]:
    """Decorates a call from outside, so that an interrupt cannot come between its recording and its effect.

    ``pump_path`` has the attributes that lead from the first argument to the pump, such as "_run.pump"."""
    pump_of = attrgetter(pump_path)

    def decorate(function: F) -> F:
        @wraps(function)
        def call(*arguments: Any, **named: Any) -> Any:
            pump = pump_of(arguments[0])
            # ``repeating``: a replay or a fork makes this call from a recording. That needs no protection: either the
            # turn around the call has it already, or an interrupt discards the whole replay.
            if (pump.needs_handler or _presses.handlers) and not pump.reactions.repeating:
                return indivisibly(pump, partial(function, *arguments, **named))
            try:  # the fast path, as inside ``asyncio.run`` and ``groupkit.run``
                return function(*arguments, **named)
            except KeyboardInterrupt as cause:
                if not pump.reactions.repeating:
                    pump.abort_event(cause)
                raise

        return cast("F", call)

    return decorate


def _users_function(frame: FrameType | None) -> str:
    """Returns the name of the user's function that groupkit has called on the way to ``frame``, or ""."""
    called = ""
    while frame is not None and frame.f_code is not indivisibly.__code__:
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if not frame.f_code.co_filename.startswith(_PACKAGE) and package not in sys.stdlib_module_names:
            called = frame.f_code.co_qualname.rpartition("<locals>.")[2]
        frame = frame.f_back
    return called
