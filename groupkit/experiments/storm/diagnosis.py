"""Builds the opening of a failed run's report: what failed, what was seen and expected, and the possible causes."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final

from groupkit.check.checker import result_behind
from groupkit.check.report import initial_value_hints, request_table, seen_and_expected
from groupkit.check.result import LinearizabilityResult
from groupkit.cluster.cluster import Cluster
from groupkit.cluster.network import raft_of, run_of
from groupkit.experiments.storm.details import Details
from groupkit.experiments.storm.runs import Failure, NodeRun, RaftRun
from groupkit.history.operation import Operation
from groupkit.internal.secrets import Secrets, has_secret_key, is_secret, masked
from groupkit.plain import short_repr
from groupkit.plain.secret_values import only_key_text
from groupkit.plain.text import cut
from groupkit.raft.machine import ApplyError
from groupkit.timeline import violation_report
from groupkit.timeline.schema import rows_of_kind
from groupkit.timeline.sentences import reason_code
from groupkit.timeline.violation import Violation

MAX_CELL_CHARS: Final = 60  # the maximum length of a value in the table of requests
TIME_DIGITS: Final = 6  # A history separates simultaneous requests by nanoseconds, which the recorded rows do not.


def diagnose(played: RaftRun | NodeRun, failure: Failure, secrets: Secrets) -> Details:
    """Describes ``failure``. The result has a table only if the clients' history is not linearizable."""
    cluster = played.cluster
    if cluster.violations:
        return _of_violation(played, cluster.violations[0], secrets)
    if failure.history is not None:
        details = _of_history(played, "the history is not linearizable", failure.history, secrets)
    elif failure.machines_differ:
        seen = "Peers that have applied the same log should end in the same state."
        details = Details(headline="the machines are not equal", seen=seen)
    elif failure.stopped_peer:
        details = _of_machine_error(cluster, failure.stopped_peer)
    else:
        headline, _, seen = failure.text.partition("\n")
        details = Details(headline=headline, seen=seen)
    return _with_lost_writes(details, cluster)


def failed_history(played: RaftRun | NodeRun, failure: Failure) -> LinearizabilityResult | None:
    """Returns the linearizability check that ``diagnose`` describes, or None if it describes another failure."""
    if not played.cluster.violations:
        return failure.history
    is_invariant = reason_code(played.cluster.violations[0].reason) == "invariant"
    return result_behind(_failed_assert(played)) if is_invariant else None


def _failed_assert(played: RaftRun | NodeRun) -> BaseException | None:
    changes = run_of(played.cluster).changes
    broken = None if changes is None else changes.monitor.first_broken
    return None if broken is None else broken.failed_assert


def _with_lost_writes(details: Details, cluster: Cluster) -> Details:
    peers = ", ".join(sorted(run_of(cluster).world.lost_writes))
    remark = f"Before that, {peers} lost acknowledged writes that were not synced."
    return replace(details, advice=(remark, *details.advice)) if peers else details


def _of_violation(played: RaftRun | NodeRun, violation: Violation, secrets: Secrets) -> Details:
    by = f" by {' and '.join(violation.peers)}" if violation.peers else ""
    headline = f"{violation.property} violated at {violation.time:.3f} s{by}"
    if reason_code(violation.reason) == "invariant":
        return _with_lost_writes(_of_invariant(played, headline, violation, secrets), played.cluster)

    summary, values, causes = violation_report.details(violation)
    expected = "" if values else violation_report.EXPECTED.get(violation.property, "")
    match violation.reason:
        case ("machines_differ", _, _, _, _, *difference) if difference:
            path, *_ = violation._closer_look or difference
            if is_secret(path):  # such as Users.passwords['ann']
                summary, values = f"The state machines differ in {path}.", ()
    seen = f"{summary}\nExpected: {expected}" if expected else summary
    return Details(headline=headline, seen=seen, contrast=tuple(values), suspects=tuple(causes))


def _of_invariant(played: RaftRun | NodeRun, headline: str, violation: Violation, secrets: Secrets) -> Details:
    error = _failed_assert(played)
    if (history := result_behind(error)) is not None:
        return _of_history(played, headline, history, secrets)
    if error is None:
        return Details(headline=headline, seen="The invariant returned False.")
    reason = violation.reason[:2]  # Only its code and its text; the caller reports any lost writes.
    message = violation_report.details(replace(violation, reason=reason)).summary
    return Details(headline=headline, seen=message or "An assertion in the invariant failed.")


def _of_history(played: RaftRun | NodeRun, headline: str, history: LinearizabilityResult, secrets: Secrets) -> Details:
    # In a table, a value is no longer next to the key that identifies it as a secret.
    hides_values = any(has_secret_key(short_repr(operation.input)) for operation in history.prefix)

    def show(value: Any) -> str:
        text = only_key_text(history.key, value) if hides_values else short_repr(value)
        return cut(masked(text, secrets), MAX_CELL_CHARS)

    # With the built-in Raft, the storm's clients are already named after their peers.
    peer_of = _peer_finder(played.cluster) if isinstance(played, NodeRun) else None
    heading = f"requests{' for this key' if history.parts > 1 else ''}:"
    requests = (heading, *request_table(history, show, peer_of=peer_of))
    advice = () if hides_values else tuple(initial_value_hints(history))
    return Details(headline=headline, seen=seen_and_expected(history, show), advice=advice, tables=(requests,))


def _peer_finder(cluster: Cluster) -> Callable[[Operation], str]:
    """Returns a function that names the peer to which a request was sent, or returns "?" if that is ambiguous."""
    peers: dict[tuple[float, str], set[str]] = {}
    for row in rows_of_kind(cluster.recorder.rows, "call"):
        match row:
            case (time, "call", peer, _, "submitted", (_, (request,))):
                peers.setdefault((round(time, TIME_DIGITS), short_repr(request)), set()).add(peer)

    def peer_of(operation: Operation) -> str:
        found = peers.get((round(operation.call, TIME_DIGITS), short_repr(operation.input)), set())
        return min(found) if len(found) == 1 else "?"

    return peer_of


def _of_machine_error(cluster: Cluster, peer: str) -> Details:
    host = raft_of(cluster).host(peer)
    error = host.failed
    assert isinstance(error, ApplyError)
    call = f"apply({short_repr(error.command)})" if error.call == "apply()" else error.call
    return Details(
        headline=f"{peer} has stopped: its {type(host.replica.machine).__name__} raised {short_repr(error.cause)}",
        seen=f"The call was {call}, at index {error.index}{host.replica.missing_attribute_hint(error.cause)}.",
    )
