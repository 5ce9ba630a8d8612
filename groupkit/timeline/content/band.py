"""``Band``: describes an outage of the group, or a client's wait, to a live chart or a saved HTML page.

A band contains all the facts needed for its labels, so the browser only has to decide which of them fit. Times are in
virtual seconds. ``band_facts.py`` builds the bands, and ``js/chart/geometry.js`` declares their JSON type.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from groupkit.timeline.analysis.outage_causes import with_large_sides_counted
from groupkit.timeline.analysis.outages import Ending
from groupkit.timeline.content.bars.bar import OUTAGE, STUCK, StartAndEnd
from groupkit.timeline.content.bars.outage_bars import Grade
from groupkit.timeline.place_names import sides_text


@dataclass(frozen=True)
class Band:
    """An outage of the group, or a *wait*: a period in which a client is stuck or failing.

    A band is ``open`` if it has not ended yet; ``end`` is then the end of the run. The summary sentence (see
    ``bands.py``) also uses zero-length bands, for lost writes or a violation.
    """

    start: float
    end: float
    open: bool
    style: str
    why: str
    labels: Sequence[str] = ()  # Alternative labels. The first that fits is drawn above the band.
    splits: Sequence[Sequence[Sequence[str]]] = ()  # The sides of each partition mentioned in ``why``.
    began_earlier: bool = False  # It began before the oldest remaining row, so its duration is a lower bound.

    # Only for outages.
    reason: str = ""  # The code for ``why``, such as "kill" if that fault started the outage.
    ending: Ending = ""
    next_leader: str = ""  # The leader that had a majority when the outage ended.
    # The first and last of the leaderless terms that directly precede the new leader's term and began in the outage.
    terms_without_winner: tuple[int, int] | None = None

    # Only for waits.
    noun: str = ""  # "client" or "request".
    word: str = ""  # "stuck" or "failing".
    is_failing: bool = False  # Requests fail immediately, rather than hanging.
    grade: Grade = "marked"
    parts: Sequence[StartAndEnd] = ()  # The significant parts of the wait in which the group was available.
    peers: Sequence[str] = ()  # The peers at which the client spent a significant part of its wait.
    is_on_smaller_side: bool = False  # All of ``peers`` are on the smaller side of a partition.

    @property
    def note(self) -> str:
        """The text that is added to the health line during this wait, such as "a client is stuck". "" for an outage."""
        return f"a {self.noun} is {self.word}" if self.noun else ""

    @property
    def duration(self) -> float:
        """The length of the band so far, in virtual seconds."""
        return self.end - self.start

    @cached_property
    def json(self) -> dict[str, Any]:
        """The band as JSON data for the browser. An open band's end is None, so that it stays the same as time passes.

        The result is cached, because every update of a live chart requests all bands. Callers must not modify it.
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
            }
        if self.style == STUCK:
            data |= {
                "noun": self.noun,
                "word": self.word,
                "is_failing": self.is_failing,
                "grade": self.grade,
                "peers": self.peers,
                "is_on_smaller_side": self.is_on_smaller_side,
            }
        return data

    @cached_property
    def parts_json(self) -> list[list[Any]]:
        """``[start, end, band]`` for each of the ``parts`` of a wait. Like ``json``, the result is cached."""
        return [[round(start, 6), round(end, 6), self.json] for start, end in self.parts]

    def _why_for_page(self) -> str:
        # In "split into a b | c d", a line may break only after a "|", so that each side stays together.
        why = with_large_sides_counted(self.why, self.splits)
        for sides in self.splits:
            why = why.replace(sides_text(sides), sides_text(sides, "\N{NO-BREAK SPACE}"))
        return why
