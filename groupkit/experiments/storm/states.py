"""Shows the attributes of the user's nodes or state machines at the end of a failed storm."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any, Final, NamedTuple

from groupkit.cluster.cluster import Cluster
from groupkit.cluster.network import run_of
from groupkit.experiments.storm.cut_values import LongValue, first_differences
from groupkit.experiments.storm.trace import long_value, named_value
from groupkit.internal.report_layout import REPORT_WIDTH, labelled, paragraph
from groupkit.internal.secrets import Secrets, masked
from groupkit.nodes.adapter import declared_state
from groupkit.nodes.host import NodeHost
from groupkit.plain import attributes
from groupkit.raft.host import RaftHost

MAX_STATES: Final = 5  # the maximum number of distinct states that are shown


class _Attribute(NamedTuple):
    shown: str  # such as "total = 3"
    full: LongValue  # distinguishes long values that look the same after truncation


States = dict[tuple[_Attribute, ...], list[str]]  # For each state, the peers that have it, such as "a" or "b (down)".


def states_of(cluster: Cluster) -> States:
    """Returns the attributes of the user's nodes or machines, grouping peers with equal states."""
    groups: States = {}
    for peer, process in run_of(cluster).world.processes.items():
        for host in process.hosts.values():
            state = attributes(host.replica.machine if isinstance(host, RaftHost) else host.node)
            if isinstance(host, NodeHost) and host.has_adapter:
                state |= declared_state(host.node, (*host.durable, *host.recording.shows)) | _differing_entries(host)
            if state:
                key = tuple(_Attribute(named_value(*item), long_value(*item)) for item in state.items())
                groups.setdefault(key, []).append(peer if process.alive else f"{peer} (down)")
    return groups


def full_texts(states: States) -> list[str]:
    """Returns each attribute as the text of a pair ``(name, value)``, neither shortened nor masked."""
    return [f"({full.name!r}, {full.text})" for state in states for _, full in state]


def state_lines(states: States) -> tuple[str, ...]:
    """Returns the value of ``Storm.states``: each group of peers, followed by one line per attribute."""
    lines = []
    for state, peers in list(states.items())[:MAX_STATES]:
        lines += [", ".join(peers), *[f"  {attribute.shown}" for attribute in state]]
    return tuple(lines)


def state_table(states: States, secrets: Secrets) -> list[str]:
    """Returns the report's section. An attribute that is equal in all states is shown only once."""
    if not states:
        return []
    first, *others = states
    common = [attribute for attribute in first if others and all(attribute in other for other in others)]
    rows = [("all", common)] if common else []
    for state, peers in list(states.items())[:MAX_STATES]:
        rows.append((", ".join(peers), [attribute for attribute in state if attribute not in common]))

    width = REPORT_WIDTH - max(len(f"  {label}  ") for label, _ in rows)
    lines = labelled((label, _packed(own, width, secrets) or "no other attributes") for label, own in rows)
    if omitted := [peer for peers in list(states.values())[MAX_STATES:] for peer in peers]:
        lines += paragraph(f"... omitted: {', '.join(omitted)}", "  ")
    if differences := labelled(_hidden_differences(states, secrets)):
        lines += ["where the shortened values first differ:", *differences]
    return ["the state at the end:", *lines]


def _hidden_differences(states: States, secrets: Secrets) -> Iterator[tuple[str, str]]:
    """Yields (peers, excerpt) for the values of an attribute that are cut off before they differ."""
    alike: dict[str, dict[LongValue, list[str]]] = {}  # the peers, by the printed text and the whole value
    for state, peers in list(states.items())[:MAX_STATES]:
        for shown, full in state:
            alike.setdefault(masked(shown, secrets), {}).setdefault(full, []).extend(peers)
    for holders in alike.values():
        for value, excerpt in first_differences(holders, secrets):
            yield ", ".join(holders[value]), excerpt


def _packed(state: Iterable[_Attribute], width: int, secrets: Secrets) -> str:
    """Puts as many whole attributes on each line as fit into ``width`` characters."""
    lines: list[str] = []
    for attribute in state:
        text = masked(attribute.shown, secrets)
        if lines and len(f"{lines[-1]}; {text}") <= width:
            lines[-1] += f"; {text}"
        else:
            lines.append(text)
    return "\n".join(lines)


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
