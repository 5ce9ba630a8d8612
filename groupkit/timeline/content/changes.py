"""Lists the *changes* in a run: the events that somebody who watches a live chart wants to see.

A change is a fault or its repair, an outage, a client's wait, a new leader, a membership event, a loss of writes, a
client that starts or stops, a request from a cell or a click, or the start of a *Watch* replay. ``incidents.py``
groups them.

Two rules keep a chart from following the present for ever, or from holding a run's first seconds for ever:

- A lasting problem counts only for as long as a chart follows it, which is ``FOLLOWED_TIMEOUTS``. The change is then
  *cut short*. This applies to outages, waits, and faults during which requests are slow or fail.
- The first leader, and the clients, requests and membership events of the first ``QUIET_TIMEOUTS``, are part of setting
  the cluster up. They are not changes, unless they follow a rest (see ``rests.py``).

Times are in virtual seconds, and the constants whose names end in ``TIMEOUTS`` are in election timeouts.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from enum import IntEnum
from operator import attrgetter, itemgetter
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from groupkit.internal.wording import listed
from groupkit.sim.recorder import Recorder, Row
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.analysis.outages import attempts_of
from groupkit.timeline.analysis.places import places_at
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.band import Band
from groupkit.timeline.content.bars.bar import DOWN, FAULT, LEADS, MARK, OUTAGE, VIOLATION, Bar
from groupkit.timeline.content.bars.run_bars import bars_between, run_bars_of
from groupkit.timeline.content.bars.titles import title_bars
from groupkit.timeline.content.chart import arrow_time, losses_between
from groupkit.timeline.content.names import MAX_NAMES_IN_LABEL
from groupkit.timeline.content.place_sentences import fault_sentence
from groupkit.timeline.content.rests import last_rest
from groupkit.timeline.content.user_calls import user_calls_of
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import TIME
from groupkit.timeline.sentences import feed_sentence
from groupkit.timeline.verbs import MOMENTARY

QUIET_TIMEOUTS: Final = 4  # A pause this long ends an incident. A chart follows the present until then.
FOLLOWED_TIMEOUTS: Final = 30  # A chart follows a lasting problem for this long, including that final pause.
# A chart's period may be this long to show a fault together with its repair, or a failover together with a later write.
WITH_CAUSE_TIMEOUTS: Final = 60
LONGEST_TIMEOUTS: Final = FOLLOWED_TIMEOUTS - QUIET_TIMEOUTS  # The maximum length of one change.
# Requests are slow if they take this many times as long as usual. A factor of 2 is normal after a failover, because a
# client at the old leader moves to a follower, which has to forward its requests.
SLOW_FACTOR: Final = 3

_NARRATION_STARTS: Final[WeakKeyDictionary[Recorder, float]] = WeakKeyDictionary()
_row_time = itemgetter(TIME)


class Rank(IntEnum):
    """How well a change explains an incident. The incident is named after its first change of the highest rank."""

    UNNAMED = 0  # An outage, a wait or a slowdown. The chart describes these itself.
    REQUEST = 1
    EVENT = 2
    REPAIR = 3
    FAULT = 4


class Change(NamedTuple):
    """Something that happened from ``start`` to ``end``. For most changes, these are the same time."""

    start: float
    end: float
    text: str = ""  # A description for a tooltip or a link, such as "d restarted".
    rank: Rank = Rank.UNNAMED
    since: float = math.inf  # If the change ends a fault or an outage: when that began.
    is_outage: bool = False
    delays_requests: bool = False
    is_cut_short: bool = False
    starts_client: bool = False


def note_narration_start(recorder: Recorder, time: float) -> None:
    """Notes when a *Watch* replay begins, so that its chart shows that time even if nothing else has changed."""
    _NARRATION_STARTS[recorder] = time


def changes_since(run: Recording, bands: Sequence[Band], since: float) -> list[Change]:
    """Returns the changes that begin at or after ``since``, sorted by their start.

    ``bands`` are the outages and waits that the run's chart marks.
    """
    timeout = election_time(run.meta)
    recent_bands = [band for band in bands if band.end >= since]
    # Whether a wait counts depends on the changes shortly before it.
    has_waits = any(band.style != OUTAGE and band.start >= since for band in recent_bands)
    earliest = since - LONGEST_TIMEOUTS * timeout if has_waits else since

    # A call that changes several links leaves empty bars for its intermediate states.
    fault_bars = bars_between(run, earliest, run.end, DOWN, FAULT)
    faults = [bar for bar in fault_bars if bar.end > bar.start or bar.lasts or bar.style == DOWN]
    events = [
        *_of_narration(run),
        *_of_faults(run, faults, earliest),
        *_of_outages(run, [band for band in bands if band.style == OUTAGE and band.end >= earliest]),
        *_of_damage(run, earliest),
        *(change for change in _of_routine(run, earliest) if not _is_setup(run, change.start)),
    ]
    event_times = sorted(change.start for change in events)
    waits = [band for band in recent_bands if band.style != OUTAGE and band.start >= since]
    changes = [
        *events,
        *_of_waits(run, waits, faults, event_times),
        *(change for fault in faults if fault.start >= since for change in _of_slow_requests(run, fault)),
    ]
    # A recording that has lost its oldest rows restates the lasting faults and the leader at its start.
    first = max(since, math.nextafter(run.start, math.inf)) if run.start else since
    return sorted((change for change in changes if change.start >= first), key=attrgetter("start"))


def _is_setup(run: Recording, time: float) -> bool:
    return time < QUIET_TIMEOUTS * election_time(run.meta) and last_rest(run.recorder, time) == -math.inf


def _instant(time: float, text: str, rank: Rank = Rank.EVENT, since: float = math.inf) -> Change:
    return Change(time, time, text, rank if text else Rank.UNNAMED, since)


def _of_faults(run: Recording, faults: Sequence[Bar], since: float) -> Iterator[Change]:
    """Yields the start and the end of each fault. Instantaneous faults, such as a dropped message, have no bars."""
    all_rows = seen_in(run.recorder).faults
    rows = all_rows[bisect_left(all_rows, since, key=_row_time) :]
    for alike in _begun_together(faults):
        first, members = alike[0], sorted(member for fault in alike for member in fault.members)
        text = f"{_peers_text(run, members, first.start)} went down" if first.style == DOWN else first.name
        yield _instant(first.start, text, Rank.FAULT)
    for fault in faults:
        if not fault.lasts:
            repairs = rows[bisect_left(rows, fault.end, key=_row_time) : bisect_right(rows, fault.end, key=_row_time)]
            yield _instant(fault.end, _repair_text(run, fault, repairs), Rank.REPAIR, since=fault.start)
    for row in rows:
        time, _, _, verb, _ = row
        if verb in MOMENTARY:
            yield _instant(time, feed_sentence(row), Rank.FAULT)


def _begun_together(faults: Sequence[Bar]) -> list[list[Bar]]:
    """Groups the bars of each fault. A fault of several peers has several bars if they recovered at different times."""
    groups: dict[tuple[float, str], list[Bar]] = {}
    for fault in faults:
        groups.setdefault((fault.start, fault.subject), []).append(fault)
    return list(groups.values())


def _peers_text(run: Recording, peers: Sequence[str], time: float) -> str:
    return listed(places_at(run.recorder, time).names(peers, most=MAX_NAMES_IN_LABEL))


def _repair_text(run: Recording, fault: Bar, repairs: Sequence[Row]) -> str:
    """Describes the end of a fault, given the rows at that time. It has none if its peer was removed from the group."""
    if not repairs:
        return ""
    if fault.style == DOWN:
        return f"{_peers_text(run, fault.members, fault.end)} restarted"
    return fault_sentence(run.recorder, repairs[0]) if len(repairs) == 1 else f"end of {fault.name}"


def _of_outages(run: Recording, outages: Sequence[Band]) -> Iterator[Change]:
    for outage in outages:
        yield _while_followed(run, outage, followed_from=outage.start)._replace(is_outage=True)
        if not outage.open:
            yield _instant(outage.end, "", since=outage.start)


def _of_waits(
    run: Recording, waits: Sequence[Band], faults: Sequence[Bar], event_times: Sequence[float]
) -> Iterator[Change]:
    """Yields a change for each wait that is news.

    A lasting fault such as packet loss causes one wait after another. During a fault, waits therefore count only for a
    while after the latest other change.
    """
    timeout = election_time(run.meta)
    for wait in waits:
        followed_from = wait.start
        if any(fault.start <= wait.start <= fault.end for fault in faults):
            position = bisect_right(event_times, wait.start)
            followed_from = event_times[position - 1] if position else -math.inf
        is_followed = wait.start < followed_from + LONGEST_TIMEOUTS * timeout
        if is_followed and wait.end >= QUIET_TIMEOUTS * timeout:
            yield _while_followed(run, wait, followed_from)


def _while_followed(run: Recording, band: Band, followed_from: float) -> Change:
    """Returns the part of an outage or a wait that a chart follows."""
    timeout = election_time(run.meta)
    limit = followed_from + LONGEST_TIMEOUTS * timeout
    if band.end >= limit:
        return Change(band.start, limit, is_cut_short=True)
    if band.open:  # Extend the change in steps, so that the browser does not need to hear of it in every update.
        return Change(band.start, band.start + timeout * (band.duration // timeout))
    return Change(band.start, band.end)


def _of_slow_requests(run: Recording, fault: Bar) -> Iterator[Change]:
    """Yields the part of a fault up to the last election timeout in which requests were slow or failed, if any."""
    timeout, attempts = election_time(run.meta), attempts_of(run)
    elapsed_timeouts = int(min((fault.end - fault.start) // timeout, FOLLOWED_TIMEOUTS))
    slow_wait = SLOW_FACTOR * _usual_wait(run, before=fault.start) if elapsed_timeouts > 1 else math.inf

    for number in range(elapsed_timeouts - 1, 0, -1):
        start = fault.start + number * timeout
        if attempts.failed(start, start + timeout) or attempts.mean_wait(start, start + timeout) > slow_wait:
            end = fault.start + min(number, LONGEST_TIMEOUTS) * timeout
            yield Change(fault.start, end, delays_requests=True, is_cut_short=number >= LONGEST_TIMEOUTS)
            return


def _usual_wait(run: Recording, before: float) -> float:
    """Returns how long a request usually took before a given time, or inf if that is unknown.

    This is the upper quartile, so that neither fast reads nor an earlier outage distort it.
    """
    attempts = attempts_of(run)
    for start in (before - FOLLOWED_TIMEOUTS * election_time(run.meta), run.start):
        durations = sorted(attempts.call_times(start, before))
        if durations[-1] > 0:
            return durations[3 * len(durations) // 4]
    return math.inf


def _of_damage(run: Recording, since: float) -> Iterator[Change]:
    for loss in losses_between(run, since, run.end):
        yield _instant(arrow_time(run, loss), "writes were lost")
    for violation in bars_between(run, since, run.end, VIOLATION):
        yield _instant(violation.start, violation.name)


def _of_routine(run: Recording, since: float) -> Iterator[Change]:
    """Yields the changes of the kinds that also occur while a cluster is being set up."""
    calls = user_calls_of(run)
    for time, has_started in calls.client_events_since(since):
        yield _instant(time, "a client started" if has_started else "a client stopped")._replace(
            starts_client=has_started
        )
    for start, end in calls.request_series_since(since):
        yield Change(start, end, "a request from a cell or a click", Rank.REQUEST)

    for mark in bars_between(run, since, run.end, MARK):
        yield _instant(mark.start, mark.name)
    first_served = run_bars_of(run.recorder).first_served
    for bar in (*bars_between(run, since, run.end, LEADS), *title_bars(run, run.end)):
        if bar.start >= since and bar.start != first_served:
            yield _instant(bar.start, f"{bar.leader} took the lead")


def _of_narration(run: Recording) -> Iterator[Change]:
    if start := _NARRATION_STARTS.get(run.recorder):
        yield _instant(start, "the replay began")
