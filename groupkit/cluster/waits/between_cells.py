"""``leader_changed()`` in a notebook: a change that came between two cells is not lost.

With Run All, no time passes between the cell that kills a leader and the cell that waits for the next one. A person is
slower than the election. So that both get the same answer, the end of a cell with a fault starts to wait for the next
leader of each peer and of the cluster. A leader that comes while no cell runs is kept, until a cell awaits
``leader_changed()`` or the next fault comes.
"""

from __future__ import annotations

import weakref
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.cluster.waits.changes import changes_of
from groupkit.cluster.waits.missed_changes import ChangeWait, Search
from groupkit.plain import PeerId
from groupkit.raft.host import RaftHost
from groupkit.runtime.futures import NOT_YET, PassiveWait
from groupkit.runtime.notebook import cells

if TYPE_CHECKING:
    from collections.abc import Callable, Generator
    from contextvars import Context

    from groupkit.cluster.run import Run

# All other calls from outside may change the leader, and count as faults here: also a transfer of the leadership.
CALLS_OF_CLIENTS: Final = frozenset({"submit", "query", "request", "offline", "withdraw", "give_up"})
Viewer = RaftHost | None  # whose leader is meant; None: that of the cluster


class NewLeader(NamedTuple):
    """``leader`` came at ``time`` (virtual seconds)."""

    leader: PeerId
    time: float


class BetweenCells:
    """The leaders that have come since the end of the last cell that caused a fault in one simulation.

    ``faults``: how many there were so far."""

    __slots__ = ("_cell_has_fault", "_next", "_run", "faults")

    def __init__(self, run: Run) -> None:
        self._run = weakref.ref(run)
        self.faults = 0
        self._cell_has_fault = False  # the running cell has caused the last fault, and has not got a new leader yet
        self._next: dict[Viewer, PassiveWait[NewLeader | None]] = {}  # the result is None if a cell ran then

    def fault(self) -> None:
        """A fault is caused or planned. One that was planned does not count a second time when it comes."""
        run = self._run()
        if run is None or run.pump.in_turn:
            return
        self.faults += 1
        self._next.clear()
        cell = cells.calling_cell()
        self._cell_has_fault = cell is not None
        if cell is not None:
            cell.at_end[self._cell_ended] = None

    def returned(self, viewer: Viewer) -> None:
        """A cell has got the new leader of ``viewer``, and must not get it again."""
        self._next.pop(viewer, None)
        self._cell_has_fault = False

    def kept(self, viewer: Viewer) -> NewLeader | None:
        """The leader of ``viewer`` that came while no cell ran, if there is one."""
        wait = self._next.get(viewer)
        return wait.result() if wait is not None and wait.done() and wait.exception() is None else None

    def _cell_ended(self) -> None:
        run = self._run()
        if run is None or not self._cell_has_fault or run.pump.closed or run.world.random_faults is not None:
            return
        for process in run.world.processes.values():
            for host in process.hosts.values():
                if isinstance(host, RaftHost):
                    check = partial(_of_peer, run, host.node.leader if process.alive else None)
                    changes_of(host).states.add(self._wait_for(run, host), check)
        if run.changes is not None:
            check = partial(_new_leader, run, run.changes.leader())
            run.changes.subscribe(run.changes.leaders, self._wait_for(run, None), check)

    def _wait_for(self, run: Run, viewer: Viewer) -> PassiveWait[NewLeader | None]:
        self._next[viewer] = PassiveWait(run.pump, "the next leader")
        return self._next[viewer]


def _of_peer(run: Run, before: str | None, role: str, leader: str | None) -> object:
    return _new_leader(run, before, leader)


def _new_leader(run: Run, before: str | None, leader: str | None) -> object:
    if leader is None or leader == before:
        return NOT_YET
    return None if cells.running_cell() else NewLeader(PeerId(leader), run.world.now)


class LeaderWait(ChangeWait[PeerId]):
    """The future of ``leader_changed()``. If a cell awaits it, it takes the leader that was kept.

    It does so only when that cell has given control to the event loop. Until then the cell may still cause the change
    that it means: ``both = gather(one.leader_changed(), other.leader_changed()); cluster.kill(leader); await both``.

    A leader that a cell has got is kept no longer. One that only a task in the background has got still is."""

    __slots__ = ("_awaited_by", "_faults_at_result")

    def __init__(self, what: str, search: Search) -> None:
        self._awaited_by: cells.RunningCell | None = None
        self._faults_at_result: int | None = None
        super().__init__(what, search)

    def __await__(self) -> Generator[Any, None, PeerId]:
        if self.done():  # asyncio adds no callback then
            self._awaited()
        return super().__await__()

    def add_done_callback(self, fn: Callable[[Any], object], *, context: Context | None = None) -> None:
        """As in asyncio."""
        self._awaited()
        super().add_done_callback(fn, context=context)

    def resolve(self, value: PeerId) -> None:
        """Set the result, unless it is done already."""
        if not self.done():
            between_cells = self.search.run.between_cells
            self._faults_at_result = between_cells.faults
            if self._awaited_by is not None and self._awaited_by is cells.running_cell():
                between_cells.returned(self.search.host)
        super().resolve(value)

    def _awaited(self) -> None:
        cell, between_cells = cells.calling_cell(), self.search.run.between_cells
        if cell is None:
            return
        self._awaited_by = cell
        if not self.done():
            self.get_loop().call_soon(self._take_kept_leader)
        elif self._faults_at_result == between_cells.faults:  # otherwise its result is older than the kept one
            between_cells.returned(self.search.host)

    def _take_kept_leader(self) -> None:
        search = self.search
        kept = search.run.between_cells.kept(search.host)
        if kept is not None and kept.time <= search.called_at and not self.done():
            ago = search.called_at - kept.time
            print(f"{self.what}: {kept.leader} became the leader at {kept.time:.3f} s, {ago:.1f} s before this call")
            self.resolve(kept.leader)
