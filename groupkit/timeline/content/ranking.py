"""Decides which harm is the worst. Safety always comes first. Below it there are two orders, for two questions:

- ``worst_of`` answers "what has cost the most?", for the headline. It compares the sums of whole kinds of harm.
- ``rank_of`` answers "where should I look first?", for the text below the chart, *Zoom* and the close-ups. It compares
  single outages and waits, and prefers those that go on.
"""

from __future__ import annotations

from enum import IntEnum, auto

from groupkit.timeline.content.bars.bar import OUTAGE, REVERTED, VIOLATION
from groupkit.timeline.content.findings import Finding, Findings, ServiceFinding


def worst_of(found: Findings) -> Finding:
    """Returns the finding for the headline: the gravest one about safety, or else the one with the largest cost."""
    unsafe = found.damage or found.diverged_leaders or found.rivalry
    if unsafe:
        return unsafe
    if found.lacking_leader and not found.lacking_leader.is_new:
        return found.lacking_leader

    # Of equal costs the first wins, so any finding comes before ``calm``.
    in_order = (found.lasting_outage, found.past_outages, found.slowdown, found.stuck, found.calm)
    candidates: list[ServiceFinding] = [finding for finding in in_order if finding]
    return max(candidates, key=lambda finding: finding.cost)


class Urgency(IntEnum):
    """The kinds of harm in a picture, in the order in which a reader should look at them."""

    LOST_WRITES = auto()
    VIOLATION = auto()
    LASTING_OUTAGE = auto()
    LASTING_WAIT = auto()
    PAST_OUTAGE = auto()
    PAST_WAIT = auto()


def rank_of(style: str, start: float, end: float, *, lasts: bool) -> tuple[Urgency, float]:
    """Returns the key that sorts the most urgent bar first. Losses go by time, and outages and waits by length."""
    if style == REVERTED:
        return Urgency.LOST_WRITES, end
    if style == VIOLATION:
        return Urgency.VIOLATION, end

    if style == OUTAGE:
        urgency = Urgency.LASTING_OUTAGE if lasts else Urgency.PAST_OUTAGE
    else:
        urgency = Urgency.LASTING_WAIT if lasts else Urgency.PAST_WAIT
    return urgency, -(end - start)
