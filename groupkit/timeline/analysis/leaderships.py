"""Finds who led when, and how many peers followed. This is a part of ``periods.py``.

A peer leads from the moment that it wins until it no longer leads that term. In a protocol without Raft's roles, a peer
leads if it is its own ``leader``. Several peers may lead at once. After each row, a ``NO_LEADER`` period lasts exactly
if no ``LEADER`` period does.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import NamedTuple

from groupkit.timeline.analysis.period_log import LEADER, NO_LEADER, PeriodLog
from groupkit.timeline.analysis.state import shown_role


class LeaderSpan(NamedTuple):
    """A period in which a peer led a term. ``followers_max``: how many others followed it at once, at most."""

    leader: str
    term: int
    start: float
    end: float
    open: bool
    followers_max: int


class Standing(NamedTuple):
    """The role, the term and the leader that a peer has now. A peer that has left the group has none of them."""

    peer: str
    role: str = ""
    term: int | None = None
    leader: str | None = None

    @property
    def leads(self) -> bool:
        """Whether the peer takes itself for the leader."""
        return shown_role(self.peer, self.role, self.leader) == "leader"

    @property
    def follows(self) -> bool:
        """Whether the peer is up, and takes another peer for the leader."""
        return self.role != "down" and self.leader not in (None, self.peer)


class _Followed(NamedTuple):
    """Whom a peer follows."""

    leader: str
    term: int  # 0 in a protocol without terms.


@dataclass(slots=True)
class _Leadership:
    leader: str
    term: int | None
    most_followers: int = 0


class Leaderships:
    """Keeps the ``LEADER`` and ``NO_LEADER`` periods of a log."""

    def __init__(self, log: PeriodLog) -> None:
        self.leaders: set[str] = set()  # All peers that have led.
        self.terms: set[int] = set()  # All terms that had a leader.
        self._log = log
        self._all: dict[int, _Leadership] = {}  # By the number of the period.
        self._lasting: dict[str, _Leadership] = {}  # By the leader.
        self._followed: dict[str, _Followed] = {}  # By the follower.
        self._follower_counts: Counter[_Followed] = Counter()  # How often each value is in ``_followed``.

    def leads(self, peer: str, term: int | None) -> bool:
        """Whether the peer leads this term now."""
        return peer in self._lasting and self._lasting[peer].term == term

    def spans(self, start: float, now: float) -> list[LeaderSpan]:
        """Returns the leaderships that had not ended before ``start``, in order. Those that last end ``now``."""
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
        """Ends what a peer did before its ``new`` standing. ``enter_new_role`` must follow."""
        if new.peer in self._followed:
            followed = self._followed.pop(new.peer)
            self._follower_counts[followed] -= 1

        goes_on_leading = new.leads and self.leads(new.peer, new.term)
        if new.peer in self._lasting and not goes_on_leading:
            del self._lasting[new.peer]
            self._log.end(LEADER, new.peer)

    def enter_new_role(self, new: Standing) -> None:
        """Notes that a peer follows or leads, as its ``new`` standing says."""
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
        self._update_most_followers(leader)  # In a user's protocol, others may follow a peer before it leads.

        self.leaders.add(leader)
        if term:
            self.terms.add(term)

    def _update_most_followers(self, leader: str) -> None:
        leadership = self._lasting.get(leader)
        if leadership is not None:
            count = self._follower_counts[_Followed(leader, leadership.term or 0)]
            leadership.most_followers = max(leadership.most_followers, count)
