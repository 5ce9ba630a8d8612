"""What ``fork(without=...)`` leaves out: from rows of ``timeline.faults()`` to the calls that caused them."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.run import VERBS
from groupkit.plain import short_repr
from groupkit.sim.world import SAME
from groupkit.timeline.analysis.faults import Fault, faults
from groupkit.timeline.verbs import DESCRIPTIONS

if TYPE_CHECKING:
    from groupkit.cluster.replays.playback import Call
    from groupkit.timeline.timeline import Timeline

RANDOM: Final = frozenset({"kill", "restart", "freeze", "thaw", "isolate", "cut", "heal"})  # what random faults do
COLUMNS: Final = ("time", "verb", "peer", "args")
SHOWN: Final = 3  # faults in a sentence


@dataclass(slots=True)
class Omissions:
    """What a fork leaves out.

    - ``places``: the places of calls in the list of recorded calls.
    - ``random``: the times at which random faults do nothing. ``all_random``: they end, and repair nothing.
    - ``first``: the time of the first fault that is left out.
    - ``text`` names the faults. ``effects`` names given rows that no call has caused, so that they may come again.
    """

    places: set[int] = field(default_factory=set)
    random: list[float] = field(default_factory=list)
    all_random: bool = False
    first: float = math.inf
    text: str = ""
    effects: str = ""


def all_faults(calls: Sequence[Call], since: float) -> Omissions:
    """Leaves out every fault and every repair from the time ``since`` on."""
    of_faults = {*VERBS, "stop_random_faults", "skip_random_faults"}
    places = {place for place, call in enumerate(calls) if call.action[0] in of_faults and call.due >= since - SAME}
    return Omissions(places, all_random=True, first=since, text="the later faults")


def given_faults(timeline: Timeline, calls: Sequence[Call], rows: Any) -> Omissions:
    """Leaves out ``rows`` of ``timeline.faults()``: one row, a frame, or a list of rows."""
    recorded = faults(timeline.recorder.rows, timeline.peers, timeline.end)
    given = [fault for fault in _faults_in(timeline, recorded, rows) if fault.verb != "stall"]
    by_verb = defaultdict(list)
    for place, call in enumerate(calls):
        by_verb[call.action[0]].append(place)
    omissions, left_out, effects = Omissions(), [], []
    for fault in given:
        if places := _causes(fault, recorded, calls, by_verb[fault.verb]):
            omissions.places.update(places)
        elif _is_random(fault, recorded):
            omissions.random.append(fault.start)
        else:
            effects.append(fault)
            continue
        left_out.append(fault)
    if effects and not left_out:
        raise ValueError(
            f"{_listed(effects)} cannot be left out: it was no call, but followed from an earlier fault, from the end "
            "of random faults, or from an exception. Leave out the row of its cause"
        )
    omissions.first = min((fault.start for fault in left_out), default=math.inf)
    omissions.text, omissions.effects = _listed(left_out), _listed(effects)
    return omissions


def _faults_in(timeline: Timeline, recorded: list[Fault], rows: Any) -> list[Fault]:
    """The recorded faults that ``rows`` name, in the order of the run."""
    if hasattr(rows, "iterrows"):
        rows = [row for _, row in rows.iterrows()]
    elif not isinstance(rows, list):
        rows = [rows]
    places = defaultdict(list)
    for place, row in enumerate(timeline.faults().itertuples()):
        places[_key(row)].append(place)
    chosen: set[int] = set()
    for row in rows:
        if not all(hasattr(row, column) for column in COLUMNS):
            raise TypeError(
                'without takes rows of timeline.faults(), such as run.faults().iloc[0], or "all"; '
                f"not {short_repr(row)}"
            )
        equal = places.get(_key(row))
        if not equal:
            raise ValueError(
                f"this run has no {row.verb} like that at {row.time:.6g} s: take the row from the whole run's faults()"
            )
        label = getattr(row, "name", getattr(row, "Index", None))  # tells equal rows of one moment apart
        chosen.update([label] if label in equal else equal)
    return [recorded[place] for place in sorted(chosen)]


def _key(row: Any) -> tuple[Any, ...]:
    return row.time, row.verb, row.peer if isinstance(row.peer, str) else None, row.args


def _causes(fault: Fault, recorded: list[Fault], calls: Sequence[Call], candidates: list[int]) -> list[int]:
    """The place of the call that caused ``fault``, with those of equal calls that had no effect at that moment."""
    places = [place for place in candidates if _fits(calls[place], fault)]
    if len(places) < 2:
        return places
    twins = [other for other in recorded if other.verb == fault.verb and _fits(calls[places[0]], other)]
    if len(twins) != len(places):
        return places
    return [place for place, twin in zip(places, twins) if twin is fault]


def _fits(call: Call, fault: Fault) -> bool:
    """Whether a call with the verb of ``fault`` has its time, and is about the same peers or the same message."""
    if abs(call.due - fault.start) > SAME:
        return False
    verb, arguments = call.action
    if DESCRIPTIONS[verb].acts_on == "message":
        _, _, number, *_ = fault.args
        return bool(arguments[0] == number)
    if verb == "partition":
        return all(tuple(side) in fault.args for side in arguments)
    if verb == "drop":
        return bool(arguments[0] == fault.args[0])
    if verb == "add_peer":
        return bool(arguments[0] == fault.peer)
    names = [argument for argument in arguments if isinstance(argument, str)]
    return (fault.peer is None) == (not names) and names == [fault.peer, *fault.args][: len(names)]


def _is_random(fault: Fault, recorded: list[Fault]) -> bool:
    if fault.verb not in RANDOM or (fault.verb == "kill" and fault.args):  # such a kill has a reason
        return False
    stretches = [other for other in recorded if other.verb == "random_faults"]
    return any(stretch.start < fault.start and (stretch.open or fault.start < stretch.end) for stretch in stretches)


def _listed(named: list[Fault]) -> str:
    """``the kill of d at 6 s, the heal at 8 s and 2 more``"""
    texts = [f"the {fault.verb}{f' of {fault.peer}' if fault.peer else ''} at {fault.start:.4g} s" for fault in named]
    more = f" and {len(texts) - SHOWN} more" if len(texts) > SHOWN else ""
    return ", ".join(texts[:SHOWN]) + more
