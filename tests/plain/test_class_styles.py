"""Tests that machines and nodes keep their state across restarts, in many common styles of writing a class.

The styles include slots, attrs, pydantic, frozen dataclasses and NumPy arrays. Each class adds up numbers, so the
expected state is the sum of the numbers that the test has sent.
"""

import copy
import enum
import json
import pickle
import queue
import shutil
import sys
import threading
from collections import Counter, defaultdict, deque
from dataclasses import dataclass, field
from functools import cached_property, partial
from itertools import count
from pathlib import Path
from random import Random
from typing import ClassVar

import attrs
import numpy as np
import pandas as pd
import pydantic
import pytest

from groupkit import Cluster, ConsensusConfig, Node, SqliteLog, StateMachine, Timeline, explore, replay, storm
from tests.helpers import virtual


class Sign(enum.Enum):
    PLUS = 1


@dataclass(slots=True)
class Account:
    total: int = 0


class Model(pydantic.BaseModel):
    total: int = 0


NOTHING = object()


def new_lock():
    return threading.Lock()


class Machine(StateMachine):
    def apply(self, command, ctx):
        self.add(command)

    def query(self, query):
        return self.read()


class Server(Node):
    def on_client_request(self, request, value):
        self.add(value)
        self.answer(request, self.read())


def styles(base):
    class Base(base):
        durable: ClassVar = ("total",)

        def add(self, number):
            self.total += number

        def read(self):
            return self.total

    @dataclass(slots=True)
    class Slotted(Base):
        total: int = 0

    class Inherited(Slotted):
        __slots__ = ("__more",)
        durable = ("total", "_Inherited__more")

        def __init__(self):
            self.total, self.__more = 0, 0

        def add(self, number):
            self.total, self.__more = self.total + 2 * number, self.__more + number

        def read(self):
            return self.total - self.__more

    @attrs.define
    class Attrs(Base):
        total: int = attrs.field(default=0, validator=attrs.validators.ge(0))

    @dataclass(frozen=True)
    class Frozen(Base):
        total: deque = field(default_factory=deque)

        def add(self, number):
            self.total.append(number)

        def read(self):
            return sum(self.total)

    class Handlers(Base):
        def __init__(self):
            self.total, self.lock = 0, new_lock()
            self.handlers = {0: self.plus, 1: lambda number: self.plus(number), 2: partial(Handlers.plus, self)}

        def plus(self, number):
            self.total += number

        def add(self, number):
            self.handlers[number % 3](number)

    class Nested(Base):
        durable = ("accounts", "first", "sign", "last")

        def __init__(self):
            self.first, self.sign, self.last = Account(), Sign.PLUS, NOTHING
            self.accounts = defaultdict(lambda: Model(), {0: self.first})

        def add(self, number):
            assert self.sign is Sign.PLUS and self.last is NOTHING and self.first is self.accounts[0]
            self.accounts[number % 2].total += number

        def read(self):
            return sum(account.total for account in self.accounts.values())

    class Arrays(Base):
        durable = ("total", "counts")

        def __init__(self):
            self.total, self.counts = np.zeros(2, int), Counter()

        def add(self, number):
            self.total[0] += 2 * number
            self.counts[number] += 1

        def read(self):
            return int(self.total[0]) - sum(self.counts.elements())

    return [Slotted, Inherited, Attrs, Frozen, Handlers, Nested, Arrays]


class Pydantic(Machine, pydantic.BaseModel):
    total: int = 0
    _more: int = 0

    def add(self, number):
        self.total, self._more = self.total + 2 * number, self._more + number

    def read(self):
        return self.total - self._more


class Container(Machine, list):
    add = list.append

    @cached_property
    def zero(self):
        return 0

    def read(self):
        return sum(self, self.zero)


class SetAsList(Machine):
    def __init__(self):
        self.seen = set()

    def add(self, number):
        self.seen |= {(-n, 0) for n in range(1, 9)} | {(len(self.seen), number)}
        self.seen -= {(-n, 0) for n in range(1, 9)}

    def read(self):
        return sum(number for _, number in self.seen)

    def snapshot(self):
        return list(self.seen)

    def restore(self, data):
        self.seen = set(data)


class SetAsJson(SetAsList):
    def snapshot(self):
        return json.dumps(list(self.seen))

    def restore(self, data):
        self.seen = set(map(tuple, json.loads(data)))


class Copied(Machine):
    def __init__(self):
        self.total, self.add = 0, self.plus

    def plus(self, number):
        self.total += number

    def read(self):
        return self.total

    def snapshot(self):
        return copy.deepcopy(vars(self))


class Pickled(Copied):
    def snapshot(self):
        return pickle.dumps(vars(self))

    def restore(self, data):
        vars(self).update(pickle.loads(data))


MACHINES = [*styles(Machine), Pydantic, Container, SetAsList, SetAsJson, Copied, Pickled]


def save_and_load(cluster, folder):
    cluster.timeline.save(folder / "run.jsonl")
    return Timeline.load(folder / "run.jsonl")


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize("trusted", [None, False])
@pytest.mark.parametrize("machine", MACHINES)
@virtual
async def test_state_machine_keeps_its_state_through_snapshots_restarts_and_replay_however_it_is_defined(
    machine, trusted, tmp_path
):
    random, plain, total = Random(machine.__name__), machine(), 0
    for first in (True, False):
        options = {"storage": lambda name: SqliteLog(tmp_path / name, trusted=trusted), "strict": True}
        async with Cluster(3, machine=machine, config=ConsensusConfig(snapshot_every=2), **options) as cluster:
            for _ in range(2):
                down, asked = random.sample("abc", 2)
                cluster.kill(down)
                for _ in range(random.randint(2, 6)):
                    await cluster[asked].group.execute(number := random.randint(1, 9))
                    plain.add(number)
                    total += number
                cluster.restart(down)
                await cluster.when().converged()
                assert {(await peer.group.query(None, "weak")).result for peer in cluster} == {plain.read()} == {total}
            if first:
                async with replay(save_and_load(cluster, tmp_path), machine=machine) as again:
                    assert {peer.node.machine.read() for peer in again} == {total}


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("machine", MACHINES)
@pytest.mark.parametrize("seeds", [[0], pytest.param(range(1, 6), marks=pytest.mark.long)], ids=str)
def test_fault_storms_pass_for_a_correct_state_machine_however_its_class_is_defined(machine, seeds):
    for seed in seeds:
        assert storm(seed, peers=3, machine=machine, commands=lambda random: random.randint(1, 9), shrink=False)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("node", styles(Server))
@virtual
async def test_custom_node_keeps_its_durable_state_through_restarts_and_replay_however_it_is_defined(node):
    cluster, random, total = Cluster(1, node=node), Random(node.__name__), 0
    for _ in range(12):
        before = cluster.status()
        total += (number := random.randint(1, 9))
        assert await cluster["a"].request(number) == total and cluster.status() != before
        cluster.slow_disk("a", 0.1) if random.random() < 0.5 else cluster.mend_disk("a")
        if random.random() < 0.5:
            cluster.kill("a"), cluster.restart("a")
    assert replay(cluster.timeline).status() == cluster.status()


@pytest.mark.further(main=2)
@pytest.mark.parametrize("node", [one for one in styles(Server) if one.__name__ != "Handlers"])  # it has a lock
def test_explore_reaches_the_expected_states_for_a_node_of_any_class_style(node):
    limits = {"requests": [("a", 1), ("a", 4)], "crashes": 1, "progress": False}
    assert explore(node, 1, settled=lambda nodes: nodes[0].read() == 5, **limits)
    assert len(explore(node, 1, invariants=[lambda nodes: nodes[0].read() != 4], **limits).steps) == 1


class Jobs(StateMachine):
    def __init__(self):
        self.waiting = queue.Queue()

    def apply(self, word, ctx):
        self.waiting.put(word)
        return self.waiting.qsize()


@pytest.mark.further
@virtual
async def test_state_machine_with_a_queue_of_equal_strings_can_be_replayed_and_reopened_from_disk(tmp_path):
    """The strings are one object in the run but separate objects in its replay, so the pickled snapshots differ."""
    options = {"config": ConsensusConfig(snapshot_every=2), "storage": lambda name: SqliteLog(tmp_path / name)}
    async with Cluster(3, machine=Jobs, **options) as cluster:
        cluster.kill("b")
        for _ in range(7):
            await cluster["a"].group.execute("wash")
        cluster.restart("b")
        await cluster.when().converged()
        assert "snapshot" in set(cluster.timeline.messages()["kind"])
        async with replay(save_and_load(cluster, tmp_path), machine=Jobs) as again:
            assert again["b"].node.machine.waiting.qsize() == 7
    async with Cluster(3, machine=Jobs, **options) as cluster:
        assert (await cluster["b"].group.execute("dry")).result == 8


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    "make", [lambda: np.zeros(2, int), lambda: pd.DataFrame([[0, 0]]), lambda: defaultdict(lambda: 0)]
)
@virtual
async def test_timeline_records_arrays_dataframes_and_defaultdicts_of_a_node_with_an_enum_role(make, tmp_path):
    class Shows(Server):
        durable = shows = ("data",)
        role = Ruler.role

        def __init__(self):
            self.data = make()

        def add(self, number):
            self.data[0] += number

        def read(self):
            return int(np.sum(self.data[0]))

    cluster = Cluster(1, node=Shows)
    for total in (21, 42):
        assert await cluster["a"].request(21) == total
        cluster.kill("a"), cluster.restart("a")
    loaded = save_and_load(cluster, tmp_path)
    assert "leader" in set(loaded.roles()["role"]) and "42" in str(loaded.states().iloc[-1]["data"])
    assert replay(loaded, node=Shows)["a"].node.read() == 42


class Ruler(Node):
    role = enum.StrEnum("Role", ["leader"]).leader


@virtual
async def test_runs_saved_by_release_0_3_0_still_replay_with_various_kinds_of_user_defined_classes():
    """Version 0.3.0 omitted slots from snapshots, treated equal sets as unequal, and saved the ``repr`` of a role."""
    folder = Path(__file__).parents[1] / "data" / "styles-0.3.0"
    for machine in (MACHINES[0], SetAsList, Copied):
        again = replay(Timeline.load(folder / f"{machine.__name__}.jsonl.gz"), machine=machine)
        assert {peer.node.machine.read() for peer in again} == {sum(range(13))} and not again.violations
    assert replay(Timeline.load(folder / "Ruler.jsonl.gz"), node=Ruler)["a"].node.role == "leader"


STORED = [machine for machine in MACHINES if machine.__name__ in ("Inherited", "Handlers", "Nested", "Container")]


def on_disk(machine, folder):
    path = folder / f"{machine.__name__}.db"
    config = ConsensusConfig(snapshot_every=2)
    return Cluster(1, machine=machine, seed=0, config=config, storage=lambda _: SqliteLog(path))


@pytest.mark.parametrize("machine", STORED)
@virtual
async def test_sqlite_files_written_by_release_0_4_0_still_open_with_various_kinds_of_state_machine_classes(
    machine, tmp_path, monkeypatch
):
    """The stored machines have added the numbers 1 to 7.

    Their snapshots refer to slots, list items, methods, lambdas, a lock and a sentinel.
    """
    monkeypatch.setitem(sys.modules, "tests.trust.test_class_styles", sys.modules[__name__])  # as stored on the disks
    shutil.copytree(Path(__file__).parents[1] / "data" / "styles-0.4.0", tmp_path, dirs_exist_ok=True)
    async with on_disk(machine, tmp_path) as cluster:
        await cluster["a"].group.execute(8)
        assert (await cluster["a"].group.query(None)).result == sum(range(9))


class Reversed(Container):
    def restore(self, data):
        self[:] = data[::-1]

    def snapshot(self):
        return list(self)


class Forgets(SetAsList):
    def snapshot(self):
        return list(self.seen)[1:]


@dataclass(slots=True)
class Unequal(Machine):
    total: int = 0

    def add(self, number):
        self.total += id(self)


class UnequalClosures(Container):
    def add(self, number):
        address = id(self)
        self.append(lambda: address)


@pytest.mark.further
@pytest.mark.parametrize("machine", [Reversed, Forgets, Unequal, UnequalClosures])
def test_fault_storm_fails_for_a_state_machine_that_is_nondeterministic_or_has_a_faulty_snapshot(machine):
    assert not storm(0, peers=3, machine=machine, commands=lambda random: random.randint(1, 9), shrink=False)


def test_cluster_refuses_classes_with_unusable_methods_or_state_that_cannot_be_stored():
    async def waits(self, command, ctx):
        pass

    def yields(self, command, ctx):
        yield

    def with_generator(self):
        self.total = (n for n in range(3))

    for methods, text in [
        ({"apply": waits}, "apply must not be async"),
        ({"query": waits}, "query must not be async"),
        ({"apply": yields}, "contains a yield"),
        ({"apply": lambda self, command: None}, "write def apply"),
        ({"__init__": with_generator}, "total cannot be kept in a snapshot"),
    ]:
        with pytest.raises(TypeError, match=text):
            Cluster(1, machine=type("Odd", (Machine,), methods))
    with pytest.raises(TypeError, match="total, which is durable, cannot be written"):
        Cluster(1, node=type("Odd", (Server,), {"__init__": with_generator, "durable": "total"}))


class Worklist(Node):
    """Keeps the same dict in two durable attributes."""

    durable = ("jobs", "pending")

    def __init__(self):
        self.jobs, self.pending = {}, []

    def on_client_request(self, request, value):
        if value != "work":
            self.jobs[value] = job = {"done": False}
            self.pending.append(job)
        elif self.pending:
            self.pending.pop(0)["done"] = True


@pytest.mark.further
def test_object_shared_by_two_durable_attributes_is_still_shared_after_a_restart():
    def none_lost(nodes):
        return all(sum(not job["done"] for job in node.jobs.values()) == len(node.pending) for node in nodes)

    requests = [("a", "one"), ("a", "two"), ("a", "work"), ("a", "work")]
    assert explore(Worklist, peers=1, requests=requests, crashes=2, invariants=[none_lost])
    names = count()
    for seed in range(3):
        given = {"requests": lambda random: random.choice(["work", next(names)]), "faults": ["restarts"], "seconds": 10}
        assert storm(seed, node=Worklist, peers=2, invariants=[none_lost], **given)
