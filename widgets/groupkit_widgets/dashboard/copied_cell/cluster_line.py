"""Writes the call of ``Cluster`` that creates the copy of a recorded cluster."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from groupkit import Cluster, ConsensusConfig, NoOp, Rules, VirtualTime
from groupkit.cluster.peer import peer_names
from groupkit.sim.calls import added_peer_names
from groupkit.sim.links import DEFAULT_LATENCY
from groupkit.sim.places import Latencies
from groupkit.timeline.schema import FIRST_LEADER
from groupkit_widgets.dashboard.copied_cell.snapshot import Snapshot
from groupkit_widgets.dashboard.copied_cell.values import Code, source_of


def first_peers(run: Snapshot) -> list[str]:
    """Returns the names of the peers that a cluster was created with."""
    added = added_peer_names(run.inputs[: run.call_count])
    return [peer for peer in run.peers if peer not in added]


def cluster_call(run: Snapshot) -> Code:
    """Returns the call with the recorded arguments, except for defaults, ``storage`` and ``strict``.

    Its pace is infinite, because at any other pace, some time would pass before the clock could be paused.
    """
    meta, peers = run.meta, first_peers(run)
    has_class_for_each_peer = isinstance(run.machine, Mapping)
    count_or_names = len(peers) if peers == peer_names(len(peers)) else peers
    first = run.machine if has_class_for_each_peer else count_or_names

    named: dict[str, Any] = {}
    if "protocol" not in meta:
        named["machine"] = None if run.machine is NoOp else run.machine
        named["quorum"] = None if meta["quorum"] == "members" else str(meta["quorum"])
        named["rules"] = Rules(**meta["rules"]) if meta["rules"] else None
        named["leader"] = meta.get(FIRST_LEADER)
    elif not has_class_for_each_peer:
        named["node"] = run.machine
    named |= {"seed": meta["seed"], **Latencies.from_meta(meta).as_arguments(peers)}
    if named["latency"] == DEFAULT_LATENCY:
        del named["latency"]
    if (app_time := meta.get("app_time", "real")) != "virtual":
        named["app_time"] = app_time if app_time == "real" else VirtualTime(**(app_time["start"] or app_time["given"]))
    named["invariants"] = run.invariants or None

    given = {name: value for name, value in named.items() if value is not None}
    texts = [source_of(first), *(f"{name}={source_of(value)}" for name, value in given.items())]
    values = [Cluster, first, *given.values()]
    if "protocol" not in meta and (config := _config_call(meta["config"], peers)):
        texts.append(f"config={config}")
        values.append(ConsensusConfig)
    return Code(f"Cluster({', '.join(texts)}, pace=float('inf'))", values)


def _config_call(recorded: Mapping[str, Any], peers: list[str]) -> str:
    """Returns the call that creates the recorded configuration, or "" if it is the default."""
    settings = {"pipelining": False, **recorded, "voters": [str(voter) for voter in recorded["voters"] or peers]}
    del settings["quorum"]  # It is an argument of ``Cluster`` too.
    chosen_by_cluster = {"bootstrap_delay": 0.0, "voters": peers}

    def changes_from(config: ConsensusConfig) -> list[str]:
        usual = vars(config) | chosen_by_cluster
        return [f"{name}={source_of(value)}" for name, value in settings.items() if value != usual[name]]

    if not changes_from(ConsensusConfig.etcd()):
        return "ConsensusConfig.etcd()"
    changes = changes_from(ConsensusConfig())
    return f"ConsensusConfig({', '.join(changes)})" if changes else ""
