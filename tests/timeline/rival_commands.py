"""Generates pairs of similar commands."""

import random
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Book:
    seat: Any
    who: Any
    pin: int = field(default=1234, repr=False)


def rival_commands(draw: random.Random) -> list[Any]:
    """Returns two commands of the same shape that differ in one field."""
    pool = ["ann", "bob", 1, "1", 70, "x" * 70 + "a", "x" * 70 + "b", "C3", None, (1, 2), "New York"]
    one = draw.choices(pool, k=draw.randint(2, 14))
    other, position = one.copy(), draw.randrange(min(len(one), 4))
    other[position] = draw.choice([value for value in pool if value != one[position]])
    shape: Any = draw.choice([tuple, lambda row: dict(zip("pqrs", row)), lambda row: Book(row[0], tuple(row[1:4]))])
    return [shape(one), shape(other)]
