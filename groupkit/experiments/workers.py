"""How the runs of a sweep are done: one run, a chunk of runs in a worker process, all runs on an executor.

Worker processes import this module, so it loads neither pandas nor a progress bar.
"""

from __future__ import annotations

import asyncio
import itertools
import multiprocessing
import os
import signal
import sys
import threading
import traceback
from collections import deque
from collections.abc import Callable, Collection, Coroutine, Iterable, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, BrokenExecutor, Executor, Future, ProcessPoolExecutor, wait
from contextlib import contextmanager
from contextvars import Context, copy_context
from copy import deepcopy
from functools import lru_cache
from multiprocessing.context import SpawnContext, SpawnProcess
from queue import Empty, SimpleQueue
from types import FrameType, ModuleType
from typing import Any, NamedTuple, Self, TypeVar
from uuid import uuid4

import cloudpickle

from groupkit.plain import full_repr
from groupkit.runtime import browser
from groupkit.runtime.hints import nothing_left
from groupkit.runtime.interrupts import CHECK_EVERY, Interrupts, catch_interrupts
from groupkit.runtime.loop import BackgroundThread, inside_run, run_here

Scenario = Callable[..., Coroutine[Any, Any, dict[str, Any]]]
Job = tuple[int, dict[str, Any], int]  # number of the run, parameters, seed
T = TypeVar("T")

MOST_TEXT = 200  # characters of a value within an error
RESERVED = ("seed", "error")  # columns that the frame of every sweep has


class Plan(NamedTuple):
    """Every point of the grid with every seed. Run ``number`` has the point ``number // len(seeds)``."""

    scenario: Scenario
    points: tuple[dict[str, Any], ...]
    seeds: tuple[int, ...]

    @property
    def runs(self) -> int:
        """The number of runs."""
        return len(self.points) * len(self.seeds)

    @property
    def names(self) -> tuple[str, ...]:
        """The parameters, in the order in which they first appear."""
        return tuple(dict.fromkeys(name for point in self.points for name in point))

    def job(self, number: int) -> Job:
        """What run ``number`` needs."""
        point, seed = divmod(number, len(self.seeds))
        return number, self.points[point], self.seeds[seed]


class Outcome(NamedTuple):
    """The result of a run. ``error`` is None or one line; ``misuse`` is set if the scenario's result is wrong."""

    number: int
    result: dict[str, Any]
    error: str | None = None
    misuse: type[Exception] | None = None


# -- One run -------------------------------------------------------------------------------------------------------


class LoopOfRuns:
    """An event loop for many runs, one after the other. If a run leaves a task or a timer on it, the next run gets a
    new one."""

    def __init__(self) -> None:
        self._runner: asyncio.Runner | None = None

    def run(self, main: Callable[[], Coroutine[Any, Any, Any]], context: Context) -> Any:
        """The result of ``main()``."""
        if browser.IN_BROWSER:
            return run_here(main, context)
        if self._runner is None:
            # Not asyncio.run: nest-asyncio, once applied by run_sync, replaces it by one that fails in other threads.
            self._runner = asyncio.Runner()
        try:
            return self._runner.run(main(), context=context)
        finally:
            if not nothing_left(self._runner.get_loop()):
                self.close()

    def close(self) -> None:
        """Cancel what is left on the loop, and close it."""
        runner, self._runner = self._runner, None
        if runner is not None:
            runner.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()


def run_one(
    loop: LoopOfRuns,
    scenario: Scenario,
    job: Job,
    parameters: Iterable[str],
    thread: BackgroundThread | None = None,
) -> Outcome:
    """Do one run on ``loop``. Its networks have pace ``inf`` and the run's seed.

    Every exception becomes the outcome's ``error``, except an interrupt. If it runs on a ``thread``, to stop that is an
    interrupt too. The run gets copies of its parameters, as it would in another process.
    """
    number, params, seed = job

    async def main() -> Any:
        if thread is not None:
            thread.begun()
        return await scenario(seed, **{name: _copy(value) for name, value in params.items()})

    context = copy_context()
    context.run(inside_run.set, seed)
    try:
        result = loop.run(main, context)
    except KeyboardInterrupt:
        raise
    except BaseException as error:
        if thread is not None and thread.stopped:
            raise KeyboardInterrupt from None
        return Outcome(number, {}, _error_line(scenario, error))
    return _checked(scenario, number, result, parameters)


def _copy(value: Any) -> Any:
    if not isinstance(value, list | dict | set | tuple | bytearray) and type(value).__name__ != "ndarray":
        return value
    try:
        return deepcopy(value)
    except Exception:  # something in it cannot be copied: then the runs share it
        return value


def _checked(scenario: Scenario, number: int, result: Any, parameters: Iterable[str]) -> Outcome:
    name = name_of(scenario)
    if not isinstance(result, dict):
        text = f"{name} returned {short_text(result)}: return a dict of results, such as {{'downtime': 0.3}}"
        return Outcome(number, {}, f"TypeError: {text}", TypeError)
    for key in result:
        if not isinstance(key, str):
            text = f"{name} returned a result called {key!r}: the name of a result must be a string"
            return Outcome(number, {}, f"TypeError: {text}", TypeError)
        if key in RESERVED or key in parameters:
            what = "a column of every sweep" if key in RESERVED else "a parameter"
            text = f"{name} returned a result called {key!r}, which is {what}: give it another name"
            return Outcome(number, {}, f"ValueError: {text}", ValueError)
    return Outcome(number, dict(result))


def _error_line(scenario: Scenario, error: BaseException) -> str:
    """The exception and the line of the scenario that it came from. Without a path, which differs between machines."""
    if isinstance(error, BaseExceptionGroup):  # its own text only counts the exceptions in it
        inner = "; ".join(_error_line(scenario, one) for one in error.exceptions)
        return f"{type(error).__name__}: {inner}"
    code = getattr(getattr(scenario, "func", scenario), "__code__", None)
    where = ""
    for frame in traceback.extract_tb(error.__traceback__):
        if code is not None and frame.filename == code.co_filename:
            where = f" (line {frame.lineno} of {frame.name})"
    return error_text(error) + where


def error_text(error: BaseException) -> str:
    """The exception in one line."""
    try:
        text = " ".join(str(error).split())
    except Exception:
        text = "(its text cannot be shown)"
    return f"{type(error).__name__}{': ' if text else ''}{text}"


def name_of(scenario: Any) -> str:
    """The name of a scenario, also if it is a ``functools.partial``."""
    inner = getattr(scenario, "func", scenario)
    return str(getattr(inner, "__name__", type(inner).__name__))


def short_text(value: Any) -> str:
    """A repr on one line. A value given by mistake may be a whole table."""
    text = " ".join(full_repr(value).split())
    return text if len(text) <= MOST_TEXT else f"{text[:MOST_TEXT]}…"


# -- A chunk of runs in a worker process ---------------------------------------------------------------------------


def run_chunk(scenario_bytes: bytes, jobs: bytes, ticket: object) -> bytes:
    """Do some runs. An interrupt ends the chunk; what is done by then is returned.

    ``ticket`` is different for each chunk. Dask treats two calls with equal arguments as one: it answers the second
    with the result of the first, and cancels both together.
    """
    scenario, parameters = _unpacked(scenario_bytes)
    done: list[Outcome] = []
    try:
        with LoopOfRuns() as loop:
            for job in cloudpickle.loads(jobs):
                done.append(run_one(loop, scenario, job, parameters))
    except KeyboardInterrupt:
        pass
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
    import sys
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
    import sys

    import cloudpickle

    found = expected
    if getattr(sys.modules.get("groupkit.experiments.workers"), "PROCESS", None) != process:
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


# -- Processes of our own ------------------------------------------------------------------------------------------


def cores() -> int:
    """How many cores this process may use."""
    if browser.IN_BROWSER:
        return 1
    allowed = getattr(os, "sched_getaffinity", None)  # not on every system
    return len(allowed(0)) if allowed is not None else os.cpu_count() or 1


class _Worker(SpawnProcess):
    """A worker process that does not import the user's script again, so that needs no ``if __name__ == "__main__"``.
    cloudpickle sends what the scenario uses of it."""

    def start(self) -> None:
        main = sys.modules["__main__"]
        sys.modules["__main__"] = ModuleType("__main__")  # multiprocessing looks there for the path of the script
        _hold_interrupts(True)  # the worker inherits this: Ctrl-C during its imports would print a traceback
        try:
            super().start()
        finally:
            sys.modules["__main__"] = main
            _hold_interrupts(False)


def _hold_interrupts(hold: bool) -> None:
    if hasattr(signal, "pthread_sigmask"):  # not on Windows
        signal.pthread_sigmask(signal.SIG_BLOCK if hold else signal.SIG_UNBLOCK, {signal.SIGINT})


class _Workers(SpawnContext):
    """Makes the worker processes of a pool, and can end them. A kernel has threads, so they are not forked."""

    def __init__(self) -> None:
        super().__init__()
        self._started: list[_Worker] = []

    def Process(self, *arguments: Any, **options: Any) -> _Worker:  # type: ignore[override]
        """Called by the pool."""
        self._started.append(_Worker(*arguments, **options))
        return self._started[-1]

    def terminate(self) -> None:
        """End them at once."""
        for worker in self._started:
            if worker.is_alive():
                worker.terminate()


@contextmanager
def own_processes(runs: int) -> Iterator[Executor]:
    """A pool with a process for each core, for so many runs. No process is left when it ends, even by an interrupt."""
    workers = _Workers()
    pool = ProcessPoolExecutor(min(cores(), runs), workers, _prepare_worker)
    try:
        yield pool
    finally:
        workers.terminate()  # after an interrupt some still compute, and the others have nothing to do
        pool.shutdown(cancel_futures=True)


def _prepare_worker() -> None:
    """Called in each new worker process. Ctrl-C reaches all processes of a terminal or a notebook."""
    signal.signal(signal.SIGINT, _end_chunk)
    _hold_interrupts(False)
    threading.Thread(target=_end_with_parent, daemon=True).start()


def _end_chunk(number: int, frame: FrameType | None) -> None:
    """The signal handler of a worker: ends a chunk of runs; a worker that waits for one ignores it."""
    while frame is not None:
        if frame.f_code is run_chunk.__code__:
            raise KeyboardInterrupt
        frame = frame.f_back


def _end_with_parent() -> None:
    """A notebook's kernel may be killed in the middle of a sweep."""
    parent = multiprocessing.parent_process()
    if parent is not None:
        parent.join()
        os._exit(1)


# -- All runs on an executor ---------------------------------------------------------------------------------------

CHUNKS = 64  # about so many, so that any number of workers is busy until the end
LONGEST = 32  # runs in a chunk at most: a lost worker loses little, and the progress bar moves
FAILED, NOTHING = "its worker failed: ", "its worker was interrupted in this run"
KILLED = FAILED + "KilledWorker"  # Dask says this of every task on a worker that died, whichever of them was the cause
QUIET = 30.0  # seconds of wall time without a result, after which Dask is asked whether it has workers
INTERRUPT_WAIT = 1.0  # seconds of wall time that an interrupt waits for running chunks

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
        failed = self._run_together(runs[first : first + size] for first in range(0, len(runs), size))
        again = [number for number in self._left if not failed.get(number, "").startswith(KILLED)]
        if self._broken:
            return
        failed |= self._run_together([number] for number in again)
        for number in [number for number in self._left if failed.get(number, "").startswith(KILLED)]:
            failed.pop(number)
            failed |= self._run_together([[number]])  # alone: Dask blames all tasks on the worker that died
        if not self._broken:
            for number in list(self._left):
                self._give_up([number], failed.get(number, NOTHING))

    def _run_together(self, chunks: Iterable[Sequence[int]]) -> dict[int, str]:
        """Submit all chunks and report their outcomes. Returns the runs that failed with their worker, and why."""
        futures: dict[Future[bytes], Sequence[int]] = {}
        failed: dict[int, str] = {}
        done: SimpleQueue[Future[bytes]] = SimpleQueue()
        try:
            for numbers in chunks:
                self._submit(self._executor, numbers, futures)
            for future in futures:
                future.add_done_callback(done.put)
            for _ in futures:
                future = self._next(done)
                why = self._take(future)
                if why:
                    failed |= dict.fromkeys(futures[future], why)
        except BaseException:
            self._stop(futures)
            raise
        return failed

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

    def _submit(self, executor: Executor, numbers: Sequence[int], futures: dict[Future[bytes], Sequence[int]]) -> None:
        jobs = cloudpickle.dumps([self._plan.job(number) for number in numbers])
        try:
            futures[executor.submit(run_chunk, self._scenario, jobs, (os.getpid(), next(_tickets)))] = numbers
        except BrokenExecutor:
            self._broken = True

    def _take(self, future: Future[bytes]) -> str:
        """Report the outcomes of a finished chunk. Returns why there are none; "" also if the whole pool broke."""
        if future.cancelled():
            return "its executor cancelled it"
        error = future.exception()
        if isinstance(error, BrokenExecutor):
            self._broken = True
            return ""
        if isinstance(error, ImportError) and error.name == "groupkit":  # another version, or none
            raise RuntimeError(str(error)) from None
        if error is not None:
            return f"{FAILED}{error_text(error)}"
        try:
            outcomes = cloudpickle.loads(future.result())
        except Exception as reason:
            return f"its result cannot be opened here ({error_text(reason)}): return numbers and text"
        for outcome in outcomes:
            if outcome.number in self._left:
                del self._left[outcome.number]
                self._report(outcome)
        return ""

    def _stop(self, futures: Iterable[Future[bytes]]) -> None:
        """After an interrupt: start nothing more, and keep what running chunks return soon."""
        running = [future for future in futures if not future.cancel()]
        for future in wait(running, timeout=INTERRUPT_WAIT).done:
            if not future.cancelled() and future.exception() is None:
                self._take(future)

    def _give_up(self, numbers: Iterable[int], why: str) -> None:
        for number in numbers:
            if number in self._left:
                del self._left[number]
                self._report(Outcome(number, {}, why))

    # -- when a process pool breaks --------------------------------------------------------------------------------

    def _recover(self) -> None:
        """A process pool that lost a worker takes no more tasks: go on in new pools, and find the run that kills."""
        if not isinstance(self._executor, ProcessPoolExecutor):
            self._give_up(list(self._left), "its executor broke: make a new one, and sweep again over what is missing")
            return
        self.replaced = True
        workers = int(getattr(self._executor, "_max_workers", 1))
        while self._left:
            for number in self._run_until_broken(workers) or list(self._left)[:1]:
                self._run_alone(number)

    def _new_pool(self, workers: int) -> ProcessPoolExecutor:
        # How the user's pool was made stands in private attributes. Where a later Python renames them, defaults do.
        old = self._executor
        initializer, arguments = getattr(old, "_initializer", None), getattr(old, "_initargs", ())
        return ProcessPoolExecutor(workers, getattr(old, "_mp_context", None), initializer, arguments)

    def _run_until_broken(self, workers: int) -> list[int]:
        """One run in each task, as many at once as there are workers. Returns the runs that ran when the pool broke."""
        running: dict[Future[bytes], Sequence[int]] = {}
        waiting = deque(self._left)
        self._broken = False
        with self._new_pool(workers) as pool:
            if len(self._left) == self._plan.runs:  # no run has succeeded yet
                self._check_start(pool)
            try:
                while (waiting or running) and not self._broken:
                    while waiting and len(running) < workers and not self._broken:
                        self._submit(pool, [waiting.popleft()], running)
                    for future in self._finished(running):
                        why = self._take(future)
                        if not self._broken:
                            self._give_up(running.pop(future), why or NOTHING)
            except BaseException:
                self._stop(running)
                raise
        return [number for numbers in running.values() for number in numbers if number in self._left]

    def _run_alone(self, number: int) -> None:
        if number not in self._left:
            return
        futures: dict[Future[bytes], Sequence[int]] = {}
        with self._new_pool(1) as pool:
            self._submit(pool, [number], futures)
            for future in self._finished(futures):
                self._take(future)
        self._give_up([number], "its worker process died in this run, and again when it ran alone")

    def _finished(self, futures: Collection[Future[T]]) -> Iterable[Future[T]]:
        """Wait until at least one of them is done. Returns those that are."""
        done: Iterable[Future[T]] = ()
        while futures and not done:
            self._interrupts.check()
            done = wait(futures, timeout=CHECK_EVERY, return_when=FIRST_COMPLETED).done
        return done

    def _check_start(self, pool: ProcessPoolExecutor) -> None:
        try:
            for future in self._finished([pool.submit(_ready)]):
                future.result()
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
