"""``ClockActions``: the buttons *Pause*, *Play* and *Step*, the pace, and the caption that explains the clock."""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import NamedTuple

from groupkit import Network
from groupkit.runtime.futures import Wait
from groupkit.timeline.schema import KIND
from groupkit_widgets.dashboard import next_change
from groupkit_widgets.dashboard.pages import Request
from groupkit_widgets.dashboard.slow_motion import slow_motion_of

CLOCK_ACTIONS = frozenset({"pause", "resume", "step", "pace"})  # These values of "do" leave the group alone.


class _Stop(NamedTuple):
    """Where the button *Next change* has paused the clock, and the caption that names the change."""

    time: float
    row_count: int  # The recorder had so many rows then.
    caption: str

    def is_current(self, network: Network) -> bool:
        """Whether the caption still describes the picture: the clock has not moved, and no fault has come."""
        if network.clock.now != self.time:
            return False
        _, later_rows = network.recorder.since(self.row_count)
        return not any(row[KIND] == "fault" for row in later_rows)


class ClockActions:
    """Carries out the actions of one widget on the clock of one network."""

    def __init__(self) -> None:
        self._pending_step: Wait[None] | None = None  # It is set from a click on *Step* until its event has run.
        self._last_stop: _Stop | None = None

    def do(self, network: Network, request: Request) -> None:
        """Carries out one of the ``CLOCK_ACTIONS``."""
        clock = network.clock
        if request["do"] == "pace":
            clock.pace = float(pace_of(request))
            return

        next_change.cancel(network)  # The user takes over, so an earlier *Next change* must not pause later.
        match request["do"]:
            case "pause":
                clock.pause()
            case "resume":
                clock.resume()
            case "step":
                clock.pause()
                self._pending_step = clock.step()
                self.call_after_step(self._forget_step)

    @property
    def is_stepping(self) -> bool:
        """Whether the event of a click on *Step* is still to run. It runs in a later callback of the event loop."""
        return self._pending_step is not None

    def call_after_step(self, function: Callable[[], None]) -> None:
        """Calls ``function`` when the pending step has run. Such calls keep their order."""
        assert self._pending_step is not None, "ask is_stepping first"
        self._pending_step.when_done(lambda _: function())

    def _forget_step(self) -> None:
        self._pending_step = None

    def note_stop(self, network: Network, caption: str) -> None:
        """Notes that *Next change* has just paused the clock, at the change that ``caption`` names."""
        self._last_stop = _Stop(time=network.clock.now, row_count=network.recorder.count, caption=caption)

    def caption(self, network: Network) -> str:
        """Returns why the clock stands still or when it will, or what slow motion shows; "" if there is nothing."""
        if not network.clock.paused:
            return _slow_motion_caption(network) or _next_change_caption(network)
        if self._last_stop is not None and self._last_stop.is_current(network):
            return self._last_stop.caption
        return next_change.newest_change(network) or _slow_motion_caption(network)


def pace_of(request: Request) -> float:
    """Returns the pace that the action "pace" asks for. JSON has no infinity, so a negative number stands for it."""
    pace: float = request["pace"]
    return math.inf if pace < 0 else pace


def _slow_motion_caption(network: Network) -> str:
    slow_motion = slow_motion_of(network)
    if slow_motion is None:
        return ""
    if slow_motion.would_disturb_apps:
        return 'Slow motion needs Cluster(app_time="virtual") for apps'
    if slow_motion.scene is None and next_change.watching(network):
        return ""  # The viewer has moved on from the last scene.

    sentence = slow_motion.sentence()
    return "" if sentence is None else sentence.text


def _next_change_caption(network: Network) -> str:
    if not next_change.watching(network):
        return ""
    if next_change.has_client(network):
        return "runs until the next election, write of yours or fault"
    return "runs until the next election, commit or fault"
