"""Diagnoses a wait that was started too late, after the change that it is waiting for had already happened.

For example, a user kills the leader, sleeps, and then awaits ``leader_changed()``. The election is over by then, so the
wait hangs. ``futures.py`` creates such a wait as a ``ChangeWait``. Its hint or ``TimeoutError`` says what changed and
how long before the call, and shows how to avoid missing it.

The diagnosis comes from the recorded *rows*, which are tuples ``(time, kind, peer, ...)``. They are read only when a
message is needed:

- A ``ChangeKind`` recognises the rows that show the awaited change.
- ``MissedChangeSearch`` reads the rows backwards until it finds such a change from before the call. It skips changes
  that an earlier wait of the same kind has already returned.
- If a fault or a command came after the change, it may yet resolve the wait. The search therefore stops at such a row,
  unless the group has *settled*, meaning that all running peers follow one leader and no command is in progress.

The rows that this module unpacks have the following fields after ``(time, kind, peer)``. See ``timeline/schema.py``.

- "state": the role, the term, and the leader that the peer knows of (or None).
- "log": the first index, the entries, the last term and the last index. The entries replace the log from the first
  index onwards.
- "committed": the commit index.
- "online": whether the peer is online.

A "bond" row is about the connection between two peers, a "transfer" row about a leadership transfer, and a "change" row
about a membership change.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache, partial
from typing import TYPE_CHECKING, Final
from weakref import WeakKeyDictionary

from groupkit.cluster.waits import obstacles
from groupkit.raft.host import RaftHost
from groupkit.runtime.futures import RevealingWait
from groupkit.runtime.reactions import CONDITION
from groupkit.timeline.analysis.state import leads
from groupkit.timeline.sentences import sentence

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.sim.recorder import Recorder, Row

MAX_ROWS: Final = 20_000  # the maximum number of rows that one search reads
# A function that yields the rows of a given kind that precede the current row, newest first. For a wait on one peer, it
# yields only that peer's rows.
Earlier = Callable[[str], Iterator["Row"]]

# -- the kinds of changes


@dataclass(frozen=True, slots=True, eq=False)
class ChangeKind:
    """A kind of change that a wait can miss, and how to recognise it in the recorded rows."""

    row_kinds: tuple[str, ...]  # the kinds of rows that can show this change
    describe: Callable[[Row, Earlier], str]  # returns a description, or "" if the row does not show this change
    by_commands: bool = False  # whether commands can cause this change, as well as faults

    @property
    def includes_bonds(self) -> bool:
        """Whether a bond that opens or closes is a change of this kind."""
        return "bond" in self.row_kinds


def _describe_row(row: Row, earlier: Earlier) -> str:
    return sentence(row)


def _describe_peer_leader(row: Row, earlier: Earlier) -> str:
    """Describes a "state" row in which a peer's leader differs from the last leader that it knew of."""
    _, _, peer, _, _, leader = row
    before = next((old_leader for *_, old_leader in earlier("state") if old_leader is not None), leader)
    if leader in (None, before):
        return ""
    # A follower may hear of its leader long after the election.
    return f"{leader} became the leader" if peer == leader else f"{leader} became the leader in the view of {peer}"


def _describe_cluster_leader(row: Row, earlier: Earlier) -> str:
    """Describes a "state" row in which a peer becomes the leader, unless it was also the previous leader."""
    _, _, peer, role, _, leader = row
    old_leaders = (old for _, _, old, old_role, _, known in earlier("state") if leads(old, old_role, known))
    return f"{peer} became the leader" if leads(peer, role, leader) and next(old_leaders, peer) != peer else ""


def _describe_commit(row: Row, earlier: Earlier, *, forwards: bool, backwards: bool) -> str:
    """Describes a "committed" row in which the commit index moves in one of the requested directions."""
    _, _, peer, index = row
    before = next((old_index for *_, old_index in earlier("committed")), 0)
    if index < before and next((role for _, _, _, role, *_ in earlier("state")), "") == "down":
        return ""  # the commit index is reset to 0 by a restart, which does not count
    moved = (forwards and index > before) or (backwards and index < before)
    return f"the committed index of {peer} went from {before} to {index}" if moved else ""


def _describe_log(row: Row, earlier: Earlier, *, forwards: bool, backwards: bool) -> str:
    """Describes a "log" row in which the end of the log moves in one of the requested directions."""
    _, _, peer, first, _, term, index = row
    old_term, old_index = next(((last_term, last_index) for *_, last_term, last_index in earlier("log")), (0, 0))
    if (term, index) == (old_term, old_index):  # a peer that restarts records its whole log again
        return ""
    if backwards and first <= old_index:
        return f"{peer} removed the entries from index {first} on"
    return f"the log of {peer} went on to index {index}" if forwards and (term, index) > (old_term, old_index) else ""


@cache  # kinds are compared by identity
def position_moved(name: str, forwards: bool, backwards: bool) -> ChangeKind:
    """Returns the ``ChangeKind`` for a move of the commit index or the end of the log.

    ``name`` is "committed" or "log". ``forwards`` and ``backwards`` select the directions that count.
    """
    describe = _describe_commit if name == "committed" else _describe_log
    return ChangeKind((name,), partial(describe, forwards=forwards, backwards=backwards), by_commands=forwards)


def state_reached(holds: Callable[[str, str | None], bool]) -> ChangeKind:
    """Returns the ``ChangeKind`` for ``holds(role, leader)`` becoming true for a peer."""

    def describe(row: Row, earlier: Earlier) -> str:
        _, _, _, role, _, leader = row
        held = next((holds(old_role, old_leader) for *_, old_role, _, old_leader in earlier("state")), False)
        return sentence(row) if holds(role, leader) and not held else ""

    return ChangeKind(("state",), describe)


def online_changed(online: bool) -> ChangeKind:
    """Returns the ``ChangeKind`` for a peer coming online or, with ``online=False``, going offline."""

    def describe(row: Row, earlier: Earlier) -> str:
        _, _, peer, now_online = row
        if now_online is not online:
            return ""
        return f"{peer} was {'online' if online else 'offline'} for a while"

    return ChangeKind(("online",), describe)


STATUS: Final = ChangeKind(("state", "online", "committed", "log", "bond", "values"), _describe_row, by_commands=True)
BONDS: Final = ChangeKind(("bond",), _describe_row)
VOTERS: Final = ChangeKind(("voters",), _describe_row)
LOG_REVERTED: Final = position_moved("log", False, True)
COMMIT_REVERTED: Final = position_moved("committed", False, True)
LEADER_OF_PEER: Final = ChangeKind(("state",), _describe_peer_leader)
LEADER_OF_CLUSTER: Final = ChangeKind(("state",), _describe_cluster_leader)


# -- the search

# For each recorder, maps ``(peer, call)`` to the number of rows that had been recorded when such a wait last finished.
# The peer is None for a wait on the whole cluster.
_returned: Final[WeakKeyDictionary[Recorder, dict[tuple[str | None, str], int]]] = WeakKeyDictionary()


class MissedChangeSearch:
    """Looks for a change that one wait has missed. It is created at the same time as the wait.

    ``host`` is the peer being waited on, or None for the whole cluster. ``call`` is the expression that the user wrote,
    such as "group.when().leader_changed()".
    """

    __slots__ = ("_call", "_peer", "_recorder", "_rows_at_call", "called_at", "change", "host", "run")

    def __init__(self, run: Run, host: RaftHost | None, call: str, change: ChangeKind) -> None:
        self.run, self.host, self._call, self.change = run, host, call, change
        self.called_at = run.world.now
        self._peer = None if host is None else host.id
        self._recorder = next(iter(run.recorders.values()), None) if host is None else host.recorder
        self._rows_at_call = 0 if self._recorder is None else self._recorder.count

    def note_returned(self) -> None:
        """Note that the wait has finished, so that later waits of this kind do not report earlier changes as missed."""
        if self._recorder is not None:
            _returned.setdefault(self._recorder, {})[self._peer, self._call] = self._recorder.count

    def explain(self, obstacle: str = "") -> str:
        """Returns a message that combines ``obstacle`` with the missed change, or "" if there is neither.

        ``obstacle`` is another reason why the wait cannot finish, such as a lost majority. If it merely says that the
        group has settled, and a change was missed, only the missed change is reported.
        """
        group = self._group_hosts()
        settled = "" if obstacles.no_majority(group, obstacles.NO_LEADER) else obstacles.settled(group)
        missed = self._find(beyond_causes=bool(settled))
        if missed and obstacle and obstacle != settled:
            return f"{obstacle}. Also, {missed}"
        return missed or obstacle

    def timeout_text(self, describe: Callable[[], str]) -> str:
        """Returns the message for a ``TimeoutError``: the result of ``describe``, followed by any missed change."""
        missed = self.explain()
        if missed:
            return f"{describe()}. But {missed}"
        self.note_returned()  # otherwise a loop that keeps timing out would search the same rows each time
        return describe()

    def change_may_come(self) -> bool:
        """Whether the wait may still finish because of something that is scheduled, or a bond that expires or opens."""
        # ``has_scheduled_changes`` covers scheduled faults, random faults and a fork's remaining calls.
        if self.run.has_scheduled_changes():
            return True
        return self.change.includes_bonds and obstacles.bond_may_change(self._group_hosts(), self.host)

    def _group_hosts(self) -> list[RaftHost]:
        group = None if self.host is None else self.host.group
        return [host for host in self.run.world.hosts(RaftHost) if group in (None, host.group)]

    def _find(self, *, beyond_causes: bool) -> str:
        """Returns a message about the most recent missed change, or "" if there is none.

        Unless ``beyond_causes`` is true, the search stops at a fault or a command that may yet resolve the wait.
        """
        missed = self.last_missed(beyond_causes=beyond_causes)
        if missed is None:
            return ""
        time, words = missed
        return (
            f"it has missed a change, {self.called_at - time:.3f} virtual seconds before the call: {words}. To "
            f"miss none, write change = {self._call} first, then cause the change, then await change"
        )

    def last_missed(self, *, beyond_causes: bool) -> tuple[float, str] | None:
        """Returns the time and the description of the most recent missed change, or None. See ``_find``."""
        recorder = self._recorder
        if recorder is None or not recorder.inputs:
            return None
        rows = recorder.rows
        _, first_call_time, *_ = recorder.inputs[0]  # changes before the first call are part of the cluster's start-up
        # The stored counts include old rows that the recorder has since dropped, but indexes into ``rows`` do not.
        first_unseen = _returned.get(recorder, {}).get((self._peer, self._call), 0) - recorder.dropped_rows
        oldest = max(0, len(rows) - MAX_ROWS)
        for place in reversed(range(max(oldest, first_unseen), len(rows))):
            row = rows[place]
            time, kind, peer = row[:3]
            if time < first_call_time or (not beyond_causes and self._is_cause(row)):
                break
            before_call = place + recorder.dropped_rows < self._rows_at_call
            if not (before_call and kind in self.change.row_kinds and self._peer in (None, peer)):
                continue
            if words := self.change.describe(row, partial(self._earlier, rows, range(oldest, place))):
                return time, words
        return None

    def _is_cause(self, row: Row) -> bool:
        """Whether ``row`` is a fault or a request that could cause this kind of change."""
        match row:
            case (_, "fault" | "transfer" | "change", *_):
                return True
            case (_, "command", _, _, "submitted", _):
                return self.change.by_commands
        return False

    def _earlier(self, rows: list[Row], places: range, wanted: str) -> Iterator[Row]:
        for place in reversed(places):
            _, kind, peer = rows[place][:3]
            if kind == wanted and self._peer in (None, peer):
                yield rows[place]


class ChangeWait[T](RevealingWait[T]):
    """A future that waits for a change, and can explain that the change happened before the call."""

    __slots__ = ("search",)

    def __init__(self, what: str, search: MissedChangeSearch) -> None:
        self.search = search
        super().__init__(search.run.pump, what, CONDITION)

    def resolve(self, value: T) -> None:
        """Set the result, unless the future is already done."""
        if not self.done():
            self.search.note_returned()
        super().resolve(value)

    def _note_without_obstacle(self) -> str:
        search = self.search
        if search.change in (LEADER_OF_PEER, LEADER_OF_CLUSTER) and (leader := self._current_leader()):
            # A peer that is down learns nothing, so a wait of the leader itself ends only after its restart.
            is_own_wait = search.host is not None and search.host.id == leader
            restart = ", and again once another peer leads" if is_own_wait else ""
            return (
                f"Waiting for a new leader. {leader} still leads; click it to kill it{restart}.\n"
                "Or interrupt this cell, and await `leader_elected()` for the current leader."
            )
        if (missed := search.last_missed(beyond_causes=True)) is None:
            return ""
        time, words = missed
        return (
            f"Waiting for {self.what}. Interrupt this cell, and put both calls in one cell: the action and this wait.\n"
            f"It missed a change at {time:.1f} s: {words}."
        )

    def _current_leader(self) -> str | None:
        host, changes = self.search.host, self.search.run.changes
        if host is not None:
            return host.node.leader
        return None if changes is None else changes.leader()

    def why(self) -> str:
        """Returns a message explaining why the wait has not finished: an obstacle, a missed change, or both."""
        return "" if self.search.change_may_come() else self.search.explain(self.stuck())
