"""The stretches in which no leader has a majority, with their causes. ``outages.py`` makes outages of them.

A *gap* begins with the row after which no peer ``serves`` (``majority.py``). Gaps that touch are one, and a gap without
a length is none. The last row of a moment decides. ``outage_causes.py`` words the circumstances of the beginning.

No row says that a leader waits for its disk, or that its messages get lost. That shows only when a timer runs out. Such
a gap is moved back to where the silence began (``silence.py``).
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass
from operator import attrgetter
from typing import TYPE_CHECKING, Final

from groupkit.sim.places import Latencies
from groupkit.sim.world import SAME
from groupkit.timeline.analysis import outage_causes as causes
from groupkit.timeline.analysis.faults import Fault, FaultHistory, FaultMark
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

FIRST_ELECTION: Final = 3  # a first election counts as an outage if it takes more election timeouts than this
CHANGING_KINDS: Final = frozenset({"state", "fault", "voters", "leave"})  # of the rows that can change who serves
EXPLAINING_KINDS: Final = frozenset({"election", "unseated", "rivals"})  # they follow such a row, and say why


@dataclass(slots=True)
class Gap:
    """A stretch in which no leader has a majority. ``leader`` is the one that had it before."""

    start: float
    leader: Leader | None
    first_faults: FaultMark
    cause: Cause = causes.FIRST_ELECTION
    end: float | None = None  # None while it lasts
    last_faults: FaultMark | None = None

    def until(self, now: float) -> float:
        """Returns its end, or ``now`` while it lasts."""
        return now if self.end is None else self.end


class Gaps:
    """A reader for the ``gaps`` of a run. Only rows of the ``kinds`` change them, its ``state`` and its ``faults``."""

    def __init__(self, run: Recording) -> None:
        self._meta, self._start = run.meta, run.start
        longest_timeout = max(election_timeouts(run.meta), default=election_time(run.meta))
        self._first_election = FIRST_ELECTION * longest_timeout + run.meta.get("config", {}).get("bootstrap_delay", 0)
        self._changing = CHANGING_KINDS | {"bond"} if run.meta.get("quorum") == "bonded" else CHANGING_KINDS
        self.kinds = self._changing | EXPLAINING_KINDS
        self.state = RunState(run.peers, Latencies.of_run(run.meta))
        self.faults = FaultHistory(self.state.faults)
        self.gaps: list[Gap] = []
        self.serving: list[str] = []  # the leaders that have a majority now
        self.blows: list[Fault] = []  # of the newest moment
        self._silence = Silence(run, self.state, self.faults)
        self._leader: Leader | None = None  # the last one that had a majority
        self._served_at = run.start  # the last sign that the group worked: other leaders, or a commit
        self._left: dict[str, float] = {}  # when each peer last left the group
        self._election: Election | None = None  # the first election of the highest term
        self._told_to_stand: dict[str | None, Fault] = {}  # the last "timeout_now" of each peer
        self._time = run.start  # of the last row that changes or explains
        self._moment: list[Row] = []  # those rows of that time
        self._had_majority = False  # whether any peer had one before the first blow of that time, during a gap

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
        if time > self._time + SAME:
            self._time, self._moment, self.blows, self._had_majority = time, [], [], False
        self._moment.append(row)
        is_blow = causes.is_blow_row(row)
        if is_blow and not self.blows and self.open_gap():
            self._had_majority = self._has_majority()
        may_change = row[KIND] in self._changing and not self._is_routine(row)
        self.state.take(row)
        self._silence.take(row)
        fault = self._note(row)
        if is_blow and fault is not None:
            self.blows.append(fault)
        if may_change:
            self._judge(time)
        if gap := self.open_gap():
            self._explain(gap, time)

    def _is_routine(self, row: Row) -> bool:
        """Whether a row can neither begin nor end a gap. To judge the state after each row would be slow."""
        match row:
            case (_, "fault", _, verb, _) if verb in DISABLING or verb == "cut":
                return self.open_gap() is not None
            case (_, "state", name, "follower", term, _) if peer := self.state.peers.get(name):
                return (peer.role, peer.term) == ("follower", term) and not peer.has_stood
        return False

    def _note(self, row: Row) -> Fault | None:
        """Keeps what may be a part of a cause. Returns the fault of a row, if it has one; a leave counts as one."""
        match row:
            case (_, "fault", peer, verb, _):
                self.faults.take(row)
                fault = self.state.faults.newest
                if verb == "timeout_now" and fault is not None:
                    self._told_to_stand[peer] = fault
                return fault
            case (time, "leave", peer):
                self._left[peer] = time
                return Fault("leave", peer, (), time, time, open=False)
            case (_, "election", peer, term, False, why) if self._election is None or term > self._election.term:
                self._election = Election(peer, term, why, self._told_to_stand.get(peer))
        return None

    def open_gap(self) -> Gap | None:
        """Returns the gap that lasts now, if there is one."""
        return self.gaps[-1] if self.gaps and self.gaps[-1].end is None else None

    def gap_at(self, time: float) -> Gap | None:
        """Returns the gap that lasted at ``time``, if there is one."""
        begun = bisect_right(self.gaps, time, key=attrgetter("start"))
        return self.gaps[begun - 1] if begun and time <= self.gaps[begun - 1].until(time) else None

    def _has_majority(self) -> bool:
        """Whether any peer has a majority, and so could be elected."""
        return any(quorum(self.state, name, self._meta, as_leader=False).is_majority for name in self.state.peers)

    def _judge(self, time: float) -> None:
        """Begins or ends a gap after a change of the state."""
        gap, peers = self.open_gap(), self.state.peers
        may_lead = [name for name, peer in peers.items() if peer.role not in NOT_LEADING]
        serving = [name for name in may_lead if serves(self.state, name, self._meta)]
        if serving:
            name = serving[0]
            self._leader = Leader(name, peers[name].term or 0, voter_sets(self.state, name, self._meta))
            if serving != self.serving:
                self._served_at = time
        self.serving = serving
        if serving or not any(peer.role for peer in peers.values()):
            if gap is not None and time <= gap.start + SAME:
                self.gaps.pop()
            elif gap is not None:
                gap.end, gap.last_faults = time, self.faults.mark()
        elif gap is None:
            self._begin(time)

    def _begin(self, time: float) -> Gap:
        """Begins a gap at ``time``, or lets the last one go on if it ended then."""
        if not self.gaps or time > self.gaps[-1].until(time) + SAME:
            self.gaps.append(Gap(time, self._leader, self.faults.mark_at(time)))
        gap = self.gaps[-1]
        gap.end = gap.last_faults = None
        return gap

    def _explain(self, gap: Gap, time: float) -> None:
        """Notes the cause of an open gap, if it has begun at this moment, or the majority was lost at this moment."""
        if time > gap.start + SAME:
            if self._had_majority and not self._has_majority():
                gap.cause = gap.cause._replace(later=tuple(self.blows))
            return
        silent_since = None if gap.leader is None or self.blows else self._silence.start(gap.leader, time)
        start = time if silent_since is None else max(silent_since, self._served_at)
        if silent_since is not None:
            self.gaps.pop()
            gap = self._begin(start)
            if gap.start < start:  # the leader has not served at all since the last gap
                return
        gap.first_faults = self.faults.mark_at(start)
        gap.cause = self._first_cause(gap, is_silence=silent_since is not None)

    def _first_cause(self, gap: Gap, is_silence: bool) -> Cause:
        leader, lasting = gap.leader, list(gap.first_faults.lasting)
        if gap.start == self._start != 0 and not self._may_be_first_election(gap.start):
            return causes.of_earlier(lasting)
        if leader is None:
            return causes.of_first_election(lasting, self._has_majority())
        lasting += causes.absent_voters(leader, self.state, self._left)
        if is_silence:
            return causes.of_silence(leader, lasting)
        if self.blows:
            return causes.of_blows(leader, tuple(self.blows), lasting, self._has_majority())
        return causes.of_protocol(leader, self._moment, self._election, lasting)

    def _may_be_first_election(self, time: float) -> bool:
        """Whether it is early in the run, and no peer shows a trace of a leader. The rows before ``time`` are gone."""
        has_trace = any(peer.leader or peer.log.last for peer in self.state.peers.values())
        return time <= self._first_election and not has_trace

    def is_outage(self, gap: Gap, now: float) -> bool:
        """Whether a gap is no ordinary first election, as far as is known ``now``."""
        start = 0.0 if gap.start == self._start else gap.start  # the rows of its beginning may be gone
        return gap.cause != causes.FIRST_ELECTION or gap.until(now) - start > self._first_election
