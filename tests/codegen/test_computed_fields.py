"""Tests how ``SourceWriter`` writes frozen dataclasses that compute their fields, and a repeated class warning.

The generated source must evaluate to the original value. Otherwise, the writer must report the value as unwritten.
"""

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
def test_dataclass_is_written_as_source_only_if_evaluating_the_source_gives_the_same_value(value):
    writer = SourceWriter()
    source = writer.write(value)
    assert eval(source) == value if isinstance(value, Checked) else writer.unwritten == [value]


def test_warning_about_a_node_class_that_uses_global_random_is_repeated_after_being_ignored_once():
    class Draws(Node):
        def draw(self):
            return random.random()

    with warnings.catch_warnings(action="ignore"):
        Cluster(2, node=Draws)
    with pytest.raises(RepeatabilityWarning):
        Cluster(2, node=Draws)
