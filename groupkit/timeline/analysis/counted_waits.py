"""Selects the client outages (*waits*) that ``Timeline.summary`` counts.

Every wait counts, except one for an ordinary first election (see ``first_election.py``).
"""

from __future__ import annotations

import math

from groupkit.timeline.analysis.first_election import longest_ordinary_wait
from groupkit.timeline.analysis.outages import Outage, client_outages_since, needs_leader, outages_since
from groupkit.timeline.analysis.past import Past
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording


def counted_waits(run: Recording, start: float, end: float) -> list[Outage]:
    """Returns the counted waits that touch the interval from ``start`` to ``end``, without clipping them to it."""
    return [wait for wait in client_outages_since(run, start, end) if not is_for_ordinary_election(run, wait)]


def is_for_ordinary_election(run: Recording, wait: Outage) -> bool:
    """Whether a client outage is only a short wait for an ordinary first election."""
    if not _is_for_first_election(run, wait):
        return False
    # A client can stay stuck long after an ordinary election, for example if its timeout is below the latency.
    is_long = wait.end - wait.start > longest_ordinary_wait(run.meta)
    has_outage = any(outage.start < wait.end for outage in outages_since(run, wait.start, wait.end))
    return not is_long and not has_outage


def _is_for_first_election(run: Recording, wait: Outage) -> bool:
    if "leader" in attributes_of(run.recorder) or not needs_leader(run):
        return wait.reason == "start"
    # These nodes show only a ``role``. Until their first candidate appears, nothing shows that they need a leader, so
    # the analysis cannot name the election as the reason.
    if wait.reason != "unknown" or Past.at_start(run.recorder).had_leader:
        return False
    leaderships = periods_of(run.recorder).leaderships(run.end)
    return wait.start < min((leadership.start for leadership in leaderships), default=math.inf)
