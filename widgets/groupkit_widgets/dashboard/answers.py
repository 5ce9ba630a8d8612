"""Answers to a page that change nothing: the text of one message, and cells that build the same group."""

from __future__ import annotations

import collections
from bisect import bisect_left
from typing import Any

from groupkit import ConsensusConfig, Network
from groupkit.cluster.peer import peer_names
from groupkit.sim.places import Latencies
from groupkit.sim.recorder import Recorder
from groupkit.timeline.protocols import kind_of, recorded
from groupkit.timeline.sentences import entry_of
from groupkit_widgets.dashboard.actions import MACHINES, name_of

ENTRIES_READ = 5


def message(network: Network, number: int) -> dict[str, Any]:
    """The content of a message and what happened to it, as lines of text."""
    recorder = network.recorder
    messages = recorder.messages
    place = bisect_left(messages, number, key=lambda one: one[0])
    if place >= len(messages) or messages[place][0] != number:
        return {"number": number, "lines": ["the recorder no longer has this message"], "here": False}
    _, sent, arrival, src, _, what = messages[place]
    fate = recorder.fates.get(number)
    lost = fate is not None and fate[0] != "duplicate"
    here = arrival is not None and arrival > network.clock.now and not lost
    content = _content(recorder, what, str(src), sent)
    lines = [what.brief(), *content[:ENTRIES_READ]]
    if len(content) > ENTRIES_READ:
        lines.append(f"… {len(content) - ENTRIES_READ} more")
    if fate is not None and lost:
        lines.append(f"did not arrive: {fate[0]}, at {fate[1]:.4f} s")
    elif arrival is not None and not here:
        lines.append(f"has arrived, at {arrival:.4f} s")
    return {"number": number, "lines": lines, "here": here, "kind": kind_of(what)}


def _content(recorder: Recorder, what: Any, src: str, sent: float) -> list[str]:
    """The commands or log entries in a message. Of entries it has only the indexes: the sender's log has the rest."""
    field = recorded(recorder).carrying.get(what.kind)
    if field is None:
        return []
    content = getattr(what, field)
    if what.kind == "forward":
        return [f"carries {entry_of(one)[1]}" for one in content]
    wanted = dict.fromkeys(list(content)[: ENTRIES_READ + 1], "")
    for row in reversed(recorder.rows):
        if all(wanted.values()):
            break
        if row[1] == "log" and row[2] == src and row[0] <= sent:
            for index, entry in enumerate(row[4], start=row[3]):
                if wanted.get(index) == "":
                    term, text = entry_of(entry)
                    wanted[index] = f"index {index}: {text}, of term {term}"
    return [wanted.get(index) or f"index {index}" for index in content]


# -- A cell that builds the same group -----------------------------------------------------------------------------

TIMES = ("heartbeat_interval", "heartbeat_jitter", "election_timeout", "election_timeout_jitter")
OTHERS = ("max_missed_heartbeats", "forward_timeout", "query_timeout", "snapshot_every")  # only if not the default


def recipe(network: Network) -> str:
    """A cell that builds a group like this one, with its times written out so that they can be changed."""
    meta = network.recorder.meta
    config, default = meta["config"], ConsensusConfig()
    names = [*TIMES, *(name for name in OTHERS if config[name] != getattr(default, name))]
    machine, rules = meta["machine"], meta["rules"]
    imports = ["Cluster", "ConsensusConfig", *(["Rules"] if rules else []), *([machine] if machine in MACHINES else [])]
    arguments = [_peers(meta["peers"]), f"machine={machine}", "config=config", f"seed={meta['seed']!r}"]
    arguments += [f"{name}={value!r}" for name, value in _latencies(network).items()]
    if meta["quorum"] != "members":
        arguments.append(f"quorum={meta['quorum']!r}")
    if rules:
        arguments.append(f"rules=Rules({', '.join(f'{name}={on!r}' for name, on in rules.items())})")
    lines = [
        f"from groupkit import {', '.join(sorted(imports))}",
        "from groupkit_widgets import Dashboard",
        "",
        "# These times, in seconds, are part of the group's id: with other times it is another group.",
        "config = ConsensusConfig(",
        *(f"    {name}={config[name]!r}," for name in names),
        ")",
        f"{name_of(network)} = Cluster({', '.join(arguments)})",
        f"Dashboard({name_of(network)})",
    ]
    return "\n".join(lines)


def _peers(names: list[str]) -> str:
    """A count, if the peers have the default names."""
    return str(len(names)) if names == peer_names(len(names)) else repr([str(name) for name in names])


def _latencies(network: Network) -> dict[str, Any]:
    """The arguments ``latency`` and ``places`` of a cluster whose links are as most links are now."""
    peers = network.recorder.meta["peers"]
    built = Latencies.of_run(network.recorder.meta)
    wires = network.view()["wires"].items()
    changed = [link["latency"] for ends, link in wires if link["latency"] != built.between(*ends)]
    unchanged = len(peers) * (len(peers) - 1) - len(changed)
    usual, links = max(collections.Counter(changed).items(), key=lambda item: item[1], default=(built.default, 0))
    found = built.as_arguments(peers)
    if links > unchanged:
        found["latency"] = tuple([round(end, 9) for end in usual])
    return found
