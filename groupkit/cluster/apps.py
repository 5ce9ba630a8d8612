"""Apps: users' async functions that run on each peer, or on each peer that believes that it leads."""

from __future__ import annotations

import asyncio
import inspect
import logging
from collections.abc import Callable, Coroutine
from contextvars import copy_context
from functools import partial
from typing import TYPE_CHECKING, Any

from groupkit.arguments import check_function
from groupkit.plain import Names, short_repr
from groupkit.raft.host import RaftHost
from groupkit.raft.protocol import LEADER
from groupkit.runtime import tasks
from groupkit.runtime.cells import waits_of_cell
from groupkit.runtime.handles import Handle
from groupkit.runtime.loop import in_script
from groupkit.runtime.tasks import AppTasks

if TYPE_CHECKING:
    from groupkit.cluster.peer import Peer
    from groupkit.cluster.run import Run
    from groupkit.sim.process import Process

AppFunction = Callable[[Any], Coroutine[Any, Any, object]]
_log = logging.getLogger("groupkit")


class AppFailed(Exception):
    """An app raised an exception (``__cause__``). It has ended on that peer; the peer itself goes on."""


class App(Handle):
    """What ``@cluster.on_each_peer`` and ``@cluster.on_leader`` return. ``name`` is that of its ``function``.

    >>> cluster = Cluster(3, seed=7)
    >>> @cluster.on_leader
    ... async def job(group):
    ...     await cluster.clock.sleep(100)
    >>> job.stop()
    """

    __slots__ = ("_supervisor", "function", "name")

    def __init__(self, run: Run, peer: Callable[[str], Peer], function: AppFunction | App, call: str) -> None:
        self.function: AppFunction = function.function if isinstance(function, App) else function
        self.name: str = getattr(getattr(self.function, "func", self.function), "__name__", "app")
        if not inspect.iscoroutinefunction(self.function):
            raise TypeError(f"{call} takes a function made by 'async def app(group):', not {short_repr(function)}")
        check_function(self.function, f"{call} calls {self.name}(group)", None)
        run.pump.check_caller(call)
        for former in apps_of(run):
            if former.name == self.name:
                former.stop()
        self._supervisor = _Supervisor(self, run, peer, leader_only=call == "on_leader")

    @property
    def peers(self) -> Names:
        """The peers on which it runs now, or stands still because they are frozen."""
        return Names(sorted(name for name, (_, life) in self._supervisor.lives.items() if life.tasks))

    def stop(self) -> None:
        """End it on all peers, for good. Twice is harmless."""
        self._supervisor.run.pump.check_thread("stop()")
        self._supervisor.end()

    def __repr__(self) -> str:
        if self not in apps_of(self._supervisor.run):
            return f"<app {self.name}, stopped>"
        return f"<app {self.name}, runs on {', '.join(self.peers) or 'no peer'}>"


def apps_of(run: Run) -> list[App]:
    """The apps that have not been stopped."""
    return [watcher.app for watcher in run.world.watchers if isinstance(watcher, _Supervisor)]


class _Supervisor:
    """After each event, starts and ends the tasks of one app. ``lives``: by peer, its ``_period`` and its tasks."""

    def __init__(self, app: App, run: Run, peer: Callable[[str], Peer], leader_only: bool) -> None:
        self.app = app
        self.run = run
        self.lives: dict[str, tuple[object, AppTasks]] = {}
        self._peer = peer
        self._leader_only = leader_only
        self._context = copy_context()  # output appears below the cell that defined the app
        self._guard: asyncio.Task[None] | None = None
        self._shown: set[str] = set()
        run.world.watchers[self] = None
        self.look()

    def look(self) -> None:
        loop = self.run.pump.loop
        if loop is None or loop.is_closed():
            return
        if self._guard is None or self._guard.get_loop() is not loop:
            self._end_tasks()
            self._guard = tasks.guard(self.run.pump)
        for name, process in self.run.world.processes.items():
            period, known = self._period(process), self.lives.get(name)
            if known is not None and known[0] != period:
                self.lives.pop(name)[1].end()
                known = None
            if period is None or process.frozen:
                continue
            if known is None:
                self.lives[name] = period, self._start(process, self._guard)
            else:
                known[1].thaw()

    def _period(self, process: Process) -> object:
        """What stays equal while one call of the function lasts; None if it is not to run on this peer."""
        for host in process.hosts.values() if process.alive else ():
            if not self._leader_only:
                return process.boots
            if getattr(host.node, "role", None) == LEADER:
                return process.boots, getattr(host.node, "term", None)
        return None

    def _start(self, process: Process, guard: asyncio.Task[None]) -> AppTasks:
        name, peer = process.id, self._peer(process.id)
        (host,) = process.hosts.values()
        life = AppTasks(self.run.pump, process, guard, partial(self._printed, name), partial(self._failed, name))
        life.start(self.app.function(peer.group if isinstance(host, RaftHost) else peer), self._context)
        return life

    def _printed(self, peer: str, line: str) -> None:
        for recorder in self.run.world.recorders:
            recorder.rows.append((self.run.world.now, "print", peer, line))

    def _failed(self, peer: str, error: BaseException) -> None:
        """A script gets the error at its next await. In a notebook that may be much later, when the app is mended
        already: there, only a cell that waits now gets it."""
        pump, raised = self.run.pump, f"{type(error).__name__}: {error}"
        failure = AppFailed(f"{self.app.name} has ended on {peer} at {self.run.world.now:.3f} s: it raised {raised}")
        failure.__cause__ = error
        print(end="", flush=True)  # what the app has printed comes first
        _log.error("%s", failure, exc_info=None if raised in self._shown else error)
        self._shown.add(raised)
        if in_script():
            pump.interrupt(failure)
        else:
            for wait in waits_of_cell(pump)[0]:
                wait.fail(failure)

    def end(self, error: BaseException | None = None) -> None:
        self.run.world.watchers.pop(self, None)
        self._end_tasks()

    def _end_tasks(self) -> None:
        for _, life in self.lives.values():
            life.end()
        self.lives.clear()
        if self._guard is not None and not self._guard.get_loop().is_closed():
            self._guard.cancel()
