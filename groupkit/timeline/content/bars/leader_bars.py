"""The bars of the leaders' lane.

Each peer that leads has a bar: ``LEADS`` while it has a majority, and ``MINORITY`` while it has none. So one leadership
can be several bars, which share their subject and their colour. While no peer leads, there is a ``LEADERLESS`` bar.
No label gives a duration: an outage may span several of these bars, and has a label of its own.

``LeaderBars`` makes the bars while the rows are read. ``with_outages`` corrects them by what is only known later.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Any, Final

from groupkit.internal.colours import colour_of_leader
from groupkit.timeline.analysis.majority import serves
from groupkit.timeline.analysis.state import RunState, shown_role
from groupkit.timeline.content.bars.bar import LEADERLESS, LEADS, MINORITY, Bar
from groupkit.timeline.content.bars.board import Board
from groupkit.timeline.content.names import short_name

SPARE_COLOURS: Final = (3, 1, 2, 4, 5)  # The terms whose colours a leader tries, in this order, if its own is taken.


class LeaderBars:
    """Puts the bars of the leaders' lane on a ``board``. The run has no leader at its ``start``."""

    def __init__(self, board: Board, start: float, meta: Mapping[str, Any]) -> None:
        self.first_served: float | None = None  # When a leader first had a majority.
        self._board = board
        self._meta = meta
        self._lasting = {LEADERLESS: board.add(_leaderless_bar(start))}  # The number of each lasting bar, by subject.

    def change(self, state: RunState, time: float) -> None:
        """Ends and begins bars at ``time``, so that the lasting ones match ``state``."""
        wanted = self._bars_for(state, time)

        unchanged = {}
        for subject, number in self._lasting.items():
            if subject in wanted and wanted[subject].style == self._board[number].style:
                unchanged[subject] = number
            else:
                self._board.end(number, time)

        self._lasting = {}
        for subject, bar in wanted.items():
            if subject in unchanged:
                self._lasting[subject] = unchanged[subject]
            else:
                self._lasting[subject] = self._board.add(bar)

        if self.first_served is None and any(bar.style == LEADS for bar in wanted.values()):
            self.first_served = time

    def _bars_for(self, state: RunState, time: float) -> dict[str, Bar]:
        """Returns the bars that show ``state``, by subject, as if they all began at ``time``."""
        before = {subject: self._board[number] for subject, number in self._lasting.items()}
        bars: dict[str, Bar] = {}
        for name, peer in state.peers.items():
            if shown_role(name, peer.role, peer.leader) != "leader":
                continue

            bar = _leader_bar(name, peer.term, time)
            if not serves(state, name, self._meta):
                bar = _without_majority(bar)

            if bar.subject in before:
                colour = before[bar.subject].colour
            else:
                colour = _spare_colour(peer.term, others=[*before.values(), *bars.values()])
            bars[bar.subject] = bar._replace(colour=colour)

        return bars or {LEADERLESS: _leaderless_bar(time)}


def _spare_colour(term: int | None, others: Iterable[Bar]) -> int | None:
    """Returns the term whose colour sets a new leader apart from the ``others``, or None if it keeps its own colour."""
    taken = {colour_of_leader(bar.colour or bar.term) for bar in others if bar.style != LEADERLESS}
    if colour_of_leader(term) in taken:
        for spare in SPARE_COLOURS:
            if colour_of_leader(spare) not in taken:
                return spare
    return None


# Wording. Labels of two lines are for the high bars of ``plot/row_bars.py``.


def _leaderless_bar(start: float) -> Bar:
    return Bar(LEADERLESS, start, math.inf, LEADERLESS, labels=("no leader", "no\nleader"), lasts=True)


def _leader_bar(peer: str, term: int | None, start: float) -> Bar:
    """Returns the lasting bar of a leader with a majority."""
    short = short_name(peer)
    labels = [_who_leads(peer, term)]
    if term:
        labels += [f"{short}, term {term}", f"{short} leads\nterm {term}", f"{short}\nterm {term}"]
    labels += [f"{short} leads", short]
    if term:
        labels.append(f"term {term}")

    subject = f"{LEADS} {term} {peer}"  # Saved forks have the leader only in this form: see ``stored_bars.py``.
    return Bar(
        subject, start, math.inf, LEADS, term=term, labels=tuple(labels), lasts=True, leader=peer, name_label=short
    )


def _without_majority(bar: Bar) -> Bar:
    """Returns the bar of a leader as a ``MINORITY`` bar."""
    short = short_name(bar.leader)
    labels = (
        f"{_who_leads(bar.leader, bar.term)} without a majority",
        f"{short}: no majority",
        f"{short}: no\nmajority",
        "no\nmajority",
        short,
    )
    return bar._replace(style=MINORITY, labels=labels)


def _who_leads(peer: str, term: int | None) -> str:
    if term:
        return f"{peer} leads term {term}"
    return f"{peer} leads"


# Corrections


def with_outages(leaders: Sequence[Bar], outages: Sequence[Bar]) -> list[Bar]:
    """Returns the bars of leaders. A ``LEADS`` bar that ends in an outage becomes ``MINORITY`` where that begins.

    A leader whose messages do not arrive is detected only when a timer runs out, and the outage is then dated back
    (``analysis/silence.py``). Example: ``LEADS`` 0–5 s, ``MINORITY`` 5–6 s and an outage 4–7 s give ``LEADS`` 0–4 s and
    ``MINORITY`` 4–6 s. Both lists must be in order of time.
    """
    bars: list[Bar] = []
    split_off: dict[tuple[str, float], int] = {}  # The index of each new MINORITY bar, by its subject and its end.
    for bar in leaders:
        outage = _outage_at_end(bar, outages)
        if bar.style == LEADS and outage is not None:
            if bar.start < outage.start:
                bars.append(bar._replace(end=outage.start, lasts=False))
            bars.append(_without_majority(bar)._replace(start=max(bar.start, outage.start)))
            split_off[bar.subject, bar.end] = len(bars) - 1
        elif bar.style == MINORITY and (bar.subject, bar.start) in split_off:
            # It continues a bar that was split off, so the two become one.
            index = split_off[bar.subject, bar.start]
            bars[index] = bar._replace(start=bars[index].start)
        else:
            bars.append(bar)
    return bars


def _outage_at_end(bar: Bar, outages: Sequence[Bar]) -> Bar | None:
    """Returns the outage that begins before the end of a bar and does not end before that, if there is one."""
    index = bisect_left(outages, bar.end, key=attrgetter("end"))
    if index < len(outages) and outages[index].start < bar.end and bar.start < outages[index].end:
        return outages[index]
    return None
