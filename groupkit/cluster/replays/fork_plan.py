"""Decides where a fork starts, which recorded calls it repeats, and how it differs from its original run.

``ForkPlan`` follows from the arguments of ``fork``. ``Change`` adds what only the new cluster shows, and answers every
question of the form "does the fork differ?". So a new kind of change is added there. Nothing here changes any run.

A *place* is an index into the list of recorded calls. Times that differ by less than ``SAME`` count as equal.
A call is made at ``call.time`` and takes effect at ``call.due``, which is later if ``network.at`` planned it.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING, Any

from groupkit.cluster.replays import omissions
from groupkit.cluster.replays.omissions import Omissions
from groupkit.cluster.replays.origin import other_settings
from groupkit.cluster.replays.playback import (
    Call,
    calls_of,
    upcoming_calls_of,
)
from groupkit.cluster.replays.replay import (
    checked_time,
)
from groupkit.sim.world import SAME, Seeds

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.timeline.timeline import Timeline


class Pause(Enum):
    """Where a fork pauses among the events and calls that share the time of its start."""

    BEFORE_CALLS = auto()  # Before the first call or planned fault.
    AT_OMISSION = auto()  # Where the first call that is left out was made.
    AT_END = auto()  # Exactly where the recording ends.


@dataclass(frozen=True, kw_only=True)
class ForkPlan:
    """What is known about a fork before its cluster exists."""

    original: Timeline
    start: float  # The fork pauses at this virtual time.
    pause: Pause
    seed: int | None  # It gives the random numbers from the start on.
    overrides_settings: bool  # The caller gave ``rules`` or ``config``, though they may equal the recorded ones.
    recorded: list[Call]  # All calls of the original. Each is left out, or is in one of the two lists below.
    left_out: Omissions
    made_calls: list[Call]  # The original has made these, before or after ``start``.
    upcoming_calls: list[Call]  # The original had yet to make these, because it is a fork itself.

    @property
    def calls(self) -> list[Call]:
        """All calls that the fork repeats."""
        return self.made_calls + self.upcoming_calls


def make_plan(
    original: Timeline, *, at: float | None, without: Any, seed: int | None, overrides_settings: bool
) -> ForkPlan:
    """Returns the plan for these arguments of ``fork``. Raises ``TypeError`` or ``ValueError`` for a wrong one."""
    if seed is not None:
        seed = Seeds(seed).seed
    if at is not None:
        at = checked_time(original, at, "at")

    made = calls_of(original.recorder)
    upcoming = upcoming_calls_of(original.recorder)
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
    )


def _kept(calls: list[Call], left_out: Omissions, first_place: int) -> list[Call]:
    """Returns the ``calls`` that are not left out. They begin at ``first_place`` among all recorded calls."""
    return [call for place, call in enumerate(calls, first_place) if place not in left_out.places]


def _find_omissions(original: Timeline, calls: list[Call], without: Any, at: float | None) -> Omissions:
    """Returns what the arguments ``without`` and ``at`` of ``fork`` leave out of the recorded ``calls``."""
    if without is None:
        return Omissions()

    # The type is tested first, since a data frame would compare each of its cells with "all".
    if isinstance(without, str) and without == "all":
        if at is None:
            fault_times = [calls[place].due for place in omissions.all_faults(calls, since=0.0).places]
            at = min([*fault_times, original.end])
        return omissions.all_faults(calls, since=at)

    left_out = omissions.given_faults(original, calls, without)
    if at is not None and left_out.first < at - SAME:
        raise ValueError(
            f"at={at:g} s is after a fault that is to be left out, at {left_out.first:.6g} s: fork earlier, or leave "
            "out at="
        )
    return left_out


@dataclass(frozen=True, kw_only=True)
class Change:
    """How a fork differs from its original.

    ``in_past`` and ``in_future`` are cautious: they say whether the recorded order of events may no longer hold, even
    if nothing changes in effect, as with ``rules`` that equal the recorded ones. ``begins_at`` is for the warnings to
    the user, so it counts only real changes.
    """

    plan: ForkPlan
    other_code: str  # The name of the fork's machine or protocol if that is not the recorded one; otherwise "".
    has_other_settings: bool  # The rules or the configuration really differ from the recorded ones.

    @property
    def in_past(self) -> bool:
        """Whether the fork may differ from the recording before its start. Other code must not make it differ there."""
        plan = self.plan
        if plan.overrides_settings:
            return True

        # Omitting a fault also omits the earlier ``network.at`` that planned it, which renumbers later messages.
        return any(plan.recorded[place].time < plan.start - SAME for place in plan.left_out.places)

    @property
    def in_future(self) -> bool:
        """Whether the calls after the start may meet another run than the one in which they were recorded."""
        return self.in_past or self._replaces_seed_or_code or self.plan.left_out.omits_faults or self.is_inherited

    @property
    def is_inherited(self) -> bool:
        """Whether the original is a changed fork with calls left, which were thus recorded in a different run."""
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
    """Compares ``cluster``, which was just built for a fork, with the original of ``plan``."""
    return Change(
        plan=plan,
        other_code=_name_of_other_code(plan.original, cluster),
        has_other_settings=bool(other_settings(plan.original.meta, cluster.recorder.meta)),
    )


def _name_of_other_code(original: Timeline, cluster: Cluster) -> str:
    """Returns the name of the fork's machine or protocol if that is not the recorded one; otherwise ""."""
    key = "protocol" if "protocol" in original.meta else "machine"
    name: str = cluster.recorder.meta[key]
    if name != original.meta[key]:
        return name

    # A class that was redefined keeps its name. A recording from a file has no class to compare it with.
    is_redefined = original.recorder.machine not in (None, cluster.machine)
    return name if is_redefined else ""
