"""Adds a text to a storm that held: which of the named kinds of faults could not happen.

If none of them could, the storm had no faults, and gets a ``doubt``, which becomes a warning. Otherwise it gets a
``note``, which ``print`` shows. A kind that this seed has only not drawn is not mentioned: other seeds draw it.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from groupkit.experiments.storm.faults import (
    FEWEST_PEERS,
    FEWEST_PEERS_TO_CUT,
    ISOLATED_LEADER,
    NEED_LEADER,
    NODE_FAULTS,
)

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.experiments.storm.play import Storm


def with_note(result: Storm, text: str) -> Storm:
    """Returns ``result`` with a further line in its ``note``, if it held."""
    return replace(result, note="\n".join(filter(None, [result.note, text]))) if result else result


def with_left_out(result: Storm, named: Sequence[str], reasons: Mapping[str, str], may_warn: bool = True) -> Storm:
    """Returns ``result`` with a text about the ``named`` kinds that have one of these ``reasons`` not to happen."""
    kinds_by_reason: dict[str, list[str]] = {}
    for kind in named:
        if kind in reasons:
            kinds_by_reason.setdefault(reasons[kind], []).append(repr(kind))
    if not kinds_by_reason:
        return result
    text = "; ".join(f"{', '.join(kinds)} {reason}" for reason, kinds in kinds_by_reason.items())
    if not (may_warn and all(kind in reasons for kind in named)):
        return with_note(result, f"some faults were left out: {text}")
    doubt = f"this storm had no faults: {text}. Name other faults, such as 'crash'"
    if any(kind in NEED_LEADER for kind in named):
        doubt += "; those about the leader need the attributes role, term and leader"
    return replace(result, doubt=result.doubt or doubt)


def too_few_peers(count: int) -> dict[str, str]:
    """Returns the reason for each kind that needs more than ``count`` peers."""
    fewest = dict.fromkeys(NODE_FAULTS, 2) | FEWEST_PEERS | FEWEST_PEERS_TO_CUT
    return {kind: f"cannot be used with fewer than {least} peers" for kind, least in fewest.items() if count < least}


def has_missed_the_leader(cluster: Cluster, aimed: Sequence[str]) -> bool:
    """Whether the ``aimed`` kinds of faults have hit no leader, and there is none even now, after the faults."""
    verbs = ["isolate" if kind == ISOLATED_LEADER else "freeze" for kind in aimed]
    for row in cluster.recorder.rows:
        match row:
            case (_, "fault", _, verb, _) if verb in verbs:
                return False
    return cluster.leader() is None
