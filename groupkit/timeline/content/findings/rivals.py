"""Finds the intervals in which several peers of one group were leaders at the same time.

Leaders are *rivals* if they have the same term. A leader of an earlier term is not a rival: it has been deposed, and
commits nothing. With bonded quorum, or in a protocol that commits without terms, terms are ignored, and all leaders
that have a majority are rivals.

Where terms are ignored or absent, a frozen peer does not count as a leader. For example, the holder of a lease may step
down as soon as it resumes.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import Final, NamedTuple

from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.analysis.stored_outages import whole_run_end
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.bars.bar import FAULT, LEADS, PAUSED, Bar
from groupkit.timeline.content.bars.run_bars import bars_between
from groupkit.timeline.content.bars.titles import title_bars
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording

HANDOVER_TIMEOUTS: Final = 0.25  # The time allowed for a leader change to settle, in election timeouts.


class Rivalry(NamedTuple):
    """An interval, from ``start`` to ``end``, during which all of ``leaders`` were leaders at the same time."""

    leaders: Sequence[str]
    start: float
    end: float
    lasts: bool
    is_partial: bool = False  # Its start or end is not in the recording, so its true length is unknown.
    faults: Sequence[Bar] = ()  # The faults that overlap it. Set by ``tally.py``, only for the worst rivalry.

    @property
    def surplus_seconds(self) -> float:
        """The duration multiplied by the number of extra leaders. The worst rivalry has the highest value."""
        return (len(self.leaders) - 1) * (self.end - self.start)


class _Leadership(NamedTuple):
    leader: str
    start: float
    end: float
    term: int | None  # None if terms are ignored or absent.


def rivalries(run: Recording, start: float, end: float) -> list[Rivalry]:
    """Returns the rivalries that overlap the window from ``start`` to ``end``.

    A rivalry begins when a peer becomes a leader while a rival is still leading.
    """
    leaderships = _leaderships(run, start, end)
    suspected = list(_overlaps(run, leaderships, start, end))
    if not suspected:
        return []  # The usual case. Return early, so that a live update does not have to read old faults.

    faults = bars_between(run, suspected[0].start, run.end, FAULT)
    freezes = sorted((fault for fault in faults if fault.subject in PAUSED), key=attrgetter("start"))
    awake: list[_Leadership] = []
    for leadership in leaderships:
        if leadership.term:
            awake.append(leadership)
        else:
            awake += _parts_between(leadership, freezes)
    return list(_overlaps(run, awake, start, end))


def _parts_between(leadership: _Leadership, freezes: Sequence[Bar]) -> Iterator[_Leadership]:
    """Yields the parts of a leadership in which the leader was not frozen. ``freezes`` must be sorted by start time."""
    start = leadership.start
    for freeze in freezes:
        if leadership.leader in freeze.members and freeze.start < leadership.end:
            if start < freeze.start:
                yield leadership._replace(start=start, end=freeze.start)
            start = max(start, freeze.end)
    if start < leadership.end:
        yield leadership._replace(start=start)


def _overlaps(run: Recording, leaderships: list[_Leadership], start: float, end: float) -> Iterator[Rivalry]:
    """Yields the rivalries among these leaderships that overlap the window, in order of start time."""
    group_of: dict[str, str] = {}
    for group, peers in run.meta.get("groups", {}).items():
        group_of.update(dict.fromkeys(peers, group))

    leading: list[_Leadership] = []
    for new in sorted(leaderships, key=attrgetter("start")):
        leading = [old for old in leading if old.end > new.start]
        in_group = [old for old in leading if group_of.get(old.leader) == group_of.get(new.leader)]
        rivals = [old for old in in_group if old.term == new.term]
        for rivalry in _shared_times(run, new, rivals):
            if rivalry.end >= start and rivalry.start <= end:
                yield rivalry
        leading.append(new)


def _leaderships(run: Recording, start: float, end: float) -> list[_Leadership]:
    """Returns the leaderships to check for rivalries in the window from ``start`` to ``end``."""
    attributes = attributes_of(run.recorder)
    commits_without_terms = "committed" in attributes and "term" not in attributes
    if run.meta.get("quorum") == "bonded" or commits_without_terms:
        with_majority = bars_between(run, start, end, LEADS)
        found = [_Leadership(bar.leader, bar.start, bar.end, term=None) for bar in with_majority]
    else:
        spans = periods_of(run.recorder).leaderships(run.end, start)
        found = [_Leadership(span.leader, span.start, span.end, span.term) for span in spans]

    # A protocol that does not report a leader may still have peers with a role such as "primary".
    found += [_Leadership(bar.leader, bar.start, bar.end, bar.term) for bar in title_bars(run, run.end)]
    return found


def _shared_times(run: Recording, new: _Leadership, rivals: list[_Leadership]) -> Iterator[Rivalry]:
    """Yields a new leader's overlap with the rival that leads longest, then with the two that do, and so on."""
    leaders = [new.leader]
    for rival in sorted(rivals, key=attrgetter("end"), reverse=True):
        leaders.append(rival.leader)
        end = min(new.end, rival.end)
        if end - new.start > _tolerated_seconds(run, new):
            lasts = end >= whole_run_end(run)
            is_partial = 0 < run.start == new.start or (end >= run.end and not lasts)
            yield Rivalry(tuple(leaders), new.start, end, lasts, is_partial)


def _tolerated_seconds(run: Recording, new: _Leadership) -> float:
    """Returns how long two leaders may overlap without being reported, so that the old one can learn of the new one."""
    if new.term and "committed" in attributes_of(run.recorder):
        return 0.0  # A protocol with terms and commits must never have two leaders in the same term.
    return HANDOVER_TIMEOUTS * election_time(run.meta)
