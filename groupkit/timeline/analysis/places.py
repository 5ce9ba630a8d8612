"""Finds the peers that each place had at a point in time. A run's ``meta`` also lists the peers that came later."""

from __future__ import annotations

from bisect import bisect_right
from operator import itemgetter

from groupkit.sim.places import Latencies
from groupkit.sim.recorder import Recorder
from groupkit.timeline.analysis.faults import added_peers
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.place_names import NO_PLACES, Places
from groupkit.timeline.schema import TIME


def places_at(recorder: Recorder, time: float) -> Places:
    """Returns the places of a run, with the peers that had been added by ``time``."""
    if "places" not in recorder.meta:
        return NO_PLACES
    rows = seen_in(recorder).faults
    later = added_peers(rows[bisect_right(rows, time, key=itemgetter(TIME)) :])
    peers = [str(peer) for peer in recorder.meta.get("peers", ()) if peer not in later]
    return Places(Latencies.from_meta(recorder.meta), peers)
