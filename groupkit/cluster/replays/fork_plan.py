"""Decides where a fork starts, which recorded calls it repeats, and how it differs from the original run.

``ForkPlan`` is computed from the arguments of ``fork``. ``Change`` adds what can only be learned from the new cluster,
and answers every question of the form "does the fork differ?", so that is where to add a new kind of change. Nothing in
this module modifies a run.

Here, a *place* is an index into the list of recorded calls. Times that differ by less than ``TIME_TOLERANCE`` count as
equal. A call is made at ``call.time`` and takes effect at ``call.due``, which is later if it was scheduled with
``network.at``.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING, Any

from groupkit.cluster.network import raft_of
from groupkit.cluster.replays import omissions
from groupkit.cluster.replays.call_lists import calls_of, upcoming_calls_of, with_current_classes
from groupkit.cluster.replays.omissions import Omissions
from groupkit.cluster.replays.origin import other_settings
from groupkit.cluster.replays.replay import (
    checked_time,
)
from groupkit.plain.redefined_classes import Renewer
from groupkit.raft.shown import given_name
from groupkit.sim.calls import Call
from groupkit.sim.world import TIME_TOLERANCE, Seeds

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.timeline.timeline import Timeline


class Pause(Enum):
    """Exactly where a fork pauses, if several events and calls have the same virtual time as its start."""

    BEFORE_CALLS = auto()  # Before the first call or scheduled fault.
    AT_OMISSION = auto()  # Where the first omitted call was made.
    AT_END = auto()  # Exactly where the recording ends.


@dataclass(frozen=True, kw_only=True)
class ForkPlan:
    """Everything that is known about a fork before its cluster is built."""

    original: Timeline
    start: float  # The virtual time at which the fork pauses.
    pause: Pause
    seed: int | None  # The seed for the random numbers from the start onwards.
    overrides_settings: bool  # The caller passed ``rules``, ``config`` or ``leader``, even the recorded ones.
    recorded: list[Call]  # All calls of the original. Each is either omitted or in one of the two lists below.
    left_out: Omissions
    made_calls: list[Call]  # Calls that the original made, before or after ``start``.
    upcoming_calls: list[Call]  # Calls that the original, being a fork itself, had yet to make.
    renewer: Renewer  # It has converted the calls' commands to their current classes.

    @property
    def calls(self) -> list[Call]:
        """All calls that the fork repeats."""
        return self.made_calls + self.upcoming_calls


def make_plan(
    original: Timeline, *, at: float | None, without: Any, seed: int | None, overrides_settings: bool, code: Any
) -> ForkPlan:
    """Returns the plan for these arguments of ``fork``. Raises ``TypeError`` or ``ValueError`` if one is invalid.

    ``code`` is the ``machine`` or ``node`` that the user has passed, or None.
    """
    if seed is not None:
        seed = Seeds(seed).seed
    if at is not None:
        at = checked_time(original, at, "at")

    recording = original.recorder
    renewer = Renewer(code, recording.machine)
    made = with_current_classes(calls_of(recording), renewer)
    upcoming = with_current_classes(upcoming_calls_of(recording), renewer)
    recorded = made + upcoming
    left_out = _find_omissions(original, recorded, without, at)

    if at is not None:
        start, pause = at, Pause.BEFORE_CALLS
    elif overrides_settings:
        start, pause = 0.0, Pause.BEFORE_CALLS
    elif left_out.omits_faults:
        start, pause = min(original.end, left_out.first), Pause.AT_OMISSION
    else:
        start, pause = original.end, Pause.AT_END

    return ForkPlan(
        original=original,
        start=start,
        pause=pause,
        seed=seed,
        overrides_settings=overrides_settings,
        recorded=recorded,
        left_out=left_out,
        made_calls=_kept(made, left_out, first_place=0),
        upcoming_calls=_kept(upcoming, left_out, first_place=len(made)),
        renewer=renewer,
    )


def _kept(calls: list[Call], left_out: Omissions, first_place: int) -> list[Call]:
    """Returns the ``calls`` that are not omitted. They start at index ``first_place`` among all recorded calls."""
    return [call for place, call in enumerate(calls, first_place) if place not in left_out.places]


def _find_omissions(original: Timeline, calls: list[Call], without: Any, at: float | None) -> Omissions:
    """Returns what to omit from the recorded ``calls``, given the ``without`` and ``at`` arguments of ``fork``."""
    if without is None:
        return Omissions()

    # Check the type first, because ``==`` on a DataFrame would compare each of its cells with "all".
    if isinstance(without, str) and without == "all":
        if at is None:
            fault_times = [calls[place].due for place in omissions.all_faults(calls, since=0.0).places]
            at = min([*fault_times, original.end])
        return omissions.all_faults(calls, since=at)

    left_out = omissions.given_faults(original, calls, without)
    if at is not None and left_out.first < at - TIME_TOLERANCE:
        raise ValueError(
            f"at={at:g} s is later than a fault that you want to leave out, at {left_out.first:.6g} s: fork earlier, "
            "or omit at="
        )
    return left_out


@dataclass(frozen=True, kw_only=True)
class Change:
    """Describes how a fork differs from the original run.

    ``in_past`` and ``in_future`` are conservative. They say whether the recorded order of events might not hold, and
    can be true even if nothing really changes, as with ``rules`` that equal the recorded ones. ``begins_at`` is used
    for warnings to the user, so it counts only real changes.
    """

    plan: ForkPlan
    other_code: str  # The name of the fork's machine or protocol if it differs from the recorded one, or "".
    has_other_settings: bool  # Whether the rules, the config or the first leader really differ from the recorded ones.

    @property
    def in_past(self) -> bool:
        """Whether the fork may differ from the recording before its start.

        A different machine or protocol class does not count, because it is required to reproduce that part exactly.
        """
        plan = self.plan
        if plan.overrides_settings:
            return True

        # Omitting a fault also omits any earlier ``network.at`` call that scheduled it, which renumbers later messages.
        return any(plan.recorded[place].time < plan.start - TIME_TOLERANCE for place in plan.left_out.places)

    @property
    def in_future(self) -> bool:
        """Whether the calls after the start may be made in a run that differs from the one that recorded them."""
        return self.in_past or self._replaces_seed_or_code or self.plan.left_out.omits_faults or self.is_inherited

    @property
    def is_inherited(self) -> bool:
        """Whether the original is itself a changed fork with upcoming calls, which were recorded in a different run."""
        return bool(self.plan.upcoming_calls and self.plan.original.meta.get("changed"))

    @property
    def begins_at(self) -> float:
        """The earliest time at which the fork may differ from its original, or ``math.inf`` if it never does."""
        if self.has_other_settings:
            return 0.0
        if self._replaces_seed_or_code:
            return min(self.plan.left_out.differs_from, self.plan.start)
        return self.plan.left_out.differs_from

    @property
    def _replaces_seed_or_code(self) -> bool:
        return self.plan.seed is not None or bool(self.other_code)


def find_change(plan: ForkPlan, cluster: Cluster) -> Change:
    """Compare ``cluster``, which has just been built for a fork, with the original run in ``plan``."""
    return Change(
        plan=plan,
        other_code=_name_of_other_code(plan.original, cluster),
        has_other_settings=bool(other_settings(plan.original.meta, cluster.recorder.meta)),
    )


def _name_of_other_code(original: Timeline, cluster: Cluster) -> str:
    """Returns the name of the fork's machine or protocol if it differs from the recorded one, and otherwise ""."""
    key = "protocol" if "protocol" in original.meta else "machine"
    name: str = cluster.recorder.meta[key]
    if name != original.meta[key]:
        return name

    # A redefined class keeps its name, so compare the classes too. A recording loaded from a file has no class.
    is_redefined = original.recorder.machine not in (None, cluster.machine)
    if not is_redefined:
        return ""
    return name if key == "protocol" else given_name(next(iter(raft_of(cluster).members())).replica.machine)
