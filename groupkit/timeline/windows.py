"""Validates the time window of ``Timeline.between``, and refuses a period that the recorder has dropped."""

from __future__ import annotations

import math

from groupkit.internal.arguments import is_number
from groupkit.timeline.recording import EXCERPT, Recording
from groupkit.timeline.schema import SENT_AT


def clipped(run: Recording, start: object, end: object) -> tuple[float, float]:
    """Returns the start and end of a window, clipped to ``run``. ``Timeline.between`` explains the arguments."""
    first = -math.inf if start is None else _time(start, "start")
    last = math.inf if end is None else _time(end, "end")
    if first > last:
        raise ValueError(f"the start {first:g} is after the end {last:g}: write between({last:g}, {first:g})")

    if first < 0 and last == math.inf:
        first += run.end
    check_kept(run, last)
    if first == run.start and _lacks_rows(run):  # Only a later start makes an excerpt, whose DataFrames are complete.
        first = math.nextafter(first, math.inf)
        last = max(first, last)
    return min(max(first, run.start), run.end), min(max(last, run.start), run.end)


def check_kept(run: Recording, end: float) -> None:
    """Raises ``ValueError`` if the recorder has dropped all rows up to the time ``end``."""
    if _lacks_rows(run) and end < run.start:
        if run.meta.get("cluster"):
            remedy = f"recreate that part with replay(timeline, until={max(end, 0):g}).timeline"
        else:
            remedy = "increase recorder.keep_rows before the run"
        raise ValueError(
            f"the recorder has dropped the run before {run.start:.6g} s, so nothing is known up to {end:g} s: {remedy}"
        )


def check_complete(run: Recording, call: str, *, needs_messages: bool = False) -> None:
    """Raises ``ValueError`` if the result of ``call``, such as "outages()", would lack dropped data."""
    gap = _gap(run, needs_messages)
    if gap is None:
        return
    kept_from, lost = gap
    if kept_from < run.end:
        remedy = f"use timeline.between({_round_time_after(kept_from, run.end)}).{call} for the part that is kept"
    else:
        remedy = f"use replay(timeline, until={run.end:g}).timeline.{call}"
    raise ValueError(f"the recorder has dropped the {lost} before {kept_from:.6g} s, so {call} is incomplete: {remedy}")


def check_comparable(ours: Recording, theirs: Recording) -> None:
    """Raises ``ValueError`` if the first difference between two runs could be in a part that has been dropped."""
    gaps = [gap for run in (ours, theirs) if (gap := _gap(run, needs_messages=True))]
    if not gaps:
        return
    kept_from, lost = max(gaps)
    remedy = "recreate the beginning with replay(timeline, until=...).timeline"
    if kept_from < (end := min(ours.end, theirs.end)):
        start = _round_time_after(kept_from, end)
        remedy = f"use timeline.between({start}).diff(other.between({start})) for the part that is kept, or {remedy}"
    raise ValueError(
        f"the recorder has dropped the {lost} before {kept_from:.6g} s, so the first difference is not known: {remedy}"
    )


def _gap(run: Recording, needs_messages: bool) -> tuple[float, str] | None:
    """Returns the time from which the data is complete, and what is missing before it. None if nothing is missing."""
    if needs_messages and run.dropped.messages and not run.meta.get(EXCERPT):
        sent = run.recorder.sent
        return max(run.start, sent[0][SENT_AT] if sent else run.end), "messages"
    return (run.start, "run") if _lacks_rows(run) else None


def _lacks_rows(run: Recording) -> bool:
    return bool(run.dropped.rows) and EXCERPT not in run.meta


def _round_time_after(start: float, end: float) -> float:
    """Returns a time with few digits that is shortly after ``start``, compared with the period up to ``end``."""
    digits = max(0, 2 - math.floor(math.log10(end - start)))
    return round(round(start, digits) + 10.0**-digits, digits)


def _time(value: object, name: str) -> float:
    if isinstance(value, tuple | list):
        raise TypeError(f"between takes two numbers, not {value!r}; for a pair, write between(*window)")
    if not is_number(value):
        raise TypeError(f"the {name} of between() must be a number of seconds or None, not {value!r}")
    if math.isnan(value):
        raise ValueError(f"the {name} of between() must be a number of seconds or None, not nan")
    return float(value)
