"""A plugin of pytest that runs the collected tests against each mutant of ``mutants.json``, and prints its fate.

Each run has a forked process, so nothing is imported twice and no mutant leaves traces. The first run has no mutant: it
notes how long each test takes and which switches it reaches. A mutant then meets the tests near it, quickest first.
"""

from __future__ import annotations

import json
import multiprocessing
import os
import signal
import time
from collections import Counter
from collections.abc import Callable
from itertools import accumulate
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from tests.mutation import switches


class Measured(NamedTuple):
    """A test without a mutant: its processor time, its position among all tests, and the mutants that it reaches."""

    seconds: float
    position: int
    file: Path
    reached: set[int]


class Trial:
    """Runs single tests, and notes whether they fail."""

    def __init__(self, tests: list[pytest.Item]) -> None:
        self.tests = tests
        self.failed = False

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.failed |= report.failed

    def passes(self, test: pytest.Item, following: pytest.Item | None) -> bool:
        self.failed = False
        test.ihook.pytest_runtest_protocol(item=test, nextitem=following)
        return not self.failed

    def measure(self) -> list[Measured]:
        """Runs all tests without a mutant. Returns those that pass, the quickest first."""
        found = []
        for position, (test, following) in enumerate(zip(self.tests, [*self.tests[1:], None])):
            switches.reached.clear()
            start = time.process_time()
            if self.passes(test, following):
                found.append(Measured(time.process_time() - start, position, test.path, set(switches.reached)))
        return sorted(found)

    def fate(self, mutant: int, tried: list[Measured]) -> str:
        """Runs these tests with the mutant, until one fails. A signal ends the process if they do not end."""
        seconds = sum(one.seconds for one in tried)
        signal.setitimer(signal.ITIMER_PROF, 3 * seconds + 10)
        signal.alarm(int(30 * seconds) + 60)  # a test that waits for ever takes no processor time
        switches.chosen, tests = mutant, [self.tests[one.position] for one in tried]
        return "survived" if all(map(self.passes, tests, [*tests[1:], None])) else "killed"


def tests_near(mutant: int, measured: list[Measured]) -> list[Measured]:
    """The tests that reach a mutant, and then the others of their files: these may share a fixture or a cache."""
    files = {one.file for one in measured if mutant in one.reached}
    return sorted((one for one in measured if one.file in files), key=lambda one: mutant not in one.reached)


def forked(function: Callable[..., Any], *arguments: Any) -> Any:
    """Calls ``function`` in a copy of this process. Returns None if that ends without a result."""
    reader, writer = multiprocessing.Pipe(duplex=False)
    if not (child := os.fork()):
        try:
            writer.send(function(*arguments))
        finally:
            os._exit(0)
    writer.close()
    try:
        return reader.recv()
    except EOFError:
        return None
    finally:
        os.waitpid(child, 0)


def pytest_runtestloop(session: pytest.Session) -> bool:
    if session.testsfailed or not session.items:
        raise session.Interrupted("these tests cannot be collected, or none of them is a quick main test")
    job = json.loads(Path("mutants.json").read_text(encoding="utf-8"))
    trial, plugins = Trial(session.items), session.config.pluginmanager
    plugins.register(trial)
    plugins.unregister(name="terminalreporter")
    if not (measured := forked(trial.measure)):
        raise SystemExit("the tests do not pass even without a mutant")
    print(f"{len(measured)} of {len(session.items)} tests pass without a mutant; only these are used", flush=True)
    fates: Counter[str] = Counter()
    for number, text in enumerate(job["mutants"]):
        near = tests_near(number, measured)
        starts = accumulate((one.seconds for one in near), initial=0.0)
        tried = [one for one, start in zip(near, starts) if start < job["seconds"]]
        fate = (forked(trial.fate, number, tried) or "endless") if near else "not reached"
        fates[fate] += 1
        print(f"{fate} ({len(tried)} of {len(near)} tests): {text}", flush=True)
    print(", ".join(f"{fates[fate]} {fate}" for fate in ("killed", "endless", "survived", "not reached")), flush=True)
    return True
