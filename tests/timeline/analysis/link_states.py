"""Reads the state of each link from a live cluster."""

from __future__ import annotations

from groupkit import Cluster


def seen(cluster: Cluster) -> list[list[object]]:
    """Returns the links of the live cluster that are cut or have changed settings, as ``Links.as_lists`` does."""
    built = list(cluster.recorder.meta["latency"])
    found: list[list[object]] = []
    for ends, link in sorted(cluster.view()["wires"].items()):
        settings = [list(link["latency"]), link["loss"], link["duplicate"], link["reorder"]]
        found.append([*ends, link["cut"], *(settings if settings != [built, 0.0, 0.0, 0.0] else [])])
    return found
