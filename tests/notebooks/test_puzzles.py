"""Plays hand-written solutions to the stepper puzzles of lessons 11 and 17, and compares them with the text."""

import re
from copy import deepcopy
from itertools import permutations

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
        "ten": [X, Y, *["ac", "bc", "ca", "cb"] * 2],
        "fourteen": [X, "ab", "ba", Z, "cb", "bc", "ab", "cb", "bc", Y, "ba", "ab", "ba", "ab"],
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


class AskFirstModel:
    """The protocol of section 2 of lesson 17, written from its description. ``links`` holds the messages in flight."""

    def __init__(self):
        self.clients, self.links = {"a": "x", "b": "y"}, dict.fromkeys(permutations("abc", 2), ())
        self.accepted, self.proposed, self.chosen = dict.fromkeys("abc"), {}, {}
        self.has_proposed = set()

    def moves(self):
        requests = [f"a client asks {peer}" for peer in self.clients]
        return requests + [" -> ".join(link) for link, messages in self.links.items() if messages]

    def after(self, move):
        model = deepcopy(self)
        model._take(move)
        return model

    def _take(self, move):
        sender, peer = move[0], move[-1]
        if "client" in move:
            own = self.clients.pop(peer)
            self.proposed[peer] = self.accepted[peer], own  # its own report arrives immediately
            self._send(peer, "abc".replace(peer, ""), "ask")
            return
        (kind, value), *later = self.links[sender, peer]
        self.links[sender, peer] = tuple(later)
        if kind == "ask":
            self._send(peer, sender, "report", self.accepted[peer])
        elif kind == "report" and peer not in self.has_proposed:
            self.has_proposed.add(peer)
            reported, own = self.proposed[peer]
            self.accepted[peer] = self.proposed[peer] = reported or value or own
            self._send(peer, "abc".replace(peer, ""), "accept", self.proposed[peer])
        elif kind == "accept":
            self.accepted[peer] = value
            self._send(peer, sender, "accepted")
        elif kind == "accepted":
            self.chosen[peer] = self.proposed[peer]

    def _send(self, sender, receivers, kind, value=None):
        for receiver in receivers:
            self.links[sender, receiver] += ((kind, value),)


@pytest.mark.slow
def test_lesson_17_first_puzzle_offers_the_right_moves_and_verdict_in_every_position():
    names, seen = definitions(17), set()
    play = Stepping(names["AskFirst"], invariants=[names["agreement"]], requests=names["two_clients"])

    def visit(model):
        seen.add(state_of(model))
        assert {node.id: node.accepted for node in play.nodes} == model.accepted
        assert bool(play.violation) == (len({*model.chosen.values()}) == 2)
        if not play.violation:
            assert sorted(re.sub(r"(:| for ).*", "", choice) for choice in play.choices) == sorted(model.moves())
            for move in model.moves():
                if state_of(following := model.after(move)) not in seen:
                    play.take(move)
                    visit(following)
                    play.undo()

    def state_of(model):
        return repr([sorted(part.items() if isinstance(part, dict) else part) for part in vars(model).values()])

    visit(AskFirstModel())
    assert len(seen) > 1000


@pytest.mark.further
def test_lesson_17_asking_first_keeps_agreement_if_the_second_proposal_begins_after_the_first_is_chosen():
    says(17, "If a value has been chosen, at least one of them has accepted it")
    names = definitions(17)
    play = Stepping(names["AskFirst"], requests=names["two_clients"])
    play.take(*moves([X, *["ac", "ca"] * 2, Y, *["bc", "cb"] * 2]))
    assert [node.chosen for node in play.nodes] == ["x", "x", None]
