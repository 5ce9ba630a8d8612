"""Finds the periods in which the group is unavailable, and their causes. ``outages.py`` turns them into outages.

``Unavailability.take`` receives the recorded events of a run (its *rows*) in order. After each state change,
``_begin_or_end`` opens or closes a period, and ``_explain`` sets the cause of the open period.

A peer *serves* while it is a leader and has a majority (see ``majority.py``). A period begins with the row after which
no peer serves. Outages that touch are merged, and periods of zero length are dropped. Rows that have the same time form
a *moment*, and the state after the last of them is the one that counts.

``outage_causes.py`` describes the cause. If a *fatal fault*, such as a kill or a partition, occurs in the first moment
of a period, it is reported as the cause.

No row records that a leader is waiting for its disk, or that its messages are being lost. Such a *silence* becomes
visible only when a timer expires, so the period is backdated to when the silence began (see ``contact_loss.py``).
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from dataclasses import dataclass
from operator import attrgetter
from typing import TYPE_CHECKING, Final

from groupkit.sim.places import Latencies
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis import outage_causes as causes
from groupkit.timeline.analysis.contact_loss import Silence
from groupkit.timeline.analysis.faults import Fault, FaultHistory, FaultMark, added_peers
from groupkit.timeline.analysis.first_election import longest_ordinary_election
from groupkit.timeline.analysis.majority import quorum, serves, voter_sets
from groupkit.timeline.analysis.outage_causes import Cause, Election, Leader
from groupkit.timeline.analysis.state import NOT_LEADING, RunState
from groupkit.timeline.schema import KIND, TIME
from groupkit.timeline.verbs import DISABLING

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row
    from groupkit.timeline.recording import Recording

CHANGING_KINDS: Final = frozenset({"state", "fault", "voters", "leave"})  # rows that can change who serves
EXPLAINING_KINDS: Final = frozenset({"election", "unseated", "rivals"})  # rows that follow a change and explain it


@dataclass(slots=True)
class UnavailablePeriod:
    """A period in which no leader has a majority. ``leader`` is the last leader that had one, if any."""

    start: float
    leader: Leader | None
    first_faults: FaultMark
    cause: Cause = causes.FIRST_ELECTION
    end: float | None = None  # None while the period is open
    last_faults: FaultMark | None = None
    next_leader: Leader | None = None  # the leader that ended the period by gaining a majority
    is_dated_back: bool = False  # If true, the rows at ``start`` still show a leader with a majority.

    def until(self, now: float) -> float:
        """Returns the end of the period, or ``now`` if it is still open."""
        return now if self.end is None else self.end


class Unavailability:
    """Collects the ``periods`` in which the group is unavailable.

    Only rows whose kind is in ``kinds`` can change ``periods`` or ``state``.
    """

    def __init__(self, run: Recording) -> None:
        self._meta, self._start = run.meta, run.start
        # Under bonded quorum only connected peers count, so a connection (a "bond") can change the majority.
        self._changing = CHANGING_KINDS | {"bond"} if run.meta.get("quorum") == "bonded" else CHANGING_KINDS
        self.kinds = self._changing | EXPLAINING_KINDS
        self.state = RunState(run.peers, Latencies.from_meta(run.meta), added_peers(run.recorder.rows))
        self.faults = FaultHistory(self.state.faults)
        self.periods: list[UnavailablePeriod] = []
        self.serving: list[str] = []  # the leaders that have a majority now
        self.fatal_faults: list[Fault] = []  # the fatal faults in the latest moment
        self._silence = Silence(run, self.state, self.faults)
        self._leader: Leader | None = None  # the last leader that had a majority
        # When a leader last started serving or committed. Periods are not backdated beyond this.
        self._served_at = run.start
        self._left: dict[str, float] = {}  # when each peer last left the group
        self._election: Election | None = None  # the first election of the highest term
        self._last_timeout_now: dict[str | None, Fault] = {}  # the last "timeout_now" of each peer
        # The latest moment: its time, its rows, and whether any peer had a majority before its first fatal fault.
        self._time = run.start
        self._moment: list[Row] = []
        self._had_majority = False  # computed only while a period is open
        self._cached_majority: bool | None = None  # the result of ``_has_majority``, until a row may have changed it

    def take(self, row: Row) -> None:
        """Applies the next row."""
        kind = row[KIND]
        if kind == "committed":
            time, _, peer, _ = row
            if peer in self.serving:
                self._served_at = time
        elif kind == "online":
            self._silence.take(row)
        elif kind == "stall":
            self.faults.take(row)
        elif kind in self.kinds:
            self._take_change(row)

    def _take_change(self, row: Row) -> None:
        time = row[TIME]
        if time > self._time + TIME_TOLERANCE:  # a new moment; ``TIME_TOLERANCE`` allows for rounding
            self._time, self._moment, self.fatal_faults, self._had_majority = time, [], [], False
        self._moment.append(row)
        is_fatal = causes.is_fatal_row(row)
        if is_fatal and not self.fatal_faults and self.open_period():
            self._had_majority = self._has_majority()
        is_harmless_setting = self._is_harmless_setting(row)
        if not is_harmless_setting:
            self._cached_majority = None
        may_change = row[KIND] in self._changing and not is_harmless_setting and not self._is_routine(row)
        self.state.take(row)
        self._silence.take(row)
        fault = self._note(row)
        if is_fatal and fault is not None:
            self.fatal_faults.append(fault)
        if may_change:
            self._begin_or_end(time)
        if period := self.open_period():
            self._explain(period, time)

    def _is_harmless_setting(self, row: Row) -> bool:
        """Whether a row sets a link without changing who can reach whom. One call can record thousands of these."""
        match row:
            case (_, "fault", source, "link", (destination, setting, value)):
                return setting != "loss" or (value < 1 and self.state.links.carries((source, destination)))
        return False

    def _is_routine(self, row: Row) -> bool:
        """Whether a row can neither begin nor end a period, in which case the slow majority check is skipped."""
        match row:
            case (_, "fault", _, verb, _) if verb in DISABLING or verb == "cut":
                return self.open_period() is not None  # one more fault cannot end a period
            case (_, "state", name, "follower", term, _) if peer := self.state.peers.get(name):
                # The peer remains a follower in the same term, and has not been a candidate in that term.
                return (peer.role, peer.term) == ("follower", term) and not peer.has_stood
        return False

    def _note(self, row: Row) -> Fault | None:
        """Remembers details that may be needed for a cause. Returns the row's fault, if any; leaving counts as one."""
        match row:
            case (_, "fault", peer, verb, _):
                self.faults.take(row)
                fault = self.state.faults.newest
                if verb == "timeout_now" and fault is not None:
                    self._last_timeout_now[peer] = fault
                return fault
            case (time, "leave", peer):
                self._left[peer] = time
                return Fault("leave", peer, (), time, time, open=False)
            # ``False`` means that this is not a pre-vote. The "timeout_now" fault makes an election timer expire early.
            case (_, "election", peer, term, False, why) if self._election is None or term > self._election.term:
                self._election = Election(peer, term, why, self._last_timeout_now.get(peer), self.faults.lasting)
        return None

    def open_period(self) -> UnavailablePeriod | None:
        """Returns the period that is currently open, or None."""
        return self.periods[-1] if self.periods and self.periods[-1].end is None else None

    def period_at(self, time: float) -> UnavailablePeriod | None:
        """Returns the period that includes ``time``, or None."""
        begun = bisect_right(self.periods, time, key=attrgetter("start"))
        return self.periods[begun - 1] if begun and time <= self.periods[begun - 1].until(time) else None

    def periods_since(self, start: float) -> list[UnavailablePeriod]:
        """Returns the periods that had not ended before ``start``, without scanning the older ones."""
        return self.periods[bisect_left(self.periods, start, key=lambda period: period.until(math.inf)) :]

    def _has_majority(self) -> bool:
        """Whether any peer has a majority, and so could be elected."""
        if self._cached_majority is None:
            quorums = (quorum(self.state, name, self._meta, as_leader=False) for name in self.state.peers)
            self._cached_majority = any(one.is_majority for one in quorums)
        return self._cached_majority

    def _begin_or_end(self, time: float) -> None:
        """Begins or ends a period after a change of the state."""
        period, peers = self.open_period(), self.state.peers
        may_lead = [name for name, peer in peers.items() if peer.role not in NOT_LEADING]
        serving = [name for name in may_lead if serves(self.state, name, self._meta)]
        if serving:
            name = serving[0]
            self._leader = Leader(name, peers[name].term or 0, voter_sets(self.state, name, self._meta))
            if serving != self.serving:
                self._served_at = time
        self.serving = serving
        if serving or not any(peer.role for peer in peers.values()):  # a peer outside the group has the role ""
            if period is not None and time <= period.start + TIME_TOLERANCE:
                self.periods.pop()
            elif period is not None:
                period.end, period.last_faults = time, self.faults.mark()
                period.next_leader = self._leader if serving else None
        elif period is None:
            self._begin(time)

    def _begin(self, time: float) -> UnavailablePeriod:
        """Opens a period at ``time``, or reopens the previous one if it had not ended before then."""
        last = self.periods[-1] if self.periods else None
        # A first election that was won is not reopened, or it would hide the cause when a leader fails just as it wins.
        is_first_leader = last is not None and last.cause == causes.FIRST_ELECTION and self._leader is not None
        if last is None or is_first_leader or time > last.until(time) + TIME_TOLERANCE:
            self.periods.append(UnavailablePeriod(time, self._leader, self.faults.mark_at(time)))
        period = self.periods[-1]
        period.end = period.last_faults = period.next_leader = None
        return period

    def _explain(self, period: UnavailablePeriod, time: float) -> None:
        """Sets the cause of the open period. If the cause is a silence, the period is replaced by a backdated one."""
        # A period that began earlier already has a cause. Add any new faults that leave no peer with a majority.
        if time > period.start + TIME_TOLERANCE:
            if self._had_majority and not self._has_majority():
                period.cause = period.cause._replace(later=tuple(self.fatal_faults))
            return
        # The period begins at this moment. If no fatal fault explains that, check whether the leader has had no contact
        # with its majority for an election timeout. For example, its messages are dropped from 2.0 s on, and it is
        # deposed at 2.3 s. Then the period begins at 2.0 s, or at the leader's last commit if that is later.
        silent_since = None if period.leader is None or self.fatal_faults else self._silence.start(period.leader, time)
        start = time if silent_since is None else max(silent_since, self._served_at)
        if silent_since is not None:
            self.periods.pop()
            period = self._begin(start)
            period.is_dated_back = True
            if period.start < start:  # It has merged with the previous period, whose cause is kept.
                return
        period.first_faults = self.faults.mark_at(start)
        period.cause = self._first_cause(period, is_silence=silent_since is not None)

    def _first_cause(self, period: UnavailablePeriod, is_silence: bool) -> Cause:
        leader, lasting = period.leader, list(period.first_faults.lasting)
        earlier_rows_are_dropped = period.start == self._start != 0
        if earlier_rows_are_dropped and not self._may_be_first_election(period.start):
            return causes.of_earlier(lasting)
        if leader is None:
            return causes.of_first_election(lasting, self._has_majority())
        lasting += causes.absent_voters(leader, self.state, self._left)
        if is_silence:
            return causes.of_silence(leader, lasting)
        if self.fatal_faults:
            # If peers were killed and restarted within this moment, there is a majority again, even though they briefly
            # removed it.
            cycled = {fault.peer for fault in self.fatal_faults if fault.verb == "kill" and not fault.open}
            is_left = not any(2 * len(cycled.intersection(voters)) >= len(voters) for voters in leader.voter_sets)
            return causes.of_fatal_faults(leader, tuple(self.fatal_faults), lasting, is_left and self._has_majority())
        return causes.of_protocol(leader, self._moment, self._election, lasting)

    def _may_be_first_election(self, time: float) -> bool:
        """Whether the first election may still be under way at ``time``, given that the earlier rows were dropped.

        This is assumed if it is early in the run, and no peer has a leader or any log entries.
        """
        has_trace = any(peer.leader or peer.log.last for peer in self.state.peers.values())
        return time <= longest_ordinary_election(self._meta) and not has_trace
