"""Labels of users' commands drop whole fields, and keep what distinguishes rival commands."""

import enum
import random
from decimal import Decimal
from typing import Any, NamedTuple

import pytest

from groupkit import Counter, KeyValue
from groupkit.plain import BLANK, checked, decode, encode
from groupkit.timeline.command_labels import command_label, result_label
from tests.seeds import seeds
from tests.timeline.rival_commands import Book, rival_commands


class Bid(NamedTuple):
    who: str
    amount: Any


class Colour(enum.Enum):
    RED = 1


@pytest.mark.parametrize(
    ("command", "most", "label"),
    [
        (Book("C3", "Erin"), 12, "Book C3 Erin"),
        (Book("C3", "Erin"), 11, "C3 Erin"),
        (Book(Colour.RED, True), 30, "Book RED who=True"),
        (Book("1", ""), 30, "Book '1' ''"),
        (Book(["A1", "A2"], "two\nlines"), 30, "Book [A1, A2] two lines"),
        (Bid("ann", Decimal("1.50")), 30, "Bid ann 1.50"),
        ((7, Book("C3", "Erin")), 30, "7 Book C3 Erin"),
        (("id-1", Counter.Increment(2)), 30, "id-1 +2"),
        (("pay", "f" * 32, "ann", "bob", 70), 20, "ann bob 70"),
        ({"op": "set", "key": "x", "to": 1}, 30, "op=set key=x to=1"),
        ({"op": "set", "key": "x", "to": 1}, 10, "set x 1"),
        ({"x": 1, "y": 2}, 5, "y=2"),
        ("SET colour red", 10, "colour red"),
        ("incomprehensible", 6, "incom…"),
        (KeyValue.Put("x", 5), 30, "x=5"),
        (BLANK, 30, "no-op"),
        ((), 30, "()"),
        (5, 30, "5"),
    ],
)
def test_label_is_the_same_for_a_command_and_its_copy_from_a_file(command: Any, most: int, label: str) -> None:
    assert command_label(command, most) == command_label(decode(encode(command)), most) == label


def test_field_that_distinguishes_a_rival_is_cut_only_after_the_others_are_dropped() -> None:
    assert command_label(Book("C3", "Wolfeschlegelstein"), 12, [Book("C3", "Erin")]) == "Wolfeschleg…"


def test_label_of_a_mutable_command_in_a_log() -> None:
    assert command_label(checked(["push", 3])) == "push 3"


@pytest.mark.parametrize("method", ["__str__", "__repr__"])
def test_handwritten_text_wins_if_it_fits_and_does_not_raise(method: str) -> None:
    seat = type("Seat", (Book,), {method: lambda self: self.seat + " goes to Erin"})
    assert command_label(seat("C3", "Erin"), 15) == "C3 goes to Erin"
    assert command_label(seat("C3", "Erin"), 14) == "Seat C3 Erin"
    assert command_label(seat(3, "Erin")) == "Seat 3 Erin"


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(2))
def test_rivals_get_different_labels_that_fit(seed: int) -> None:
    draw = random.Random(seed)
    for _ in range(100):
        rivals, most = rival_commands(draw), draw.randint(6, 30)
        one, other = (command_label(command, most, rivals) for command in rivals)
        assert one != other and max(len(one), len(other)) <= most, rivals


def test_result_label_omits_none_and_shortens_long_results() -> None:
    results = [None, False, "ok", Bid("ann", 5), ("granted", "db"), "taken by Carol"]
    labels = ["", "False", "'ok'", "Bid ann 5", "(granted, db)", "'taken by Ca…"]
    assert [result_label(result, 13) for result in results] == labels
    assert result_label(("granted", 3)) == "('granted', 3)"
