"""Decides which bars of a picture are red or amber, and which is the worst.

Red stops the service. Amber is broken, but the group survives it.

- Lost writes and the first violation are red.
- An outage of the group is red, unless it is a harmless transfer. Its bar is the only one that has its duration.
- A client is marked if it is stuck or its calls fail while the group works. Its bar has its whole *wait*, also the part
  in an outage. After an outage a client needs a moment to find the new leader, so a wait with a rest of less than an
  election timeout gets no bar. Nor does a call that is as slow as the links explain.
- A fault is red where it stops the service: during the outage that it began by taking the leader or its majority away,
  and while it is one of the faults that leave no majority at all. The rest of its bar is amber.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import Final

from groupkit.sim.world import SAME
from groupkit.timeline.analysis.outages import Outage, client_outages_since, outages_of
from groupkit.timeline.analysis.periods import Finding, periods_of
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.figure.bars import (
    DURATION,
    LEADS,
    OUTAGE,
    POINTED_END_MARGIN,
    REVERTED,
    STUCK,
    VIOLATION,
    Bar,
    StartAndEnd,
    leader_of,
)
from groupkit.timeline.figure.fault_bars import OF_LINKS
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording
from groupkit.timeline.verbs import DISABLING, word_of

OF_PEERS: Final = frozenset(map(word_of, DISABLING))  # the subjects of the faults that take peers away
TRIFLE: Final = 0.02  # of the time in a picture: waits that are shorter in all are not worth a lane


def rank_of(style: str, start: float, end: float, now: float) -> tuple[int, bool, float]:
    """Returns the key that sorts the worst harm first, for the text below the chart, *Zoom* and the close-ups.

    First come lost writes and the violation, then what lasts ``now``, and then what is over. Of the last two,
    outages come before stuck clients, and long ones before short ones.
    """
    # The key is (severity, whether it is the milder style of that severity, order within the style).
    if style in (VIOLATION, REVERTED):
        return 0, style != REVERTED, end
    severity = 1 if end >= now else 2
    return severity, style != OUTAGE, start - end


def client_word(outage: Outage) -> str:
    """Returns what pictures call the outage of a client. One that gets its errors at once is not stuck."""
    return "stuck" if outage.waits else "failing"


def outage_bars(run: Recording, start: float, end: float) -> list[Bar]:
    """Returns a bar for each outage of the group that reaches into this time."""
    outages = outages_since(run, start)
    return [_bar(OUTAGE, outage) for outage in outages if outage.start <= end and not outage.is_harmless]


def wait_bars(run: Recording, start: float, end: float) -> list[Bar]:
    """Returns a bar for each of the ``waits`` that reaches into this time. A lone hiccup gets none."""
    found = [wait for wait in waits(run, client_outages_since(run, start)) if start <= wait.end and wait.start <= end]
    trifle = min(election_time(run.meta) / 2, TRIFLE * (min(end, run.end) - start))
    if sum(math.inf if wait.open else wait.end - wait.start for wait in found) < trifle:
        return []
    return [_bar(STUCK, wait) for wait in found]


def waits(run: Recording, outages: Sequence[Outage]) -> list[Outage]:
    """Returns those of these outages of clients that pictures mark, each with its whole length."""
    return [outage for outage, parts in _with_parts(run, outages) if parts and not outage.is_usual]


def stuck_bars(run: Recording, start: float, end: float) -> list[Bar]:
    """Returns a bar for each part of a client's outage in which the group works. Close-ups are chosen by them."""
    bars = []
    for outage, parts in _with_parts(run, outages_of(run, clients=True)):
        for first, last in parts:
            if first <= end and last >= start:
                bars.append(
                    _bar(STUCK, outage._replace(start=first, end=last, open=outage.open and last == outage.end))
                )
    return bars


def _with_parts(run: Recording, outages: Sequence[Outage]) -> Iterator[tuple[Outage, list[StartAndEnd]]]:
    """Yields each of these outages of clients, which are in order, with its parts in which the group works."""
    if not outages:
        return
    # The periods in which the group does not work: its outages, and the first election, which usually is no outage.
    unserved = [(outage.start, outage.end) for outage in outages_since(run, outages[0].start)]
    first_served = periods_of(run.recorder).first_served
    if "leader" in attributes_of(run.recorder) and first_served != run.start:
        unserved.insert(0, (run.start, run.end if first_served is None else first_served))
    ends, shortest = [end for _, end in unserved], election_time(run.meta)
    for outage in outages:
        # Calls without a ``client`` come from the user's own code, which may never call again. If none of them waits,
        # their outage ends at the last failure (``idle_since``). Otherwise it could stay open for the rest of the run.
        if outage.idle_since is not None and not outage.client:
            outage = outage._replace(end=outage.idle_since, open=False)
        parts = []
        for start, end in _outside(outage, unserved, bisect_left(ends, outage.start)):
            is_whole = (start, end) == (outage.start, outage.end)
            if is_whole or end - start >= shortest:  # a short rest is the client's search for the new leader
                parts.append((start, end))
        yield outage, parts


def outages_since(run: Recording, start: float) -> list[Outage]:
    """Returns the outages of the group that had not ended before ``start``. Older ones cost little time."""
    most = 16
    while len(outages := outages_of(run, most)) == most and outages[0].start > start:
        most *= 4
    return [outage for outage in outages if outage.end >= start]


def _outside(outage: Outage, others: Sequence[StartAndEnd], first: int) -> Iterator[StartAndEnd]:
    """Yields the parts of an outage that are in none of the ``others``. Those before ``first`` are too early."""
    start = outage.start
    for number in range(first, len(others)):
        other_start, other_end = others[number]
        if other_start > outage.end:
            break
        if other_start > start:
            yield start, other_start
        start = other_end
        if start >= outage.end:
            return
    yield start, outage.end


def _bar(style: str, outage: Outage) -> Bar:
    """Returns the bar of an outage of the group (style ``OUTAGE``) or of a client (``STUCK``).

    Its labels are alternatives, of which the first that fits is drawn. ``DURATION`` stands for the bar's length.
    An outage that has lasted 2 s and goes on has these:

    - "outage 2.0 s so far: the leader a was killed while b was down" (``outage.why``)
    - "outage 2.0 s so far: the leader a was killed" (``outage.brief``)
    - "2.0 s: the leader a was killed"
    - without a cause: "outage 2.0 s so far", "outage 2.0 s", and "2.0 s"

    The duration of one that ``is_partial`` is a lower bound.
    """
    noun = "outage" if style == OUTAGE else client_word(outage)
    start, duration, short = outage.start, DURATION, DURATION
    if outage.is_partial:
        # A bar that begins before the picture is drawn with a pointed end.
        start, duration, short = start - POINTED_END_MARGIN, f"at least {DURATION}", f"≥ {DURATION}"
    elif outage.open:
        duration = f"{DURATION} so far"
    bar = Bar(style, start, outage.end, style, None, (), (outage.peer,) if outage.peer else (), lasts=outage.open)
    plain = [f"{noun} {duration}", f"{noun} {short}", short] if bar.has_length else [noun]
    whose = "its peer " if outage.reason.startswith("peer_") else ""  # these causes begin with the peer's name
    explained = [f"{plain[0]}: {whose}{outage.why}", f"{plain[0]}: {whose}{outage.brief}"]
    if style == OUTAGE:
        explained.append(f"{plain[-1]}: {outage.brief}")
    elif outage.reason in ("start", "earlier"):  # a time without a leader is not why a client stays stuck after it
        explained = []
    return bar._replace(labels=tuple(dict.fromkeys([*explained, *plain])))  # without repetitions


def with_stops(run: Recording, faults: Sequence[Bar], leaders: Sequence[Bar]) -> list[Bar]:
    """Returns the bars of these faults, each with its ``stops``: the periods in which it is red.

    ``leaders`` are the bars of the leaders in that time. A fault is red only while it lasts, and only during an outage:

    1. If it began the outage, it is red for all of that outage.
    2. Otherwise it is red only while no peer reaches a majority.

    Example: a leads a, b and c. The follower b is down from 10 to 30 s, and a from 20 to 40 s. c is elected at 31 s, so
    the outage is from 20 to 31 s. By rule 1, the bar of a is red from 20 to 31 s. By rule 2, that of b is red from 20
    to 30 s. With five peers, a majority would be left, and the bar of b would stay amber.
    """
    outages = outages_since(run, min((bar.start for bar in faults), default=run.end))
    majority_losses = periods_of(run.recorder).no_majority
    last_led = {bar.end: leader_of(bar) for bar in leaders if bar.style == LEADS}  # time -> who led until then
    # The times at which a leader itself was killed, frozen or isolated. ``members`` are the peers that a fault hits.
    leader_hit_at = {bar.start for bar in faults if bar.subject in OF_PEERS and last_led.get(bar.start) in bar.members}
    found = []
    for bar in faults:
        stops: list[StartAndEnd] = []
        # If a leader and a follower fail at the same moment, only the leader's fault has begun the outage.
        other_fault_hit_leader = bar.start in leader_hit_at and last_led[bar.start] not in bar.members
        # The outages that overlap the bar: from the first that ends in or after it, to the last that begins in it.
        for number in range(bisect_left(outages, bar.start, key=attrgetter("end")), len(outages)):
            outage = outages[number]
            if outage.start > bar.end:
                break
            if _can_cause(bar):
                began_outage = abs(bar.start - outage.start) <= SAME and not other_fault_hit_leader
                red = [(outage.start, outage.end)] if began_outage else _losses_during(outage, majority_losses)
                stops += _intersections(bar, outage, red)
        found.append(bar._replace(stops=tuple(stops)))
    return found


def _can_cause(fault: Bar) -> bool:
    """Whether a fault can be red: it takes peers away, cuts links, or loses all their messages."""
    return fault.subject in (*OF_PEERS, *OF_LINKS) or (
        fault.subject == "loss" and "100 % packet loss" in fault.labels[0]
    )


def _losses_during(outage: Outage, majority_losses: Sequence[Finding]) -> list[StartAndEnd]:
    """Returns the losses of the majority that began during an outage."""
    first = bisect_left(majority_losses, outage.start - SAME, key=attrgetter("start"))
    last = bisect_right(majority_losses, outage.end, key=attrgetter("start"))
    return [(loss.start, outage.end if loss.end is None else loss.end) for loss in majority_losses[first:last]]


def _intersections(bar: Bar, outage: Outage, periods: Sequence[StartAndEnd]) -> Iterator[StartAndEnd]:
    """Yields the parts of the ``periods`` that lie in the bar and in the outage."""
    first, last = max(bar.start, outage.start), min(bar.end, outage.end)
    for start, end in periods:
        start, end = max(start, first), min(end, last)
        has_just_begun = outage.open and start == end == outage.end  # at the last moment of the run: no length yet
        is_instant = start == end == bar.start == bar.end == outage.start  # a leader that restarts at once
        if start < end or has_just_begun or is_instant:
            yield start, end
