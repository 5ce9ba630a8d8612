"""Tests that values are preserved exactly by durable storage, timers, statuses, digests and generated code.

The values come from ``values.py``. They include pairs that are easily confused, such as ``1`` and ``True``. Results are
compared with ``described``, which does not use groupkit.
"""

import collections
import copy
import itertools
import os
import subprocess
import sys
import types
from dataclasses import InitVar, dataclass
from pathlib import Path
from random import Random

import numpy as np
import pytest

from groupkit import Cluster, Node, NodeFailed, PeerId, Register, check, run
from groupkit.check.models import RegisterSwap
from groupkit.codegen.source_writer import written
from groupkit.experiments.storm.script import Code
from groupkit.nodes.durable import Durable
from groupkit.plain import stable_repr
from groupkit.plain.equality import certainly_same, same_value
from tests.plain import values
from tests.plain.values import Job, Pair, described

ROOT = Path(__file__).parents[2]


class Keeper(Node):
    durable = ("value", "log", "table")

    def __init__(self):
        self.value, self.log, self.table, self.fired = None, [], {}, []

    def on_client_request(self, request, call):
        getattr(self, call[0])(*call[1:])
        self.answer(request, None)

    def keep(self, value):
        self.value, self.table["key"] = copy.deepcopy(value), copy.deepcopy(value)
        self.log[:1] = [value]

    def crash(self):
        self.value = self.table["key"] = self.log[0] = "half done"
        raise ZeroDivisionError

    def start(self, value):
        self.after(1, self.fire, value)

    def stop(self, value):
        self.cancel(self.fire, value)

    def fire(self, value):
        self.fired.append(value)


@pytest.mark.further
@pytest.mark.parametrize("disk", ["sound", "slow", "handler raises"])
def test_acknowledged_change_to_a_durable_attribute_survives_a_restart(disk):
    async def main():
        for seed in range(80):
            before, after = values.twins(Random(seed))
            async with Cluster(1, node=Keeper) as cluster:
                if disk == "slow":
                    cluster.slow_disk("a", 0.1)
                await cluster["a"].request(("keep", before))
                began = cluster.clock.now
                await cluster["a"].request(("keep", after))
                assert disk != "slow" or cluster.clock.now - began > 0.09, (before, after)
                if disk == "handler raises":
                    with pytest.raises(NodeFailed, match="ZeroDivisionError"):
                        await cluster["a"].request(("crash",))
                else:
                    cluster.kill("a")
                cluster.restart("a")
                node = cluster["a"].node
                assert described([node.value, node.log, node.table]) == described([after, [after], {"key": after}])

    run(main)


def mutate(random, log):
    """Changes one container in ``log`` in place, usually in a way that ``==`` does not detect."""
    containers = [log]
    for part in containers:
        inside = part.values() if isinstance(part, dict) else part
        containers += [one for one in inside if isinstance(one, dict | list | tuple)]
    place = random.choice([one for one in containers if one and type(one) is not tuple])
    key = random.choice(list(place) if isinstance(place, dict) else range(len(place)))
    old, how = place[key], random.randrange(4)
    if how == 0 and isinstance(place, dict):  # Move the item to the end, with the same, an equal or a new key.
        place[random.choice([key, key, PeerId(key), key + "'"])] = place.pop(key)
    elif how == 1 and isinstance(old, dict):
        place[key] = collections.OrderedDict(old) if random.random() < 0.1 else dict(reversed(old.items()))
    elif type(old) in (set, bytearray):
        old.clear()
    else:
        place[key] = {"1": True, "True": 1.0, "0.0": -0.0, "'a'": PeerId("a")}.get(repr(old), copy.deepcopy(old))


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("seed", range(40))
def test_saving_durable_node_state_stores_every_change_to_a_long_list_and_keeps_earlier_copies_intact(seed):
    random, node, disk = Random(seed), types.SimpleNamespace(log=[]), {}
    durable = Durable(node, ("log",))
    leaves = [1, 1, 1, 0.0, "a", {}, [1, 1], {"x": 1, "y": 1}, ([1], 1), {1}]
    leaves += [bytearray(b"x"), collections.OrderedDict(x=1)] if seed % 4 == 0 else []
    for _ in range(40):
        before, expected = dict(disk), described(disk)
        if not node.log or random.random() < 0.6:
            node.log.append({key: copy.deepcopy(random.choice(leaves)) for key in "pq"[: random.randint(1, 2)]})
        else:
            mutate(random, node.log)
        assert described(disk) == expected
        durable.save(node, disk)
        assert described(disk["log"]) == described(node.log) and described(before) == expected


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(8))
def test_saving_durable_node_state_stores_every_change_to_a_long_dict_and_keeps_earlier_copies_intact(seed):
    random, node, disk = Random(seed), types.SimpleNamespace(slots=dict.fromkeys(map(str, range(30)), (1, "a"))), {}
    durable = Durable(node, ("slots",))
    leaves = [1, True, 0.0, (1, "a"), (True, "a")]
    leaves += [{}, [1, 1], {"x": 1, "y": 1}, ([1], 1), {1}] if seed % 2 else []
    leaves += [bytearray(b"x"), collections.OrderedDict(x=1)] if seed % 4 == 1 else []
    for _ in range(40):
        before, expected = dict(disk), described(disk)
        key, way = str(random.randrange(50)), random.random()
        if way < 0.5:
            node.slots[key] = copy.deepcopy(random.choice(leaves))
        elif way < 0.6 and key in node.slots:
            del node.slots[key]
        else:
            mutate(random, node.slots)
        assert described(disk) == expected
        durable.save(node, disk)
        assert described(disk["slots"]) == described(node.slots) and described(before) == expected


def test_saving_durable_node_state_copies_few_values_after_a_small_change_to_a_long_dict():
    node, disk = types.SimpleNamespace(slots={slot: [slot] for slot in range(1000)}), {}
    durable = Durable(node, ("slots",))
    durable.save(node, disk)
    before = disk["slots"]
    node.slots[500].append(1)
    node.slots[1000] = []
    durable.save(node, disk)
    assert disk["slots"] == node.slots
    assert sum(disk["slots"][slot] is not value for slot, value in before.items()) < 50


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", range(5))
def test_same_value_is_true_exactly_if_all_nested_parts_match_in_type_and_value(seed):
    random = Random(seed)

    def small(depth):
        kind = random.choice([int, int, list, tuple, dict, dict][: 6 if depth else 1])
        if kind is int:
            return random.choice([1, 1, 1, True, 2])
        keys = random.sample("abc", random.randint(1, 2))
        return {key: small(depth - 1) for key in keys} if kind is dict else kind(small(depth - 1) for _ in keys)

    made = [(value, described(value)) for value in (small(random.randint(1, 2)) for _ in range(60))]
    for (one, its), (other, others) in itertools.product(made, repeat=2):
        assert same_value(one, other) is certainly_same(one, other) is (its == others), (one, other)


@pytest.mark.further
def test_timer_is_replaced_or_cancelled_only_by_a_call_with_exactly_the_same_arguments():
    async def main():
        for seed in range(80):
            one, other = values.twins(Random(seed))
            async with Cluster(1, node=Keeper) as cluster:
                for call in [("start", one), ("start", other), ("start", other), ("stop", one), ("start", one)]:
                    await cluster["a"].request(call)
                await cluster.clock.advance(2)
                assert sorted(map(str, map(described, cluster["a"].node.fired))) == sorted(
                    map(str, map(described, [one, other]))
                )

    run(main)


@pytest.mark.further
@pytest.mark.parametrize("padding", [0, 40])  # a long list is compared before it is copied
def test_cluster_statuses_are_unequal_exactly_if_a_value_in_a_node_has_changed(padding):
    async def main():
        async with Cluster(1, node=Keeper) as cluster:
            for seed in range(80):
                one, other = values.twins(Random(seed))
                statuses = []
                for value in (one, other, other):
                    await cluster["a"].request(("keep", [value, *range(padding)]))
                    statuses.append(cluster.status())
                assert statuses[0] != statuses[1] == statuses[2]
                assert described(statuses[1]["a"].value[0]) == described(other)

    run(main)


def test_cancelling_a_timer_matches_arguments_that_are_peer_ids_numpy_ints_or_mutated_objects():
    class Task:
        def __init__(self, steps):
            self.steps = steps

        def __repr__(self):
            return "Task"

    class Works(Keeper):
        def on_start(self):
            first, second = Task(1), Task(2)
            for value in (first, second, "a", 3):
                self.start(value)
            first.steps += 5
            for value in (first, PeerId("a"), np.int64(3)):
                self.stop(value)

        def fire(self, value):
            self.fired.append(value.steps)

    async def main():
        async with Cluster(1, node=Works) as cluster:
            await cluster.clock.advance(2)
            return cluster["a"].node.fired

    assert run(main) == [2]


def test_register_compare_and_set_succeeds_exactly_when_the_register_model_expects_it():
    pairs = [([1, 2], (1, 2)), ({1}, frozenset({1})), (float("nan"), float("nan"))]
    pairs += [values.twins(Random(seed)) for seed in range(200)]
    for held, expected in [*pairs, *[(held, copy.deepcopy(held)) for held, _ in pairs]]:
        register = Register()
        register.value = held
        swapped = register.apply(Register.CompareAndSet(expected, "new"), None)
        assert check.RegisterModel().step(held, RegisterSwap(("cas", expected, "new")), swapped)[0], (held, expected)


def run_python(*arguments, hash_seed="0", cwd=ROOT):
    environment = os.environ | {"PYTHONHASHSEED": hash_seed, "PYTHONPATH": str(ROOT), "PYTHONUTF8": "1"}
    done = subprocess.run([sys.executable, *arguments], env=environment, cwd=cwd, capture_output=True, encoding="utf-8")
    assert done.returncode == 0, done.stderr
    return done.stdout


DIGEST = """
from random import Random
from groupkit import Cluster, run
from tests.plain.values import value

async def main():
    async with Cluster(3, seed=1) as cluster:
        await cluster["a"].group.execute_many([value(Random(seed)) for seed in range(300)])
        print(cluster.timeline.digest())

run(main)
"""


@pytest.mark.slow
def test_timeline_digest_does_not_depend_on_pythonhashseed():
    assert run_python("-c", DIGEST, hash_seed="1") == run_python("-c", DIGEST, hash_seed="2")


def test_stable_repr_equals_repr_for_values_whose_repr_is_already_deterministic():
    """Stored runs contain these texts, so they must not change."""
    for value in [
        Pair(PeerId("a"), {10, 2, 8}),
        Pair({"only"}, np.int64(3)),
        collections.OrderedDict(a={(2, 1), (10,)}),
    ]:
        assert stable_repr(value) == repr(value)


def round_trip_through_cell(value):
    names = {}
    exec(Code(["Cluster"], [value], [f"made = {written(value)}"]).cell, names)
    return names["made"]


@pytest.mark.slow
def test_generated_cell_recreates_values_of_many_types_exactly():
    more = [
        collections.deque([1], 3),
        Path("a"),
        complex("inf"),
        np.str_("a"),
        np.True_,
        np.eye(2, dtype="int8"),
    ]
    for value in [*values.LEAVES, *more, *[values.twins(Random(seed)) for seed in range(200)]]:
        assert described(round_trip_through_cell(value)) == described(value)


def test_cell_lists_values_it_cannot_recreate():
    @dataclass(frozen=True)
    class Salted:
        salt: InitVar[int]

    made_here = collections.namedtuple("MadeHere", "x")
    endless = [1]
    endless.append(endless)
    for value, text in [
        (made_here(1), "# define here: MadeHere"),
        (
            Job(Salted(1)),
            "cannot be written as Python: test_cell_lists_values_it_cannot_recreate.<locals>.Salted()",
        ),
        (endless, "cannot be written as Python: [1, [...]]"),
    ]:
        assert text in Code(["Cluster"], [value], [written(value)]).cell


STORM = """
{imports}
from groupkit import KeyValue, storm
from tests.plain.values import twins

class Store(KeyValue):
    pass

def few(nodes):
    assert {now}.year > 2000
    return all(len(node.machine.items) < 3 for node in nodes)

def commands(random):
    return KeyValue.Put(random.random(), (twins(random), {now}.date().replace(2026, 1, 1)))

print(storm(1, machine=Store, commands=commands, invariants=[few], faults=["crash"], shrink=False).script)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("imports", "now"),
    [("from datetime import datetime", "datetime(2026, 1, 1)"), ("import datetime", "datetime.datetime(2026, 1, 1)")],
)
def test_script_of_a_failed_storm_reproduces_the_violation_with_either_style_of_import(tmp_path, imports, now):
    (tmp_path / "own.py").write_text(STORM.format(imports=imports, now=now), encoding="utf-8")
    (tmp_path / "printed.py").write_text(run_python("own.py", cwd=tmp_path), encoding="utf-8")
    assert run_python("printed.py", cwd=tmp_path).startswith("[<few violated at ")
