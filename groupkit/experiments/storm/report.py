"""Builds the report of a failed storm (a test with random faults) for notebooks, ``groupkit storm`` and pytest.

A failed storm is usually *shrunk*, which means that it is rerun with fewer and fewer actions. All times, peers and
values in a report come from the single run that the report's script reproduces. This is the shrunk run
(``storm.shown``) if there is one. The warnings (``storm.doubt``) are the exception. They come from the original run,
because only that run is checked for possible causes such as reading the real clock.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.invariants import name_of
from groupkit.cluster.network import nodes_of, run_of
from groupkit.experiments.explore.models.global_state import Outside
from groupkit.experiments.storm.plan import NodePlan, Plan
from groupkit.experiments.storm.secrets import without_secrets
from groupkit.experiments.storm.trace import named_value, source_of
from groupkit.invariants import DECLARED_STATELESS
from groupkit.nodes.adapter import declared_state
from groupkit.nodes.host import NodeHost
from groupkit.plain import attributes, short_repr
from groupkit.plain.user_code import module_of, package_of, under_test
from groupkit.raft.host import RaftHost
from groupkit.runtime.notebook.interrupts import in_notebook
from groupkit.timeline.schema import TIME
from groupkit.timeline.sentences import sentence

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.experiments.storm.play import Storm

LAST_EVENTS: Final = 12  # the number of final events that a report shows, and of final printed lines
LAST_FAULTS: Final = 30  # the limit on faults in a report; a storm that was not shrunk can have hundreds
BAR_TITLE: Final = "shrinking storm"  # the title of the progress bar that is shown before the report
INTERRUPTED: Final = "shrinking was interrupted, so some of these actions may not be needed"
MESSAGES_SEARCHED: Final = 1000  # how many of the most recently sent messages are searched for the last arrivals
MOST_STATES: Final = 5  # the maximum number of distinct peer states in a report


def report(storm: Storm, again: str = "") -> str:
    """Returns the report of a failed storm.

    ``again`` is the call or shell command that reproduces the failure. The report ends with a cell or a script, and
    contains no empty lines before that part.
    """
    run = storm if storm.shown is None else storm.shown
    failure = run.harm.removesuffix(f"\n{run.doubt}")  # ``harm`` may end with the warnings, which get their own lines
    first_line, _, further_lines = run.trace.error.partition("\n")
    error = first_line if further_lines in failure else run.trace.error  # do not print a long explanation twice
    warnings = [*storm.doubt.splitlines(), *filter(None, [storm.hashing.note])]
    if isinstance(storm.plan, NodePlan) and storm.cluster is not None:
        warnings += nodes_of(storm.cluster).around.notices.values()
    lines = [
        str(storm.plan),
        *_shrunk_to(storm),
        f"FAILED: {failure}",
        *[f"warning: {text}" for text in warnings],
        *_outside_memories(run),
        *([f"again: {again}"] if again else []),
        *_section("where", [*run.trace.text.splitlines(), *error.splitlines()]),
        *_section("the state at the end", run.states),
        *_section(_events_heading(storm), run.events),
        *_section("the code under test", _code_under_test(run)),
    ]
    text = without_secrets("\n".join(line or " " for line in "\n".join(lines).splitlines()))
    return f"{text}\nas a cell:\n\n{storm.cell}" if in_notebook() else f"{text}\nas a script:\n\n{storm.script}"


def _outside_memories(run: Storm) -> Iterator[str]:
    """Yields a hint if the violated invariant uses an outside variable, which could carry data between runs."""
    for check in run.plan.invariants:
        is_violated = run.harm.startswith(f"{name_of(check)} violated") and package_of(check) != "groupkit"
        names = []
        if is_violated and not hasattr(check, DECLARED_STATELESS):
            with suppress(Exception):  # a global may be anything, such as a proxy
                names = Outside([check]).names
        if names:
            yield (
                f"note: {name_of(check)} uses {', '.join(names)}, which outlives a run. If the invariant stores state "
                "there, an earlier run may have caused this failure. Keep the state in an object with a __call__ method"
            )


def _code_under_test(run: Storm) -> list[str]:
    """Returns the source of the user's classes and apps, unless the traceback or the script already shows it."""
    raised_in_tested_code = run.trace.where is not None and not run.trace.of_check  # not in a check or an invariant
    if raised_in_tested_code:
        return []
    subjects = [subject for subject in under_test(subjects_of(run.plan)) if package_of(subject) != "groupkit"]
    # Outside a notebook the report ends with a script, which repeats the definitions from ``__main__``.
    in_script = not in_notebook() and all(module_of(subject) == "__main__" for subject in subjects)
    return [] if in_script else source_of(subjects, without=run.trace.text)


def subjects_of(plan: Plan | NodePlan) -> list[Any]:
    """Returns the code that a storm tests: its state machine or node classes, and its ``setup``."""
    if isinstance(plan, Plan):
        return [plan.machine, plan.setup]
    return [plan.peers if isinstance(plan.peers, Mapping) else plan.node, plan.setup]


def _section(heading: str, lines: Sequence[str]) -> list[str]:
    return [f"{heading}:", *[f"  {line}" for line in lines]] if lines else []


def _shrunk_to(storm: Storm) -> Iterator[str]:
    if storm.shown is not None:
        plan = storm.shown.plan
        peers = f" on {_count(plan.peers, 'peer')}" if plan.peers != storm.plan.peers else ""
        yield f"shrunk to {_count(len(plan.actions), 'action')}{peers}; everything below describes that run"
    if storm.note:
        yield storm.note


def _count(number: int, thing: str) -> str:
    return f"{number} {thing}{'' if number == 1 else 's'}"


def _events_heading(storm: Storm) -> str:
    faults = "the faults" if storm.smallest is None else "the faults of the shrunk run"
    return f"{faults}, and the last lines of the apps" if storm.at_end else f"{faults}, and the last events"


def with_variable(command: str, hash_seed: int | None) -> str:
    """Returns ``command`` prefixed with a shell assignment of ``PYTHONHASHSEED``, unless ``hash_seed`` is None."""
    if hash_seed is None:
        return command
    variable = f"PYTHONHASHSEED={hash_seed}"
    return f"set {variable}&& {command}" if os.name == "nt" else f"{variable} {command}"


def changing_rows(rows: Iterable[Any], latency: tuple[float, float]) -> Iterator[Any]:
    """Yields the recorded rows, skipping those that set a link's setting to the value that it already has.

    ``latency`` is the latency of a link without faults.
    """
    settings: dict[tuple[str, str, str], object] = {}
    for row in rows:
        match row:
            case (_, "fault", src, "link", (dst, setting, value)):
                if value == settings.get((src, dst, setting), latency if setting == "latency" else 0.0):
                    continue
                settings[src, dst, setting] = value
        yield row


def last_events(rows: Sequence[Any], at_end: bool, others: Iterable[tuple[float, str]] = ()) -> tuple[str, ...]:
    """Describes the faults, the printed or logged lines, and the last events of a failed run, one per line.

    ``others`` holds additional ``(time, text)`` events. ``at_end`` means that the failure was detected only by the
    final checks, long after its cause. The last events and ``others`` are irrelevant in that case, and are omitted.
    """
    faults = [place for place, (_, kind, *_) in enumerate(rows) if kind == "fault"]
    printed = [place for place, (_, kind, *_) in enumerate(rows) if kind == "print"]
    last = () if at_end else range(len(rows))[-LAST_EVENTS:]
    places = sorted({*faults[-LAST_FAULTS:], *printed[-LAST_EVENTS:], *last})
    events = [*(() if at_end else others), *[(rows[place][TIME], sentence(rows[place])) for place in places]]
    return tuple(f"{time:10.4f} s  {text.splitlines()[0]}" for time, text in sorted(events, key=itemgetter(0)))


def last_arrivals(cluster: Cluster) -> list[tuple[float, str]]:
    """Returns the last requests and messages of a user-defined protocol, with the time each arrived or was lost."""
    recorder, now, events = cluster.recorder, cluster.clock.now, []
    for _, time, verb, *arguments in recorder.inputs:
        if verb == "request":
            peer, value, *_ = arguments
            events.append((time, f"a client asks {peer} for {short_repr(value)}"))
    for number, _, arrival, src, dst, message in recorder.sent[-MESSAGES_SEARCHED:]:
        # Only lost or duplicated messages have a fate, which is a reason such as "cut" or "down", and its time.
        fate, fate_time = recorder.fates.get(number, ("", arrival))
        if fate in ("", "duplicate"):
            time, how = arrival, f"arrives at {dst}"
        else:
            time, how = fate_time, f"misses {dst}: {fate}"
        if time is not None and time <= now:  # skip messages that are still in flight
            events.append((time, f"{message!r} from {src} {how}"))
    return sorted(events, key=itemgetter(0))[-LAST_EVENTS:]


def states_of(cluster: Cluster) -> tuple[str, ...]:
    """Returns lines that show the attributes of the user's nodes or machines, grouping peers with equal states."""
    # The key is the full text of a state, followed by its truncated lines. The value lists the peers in that state.
    groups: dict[tuple[str, ...], list[str]] = {}
    for peer, process in run_of(cluster).world.processes.items():
        for host in process.hosts.values():
            state = attributes(host.replica.machine if isinstance(host, RaftHost) else host.node)
            if isinstance(host, NodeHost) and host.has_adapter:
                state |= declared_state(host.node, (*host.durable, *host.recording.shows)) | _differing_entries(host)
            if state:
                texts = [f"  {named_value(name, value)}" for name, value in state.items()]
                peers = groups.setdefault((short_repr(state, sys.maxsize), *texts), [])
                peers.append(peer if process.alive else f"{peer} (down)")
    lines = []
    for (_, *texts), peers in list(groups.items())[:MOST_STATES]:
        lines += [", ".join(peers), *texts]
    return tuple(lines)


def _differing_entries(host: NodeHost) -> dict[str, Any]:
    """Returns the part of an adapter's log that starts at the first entry that conflicts with another peer's log.

    If no entries conflict, the part starts where the shortest log ends. The result is empty if the part would be empty
    or would be the whole log.
    """
    with suppress(Exception):  # the node may have no log, for example after a handler failed
        log, logs = host.node.log, [other.node.log for other in host.shared.hosts.values()]
        places = [place for other in logs for place, (ours, theirs) in enumerate(zip(log, other)) if ours != theirs]
        if 0 < (first := min(places or map(len, logs))) < len(log):
            return {f"log[{first}:]": log[first:]}
    return {}
