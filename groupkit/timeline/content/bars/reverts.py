"""Creates the bars and the sentence for acknowledged writes that were lost. ``analysis/losses.py`` finds the writes.

A bar extends from the acknowledgement of its first write to the loss. Peers drop their copies one after another, so a
bar also includes further losses that follow within an election timeout or that come from the same leadership. Bars
overlap only if two leaders lose their writes concurrently. The number of lost writes is not shown in the bar, but in
the sentence and next to the arrow that marks the loss on the commit index chart.

A lost write is *recovered* if another copy of it is committed later. It is then removed from its bar.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.internal.wording import counted
from groupkit.timeline.content.bars.bar import REVERTED, Bar
from groupkit.timeline.content.bars.board import Board
from groupkit.timeline.content.times import moment_text
from groupkit.timeline.sentences import loss_reason, lost_text

if TYPE_CHECKING:
    from groupkit.timeline.analysis.losses import Loss

ONE_MOMENT: Final = 1.0  # In seconds. The sentence reports a single time for events that are at most this far apart.
BAR_LABELS: Final = ("acknowledged, then lost", "lost")


@dataclass(slots=True, eq=False)
class Reverted:
    """A loss as it is displayed, which may combine several ``Loss`` records.

    Starting at ``time``, the log entries from index ``first`` to index ``last`` were rolled back.
    """

    time: float
    why: str
    first: int
    last: int
    newest: Loss  # The most recent ``Loss`` that it includes.
    start: float  # The start time of its bar.
    arrow: float  # When the entry at ``last`` was rolled back. This is after ``time`` if two leaders keep committing.
    count: int = 0  # The number of commands lost.
    writes: dict[int, int] = field(default_factory=dict)  # Maps a write's number to its share of ``count``.
    number: int | None = None  # The number of its bar on the board, or None if the bar is not shown.

    def reach(self, loss: Loss) -> None:
        """Extends the index range to include the entries of a later loss."""
        if loss.last > self.last:
            self.arrow = loss.time
        self.first, self.last = min(self.first, loss.first or self.first), max(self.last, loss.last)


class Reverts:
    """Reads the ``Loss`` of each "loss" row, and adds bars to ``board``.

    A loss that follows the previous one within ``seconds`` is normally added to the same bar.
    """

    def __init__(self, board: Board, seconds: float) -> None:
        self._board, self._seconds = board, seconds
        self._all: list[Reverted] = []
        self._counted_in: dict[int, Reverted] = {}  # Keyed by the number of a write.

    @property
    def bars(self) -> list[Reverted]:
        """The losses whose writes have not all been recovered, in chronological order."""
        return [bar for bar in self._all if bar.count]

    def take(self, loss: Loss) -> None:
        """Updates the bars with a ``Loss``, which describes the effect of one recorded event.

        ``loss.writes`` pairs each affected write (one client request) with the number of its commands that are now
        lost, which is 0 if they have all been recovered. ``loss.more`` is the change in the total number of lost
        commands. ``loss.first`` is 0 if no entry was rolled back.
        """
        changed: dict[Reverted, None] = {}  # an ordered set
        for write, lost in loss.writes:
            if old_bar := self._counted_in.pop(write.number, None):  # ``lost`` replaces the write's old count
                old_bar.count -= old_bar.writes.pop(write.number)
                changed[old_bar] = None
            if lost:
                # A partly recovered write is not a new loss, so its remaining commands stay in the old bar.
                bar = old_bar if old_bar and loss.more <= 0 else self._bar_for(loss)
                self._extend_back(bar, write.acknowledged_at)
                bar.count += lost
                bar.writes[write.number], self._counted_in[write.number] = lost, bar
                changed[bar] = None
        # Entries that belong to no write, such as a leader's empty entry, do not get a bar. They only extend the index
        # range of a recent bar.
        if loss.first and not loss.writes and self._all:
            if own := self._bar_of_leader(loss):
                own.reach(loss)
            elif self._is_recent(self._all[-1], loss):
                self._all[-1].reach(loss)
        for bar in changed:
            self._show(bar)

    def _extend_back(self, bar: Reverted, start: float) -> None:
        """Moves the start of ``bar`` back to ``start``. The newest bar does not extend back past the previous loss."""
        earliest = self._all[-2].time if len(self._all) > 1 and bar is self._all[-1] else 0.0
        bar.start = min(bar.start, max(start, earliest))

    def _bar_for(self, loss: Loss) -> Reverted:
        """Returns the bar to which a new loss belongs, creating one if necessary."""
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
        """Returns the bar of the leader that created the lost entries, if it has one and is still a leader."""
        if not _still_leads(loss, loss.time):
            return None
        return next((bar for bar in reversed(self.bars) if bar.newest.leadership is loss.leadership), None)

    def _is_recent(self, bar: Reverted, loss: Loss) -> bool:
        """Whether ``loss`` follows soon enough to be part of ``bar``.

        Losses from two leaders that are both still leading belong to different histories, and are not combined.
        """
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
    """Whether the leadership that created the lost entries continues beyond ``time``."""
    return loss.leadership is not None and (loss.leadership.end is None or loss.leadership.end > time)


def largest_of(bars: Sequence[Reverted]) -> Reverted:
    """Returns the loss with the most writes, or the first of these in a tie. The sentence explains this loss."""
    return max(bars, key=lambda bar: bar.count)


def lost_labels(count: int) -> list[str]:
    """Returns alternative labels for the arrow that marks a loss, longest first."""
    return [f"{counted(count, 'write', ',')} lost", f"{count:,} lost"]


class LossSentence(NamedTuple):
    """The parts of the sentence about lost writes.

    ``lead`` says how many were lost and when, ``why`` gives the cause, and ``violated`` names the violated property.
    """

    lead: str
    why: str
    violated: str  # Empty if no property was violated.

    @property
    def reason(self) -> str:
        """The text that follows ``lead``."""
        return f"{self.why}. {self.violated}" if self.violated else self.why


def loss_sentence(bars: Sequence[Reverted], violation: Sequence[Any] | None, arrow: float) -> LossSentence:
    """Returns the sentence about these losses.

    ``violation`` is the run's first violation, in the format of ``Past.violation``. ``arrow`` is the time at which the
    arrow for the largest loss is drawn.
    """
    largest, count = largest_of(bars), sum(bar.count for bar in bars)
    when, moment, why = f"at {moment_text(largest.time)}", largest.time, largest.why
    if largest.newest.time - largest.time > ONE_MOMENT:
        moment = max(largest.newest.time, arrow)  # the end of its bar
        when = f"by {moment:.1f} s"  # Rounding to whole seconds could put this well before the arrow.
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
