"""Tests random combinations of features.

Each seed chooses a protocol, a source of commands, faults, a way to wait, the length of the run, small recorder limits,
and points at which the script is interrupted. The script may also read, and it waits for an index. The test then reads
each DataFrame, checks the history, and saves, replays, forks and sweeps the run. The expected result comes from the
same script without interrupts and limits, with ``advance`` in place of the wait.

To cover a new feature, add an entry to ``PROTOCOLS``, ``SOURCES``, ``FAULTS``, ``WAITS`` or ``WAYS_TO_WAIT``, or a
function to ``CHECKS``. New DataFrames of ``Timeline`` are found automatically.
"""

import math
import random
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from operator import itemgetter

import pandas as pd
import pytest

from groupkit import (
    Cluster,
    Counter,
    GroupkitError,
    KeyValue,
    Register,
    Timeline,
    check,
    fork,
    replay,
    run_sync,
    sweep,
    textbook,
)
from groupkit.runtime.event_loop.sync_waits import fallback_loop
from groupkit.sim import world
from groupkit.timeline.compare import difference
from tests import interrupts
from tests.seeds import seeds

FRAMES = [
    name for name, f in vars(Timeline).items() if getattr(f, "__annotations__", {}).get("return") == "pd.DataFrame"
]
FRAMES.remove("_frame")
FRAMES.remove("values")  # It needs the name of an attribute in ``shows``.


class OwnCounter(Counter):
    """A user-defined state machine."""


@dataclass
class Protocol:
    arguments: dict
    command: Callable  # creates the command for a given number
    model: type | None = None  # for the checker
    query: object = None

    def write(self, peer, number):
        call = peer.request if "node" in self.arguments else peer.group.execute
        return call(self.command(number), timeout=1)


PROTOCOLS = {
    "counter": Protocol({"machine": OwnCounter}, Counter.Increment, check.CounterModel, Counter.Value()),
    "register": Protocol({"machine": Register}, Register.Write, check.RegisterModel, Register.Read()),
    "keys": Protocol(
        {"machine": KeyValue}, lambda number: KeyValue.Put("k", str(number)), check.KeyValueModel, KeyValue.Get("k")
    ),
    "textbook": Protocol({"node": textbook.Raft}, str),
}


def calls(script):
    """Makes the script itself write. The last write, which the wait needs, is scheduled separately."""
    return [(number / 4, partial(script.write, script.cluster, number)) for number in range(script.case.seconds * 4)]


def reads(script):
    """Makes the script send a strong query to each peer in turn, as notebook cells would."""

    def ask(peer):
        script.cluster[peer].group.query(script.case.protocol.query)

    return [(number * 0.4, partial(ask, "abc"[number % 3])) for number in range(script.case.seconds * 2)]


def app(script):
    async def writer(member):  # a group, or the peer of a user's node
        for number in range(10**9):
            with suppress(GroupkitError):
                await script.case.protocol.write(
                    script.cluster[member.peer_id() if hasattr(member, "execute") else member.id], number
                )
            await script.cluster.clock.sleep(0.25)

    script.cluster.on_each_peer(writer)


def client(script, **options):
    if script.case.protocol.arguments.get("machine") is OwnCounter:
        options["command"] = Counter.Increment(1)
    if "node" in script.case.protocol.arguments:  # textbook.Raft has no reads, and its followers refuse writes
        options.pop("reads", None)
        options.pop("peer", None)
    script.cluster.client(**options)


# Each source starts writing. It may return (time, call) pairs for the script to make.
SOURCES = {
    "calls": calls,
    "app": app,
    "client": partial(client, every=0.2),
    "slow client": partial(client, every=3),
    "client with a rate": partial(client, rate=8),
    "client that reads": partial(client, every=0.1, reads=0.5),
    "busy client": partial(client, rate=50),
    "busy client that reads": partial(client, rate=60, reads=0.2, peer="b"),
}


def crash(cluster, case):
    cluster.at(case.crash, "kill", case.victim)
    cluster.at(case.crash + 1, "restart", case.victim)


def random_faults(cluster, case):
    cluster.random_faults(case.seed)
    cluster.at(0.8 * case.seconds, "recover")


FAULTS = {"crash": crash, "random": random_faults}
WAITS = {
    "committed": lambda cluster, index: cluster["a"].group.when().committed().reaches(index),
    "log": lambda cluster, index: cluster["b"].group.when().log().reaches(index),
    "holds": lambda cluster, index: cluster.when().holds(lambda nodes: any(n.committed >= index for n in nodes)),
}
WAYS_TO_WAIT = {
    "run_sync": interrupts.with_run_sync,
    "asyncio.run": interrupts.with_asyncio_run,
    "own loop": interrupts.with_own_loop,
}


class Case:
    def __init__(self, seed):
        draw = random.Random(seed)
        self.seed, self.peers = seed, draw.choice([3, 5])
        tables = PROTOCOLS, SOURCES, WAITS, WAYS_TO_WAIT, FAULTS
        self.names = [draw.choice(list(table)) for table in tables]
        if self.names[0] == "textbook":  # users' nodes have no groups
            self.names[2] = "holds"
        # In that case, Python raises an interrupt in whichever task is running.
        if {"app", "own loop"} <= set(self.names):
            self.names[3] = "run_sync"
        drawn = [table[name] for table, name in zip(tables, self.names)]
        self.protocol, self.source, self.wait, self.way, self.faults = drawn
        is_costly = "node" in self.protocol.arguments or self.names[1].startswith("busy")
        self.seconds = draw.randint(8, 16) // (2 if is_costly else 1)
        self.victim, self.crash = draw.choice("abc"), draw.uniform(0.2, 0.5) * self.seconds
        self.keep_rows, self.keep_messages = draw.choice([60, 200, 10**6]), draw.choice([50, 400, 10**6])
        self.places = [int(math.exp(draw.uniform(0, 9))) for _ in range(draw.randint(0, 6))]
        self.checks_itself = self.protocol.model is not None and draw.random() < 0.3
        self.share = draw.random()  # the fraction of the run at which it is forked
        self.reads = self.protocol.query is not None and draw.random() < 0.6


class Script:
    """Runs a case. If ``end`` is passed, this is the reference script, which simply advances to that time."""

    def __init__(self, case, end=None):
        self.case, self.end, self.finger = case, end, interrupts.Finger(*(case.places if end is None else ()))
        self._planned, self._index = [], None

    def play(self):
        way = self.case.way if self.end is None else interrupts.with_run_sync
        self.interrupts = way(self.steps(), self.finger)
        return self

    def steps(self):
        case = self.case
        yield self._uninterrupted(self._build)
        for time, call in self._planned:
            yield partial(self.advance_to, time)
            yield partial(self._once, len(self.cluster.recorder.inputs), call)
        yield partial(self.advance_to, case.seconds)
        yield self._uninterrupted(self._note_index)
        if self.end is None:
            yield lambda: case.wait(self.cluster, self._index + 1)
            self.end = math.floor(self.cluster.clock.now) + 1
        yield partial(self.advance_to, self.end)

    def _once(self, recorded, call):
        # An interrupted call was made either completely or not at all.
        if len(self.cluster.recorder.inputs) == recorded:
            call()

    def _uninterrupted(self, function):
        def step():
            left, self.finger.left = self.finger.left, [math.inf]
            function()
            self.finger.left = left

        return step

    def _build(self):
        case = self.case
        checks = [check.Linearizable(case.protocol.model)] if case.checks_itself else []
        cluster = self.cluster = Cluster(case.peers, seed=case.seed, invariants=checks, **case.protocol.arguments)
        if self.end is None:
            cluster.recorder.keep_rows, cluster.recorder.keep_messages = case.keep_rows, case.keep_messages
        case.faults(cluster, case)
        if case.source is calls:
            cluster.at(case.seconds + 6, self.write, -1)
        planned = [*(case.source(self) or ()), *(reads(self) if case.reads else ())]
        self._planned = sorted(planned, key=itemgetter(0))

    def _note_index(self):
        self._index = max(peer["committed"] for peer in self.cluster.view()["peers"].values())

    def write(self, cluster, number):
        self.case.protocol.write(cluster[cluster.leader() or "a"], number)

    def advance_to(self, time):
        now = self.cluster.clock.now
        seconds = max(0.0, time - now)
        while now < time and now + seconds != time:  # sums of floats are rounded
            seconds = math.nextafter(seconds, math.inf if now + seconds < time else 0)
        return self.cluster.clock.advance(seconds)


def assert_same_run(whole, other):
    """Compares a complete recording with one that may be trimmed, both with ``difference`` and row by row."""
    assert not difference(whole.recorder, other.recorder)
    rows, other_rows = (
        [row[:3] for row in run.recorder.rows if row[0] > other.start and row[1] not in ("pace", "call")]
        for run in (whole, other)
    )
    assert rows == other_rows
    sent = [message[:5] for message in other.recorder.sent]
    assert sent == [message[:5] for message in whole.recorder.sent[other.dropped.messages :]]
    if other.dropped == (0, 0):
        assert whole.digest() == other.digest()


def check_same_run(case, cluster, plain, folder):
    assert_same_run(plain.timeline, cluster.timeline)
    assert cluster.view() == plain.view() and cluster.violations == []


def check_dataframes_are_refused_if_trimmed(case, cluster, plain, folder):
    dropped = cluster.timeline.dropped
    for name in FRAMES:
        if dropped.rows or (dropped.messages and name in ("messages", "timers")):
            with pytest.raises(ValueError, match=rf"the recorder has dropped .* so {name}\(\) is incomplete"):
                getattr(cluster.timeline, name)()
            continue
        frame, expected = (getattr(one.timeline, name)() for one in (cluster, plain))
        if name == "downtime" and dropped.messages:  # Each row says whether the messages of its outage were dropped.
            incomplete = frame.outage[frame.why.str.contains("lacks messages")]
            first_message = cluster.timeline.recorder.sent[0][1]
            assert (plain.timeline.outages().start[incomplete] < first_message).all()
            frame, expected = (rows[~rows.outage.isin(incomplete)].reset_index(drop=True) for rows in (frame, expected))
        pd.testing.assert_frame_equal(frame, expected, obj=name)


def check_history_verdict(case, cluster, plain, folder):
    try:
        history = cluster.history()
    except ValueError:
        assert cluster.timeline.dropped.rows
    else:
        assert history == plain.history()
    if case.protocol.model is not None:
        assert check.linearizable(plain.history(), case.protocol.model).linearizable is True


def check_save_and_replay(case, cluster, plain, folder):
    cluster.timeline.save(folder / "run.jsonl.gz")
    loaded = Timeline.load(folder / "run.jsonl.gz")
    assert loaded.digest() == cluster.timeline.digest()
    assert_same_run(plain.timeline, replay(loaded, **case.protocol.arguments).timeline)


def check_fork(case, cluster, plain, folder):
    at = case.share * plain.clock.now
    forks = [fork(original.timeline, at, seed=1) for original in (plain, cluster)]
    for other in forks:
        run_sync(other.clock.advance(2))
    assert forks[0].timeline.digest() == forks[1].timeline.digest()
    assert ("was not compared" in forks[1].timeline.origin) == (at <= cluster.timeline.start)


def check_sweep(case, cluster, plain, folder):
    async def scenario(seed):
        script = Script(case, plain.clock.now)
        for step in script.steps():
            if (awaitable := step()) is not None:
                await awaitable
        return {"digest": script.cluster.timeline.digest()}

    assert list(sweep(scenario, {}, [case.seed], progress=False)["digest"]) == [plain.timeline.digest()]


def check_strong_query_on_each_peer(case, cluster, plain, folder):
    """This check changes the run, so it must be the last one. The load continues meanwhile."""
    if case.protocol.query is not None:
        run_sync(plain.clock.advance(4))  # allows for an election after the last fault
        for peer in plain:
            run_sync(peer.group.query(case.protocol.query, timeout=0.3))


CHECKS = [
    check_same_run,
    check_dataframes_are_refused_if_trimmed,
    check_history_verdict,
    check_save_and_replay,
    check_fork,
    check_sweep,
    check_strong_query_on_each_peer,
]


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(24))
def test_keyboard_interrupts_and_a_trimmed_recording_do_not_change_a_run_with_random_features(
    seed, tmp_path, monkeypatch
):
    monkeypatch.setattr(world, "TRIM_EVERY", 50)
    fallback_loop()  # asyncio complains of a loop whose constructor was interrupted, so make it before
    case = Case(seed)
    print(case.names, case.places)
    script = Script(case).play()
    assert script.interrupts == script.finger.pressed, "each press has ended one wait"
    plain = Script(case, script.end).play().cluster
    for each in CHECKS:
        each(case, script.cluster, plain, tmp_path)
