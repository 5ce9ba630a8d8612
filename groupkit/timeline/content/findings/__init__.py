"""The *findings* of a window of time: what went wrong in it, as typed facts without words.

``findings_of`` collects them, ``../ranking.py`` chooses the worst, and ``../headline/`` words it.

A finding about the service has a *cost*: seconds, times the share of the service that was lost. An outage loses all of
it, a wait the share of one client among all, and a slowdown the fall of the commit rate. The seconds of an outage count
for nothing else. A cost counts only the seconds inside the window, but an outage or a wait keeps its whole length.

- ``window.py``: the time that is looked at.
- ``safety.py``: lost writes, violations, diverged leaders, and a leader that lacks writes. ``rivals.py``: two leaders.
- ``service.py``: outages, stuck clients, and a calm time. ``slowdowns.py``: faults during which commits fell.
- ``tally.py``: goes through the waits, faults and leaders, and remembers what is over, so that a live update is quick.
- ``ending.py``: the state of the cluster at the end of the window.

A new kind of finding needs a type in ``Finding``, a field of ``Findings``, a place in ``worst_of``, and its words.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from groupkit.timeline.analysis.faults import Fault
from groupkit.timeline.analysis.outages import attempts_of
from groupkit.timeline.content.findings import safety, service
from groupkit.timeline.content.findings.ending import Ending, ending_of
from groupkit.timeline.content.findings.rivals import Rivalry
from groupkit.timeline.content.findings.safety import DivergedLeaders, LackingLeader, LostWrites, Violated
from groupkit.timeline.content.findings.service import Calm, LastingOutage, PastOutages, Stuck
from groupkit.timeline.content.findings.slowdowns import Rate, Slowdown
from groupkit.timeline.content.findings.tally import tally_of
from groupkit.timeline.content.findings.window import Window

# Pickled figures look for ``Rate`` in this module.
__all__ = ["Finding", "Findings", "Rate", "SafetyFinding", "ServiceFinding", "Window", "findings_of"]

SafetyFinding = LostWrites | Violated | DivergedLeaders | Rivalry | LackingLeader
ServiceFinding = LastingOutage | PastOutages | Slowdown | Stuck | Calm  # Each has a ``cost``.
Finding = SafetyFinding | ServiceFinding


class Findings(NamedTuple):
    """All that was found in a window. None means that it has no finding of that kind."""

    damage: LostWrites | Violated | None  # Lost writes, or else the first violation.
    diverged_leaders: DivergedLeaders | None
    rivalry: Rivalry | None
    lacking_leader: LackingLeader | None

    lasting_outage: LastingOutage | None
    past_outages: PastOutages | None
    slowdown: Slowdown | None
    stuck: Stuck | None
    calm: Calm

    # These are never the worst finding. They are for the lines below the headline.
    damage_so_far: LostWrites | Violated | None  # From the start of the run to the end of the window.
    also_violated: Sequence[str]  # The properties that were violated after the first one.
    self_stop: Fault | None  # The first stop of a peer by its own error.
    failed_calls: int
    harmless_transfers: int  # Planned transfers of the leadership in which no write failed.
    is_safe: bool  # The whole run is known to have lost no acknowledged write.
    ending: Ending


def findings_of(window: Window) -> Findings:
    """Returns the findings of a window. For the whole run, a repeated call does not read the old faults again."""
    run = window.run
    tally = tally_of(window)
    past_outages = service.past_outages(window, tally.waits)
    lasting_outage = service.lasting_outage(window)

    damage = safety.damage(window)
    damage_so_far = damage
    if not window.reaches_start:
        damage_so_far = safety.damage(Window.of(run, end=window.end))

    return Findings(
        damage=damage,
        diverged_leaders=safety.diverged_leaders(window),
        rivalry=tally.rivalry,
        lacking_leader=safety.lacking_leader(run) if window.reaches_end else None,
        lasting_outage=lasting_outage,
        past_outages=past_outages,
        slowdown=tally.slowdown,
        stuck=service.stuck(window, tally.waits, past_outages, lasting_outage),
        calm=service.calm(window, tally),
        damage_so_far=damage_so_far,
        also_violated=safety.also_violated(window),
        self_stop=tally.self_stop,
        failed_calls=attempts_of(run).failed(window.start, window.inner_end),
        harmless_transfers=service.outage_totals(window).harmless,
        is_safe=safety.is_safe(run),
        ending=ending_of(window),
    )
