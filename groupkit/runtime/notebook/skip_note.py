"""The grey note below a cell that is delayed by a slow skip (see ``runtime/autopause.py``).

A skip usually takes milliseconds, but it may never end if a protocol floods the network with messages. A time limit
would make the run depend on the speed of the computer, so the note leaves it to the user to give up.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from typing import Final

from groupkit.internal.kernel_requests import current_request, is_batch_run
from groupkit.internal.notes import ChangingNote
from groupkit.internal.wording import counted
from groupkit.runtime.notebook.interrupts import jupyter_shell
from groupkit.sim.world import World

SHOW_AFTER: Final = 2.0  # In wall seconds.
UPDATE_INTERVAL: Final = 0.25  # In wall seconds.
_log = logging.getLogger("groupkit")


class SkipNote:
    """The progress of one skip, which starts now. Nothing is displayed until ``SHOW_AFTER`` seconds have passed."""

    def __init__(self, world: World, wall_time: Callable[[], float]) -> None:
        self._world = world
        self._wall_time = wall_time
        self._start, self._events_before = world.now, world.events
        self._update_at = wall_time() + SHOW_AFTER
        self._note: ChangingNote | None = None

    def update(self) -> None:
        """Shows the current progress, if an update is due."""
        if self._wall_time() < self._update_at:
            return
        self._update_at = self._wall_time() + UPDATE_INTERVAL
        text = (
            "This cell starts once the cluster has played out. To give up, press the stop button (■).\n"
            f"Simulated so far: {self._progress()}."
        )
        if self._note is not None:
            self._note.update(text)
        elif _log.isEnabledFor(logging.WARNING) and not is_batch_run(current_request(jupyter_shell())):
            self._note = ChangingNote(text)

    def end(self, *, was_stopped: bool) -> None:
        """Replaces the note, if it was shown, with a line that says how the skip ended."""
        if self._note is not None:
            outcome = "Stopped" if was_stopped else "Finished"
            self._note.update(f"{outcome} the play-out after {self._progress()}.")

    def _progress(self) -> str:
        world = self._world
        events = counted(world.events - self._events_before, "event", ",")
        return f"{world.now - self._start:,.3f} s of virtual time and {events}"
