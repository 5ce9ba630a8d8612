"""Determines who was leader when, and how many followers each leader had, on behalf of ``periods.py``.

A *leadership* lasts from the time a peer wins an election until it stops being the leader of that term. In a protocol
that does not use Raft's roles, a peer counts as a leader if its ``leader`` attribute names itself. Several peers can be
leaders at the same time. After each row, a ``NO_LEADER`` period is open if and only if no ``LEADER`` period is.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import NamedTuple

from groupkit.timeline.analysis.period_log import LEADER, NO_LEADER, PeriodLog
from groupkit.timeline.analysis.state import shown_role


class LeaderSpan(NamedTuple):
    """An interval in which a peer was the leader of a term. ``followers_max`` is its peak number of followers."""

    leader: str
    term: int
    start: float
    end: float
    open: bool
    followers_max: int


class Standing(NamedTuple):
    """A peer's current role, term and leader. All three are empty for a peer that has left the group."""

    peer: str
    role: str = ""
    term: int | None = None
    leader: str | None = None

    @property
    def leads(self) -> bool:
        """Whether the peer considers itself the leader."""
        return shown_role(self.peer, self.role, self.leader) == "leader"

    @property
    def follows(self) -> bool:
        """Whether the peer is up, and considers another peer to be the leader."""
        return self.role != "down" and self.leader not in (None, self.peer)


class _Followed(NamedTuple):
    """The leader and term that a peer is following."""

    leader: str
    term: int  # 0 in a protocol without terms.


@dataclass(slots=True)
class _Leadership:
    leader: str
    term: int | None
    most_followers: int = 0


class Leaderships:
    """Maintains the ``LEADER`` and ``NO_LEADER`` periods in a ``PeriodLog``."""

    def __init__(self, log: PeriodLog) -> None:
        self.leaders: set[str] = set()  # All peers that have led.
        self.terms: set[int] = set()  # All terms that had a leader.
        self._log = log
        self._all: dict[int, _Leadership] = {}  # Keyed by period number.
        self._lasting: dict[str, _Leadership] = {}  # The current leaderships, keyed by leader.
        self._followed: dict[str, _Followed] = {}  # Keyed by follower.
        self._follower_counts: Counter[_Followed] = Counter()  # How often each value is in ``_followed``.

    def leads(self, peer: str, term: int | None) -> bool:
        """Whether the peer leads this term now."""
        return peer in self._lasting and self._lasting[peer].term == term

    def spans(self, start: float, now: float) -> list[LeaderSpan]:
        """Returns the leaderships that had not ended before ``start``, in order. Ongoing ones end at ``now``."""
        spans = []
        for number, period in self._log.since(start).items():
            if period.kind == LEADER:
                leadership = self._all[number]
                span = LeaderSpan(
                    leader=str(leadership.leader),
                    term=leadership.term or 0,
                    start=period.start,
                    end=period.end_or(now),
                    open=period.end is None,
                    followers_max=leadership.most_followers,
                )
                spans.append(span)
        return sorted(spans, key=lambda span: (span.start, span.term))

    def leave_old_role(self, new: Standing) -> None:
        """Ends the peer's previous role as follower, or as leader unless it still leads the same term.

        The caller must call ``enter_new_role`` afterwards.
        """
        if new.peer in self._followed:
            followed = self._followed.pop(new.peer)
            self._follower_counts[followed] -= 1

        goes_on_leading = new.leads and self.leads(new.peer, new.term)
        if new.peer in self._lasting and not goes_on_leading:
            del self._lasting[new.peer]
            self._log.end(LEADER, new.peer)

    def enter_new_role(self, new: Standing) -> None:
        """Records that a peer is a follower or a leader, according to ``new``."""
        if new.follows:
            followed = _Followed(str(new.leader), new.term or 0)
            self._followed[new.peer] = followed
            self._follower_counts[followed] += 1
            self._update_most_followers(followed.leader)

        if new.leads and new.peer not in self._lasting:
            self._begin(new.peer, new.term)
        if not self._lasting:
            self._log.begin(NO_LEADER)

    def _begin(self, leader: str, term: int | None) -> None:
        self._log.end(NO_LEADER)
        number = self._log.begin(LEADER, leader, details=(term,))
        self._all[number] = self._lasting[leader] = _Leadership(leader, term)
        self._update_most_followers(leader)  # In a user-defined protocol, a peer may have followers before it leads.

        self.leaders.add(leader)
        if term:
            self.terms.add(term)

    def _update_most_followers(self, leader: str) -> None:
        leadership = self._lasting.get(leader)
        if leadership is not None:
            count = self._follower_counts[_Followed(leader, leadership.term or 0)]
            leadership.most_followers = max(leadership.most_followers, count)
