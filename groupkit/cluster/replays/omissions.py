"""Finds what ``fork(without=...)`` leaves out: from rows of ``timeline.faults()`` to the calls that caused them.

A recording does not link a fault with its call, so they are matched by verb, time and peers. A fault is one of three:

- A call has caused it. That call is left out.
- ``random_faults`` has caused it. The random faults skip that moment.
- It followed from something else, such as a kill after a failed handler. It cannot be left out.

A call that changed nothing has no row, so the user cannot choose it. Suppose that ``kill("a")`` is left out:

- A second ``kill("a")`` while a was down is left out too. Otherwise it would now kill a.
- A ``freeze("a")`` while a was down stays and now takes effect, as in the user's script without the kill.
- But if the user leaves out every lasting fault of the run, that freeze is left out too.

A *place* is a position in a list of calls or faults. Times that differ by less than ``SAME`` count as equal.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.run import VERBS
from groupkit.plain import short_repr
from groupkit.sim.places import Latencies
from groupkit.sim.world import SAME
from groupkit.timeline.analysis.faults import Fault, faults
from groupkit.timeline.verbs import CUTTING, DESCRIPTIONS

if TYPE_CHECKING:
    from groupkit.cluster.replays.playback import Call
    from groupkit.timeline.timeline import Timeline

RANDOM_VERBS: Final = frozenset({"kill", "restart", "freeze", "thaw", "isolate", "cut", "heal", "end_cut"})
COLUMNS: Final = ("time", "verb", "peer", "args")  # those that identify a row of ``timeline.faults()``
MOST_LISTED: Final = 3  # the most faults that a sentence names
HOW_TO_PICK_A_ROW: Final = """run.faults().query("verb == 'kill'").iloc[0]"""


@dataclass(slots=True)
class Omissions:
    """The calls and random faults that a fork leaves out."""

    places: set[int] = field(default_factory=set)  # positions in the list of recorded calls
    random_times: list[float] = field(default_factory=list)  # the times at which random faults do nothing
    all_random: bool = False  # whether random faults end, without repairing anything
    first: float = math.inf  # the time of the first fault that is left out, or from which all are
    differs_from: float = math.inf  # the time from which the run may be another one
    text: str = ""  # names the faults that are left out
    effects: str = ""  # names the given faults that no call has caused, and that may come again
    unmatched: str = ""  # if ``without`` was an empty frame: the verbs of the run's faults, for a hint

    @property
    def omits_faults(self) -> bool:
        """Whether anything is left out. That is always so for ``without="all"``, which ends the random faults."""
        return bool(self.places or self.random_times or self.all_random)


def all_faults(calls: Sequence[Call], since: float) -> Omissions:
    """Returns the omissions for every fault and every repair from the time ``since`` on."""
    fault_verbs = {*VERBS, "stop_random_faults", "skip_random_faults"}
    places = {place for place, call in enumerate(calls) if call.action.verb in fault_verbs and call.due >= since - SAME}
    has_random = any(call.action.verb == "random_faults" and call.due < since for call in calls)
    differs_from = since if has_random else min((calls[place].due for place in places), default=math.inf)
    return Omissions(places, all_random=True, first=since, differs_from=differs_from, text="the later faults")


def given_faults(timeline: Timeline, calls: Sequence[Call], rows: Any) -> Omissions:
    """Returns the omissions for ``rows`` of ``timeline.faults()``: one row, a frame, or a list of rows."""
    recorded = faults(timeline.recorder.rows, timeline.peers, timeline.end, Latencies.of_run(timeline.meta))
    selected = _faults_in(timeline, recorded, rows)
    given = [fault for fault in selected if fault.verb != "stall"]
    if selected and not given:
        raise ValueError(
            f"{_listed(selected)} cannot be left out: a stall is no fault, it only says that the notebook was busy. "
            f"Choose the row by its verb, as in {HOW_TO_PICK_A_ROW}"
        )
    if timeline.dropped.rows and (older := [fault for fault in given if fault.start <= timeline.start]):
        raise ValueError(
            f"{_listed(older)} cannot be left out: it began earlier, and the recorder has dropped the row with its "
            f'time. fork(timeline, at=..., without="all") leaves out every fault from a time on, also before '
            f"{timeline.start:.4g} s"
        )
    by_verb = defaultdict(list)
    for place, call in enumerate(calls):
        by_verb[call.action.verb].append(place)
    omissions, left_out, effects = Omissions(), [], []
    for fault in given:
        if places := _causes(fault, recorded, calls, by_verb[fault.verb]):
            omissions.places.update(places)
        elif _is_random(fault, recorded):
            omissions.random_times.append(fault.start)
        else:
            effects.append(fault)
            continue
        left_out.append(fault)
    if effects and not left_out:
        raise ValueError(
            f"{_listed(effects)} cannot be left out: it was no call, but followed from an earlier fault, from the end "
            "of random faults, or from an exception. Leave out the row of its cause"
            + (". For a peer of down=, make a Situation without it" if "given" in timeline.meta else "")
        )
    omissions.places.update(_without_effect(given, recorded, calls, timeline.end))
    omissions.first = omissions.differs_from = min((fault.start for fault in left_out), default=math.inf)
    omissions.text, omissions.effects = _listed(left_out), _listed(effects)
    if not selected and not isinstance(rows, list):
        omissions.unmatched = ", ".join(map(repr, sorted({fault.verb for fault in recorded} - {"stall"})))
    return omissions


def _faults_in(timeline: Timeline, recorded: list[Fault], rows: Any) -> list[Fault]:
    """Returns the recorded faults that ``rows`` stand for, in the order of the run."""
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
                f'without takes rows of timeline.faults(), such as {HOW_TO_PICK_A_ROW}, or "all"; not {short_repr(row)}'
            )
        equal = places.get(_key(row))
        if not equal:
            raise ValueError(
                f"this run has no {row.verb} like that at {row.time:.6g} s: take the row from the whole run's faults()"
            )
        # Two faults of one moment can be equal in all ``COLUMNS``. The pandas index of the row then gives its place:
        # ``name`` of a Series, or ``Index`` from ``itertuples``. If that index does not fit, all of them are chosen.
        label = getattr(row, "name", getattr(row, "Index", None))
        chosen.update([label] if label in equal else equal)
    return [recorded[place] for place in sorted(chosen)]


def _key(row: Any) -> tuple[Any, ...]:
    return row.time, row.verb, row.peer if isinstance(row.peer, str) else None, row.args


def _causes(fault: Fault, recorded: list[Fault], calls: Sequence[Call], candidates: list[int]) -> list[int]:
    """Returns the place of the call that caused ``fault``, among the ``candidates`` with its verb.

    If several calls of one moment fit and each has caused a fault, they are paired in order. Otherwise some had no
    effect, and all are returned: without the first, the next would cause the fault.
    """
    places = [place for place in candidates if _fits(calls[place], fault)]
    if len(places) < 2:
        return places
    twins = [other for other in recorded if other.verb == fault.verb and _fits(calls[places[0]], other)]
    if len(twins) != len(places):
        return places
    return [place for place, twin in zip(places, twins) if twin is fault]


def _without_effect(given: list[Fault], recorded: list[Fault], calls: Sequence[Call], end: float) -> list[int]:
    """Returns the places of the calls that changed nothing until ``end``, and are left out with ``given``.

    A call changed nothing if no recorded fault fits it. It is left out if it came while a given fault lasted, and
    either repeats that fault, or ``given`` has all lasting faults of the run. The module's docstring has examples.
    """
    by_verb = defaultdict(list)
    for fault in recorded:
        by_verb[fault.verb].append(fault)
    periods = [(fault, _end_of(fault, by_verb[fault.verb], end)) for fault in given if _can_last(fault.verb)]
    all_are_given = len(periods) == sum(fault.verb != "stall" and _can_last(fault.verb) for fault in recorded)
    places = []
    for place, call in enumerate(calls):
        verb = call.action.verb
        if verb not in VERBS or not _can_last(verb) or any(_fits(call, fault) for fault in by_verb[verb]):
            continue
        lasting = [fault for fault, until in periods if fault.start - SAME <= call.due <= until + SAME]
        if any(all_are_given or (fault.verb == verb and _repeats(call, fault)) for fault in lasting):
            places.append(place)
    return places


def _repeats(call: Call, fault: Fault) -> bool:
    """Whether a call with the verb of ``fault`` gives it again, as ``cut("b", "a")`` does after ``cut("a", "b")``."""
    is_reversed = fault.verb == "cut" and call.action.arguments[:2] == (*fault.args, fault.peer)  # never if "one way"
    return is_reversed or _concerns(call, fault)


def _sets_value(verb: str) -> bool:
    """Whether such a fault sets a value, such as the drift of a clock. ``normal`` is the value without a fault."""
    return bool(DESCRIPTIONS[verb].normal) or verb == "set_latency"


def _can_last(verb: str) -> bool:
    return bool(DESCRIPTIONS[verb].ended_by) or verb in CUTTING or _sets_value(verb)


def _end_of(fault: Fault, same_verb: list[Fault], end: float) -> float:
    """Returns when a fault ends. A value lasts until it is set again, or until the ``end`` of the run."""
    if not _sets_value(fault.verb):
        return fault.end
    return next((other.start for other in same_verb if other.peer == fault.peer and other.start > fault.start), end)


def _fits(call: Call, fault: Fault) -> bool:
    """Whether a call with the verb of ``fault`` has its time, and concerns the same peers or the same message."""
    return abs(call.due - fault.start) <= SAME and _concerns(call, fault)


def _concerns(call: Call, fault: Fault) -> bool:
    """Whether a call with the verb of ``fault`` acts on the same peers, message or drop rule.

    A call and its fault have different layouts:

    - A message: the call begins with its number, which is the third item of ``fault.args``.
    - A partition: ``fault.args`` has all sides, also the side of the peers that the call does not name.
    - Most others: ``cut("a", "b")`` gives the ``peer`` "a", and ``args`` that begin with "b". ``heal()`` has no peer.
    """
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
    both_or_neither_name_a_peer = (fault.peer is None) == (not names)
    return both_or_neither_name_a_peer and names == [fault.peer, *fault.args][: len(names)]


def _is_random(fault: Fault, recorded: list[Fault]) -> bool:
    """Whether ``random_faults`` could have caused ``fault``: it has such a verb, and came while they were on."""
    if fault.verb not in RANDOM_VERBS or (fault.verb == "kill" and fault.args):  # a kill with a reason is not random
        return False
    periods = [other for other in recorded if other.verb == "random_faults"]
    return any(period.start < fault.start and (period.open or fault.start < period.end) for period in periods)


def _listed(named: list[Fault]) -> str:
    """Returns the faults in words, such as "the kill of d at 6 s, the heal at 8 s and 2 more"."""
    texts = []
    for fault in named[:MOST_LISTED]:
        peer = f" of {fault.peer}" if fault.peer else ""
        texts.append(f"the {fault.verb}{peer} at {fault.start:.4g} s")
    more = f" and {len(named) - MOST_LISTED} more" if len(named) > MOST_LISTED else ""
    return ", ".join(texts) + more
