"""``Band``: an outage of the group or a wait of a client, as a live chart or a saved page shows it.

A band has every fact that its labels need, in virtual seconds. A page decides only which of them fit.
``band_facts.py`` makes the bands, and ``js/chart/chart_layout.js`` has the type of their JSON.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from groupkit.timeline.analysis.outage_causes import sides_text, with_large_sides_counted
from groupkit.timeline.analysis.outages import Ending
from groupkit.timeline.content.bars.bar import OUTAGE, STUCK, StartAndEnd
from groupkit.timeline.content.bars.harm import Grade


@dataclass(frozen=True)
class Band:
    """An outage of the group or of a client. If it is ``open``, ``end`` is the end of the run.

    The sentence below the chart also has a band without a length, for lost writes or a violation.
    """

    start: float
    end: float
    open: bool
    style: str
    why: str
    labels: Sequence[str] = ()  # The first that fits stands above it.
    splits: Sequence[Sequence[Sequence[str]]] = ()  # The sides of each partition in ``why``.
    began_earlier: bool = False  # Before the first row that is left of the run, so its duration is a lower bound.

    # Of an outage.
    reason: str = ""  # The code of ``why``, such as "kill" for the fault that began it.
    ending: Ending = ""
    next_leader: str = ""  # The peer that had a majority at its end.
    terms_without_winner: tuple[int, int] | None = None  # The first and the last. All of them began in the outage.
    stall: StartAndEnd | None = None  # It and the wait after it, if no write got through. The end is inf if that lasts.

    # Of a wait.
    noun: str = ""  # "client" or "call".
    word: str = ""  # "stuck" or "failing".
    is_failing: bool = False  # The calls fail immediately, instead of waiting.
    grade: Grade = "marked"
    parts: Sequence[StartAndEnd] = ()  # The times in which the group worked.
    standstill: StartAndEnd | None = None  # The group worked, but committed nothing. The end is inf if that lasts.
    peers: Sequence[str] = ()  # At these the client has spent a notable part of its wait.
    is_on_smaller_side: bool = False  # All these peers are on the smaller side of a split.
    next_peer: str = ""  # The wait ended because the client went on to this peer.
    finds_leader: bool = False  # That peer led.

    @property
    def note(self) -> str:
        """What the health line adds while it lasts, such as "a client is stuck"."""
        return f"a {self.noun} is {self.word}" if self.noun else ""

    @property
    def duration(self) -> float:
        """Its length so far."""
        return self.end - self.start

    @cached_property
    def json(self) -> dict[str, Any]:
        """The band for a page. An end that has not come is None, so time alone does not change this.

        Each update of a live chart asks for all bands, so the result is kept. Nobody may change it.
        """
        data: dict[str, Any] = {
            "start": round(self.start, 6),
            "end": None if self.open else round(self.end, 6),
            "open": self.open,
            "began_earlier": self.began_earlier,
            "why": self._why_for_page(),
            "labels": self.labels,
            "note": self.note,
            "look": self.style,
            "reason": self.reason,
        }
        if self.style == OUTAGE:
            data |= {
                "ending": self.ending,
                "next_leader": self.next_leader,
                "terms_without_winner": self.terms_without_winner,
                "stall": _period_as_json(self.stall),
            }
        if self.style == STUCK:
            data |= {
                "noun": self.noun,
                "word": self.word,
                "is_failing": self.is_failing,
                "grade": self.grade,
                "standstill": _period_as_json(self.standstill),
                "peers": self.peers,
                "is_on_smaller_side": self.is_on_smaller_side,
                "next_peer": self.next_peer,
                "finds_leader": self.finds_leader,
            }
        return data

    def _why_for_page(self) -> str:
        # In "split into a b | c d", a line may break only after a "|", so that each side stays together.
        why = with_large_sides_counted(self.why, self.splits)
        for sides in self.splits:
            why = why.replace(sides_text(sides), sides_text(sides, "\N{NO-BREAK SPACE}"))
        return why


def _period_as_json(period: StartAndEnd | None) -> list[float | None] | None:
    if period is None:
        return None
    start, end = period
    return [round(start, 6), None if math.isinf(end) else round(end, 6)]
