"""Chooses the few rows that led to a violation, for ``Violation.events``.

A *row* is one recorded event, and ``broken`` is the violation. Each earlier row gets a weight.
The peers that matter are those of the violation, and the one that first committed its index.

- ``MAIN``: what they logged and committed at that index, the votes and leaders of that term, and lost writes.
- ``CAUSE``: their faults, and their other elections and leaderships.
- ``OTHER``: their remaining rows. These only fill a list that would be too short.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from groupkit.sim.recorder import BrokenProperty, Row
from groupkit.timeline.schema import KIND, PEER, rows_of_kind
from groupkit.timeline.verbs import CUTTING

MAX_ROWS, MIN_ROWS = 12, 5  # rows that are chosen
MAIN, CAUSE, OTHER, UNRELATED = 3, 2, 1, 0
KIND_WEIGHTS: Final = {  # of rows whose details do not matter; a kind that is not here has OTHER
    **dict.fromkeys(("unseated", "applied", "rivals"), CAUSE),
    **dict.fromkeys(("online", "query", "answer"), UNRELATED),
}


def rows_leading_to(broken: BrokenProperty, rows: Sequence[Row]) -> list[Row]:
    """Returns the latest ``rows`` of the highest weights, in order. ``rows`` are those before the violation.

    A user's invariant names no peers. For it the result is the latest ``MAX_ROWS`` rows.
    """
    if not broken.peers:
        return list(rows[-MAX_ROWS:])
    weights = list(_weights(rows, broken))
    chosen: list[int] = []
    for weight, wanted in ((MAIN, MAX_ROWS), (CAUSE, MAX_ROWS), (OTHER, MIN_ROWS)):
        missing = wanted - len(chosen)
        if missing > 0:
            chosen += [position for position in range(len(rows)) if weights[position] == weight][-missing:]
    return [rows[position] for position in sorted(chosen)]


def _weights(rows: Sequence[Row], broken: BrokenProperty) -> Iterator[int]:
    """Yields the weight of each row."""
    involved = {*broken.peers, *_first_to_commit(rows, broken.index)}
    committed: dict[str, int] = {}  # by peer
    for row in rows:
        match row:
            case (_, "committed", peer, index) if peer in involved:
                yield MAIN if committed.get(peer, 0) < broken.index <= index else OTHER
                committed[peer] = index
            case (_, "fault", _, "lose_writes", _):
                yield MAIN
            case (_, "fault", peer, verb, args):
                named = {peer, *(name for name in args if isinstance(name, str))}
                yield CAUSE if (peer is None and verb in CUTTING) or named & involved else UNRELATED
            case (_, "vote", voter, candidate, term, pre_vote, granted, _) if (
                candidate in broken.peers and voter not in broken.peers
            ):
                elected_them = term == broken.term and granted and not pre_vote
                yield MAIN if elected_them else UNRELATED
            case _:
                yield _weight_for_involved_peer(row, broken) if row[PEER] in involved else UNRELATED


def _weight_for_involved_peer(row: Row, broken: BrokenProperty) -> int:
    match row:
        case (_, "log", _, first_index, entries, _, _) if broken.index:
            # A row without entries truncates the log.
            changes_index = first_index <= broken.index and (not entries or broken.index < first_index + len(entries))
            return MAIN if changes_index else OTHER
        case (_, "vote", _, _, term, pre_vote, granted, _) if granted and not pre_vote:
            return MAIN if term == broken.term else CAUSE
        case (_, "state", _, "leader", term, _):
            return MAIN if term == broken.term else CAUSE
        case (_, "election", _, _, pre_vote, _) if not pre_vote:
            return CAUSE
    return KIND_WEIGHTS.get(row[KIND], OTHER)


def _first_to_commit(rows: Sequence[Row], index: int) -> list[str]:
    """Returns a list of the peer that first committed ``index``. It is empty if there is none, or for index 0."""
    if not index:
        return []
    return [peer for _, _, peer, committed in rows_of_kind(rows, "committed") if committed >= index][:1]
