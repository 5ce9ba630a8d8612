"""Decides how a copied cell repeats a run.

Normally, the cell creates a cluster and makes every call, so it needs nothing but the user's classes. It refers to the
original cluster only in two cases:

- The run has too many calls to read. The original then provides the requests, and the cell still makes the faults.
- The run is a fork that no public call can build from scratch. The cell replays it up to that point.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from groupkit import Network, fork, replay
from groupkit.cluster.recorded_calls import FORK_VERBS, REQUEST_VERBS, VERBS
from groupkit.sim.calls import OFFLINE, StartClient, calls_in
from groupkit.sim.world import TIME_TOLERANCE
from groupkit_widgets.dashboard.copied_cell.call_lines import VERBS_WITHOUT_LINE, CallLine, CallWriter
from groupkit_widgets.dashboard.copied_cell.cluster_line import cluster_call
from groupkit_widgets.dashboard.copied_cell.script import Script, exact_durations, shortest_between
from groupkit_widgets.dashboard.copied_cell.snapshot import Point, Snapshot
from groupkit_widgets.dashboard.copied_cell.values import Code
from groupkit_widgets.dashboard.notebook_names import free_name, name_of

MAX_CALLS: Final = 500  # A run is too long to write out if it needs more lines with calls, or more characters.
MAX_CHARACTERS: Final = 100_000
UPCOMING_COMMENT: Final = (
    "# The original is a fork, which has yet to repeat these calls.\n"
    "# From the first of them on, the copy can differ in the order of events."
)


def cell_of(network: Network) -> str:
    """Returns the cell that repeats the run of ``network`` up to now, and shows the copy."""
    run = Snapshot(network)
    script = script_of(run)
    script.stop_at_end(run)
    upcoming = upcoming_lines(script, run)
    if upcoming:
        script.add(Code(UPCOMING_COMMENT), is_for_later=True)
    for call in upcoming:
        delay, *_ = exact_durations(script.end.time, max(script.end.time, call.point.time))
        script.add(_scheduled(script, call, delay), is_for_later=True)
    return script.as_cell(network)


def script_of(run: Snapshot) -> Script:
    """Returns the script that creates a copy of the cluster, and repeats all calls that it has made."""
    script = Script(free_name("again"))
    script.notes += run.notes
    writer, positions = CallWriter(run, script.variable), range(run.call_count)
    calls, unwritable = _if_few(writer.lines(positions)), _calls_up_to_last_unwritable(run)

    if run.can_replay and calls is None and not unwritable and _repeat_requests_by_fork(script, run, writer):
        return script
    if run.can_replay and calls is None:
        first = max(unwritable, _calls_up_to_last_request(run), run.call_count - MAX_CALLS)
        calls = list(writer.lines(positions[_replay(script, run, first, "the run has too many calls to list") :]))
    elif run.can_replay and unwritable:
        reason = "only a fork can omit a random fault or skip the number of a client"
        calls = list(writer.lines(positions[_replay(script, run, unwritable, reason) :]))
    else:
        _create(script, run)
    if calls is None:
        script.note_missing("the requests, because there are too many to list and this run cannot be replayed.")
        calls = list(writer.lines([position for position in positions if not _is_request(run, position)]))

    for call in calls:
        script.go_to(call.point)
        script.add_call(call)
    return script


def upcoming_lines(script: Script, run: Snapshot) -> list[CallLine]:
    """Returns the lines for the calls that a fork has yet to repeat, or notes that they are missing."""
    calls = _if_few(CallWriter(run, script.variable).lines(range(run.call_count, len(run.inputs))))
    if calls is None or any(call.missing or run.call_at(call.position).verb in FORK_VERBS for call in calls):
        script.notes.append(f"Missing: the calls that this fork has yet to repeat after {run.end.time:.2f} s.")
        return []
    return calls


def _if_few(lines: Iterable[CallLine]) -> list[CallLine] | None:
    """Returns the lines, or None as soon as they are too many or too long for a cell."""
    found, characters = [], 0
    for line in lines:
        found.append(line)
        characters += len(line.code.text)
        if len(found) > MAX_CALLS or characters > MAX_CHARACTERS:
            return None
    return found


def _create(script: Script, run: Snapshot) -> None:
    if "cluster" in run.meta:
        call = cluster_call(run)
    else:
        script.note_missing("the code that creates the network and lets its peers join. Replace the ... below.")
        call = Code("...")
    script.add(call._replace(text=f"{script.variable} = {call.text}"))
    script.add(Code(f"{script.variable}.clock.pause()"))


def _scheduled(script: Script, call: CallLine, delay: float) -> Code:
    """Returns the code that makes a call after ``delay``. Unlike a scheduled fault, a function is not an event.

    The function receives its cluster from ``at``, because another cell may assign the variable before the call is due.
    """
    name = script.variable
    return call.code._replace(text=f"{name}.at({delay!r}, lambda {name}: {call.expression})")


# -- cells that need the original


def _original(script: Script, run: Snapshot, reason: str) -> str:
    """Returns the variable that holds the original cluster. If the notebook has none, the user must fill it in."""
    if variable := name_of(run.network()):
        script.notes.append(f"This cell needs the original cluster in `{variable}`, because {reason}.")
        return variable
    variable = free_name("original")
    script.notes.append(f"Replace the ... below with the original cluster. This cell needs it, because {reason}.")
    script.add(Code(f"{variable} = ..."))
    return variable


def _replay(script: Script, run: Snapshot, count: int, reason: str) -> int:
    """Begins the script with a replay of at least ``count`` inputs, and returns how many it replays."""
    # A replay finishes its last moment, after an unknown number of events, so ``step`` cannot come next.
    time = run.call_at(count - 1).time
    while count < run.call_count:
        point = run.point_of(count)
        if not point.is_inside_moment and point.time > time + TIME_TOLERANCE:
            break
        time, count = point.time, count + 1
    until = shortest_between(time, run.call_at(count).time if count < run.call_count else run.end.time)
    is_whole = count == run.call_count and until == run.end.time
    # Only without ``until`` does a replay stop inside a moment.
    limit = "" if is_whole and run.end.is_inside_moment else f", until={until!r}"
    script.add(Code(f"{script.variable} = replay({_original(script, run, reason)}.timeline{limit})", [replay]))
    script.end = run.end if is_whole else Point(until, None)
    return count


def _repeat_requests_by_fork(script: Script, run: Snapshot, writer: CallWriter) -> bool:
    """Writes a fork that repeats everything except the faults, and then the faults. Returns whether that is useful.

    A replay would hide each fault that precedes the last request.
    """
    positions = [position for position in range(run.call_count) if run.call_at(position).action.verb in VERBS]
    has_forked = any(calls_in(run.inputs, *FORK_VERBS))
    if has_forked or not positions or positions[0] >= _calls_up_to_last_request(run):
        return False
    faults = _if_few(writer.lines(positions))
    if faults is None:
        return False

    original = _original(script, run, "the run has too many requests to list")
    recording = f"{original}.timeline.until({shortest_between(run.call_at(run.call_count - 1).time, run.end.time)!r})"
    script.add(Code("# This fork repeats the recorded requests at their times, but none of the faults."))
    script.add(Code(f"{script.variable} = fork({recording}, 0, without='all', pace=float('inf'))", [fork]))
    for fault in faults:
        if fault.point.time > script.end.time and not fault.point.is_inside_moment and _precedes_request(run, fault):
            # ``advance`` would let the fork make the requests of that moment first.
            delay, *_ = exact_durations(script.end.time, fault.point.time)
            script.add(_scheduled(script, fault, delay))
        else:
            script.go_to(fault.point)
            script.add_call(fault)
    return True


def _precedes_request(run: Snapshot, fault: CallLine) -> bool:
    """Whether a call that is not a fault follows ``fault`` at the same time."""
    for position in range(fault.position + 1, run.call_count):
        call = run.call_at(position)
        if call.time > fault.point.time:
            break
        if call.action.verb not in VERBS and call.verb not in VERBS_WITHOUT_LINE:
            return True
    return False


def _is_request(run: Snapshot, position: int) -> bool:
    verb = run.call_at(position).verb
    return verb == OFFLINE or verb in REQUEST_VERBS


def _calls_up_to_last_request(run: Snapshot) -> int:
    return next((position + 1 for position in reversed(range(run.call_count)) if _is_request(run, position)), 0)


def _calls_up_to_last_unwritable(run: Snapshot) -> int:
    """Returns the number of inputs up to the last one that only a fork can have made, or 0 if there is none.

    A fork reserves the numbers of the clients that it has yet to start, and a client's number affects the run.
    """
    count = last_client = 0
    for position, call in enumerate(calls_in(run.inputs[: run.call_count])):
        if call.verb == "skip_random_faults":
            count = position + 1
        elif call.verb == "client" and isinstance(client := call.details, StartClient):
            if client.number != last_client + 1:
                count = position + 1
            last_client = max(last_client, client.number)
    return count
