"""Selects the few recorded events (*rows*) that best explain a safety violation, for ``Violation.events``.

Each row before the violation (``broken`` in the code) is given a weight. The *involved* peers are those named in the
violation, plus the peer that first committed the violation's log index. The weights are, from highest to lowest:

- ``MAIN``: what the involved peers appended and committed at that index, the votes and leaders in the violation's term,
  and "lose_writes" faults.
- ``CAUSE``: faults that affect the involved peers, and their other elections and periods as leader.
- ``OTHER``: their remaining rows, which are used only to pad a list that would otherwise be too short.
- ``UNRELATED``: rows that are never selected.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from groupkit.sim.recorder import BrokenProperty, Row
from groupkit.timeline.schema import KIND, PEER, rows_of_kind
from groupkit.timeline.verbs import CUTTING

MAX_ROWS, MIN_ROWS = 12, 5  # Limits on the number of rows selected.
MAIN, CAUSE, OTHER, UNRELATED = 3, 2, 1, 0
KIND_WEIGHTS: Final = {  # Weights that depend only on the kind of row. Unlisted kinds default to OTHER.
    **dict.fromkeys(("unseated", "applied", "rivals"), CAUSE),
    **dict.fromkeys(("online", "query", "answer"), UNRELATED),
}


def rows_leading_to(broken: BrokenProperty, rows: Sequence[Row]) -> list[Row]:
    """Returns the most relevant of ``rows``, which are the rows before the violation, in their original order.

    Higher weights are selected first, and later rows are preferred within a weight. If the violation names no peers, as
    with a user-defined invariant, the result is simply the last ``MAX_ROWS`` rows.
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
    """Returns a list containing the peer that first committed ``index``, or [] if none did or ``index`` is 0."""
    if not index:
        return []
    return [peer for _, _, peer, committed in rows_of_kind(rows, "committed") if committed >= index][:1]
