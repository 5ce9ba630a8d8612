"""The printed report of ``explore``. ``test_counterexamples.py`` compares its steps with a live run."""

import pytest

from groupkit import Node, check, explore
from groupkit.invariants import RAFT_SAFETY
from tests.helpers import unwrapped

pytestmark = pytest.mark.further

REQUESTS = {"a": ("write", 1), "b": ("read",)}
LINEARIZABLE = check.Linearizable(check.RegisterModel)


class Unreplicated(Node):
    value = None

    def on_client_request(self, request, value):
        if value[0] == "write":
            self.value = value[1]
        self.answer(request, self.value)


def test_explore_report_marks_the_wrong_response_and_merges_equal_states():
    result = explore(Unreplicated, requests=REQUESTS, invariants=[LINEARIZABLE])
    assert str(result).splitlines()[:-1] == [
        "broken: Linearizable does not hold",
        "The request in step 2 (read) returned None; expected 1.",
        "     1.  client -> a  request ('write', 1)",
        "         a -> client  response 1",
        "     2.  client -> b  request ('read',)",
        "  >      b -> client  response None, expected 1",
        "",
        "Final state:",
        "  a     value=1",
        "  b, c  value=None",
        "",
        "To draw these steps, call .plot(). To replay them, use .cluster.",
        "limits: 3 peers, 2 requests, losses=0, duplicates=0, crashes=0, timers=0",
    ]
    del result._facts  # as in an older pickle
    assert f"broken: {result.why}" in unwrapped(result)


def test_explore_headline_names_the_same_invariant_as_why_if_two_fail_in_one_step():
    def unanswered(nodes, history):
        return not history

    invariants = [unanswered, check.Linearizable(check.RegisterModel(5))]
    result = explore(Unreplicated, requests={"b": ("read",)}, invariants=invariants)
    assert str(result).startswith(f"broken: {result.why.partition(':')[0]}\n")


def test_explore_report_points_out_a_wrong_initial_value_of_the_model():
    result = explore(Unreplicated, requests=REQUESTS, invariants=[check.Linearizable(check.RegisterModel(0))])
    assert "check with RegisterModel(None)" in unwrapped(result)


def test_passwords_in_the_final_state_are_masked_wherever_the_line_is_wrapped():
    class Configured(Node):
        def __init__(self):
            self.api_key = "hunter2"
            self.settings = {"host": "h" * width, "password": "hunter2 hunter2"}

    for width in range(0, 120, 10):  # noqa: B007
        report = str(explore(Configured, 1, invariants=[lambda nodes: False]))
        assert "api_key=***" in report and "hun" not in report


def test_a_search_that_reaches_its_limit_suggests_next_steps():
    result = explore(Unreplicated, requests=REQUESTS, losses=2, crashes=1, most_states=1)
    assert result.verdict == "gave up" and max(map(len, str(result).splitlines())) <= 80
    assert "first only losses=2, then only crashes=1" in unwrapped(result) and "start=result" in str(result)
    assert "next:" not in str(explore(Unreplicated))  # nothing can happen, so a longer search would not help


def test_explore_report_lists_ordered_false_among_its_limits():
    result = explore(Unreplicated, requests=REQUESTS, invariants=[LINEARIZABLE], ordered=False)
    assert "timers=0, ordered=False" in unwrapped(result)


def test_explore_report_lists_the_invariants_that_were_passed_or_else_the_defaults():
    result = explore(Unreplicated, requests={"b": ("read",)}, invariants=[LINEARIZABLE, lambda nodes: len(nodes) == 3])
    assert "invariants: Linearizable, <lambda>" in str(result).splitlines()
    assert "invariants: Linearizable, &lt;lambda&gt;" in result._repr_html_()
    defaults = ", ".join(invariant.__name__ for invariant in RAFT_SAFETY)
    assert f"invariants: {defaults} limits:" in unwrapped(explore(peers=2, timers=1))
    assert "\ninvariants:" not in str(explore(Unreplicated, requests=REQUESTS))
