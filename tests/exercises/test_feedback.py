"""Tests the feedback that a failed part displays, and how a part is compared, exported and pickled.

The reported results of a wrong case are verified by executing the state and the call that the feedback shows.
"""

import pickle
from dataclasses import replace
from itertools import islice
from random import Random

import pytest

from groupkit import Node, check, exercises
from groupkit.exercises import Grade, Part
from groupkit.exercises.builtin.raft.small_states import appends, commits, votes
from groupkit.exercises.feedback import CaseFacts, Feedback
from groupkit.exercises.grade import with_feedback
from groupkit.textbook import Raft


@pytest.mark.further
@pytest.mark.parametrize(("search", "method"), [(votes, "grants_vote"), (appends, "fits"), (commits, "can_commit")])
def test_state_and_call_copied_from_grader_feedback_reproduce_the_reported_results(search, method):
    def sometimes_wrong(self, *arguments, **named):
        """Ignores the state for some arguments."""
        draw = Random(repr((self.log[:1], *arguments, *named.values()))).random()
        return draw < 0.2 if draw < 0.4 else bool(getattr(Raft, method)(self, *arguments, **named))

    class Copied:
        peers = property(lambda self: list(self.match))
        others = property(lambda self: [peer for peer in self.match if peer != "b"])

        def __getattr__(self, name):
            return getattr(Raft, name).__get__(self)

    results = set()
    for case in islice(search(type("Mine", (Raft,), {method: sometimes_wrong})), 600):
        if case.facts is None or "restart" in case.text:
            continue
        node = Copied()
        exec("\n".join(line for line in case.facts.state if line.startswith("self.")), {"self": node})
        returned = eval(case.facts.call, {method: sometimes_wrong.__get__(node)})
        expected = eval(case.facts.call, {method: getattr(node, method)})
        assert (case.facts.result, case.facts.expected) == (str(returned).lower(), str(bool(expected)).lower()), case
        results.add(returned)
    assert results == {True, False}


def part_with_facts(value="x"):
    facts = CaseFacts(value, value, value, value, state=(value,))
    return with_feedback(Part("rule", False, ""), Feedback("stored", (facts,), value, value))


def test_equality_of_exercise_part_results_ignores_their_structured_feedback():
    assert {part_with_facts()} == {Part("rule", False, "stored")}


def test_exercise_part_shows_its_plain_text_if_that_was_replaced_or_structured_feedback_is_missing():
    part = part_with_facts()
    assert str(replace(part, text="See me.")) == "FAILED  rule\n        See me."
    del vars(part)["_feedback"]  # as in an older pickle
    assert str(part) == "FAILED  rule\n        stored"


def test_html_of_a_grade_escapes_every_field_of_the_feedback():
    assert Grade("mine", (part_with_facts("<i>"),))._repr_html_().count("&lt;i&gt;") == 7


def test_grade_with_several_failed_parts_suggests_fixing_the_first_one_first():
    log, disk = Part("log", False, "Lost."), Part("disk", False, "Lost after a crash.")
    assert 'One bug can fail several parts. Fix "log" first.' in str(Grade("raft", (log, disk)))
    assert "One bug" not in str(Grade("raft", (log, replace(disk, missed=("a crash",)))))


def test_exercise_feedback_includes_the_explanation_of_a_failed_linearizability_check():
    class Mine(Node):
        pass

    result = check.linearizable([check.Operation("a", 0, 1, ("read",), 1)], check.RegisterModel)
    exercise = exercises.Exercise("mine", "", "", parts=[exercises.Section("part", "", [lambda run: result])])
    assert "A request (read) returned 1; expected None." in exercise.check(Mine).parts[0].text


@pytest.mark.parametrize("protocol", [0, pickle.HIGHEST_PROTOCOL])
def test_pickled_exercise_part_keeps_its_structured_feedback(protocol):
    part = part_with_facts()
    loaded = pickle.loads(pickle.dumps(part, protocol))
    assert vars(loaded) == vars(part)
    assert str(loaded) == str(part) != str(Part("rule", False, "stored"))
