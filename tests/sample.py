"""Chooses the sample of the slower tests that CI runs, within a budget of time. This is a plugin of pytest.

1. The *candidates* are a few cases of each slow, long, browser or registry test (``KINDS``).
2. Tests with the marker ``in_ci`` get their share of the budget first. Then the candidates follow, the quickest first,
   until the budget is spent.
3. All other cases get the marker ``exhaustive``.

The times come from ``seconds.txt``, which `dev.py test --measure` writes, and not from the clock. So a commit has the
same sample on every computer. A test that is missing there counts with the usual time of its kind. Old times fail no
test: the sample only takes more or less time than planned, and says so at its end.
"""

from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest


class Kind(NamedTuple):
    cases: int  # so many of each test are candidates
    seconds: float  # for a case that was not measured


KINDS = {"registry": Kind(1, 10.0), "long": Kind(1, 15.0), "browser": Kind(1, 5.0), "slow": Kind(2, 1.0)}  # by marker
BUDGET = 800  # seconds of all tests together; two processes need half of that
MOST_UNMEASURED = 50  # tests in the sample; with more, or beyond MOST_OVERRUN, it asks for new times
MOST_OVERRUN = 1.25
SECONDS = Path(__file__).with_name("seconds.txt")
HEADING = "# The seconds of each candidate for CI's sample. `python3 dev.py test --measure` writes this file.\n"


def mark_all_but_samples(
    items: list[pytest.Item], marker: str, sample_of: Callable[[pytest.Item], tuple[str, int] | None]
) -> None:
    """Give ``marker`` to the cases of each test, except a sample of them that is evenly spread.

    ``sample_of(item)`` returns the kind of a case and the size of its kind's sample, or None if it is not sampled.
    """
    tests: dict[tuple[str, str, int], list[pytest.Item]] = {}
    for item in items:
        if sample := sample_of(item):
            tests.setdefault((item.nodeid.partition("[")[0], *sample), []).append(item)
    for (_, _, count), cases in tests.items():
        sample = {number * len(cases) // count for number in range(count)}
        for place, case in enumerate(cases):
            if place not in sample:
                case.add_marker(marker)


def kind_of(item: pytest.Item) -> str | None:
    """Returns the kind of a case that may be in the sample. None: it runs elsewhere, or is marked ``exhaustive``."""
    has = item.get_closest_marker
    is_main = has("central") and not (has("long") or has("registry"))
    if is_main or has("habit") or has("exhaustive"):
        return None
    return next((kind for kind in KINDS if has(kind)), None)


def among_candidates(item: pytest.Item) -> tuple[str, int] | None:
    kind = kind_of(item)
    return (kind, KINDS[kind].cases) if kind and not item.get_closest_marker("in_ci") else None


def read_seconds() -> dict[str, float]:
    """Returns the measured time of each case, by its id."""
    lines = SECONDS.read_text(encoding="utf-8").removeprefix(HEADING).splitlines()
    return {name: float(seconds) for seconds, name in (line.split(maxsplit=1) for line in lines)}


def write_seconds(seconds: dict[str, float]) -> None:
    lines = [f"{seconds[name]:5.1f} {name}\n" for name in sorted(seconds)]
    SECONDS.write_text(HEADING + "".join(lines), encoding="utf-8", newline="\n")


class Sample:
    """The hooks. With several processes each worker chooses, and the first process measures and reports."""

    def __init__(self, config: pytest.Config) -> None:
        self.config = config
        self.measures: bool = config.getoption("--measure")
        self.known = read_seconds()
        self.left_out: dict[str, float] = {}  # the candidates for which the budget had no room
        self.took: dict[str, float] = {}  # in this run

    def choose(self, items: list[pytest.Item]) -> None:
        """Give the marker ``exhaustive`` to the slower tests that are not in the sample."""
        mark_all_but_samples(items, "exhaustive", among_candidates)
        if self.measures:
            return
        spent, candidates = 0.0, []
        for item in items:
            if kind := kind_of(item):
                seconds = self.known.get(item.nodeid, KINDS[kind].seconds)
                if item.get_closest_marker("in_ci"):
                    spent += seconds
                else:
                    candidates.append((seconds, item))
        for seconds, item in sorted(candidates, key=lambda candidate: candidate[0]):
            spent += seconds
            if spent > BUDGET:
                item.add_marker("exhaustive")
                self.left_out[item.nodeid] = seconds

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.took[report.nodeid] = self.took.get(report.nodeid, 0.0) + report.duration

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        self.left_out = getattr(node, "workeroutput", {}).get("left_out", self.left_out)  # none after a crash

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        config = self.config
        if hasattr(config, "workeroutput"):
            config.workeroutput["left_out"] = self.left_out
        elif self.measures:
            is_part = config.args_source != pytest.Config.ArgsSource.TESTPATHS or config.option.keyword
            is_whole = not is_part and session.exitstatus == pytest.ExitCode.OK and self.took
            write_seconds(self.took if is_whole else self.known | self.took)  # only a whole run shows what is gone

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        # Say nothing if no test has run: .ci/tests reads the names in the output of --collect-only.
        if self.measures or not self.took or "not exhaustive" not in self.config.option.markexpr:
            return
        terminalreporter.section("the sample")
        say = terminalreporter.write_line
        if self.left_out:
            say("The budget had no room for these tests. `python3 dev.py test --exhaustive` runs them:")
        for name, seconds in self.left_out.items():
            say(f"{seconds:5.1f} s {name}")
        took, unmeasured = sum(self.took.values()), len(self.took.keys() - self.known.keys())
        say(f"Its tests took {took:.0f} s together, of a budget of {BUDGET} s. {unmeasured} had no measured time.")
        if unmeasured > MOST_UNMEASURED or took > MOST_OVERRUN * BUDGET:
            say(f"To renew the times, run `python3 dev.py test --measure` and commit {SECONDS.name}.", yellow=True)
