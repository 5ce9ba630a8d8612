"""The bars of acknowledged writes that were lost, and their sentence. ``analysis/losses.py`` finds these writes.

A bar goes from the acknowledgement of its first write to the loss. Peers drop their copies one after another,
so a bar also counts what is lost within the time of an election, or of the same leadership. Bars overlap only if two
leaders lose their writes side by side. The count stands at the arrow and in the sentence, and not in the bar.
A write can come back, if another copy of it is committed later. Then it is taken out of its bar again.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.timeline.content.bars.bar import REVERTED, Bar
from groupkit.timeline.content.bars.board import Board
from groupkit.timeline.content.times import moment_text
from groupkit.timeline.sentences import counted, loss_reason, lost_text

if TYPE_CHECKING:
    from groupkit.timeline.analysis.losses import Loss

ONE_MOMENT: Final = 1.0  # seconds: a sentence has one time for what is closer
BAR_LABELS: Final = ("acknowledged, then lost", "lost")


@dataclass(slots=True, eq=False)
class Reverted:
    """One loss as pictures show it: at ``time``, the entries from the index ``first`` to ``last`` were reverted."""

    time: float
    why: str
    first: int
    last: int
    newest: Loss  # the last one that it counts
    start: float  # of its bar
    arrow: float  # when the entry at ``last`` was reverted. While two leaders commit, that is later than ``time``
    count: int = 0  # of the commands that are lost
    writes: dict[int, int] = field(default_factory=dict)  # number of a write -> how many of these are its own
    number: int | None = None  # of its bar, while that is shown

    def reach(self, loss: Loss) -> None:
        """Extends its indexes to the entries of a later loss."""
        if loss.last > self.last:
            self.arrow = loss.time
        self.first, self.last = min(self.first, loss.first or self.first), max(self.last, loss.last)


class Reverts:
    """A reader for the rows "loss", which puts bars on a ``board``. A bar collects for ``seconds``."""

    def __init__(self, board: Board, seconds: float) -> None:
        self._board, self._seconds = board, seconds
        self._all: list[Reverted] = []
        self._counted_in: dict[int, Reverted] = {}  # by the number of a write

    @property
    def bars(self) -> list[Reverted]:
        """The losses whose writes have not all come back, in order of time."""
        return [bar for bar in self._all if bar.count]

    def take(self, loss: Loss) -> None:
        """Updates the bars with a ``Loss``, which is what one recorded event has changed.

        ``loss.writes`` has each affected write (one call of a client), and how many of its commands are lost now: 0 if
        all have come back. ``loss.more`` is the change in the total. ``loss.first`` is 0 if no entry was reverted.
        """
        changed: dict[Reverted, None] = {}  # an ordered set
        for write, lost in loss.writes:
            if old_bar := self._counted_in.pop(write.number, None):  # ``lost`` replaces the write's old count
                old_bar.count -= old_bar.writes.pop(write.number)
                changed[old_bar] = None
            if lost:
                # A write that has partly come back is no new loss, so its rest stays in the old bar.
                bar = old_bar if old_bar and loss.more <= 0 else self._bar_for(loss)
                self._extend_back(bar, write.acknowledged_at)
                bar.count += lost
                bar.writes[write.number], self._counted_in[write.number] = lost, bar
                changed[bar] = None
        # Entries without a write, such as a leader's empty entry, get no bar. They extend the indexes of a recent one.
        if loss.first and not loss.writes and self._all:
            if own := self._bar_of_leader(loss):
                own.reach(loss)
            elif self._is_recent(self._all[-1], loss):
                self._all[-1].reach(loss)
        for bar in changed:
            self._show(bar)

    def _extend_back(self, bar: Reverted, start: float) -> None:
        """Moves the start of ``bar`` back to ``start``. The newest bar stops at the time of the loss before it."""
        earliest = self._all[-2].time if len(self._all) > 1 and bar is self._all[-1] else 0.0
        bar.start = min(bar.start, max(start, earliest))

    def _bar_for(self, loss: Loss) -> Reverted:
        """Returns the bar that counts a new loss."""
        bar = self._bar_of_leader(loss) or (self._all[-1] if self._all else None)
        if bar is not None and bar.count:
            is_same_leadership = loss.leadership is not None and loss.leadership is bar.newest.leadership
            if is_same_leadership or self._is_recent(bar, loss):
                bar.reach(loss)
                bar.newest = loss
                return bar
        self._all.append(Reverted(loss.time, loss.why, loss.first, loss.last, loss, loss.time, loss.time))
        return self._all[-1]

    def _bar_of_leader(self, loss: Loss) -> Reverted | None:
        """Returns the bar of the leader that made the lost entries, if it has one and still leads."""
        if not _still_leads(loss, loss.time):
            return None
        return next((bar for bar in reversed(self.bars) if bar.newest.leadership is loss.leadership), None)

    def _is_recent(self, bar: Reverted, loss: Loss) -> bool:
        """Whether a loss continues ``bar``. The losses of two leaders that both still lead are two histories."""
        are_rivals = _still_leads(loss, loss.time) and _still_leads(bar.newest, loss.time)
        return not are_rivals and loss.time - bar.newest.time <= self._seconds

    def _show(self, bar: Reverted) -> None:
        if bar.count:
            shown = Bar(REVERTED, bar.start, bar.newest.time, REVERTED, labels=BAR_LABELS)
            bar.number = self._board.put(bar.number, shown)
        elif bar.number is not None:
            self._board.withdraw(bar.number)
            bar.number = None


def _still_leads(loss: Loss, time: float) -> bool:
    """Whether the leadership in which the lost entries were made lasts beyond ``time``."""
    return loss.leadership is not None and (loss.leadership.end is None or loss.leadership.end > time)


def largest_of(bars: Sequence[Reverted]) -> Reverted:
    """Returns the loss that the sentence explains: the first of those with the most writes."""
    return max(bars, key=lambda bar: bar.count)


def lost_labels(count: int) -> list[str]:
    """Returns the labels of the arrow of a loss, the longest first."""
    return [f"{counted(count, 'write', ',')} lost", f"{count:,} lost"]


class LossSentence(NamedTuple):
    """The sentence about lost writes, in parts: how many and when, ``why``, and which property was ``violated``."""

    lead: str
    why: str
    violated: str  # "" if none was

    @property
    def reason(self) -> str:
        """All that follows the ``lead``."""
        return f"{self.why}. {self.violated}" if self.violated else self.why


def loss_sentence(bars: Sequence[Reverted], violation: Sequence[Any] | None, arrow: float) -> LossSentence:
    """Returns the sentence about these losses. ``violation`` is the first one of the run, as ``Past`` has it.

    ``arrow`` is the time at which the arrow of the largest loss stands.
    """
    largest, count = largest_of(bars), sum(bar.count for bar in bars)
    when, moment, why = f"at {moment_text(largest.time)}", largest.time, largest.why
    if largest.newest.time - largest.time > ONE_MOMENT:
        moment = max(largest.newest.time, arrow)  # the end of its bar
        when = f"by {moment:.1f} s"  # whole seconds could be well before the arrow
        if largest.newest.first and _still_leads(largest.newest, largest.newest.time):
            why = largest.newest.why  # the winning side may have another leader by then
    why = loss_reason(why, largest.count)
    lead = f"{lost_text(count)} {'was' if count == 1 else 'were'} lost"
    lead += f" {when}" if len(bars) == 1 else f", {largest.count:,} of them {when}"
    if violation is None:
        return LossSentence(lead, why, "")
    time, property, _ = violation
    other_time = f" at {moment_text(time)}" if abs(time - moment) > ONE_MOMENT else ""
    return LossSentence(lead, why, f"{property} was violated{other_time}")
