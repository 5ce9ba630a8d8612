"""The rows that led to a violation."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from groupkit.sim.recorder import BrokenProperty, Row

if TYPE_CHECKING:
    pass

MOST, LEAST = 12, 5
MAIN, CAUSE, OTHER = 3, 2, 1  # how much a row has to do with the violation


def _weighed(rows: Sequence[Row], broken: BrokenProperty) -> Iterator[tuple[int, int]]:
    who = {*broken.peers, *_first_to_commit(rows, broken.index)}
    reached: dict[str, int] = {}  # peer -> its committed index
    for place, row in enumerate(rows):
        if row[1] == "committed":
            before, reached[row[2]] = reached.get(row[2], 0), row[3]
            if row[2] in who:
                yield place, MAIN if before < broken.index <= row[3] else OTHER
        else:
            weight = _weight(row, who, broken)
            if weight:
                yield place, weight


def _first_to_commit(rows: Sequence[Row], index: int) -> Iterator[str]:
    if index:
        first = next((row[2] for row in rows if row[1] == "committed" and row[3] >= index), None)
        if first is not None:
            yield first


def _weight(row: Row, who: set[str], broken: BrokenProperty) -> int:
    _, kind, peer, *details = row
    if kind == "fault" and details[0] == "lose_writes":
        return MAIN
    if kind == "fault":
        named = {peer, *(name for name in details[1] if isinstance(name, str))}
        return CAUSE if details[0] == "partition" or named & who else 0
    if kind == "vote" and details[0] in broken.peers and peer not in broken.peers:
        return MAIN if details[1] == broken.term and details[3] and not details[2] else 0  # it elected them
    if peer not in who:
        return 0
    if kind == "log":
        first, entries = details[:2]
        touched = first <= broken.index and (not entries or broken.index < first + len(entries))
        return MAIN if broken.index and touched else OTHER
    if kind == "vote":
        return (MAIN if details[1] == broken.term else CAUSE) if details[3] and not details[2] else OTHER
    if kind == "state":
        return MAIN if details[:2] == ["leader", broken.term] else CAUSE if details[0] == "leader" else OTHER
    if kind == "election":
        return OTHER if details[1] else CAUSE
    return {"unseated": CAUSE, "applied": CAUSE, "rivals": CAUSE, "online": 0, "query": 0, "answer": 0}.get(kind, OTHER)
