"""Builds the table of the *State* tab for an earlier time.

Recorded ``shows`` are known at any time. A whole state machine is known only if a widget took a sample of it, or if it
is built in and can be replayed. A peer whose state is unknown is left out of the table.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Mapping
from operator import attrgetter

from groupkit.sim.recorder import Recorder
from groupkit_widgets.dashboard.past import ROUNDING
from groupkit_widgets.dashboard.past_machines import machine_states_at
from groupkit_widgets.dashboard.states.copies import TooLarge
from groupkit_widgets.dashboard.states.observer import MAX_ITEMS, copy_states, samples_of, shown_state
from groupkit_widgets.dashboard.states.table import table_as_json
from groupkit_widgets.dashboard.update_schema import JsonObject


def table_at(recorder: Recorder, time: float, indexes: Mapping[str, int | None], *, has_machines: bool) -> JsonObject:
    """Returns the table at a virtual time. ``indexes`` has the peers that were running, the most advanced first."""
    at = time + ROUNDING
    whole = machine_states_at(recorder, at, list(indexes)) if has_machines else {}
    shown = {peer: state for peer in indexes if (state := shown_state(recorder, peer, at))}
    is_partial = has_machines and len(shown) > len(whole)
    states = whole if has_machines and not is_partial else shown
    if not states:
        return {"time": time, "problem": "down" if not indexes else "unknown" if has_machines else "empty"}
    try:
        copies = copy_states(states, {}, MAX_ITEMS)
    except TooLarge:
        return {"time": time, "problem": "large"}

    samples = samples_of(recorder)
    position = bisect_right(samples, at, key=attrgetter("time"))
    recent = samples[position - 1].recent if position else ()
    omitted = samples[position - 1].omitted if position and not is_partial else []
    table = table_as_json(copies, recent, with_rows=True)
    return {**table, "time": time, "indexes": indexes, "partial": is_partial, "omitted": omitted}
