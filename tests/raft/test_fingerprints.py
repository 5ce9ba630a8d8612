"""Tests the fingerprints that the "Machines Equal" check uses to compare state machines.

The pairs of equal and of different states are written by hand. In a cluster, restarts and snapshots must not make equal
machines look different.
"""

from __future__ import annotations

import pickle
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import pytest

from groupkit import Cluster, ConsensusConfig, Index, PeerId, SqliteLog, StateMachine
from groupkit.plain import Packed
from groupkit.raft.fingerprints import fingerprint, same
from tests.helpers import virtual

NAN = float("nan")


class Account:
    """An ordinary object, without an == of its own."""

    def __init__(self, owner: str, balance: Any = 0) -> None:
        self.owner, self.balance = owner, balance


class Loose:
    """An object whose ``repr`` does not show its value."""

    def __init__(self, value: int) -> None:
        self.value = value

    def __repr__(self) -> str:
        return "<Loose>"


@dataclass(frozen=True, eq=False)
class Reading:
    value: float


def ring(*values: int) -> list[Any]:
    """Returns a circular linked list of these values."""
    cells: list[list[Any]] = [[value, None] for value in values]
    for place, cell in enumerate(cells):
        cell[1] = cells[place - len(cells) + 1]
    return cells[0]


def filled(kind: Callable[[list[Any]], Any], values: list[Any]) -> tuple[Any, Any]:
    return kind(values), kind(values[::-1])


text = "long text"
shared = Account("x")
EQUAL = {
    "one object twice, or two": ([shared, shared], [Account("x"), Account("x")]),
    "one text twice, or two": ([text, text], [text, "long " + "text"]),
    "a set": filled(set, [0, 8, 16, 24]),
    "a dict": ({"a": 1, "b": [2]}, {"b": [2], "a": 1}),
    "a dict of objects": ({"a": Account("a"), "b": 1}, {"b": 1, "a": Account("a")}),
    "a set of objects": ({Account("a"), Account("b")}, {Account("b"), Account("a")}),
    "NaN": ([NAN, Reading(NAN)], [float("nan"), Reading(float("nan"))]),
    "a circle": (ring(1, 2, 3), pickle.loads(pickle.dumps(ring(1, 2, 3)))),
    "a circle written twice": (ring(1, 2), ring(1, 2, 1, 2)),
    "a very long number": ({"n": 10**5000}, {"n": 10**5000}),
    "numbers and names of groupkit": ([Index(3), PeerId("a")], [3, "a"]),
    "a default dict": (defaultdict(list, a=[1], b=[2]), defaultdict(list, b=[2], a=[1])),
}
DIFFERENT = {
    "a value in an object": (Account("a", 1), Account("a", 2)),
    "a value deep in an object": (Account("a", [{"x": Account("b", 1)}]), Account("a", [{"x": Account("b", 2)}])),
    "what the text does not show": (Loose(1), Loose(2)),
    "-1 and -2": ({"value": -1}, {"value": -2}),
    "-1 and -2 in objects": (Account("a", -1), Account("a", -2)),
    "the order of a list": ([1, 2], [2, 1]),
    "the order of a list of objects": ([Account("a"), Account("b")], [Account("b"), Account("a")]),
    "the order of an ordered dict": (OrderedDict(a=1, b=2), OrderedDict(b=2, a=1)),
    "who holds which value": ({"a": Account("x"), "b": Account("y")}, {"a": Account("y"), "b": Account("x")}),
    "one more": ([Account("a")], [Account("a"), Account("a")]),
    "a circle": (ring(1, 2, 3), ring(1, 3, 2)),
    "a queue": (deque([1, 2]), deque([1, 3])),
    "a very long number": ({"n": 10**5000}, {"n": 10**5000 + 1}),
    "the type": (Account("a"), Loose(1)),
    "no objects": ({}, set()),
}


@pytest.mark.parametrize("name", EQUAL)
def test_equal_states_have_the_same_fingerprint_even_after_pickling(name: str) -> None:
    one, other = EQUAL[name]
    assert fingerprint(one)[0] == fingerprint(other)[0] == fingerprint(pickle.loads(pickle.dumps(one)))[0]


@pytest.mark.parametrize("name", DIFFERENT)
def test_different_states_have_different_fingerprints(name: str) -> None:
    one, other = DIFFERENT[name]
    assert fingerprint(one)[0] != fingerprint(other)[0]


def test_state_that_contains_iterators_and_lambdas_can_be_fingerprinted() -> None:
    first, same, different = ([iter([1]), lambda: 1, value] for value in "xxy")
    assert fingerprint([iter([1]), lambda: 1])[1] > 0
    assert fingerprint(first)[0] == fingerprint(same)[0] != fingerprint(different)[0]
    assert list(first[0]) == [1], "fingerprinting must not consume the iterator"


def test_fingerprinting_a_dense_object_graph_scales_with_its_references() -> None:
    crowd = [Account(str(number)) for number in range(60)]
    for one in crowd:
        one.balance = crowd
    assert fingerprint(crowd)[1] < 20_000


def test_command_that_contains_nan_is_the_same_as_its_pickled_copy() -> None:
    for command in (NAN, (1, NAN), Reading(NAN), Packed([NAN])):
        assert same(command, pickle.loads(pickle.dumps(command)))
    assert not same(Reading(1.0), Reading(2.0)) and not same((1, NAN), (2, NAN))


class Bank(StateMachine):
    """Holds an ordinary object with the first and the last command, which may be one object."""

    def __init__(self) -> None:
        self.account = Account("")

    def apply(self, command: Any, ctx: Any) -> None:
        self.account.owner = self.account.owner or command
        self.account.balance = command


class Diary(Bank):
    """A nondeterministic machine that stores its own ``id()``, which differs between peers."""

    def apply(self, command: Any, ctx: Any) -> None:
        self.account.owner = str(id(self))


async def violations_after_restarts(machine: Any, path: Any, every: int | None, command: Any) -> list[str]:
    """Restarts a peer from its disk between commands, and returns the names of the violated properties."""
    cluster = Cluster(
        3, machine=machine, config=ConsensusConfig(snapshot_every=every), storage=lambda name: SqliteLog(path / name)
    )
    for number in range(24):
        await cluster["a"].group.execute(command(number))
        if number % 6 == 2:
            cluster.kill("c")
        if number % 6 == 4:
            cluster.restart("c")
    await cluster.when().converged()
    return [violation.property for violation in cluster.violations]


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("every", [None, 5])
@virtual
async def test_state_machines_holding_objects_without_eq_still_count_as_equal_after_a_snapshot_or_restart(
    every: int | None, tmp_path: Any
) -> None:
    assert await violations_after_restarts(Bank, tmp_path, every, lambda number: "always the same text") == []


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("every", [None, 5])
@virtual
async def test_nan_in_a_command_causes_no_violation_after_a_snapshot_or_restart(
    every: int | None, tmp_path: Any
) -> None:
    assert (
        await violations_after_restarts(Bank, tmp_path, every, lambda number: (number, Reading(float("nan")), [NAN]))
        == []
    )
    (tmp_path / "more").mkdir()
    assert await violations_after_restarts(Bank, tmp_path / "more", every, lambda number: (number, NAN)) == []


@virtual
async def test_state_machines_holding_objects_that_differ_between_peers_are_reported_as_diverged(tmp_path: Any) -> None:
    assert await violations_after_restarts(Diary, tmp_path, 5, str) == ["Machines Equal"]


class Stamped(StateMachine):
    """A machine that stores an ``Index``, but restores it as a plain ``int``."""

    def __init__(self) -> None:
        self.first = 0

    def apply(self, command: Any, ctx: Any) -> None:
        self.first = self.first or ctx.index

    def restore(self, data: Any) -> None:
        self.first = int(data["first"])


@virtual
async def test_log_index_restored_as_a_plain_int_does_not_count_as_state_machine_divergence() -> None:
    cluster = Cluster(3, machine=Stamped, config=ConsensusConfig(snapshot_every=2))
    await cluster["a"].group.execute_many(["x", "y", "z"])
    cluster.kill("a")
    cluster.restart("a")
    await cluster["a"].group.execute("more")
    await cluster.when().converged()
    assert cluster.violations == []


@pytest.mark.parametrize("wrap", [lambda v: {"k": v}, lambda v: {v: 0}, lambda v: [{"k": {"a": 1.5, "b": v}}]])
@pytest.mark.parametrize(("plain", "derived"), [(1, Index(1)), ("it's", PeerId("it's"))])
def test_state_fingerprint_treats_log_indexes_and_peer_ids_in_a_dict_like_int_and_str(wrap, plain, derived) -> None:
    assert fingerprint(wrap(plain)) == fingerprint(wrap(derived)) != fingerprint(wrap(plain * 2))
