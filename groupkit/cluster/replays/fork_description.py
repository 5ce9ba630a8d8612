"""Describes a new fork: the first sentences of ``timeline.origin``, and what its figures show of the original.

All of it goes into the ``meta`` of the fork's recorder, and is saved with the run. ``timeline/schema.py`` explains the
keys. The user reads the sentences in the order in which they are added. While the fork runs, ``origin.py`` adds more.
Nothing here affects how this fork or a later one runs.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from groupkit.cluster.actions import peer_call
from groupkit.cluster.replays.fork_plan import Change, ForkPlan
from groupkit.cluster.replays.origin import HEADING, add_origin, headings, other_settings
from groupkit.cluster.replays.playback import (
    Call,
    last_request,
)
from groupkit.cluster.replays.replay import (
    apps_sentence,
    note_unchecked_past,
)
from groupkit.cluster.run import TIMEOUT_VERBS
from groupkit.timeline.content.chart import original_of

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.sim.recorder import Recorder


def describe_fork(plan: ForkPlan, change: Change, cluster: Cluster) -> None:
    """Says what was changed in ``cluster``, a fork that stands at its start, and where it may mislead."""
    original = plan.original
    recorder = cluster.recorder

    _write_heading(plan, recorder, change.other_code)
    _note_limits_of_change(plan, recorder)
    _note_limits_of_calls(plan, recorder)
    note_unchecked_past(original, cluster, plan.start)

    # A fork that only continues its original has nothing to be compared with in a figure.
    if plan.start < original.end or plan.overrides_settings:
        recorder.meta["original"] = original_of(original, plan.start)


def _write_heading(plan: ForkPlan, recorder: Recorder, other_code: str) -> None:
    """Begins the origin with a sentence such as "A fork at 6 s, with seed 2.", after those of earlier forks."""
    original = plan.original
    meta = recorder.meta

    clauses = [f"{HEADING}{plan.start:.4g} s"]
    if plan.left_out.omits_faults:
        clauses.append(f"without {plan.left_out.text}")
    if plan.seed is not None:
        clauses.append(f"with seed {plan.seed}")
    if other_code:
        clauses.append(f"with the code of {other_code}")

    # Settings apply from time 0, so they replace those of earlier forks. This heading therefore compares them with the
    # very first run, and the earlier headings lose theirs.
    first_settings = meta.get("first_settings", original.meta)
    differences = other_settings(first_settings, meta)
    if differences:
        meta.setdefault("first_settings", {key: original.meta[key] for key in ("config", "rules")})
        clauses.append(f"with {' and '.join(differences)} from the start")
    earlier_headings = headings(original.recorder, settings=False)

    heading = ", ".join(clauses) + "."
    meta["origin"] = [*earlier_headings, heading, *meta.get("origin", ())]


def _note_limits_of_change(plan: ForkPlan, recorder: Recorder) -> None:
    """Says in the origin where ``without`` or ``seed`` changes less than the user may expect."""
    left_out = plan.left_out
    if left_out.unmatched:
        text = f"No fault is left out, since without= has no row. The verbs of this run are {left_out.unmatched}."
        add_origin(recorder, text, log=True)
    if plan.seed is not None:
        add_origin(recorder, "Timers that were set by then stay as they are.")
    if left_out.effects:  # An example is the crash of a peer whose handler has raised an exception.
        add_origin(recorder, f"No call has caused {left_out.effects}, so that may come again.")


def _note_limits_of_calls(plan: ForkPlan, recorder: Recorder) -> None:
    """Stores when the recorded requests end, for figures. Says in the origin if apps or timeouts are not repeated."""
    calls = plan.calls
    requests_end = _end_of_requests(calls)
    if requests_end:
        recorder.meta["calls_end"] = requests_end

    if plan.original.meta.get("apps"):
        until = max(requests_end, plan.original.end)
        add_origin(recorder, f"{apps_sentence(plan.original)}: the recorded calls come until {until:.4g} s.")

    # Old files record that a request has timed out, but not the timeout that each request had.
    has_timed_out = any(call.verb in TIMEOUT_VERBS for call in calls)
    if has_timed_out and not any(map(_has_timeout, calls)):
        text = "This recording lacks the timeouts of its clients: after a change, they wait without a limit."
        add_origin(recorder, text)


def _end_of_requests(calls: list[Call]) -> float:
    """Returns the time of the last recorded request. The stop of a client counts only if no client keeps running."""
    # The first argument of both calls is the number of the client.
    started = {call.arguments[0] for call in calls if call.verb == "client"}
    stopped = {call.arguments[0] for call in calls if call.verb == "stop_client"}
    if started <= stopped:
        return last_request(calls, "stop_client")
    return last_request(calls)


def _has_timeout(call: Call) -> bool:
    """Whether ``call`` is a request that was recorded with its ``timeout=``."""
    method_call = peer_call(call.verb, call.arguments[1:])  # The first argument is the peer.
    return method_call is not None and "timeout" in method_call.named
