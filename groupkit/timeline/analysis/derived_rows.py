"""Adds derived rows to the recorded rows (events) of a run: discards, and losses. ``with_derived`` does that.

In a *discard*, a peer removes entries from its log. In a *loss*, committed entries or acknowledged writes are lost, or
come back. A *reader* is an object that gets the rows in order through ``take``.

So every reader of rows shows the same finding, and none has to follow the logs itself. That takes time, so it begins
only when a log does more than grow.

``Timeline.last`` cuts out the end of a run, and replaces the earlier rows by a *summary*. So it lacks the rows from
which discards and losses follow. It *inherits* them from the whole run, by ``hand_over``. They are in no file.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple
from weakref import WeakKeyDictionary

from groupkit.internal.garbage import collector_paused
from groupkit.timeline.analysis.entries import Discard, Entry
from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.analysis.losses import Loss, Losses
from groupkit.timeline.schema import CALL_KINDS, KIND, PEER, TIME

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder, Row


class _OnlyGrowth:
    """A reader that is quicker than ``Losses``. While it ``holds``, no entry can be discarded or reverted.

    In groupkit's Raft two majorities of the same voters overlap. So some peer has to cut its log or to lose its end,
    before another entry can be committed at an index.
    """

    def __init__(self, meta: Mapping[str, Any]) -> None:
        self.holds = True
        self._is_raft = bool(meta.get("quorum"))  # only runs of groupkit's Raft name a quorum
        self._last: dict[str, int] = {}  # by peer

    def take(self, row: Row) -> None:
        """Applies the next row."""
        kind = row[KIND]
        if kind == "log":
            _, _, peer, first, entries, _, last = row
            # The row cuts or overwrites a log, or is of a user's protocol, for which the argument above does not hold.
            if not entries or first <= self._last.get(peer, 0) or not self._is_raft:
                self.holds = False
            self._last[peer] = last
        elif kind == "voters":
            self.holds = False
        elif kind in CALL_KINDS:
            _, _, _, _, event, _ = row
            if event == "reverted":
                self.holds = False


class _Inherited(NamedTuple):
    """What the rows of the end of a run do not show."""

    entries: list[Entry]  # that were made before
    outcomes: dict[tuple[float, int, int], Entry]  # those that were made since, by ``_key``, as the whole run has them
    discards: dict[int, Discard]
    losses: list[tuple[Row | None, Loss]]  # of the whole run. None: it came before the first row
    first_rows: list[Row]  # derived rows that follow the summary
    summary_end: Row | None
    applied: dict[int, int | None]  # by the number of a write


_LOSSES: Final = ReaderCache(lambda recorder: Losses(recorder.meta, not recorder.dropped_rows))
_GROWTH: Final = ReaderCache(lambda recorder: _OnlyGrowth(recorder.meta))
_INHERITED: Final[WeakKeyDictionary[Recorder, _Inherited]] = WeakKeyDictionary()
_key: Final = attrgetter("appended", "index", "term")


@collector_paused()
def _read(recorder: Recorder) -> Losses:
    return _LOSSES.of(recorder)


def entries_of(recorder: Recorder) -> list[Entry]:
    """Returns the entries of a run, in the order of their making. They change when the run goes on."""
    entries = [entry for entry in _read(recorder).entries.entries if entry.is_new or not recorder.dropped_rows]
    if recorder in _INHERITED:
        inherited = _INHERITED[recorder]
        entries = [*inherited.entries, *(inherited.outcomes.get(_key(entry), entry) for entry in entries)]
    return sorted(entries, key=_key)


def leaders_of(recorder: Recorder, entries: Iterable[Entry]) -> list[str | None]:
    """Returns the peer that made each entry. For one that a log began with, that is the leader of its term."""
    leaders = _read(recorder).entries.leaders
    return [entry.leader or leaders.get(entry.term) for entry in entries]


def discards_of(recorder: Recorder) -> dict[int, Discard]:
    """Returns the discards of a run in order, by the id of their row."""
    if recorder in _INHERITED:
        return _INHERITED[recorder].discards
    return {} if _GROWTH.of(recorder).holds else _read(recorder).entries.discards


def losses_of(recorder: Recorder) -> Sequence[tuple[Row | None, Loss]]:
    """Returns the losses of a run in order, each with the row that caused it; None if that row is left out."""
    if recorder in _INHERITED:
        return _INHERITED[recorder].losses
    return () if _GROWTH.of(recorder).holds else _read(recorder).losses


def applied_of(recorder: Recorder, numbers: Iterable[int]) -> list[int | None]:
    """Returns how many commands of each of these writes are in the history. None: the rows do not show that."""
    if recorder in _INHERITED:
        return [_INHERITED[recorder].applied.get(number, 0) for number in numbers]
    writes = _read(recorder).writes
    # A call at a peer that was down has the number 0, and no entry.
    return [writes.applied(writes.by_number[number]) if number else 0 for number in numbers]


def with_derived(rows: Iterable[Row], recorder: Recorder) -> Iterable[Row]:
    """Returns these rows of a recorder, and the rows that follow from them (``PICTURE_ROWS`` in ``schema.py``).

    A row "discard" stands before the row that discards entries, and a row "loss" after the row that caused it.
    """
    discards = discards_of(recorder)
    later: dict[int, list[Row]] = {}  # by the id of the row that they follow
    for cause, loss in losses_of(recorder):
        if cause is not None:
            later[id(cause)] = [(loss.time, "loss", None, loss)]
    if recorder in _INHERITED:
        later[id(_INHERITED[recorder].summary_end)] = _INHERITED[recorder].first_rows

    def merged() -> Iterator[Row]:
        for row in rows:
            if id(row) in discards:
                yield row[TIME], "discard", row[PEER], discards[id(row)]
            yield row
            if id(row) in later:
                yield from later[id(row)]

    return merged() if discards or later else rows


@collector_paused()
def hand_over(recorder: Recorder, part: Recorder, start: float, summary: Sequence[Row], reached: Sequence[Row]) -> None:
    """Gives ``part``, the end of a run from ``start`` on, what its rows do not show.

    ``summary`` are its first rows, and ``reached`` the derived rows that complete them.
    """
    losses = [(cause if loss.time >= start else None, loss) for cause, loss in losses_of(recorder)]
    earlier_losses = [(start, "loss", None, loss) for cause, loss in losses if cause is None]
    discards = {}
    for key, discard in reversed(discards_of(recorder).items()):
        if discard.row[TIME] < start:
            break
        discards[key] = discard
    numbers = {number: None for cause, loss in losses if cause for number in (one.write.number for one in loss.writes)}
    for row in part.rows:
        if row[KIND] in CALL_KINDS:
            _, _, _, number, _, _ = row
            numbers[number] = None
    earlier, outcomes = _entries_since(recorder, start)
    _INHERITED[part] = _Inherited(
        earlier,
        outcomes,
        dict(reversed(discards.items())),
        losses,
        [*earlier_losses, *reached],
        summary[-1] if summary else None,
        dict(zip(numbers, applied_of(recorder, numbers))),
    )


def _entries_since(recorder: Recorder, start: float) -> tuple[list[Entry], dict[tuple[float, int, int], Entry]]:
    """Returns copies of the entries from before ``start`` that are open or have changed, and of later reverted ones."""
    reader = _read(recorder).entries
    changed = [entry for entry in reader.open_at(start) if entry.is_new or not recorder.dropped_rows]
    earlier, outcomes = [], {}
    for entry, leader in zip(changed, leaders_of(recorder, changed)):
        if entry.appended < start:
            earlier.append(replace(entry, previous=None, leader=leader))
        elif entry.outcome == "reverted":  # the other entry of a conflict may be older
            outcomes[_key(entry)] = replace(entry, previous=None, leader=leader)
    if recorder in _INHERITED:
        inherited = _INHERITED[recorder]
        outcomes = inherited.outcomes
        earlier = [outcomes.get(_key(entry), entry) for entry in earlier]
        for entry in inherited.entries:
            if entry.outcome == "pending" or entry.changed >= start:
                earlier.append(entry)
    return earlier, outcomes
