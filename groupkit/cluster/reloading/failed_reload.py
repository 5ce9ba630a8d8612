"""Says where the new code has raised an exception while a reload repeated the run.

The traceback shows the line, but not which of the recorded commands has led there. The cause is often an earlier
command that now has another result, so the first such result is named too.
"""

from __future__ import annotations

import math
from operator import attrgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.cluster.replays.changed_values import quoted_command
from groupkit.cluster.stopped_peers import stops_in

if TYPE_CHECKING:
    from groupkit.cluster.replays.outcomes import OutcomeCheck
    from groupkit.cluster.run import Run
    from groupkit.sim.recorder import Recorder


class _Failure(NamedTuple):
    """An exception that has stopped a peer."""

    time: float
    commands: list[Any]  # The command or request that the peer was handling, if any. None is a valid command.


def describe_failure(run: Run, recording: Recorder, outcome: OutcomeCheck | None) -> list[str]:
    """Returns sentences about the failed ``run``, which was to repeat ``recording``.

    Without ``outcome``, they do not mention the first result that has changed.
    """
    (repeated,) = run.recorders.values()
    failure = _first_failure(run, repeated)
    sentences = []
    if failure is not None:
        on_command = "".join(f", on {quoted_command(one, recording, repeated)}" for one in failure.commands)
        sentences.append(f"The new code failed at {failure.time:.4g} s{on_command}.")
    end = math.inf if failure is None else failure.time
    if outcome is not None and (change := outcome.describe_first_change(repeated, end=end)):
        sentences.append(f"The past had already changed. {change}")
    return sentences


def _first_failure(run: Run, repeated: Recorder) -> _Failure | None:
    requests = {}  # A running node handles a request at the time at which it is submitted.
    for row in repeated.rows:
        match row:
            case (time, "call", peer, _, "submitted", (_, (request,))):
                requests[time, peer] = [request]
            case (time, "fault", peer, "kill", (("handler_failed", "on_client_request", _),)):
                return _Failure(time, requests.get((time, peer), []))
            case (time, "fault", _, "kill", (("handler_failed", _, _),)):
                return _Failure(time, [])
            case (time, "fault", _, "kill", (("machine_raised", _),)):
                return _Failure(time, _failed_commands(run))
    return None


def _failed_commands(run: Run) -> list[Any]:
    """Returns a list with the first command in the log that has made ``apply`` raise, or an empty list."""
    failures = [stop.failure for stop in stops_in(run.world) if stop.failure.call == "apply()"]
    return [min(failures, key=attrgetter("index")).command] if failures else []
