"""Sweeps in other processes: a chunk of runs in a worker, and all runs on an executor.

Worker processes import this module, so it loads neither pandas nor a progress bar.
"""

from __future__ import annotations

import itertools
import os
import sys
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import BrokenExecutor, Executor, Future, ProcessPoolExecutor, wait
from contextlib import suppress
from functools import lru_cache
from queue import Empty, SimpleQueue
from typing import Any
from uuid import uuid4

import cloudpickle

from groupkit.experiments.sweep.runs import Outcome, Plan, Scenario, error_text, name_of, run_jobs, short_text
from groupkit.runtime.notebook.interrupts import CHECK_EVERY, Interrupts, catch_interrupts

# -- A chunk of runs in a worker process ---------------------------------------------------------------------------


def run_chunk(scenario_bytes: bytes, jobs: bytes, ticket: object) -> bytes:
    """Do some runs. An interrupt ends the chunk; what is done by then is returned.

    ``ticket`` is different for each chunk. Dask treats two calls with equal arguments as one: it answers the second
    with the result of the first, and cancels both together.
    """
    scenario, parameters = _unpacked(scenario_bytes)
    done: list[Outcome] = []
    with suppress(KeyboardInterrupt):  # also while the parameters are opened
        run_jobs(scenario, cloudpickle.loads(jobs), parameters, done.append)
    try:
        return cloudpickle.dumps(done)  # type: ignore[no-any-return]
    except Exception:
        return cloudpickle.dumps([_sendable(outcome) for outcome in done])  # type: ignore[no-any-return]


@lru_cache(maxsize=4)
def _unpacked(scenario_bytes: bytes) -> tuple[Scenario, tuple[str, ...]]:
    return cloudpickle.loads(scenario_bytes)  # type: ignore[no-any-return]


def _sendable(outcome: Outcome) -> Outcome:
    try:
        cloudpickle.dumps(outcome)
    except Exception as error:
        text = f"its result cannot be sent back ({error_text(error)}): return numbers and text"
        return Outcome(outcome.number, {}, f"TypeError: {text}")
    return outcome


def _pack_scenario(plan: Plan) -> bytes:
    """By value if it was written in a notebook, otherwise by the name of its module. Only a worker with the same
    groupkit opens it."""
    try:
        scenario = cloudpickle.dumps((plan.scenario, plan.names))
    except Exception as error:
        raise TypeError(
            f"the scenario {name_of(plan.scenario)} cannot be sent to another process ({error_text(error)}): make "
            "what it needs inside it, instead of taking it from the cell around; or leave out executor="
        ) from error
    return cloudpickle.dumps(_ForSameGroupkit(scenario))  # type: ignore[no-any-return]


PROCESS = uuid4().hex  # of this process, and of those that are forked from it


def _installed() -> str:
    """The version of groupkit on this machine, and a digest of its files: two states can have one version number."""
    from hashlib import sha1
    from pathlib import Path

    groupkit = sys.modules["groupkit"]
    digest, home = sha1(), Path(str(groupkit.__file__)).parent
    for name, path in sorted((path.relative_to(home).as_posix(), path) for path in home.rglob("*.py")):
        digest.update(name.encode() + path.read_bytes().replace(b"\r\n", b"\n"))
    return f"{groupkit.__version__} (files {digest.hexdigest()[:7]})"


def _open(data: bytes, process: str, expected: str) -> Any:
    """Called in a worker when it unpickles a scenario."""
    import platform

    import cloudpickle

    found = expected
    if getattr(sys.modules.get("groupkit.experiments.sweep.executors"), "PROCESS", None) != process:
        found = _installed()
    if found != expected:
        raise ImportError(
            f"a worker on {platform.node()} has groupkit {found}, and this process has {expected}, so the same run may "
            "give another result there: install the same groupkit everywhere, and restart Python here and the workers; "
            "or leave out executor=",
            name="groupkit",
        )
    return cloudpickle.loads(data)


# cloudpickle sends functions of __main__ as code. So they also run in a worker whose older groupkit lacks them.
_installed.__module__ = _open.__module__ = "__main__"
_loaded = lru_cache(_installed)  # once: files that are changed later are not those that this process has loaded


class _ForSameGroupkit:
    """A pickle that refuses to open where another groupkit is installed."""

    def __init__(self, data: bytes) -> None:
        self._data = data

    def __reduce__(self) -> tuple[Any, ...]:
        return _open, (self._data, PROCESS, _loaded())


def _check_points(points: Sequence[dict[str, Any]]) -> None:
    """Refuse parameters that cannot be sent to another process, before the first run."""
    try:
        cloudpickle.dumps(points)
    except Exception:
        for point in points:
            for name, value in point.items():
                try:
                    cloudpickle.dumps(value)
                except Exception as error:
                    raise TypeError(
                        f"the parameter {name}={short_text(value)} cannot be sent to another process "
                        f"({error_text(error)}): make it inside the scenario from a simpler parameter; or leave out "
                        "executor="
                    ) from error
        raise


def _ready() -> bool:
    """The first task of a new pool: shows that its workers start."""
    return True


# -- All runs on an executor ---------------------------------------------------------------------------------------

CHUNKS = 64  # about so many, so that any number of workers is busy until the end
LONGEST = 32  # runs in a chunk at most: a lost worker loses little, and the progress bar moves
FAILED, NOTHING = "its worker failed: ", "its worker was interrupted in this run"
KILLED = FAILED + "KilledWorker"  # Dask says this of every task on a worker that died, whichever of them was the cause
DIED = "its worker process died in this run"  # or in another run: a pool that breaks fails all of its tasks
QUIET = 30.0  # seconds of wall time without a result, after which Dask is asked whether it has workers
INTERRUPT_WAIT = 1.0  # seconds of wall time that an interrupt waits for running chunks

Running = dict[Future[bytes], Sequence[int]]  # chunks, with the numbers of their runs
_tickets = itertools.count()


class ExecutorRuns:
    """Does the runs of a plan on an executor, in chunks. Calls ``report`` with each outcome as it arrives.

    A run whose worker dies is tried again, alone if necessary, to find out which run is the cause.
    """

    def __init__(
        self, plan: Plan, executor: Executor, report: Callable[[Outcome], None], warn: Callable[[str], object]
    ) -> None:
        self._plan = plan
        self._executor = executor
        self._report = report
        self._warn = warn
        self._scenario = _pack_scenario(plan)
        _check_points(plan.points)
        self._left = dict.fromkeys(range(plan.runs))
        self._interrupts = Interrupts(0)
        self._broken = False  # the pool has lost a worker and takes no more tasks
        self._warned = False  # that Dask has no workers
        self.replaced = False  # a new pool has done the rest

    def run(self) -> bool:
        """Do every run. Returns False if it was interrupted before the last."""
        try:
            with catch_interrupts() as self._interrupts:
                self._run_chunks()
                if self._left:
                    self._recover()
        except KeyboardInterrupt:
            return False
        return True

    def _run_chunks(self) -> None:
        size = max(1, min(LONGEST, self._plan.runs // CHUNKS))
        runs = range(self._plan.runs)
        failed = self._run_on(self._executor, [runs[first : first + size] for first in range(0, len(runs), size)])
        again = [number for number in self._left if not failed.get(number, "").startswith(KILLED)]
        if self._broken:
            return
        failed |= self._run_on(self._executor, [[number] for number in again])
        for number in [number for number in self._left if failed.get(number, "").startswith(KILLED)]:
            failed |= self._run_on(self._executor, [[number]])  # alone: Dask blames all tasks on the worker that died
        if not self._broken:
            for number in list(self._left):
                self._give_up(number, failed[number])

    def _run_on(self, executor: Executor, chunks: Sequence[Sequence[int]], most: int | None = None) -> dict[int, str]:
        """Submit the chunks, ``most`` at a time or all at once, and report their outcomes until the executor breaks.

        Returns the runs that were submitted and have no outcome, and why."""
        waiting, most = iter(chunks), most or len(chunks)
        running: Running = {}
        failed: dict[int, str] = {}
        done: SimpleQueue[Future[bytes]] = SimpleQueue()
        try:
            while True:
                for future in self._submit(executor, itertools.islice(waiting, most - len(running)), running):
                    future.add_done_callback(done.put)
                if not running or (self._broken and done.empty()):  # a pool may forget a task that it got as it broke
                    break
                future = self._next(done)
                why = self._take(future)
                failed |= dict.fromkeys(running.pop(future), why)
        except BaseException:
            self._stop(running)
            raise
        failed |= {number: DIED for numbers in running.values() for number in numbers}
        return {number: why for number, why in failed.items() if number in self._left}

    def _next(self, done: SimpleQueue[Future[bytes]]) -> Future[bytes]:
        """Wait for the next finished chunk. Dask does not report it when all workers are gone, so this asks."""
        quiet = 0.0
        while True:
            self._interrupts.check()
            try:
                return done.get(timeout=CHECK_EVERY)
            except Empty:
                quiet += CHECK_EVERY
                if quiet >= QUIET and not self._warned:
                    quiet = 0.0
                    if _has_no_workers(self._executor):
                        self._warned = True
                        self._warn(
                            "Dask has no workers at the moment, and the sweep waits for some; an interrupt keeps what "
                            "is done. (A LocalCluster may have lost its workers by an interrupt, or by runs that kill "
                            "them: then make a new one.)"
                        )

    def _submit(self, executor: Executor, chunks: Iterable[Sequence[int]], running: Running) -> list[Future[bytes]]:
        """Adds each future to ``running`` at once, so that an interrupt can cancel it. Returns the new ones."""
        new = []
        try:
            for numbers in chunks:
                jobs = cloudpickle.dumps([self._plan.job(number) for number in numbers])
                new.append(executor.submit(run_chunk, self._scenario, jobs, (os.getpid(), next(_tickets))))
                running[new[-1]] = numbers
        except BrokenExecutor:
            self._broken = True
        return new

    def _take(self, future: Future[bytes]) -> str:
        """Report the outcomes of a finished chunk. Returns the reason for those of its runs that have none."""
        if future.cancelled():
            return "its executor cancelled it"
        error = future.exception()
        if isinstance(error, BrokenExecutor):
            self._broken = True
            return DIED
        if isinstance(error, ImportError) and error.name == "groupkit":  # another version, or none
            raise RuntimeError(str(error)) from None
        if error is not None:
            return f"{FAILED}{error_text(error)}"
        try:
            outcomes = cloudpickle.loads(future.result())
        except Exception as reason:
            return f"its result cannot be opened here ({error_text(reason)}): return numbers and text"
        for outcome in outcomes:
            self._finish(outcome)
        return NOTHING

    def _stop(self, futures: Iterable[Future[bytes]]) -> None:
        """After an interrupt: start nothing more, and keep what running chunks return soon."""
        running = [future for future in futures if not future.cancel()]
        for future in wait(running, timeout=INTERRUPT_WAIT).done:
            if not future.cancelled() and future.exception() is None:
                self._take(future)

    def _finish(self, outcome: Outcome) -> None:
        if outcome.number in self._left:
            del self._left[outcome.number]
            self._report(outcome)

    def _give_up(self, number: int, why: str) -> None:
        self._finish(Outcome(number, {}, why))

    # -- when a process pool breaks --------------------------------------------------------------------------------

    def _recover(self) -> None:
        """A process pool that lost a worker takes no more tasks: go on in new pools, and find the run that kills."""
        if not isinstance(self._executor, ProcessPoolExecutor):
            for number in list(self._left):
                self._give_up(number, "its executor broke: make a new one, and sweep again over what is missing")
            return
        self.replaced = True
        workers = int(getattr(self._executor, "_max_workers", 1))
        while self._left:
            for number in self._run_in_new_pool(list(self._left), workers) or list(self._left)[:1]:
                self._run_in_new_pool([number], 1)
                self._give_up(number, f"{DIED}, and again when it ran alone")

    def _new_pool(self, workers: int) -> ProcessPoolExecutor:
        # How the user's pool was made stands in private attributes. Where a later Python renames them, defaults do.
        old = self._executor
        initializer, arguments = getattr(old, "_initializer", None), getattr(old, "_initargs", ())
        return ProcessPoolExecutor(workers, getattr(old, "_mp_context", None), initializer, arguments)

    def _run_in_new_pool(self, numbers: Sequence[int], workers: int) -> list[int]:
        """One run in each task, as many at once as there are workers. Returns the runs that ran when the pool broke."""
        self._broken = False
        with self._new_pool(workers) as pool:
            if len(self._left) == self._plan.runs:  # no run has succeeded yet
                self._check_start(pool)
            failed = self._run_on(pool, [[number] for number in numbers], workers)
        for number, why in failed.items():
            if why != DIED:
                self._give_up(number, why)
        return [number for number in failed if number in self._left]

    def _check_start(self, pool: ProcessPoolExecutor) -> None:
        done: SimpleQueue[Future[Any]] = SimpleQueue()
        try:
            pool.submit(_ready).add_done_callback(done.put)
            self._next(done).result()
        except BrokenExecutor as error:
            initializer = " and look at the pool's initializer" if getattr(pool, "_initializer", None) else ""
            raise RuntimeError(
                "no worker process of this pool gets as far as its first run; stderr has the reason. In a script, "
                f"make the pool and call sweep below if __name__ == '__main__':{initializer}"
            ) from error


def _has_no_workers(executor: Executor) -> bool:
    """Whether this is an executor of Dask whose cluster has no workers."""
    threads = getattr(getattr(executor, "_client", None), "nthreads", None)
    try:
        return callable(threads) and not threads()
    except Exception:  # the client is closed: then the tasks fail by themselves
        return False
