"""The users' classes behind the files in ``python-3.11/`` and ``frozendict-2.1.0/``, and the code that wrote them.

    python tests/data/old_python.py FOLDER

Run this with groupkit 2.0 on Python 3.11 for the first folder, and with groupkit 2.1 for the second. The stored files
must keep opening, so do not write them again.
"""

import itertools
import json
import operator
import pickle
import random
import sys
from collections import OrderedDict, defaultdict
from dataclasses import dataclass
from pathlib import Path

import groupkit
from groupkit import Cluster, ConsensusConfig, Node, SqliteLog, StateMachine, run


class Shards(StateMachine):
    def __init__(self):
        self.shards = [defaultdict(lambda: 0) for _ in range(2)]

    def apply(self, key, ctx):
        self.shards[key % 2][key] += 1
        return self.shards[key % 2][key]


class Banks(StateMachine):
    def __init__(self):
        self.balances = None

    def apply(self, account, ctx):
        self.audits = len([defaultdict(lambda: 0) for _ in range(2)])
        if self.balances is None:
            self.balances = defaultdict(lambda: 100)  # the opening balance
        return self.balances[account]


class Defaults(StateMachine):
    """Each lambda returns its own number, so the result of a command shows which ones were restored."""

    def __init__(self):
        self.tables = [defaultdict(lambda: 1) for _ in range(1)]
        self.tables += [defaultdict(lambda: 2), defaultdict(lambda: 3)]
        self.tables += {key: [defaultdict(lambda: 4) for _ in "a"] for key in "a"}["a"]
        self.tables += [table for table in [defaultdict(lambda: 5)] if (lambda: True)()]
        self.tables += list(defaultdict(lambda: 6) for _ in "a")  # noqa: C400

    def apply(self, key, ctx):
        return [table[key] for table in self.tables]


class RoundRobin(StateMachine):
    def __init__(self):
        self.workers = itertools.cycle("abc")

    def apply(self, job, ctx):
        return next(self.workers)


class Lru(Node):
    shows = ("cache",)

    def __init__(self):
        self.cache = OrderedDict(x=1)


class Average(Node):
    shows = ("value",)

    def on_start(self):
        self.value = sum([0.1, 0.2, 0.3]) / 3


class Recent(OrderedDict):
    pass


@dataclass(frozen=True)
class Order:
    items: OrderedDict


def nested_value():
    inner = OrderedDict([((1, 2), [(3, 4)]), ("([('", 'a, "b")])')])
    return OrderedDict(empty=OrderedDict(), inner=inner, pairs=[(5, 6)])


class Relay(Node):
    """Shows and sends each request, inside a record and inside a subclass."""

    shows = ("seen",)
    seen = None

    def on_client_request(self, request, value):
        self.broadcast("seen", value=[Order(value), Recent(value)])
        self.answer(request, value)

    def on_seen(self, sender, value):
        self.seen = value


class Echo(StateMachine):
    def apply(self, command, ctx):
        return command


class Frozen(Node):
    shows = ("table", "history")

    def __init__(self):
        self.table, self.history, self.log = None, [], []

    def on_client_request(self, request, value):
        self.table = frozendict(value=value, sizes={8, 9, 10})
        self.history.append(self.table)
        self.log.append((1, self.table))
        self.answer(request, 1)


def on_disk(machine, path):
    config = ConsensusConfig(snapshot_every=2)
    return Cluster(1, machine=machine, seed=1, config=config, storage=lambda _: SqliteLog(path))


async def write_disk(machine, folder):
    async with on_disk(machine, folder / f"{machine.__name__}.db") as cluster:
        for _ in range(4):
            await cluster["a"].group.execute(1)


async def write_run(node, folder, *requests):
    async with Cluster(2 if requests else 1, node=node, seed=1) as cluster:
        for request in requests:
            await cluster["a"].request(request)
        await cluster.clock.advance(1)
    cluster.timeline.save(folder / f"{node.__name__}.jsonl")


def iterators(rng):
    """Returns a new iterator of each kind that has a position, over random numbers."""
    items = [rng.randrange(3) for _ in range(rng.randrange(1, 5))]
    return [
        itertools.accumulate(items, operator.sub),
        itertools.chain(items, "ab", items),
        itertools.combinations(items, 2),
        itertools.combinations_with_replacement(items, 2),
        itertools.cycle(items),
        itertools.dropwhile(bool, items),
        itertools.islice(itertools.cycle(items), rng.randrange(3), rng.choice([None, 9]), rng.randrange(1, 3)),
        itertools.permutations(items, 2),
        itertools.product(items, "ab"),
        itertools.takewhile(bool, items),
        itertools.zip_longest(items, "abc", fillvalue=7),
    ]


def write_iterators(folder):
    """Stores used iterators, each with the items that it then gave on Python 3.11."""
    rng, cases = random.Random(1), []
    for _ in range(8):
        for iterator in iterators(rng):
            list(itertools.islice(iterator, rng.randrange(6)))
            cases.append([pickle.dumps(iterator, protocol=5).hex(), repr(list(itertools.islice(iterator, 12)))])
    (folder / "iterators.json").write_text(json.dumps(cases, indent=0), encoding="utf-8")


async def write(folder):
    if groupkit.__version__ == "2.1.0":
        await write_run(Frozen, folder, 1, "x" * 300)
        for machine in (Banks, Defaults):
            await write_disk(machine, folder)
        return

    for machine in (Shards, Banks, Defaults, RoundRobin):
        await write_disk(machine, folder)
    for node in (Lru, Average):
        await write_run(node, folder)
    await write_run(Relay, folder, nested_value())
    async with Cluster(3, machine=Echo, seed=1) as cluster:
        await cluster["a"].group.execute(nested_value())
    cluster.timeline.save(folder / "Echo.jsonl")
    write_iterators(folder)


if __name__ == "__main__":
    run(write, Path(sys.argv[1]))
