"""The one definition of an outage, for ``Timeline.outages`` and for all pictures. ``outages_of`` returns them.

**Of the group:** a stretch in which no leader has a majority (``serves`` in ``majority.py``). Stretches that touch are
one, and a stretch without a length is none. Nor is an ordinary first election: one that is over within three election
timeouts, and that no fault has made impossible. Before the first peer joins and after the last one leaves, there is no
group, and so no outage.

**Of a client:** a stretch in which it tries and does not succeed; ``attempts.py`` has the rules.

``Outages`` reads each row once, while the run goes on. It notes the circumstances in which an outage begins, and
``outage_causes.py`` words them.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.sim.places import Latencies
from groupkit.sim.world import SAME
from groupkit.timeline.analysis import outage_causes as causes
from groupkit.timeline.analysis.attempts import ATTEMPT_KINDS, Attempts, Stretch
from groupkit.timeline.analysis.faults import Fault, FaultHistory, FaultMark
from groupkit.timeline.analysis.incremental import ReaderCache, seen_in
from groupkit.timeline.analysis.majority import quorum, serves, voter_sets
from groupkit.timeline.analysis.outage_causes import Cause, Leader
from groupkit.timeline.analysis.state import NOT_LEADING, RunState
from groupkit.timeline.analysis.timers import election_time, election_timeouts
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import KIND, PEER, TIME
from groupkit.timeline.verbs import DISABLING

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder, Row

FIRST_ELECTION: Final = 3  # a first election counts as an outage if it takes more election timeouts than this
CHANGING_KINDS: Final = frozenset({"state", "fault", "voters", "leave"})  # of the rows that can change who serves
EXPLAINING_KINDS: Final = frozenset({"election", "unseated", "rivals"})  # they follow such a row, and say why


class Outage(NamedTuple):
    """An outage from ``start`` to ``end``, in virtual seconds. If it is ``open``, ``end`` is the end of the run.

    ``why`` is a short sentence, and ``reason`` its code. ``faults`` are the numbers of the rows of
    ``Timeline.faults()`` that lasted during it. That of a client also has the ``peer`` that it tried first, and its
    name; ``client`` is "" for calls that are not from ``cluster.client()``.

    For pictures, ``brief`` is the beginning of ``why`` without the faults that only lasted or came later. ``named``
    has the verb, the peer and the start of each fault in ``why``. ``waits`` is false if the calls of the client fail
    at once. ``idle_since`` is the time of its last failure, while it is open and no call waits.
    """

    start: float
    end: float
    open: bool = False
    why: str = ""
    reason: str = ""
    faults: tuple[int, ...] = ()
    client: str = ""
    peer: str = ""
    brief: str = ""
    named: tuple[tuple[str, str | None, float], ...] = ()
    waits: bool = True
    idle_since: float | None = None


def outages_of(run: Recording, most: int | None = None, *, clients: bool = False) -> list[Outage]:
    """Returns the outages of the group, or those of its ``clients``, by their start.

    With ``most`` it returns only so many of the newest, and all that are open. Then older ones cost no time.
    """
    if clients:
        return _OUTAGES.of(run.recorder).of_clients(run.end, most)
    return _OUTAGES.of(run.recorder).of_group(run.end, most) if _needs_leader(run) else []


def longest_outage(run: Recording) -> Outage | None:
    """Returns the longest outage of the group, if it had one. The cost does not grow with the run."""
    return _OUTAGES.of(run.recorder).longest(run.end) if _needs_leader(run) else None


def _needs_leader(run: Recording) -> bool:
    """Whether the protocol of a run has leaders, even if it has never elected one."""
    return "leader" in attributes_of(run.recorder) or "candidate" in seen_in(run.recorder).roles


@dataclass(slots=True)
class _Gap:
    """A stretch in which no leader has a majority. ``leader`` is the one that had it before."""

    start: float
    leader: Leader | None
    first_faults: FaultMark
    cause: Cause = causes.FIRST_ELECTION
    end: float | None = None
    last_faults: FaultMark | None = None


class Outages:
    """A reader for the outages of the group and of its clients."""

    def __init__(self, recorder: Recorder) -> None:
        run = Recording(recorder)
        self._meta, self._start = run.meta, run.start
        longest_timeout = max(election_timeouts(run.meta), default=election_time(run.meta))
        self._first_election = FIRST_ELECTION * longest_timeout + run.meta.get("config", {}).get("bootstrap_delay", 0)
        self._names_leaders = bool(run.meta.get("quorum")) or "leader" in run.meta.get("attributes", ())
        self._state = RunState(run.peers, Latencies.of_run(run.meta))
        self._faults = FaultHistory(self._state.faults)
        self._attempts = Attempts(run.meta, self._faults, self._cause_for_client, self._review)
        self._changing = CHANGING_KINDS | {"bond"} if run.meta.get("quorum") == "bonded" else CHANGING_KINDS
        self._gaps: list[_Gap] = []
        self._longest: _Gap | None = None  # of the outages before the newest gap
        self._leader: Leader | None = None  # the last one that had a majority
        self._left: dict[str, float] = {}  # when each peer last left the group
        self._election: Row | None = None  # the first election of the highest term
        self._highest_term = 0
        self._time = run.start  # of the last row that changes or explains
        self._moment: list[Row] = []  # those rows of that time
        self._had_majority = False  # whether any peer had one before the first blow of that time, during a gap

    def take(self, row: Row) -> None:
        """Applies the next row."""
        kind = row[KIND]
        if kind in ATTEMPT_KINDS:
            self._attempts.take(row)
        elif kind == "stall":
            self._faults.take(row)
        elif kind in self._changing or kind in EXPLAINING_KINDS:
            time = row[TIME]
            self._attempts.reach(time)
            self._add_to_moment(row)
            may_change = kind in self._changing and not self._is_routine(row)
            self._state.take(row)
            self._note(row)
            if may_change:
                self._judge(time)
            if gap := self._open_gap():
                self._explain(gap, time)
            self._attempts.explain_again(time)

    def _add_to_moment(self, row: Row) -> None:
        if row[TIME] > self._time + SAME:
            self._time, self._moment, self._had_majority = row[TIME], [], False
        if self._open_gap() and self._blows([row]) and not self._blows(self._moment):
            self._had_majority = self._has_majority()
        self._moment.append(row)

    def _blows(self, rows: list[Row]) -> list[Fault]:
        return causes.blows_in(rows, list(self._state.peers))

    def _is_routine(self, row: Row) -> bool:
        """Whether a row can neither begin nor end a gap. To judge the state after each row would be slow."""
        match row:
            case (_, "fault", _, "heal" | "restart" | "thaw", _):
                return self._open_gap() is None
            case (_, "fault", _, verb, _) if verb in DISABLING or verb == "cut":
                return self._open_gap() is not None
            case (_, "state", name, "follower" | "candidate", term, _) if peer := self._state.peers.get(name):
                return peer.role in ("follower", "candidate") and peer.term == term
        return False

    def _note(self, row: Row) -> None:
        if row[KIND] == "fault":
            self._faults.take(row)
        elif row[KIND] == "leave":
            self._left[row[PEER]] = row[TIME]
        elif row[KIND] == "election":
            _, _, _, term, pre_vote, _ = row
            if not pre_vote and term > self._highest_term:
                self._election, self._highest_term = row, term

    def _open_gap(self) -> _Gap | None:
        return self._gaps[-1] if self._gaps and self._gaps[-1].end is None else None

    def _has_majority(self) -> bool:
        """Whether any peer has a majority, and so could be elected."""
        return any(quorum(self._state, name, self._meta, as_leader=False).is_majority for name in self._state.peers)

    def _serving(self) -> list[str]:
        may_lead = [name for name, peer in self._state.peers.items() if peer.role not in NOT_LEADING]
        return [name for name in may_lead if serves(self._state, name, self._meta)]

    def _judge(self, time: float) -> None:
        """Begins or ends a gap after a change of the state. The last row of a moment decides."""
        gap, serving = self._open_gap(), self._serving()
        if serving:
            name = serving[0]
            voters = frozenset().union(*voter_sets(self._state, name, self._meta))
            self._leader = Leader(name, self._state.peers[name].term or 0, voters)
        if serving or not any(peer.role for peer in self._state.peers.values()):
            if gap is not None and time <= gap.start + SAME:
                self._gaps.pop()
            elif gap is not None:
                gap.end, gap.last_faults = time, self._faults.mark()
                self._attempts.serve(time)
            return
        if gap is None:
            if not self._gaps or time > (self._gaps[-1].end or 0.0) + SAME:
                self._longest = self._longest_gap(time)
                self._gaps.append(_Gap(time, self._leader, self._faults.mark()))
            gap = self._gaps[-1]
            gap.end = gap.last_faults = None

    def _explain(self, gap: _Gap, time: float) -> None:
        """Notes the cause of an open gap, if it has begun at this moment, or the majority was lost at this moment."""
        if time <= gap.start + SAME:
            gap.first_faults = self._faults.mark()
            gap.cause = self._first_cause(gap.leader, time)
        elif self._had_majority and not self._has_majority():
            gap.cause = gap.cause._replace(later=self._blows(self._moment))

    def _first_cause(self, leader: Leader | None, time: float) -> Cause:
        lasting = self._faults.lasting
        if time == self._start != 0 and not self._may_be_first_election(time):
            return causes.of_earlier(lasting)
        if leader is None:
            return causes.of_first_election(lasting, self._has_majority())
        lasting += causes.absent_voters(leader, self._state, self._left)
        if blows := self._blows(self._moment):
            return causes.of_blows(leader, blows, lasting, self._has_majority())
        return causes.of_protocol(leader, self._moment, self._election, lasting)

    def _may_be_first_election(self, time: float) -> bool:
        """Whether it is early in the run, and no peer shows a trace of a leader. The rows before ``time`` are gone."""
        has_trace = any(peer.leader or peer.log.last for peer in self._state.peers.values())
        return time <= self._first_election and not has_trace

    def _cause_for_client(self, stretch: Stretch) -> Cause | _Gap:
        """Returns why a client does not succeed now. For a gap that is the gap, whose cause may still grow."""
        own = causes.of_own_peer(self._state, stretch.peer, self._serving(), self._faults.lasting)
        gap = self._gaps[-1] if self._gaps else None
        if gap is not None and (gap.end is None or gap.end > stretch.start):
            if gap.leader is None:
                is_cause = self._names_leaders and own is None
            else:
                is_cause = own is None or gap.leader.name == stretch.peer
            if is_cause:
                return gap
        return own or causes.of_attempts(stretch.failure, self._faults.lasting)

    def _review(self, stretch: Stretch) -> Cause | _Gap:
        """Returns the cause for a client that is still stuck, some time after the group has begun to work again."""
        cause: Cause | _Gap = stretch.cause
        if not isinstance(cause, _Gap) or self._open_gap() is not None:
            return cause
        if own := causes.of_own_peer(self._state, stretch.peer, self._serving(), self._faults.lasting):
            return own
        if cause.cause == causes.FIRST_ELECTION:
            return causes.of_attempts(stretch.failure, self._faults.lasting)
        return cause  # a call that was lost in the gap may wait for its timeout

    def _is_outage(self, gap: _Gap, now: float) -> bool:
        """Whether a gap is no ordinary first election, as far as is known ``now``."""
        start = 0.0 if gap.start == self._start else gap.start  # the rows of its beginning may be gone
        end = now if gap.end is None else gap.end
        return gap.cause != causes.FIRST_ELECTION or end - start > self._first_election

    def _longest_gap(self, now: float) -> _Gap | None:
        gaps = [gap for gap in (self._longest, *self._gaps[-1:]) if gap is not None and self._is_outage(gap, now)]
        return max(gaps, key=lambda gap: (now if gap.end is None else gap.end) - gap.start, default=None)

    def _outage(self, gap: _Gap, now: float) -> Outage:
        faults = self._faults.between(gap.first_faults, gap.last_faults)
        return _with_cause(gap.start, now if gap.end is None else gap.end, gap.end is None, gap.cause, faults)

    def longest(self, now: float) -> Outage | None:
        """Returns the longest outage of the group until ``now``."""
        gap = self._longest_gap(now)
        return None if gap is None else self._outage(gap, now)

    def of_group(self, now: float, most: int | None) -> list[Outage]:
        """Returns the outages of the group until ``now``, or the newest ``most``."""
        gaps = self._gaps[-most:] if most else self._gaps
        return [self._outage(gap, now) for gap in gaps if self._is_outage(gap, now)]

    def of_clients(self, now: float, most: int | None) -> list[Outage]:
        """Returns the outages of all clients until ``now``, or the newest ``most`` and the open ones."""
        outages = []
        for stretch in self._attempts.outages(now, most):
            cause = stretch.cause.cause if isinstance(stretch.cause, _Gap) else stretch.cause
            end = now if stretch.open else stretch.end
            faults = self._faults.between(stretch.first_faults, None if stretch.open else stretch.last_faults)
            outage = _with_cause(stretch.start, end, stretch.open, cause, faults)
            outage = outage._replace(client=stretch.client, peer=stretch.peer, waits=stretch.waits)
            outages.append(outage._replace(idle_since=stretch.end) if stretch.open and stretch.is_idle else outage)
        return sorted(outages, key=lambda outage: (outage.start, outage.client, outage.peer))


def _with_cause(start: float, end: float, is_open: bool, cause: Cause, faults: tuple[int, ...]) -> Outage:
    return Outage(start, end, is_open, cause.why, cause.reason, faults, brief=cause.text, named=cause.named)


_OUTAGES: Final = ReaderCache(Outages)
