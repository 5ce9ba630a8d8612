"""Defines the cases of ``python3 dev.py bench``, and the implementations that are compared in each.

The commands are integers, and the state machine has no state. These are the cases:

- *one at a time* executes a command on the leader, and awaits it before sending the next.
- *100 in flight* calls ``execute`` a hundred times, and awaits the results with ``asyncio.gather`` before sending the
  next hundred.
- *1,000 at once* sends 1,000 commands with ``execute_many``, and awaits them before sending the next batch. The floor
  also uses a single future for the whole batch.
- *idle group* measures how many virtual seconds are simulated per second, in a cluster that has a leader, heartbeats
  every 50 ms, and no commands.
- *election trial* repeats the crash experiment of the Raft paper, with election timeouts of 150 to 300 ms. It creates
  five peers, elects a leader, crashes it, and elects another.
- *six ranges* estimates the time for 1,000 such trials in each of the timeout ranges in ``RANGES``, by extrapolating
  from fewer trials. An election is stopped after 10 virtual seconds.
- *memory of a peer* uses ``tracemalloc`` to measure idle five-peer clusters that have a leader, and divides by the
  number of peers.
- *import* times the import in a new process, not counting Python's start-up. It fails if pandas, numpy or matplotlib is
  imported.

The output uses these names for the implementations:

- *recorded* is groupkit as users normally run it, with recording and safety checks switched on.
- *record=False* is groupkit without recording. The safety checks are still on.
- *PySyncObj* has an in-memory transport (``pysyncobj_group.py``). It is measured without ``appendEntriesUseBatch``, and
  with it (*PySyncObj, batched*). The ratio compares groupkit with the faster of the two.
- *PySyncObj, tuned* is the same with batching, and with more optimisations than a user would make.
- *floor* is the lowest cost of a simulated Raft exchange in plain Python (``floor.py``).

The implementations do not do exactly the same work:

- PySyncObj passes its messages by reference through a single queue, with no latency. groupkit and the floor simulate
  latency, using a heap of events.
- PySyncObj reports a result through a callback, whereas groupkit's callers await a future.
- PySyncObj's 100 ms timer would delay every command that is sent on its own, so the benchmark does not wait for that
  timer.
- PySyncObj pickles every command, and every peer unpickles it. This is part of its design.
- Elections, heartbeats and log compaction are not measured for PySyncObj.
"""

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
