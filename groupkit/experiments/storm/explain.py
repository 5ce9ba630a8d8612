"""The last step of a storm that has failed: it gets its possible causes, and the smallest plan that still fails."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from groupkit.experiments.storm.play import Storm, play
from groupkit.experiments.storm.shrink import Outcome, smallest_run
from groupkit.internal.printing import silence

if TYPE_CHECKING:
    from groupkit.experiments.storm.deep.director import Director


def explain_failure(failed: Storm, *, shrink: bool, director: Director | None = None) -> Storm:
    """Returns ``failed`` with its doubts in its text, and with ``shrink`` its smallest plan.

    ``director`` has chosen the actions, if the storm is a deep one.
    """
    # A doubt, such as that an app reads the real clock, may be the cause of the failure.
    if failed.doubt:
        failed = replace(failed, harm=f"{failed.harm}\n{failed.doubt}")

    # Shrinking needs a failure that is certain, and that shows again in each run of the same plan.
    if not shrink or failed.unknown or not failed.repeats:
        return failed

    with silence(logs=True):
        shrunk, outcome = smallest_run(failed, play, director)
    repeats = outcome is not Outcome.NOT_REPEATED
    return replace(with_shrunk(failed, shrunk), note=outcome.value, repeats=repeats)


def with_shrunk(storm: Storm, shrunk: Storm) -> Storm:
    """Returns ``storm`` with ``shrunk``, the run of its smallest plan. That is ``storm`` if none was smaller."""
    if shrunk is storm:
        return replace(storm, smallest=storm.plan)

    # After a failure in the final checks, the events are mostly a list of faults, and the shorter list says more.
    if shrunk.at_end:
        storm = replace(storm, events=shrunk.events)

    # The cell repeats the smallest plan, so the fields that choose its last lines must come from that run.
    return replace(
        storm,
        smallest=shrunk.plan,
        shown=shrunk,
        isolated=shrunk.isolated,
        stopped=shrunk.stopped,
        culprit=shrunk.culprit,
    )
