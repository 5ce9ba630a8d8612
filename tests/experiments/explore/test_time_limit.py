"""What ``explore`` blames if its deadline interrupts the user's code. Wall time and the deadline are simulated."""

from types import SimpleNamespace

import pytest

from groupkit import Node, Stepping, explore
from groupkit.experiments.explore import judge, search
from groupkit.experiments.explore.deadline import TooLate
from groupkit.experiments.explore.models import nodes as node_model


@pytest.fixture(autouse=True)
def simulated_time(monkeypatch):
    # The time is kept in a library's module, where the search does not treat it as the user's state.
    monkeypatch.setattr(search, "time", SimpleNamespace(now=0.0, monotonic=lambda: search.time.now))
    monkeypatch.setattr(judge, "time", search.time)
    monkeypatch.setattr(node_model, "time", search.time)


@pytest.mark.parametrize("last_call_seconds", [0.05, 100])
@pytest.mark.parametrize("slow_part", ["handler", "invariant", "goal"])
def test_explore_blames_the_interrupted_call_only_if_it_took_long(slow_part, last_call_seconds):
    def work(part, count):
        if part == slow_part and count == 2:
            search.time.now += last_call_seconds
            raise TooLate
        search.time.now += 1
        return True

    class Counts(Node):
        count = 0

        def on_client_request(self, request, value):
            self.count += 1
            work("handler", self.count)

    result = explore(
        Counts,
        1,
        requests=[("a", 1), ("a", 2)],
        invariants=[lambda nodes: work("invariant", nodes[0].count)],
        settled=lambda nodes: work("goal", nodes[0].count),
        seconds=100,
    )
    reason = "did not end" if last_call_seconds == 100 else "not everything was tried"
    assert result.verdict == "gave up" and result.why.endswith(f"{reason} within 100 seconds")
    assert result.why.startswith("the event" if slow_part == "handler" else "an invariant") == (reason == "did not end")


class Stores(Node):
    def on_client_request(self, request, value):
        self.value = value


def time_out(*arguments):
    search.time.now += 100
    raise TooLate


@pytest.mark.parametrize(
    ("owner", "name"),
    [
        (node_model.NodeModel, "_state_number"),  # stores a state
        (node_model, "_copy_state"),  # copies a state before an event
        (node_model.NodeModel, "view"),  # prepares a node for the invariants
        (node_model.NodeModel, "is_unchanged"),  # checks that the invariants have only read it
    ],
)
def test_explore_blames_no_code_of_the_user_if_its_own_work_is_interrupted(monkeypatch, owner, name):
    run = search.Search.run

    def run_slowly(*arguments):
        with monkeypatch.context() as patch:
            patch.setattr(owner, name, time_out)
            return run(*arguments)

    monkeypatch.setattr(search.Search, "run", run_slowly)
    result = explore(Stores, 1, requests={"a": 1}, invariants=[lambda nodes: len(nodes) == 1], seconds=100)
    assert (result.verdict, result.why) == ("gave up", "not everything was tried within 100 seconds")


def test_stepping_blames_an_invariant_only_if_it_was_running(monkeypatch):
    with pytest.raises(TimeoutError, match=r"^an invariant or the goal did not end"):
        Stepping(Stores, 1, requests={"a": 1}, invariants=[lambda nodes: time_out()])

    monkeypatch.setattr(node_model.NodeModel, "_state_number", time_out)
    with pytest.raises(TimeoutError, match=r"^a step did not end"):
        Stepping(Stores, 1, requests={"a": 1}, invariants=[lambda nodes: len(nodes) == 1])
