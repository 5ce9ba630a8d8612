"""``Errors``: brings the errors of one simulation to the code that waits for it.

The *world* is the simulation, and the *pump* runs its events. A *main task* runs the user's script or test.

An event has no caller who could catch its exception. So the exception is raised in the futures that are awaited, or
else in the next one. There are two kinds:

- After ``raise_in_waiters`` (a failed app, a violation) the world goes on.
- After ``note_close``, ``note_failure`` (an exception inside an event) and ``note_tear`` (a repeated interrupt inside
  an event), the pump ends the world. Later calls are refused.

No error may get lost, or a failed test would pass. ``diagnostics/pending_errors.py`` keeps it until a main task has it.
"""

from __future__ import annotations

import asyncio
import logging
import traceback
import weakref
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, NoReturn

from groupkit.internal import printing
from groupkit.runtime.asyncio_internals import running_loop
from groupkit.runtime.diagnostics.pending_errors import PendingError
from groupkit.runtime.event_loop.defaults import in_script, run_seed
from groupkit.runtime.stop_button import Stopped
from groupkit.sim.recorder import TORN

if TYPE_CHECKING:
    from groupkit.runtime.futures import Wait
    from groupkit.runtime.waiters import Waiters
    from groupkit.sim.world import World

WAY_OUT: Final = "Nothing more can happen in it: close() it, fix the cause, and build another one"
_log = logging.getLogger("groupkit")


class Errors:
    """The errors of one simulation that users have not received yet, and the one that has ended it."""

    def __init__(self, world: World, waiters: Waiters) -> None:
        self._world = world
        self._waiters = waiters

        # An error of ``raise_in_waiters`` that came while nothing was awaited. The next future gets it (``deliver``).
        self.undelivered: BaseException | None = None
        self._pending: PendingError | None = None  # the first error that has to reach a main task
        # In a script: a weak reference to the task that made the network. It counts as a main task.
        self.creator: Callable[[], asyncio.Task[Any] | None] = lambda: None
        task = asyncio.current_task() if running_loop() is not None and in_script() else None
        if task is not None:
            self.creator = weakref.ref(task)

        self.ended_by: BaseException | None = None  # why it has ended; all pending futures have got this error
        self.failure = ""  # the text for later calls if an exception inside an event has ended it
        self._failure_unseen = False  # no future was awaited then, so the next call raises that exception itself

    # -- errors after which the world goes on

    def raise_in_waiters(self, error: BaseException, fails_run: bool = False) -> None:
        """Raises ``error`` in all awaited futures, or else in the next future. The world goes on.

        If the error ``fails_run``, is a failed assertion, or comes while nothing is awaited, it has to reach the main
        task. Unless it has done so, the end of ``async with`` or of ``run`` raises it."""
        is_assertion = isinstance(error, AssertionError) or isinstance(error.__cause__, AssertionError)
        if fails_run or is_assertion or not self._waiters.awaited:
            self._keep_pending(error)
        if not self._waiters.awaited and self.undelivered is None:
            self.undelivered = error
        for wait in list(self._waiters.awaited):
            wait._interrupt(error)

    def _keep_pending(self, error: BaseException) -> None:
        """Makes ``error`` the pending error, unless there is one: the first is enough to fail the run."""
        if self.pending is None:
            self._pending = PendingError(error)
        self._track_delivery(error)

    def _track_delivery(self, error: BaseException) -> None:
        """Lets the pending error see whether ``error``, which is about to be raised, reaches a main task."""
        if self._pending is not None:
            self._pending.track_delivery(error, self.creator())

    @property
    def pending(self) -> BaseException | None:
        """The error of ``raise_in_waiters`` or of an event, if the main task has not received it yet."""
        return None if self._pending is None else self._pending.error

    def deliver(self, wait: Wait[Any]) -> None:
        """Lets ``wait`` fail with the ``undelivered``, if there is one."""
        error, self.undelivered = self.undelivered, None
        if error is not None:
            self._track_delivery(error)
            wait._interrupt(error)

    def forget(self) -> None:
        """Drops the undelivered error and the pending error, so that neither is raised later."""
        self.undelivered = None
        if self._pending is not None:
            self._pending.forget()

    # -- errors that end it

    def note_close(self, error: BaseException) -> None:
        """Notes that the simulation is closed. Pending futures and later calls get ``error``."""
        self.ended_by, self.failure = error, ""
        pending = self.pending
        if pending is None:
            self.forget()  # the traceback of an error that was raised refers to the pump
        else:
            self._track_delivery(pending)  # ``await network.close()`` raises it

    def note_failure(self, error: BaseException) -> BaseException:
        """Notes that an event has raised ``error``. Returns the error for the awaited futures.

        Without any, the next caller gets it. Later calls raise an error that names it.
        """
        # These are wrapped: a future cannot raise StopIteration, and CancelledError, for example, would cancel a task.
        if isinstance(error, StopIteration) or not isinstance(error, Exception):
            cause, error = error, RuntimeError(f"a simulated event raised {type(error).__name__}")
            error.__cause__ = cause
        text = traceback.format_exception_only(error)[0].strip()
        stopped = f"the simulation stopped at {self._world.now:.3f} s"
        with suppress(Exception):  # an exception may refuse notes
            error.add_note(f"This was raised inside a simulated event, and {stopped}. {WAY_OUT}")
        self._failure_unseen = not self._waiters.awaited
        if self._failure_unseen:  # there may be no next call
            self._keep_pending(error)
            if not printing.silenced():
                _log.error("%s while nobody was waiting", stopped, exc_info=error)
        self.ended_by, self.failure = error, f"{stopped}, when an event raised {text}. {WAY_OUT}"
        return error

    def note_tear(self, cause: BaseException) -> BaseException:
        """Notes that the interrupt ``cause`` has left an event or a call half done. Returns the error for futures."""
        now = self._world.now
        what = str(cause) if isinstance(cause, Stopped) else f"{type(cause).__name__} ended it in the midst of an event"
        self.failure = (
            f"the simulation stopped at {now:.3f} s: {what}. That stays half done, so this cluster cannot go on. Its "
            "timeline is still there, and fork(cluster.timeline) gives a cluster in the state just before"
        )
        self.ended_by = RuntimeError(self.failure)
        for recorder in self._world.recorders:
            recorder.meta[TORN] = float(now)  # marks the recording: its event at this time is only half done
        if isinstance(cause, Stopped):
            _log.warning("%s", self.failure)
        else:
            cause.add_note(f"groupkit: {self.failure}")
        return self.ended_by

    def refuse_after_end(self, call: str, error: BaseException) -> NoReturn:
        """Raises the error for a user's ``call`` after the simulation has ended with ``error``."""
        if not self.failure:  # it was closed in the normal way, see ``note_close``
            raise type(error)(f"{call}: {error}")
        if self._failure_unseen:
            self._failure_unseen = False
            self._track_delivery(error)
            raise error
        raise RuntimeError(f"{call}: {self.failure}") from error


def other_thread_error(call: str, verbs: Collection[str]) -> RuntimeError:
    """Returns the error for a user's ``call`` from a wrong thread. ``verbs`` are the names that ``post`` takes."""
    inside_groupkit_run = run_seed.get() is not None
    if inside_groupkit_run and running_loop() is not None:
        hint = "groupkit.run and sweep have a thread and a loop of their own, so make the cluster inside, too"
    else:
        verb = call.partition("(")[0]
        post = f"network.post({verb!r}, ...)" if verb in verbs else "network.post(function, ...)"
        hint = f"use {post}, which may be called from anywhere, or loop.call_soon_threadsafe(...)"
    return RuntimeError(f"{call} was called from another thread: {hint}")
