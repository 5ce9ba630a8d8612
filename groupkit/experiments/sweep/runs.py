"""The runs of a sweep: their plan, their outcomes, and how one process does them.

Worker processes import this module, so it loads neither pandas nor a progress bar.
"""

from __future__ import annotations

import asyncio
import traceback
from collections import deque
from collections.abc import Callable, Collection, Coroutine, Iterable
from contextlib import closing
from contextvars import Context, copy_context
from copy import deepcopy
from functools import partial
from typing import Any, NamedTuple

from groupkit.plain import MOST, cut, full_repr
from groupkit.runtime.diagnostics.pending_errors import pending_errors, raise_first
from groupkit.runtime.diagnostics.stuck_waits import nothing_left
from groupkit.runtime.event_loop import pyodide
from groupkit.runtime.event_loop.runner import BackgroundThread, inside_run, needs_thread, run_here
from groupkit.runtime.notebook.interrupts import CHECK_EVERY, Interrupts, catch_interrupts

Scenario = Callable[..., Coroutine[Any, Any, dict[Any, Any]]]
Job = tuple[int, dict[str, Any], int]  # number of the run, parameters, seed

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


def run_plan(plan: Plan, report: Callable[[Outcome], None]) -> bool:
    """Do every run and report its outcome. Returns False if it was interrupted before the last.

    While an event loop runs in this thread, as in a notebook, the runs have a thread of their own.
    """
    work = partial(run_jobs, plan.scenario, map(plan.job, range(plan.runs)), plan.names)
    if not needs_thread():
        return work(report)
    with catch_interrupts() as interrupts:
        return _run_in_thread(work, report, interrupts)


def _run_in_thread(work: Callable[..., bool], report: Callable[[Outcome], None], interrupts: Interrupts) -> bool:
    done: deque[Outcome] = deque()
    finished: list[bool] = []
    thread = BackgroundThread(lambda thread: finished.append(work(done.append, thread)), "sweep")
    thread.start()
    while True:
        try:
            over = thread.over(CHECK_EVERY)
            while done:
                report(done.popleft())
            if over:
                break
            if not thread.stopped:
                interrupts.check()
        except KeyboardInterrupt:
            if thread.stopped:
                break
            thread.interrupted()
        except BaseException:
            thread.stop()
            raise
    if thread.failure is not None:
        raise thread.failure
    return not thread.stopped and finished[0]


def run_jobs(
    scenario: Scenario,
    jobs: Iterable[Job],
    parameters: Collection[str],
    report: Callable[[Outcome], None],
    thread: BackgroundThread | None = None,
) -> bool:
    """Do the runs one after the other, and report their outcomes. Returns False if it was interrupted before the last.

    If this is the work of a ``thread``, to stop that is an interrupt too.
    """
    try:
        with closing(_LoopOfRuns()) as loop:
            for job in jobs:
                if thread is not None and thread.stopped:
                    return False
                report(_run_one(loop, scenario, job, parameters, thread))
    except KeyboardInterrupt:
        return False
    return True


class _LoopOfRuns:
    """An event loop for many runs, one after the other. If a run leaves a task or a timer on it, the next run gets a
    new one."""

    def __init__(self) -> None:
        self._runner: asyncio.Runner | None = None

    def run(self, main: Callable[[], Coroutine[Any, Any, Any]], context: Context) -> Any:
        """The result of ``main()``."""
        if pyodide.IN_BROWSER:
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


def _run_one(
    loop: _LoopOfRuns, scenario: Scenario, job: Job, parameters: Collection[str], thread: BackgroundThread | None
) -> Outcome:
    """Do one run on ``loop``. Its networks have pace ``inf`` and the run's seed.

    Every exception becomes the outcome's ``error``, except an interrupt. The run gets copies of its parameters, as it
    would in another process.
    """
    number, params, seed = job

    async def main() -> Any:
        if thread is not None:
            thread.begun()
        return await scenario(seed, **{name: _copy(value) for name, value in params.items()})

    try:
        with pending_errors() as errors:
            context = copy_context()
            context.run(inside_run.set, seed)
            result = loop.run(main, context)
        raise_first(errors)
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
    return cut(" ".join(full_repr(value).split()), MOST)
