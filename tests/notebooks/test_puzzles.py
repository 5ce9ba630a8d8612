"""Plays hand-written solutions to the stepper puzzles of lessons 11 and 17, and compares them with the text."""

import pytest

from groupkit import Stepping
from tests.notebooks.definitions import definitions
from tests.notebooks.student import cells, says
from tests.widgets.stepper.stepper_pages import page_of, solved

A, C = "the election timeout runs out at a", "the election timeout runs out at c"
X, Y, Z = (f"a client asks {peer}" for peer in "abc")
SOLUTIONS = {
    "11_write_raft": {
        "six": [A, C, "ab", "cb", "ba", "bc"],
        "seven": [A, C, "ab", "b crashes", "cb", "ba", "bc"],
        "twelve": [A, "ab", "ba", X, "ab", "ba", "ab", "ba", "ac", C, "cb", "bc"],
    },
    "17_paxos": {
        "fourteen": [X, "ab", "ba", Z, "cb", "bc", "ab", "cb", "bc", Y, "ba", "ab", "ba", "ab"],
        "ten": [X, Y, *["ac", "bc", "ca", "cb"] * 2],
    },
}


def moves(steps):
    return [" -> ".join(step) if len(step) == 2 else step for step in steps]


def puzzles(lesson):
    """Yields the text and the stepper of each puzzle in a lesson, running only those cells and the definitions."""
    number = int(lesson[:2])
    names, text = definitions(number), ""
    for cell in cells(number):
        source = cell.source
        if cell.cell_type == "markdown":
            text = source
        elif "Stepper(" in source:
            exec(source.replace("Stepper(", "play = Stepper("), names)
            yield text, names["play"]


@pytest.mark.slow
@pytest.mark.parametrize("lesson", SOLUTIONS)
def test_lesson_puzzles_are_solved_in_the_stated_minimum_number_of_moves(lesson):
    for (text, play), (number, steps) in zip(puzzles(lesson), SOLUTIONS[lesson].items(), strict=True):
        assert f"in {number} moves" in text
        play.take(*moves(steps))
        assert play.violation
        assert solved(page_of(play)) == f"Solved in {len(steps)} moves. The fewest possible: {len(steps)}."


def test_lesson_17_one_paxos_round_chooses_a_value_without_the_third_peer():
    says(17, 'but `"x"` is chosen', "`a` and `b` are a majority")
    names = definitions(17)
    exec(next(cell.source for cell in cells(17) if "one_round" in cell.source), names)
    a, _, c = names["one_round"].nodes
    assert (a.chosen, {*a.promises}, a.votes, c.promised) == ("x", {"a", "b"}, {"a", "b"}, 0)


@pytest.mark.parametrize("proposer, chosen", [("Lowest", "x"), ("Paxos", "z")])
@pytest.mark.further
def test_lesson_17_puzzle_moves_keep_agreement_only_if_the_value_of_the_highest_ballot_is_adopted(proposer, chosen):
    says(17, 'Only `a` accepts `"x"`', '`b` adopts `"x"`', "is it safe to adopt the value with the highest")
    names, steps = definitions(17), moves(SOLUTIONS["17_paxos"]["fourteen"])
    play = Stepping(names[proposer], requests=names["clients"])
    play.take(*steps[:9])
    assert [play.nodes[peer].accepted for peer in "abc"] == [(1, "x"), (3, "z"), (3, "z")]
    play.take(*steps[9:])
    assert (play.nodes["c"].chosen, play.nodes["b"].chosen) == ("z", chosen)
