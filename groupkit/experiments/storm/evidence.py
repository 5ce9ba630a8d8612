"""Collects the details for the report of a failed storm: the last events, the failing code, and the peers' states.

Everything is stored as plain text and numbers, so that the report can be printed after the cluster is gone.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from groupkit.cluster.cluster import Cluster
from groupkit.cluster.network import run_of
from groupkit.experiments.storm.plan import Plan
from groupkit.experiments.storm.report import changing_rows, last_arrivals, last_events, states_of, subjects_of
from groupkit.experiments.storm.runs import Failure, NodeRun, RaftRun, Stage
from groupkit.experiments.storm.secrets import without_secrets
from groupkit.experiments.storm.trace import Trace, trace_of_error, trace_of_function
from groupkit.machines import KeyValue
from groupkit.sim.disks import with_cause
from groupkit.timeline.schema import TIME, event_rows
from groupkit.timeline.sentences import reason_text


@dataclass(frozen=True, kw_only=True)
class Evidence:
    """What is known about the failure of one run."""

    text: str  # A description of the failure, including any writes that disks lost.
    time: float  # The virtual time of the failure.
    events: tuple[str, ...]  # The faults and the last events, as sentences.
    trace: Trace  # Where the user's code failed.
    states: tuple[str, ...]  # The attributes of the user's nodes or machines, as lines.


def collect_evidence(played: RaftRun | NodeRun, failure: Failure) -> Evidence:
    """Reads the evidence for ``failure`` from the cluster of a run that has just ended."""
    cluster = played.cluster
    rows = event_rows(changing_rows(cluster.recorder.rows, played.plan.latency))
    time = cluster.clock.now

    # A run may continue after a state machine raises an error, but later events do not help to explain the error.
    if failure.stopped_peer:
        rows = _until_machine_error(rows)
        time = rows[-1][TIME]
    if cluster.violations:
        time = max(time, cluster.violations[0].time)

    return Evidence(
        text=_with_lost_writes(cluster, failure.text),
        time=time,
        events=_events(played, failure, rows),
        trace=_trace(played, failure),
        states=_states(played),
    )


def _until_machine_error(rows: list[Any]) -> list[Any]:
    """Returns the recorded rows up to and including the first in which a peer stops because of its state machine."""
    for place, row in enumerate(rows):
        match row:
            case (_, "fault", _, "kill", (("machine_raised", _),)):
                return rows[: place + 1]
    return rows


def _with_lost_writes(cluster: Cluster, text: str) -> str:
    """Adds any writes that disks lost to ``text``. The description of a violation already includes them."""
    if cluster.violations:
        return text
    reason = with_cause(run_of(cluster).world, ("invariant", without_secrets(text)))
    return reason_text(reason)


def _events(played: RaftRun | NodeRun, failure: Failure, rows: list[Any]) -> tuple[str, ...]:
    """Describes the last ``rows`` as sentences. For a user-defined protocol, the last messages are included."""
    in_final_checks = failure.culprit is not None and failure.culprit.at_end and not failure.stopped_peer
    if isinstance(played, NodeRun):
        return last_events(rows, at_end=in_final_checks, others=last_arrivals(played.cluster))
    return last_events(rows, at_end=in_final_checks)


def _trace(played: RaftRun | NodeRun, failure: Failure) -> Trace:
    """Returns the traceback of a failure or, if a check returned False instead, the source of that check."""
    function, error = _failed_check(played, failure)
    if error is not None:
        user_code = [*subjects_of(played.plan), *played.plan.invariants]
        return trace_of_error(error, user_code)._replace(of_check=function is not None)
    if function is not None:
        return trace_of_function(function)
    return Trace()


def _failed_check(
    played: RaftRun | NodeRun, failure: Failure
) -> tuple[Callable[..., Any] | None, BaseException | None]:
    """Returns the invariant, ``settled`` function or final check that failed, and the exception. Either may be None."""
    changes = run_of(played.cluster).changes
    if played.cluster.violations and changes is not None:
        broken = changes.monitor.first_broken
        if broken is not None:
            return broken.function, broken.failed_assert

    if isinstance(played, NodeRun) and failure.stage is Stage.SETTLING:
        return played.plan.settled, failure.cause
    if failure.culprit is not None and failure.culprit.part == "check" and not failure.stopped_peer:
        return played.apps.check, failure.cause
    return None, failure.cause


def _states(played: RaftRun | NodeRun) -> tuple[str, ...]:
    """Returns the peers' states, unless they contain only keys that the storm itself wrote."""
    plan = played.plan
    if isinstance(plan, Plan) and plan.machine is KeyValue and plan.setup is None:
        return ()
    return states_of(played.cluster)
