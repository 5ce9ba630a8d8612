"""Checks the arguments of ``Timeline.explain``, and chooses the outage to explain."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from groupkit.internal.arguments import is_number
from groupkit.plain import short_repr
from groupkit.sim.world import MAX_CLIENT_LEAD
from groupkit.timeline.analysis.outages import Outage, client_outages_since, outages_since
from groupkit.timeline.analysis.stored_outages import cut_to
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.findings.window import duration_of

if TYPE_CHECKING:
    from groupkit.timeline.recording import Recording

ROUNDING_SECONDS: Final = 0.005  # A time that was copied from a card can be wrong by this much.
ROW_EXAMPLE: Final = "timeline.explain(timeline.outages().iloc[{}])"


def checked_time(run: Recording, at: object) -> float:
    """Checks that ``at`` is a time within the recording, and returns it as a float."""
    example = f"timeline.explain(at={(run.start + run.end) / 2:g})"
    if not is_number(at):
        raise TypeError(f"at must be a time in virtual seconds, as in {example}, not {short_repr(at)}")
    if not run.start - ROUNDING_SECONDS <= at <= run.end + ROUNDING_SECONDS:
        raise ValueError(
            f"at must be within the recording, from {run.start:g} to {run.end:g} s, not {at}: "
            f"call {example}, or timeline.explain() for the longest outage"
        )
    return min(max(float(at), run.start), run.end)


def outage_at(run: Recording, time: float | None) -> Outage | None:
    """Returns the group outage at ``time``, or else a stuck client. Without a time, it returns the longest one."""
    start, end = (run.start, run.end) if time is None else (time - ROUNDING_SECONDS, time + ROUNDING_SECONDS)
    found = cut_to(run, outages_since(run, start, end))
    if not found:
        found = [wait for wait in cut_to(run, client_outages_since(run, start, end)) if _is_stuck(run, wait)]
    exact = [outage for outage in found if time is not None and outage.start <= time < outage.end]
    return max(exact or found, key=duration_of, default=None)


def _is_stuck(run: Recording, wait: Outage) -> bool:
    """Whether a wait deserves a card. The write latency describes a series of slow requests better than one of them."""
    if wait.is_usual or wait.reason == "start":
        return False
    return wait.reason != "unknown" or wait.has_failed or duration_of(wait) > election_time(run.meta)


def outage_in_row(run: Recording, row: Any) -> Outage:
    """Returns the outage that a row of ``outages()`` describes: a Series, a named tuple, a dict or a one-row frame."""
    if is_number(row):
        raise TypeError(
            f"outage must be a row of outages(), not the number {row}: call timeline.explain(at={row}) for a point in "
            f"time, or {ROW_EXAMPLE.format(0 if isinstance(row, float) else row)} for a row"
        )
    if hasattr(row, "columns") and len(row) == 1:
        row = row.iloc[0]
    start, client, peer = (_field(row, name) for name in ("start", "client", "peer"))
    if not is_number(start):
        given = f"a DataFrame with {len(row)} rows" if hasattr(row, "columns") else short_repr(row)
        raise TypeError(f"outage must be one row of outages(), not {given}: call {ROW_EXAMPLE.format(0)}")

    found = outages_since(run, start, start)
    if client is not None:
        found = [wait for wait in client_outages_since(run, start, start) if (wait.client, wait.peer) == (client, peer)]
    for outage in cut_to(run, found):
        if 0 <= start - outage.start <= MAX_CLIENT_LEAD:  # The DataFrame shows when a client's request was due.
            return outage
    raise ValueError(
        f"no outage of this timeline starts at {start} s: pass an unchanged row of its outages(), "
        f"or call timeline.explain(at={start:g})"
    )


def _field(row: object, name: str) -> Any:
    return row.get(name) if isinstance(row, Mapping) else getattr(row, name, None)
