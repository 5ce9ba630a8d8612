"""The descriptions of all fault verbs in a recording, Raft's included, and what follows from them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from groupkit.sim.verbs import WORLD_VERBS, Description

Call = tuple[Any, ...]  # a verb and its arguments
PeerFaults = Mapping[str, tuple[Any, ...]]  # the lasting faults of one peer: verb -> recorded arguments

RAFT_VERBS: Final[dict[str, Description]] = {
    "timeout_now": Description("", menu=("Let its election timer run out",)),
    "align_timers": Description(world_row="due+", acts_on="network"),
    "spread_timers": Description(world_row="due+", acts_on="network"),
    "fail_disk": Description("whole", ended_by=("mend_disk",), stops=True, widget=False, label="failing disk"),
}
DESCRIPTIONS: Final = {**WORLD_VERBS, **RAFT_VERBS}
CUTTING: Final = frozenset(verb for verb, one in DESCRIPTIONS.items() if one.cuts)
LINK_VERBS: Final = CUTTING | {verb for verb, one in DESCRIPTIONS.items() if one.acts_on == "links"}
PEER_VERBS: Final = tuple(verb for verb, one in DESCRIPTIONS.items() if one.acts_on == "peer")


def undo(verb: str, peer: Any) -> list[Call]:
    """The calls that end a cut, or a fault of ``peer``."""
    described = DESCRIPTIONS[verb]
    if described.cuts:
        return [("heal",)]
    if described.normal:
        return [(verb, peer, *described.normal)]
    if described.ended_by and described.acts_on == "peer":
        return [(described.ended_by[0], peer), *[("restart", peer)] * described.stops]
    return []


def undo_all(peer: Any) -> list[Call]:
    """The calls that end all faults of ``peer`` but cuts: repairs, then the restart, then the normal values."""
    calls = dict.fromkeys(call for verb in PEER_VERBS if verb not in CUTTING for call in undo(verb, peer))
    return sorted(calls, key=lambda call: (bool(DESCRIPTIONS[call[0]].normal), call[0] == "restart"))


def faults_after(before: PeerFaults, verb: str, args: tuple[Any, ...]) -> PeerFaults:
    """The lasting faults of a peer after a row about it."""
    described = DESCRIPTIONS[verb]
    after = {name: value for name, value in before.items() if verb not in (name, *DESCRIPTIONS[name].ended_by)}
    if described.ended_by or (described.normal and args != described.normal):
        after[verb] = args
    return after


def label_of(verb: str, args: tuple[Any, ...]) -> str:
    """A lasting fault in a few words; "" if pictures have a sign for it."""
    return DESCRIPTIONS[verb].label.format(*args)


def labels_of(faults: PeerFaults) -> dict[str, str]:
    """Verb -> label, of those faults that have one."""
    return {verb: label for verb, args in faults.items() if (label := label_of(verb, args))}
