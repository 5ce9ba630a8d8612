"""Decides which problem in a run is the worst.

Safety problems always come first. Other problems are ranked in two ways, which answer different questions:

- ``worst_of`` answers "what cost the most?", for the headline. It compares the costs of whole kinds of problem, such as
  all past outages together.
- ``rank_of`` answers "where should I look first?", for the summary in ``bands.py``, the *Zoom* button and the
  close-ups. It compares individual outages and waits, and puts those that are still in progress first.
"""

from __future__ import annotations

from enum import IntEnum, auto

from groupkit.timeline.content.bars.bar import OUTAGE, REVERTED, VIOLATION
from groupkit.timeline.content.findings import Finding, Findings, ServiceFinding


def worst_of(found: Findings) -> Finding:
    """Returns the finding for the headline: the most serious safety finding, or else the one with the highest cost."""
    unsafe = found.damage or found.diverged_leaders or found.rivalry
    if unsafe:
        return unsafe
    if found.lacking_leader and not found.lacking_leader.is_new:
        return found.lacking_leader

    # ``max`` returns the first of equal costs, so any other finding takes precedence over ``calm``.
    in_order = (found.lasting_outage, found.past_outages, found.slowdown, found.stuck, found.calm)
    candidates: list[ServiceFinding] = [finding for finding in in_order if finding]
    return max(candidates, key=lambda finding: finding.cost)


class Urgency(IntEnum):
    """The kinds of problem in a chart, in the order in which the user should look at them."""

    LOST_WRITES = auto()
    VIOLATION = auto()
    LASTING_OUTAGE = auto()
    LASTING_WAIT = auto()
    PAST_OUTAGE = auto()
    PAST_WAIT = auto()


def rank_of(style: str, start: float, end: float, *, lasts: bool) -> tuple[Urgency, float]:
    """Returns a sort key that puts the most urgent bar first.

    Within one ``Urgency``, losses and violations are sorted earliest first, and outages and waits longest first.
    """
    if style == REVERTED:
        return Urgency.LOST_WRITES, end
    if style == VIOLATION:
        return Urgency.VIOLATION, end

    if style == OUTAGE:
        urgency = Urgency.LASTING_OUTAGE if lasts else Urgency.PAST_OUTAGE
    else:
        urgency = Urgency.LASTING_WAIT if lasts else Urgency.PAST_WAIT
    return urgency, -(end - start)
