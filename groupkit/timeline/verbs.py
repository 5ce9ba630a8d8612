"""Describes all faults, including Raft's, and derives the links that they cut, their repairs and their labels.

A *verb* is the name of a fault or of a repair, such as "kill" or "restart". ``sim/verbs.py`` describes the verbs that
work with every protocol, and this module adds those that are specific to Raft.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from groupkit.sim.verbs import SETTING_DESCRIPTIONS, WORLD_VERBS, Description, Pair, Words

Call = tuple[Any, ...]  # a verb and its arguments
PeerFaults = Mapping[str, tuple[Any, ...]]  # a peer's active faults: verb -> recorded arguments

# ``peer_row`` and ``world_row`` specify the arguments that are recorded for a fault of one peer, and for a fault of the
# whole network. ``Description`` explains all the fields.
RAFT_VERBS: Final[dict[str, Description]] = {
    "timeout_now": Description(
        peer_row="",  # no arguments
        menu=("Expire election timer",),
        sentence="{who} was told to stand for election at once",
        is_momentary=True,
        words=Words(
            brief="election timer forced to expire",
            one="{who} was told to start an election immediately",
            named="election timer of {who} forced to expire",
        ),
    ),
    "align_timers": Description(
        world_row="due+",  # one or more pairs (peer, deadline)
        acts_on="network",
        is_momentary=True,
        words=Words(named="election timers aligned", active="the election timers had been aligned"),
    ),
    "spread_timers": Description(world_row="due+", acts_on="network"),
    "fail_disk": Description(
        peer_row="whole",  # a whole number: how many writes still succeed
        ended_by=("mend_disk",),
        stops=True,  # a failed write stops the peer, so the repair includes a restart
        widget=False,
        label="failing disk",
        lasted=("had a failing disk", "had failing disks"),
        words=Words(
            noun=("a failing disk", "failing disks"),
            sign="failing disk",
            lane="Disks",
            several="the disks of {who} began to fail",
            named="disk failure after {0:count write} on {who}",
            active="the disk was failing on {who}",
            repaired="the disk failure on {who} was repaired",
        ),
    ),
}
DESCRIPTIONS: Final = {**WORLD_VERBS, **RAFT_VERBS}
LINK_SETTINGS: Final = tuple(SETTING_DESCRIPTIONS)  # what the verb "link" can set
KINDS: Final = {**DESCRIPTIONS, **SETTING_DESCRIPTIONS}  # A *kind* of fault is a verb or a link setting.
CUTTING: Final = frozenset(verb for verb, described in DESCRIPTIONS.items() if described.cuts)
LINK_VERBS: Final = CUTTING | {verb for verb, described in DESCRIPTIONS.items() if described.acts_on == "links"}
PEER_VERBS: Final = tuple(verb for verb, described in DESCRIPTIONS.items() if described.acts_on == "peer")
# The verbs that make one peer unavailable to the others, such as "kill" and "isolate".
DISABLING: Final = frozenset(verb for verb in PEER_VERBS if DESCRIPTIONS[verb].halts or verb in CUTTING)
# The verbs that pause a peer, such as "freeze". Whichever of them is used, the state of the peer is called "frozen".
PAUSING: Final = tuple(verb for verb in PEER_VERBS if DESCRIPTIONS[verb].halts and verb != "kill")
# The verbs after which a paused peer continues, such as "thaw".
RESUMING: Final = frozenset(repair for verb in PAUSING for repair in DESCRIPTIONS[verb].ended_by) - {"kill"}
LOSING: Final = frozenset(kind for kind, described in KINDS.items() if described.effect == "loses")
DELAYING: Final = frozenset(kind for kind, described in KINDS.items() if described.effect == "delays")
# The kinds of fault that can start or prolong an outage.
HINDERING: Final = frozenset(kind for kind, one in KINDS.items() if one.effect or one.halts or one.stops or one.cuts)
# The instantaneous faults. Other verbs without a duration are repairs, or change a setting.
MOMENTARY: Final = frozenset(verb for verb, described in DESCRIPTIONS.items() if described.is_momentary)


def pairs_cut(verb: str, peer: str | None, args: Sequence[Any], peers: Sequence[str]) -> set[Pair]:
    """Returns the (source, destination) pairs that a recorded fault cuts. For most verbs, the set is empty."""
    return set(DESCRIPTIONS[verb].directions_cut(peer, args, peers))


def kind_of(verb: str, args: Sequence[Any]) -> str:
    """Returns the kind of a recorded fault, which is a key of ``KINDS``."""
    if verb == "link":
        _, setting, _ = args
        return str(setting)
    return "latency" if verb == "set_latency" else verb


def word_of(kind: str) -> str:
    """Returns the name that plots use for a fault, such as "isolated" or "slow disk".

    Plots draw a fault that has a duration as a bar. ``content/bars/`` also uses this name to distinguish the kinds of
    bar.
    """
    return KINDS[kind].word or kind.replace("_", " ")


def undo(verb: str, peer: Any) -> list[Call]:
    """Returns the calls that undo the fault ``verb`` on ``peer``, or an empty list if there is nothing to undo.

    A fault that cuts links is undone by healing all links.
    """
    described = DESCRIPTIONS[verb]
    if described.cuts:
        return [("heal",)]
    if described.normal:
        return [(verb, peer, *described.normal)]
    if described.ended_by and described.acts_on == "peer":
        repair = (described.ended_by[0], peer)
        return [repair, ("restart", peer)] if described.stops else [repair]
    return []


def undo_all(peer: Any) -> list[Call]:
    """Returns the calls that undo all possible faults of ``peer``, except for cut links.

    Repairs come first, then the restart, and then the calls that reset a value, such as the clock rate.
    """
    calls = dict.fromkeys(call for verb in PEER_VERBS if verb not in CUTTING for call in undo(verb, peer))
    return sorted(calls, key=lambda call: (bool(DESCRIPTIONS[call[0]].normal), call[0] == "restart"))


def faults_after(before: PeerFaults, verb: str, args: tuple[Any, ...]) -> PeerFaults:
    """Returns a peer's active faults after a fault or a repair. ``before`` is not modified."""
    described = DESCRIPTIONS[verb]
    after = {name: value for name, value in before.items() if verb not in (name, *DESCRIPTIONS[name].ended_by)}
    if described.ended_by or (described.normal and args != described.normal):
        after[verb] = args
    return after


def label_of(verb: str, args: tuple[Any, ...]) -> str:
    """Returns the label of an active fault, such as "frozen", or "" if the fault is drawn as a symbol instead."""
    return DESCRIPTIONS[verb].label.format(*args)


def labels_of(faults: PeerFaults) -> dict[str, str]:
    """Returns the labels of these faults by verb, omitting faults that have no label."""
    return {verb: label for verb, args in faults.items() if (label := label_of(verb, args))}
