"""Decides which actions a headline may name as the cause of a result.

An outage, a wait or a failed request is attributed only to what the outage analysis blames (``analysis/culprits.py``).
That analysis says nothing about logs, so a discard, a catch-up or a lag is attributed to a fault or repair only if
that fault kept the very same peers from their leader.
"""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Sequence
from typing import Final, NamedTuple

from groupkit.timeline.analysis.culprits import culprits_of
from groupkit.timeline.analysis.faults import Fault
from groupkit.timeline.analysis.outages import PLANNED_REASONS, Outage
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.bars.bar import DOWN, SPLIT, Bar
from groupkit.timeline.content.findings.actions import Action, ActionKind, affected_by
from groupkit.timeline.recording import Recording
from groupkit.timeline.verbs import KINDS, kind_of, word_of

SIMULTANEOUS: Final = 1e-6  # Times that differ by less than this many seconds count as the same.
# A transfer or a change of the voters is dated by its completion, which may be this many election timeouts after the
# outage or the wait that it caused.
TOGETHER_TIMEOUTS: Final = 0.25
# The subjects of the faults that slow messages or disks down, and of all faults that can keep entries from a peer.
SLOWING_SUBJECTS: Final = frozenset(word_of(kind) for kind, described in KINDS.items() if described.effect)
HINDERING_SUBJECTS: Final = SLOWING_SUBJECTS | {word_of(kind) for kind, one in KINDS.items() if one.halts or one.cuts}


class Blame(NamedTuple):
    """The ``actions`` that had a part in a result, in chronological order."""

    actions: Sequence[Action] = ()
    is_complete: bool = False  # Whether they include what began the result, or the repair that ended it.


def blame_on(actions: Sequence[Action]) -> Blame:
    """Returns the blame for a result that these actions explain in full, provided that there are any."""
    return Blame(actions, is_complete=bool(actions))


def blame_for(run: Recording, periods: Sequence[Outage], actions: Sequence[Action]) -> Blame:
    """Returns those ``actions`` that the analysis blames for some outages or waits."""
    blames = [_blame_for_period(run, period, actions) for period in periods]
    blamed = [action for action in actions if any(action in blame.actions for blame in blames)]
    return Blame(blamed, is_complete=bool(blames) and all(blame.is_complete for blame in blames))


def blamed_faults(run: Recording, period: Outage, faults: Sequence[Bar]) -> list[Bar]:
    """Returns those ``faults`` that the analysis blames for an outage or a wait."""
    first, others = culprits_of(run, period)
    return [bar for bar in faults if any(_shows(run, bar, fault) for fault in (*first, *others))]


def began_with_self_stop(run: Recording, outage: Outage) -> bool:
    """Whether an outage began when a peer stopped by itself."""
    return any(fault.verb == "kill" and fault.args for fault in culprits_of(run, outage).first)


def last_change_for(peers: Collection[str], time: float, actions: Sequence[Action]) -> Blame:
    """Returns the last actions up to ``time`` that began or ceased to keep entries from one of the ``peers``.

    An action that merely slows messages or disks down counts only if there is no other.
    """
    candidates = [action for action in actions if action.start <= time + SIMULTANEOUS and _hinders(action, peers)]
    blocking = [action for action in candidates if not _only_slows(action)] or candidates
    last = max((last_change(action, time) for action in blocking), default=None)
    return blame_on([action for action in blocking if last_change(action, time) == last])


def last_repair_for(peers: Collection[str], time: float, actions: Sequence[Action]) -> Blame:
    """Like ``last_change_for``, but ignores the faults that are still in effect at ``time``."""
    named = last_change_for(peers, time, [action for action in actions if action.end <= time + SIMULTANEOUS]).actions
    # A repair in steps is named together with its fault, and a partial repair together with what remains of the fault.
    repaired = [bar for action in named if action.kind is ActionKind.REPAIR for bar in action.bars]
    ends = {(bar.subject, bar.end) for action in named for bar in action.bars}

    def belongs_to_them(bar: Bar) -> bool:
        return bar in repaired or (bar.is_partly_healed and (bar.subject, bar.start) in ends)

    return blame_on([action for action in actions if action in named or any(map(belongs_to_them, action.bars))])


def last_change(action: Action, until: float) -> float:
    """Returns when an action was last begun or undone, up to the time ``until``, or minus infinity."""
    return max((time for time in (action.start, action.end) if time <= until + SIMULTANEOUS), default=-math.inf)


def keeps_away(fault: Bar, peers: Collection[str]) -> bool:
    """Whether a fault can keep entries from one of the ``peers``."""
    ends = {peer for name in affected_by(fault) for peer in re.split("[–→]", name)}  # A name may be that of a link.
    concerns_them = fault.subject == SPLIT or not ends or not ends.isdisjoint(peers)
    return fault.subject in HINDERING_SUBJECTS and fault.subject != word_of("drift") and concerns_them


def _hinders(action: Action, peers: Collection[str]) -> bool:
    if action.kind is ActionKind.WIPE:
        return not action.peers.isdisjoint(peers)
    return any(bar.subject == "join" or keeps_away(bar, peers) for bar in action.bars)


def _only_slows(action: Action) -> bool:
    return bool(action.bars) and all(bar.subject in SLOWING_SUBJECTS for bar in action.bars)


def _blame_for_period(run: Recording, period: Outage, actions: Sequence[Action]) -> Blame:
    if period.reason in (*PLANNED_REASONS, "voters"):
        return blame_on(_planned_changes(run, period, actions))

    first, others = culprits_of(run, period)
    blamed, is_complete = [], False
    for action in actions:
        has_begun_it = any(_is_about(run, action, fault) for fault in first)
        if not has_begun_it and not any(_is_about(run, action, fault) for fault in others):
            continue
        if action.kind is not ActionKind.REPAIR:
            blamed.append(action)
            is_complete |= has_begun_it
        elif not (period.peer or period.open) and action.start <= period.end + SIMULTANEOUS:
            # After a repair, "a client was stuck" would read as its effect. An outage ends with an election instead.
            blamed.append(action)
            is_complete = True
    return Blame(blamed, is_complete)


def _planned_changes(run: Recording, period: Outage, actions: Sequence[Action]) -> list[Action]:
    margin = TOGETHER_TIMEOUTS * election_time(run.meta)
    during = [action for action in actions if period.start - margin <= action.start <= period.end + margin]
    transfers = [action for action in during if action.is_transfer and period.reason != "voters"]
    changes = [action for action in during if action.kind is ActionKind.VOTERS and period.reason != "transfer"]
    return [*changes, *transfers]


def _is_about(run: Recording, action: Action, fault: Fault) -> bool:
    """Whether an action began or repaired a fault."""
    if action.kind is ActionKind.WIPE:
        return fault.verb == "kill" and fault.peer in action.peers and action.start <= fault.start <= action.end
    if action.kind is ActionKind.MOMENTARY:
        return (action.verb, action.start) == (fault.verb, fault.start)
    return any(_shows(run, bar, fault) for bar in action.bars)


def _shows(run: Recording, bar: Bar, fault: Fault) -> bool:
    kind = kind_of(fault.verb, fault.args)
    subject = word_of(kind) if kind in KINDS else kind  # A peer that has left is no kind of fault.
    has_same_start = max(bar.start, run.start) == max(fault.start, run.start)  # An excerpt knows no earlier start.
    return bar.subject == subject and has_same_start and (subject != DOWN or fault.peer in bar.members)
