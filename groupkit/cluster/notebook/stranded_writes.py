"""Ends a cell that would wait forever, because its write has made ``apply`` raise an exception on other peers.

A leader applies a command as soon as it is committed. If ``apply`` raises, the leader stops before it has announced the
commit, and so does each new leader, until no majority is left. The remaining followers never apply the command, so a
write that was submitted through one of them is *stranded*: it neither succeeds nor fails.

Only a restart could help, and only if the exception was temporary. So if nothing can restart a peer, and no timeout
will end the wait, the cell's stranded writes fail with ``ApplyFailed``. Only their futures fail. Nothing is recorded,
and the checks run as alarms, so the run does not change. Scripts are not affected; see ``diagnostics/stuck_waits.py``.
"""

from __future__ import annotations

from asyncio import Future
from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.apps import apps_of
from groupkit.cluster.errors import ApplyFailed, apply_failed
from groupkit.cluster.groups.commands import Execute
from groupkit.cluster.stopped_peers import Stop, raft_hosts, stops_in
from groupkit.cluster.waits.obstacles import NO_COMMIT, no_majority
from groupkit.runtime.notebook.background_work import user_code_may_run
from groupkit.runtime.notebook.cells import waits_of_cell

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.runtime.futures import Wait
    from groupkit.sim.world import World

CHECK_INTERVAL: Final = 0.25  # In virtual seconds.


class StrandedWrites:
    """Checks one run for stranded writes, for as long as a peer is stopped and a write is waiting."""

    __slots__ = ("_latest_check", "_run")

    def __init__(self, run: Run) -> None:
        self._run = run
        self._latest_check = 0  # Numbers the checks. Only the one that was scheduled last has an effect.

    def on_fault(self) -> None:
        """Schedules a check, because the fault may have removed the majority."""
        world = self._run.world
        if self._needs_check():
            self._schedule_check(world.now)
            world.woken = True  # Otherwise, later events could run before the world notices the alarm.

    def _needs_check(self) -> bool:
        return bool(stops_in(self._run.world)) and any(_waiting_writes(self._run.world))

    def _schedule_check(self, time: float) -> None:
        self._latest_check += 1
        self._run.world.set_alarm(time, partial(self._check, self._latest_check))

    def _check(self, number: int) -> None:
        if number != self._latest_check:
            return
        world = self._run.world
        if self._run.pump.waiters.awaited:
            self._fail_writes_of_cell()
        # A cell may await the write later. At least one event runs between two checks, so they cannot block the loop.
        if world.heap and self._needs_check():
            self._schedule_check(max(world.now + CHECK_INTERVAL, world.next_time()))

    def _fail_writes_of_cell(self) -> None:
        stranded = stranded_writes(self._run.world)
        if not stranded or self._may_end_otherwise([write.wait for write in stranded]):
            return
        cell_waits = set(waits_of_cell(self._run.pump)[0])
        for write, stop in stranded.items():
            if write.wait in cell_waits:
                write.member.fail(write.wait, apply_failed(*stop))

    def _may_end_otherwise(self, stranded: list[Wait[Any]]) -> bool:
        """Whether something could restart a peer, or end the cell's wait in another way."""
        run, pump = self._run, self._run.pump
        if run.has_scheduled_changes() or apps_of(run) or pump.loop is None:
            return True
        if any(wait.timed or not wait.stuck() for wait in pump.waiters.awaited):
            return True
        return user_code_may_run(pump.loop, stranded)


def stranded_writes(world: World) -> dict[Execute, Stop]:
    """Returns each waiting write that is in the log of a stopped peer, if that peer's group has no majority."""
    stranded = {}
    for stop in stops_in(world):
        group = [host for host in raft_hosts(world) if host.group == stop.host.group]
        if not no_majority(group, NO_COMMIT):
            continue
        # A peer that has survived the commit may still announce it, even without a majority.
        known_commit = max(host.node.commit for host in group)
        for write in _waiting_writes(world):
            is_in_log = stop.host.node.log.term_including_compacted(write.first_index) == write.term
            if write.host in group and write.host.awake and write.last_index > known_commit and is_in_log:
                stranded[write] = stop
    return stranded


def error_if_stranded(world: World, wait: object) -> ApplyFailed | None:
    """Returns the error that explains why the write with the future ``wait`` is stranded, or None if it is not."""
    stops = (stop for write, stop in stranded_writes(world).items() if write.wait is wait)
    return next((apply_failed(*stop) for stop in stops), None)


def _waiting_writes(world: World) -> Iterator[Execute]:
    """Yields the calls of ``execute`` and ``execute_many`` whose futures are not done."""
    for host in raft_hosts(world):
        for submission in (*host.requests.pending, *host.requests.appended, *host.requests.in_doubt):
            if isinstance(submission, Execute) and not Future.done(submission.wait):
                yield submission
