"""Tests the views that a ``Stepper`` sends to its page, and its static image.

The expected values come from a ``Stepping`` with the same arguments, from a brute-force search for the shortest
solution, and from short sequences of steps that are written by hand.
"""

import re
from itertools import pairwise
from random import Random
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from groupkit import Node, Situation, Stepping, explore, textbook
from groupkit.experiments.explore.manual import stepping
from groupkit_widgets import Stepper
from tests.experiments.explore.small_protocols import A_LEADS, BLOCKS, BROKEN, SHORT, TWICE
from tests.widgets.stepper.stepper_pages import outlook, page_of, solved


def titles(view):
    return "\n".join(one.text for one in ElementTree.fromstring(f"<svg>{view['diagram']['svg']}</svg>").iter("title"))


@pytest.mark.further
@pytest.mark.parametrize("given", BROKEN)
def test_stepper_shows_a_button_for_each_choice_and_a_row_and_an_arrow_for_each_message(given):
    stepper, random = Stepper(**{"losses": 1, "duplicates": 1, "crashes": 1, **given}), Random(1)
    ask = page_of(stepper)
    view = ask("open")
    while stepper.choices and view["place"] < 15:
        faults = [fault for one in view["events"] + view["peers"] for fault in one["faults"]]
        assert sorted(one["step"] for one in faults + view["events"] if not one.get("waits")) == sorted(stepper.choices)
        rows = [one["step"].partition(":")[0] for one in view["events"] if " -> " in one["step"]]
        arrows = re.findall(r"^(\w+ -> \w+):.*? \(on its way\)$", titles(view), re.MULTILINE)
        assert sorted(rows) == sorted(arrows)
        assert view["effects"] or not view["place"]
        view = ask("take", step=random.choice(stepper.choices))
    assert stepper.steps[-1] in ask("save")["data"]["text/plain"]


def test_first_stepper_hint_shows_the_distance_and_the_second_marks_the_next_step():
    ask = page_of(Stepper(**TWICE))
    first, second = ask("hint"), ask("hint")
    assert "6 steps away" in first["hint"] and "marked" not in first
    view = ask("take", step=second["marked"])
    assert {"name": "vote", "value": "a", "before": "–"} in view["peers"][0]["values"]
    assert "marked" not in ask("hint")


def test_stepper_shows_whether_its_goal_is_reachable_and_reports_the_violation():
    stepper = Stepper(**BLOCKS)
    ask = page_of(stepper)
    stepper.take("a client", "a -> b")
    assert ask("take", step="a -> b: prepare()")["checks"][0]["text"] == "nobody_blocked can still be reached"
    assert "b waits" in ask("take", step="a crashes and stays down")["violation"]


def test_stepper_answers_an_invalid_request_with_an_error_and_keeps_its_steps():
    stepper = Stepper(**BLOCKS)
    ask = page_of(stepper)
    stepper.take("a client", "a -> b")
    ask("take", step="a -> b: prepare()")
    assert ask("go", steps="x")["k"] == "error" and len(stepper.steps) == 2


def test_stepper_rejects_a_negative_number_of_losses():
    with pytest.raises(ValueError, match="losses"):
        Stepper(losses=-1)


@pytest.mark.slow
def test_stepper_reports_the_step_since_which_no_violation_can_be_reached(monkeypatch):
    monkeypatch.setattr(stepping, "GLANCE", 60)
    stepper = Stepper(rules=SHORT.without("log_up_to_date"), timers=2, requests={"a": "x"})
    ask = page_of(stepper)
    assert "'x' is lost" in ask("take", step=stepper.choices[0])["effects"][0]["text"]
    stepper.take(*A_LEADS)
    assert outlook(ask) == ("Since step 1, no violation can be reached.", 0)
    stepper.undo(4)
    stepper.take(*A_LEADS)
    assert outlook(ask) == ("", None)


@pytest.mark.further
def test_stepper_does_not_call_a_violation_unreachable_if_its_search_reached_the_state_limit(monkeypatch):
    monkeypatch.setattr(stepping, "GLANCE_SLICE", 60)
    stepper = Stepper(rules=SHORT, timers=2, most_states=5)
    stepper.take(*A_LEADS)
    assert outlook(page_of(stepper)) == ("", None)


@pytest.mark.further
@pytest.mark.parametrize("given", BROKEN)
def test_incremental_dead_end_search_interrupted_by_clicks_agrees_with_hint(given, monkeypatch):
    monkeypatch.setattr(stepping, "GLANCE", 60)
    monkeypatch.setattr(stepping, "GLANCE_SLICE", 0.0005)
    stepper, plain, random = Stepper(**given), Stepping(**given), Random(2)
    ask = page_of(stepper)
    while stepper.choices and len(stepper.steps) < 3 and not stepper.violation:
        ask("look")
        plain.take(step := random.choice(stepper.choices))
        ask("take", step=step)
    assert bool(outlook(ask)[0]) == (plain.hint().steps is None)


def fewest_moves(play):
    """Returns the fewest steps that reach a violation, by trying all sequences in order of length."""

    def wins(depth):
        for step in play.choices if depth else ():
            play.take(step)
            has_won = bool(play.violation) or wins(depth - 1)
            play.undo()
            if has_won:
                return True
        return False

    return next(depth for depth in range(1, 10) if wins(depth))


@pytest.mark.slow
@pytest.mark.parametrize("given", [BLOCKS, BROKEN[3]])
def test_solved_puzzle_shows_the_number_of_moves_and_the_fewest_possible(given, monkeypatch):
    monkeypatch.setattr(stepping, "GLANCE_SLICE", 0.002)
    fewest, random, lengths = fewest_moves(Stepping(**given)), Random(1), set()
    for detours in range(5):
        stepper = Stepper(**given)
        ask = page_of(stepper)
        while not stepper.violation:
            assert ask("open")["solved"] == ""
            if len(stepper.steps) < detours:
                stepper.take(random.choice(stepper.choices))
                if stepper.hint().steps is not None:
                    continue
                stepper.undo()
            stepper.take(stepper.hint().steps[0])
        lengths.add(len(stepper.steps))
        assert solved(ask) == f"Solved in {len(stepper.steps)} moves. The fewest possible: {fewest}."
        stepper.undo()
        assert solved(ask) == ""
    assert min(lengths) == fewest < max(lengths)


@pytest.mark.further
def test_solved_stepper_puzzle_ignores_later_moves_and_omits_the_fewest_moves_if_the_search_gave_up():
    stepper = Stepper(**TWICE, most_states=5)
    stepper.take(*Stepping(**TWICE).hint().steps)
    stepper.take(stepper.choices[0])
    assert solved(page_of(stepper)) == "Solved in 6 moves."


@pytest.mark.further
def test_stepper_does_not_report_a_loaded_counterexample_or_an_exception_as_a_solved_puzzle():
    given, failing = Stepper(explore(**TWICE, progress=False)), Stepper(**BROKEN[6])
    given.redo(99)
    failing.take(*failing.hint().steps)
    for stepper in (given, failing):
        assert stepper.violation and solved(page_of(stepper)) == ""


@pytest.mark.further
def test_stepper_search_for_a_reachable_violation_checks_few_states_per_request_and_terminates(monkeypatch):
    checked = []

    def counting(nodes):
        checked.append(True)
        return True

    monkeypatch.setattr(stepping, "time", SimpleNamespace(process_time=lambda: len(checked) / 200))
    stepper = Stepper(textbook.Raft, timers=3, requests={"a": "x"}, invariants=[counting])
    ask = page_of(stepper)
    stepper.take(stepper.choices[1])
    counts = [len(checked)]
    while ask("look", page="mine")["more"]:
        counts.append(len(checked))
    assert len(counts) > 5 and max(after - before for before, after in pairwise(counts)) < 50
    assert 200 < len(checked) < 300


@pytest.mark.parametrize("given", [{"rules": SHORT}, {"node": textbook.Raft}])
def test_stepper_shows_a_crown_on_the_leader_and_a_cell_for_its_log_entry(given):
    stepper = Stepper(**given, timers=1, requests={"a": "x"})
    stepper.take(stepper.choices[1], "a -> b", "b -> a", "a client")
    peers = page_of(stepper)("open")["peers"]
    assert ["gk-crown" in peer["token"] for peer in peers] == [True, False, False]
    assert peers[0]["log"] == [{"text": "'x'", "label": "x", "term": 1, "colour": "gk-c-1", "committed": False}]


@pytest.mark.further
@pytest.mark.parametrize(
    "entry, first_step, hidden",
    [((2, 2), "the timer start_election of e", 4), ((2, 3), "a -> e: append_entries", 3)],
)
def test_stepper_of_an_overwrite_scenario_starts_after_the_initial_lost_heartbeats(entry, first_step, hidden):
    answer = Situation(["1 2 4", "1 2", "1 2", "1", "1 3"], leader="a").overwrite(*entry)
    stepper = Stepper(answer)
    ask = page_of(stepper)
    view = ask("go", steps=-1)
    assert view["place"] == 0 and view["steps"] == answer.steps[hidden:] and view["steps"][0].startswith(first_step)
    assert view["about"] == "e" and [effect["text"] for effect in view["effects"]] == answer.story
    assert titles(view).count("a -> ") == 4 - hidden and "after 0 steps" in repr(stepper)
    view = ask("go", steps=99)
    assert stepper.steps == answer.steps and titles(view).count("(lost)") == sum("lost" in one for one in view["steps"])
    assert f"after {len(view['steps'])} steps" in stepper._still()[1]
    exec(stepper.as_cell(), {})


@pytest.mark.further(main=1)
@pytest.mark.parametrize("first, folded", [(1, 0), (4, 0), (10, 6), (500, 496)])
def test_stepper_folds_the_common_prefix_of_long_logs(first, folded):
    view = page_of(Stepper(Situation(["1 2", "1 3", "1"], first=first)))("open")
    assert view["folded"] == folded and [len(peer["log"]) + folded - first for peer in view["peers"]] == [1, 1, 0]


def test_stepper_shows_node_attributes_that_are_stored_in_slots():
    class Slotted(Node):
        __slots__ = ("seen",)

        def on_client_request(self, request, value):
            self.seen = value

    stepper = Stepper(Slotted, requests={"a": 7})
    view = page_of(stepper)("take", step=stepper.choices[0])
    assert view["peers"][0]["values"] == [{"name": "seen", "value": "7", "before": "not set"}]
    assert stepper.nodes["a"].seen == 7


@pytest.mark.further
def test_static_image_of_a_stepper_contains_the_full_text_of_the_steps_and_the_violation():
    stepper = Stepper(**TWICE, requests={"a": "<b> & " * 5})
    stepper.take("a client")
    stepper.take(*stepper.hint().steps)
    text = " ".join(ElementTree.fromstring(stepper._still()[1]).itertext())
    assert all(step.replace("->", "→") in text for step in stepper.steps)
    assert stepper.violation.replace("one_leader_a_term", "Violation: Election Safety") in text
