"""Creates the bars in the figure's leader lane.

Each leader has a bar, with the style ``LEADS`` while it has a majority and ``MINORITY`` while it does not. A single
leadership can therefore consist of several bars, which share a subject and a colour. While there is no leader, the lane
has a ``LEADERLESS`` bar. None of the labels includes a duration, because an outage can span several of these bars and
has its own label.

``LeaderBars`` creates the bars as the recorded rows are read. ``with_outages`` corrects them afterwards, using outages
that were detected late.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Any, Final

from groupkit.internal.colours import colour_of_leader
from groupkit.timeline.analysis.majority import serves
from groupkit.timeline.analysis.state import NOT_LEADING, RunState, shown_role
from groupkit.timeline.content.bars.bar import LEADERLESS, LEADS, MINORITY, Bar
from groupkit.timeline.content.bars.board import Board
from groupkit.timeline.content.names import short_name

SPARE_COLOURS: Final = (3, 1, 2, 4, 5)  # If a leader's colour is taken, it tries the colours of these terms in turn.


class LeaderBars:
    """Adds the bars of the leader lane to ``board``, beginning with a leaderless bar at the time ``start``."""

    def __init__(self, board: Board, start: float, meta: Mapping[str, Any]) -> None:
        self.first_served: float | None = None  # When a leader first had a majority.
        self._board = board
        self._meta = meta
        self._lasting = {LEADERLESS: board.add(_leaderless_bar(start))}  # The number of each open bar, by subject.

    def change(self, state: RunState, time: float) -> None:
        """Ends and starts bars at ``time``, so that the open bars match ``state``."""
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
            if peer.role in NOT_LEADING or shown_role(name, peer.role, peer.leader) != "leader":  # quickest first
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
    """Returns a term whose colour distinguishes a new leader from ``others``, or None to keep its own term's colour."""
    taken = {colour_of_leader(bar.colour or bar.term) for bar in others if bar.style != LEADERLESS}
    if colour_of_leader(term) in taken:
        for spare in SPARE_COLOURS:
            if colour_of_leader(spare) not in taken:
                return spare
    return None


# Labels. The two-line labels are for the tall bars drawn by ``plot/row_bars.py``.


def _leaderless_bar(start: float) -> Bar:
    return Bar(LEADERLESS, start, math.inf, LEADERLESS, labels=("no leader", "no\nleader"), lasts=True)


def _leader_bar(peer: str, term: int | None, start: float) -> Bar:
    """Returns an open bar for a leader that has a majority."""
    short = short_name(peer)
    labels = [_who_leads(peer, term)]
    if term:
        labels += [f"{short}, term {term}", f"{short} leads\nterm {term}", f"{short}\nterm {term}"]
    labels += [f"{short} leads", short]
    if term:
        labels.append(f"term {term}")

    subject = f"{LEADS} {term} {peer}"  # ``stored_bars.py`` parses this to get the leader in a saved fork.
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
    """Returns the leader bars, corrected for outages that were detected late.

    If a leader's messages do not arrive, this is detected only when a timer expires, and the outage is then backdated
    (``analysis/contact_loss.py``). So if a ``LEADS`` bar ends during an outage, the part inside the outage becomes
    ``MINORITY``. For example, ``LEADS`` 0–5 s, ``MINORITY`` 5–6 s and an outage 4–7 s result in ``LEADS`` 0–4 s and
    ``MINORITY`` 4–6 s.

    Both lists must be in chronological order.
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
    """Returns the outage that is in progress when ``bar`` ends, or None. An outage that ends with the bar counts."""
    index = bisect_left(outages, bar.end, key=attrgetter("end"))
    if index < len(outages) and outages[index].start < bar.end and bar.start < outages[index].end:
        return outages[index]
    return None
