"""A frozen dataclass that computes its fields is written as Python only if that gives the same value."""

import random
import warnings
from dataclasses import InitVar, dataclass, field
from itertools import count

import pytest

from groupkit import Cluster, Node, RepeatabilityWarning
from groupkit.codegen.source_writer import SourceWriter


@dataclass(frozen=True)
class Numbered:
    id: int = field(init=False, default_factory=count().__next__)


@dataclass(frozen=True)
class Cents:
    amount: int

    def __post_init__(self):
        object.__setattr__(self, "amount", self.amount * 100)


@dataclass(frozen=True)
class Doubled:
    half: InitVar[int]
    whole: int = field(init=False)

    def __post_init__(self, half):
        object.__setattr__(self, "whole", 2 * half)


@dataclass(frozen=True)
class Checked:
    amount: int

    def __post_init__(self):
        assert self.amount > 0


@pytest.mark.parametrize("value", [Numbered(), Cents(3), Doubled(3), Checked(3)], ids=repr)
def test_the_source_gives_the_value_or_the_writer_names_it(value):
    writer = SourceWriter()
    source = writer.write(value)
    assert eval(source) == value if isinstance(value, Checked) else writer.unwritten == [value]


def test_a_warning_about_a_class_can_be_an_error_after_it_was_ignored():
    class Draws(Node):
        def draw(self):
            return random.random()

    with warnings.catch_warnings(action="ignore"):
        Cluster(2, node=Draws)
    with pytest.raises(RepeatabilityWarning):
        Cluster(2, node=Draws)
