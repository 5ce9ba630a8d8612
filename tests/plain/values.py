"""Generates nested values of common types, and describes them without using groupkit."""

import collections
import dataclasses
import datetime
import enum
import uuid
from decimal import Decimal
from fractions import Fraction
from random import Random
from typing import Any, NamedTuple

import numpy as np


class Colour(enum.Enum):
    RED = 1
    GREEN = "green"


class Access(enum.Flag):
    READ = 1
    WRITE = 2


class Pair(NamedTuple):
    left: Any
    right: Any


@dataclasses.dataclass(frozen=True)
class Job:
    name: Any
    uncompared: Any = dataclasses.field(default=None, compare=False)
    hidden: Any = dataclasses.field(default=None, repr=False)


@dataclasses.dataclass(frozen=True, repr=False)
class Urgent(Job):
    """It inherits its ``repr``."""


WORDS = ["ann", "bob", "it's", "datetime.date(", "é\n"]
LEAVES = [
    *WORDS, None, True, 0, 1, -1.5, float("inf"), 2**70, b"\x00", 1j, range(3), Decimal("1.50"), Fraction(1, 3),
    uuid.UUID(int=7), Colour.RED, Colour.GREEN, Access.READ | Access.WRITE, Access(0), np.int64(3), np.float32(0.1),
    np.float64("inf"), datetime.date(2026, 1, 2), datetime.timedelta(minutes=1), datetime.time(1, 2),
    datetime.datetime(2026, 1, 2, 3), datetime.datetime(2026, 1, 2, tzinfo=datetime.UTC),
    datetime.datetime(2026, 1, 2, tzinfo=datetime.timezone(datetime.timedelta(hours=2), "east")),
]  # fmt: skip
# Each function returns two different values that are easily confused.
TWINS = [
    lambda part: (Job(part, uncompared=1), Job(part, uncompared=2)),
    lambda part: (Job(part, hidden=1), Job(part, hidden=2)),
    lambda part: (Job(part, uncompared=()), Job(part, uncompared=[part])),
    lambda part: ({"x": part, "y": 1}, {"y": 1, "x": part}),
    lambda part: ((part, 1), (part, True)),
    lambda part: ((part, 1), (part, 1.0)),
    lambda part: ((part, 0.0), (part, -0.0)),
    lambda part: ((part, Decimal("1.0")), (part, Decimal("1.00"))),
    lambda part: ((part, 1), Pair(part, 1)),
    lambda part: ([part, frozenset("ab")], [part, set("ab")]),
]
WRAPPERS = [
    lambda part: [0, part],
    lambda part: (part,),
    lambda part: {"key": part},
    lambda part: Pair(part, frozenset(WORDS)),
    lambda part: Job(part),
    lambda part: Urgent(part, set(WORDS)),
    lambda part: collections.OrderedDict(key=part, words=set(WORDS)),
    lambda part: collections.defaultdict(list, key=part),
    lambda part: [collections.Counter("aab"), bytearray(b"x"), part],
]


def value(random: Random) -> Any:
    made = random.choice(LEAVES)
    for wrap in random.choices(WRAPPERS, k=random.randrange(4)):
        made = wrap(made)
    return made


def twins(random: Random) -> tuple[Any, Any]:
    pair = random.choice(TWINS)(value(random))
    for wrap in random.choices(WRAPPERS, k=random.randrange(3)):
        pair = tuple(map(wrap, pair))
    return pair[:: random.choice([1, -1])]


def described(value: Any) -> Any:
    """Returns nested lists that are equal only for values with the same types and the same parts."""
    kind = type(value).__name__
    if dataclasses.is_dataclass(value):
        return [kind, *[described(getattr(value, field.name)) for field in dataclasses.fields(value)]]
    if isinstance(value, dict):
        return [kind, *[[described(key), described(part)] for key, part in value.items()]]
    if isinstance(value, set | frozenset):
        return [kind, *sorted(map(described, value))]
    return [kind, *map(described, value)] if isinstance(value, list | tuple) else [kind, repr(value)]
