"""Finds the periods in which the group is unavailable, with their causes. ``outages.py`` makes outages of them.

``Unavailability.take`` gets the recorded events of a run (its *rows*) in order. After each change of the state,
``_begin_or_end`` opens or closes a period, and ``_explain`` sets the cause of the open one.

A peer *serves* while it leads and has a majority (``majority.py``). A period begins with the recorded row after which
no peer serves. Outages that touch are one, and a period without a length is dropped. Several rows can have the same
time (a *moment*), and the last of them decides.

``outage_causes.py`` words the cause. If a *fatal fault*, such as a kill or a partition, comes at the first moment of a
period, that is the cause.

No row says that a leader waits for its disk, or that its messages get lost. That shows only when a timer runs out. The
start of such a period is moved back to where the silence began (``silence.py``).
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from dataclasses import dataclass
from operator import attrgetter
from typing import TYPE_CHECKING, Final

from groupkit.sim.places import Latencies
from groupkit.sim.world import SAME
from groupkit.timeline.analysis import outage_causes as causes
from groupkit.timeline.analysis.faults import Fault, FaultHistory, FaultMark, added_peers
from groupkit.timeline.analysis.majority import quorum, serves, voter_sets
from groupkit.timeline.analysis.outage_causes import Cause, Election, Leader
from groupkit.timeline.analysis.silence import Silence
from groupkit.timeline.analysis.state import NOT_LEADING, RunState
from groupkit.timeline.analysis.timers import election_time, election_timeouts
from groupkit.timeline.schema import KIND, TIME
from groupkit.timeline.verbs import DISABLING

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row
    from groupkit.timeline.recording import Recording

FIRST_ELECTION_TIMEOUTS: Final = 3  # a first election that takes more election timeouts counts as an outage
CHANGING_KINDS: Final = frozenset({"state", "fault", "voters", "leave"})  # of the rows that can change who serves
EXPLAINING_KINDS: Final = frozenset({"election", "unseated", "rivals"})  # they follow such a row, and say why


@dataclass(slots=True)
class UnavailablePeriod:
    """A period in which no leader has a majority. ``leader`` is the one that had it before."""

    start: float
    leader: Leader | None
    first_faults: FaultMark
    cause: Cause = causes.FIRST_ELECTION
    end: float | None = None  # None while it lasts
    last_faults: FaultMark | None = None
    next_leader: Leader | None = None  # the one whose majority has ended it
    is_dated_back: bool = False  # at its start, the rows still show a leader with a majority

    def until(self, now: float) -> float:
        """Returns its end, or ``now`` while it lasts."""
        return now if self.end is None else self.end


class Unavailability:
    """Collects the ``periods`` of a run. Only a row whose kind is in ``kinds`` can change the periods or ``state``."""

    def __init__(self, run: Recording) -> None:
        self._meta, self._start = run.meta, run.start
        longest_timeout = max(election_timeouts(run.meta), default=election_time(run.meta))
        bootstrap_delay = run.meta.get("config", {}).get("bootstrap_delay", 0)
        self._first_election = FIRST_ELECTION_TIMEOUTS * longest_timeout + bootstrap_delay  # the seconds it may take
        # Under bonded quorum only connected peers count, so a connection (a "bond") can change the majority.
        self._changing = CHANGING_KINDS | {"bond"} if run.meta.get("quorum") == "bonded" else CHANGING_KINDS
        self.kinds = self._changing | EXPLAINING_KINDS
        self.state = RunState(run.peers, Latencies.of_run(run.meta), added_peers(run.recorder.rows))
        self.faults = FaultHistory(self.state.faults)
        self.periods: list[UnavailablePeriod] = []
        self.serving: list[str] = []  # the leaders that have a majority now
        self.fatal_faults: list[Fault] = []  # of the newest moment
        self._silence = Silence(run, self.state, self.faults)
        self._leader: Leader | None = None  # the last one that had a majority
        self._served_at = run.start  # when a leader last began to serve or committed; limits the dating back
        self._left: dict[str, float] = {}  # when each peer last left the group
        self._election: Election | None = None  # the first election of the highest term
        self._last_timeout_now: dict[str | None, Fault] = {}  # the last "timeout_now" of each peer
        # The newest moment: its time, its rows, and whether any peer had a majority before its first fatal fault.
        self._time = run.start
        self._moment: list[Row] = []
        self._had_majority = False  # computed only while a period is open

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
        if time > self._time + SAME:  # a new moment; ``SAME`` allows for rounding
            self._time, self._moment, self.fatal_faults, self._had_majority = time, [], [], False
        self._moment.append(row)
        is_fatal = causes.is_fatal_row(row)
        if is_fatal and not self.fatal_faults and self.open_period():
            self._had_majority = self._has_majority()
        may_change = row[KIND] in self._changing and not self._is_routine(row)
        self.state.take(row)
        self._silence.take(row)
        fault = self._note(row)
        if is_fatal and fault is not None:
            self.fatal_faults.append(fault)
        if may_change:
            self._begin_or_end(time)
        if period := self.open_period():
            self._explain(period, time)

    def _is_routine(self, row: Row) -> bool:
        """Whether a row can neither begin nor end a period. To judge the state after each row would be slow."""
        match row:
            case (_, "fault", _, verb, _) if verb in DISABLING or verb == "cut":
                return self.open_period() is not None  # one more fault cannot end a period
            case (_, "state", name, "follower", term, _) if peer := self.state.peers.get(name):
                # A follower stays one in the same term, and has not stood for election in it.
                return (peer.role, peer.term) == ("follower", term) and not peer.has_stood
        return False

    def _note(self, row: Row) -> Fault | None:
        """Keeps what may be a part of a cause. Returns the fault of a row, if it has one; a leave counts as one."""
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
            # ``False``: it is no pre-vote. The fault "timeout_now" makes a peer's election timer run out at once.
            case (_, "election", peer, term, False, why) if self._election is None or term > self._election.term:
                self._election = Election(peer, term, why, self._last_timeout_now.get(peer), self.faults.lasting)
        return None

    def open_period(self) -> UnavailablePeriod | None:
        """Returns the period that lasts now, if there is one."""
        return self.periods[-1] if self.periods and self.periods[-1].end is None else None

    def period_at(self, time: float) -> UnavailablePeriod | None:
        """Returns the period that lasted at ``time``, if there is one."""
        begun = bisect_right(self.periods, time, key=attrgetter("start"))
        return self.periods[begun - 1] if begun and time <= self.periods[begun - 1].until(time) else None

    def periods_since(self, start: float) -> list[UnavailablePeriod]:
        """Returns the periods that had not ended before ``start``. Older ones cost no time."""
        return self.periods[bisect_left(self.periods, start, key=lambda period: period.until(math.inf)) :]

    def _has_majority(self) -> bool:
        """Whether any peer has a majority, and so could be elected."""
        return any(quorum(self.state, name, self._meta, as_leader=False).is_majority for name in self.state.peers)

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
            if period is not None and time <= period.start + SAME:
                self.periods.pop()
            elif period is not None:
                period.end, period.last_faults = time, self.faults.mark()
                period.next_leader = self._leader if serving else None
        elif period is None:
            self._begin(time)

    def _begin(self, time: float) -> UnavailablePeriod:
        """Begins a period at ``time``, or lets the last one go on if it is an outage and ended then."""
        # An ordinary first election must not go on, or it would hide the outage of a leader that fails as it wins.
        last = self.periods[-1] if self.periods else None
        if last is None or time > last.until(time) + SAME or (self._leader and not self.is_outage(last, time)):
            self.periods.append(UnavailablePeriod(time, self._leader, self.faults.mark_at(time)))
        period = self.periods[-1]
        period.end = period.last_faults = period.next_leader = None
        return period

    def _explain(self, period: UnavailablePeriod, time: float) -> None:
        """Sets the cause of the open period. After a silence, it replaces the period by one that begins earlier."""
        if time > period.start + SAME:  # it has a cause already; add the faults that now leave no peer a majority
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
            if period.start < start:  # it has merged with the previous period, whose cause stays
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
            # Peers that were killed and restarted at this moment have a majority again, and yet have taken it away.
            cycled = {fault.peer for fault in self.fatal_faults if fault.verb == "kill" and not fault.open}
            is_left = not any(2 * len(cycled.intersection(voters)) >= len(voters) for voters in leader.voter_sets)
            return causes.of_fatal_faults(leader, tuple(self.fatal_faults), lasting, is_left and self._has_majority())
        return causes.of_protocol(leader, self._moment, self._election, lasting)

    def _may_be_first_election(self, time: float) -> bool:
        """Whether it is early in the run, and no peer shows a trace of a leader. The rows before ``time`` are gone."""
        has_trace = any(peer.leader or peer.log.last for peer in self.state.peers.values())
        return time <= self._first_election and not has_trace

    def is_outage(self, period: UnavailablePeriod, now: float) -> bool:
        """Whether a period is an outage at ``now``. All are, except a first election that is short and unhindered."""
        start = 0.0 if period.start == self._start else period.start  # the rows of its beginning may be gone
        return period.cause != causes.FIRST_ELECTION or period.until(now) - start > self._first_election
