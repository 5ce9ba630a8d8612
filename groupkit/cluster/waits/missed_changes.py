"""Explains a wait that was called too late: what changed, how long before the call, and how to miss nothing.

Nothing is watched for this. When a hint or a ``TimeoutError`` needs its text, the recorded rows are read backwards, up
to the last change of that kind which no such wait has returned. A fault or a command after that change may still end
the wait. So the search stops there, unless the group has settled.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Final, TypeVar
from weakref import WeakKeyDictionary

from groupkit.cluster.waits import obstacles
from groupkit.raft.host import RaftHost
from groupkit.runtime.futures import Wait
from groupkit.timeline.sentences import sentence

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.sim.recorder import Recorder, Row

T = TypeVar("T")
MOST_ROWS: Final = 20_000  # that one search reads
Earlier = Callable[[str], Iterator["Row"]]  # the rows of one kind before a row, the newest first

# -- what waits wait for, as it is recorded


@dataclass(frozen=True, slots=True, eq=False)
class Change:
    """A kind of change. ``words(row, earlier)`` describes a row of one of the ``kinds`` if it is such a change, and
    otherwise returns "". ``by_commands``: a command can cause it, not only a fault."""

    kinds: tuple[str, ...]
    words: Callable[[Row, Earlier], str]
    by_commands: bool = False


def _as_recorded(row: Row, earlier: Earlier) -> str:
    return sentence(row)


def _other_leader(row: Row, earlier: Earlier) -> str:
    *_, leader = row
    before = next((known for *_, known in earlier("state") if known is not None), leader)
    return f"{leader} became the leader" if leader not in (None, before) else ""


def _other_winner(row: Row, earlier: Earlier) -> str:
    _, _, peer, role, *_ = row
    winners = (winner for _, _, winner, its_role, *_ in earlier("state") if its_role == "leader")
    return f"{peer} became the leader" if role == "leader" and next(winners, peer) != peer else ""


def _committed(row: Row, earlier: Earlier, *, forwards: bool, backwards: bool) -> str:
    _, _, peer, index = row
    before = next((known for *_, known in earlier("committed")), 0)
    if index < before and next((role for _, _, _, role, *_ in earlier("state")), "") == "down":
        return ""  # a peer that restarts begins at 0
    moved = (forwards and index > before) or (backwards and index < before)
    return f"the committed index of {peer} went from {before} to {index}" if moved else ""


def _log(row: Row, earlier: Earlier, *, forwards: bool, backwards: bool) -> str:
    _, _, peer, first, _, term, index = row
    old_term, old_index = next(((its_term, last) for *_, its_term, last in earlier("log")), (0, 0))
    if (term, index) == (old_term, old_index):  # a peer that restarts records its whole log again
        return ""
    if backwards and first <= old_index:
        return f"{peer} removed the entries from index {first} on"
    return f"the log of {peer} went on to index {index}" if forwards and (term, index) > (old_term, old_index) else ""


def of_position(name: str, forwards: bool, backwards: bool) -> Change:
    """A step of the position ``name``, "committed" or "log"."""
    words = _committed if name == "committed" else _log
    return Change((name,), partial(words, forwards=forwards, backwards=backwards), by_commands=forwards)


def of_state(holds: Callable[[str, str | None], bool]) -> Change:
    """The beginning of a time in which ``holds(role, leader)`` was true for a peer."""

    def words(row: Row, earlier: Earlier) -> str:
        _, _, _, role, _, leader = row
        held = next((holds(old_role, old_leader) for *_, old_role, _, old_leader in earlier("state")), False)
        return sentence(row) if holds(role, leader) and not held else ""

    return Change(("state",), words)


def of_contact(online: bool) -> Change:
    """A peer came online, or went offline."""

    def words(row: Row, earlier: Earlier) -> str:
        _, _, peer, now_online = row
        return f"{peer} was {'online' if online else 'offline'} for a while" if now_online is online else ""

    return Change(("online",), words)


STATUS: Final = Change(("state", "online", "committed", "log", "bond", "values"), _as_recorded, by_commands=True)
BONDS: Final = Change(("bond",), _as_recorded)
VOTERS: Final = Change(("voters",), _as_recorded)
LEADER_OF_PEER: Final = Change(("state",), _other_leader)
LEADER_OF_CLUSTER: Final = Change(("state",), _other_winner)


# -- the search

# For each peer (None: the cluster) and call: how many rows there were when such a wait last returned.
_returned: Final[WeakKeyDictionary[Recorder, dict[tuple[str | None, str], int]]] = WeakKeyDictionary()


class Search:
    """Looks for the change that one wait has missed. It is made at the call.

    ``host``: the peer that waits, or None for the cluster. ``call``: the wait as users write it."""

    __slots__ = ("_call", "_peer", "_recorder", "_rows_at_call", "called_at", "change", "host", "run")

    def __init__(self, run: Run, host: RaftHost | None, call: str, change: Change) -> None:
        self.run, self.host, self._call, self.change = run, host, call, change
        self.called_at = run.world.now
        self._peer = None if host is None else host.id
        self._recorder = next(iter(run.recorders.values()), None) if host is None else host.recorder
        self._rows_at_call = 0 if self._recorder is None else self._recorder.count

    def returned(self) -> None:
        """The wait has ended: no later one has missed the changes so far."""
        if self._recorder is not None:
            _returned.setdefault(self._recorder, {})[self._peer, self._call] = self._recorder.count

    def explain(self, obstacle: str = "") -> str:
        """``obstacle``, and what the wait has missed. That the group has settled says less, and is left out then."""
        group = self._group()
        settled = "" if obstacles.no_majority(group, obstacles.NO_LEADER) else obstacles.settled(group)
        missed = self._find(beyond_causes=bool(settled))
        if missed and obstacle and obstacle != settled:
            return f"{obstacle}. Also, {missed}"
        return missed or obstacle

    def after(self, describe: Callable[[], str]) -> str:
        """For a ``TimeoutError``: the state that ``describe`` returns, and then what the wait has missed."""
        missed = self.explain()
        if missed:
            return f"{describe()}. But {missed}"
        self.returned()  # or a loop of timeouts would read the same rows again and again
        return describe()

    def _group(self) -> list[RaftHost]:
        hosts = [host for process in self.run.world.processes.values() for host in process.hosts.values()]
        group = None if self.host is None else self.host.group
        return [host for host in hosts if isinstance(host, RaftHost) and group in (None, host.group)]

    def _find(self, *, beyond_causes: bool) -> str:
        recorder = self._recorder
        if recorder is None or not recorder.inputs:
            return ""
        rows, (_, first_call, *_) = recorder.rows, recorder.inputs[0]  # what came before it belongs to the start
        returned = _returned.get(recorder, {}).get((self._peer, self._call), 0) - recorder.dropped_rows
        oldest = max(0, len(rows) - MOST_ROWS)
        for place in reversed(range(max(oldest, returned), len(rows))):
            row = rows[place]
            time, kind, peer = row[:3]
            if time < first_call or (not beyond_causes and self._is_cause(row)):
                break
            before_call = place + recorder.dropped_rows < self._rows_at_call
            concerns = before_call and kind in self.change.kinds and self._peer in (None, peer)
            if concerns and (words := self.change.words(row, partial(self._earlier, rows, range(oldest, place)))):
                return (
                    f"it has missed a change, {self.called_at - time:.3f} virtual seconds before the call: {words}. To "
                    f"miss none, write change = {self._call} first, then cause the change, then await change"
                )
        return ""

    def _is_cause(self, row: Row) -> bool:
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


class ChangeWait(Wait[T]):
    """The future of a wait that can come too late for its change."""

    __slots__ = ("search",)

    def __init__(self, what: str, search: Search) -> None:
        self.search = search
        super().__init__(search.run.pump, what)

    def resolve(self, value: T) -> None:
        """Set the result, unless it is done already."""
        if not self.done():
            self.search.returned()
        super().resolve(value)

    def why(self) -> str:
        """Why this has not ended: an obstacle, a change that came before the call, or both."""
        return "" if self.search.run.changes_later() else self.search.explain(self.stuck())
