"""Copies to a reloaded run those parts of the earlier recording that repeating its calls does not reproduce."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from operator import itemgetter
from typing import TYPE_CHECKING

from groupkit.cluster.run import Run, timeout_mark
from groupkit.timeline.compare import WALL_TIME_KINDS
from groupkit.timeline.content.experiments import keep_experiments
from groupkit.timeline.schema import KIND, TIME

if TYPE_CHECKING:
    from groupkit.cluster.replays.playback import Playback
    from groupkit.sim.recorder import Recorder


def copy_wall_time_rows(recording: Recorder, repeated: Recorder) -> None:
    """Replaces the pauses, changes of pace and stalls in ``repeated`` with those that the user's clock has had.

    This moves rows, so call it before anything has read ``repeated``.
    """
    rows, time_of = [row for row in repeated.rows if row[KIND] not in WALL_TIME_KINDS], itemgetter(TIME)
    for position, row in enumerate(recording.rows):
        if row[KIND] in WALL_TIME_KINDS and row[TIME] <= repeated.now():
            # The row keeps its position among the rows of its time, unless the new code has recorded fewer of them.
            rows_before = position - bisect_left(recording.rows, row[TIME], key=time_of)
            first, end = bisect_left(rows, row[TIME], key=time_of), bisect_right(rows, row[TIME], key=time_of)
            rows.insert(min(first + rows_before, end), row)
    repeated.rows[:] = rows


def pass_timeout_marks(old: Run, new: Run) -> None:
    """Lets the timeouts of the last moment expire as far as they have in ``old``.

    The timeout of an answered request is not recorded. If it stayed due, the next call would appear to precede it.
    """
    while _due_timeouts(new) > _due_timeouts(old):
        new.world.run_next_alarm(new.world.now)


def _due_timeouts(run: Run) -> int:
    return run.world.due_alarms(run.world.now).count(timeout_mark)


def continue_fork(old: Run, new: Run, playback: Playback) -> None:
    """If ``old`` is a fork, lets ``new`` go on comparing itself with the original, and warning about its calls.

    ``new`` must have repeated the whole run, and ``playback`` must hold the calls that the fork has yet to make.
    """
    if old.notes is None:
        return
    (recording,), (recorder,) = old.recorders.values(), new.recorders.values()
    old.notes.move_to(recorder, new.pump.reactions)
    new.notes = playback.notes = old.notes
    keep_experiments(recording, recorder)
    if "calls_end" in recording.meta:
        recorder.meta["calls_end"] = recording.meta["calls_end"]
