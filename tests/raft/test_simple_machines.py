"""Tests the fast path that compares state machines whose attributes are simple values.

It must give the same verdict, cost and description as the full comparison. ``ROWS`` lists the equivalent values by
hand.
"""

import math
from functools import cached_property
from itertools import product
from random import Random

import pytest

from groupkit import Index, StateMachine
from groupkit.raft import machine_equality
from groupkit.raft.machine import ApplyError, Replica
from groupkit.raft.machine_equality import differences, fingerprint_of, keep_snapshot


class EqualToAll(int):
    __hash__ = int.__hash__

    def __eq__(self, other):
        return True


# Two values count as equal exactly if they are in the same row.
ROWS = [
    [0], [0.0], [-0.0], [False], [1, Index(1)], [1.0], [True], [2, EqualToAll(2)], [math.nan, float("nan")], [None],
    ["None"], ["1"], [b"1"], ["x" * 300], [(1,), [1]], [(True,)], [10**5000],
]  # fmt: skip
VALUES = [value for row in ROWS for value in row]


class Plain(StateMachine):
    def apply(self, command, ctx):
        pass


class Slotted(Plain):
    __slots__ = ("x",)


class Cached(Plain):
    @cached_property
    def y(self):
        return 0


class Container(Plain, dict):
    def __setattr__(self, name, value):
        self[name] = value


class Custom(Plain):
    x = 0

    def snapshot(self):
        return {"only": self.x}

    def restore(self, data):
        self.x = data["only"]


KINDS = [Plain, Slotted, Cached, Container, Custom]


def replica_of(kind, state):
    replica = Replica(kind())
    for name, value in state.items():
        setattr(replica.machine, name, value)
    return replica


def compared(first, second):
    """Returns the cost and the difference (None if equal). The first machine is modified after its fingerprint."""
    expected = fingerprint_of(first)
    keep_snapshot(expected, first)
    first.machine.x = "later"
    if fingerprint_of(second, like=expected) is expected:
        return expected.size, None
    return expected.size, differences(second, expected)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("kind", KINDS)
def test_state_machines_compare_equal_exactly_if_their_attribute_values_are_equivalent(kind):
    for row, other_row in product(ROWS, repeat=2):
        for value, other in product(row, other_row):
            _, found = compared(replica_of(kind, {"x": value}), replica_of(kind, {"x": other}))
            assert (found is None) == (row is other_row)


def generated_outcome(seed):
    random = Random(seed)
    values = random.choice([VALUES, [0, 1, "1", None], [1, 1.0, True]])
    state = {name: random.choice(values) for name in random.sample("xyz", random.randint(0, 3))}
    other = dict(reversed(state.items()))
    if random.random() < 0.7:
        other[random.choice("xyz")] = random.choice(values)

    kind = random.choice([Plain, Plain, *KINDS])
    other_kind = random.choice([kind, kind, random.choice(KINDS)])
    return compared(replica_of(kind, state), replica_of(other_kind, other))


def test_fast_comparison_of_simple_state_machines_gives_the_same_result_as_the_full_comparison(monkeypatch):
    outcomes = [generated_outcome(seed) for seed in range(500)]
    assert 100 < sum(found is None for _, found in outcomes) < 400

    monkeypatch.setattr(machine_equality, "_simple_state", lambda machine: None)
    assert outcomes == [generated_outcome(seed) for seed in range(500)]


def test_equal_simple_state_machines_are_compared_without_a_second_fingerprint_or_a_snapshot(monkeypatch):
    first, second = (replica_of(Plain, {"x": 1, "y": "a", "z": None}) for _ in range(2))
    expected = fingerprint_of(first)
    monkeypatch.delattr(machine_equality, "fingerprint")
    monkeypatch.delattr(Replica, "snapshot")

    keep_snapshot(expected, first)
    assert fingerprint_of(second, like=expected) is expected


def test_state_machines_differ_if_their_attribute_keys_are_equal_but_of_different_types():
    first, second = replica_of(Plain, {}), replica_of(Plain, {})
    vars(first.machine)[1] = vars(second.machine)[True] = 0
    assert not machine_equality.machines_equal(first, second)


def test_fingerprinting_a_state_machine_fails_if_an_attribute_shadows_its_snapshot_method():
    with pytest.raises(ApplyError):
        fingerprint_of(replica_of(Plain, {"snapshot": None}))
