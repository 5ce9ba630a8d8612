"""Reports the exception of a state machine unless code outside the apps has received it as ``ApplyFailed``.

The exception stops its peer. But that peer may have no open call, an app may catch the error with the usual ones, and
the other peers go on. So the first such exception of a run is logged, and a test that ends without it gets a warning.
With ``strict``, a run with apps fails, as a storm does. Other runs do not: a test may break a machine on purpose.
"""

from __future__ import annotations

import logging
import weakref
from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, Any

from groupkit.cluster.apps import apps_of
from groupkit.cluster.errors import ApplyFailed, apply_failed
from groupkit.internal.printing import silenced
from groupkit.raft.host import RaftHost
from groupkit.raft.machine import ApplyError
from groupkit.runtime.apps.context import current_app
from groupkit.runtime.diagnostics.overlooked_by_tests import oversights
from groupkit.runtime.diagnostics.seed_run import in_storm
from groupkit.runtime.event_loop.defaults import in_script
from groupkit.runtime.futures import RevealingWait, Wait
from groupkit.runtime.notebook.cells import waits_of_cell

if TYPE_CHECKING:
    from groupkit.cluster.run import Run

_log = logging.getLogger("groupkit")


class MachineErrors:
    """Knows whether a machine of one run has raised an exception, and whether the program has received one."""

    __slots__ = ("_first", "_received", "_run")

    def __init__(self, run: Run) -> None:
        self._run: Run = weakref.proxy(run)  # without a cycle, a closed cluster is freed at once
        self._first: ApplyFailed | None = None
        self._received = False

    def check(self, peer: str) -> None:
        """Plan the report if ``peer`` is about to stop because of its machine."""
        if self._first is not None or silenced() or in_storm.get():  # a storm has the exception in its result
            return
        if self._run.notes is not None and not apps_of(self._run):  # the calls of a replay or a fork have no futures
            return
        world = self._run.world
        for host in world.processes[peer].hosts.values():
            if not (isinstance(host, RaftHost) and isinstance(host.failed, ApplyError)):
                continue
            if host.failed.call != "restore()":  # of that, the host itself warns
                self._first = apply_failed(host, host.failed)
                world.alarm(world.now, partial(self._report, self._first))  # the tasks that are woken run before it
                oversights.check_last(self._test_ends)

    def handing_out(self, error: BaseException, wait: Wait[Any] | None = None) -> None:
        """Call this before ``wait`` fails with ``error``. None stands for all futures that are awaited."""
        if not isinstance(error, ApplyFailed) or self._received:
            return
        if wait is None:
            self._received = True
        elif not in_script():  # a cell does not show the exception of a task in the background
            self._received = wait in waits_of_cell(self._run.pump)[0]
        elif isinstance(wait, RevealingWait):
            wait.on_read = self._note_read

    def _note_read(self) -> None:
        if current_app.get() is None:
            self._received = True

    def _report(self, error: ApplyFailed) -> None:
        if self._received:
            return
        if self._run.strict and apps_of(self._run):
            self._received = True
            self._run.pump.errors.raise_in_waiters(error, fails_run=True)
        else:
            _log.error("%s", error)

    def _test_ends(self) -> Iterator[str]:
        if not self._received:
            yield f"{self._first}. The test did not notice it"
