"""``leader_changed()`` in a notebook: keeps a leader that was elected between two cells, so that it is not missed.

With Run All, no time passes between the cell that kills a leader and the cell that waits for the next one. A person who
runs the cells by hand is slower than the election. Both must get the same answer:

1. When a cell that has caused a fault ends, ``BetweenCells`` starts to wait for the next leader of each peer and of the
   cluster.
2. If that leader comes while no cell runs, it is kept.
3. A cell that awaits ``leader_changed()`` gets the kept leader (``LeaderWait``), and only once. The next fault discards
   it.
"""

from __future__ import annotations

import weakref
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.cluster.waits.changes import changes_of
from groupkit.cluster.waits.missed_changes import ChangeWait, MissedChangeSearch
from groupkit.plain import PeerId
from groupkit.raft.host import RaftHost
from groupkit.runtime.futures import PassiveWait
from groupkit.runtime.notebook import cells
from groupkit.runtime.subscriptions import NOT_YET

if TYPE_CHECKING:
    from collections.abc import Callable, Generator
    from contextvars import Context

    from groupkit.cluster.run import Run

# All other calls from outside may change the leader, and count as faults here: also a transfer of the leadership.
CLIENT_VERBS: Final = frozenset(
    {"submit", "query", "request", "offline", "withdraw", "give_up", "client", "stop_client"}
)
Viewer = RaftHost | None  # the peer whose leader is meant, or None for the leader of the cluster


class NewLeader(NamedTuple):
    """A new leader, and the virtual time at which it became known."""

    leader: PeerId
    time: float


class BetweenCells:
    """Keeps the leaders that have come since the end of the last cell that caused a fault in one simulation."""

    __slots__ = ("_cell_has_fault", "_next", "_run", "faults")

    def __init__(self, run: Run) -> None:
        self._run = weakref.ref(run)
        self.faults = 0  # how many were caused or planned so far
        self._cell_has_fault = False  # the running cell has caused the last fault, and has not got a new leader yet
        self._next: dict[Viewer, PassiveWait[NewLeader | None]] = {}  # the result is None if a cell ran then

    def note_fault(self) -> None:
        """Discard the kept leaders, since a fault is caused or planned now.

        A planned fault does not count a second time when it comes.
        """
        run = self._run()
        if run is None or run.pump.in_turn:  # ``in_turn``: the simulation is running events, so the fault was planned
            return
        self.faults += 1
        self._next.clear()
        cell = cells.calling_cell()
        self._cell_has_fault = cell is not None
        if cell is not None:
            cell.at_end[self._cell_ended] = None  # an ordered set of callbacks, so several faults add it once

    def note_returned(self, viewer: Viewer) -> None:
        """Note that a cell has received the new leader of ``viewer``, so that none receives it again."""
        self._next.pop(viewer, None)
        self._cell_has_fault = False

    def kept(self, viewer: Viewer) -> NewLeader | None:
        """Returns the leader of ``viewer`` that came while no cell ran, or None."""
        wait = self._next.get(viewer)
        return wait.result() if wait is not None and wait.done() and wait.exception() is None else None

    def _cell_ended(self) -> None:
        """Start to wait for the next leader of each peer and of the cluster."""
        run = self._run()
        if run is None or not self._cell_has_fault or run.pump.closed:
            return
        if run.world.random_faults is not None:  # faults keep coming, so the next leader may not be due to this cell
            return
        for process in run.world.processes.values():
            for host in process.hosts.values():
                if isinstance(host, RaftHost):
                    check = partial(_new_leader_of_peer, run, host.node.leader if process.alive else None)
                    changes_of(host).states.add(self._wait_for(run, host), check)
        if run.changes is not None:  # only a ``Cluster`` has a leader of its own, and a plain ``Network`` has none
            check = partial(_new_leader, run, run.changes.leader())
            run.changes.subscribe(run.changes.leaders, self._wait_for(run, None), check)

    def _wait_for(self, run: Run, viewer: Viewer) -> PassiveWait[NewLeader | None]:
        self._next[viewer] = PassiveWait(run.pump, "the next leader")
        return self._next[viewer]


def _new_leader_of_peer(run: Run, before: str | None, role: str, leader: str | None) -> object:
    return _new_leader(run, before, leader)


def _new_leader(run: Run, before: str | None, leader: str | None) -> object:
    """Returns ``NOT_YET`` until there is another leader. Then returns it, or None if a cell is running."""
    if leader is None or leader == before:
        return NOT_YET
    return None if cells.running_cell() else NewLeader(PeerId(leader), run.world.now)


class LeaderWait(ChangeWait[PeerId]):
    """The future of ``leader_changed()``. If a cell awaits it, it takes the leader that was kept.

    It does so only when that cell has given control to the event loop. Until then the cell may still cause the change
    that it waits for::

        both = gather(a.when().leader_changed(), b.when().leader_changed())
        cluster.kill(leader)
        await both

    A leader that a cell has received is no longer kept. It is still kept if only a background task has received it.
    """

    __slots__ = ("_awaited_by", "_faults_at_result")

    def __init__(self, what: str, search: MissedChangeSearch) -> None:
        self._awaited_by: cells.RunningCell | None = None
        self._faults_at_result: int | None = None  # ``BetweenCells.faults`` when the result was set
        super().__init__(what, search)

    def __await__(self) -> Generator[Any, None, PeerId]:
        if self.done():  # asyncio adds no callback then
            self._note_awaited()
        return super().__await__()

    def add_done_callback(self, fn: Callable[[Any], object], *, context: Context | None = None) -> None:
        """Add a callback, as in asyncio. This is how a task or ``gather`` begins to await a future."""
        self._note_awaited()
        super().add_done_callback(fn, context=context)

    def resolve(self, value: PeerId) -> None:
        """Set the result, unless it is done already."""
        if not self.done():
            between_cells = self.search.run.between_cells
            self._faults_at_result = between_cells.faults
            if self._awaited_by is not None and self._awaited_by is cells.running_cell():  # that cell receives it
                between_cells.note_returned(self.search.host)
        super().resolve(value)

    def _note_awaited(self) -> None:
        """If a cell awaits this future: plan to take the kept leader, or discard it if the future has its result."""
        cell, between_cells = cells.calling_cell(), self.search.run.between_cells
        if cell is None:
            return
        self._awaited_by = cell
        if not self.done():
            self.get_loop().call_soon(self._take_kept_leader)
        elif self._faults_at_result == between_cells.faults:  # after a later fault, the kept leader is a newer one
            between_cells.note_returned(self.search.host)

    def _take_kept_leader(self) -> None:
        """Resolve this future with the kept leader, if that came before the call. A later one resolves it as usual."""
        search = self.search
        kept = search.run.between_cells.kept(search.host)
        if kept is not None and kept.time <= search.called_at and not self.done():
            ago = search.called_at - kept.time
            print(f"{self.what}: {kept.leader} became the leader at {kept.time:.3f} s, {ago:.1f} s before this call")
            self.resolve(kept.leader)
