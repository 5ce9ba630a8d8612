"""Computes the *findings* for a time window of a run: what went wrong, as structured data rather than text.

``findings_of`` collects the findings, ``../ranking.py`` chooses the worst, and ``../headline/`` puts it into words.

To compare findings about the service, each one has a *cost*: its duration in seconds, multiplied by the fraction of the
service that was lost. That fraction is 1 for an outage, one client's share for a client's *wait* (a period in which it
is stuck or failing), and the relative drop in the commit rate for a slowdown. Time spent in an outage is not counted
again for a wait or a slowdown. A cost includes only the time inside the window, but outages and waits are still
reported with their full duration.

- ``window.py``: the time range that is examined.
- ``safety.py``: lost writes, violations, diverged leaders, and a leader that is missing writes. ``rivals.py``: several
  leaders at the same time.
- ``service.py``: outages, stuck clients, and windows without problems. ``slowdowns.py``: faults that coincided with a
  lower commit rate or slower requests.
- ``tally.py``: scans the waits, faults and leaders, and caches the results for the past to keep live updates fast.
- ``actions.py``: what was done in the window. ``results.py``: the elections, discards and catch-ups that followed.
- ``attribution.py``: which actions may be named as the cause of a result.
- ``requests.py``: the user's own writes and reads. ``mechanisms.py``: further facts for the headline of an incident.
- ``ending.py``: the state of the cluster at the end of the window.

To add a kind of finding, add its type to ``Finding`` and a field to ``Findings``, rank it in ``worst_of``, and write
its text in ``../headline/``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from groupkit.timeline.analysis.faults import Fault
from groupkit.timeline.analysis.outages import attempts_of
from groupkit.timeline.content.bars.bar import DOWN
from groupkit.timeline.content.findings import safety, service
from groupkit.timeline.content.findings.ending import Ending, ending_of
from groupkit.timeline.content.findings.rivals import Rivalry
from groupkit.timeline.content.findings.safety import DivergedLeaders, LackingLeader, LostWrites, Violated
from groupkit.timeline.content.findings.service import Calm, LastingOutage, PastOutages, Stuck
from groupkit.timeline.content.findings.slowdowns import Rate, Slowdown, has_other_periods
from groupkit.timeline.content.findings.tally import tally_of
from groupkit.timeline.content.findings.window import Window
from groupkit.timeline.content.user_calls import refused_reads

# Pickled figures look for ``Rate`` in this module.
__all__ = ["Finding", "Findings", "Rate", "SafetyFinding", "ServiceFinding", "Window", "findings_of"]

SafetyFinding = LostWrites | Violated | DivergedLeaders | Rivalry | LackingLeader
ServiceFinding = LastingOutage | PastOutages | Slowdown | Stuck | Calm  # Each has a ``cost``.
Finding = SafetyFinding | ServiceFinding


class Findings(NamedTuple):
    """Everything that was found in a window. A field is None if there is no finding of that kind."""

    damage: LostWrites | Violated | None  # Lost writes, or else the first violation.
    diverged_leaders: DivergedLeaders | None
    rivalry: Rivalry | None
    lacking_leader: LackingLeader | None

    lasting_outage: LastingOutage | None
    past_outages: PastOutages | None
    slowdown: Slowdown | None
    stuck: Stuck | None
    calm: Calm

    # The remaining fields are never chosen as the worst finding. They are used for the lines below the headline.
    damage_so_far: LostWrites | Violated | None  # Like ``damage``, from the start of the run to the window's end.
    also_violated: Sequence[str]  # The properties that were violated after the first one.
    self_stop: Fault | None  # The first time that a peer stopped because of an error of its own.
    failed_calls: int  # The number of requests that are known to have failed.
    unknown_calls: int  # The number of requests that ended in an error, but may have taken effect.
    harmless_transfers: int  # The number of planned leadership transfers during which no write failed.
    is_safe: bool  # Whether it is known that no acknowledged write was lost in the whole run.
    ending: Ending


def findings_of(window: Window) -> Findings:
    """Returns the findings for a window. If it covers the whole run, repeated calls do not rescan old faults."""
    run = window.run
    tally = tally_of(window)
    lasting_outage = service.lasting_outage(window)
    past_outages = service.past_outages(window, tally.waits, lasting_outage)

    damage = safety.damage(window)
    damage_so_far = damage
    if not window.reaches_start:
        damage_so_far = safety.damage(Window.of(run, end=window.end))

    unknown_calls = attempts_of(run).unknown(window.start, window.inner_end)
    failed_calls = attempts_of(run).failed(window.start, window.inner_end) - unknown_calls
    if any(fault.style == DOWN for fault in tally.faults):
        failed_calls += len(refused_reads(run, window.start, window.inner_end))
    calm, slowdown = service.calm(window, tally), tally.slowdown
    if slowdown:
        slowdown = slowdown._replace(is_one_of_several=has_other_periods(slowdown, tally.faults, tally.first_fault_at))
    return Findings(
        damage=damage,
        diverged_leaders=safety.diverged_leaders(window),
        rivalry=tally.rivalry,
        lacking_leader=safety.lacking_leader(run) if window.reaches_end else None,
        lasting_outage=lasting_outage,
        past_outages=past_outages,
        slowdown=slowdown,
        stuck=service.stuck(window, tally.waits, past_outages, lasting_outage),
        calm=calm,
        damage_so_far=damage_so_far,
        also_violated=safety.also_violated(window),
        self_stop=tally.self_stop,
        failed_calls=failed_calls,
        unknown_calls=unknown_calls,
        harmless_transfers=calm.handovers,
        is_safe=safety.is_safe(run),
        ending=ending_of(window),
    )
