"""The last step of a failed storm: adds the possible causes to the result, and shrinks the plan if appropriate."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from groupkit.experiments.storm.play import FailedTry, Storm, play_try
from groupkit.experiments.storm.shrink import Outcome, smallest_run
from groupkit.internal.printing import silence

if TYPE_CHECKING:
    from groupkit.experiments.storm.deep.director import Director


def explain_failure(failed: Storm, *, shrink: bool, director: Director | None = None) -> Storm:
    """Returns ``failed`` with its warnings appended to ``harm`` and, if ``shrink`` is true, with its smallest plan.

    For a deep storm, ``director`` is the director that chose the actions.
    """
    # A warning may point to the cause of the failure, for example that an app reads the real clock.
    if failed.doubt:
        failed = replace(failed, harm=f"{failed.harm}\n{failed.doubt}")

    # Shrinking requires a definite failure that recurs in every run of the same plan.
    if not shrink or failed.unknown or not failed.repeats:
        return failed

    with silence(logs=True):
        shrunk, outcome = smallest_run(failed, play_try, director)
        if isinstance(shrunk, FailedTry):
            shrunk = shrunk.completed()
    repeats = outcome is not Outcome.NOT_REPEATED
    return replace(with_shrunk(failed, shrunk), note=outcome.value, repeats=repeats)


def with_shrunk(storm: Storm, shrunk: Storm) -> Storm:
    """Returns ``storm`` with the details of ``shrunk``, the run of its smallest plan.

    ``shrunk`` is ``storm`` itself if no smaller plan was found.
    """
    if shrunk is storm:
        return replace(storm, smallest=storm.plan)

    # After a failure in the final checks, the events are mostly a list of faults, and the shorter list is more useful.
    if shrunk.at_end:
        storm = replace(storm, events=shrunk.events)

    # The exported code reproduces the smallest plan, so the fields that select its last lines must come from that run.
    return replace(
        storm,
        smallest=shrunk.plan,
        shown=shrunk,
        isolated=shrunk.isolated,
        stopped=shrunk.stopped,
        culprit=shrunk.culprit,
    )
