"""All cases, and what is compared in each."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from benchmarks import floor, ours, pysyncobj_group
from benchmarks.measure import Case, Contender, clock

Workload = Callable[..., float]

RECORDED: Final = "recorded"  # groupkit with recorder and invariants on, as a user runs it
BARE: Final = "record=False"  # groupkit without the recorder
BATCHED: Final = "PySyncObj, batched"
PLAIN: Final = "PySyncObj"
TUNED: Final = "PySyncObj, tuned"
FLOOR: Final = "floor"

ONE: Final = "one at a time"
HUNDRED: Final = "100 in flight"
THOUSAND: Final = "1,000 at once"
IDLE: Final = "idle group"
TRIAL: Final = "election trial"
SIX: Final = "six ranges"
MEMORY: Final = "memory of a peer"
IMPORT: Final = "import groupkit"
IMPORT_NAMES: Final = "import Cluster, run"

RANGE: Final = (0.150, 0.300)  # election timeouts, seconds
RANGES: Final = [(0.150, high) for high in (0.150, 0.151, 0.155, 0.175, 0.200, 0.300)]  # of Raft's Figure 16


def every_case() -> list[Case]:
    """All cases, in the order of the table."""
    return [
        *[_commands(ONE, 1, peers, ours.commands, floor.commands) for peers in (3, 5, 7, 50)],
        *[_commands(HUNDRED, 100, peers, ours.commands, floor.commands) for peers in (3, 5, 7, 50)],
        *[_commands(THOUSAND, 1000, peers, ours.batches, floor.batches) for peers in (3, 5, 7, 50)],
        *[_idle(peers) for peers in (5, 50, 100)],
        _trial(),
        _six_ranges(),
        *_sizes(),
    ]


def _ours(workload: Workload, *arguments: object) -> dict[str, Contender]:
    """groupkit with and without the recorder."""
    return {RECORDED: partial(workload, *arguments, True), BARE: partial(workload, *arguments, False)}


def _commands(name: str, at_once: int, peers: int, mine: Workload, lowest: Workload) -> Case:
    contenders: dict[str, Contender] = {
        **_ours(mine, peers, at_once),
        **(_others(peers, at_once) if peers < 10 else {}),
        FLOOR: partial(lowest, peers, at_once),
    }
    return Case(name, peers, contenders, amount=2 * at_once, step=at_once)


def _others(peers: int, at_once: int) -> dict[str, Contender]:
    run = partial(pysyncobj_group.commands, peers, at_once)
    return {
        BATCHED: partial(run, True, False),
        PLAIN: partial(run, False, False),
        TUNED: partial(run, True, True),
    }


def _idle(peers: int) -> Case:
    contenders = {**_ours(ours.idle, peers), FLOOR: partial(_idle_floor, peers)}
    return Case(IDLE, peers, contenders, unit="s/s", amount=1)


def _idle_floor(peers: int, seconds: int) -> float:
    config = ours.IDLE
    timeouts = (config.election_timeout, config.election_timeout + config.election_timeout_jitter)
    group = floor.Elections(peers, seed=7, latency=ours.LATENCY, timeout=timeouts, beat=config.heartbeat_interval)
    assert group.elect(ours.LIMIT) is not None
    start = clock()
    group.run(seconds)
    return clock() - start


def _trial() -> Case:
    contenders = {**_ours(ours.trials, RANGE), FLOOR: partial(_floor_trials, RANGE)}
    return Case(TRIAL, 5, contenders, per="unit", unit="µs", scale=1e6, amount=3)


def _floor_trials(timeouts: tuple[float, float], count: int) -> float:
    start = clock()
    for seed in range(count):
        group = floor.Elections(5, seed=seed, latency=ours.BROADCAST, timeout=timeouts, beat=timeouts[0] / 2)
        group.trial(ours.LIMIT)
    return clock() - start


def trial_events(count: int = 200) -> dict[str, float]:
    """How many events a trial takes, on average, where they can be counted."""
    mine, total = ours.events(RANGE, count), 0
    for seed in range(count):
        group = floor.Elections(5, seed=seed, latency=ours.BROADCAST, timeout=RANGE, beat=RANGE[0] / 2)
        group.trial(ours.LIMIT)
        total += group.serial - len(group.heap)
    return {RECORDED: mine, BARE: mine, FLOOR: total / count}


def _six_ranges() -> Case:
    """Seconds for 1,000 trials of each range, extrapolated from fewer. A unit is one trial of each."""

    def ours_all(record: bool, count: int) -> float:
        return sum(ours.trials(timeouts, record, count) for timeouts in RANGES)

    def floor_all(count: int) -> float:
        return sum(_floor_trials(timeouts, count) for timeouts in RANGES)

    contenders = {**_ours(ours_all), FLOOR: floor_all}
    return Case(SIX, 5, contenders, per="unit", unit="s", scale=1000.0, amount=1)


def _sizes() -> list[Case]:
    def importing(line: str) -> dict[str, Contender]:
        return {RECORDED: lambda _: ours.importing(line)}

    return [
        Case(MEMORY, 5, _ours(ours.memory), per="itself", unit="kB", scale=1e-3, amount=10),
        Case(IMPORT, 0, importing("import groupkit"), per="itself", unit="ms", scale=1e3),
        Case(IMPORT_NAMES, 0, importing("from groupkit import Cluster, run"), per="itself", unit="ms", scale=1e3),
    ]
