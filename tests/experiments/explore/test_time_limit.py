"""What ``explore`` blames if its deadline interrupts the user's code. Wall time and the deadline are simulated."""

from types import SimpleNamespace

import pytest

from groupkit import Node, explore
from groupkit.experiments.explore import judge, search
from groupkit.experiments.explore.deadline import TooLate
from groupkit.experiments.explore.models import nodes as node_model


@pytest.mark.parametrize("last_call_seconds", [0.05, 100])
@pytest.mark.parametrize("slow_part", ["handler", "invariant", "goal"])
def test_explore_blames_the_interrupted_call_only_if_it_took_long(monkeypatch, slow_part, last_call_seconds):
    # The time is kept in a library's module, where the search does not treat it as the user's state.
    monkeypatch.setattr(search, "time", SimpleNamespace(now=0.0, monotonic=lambda: search.time.now))
    monkeypatch.setattr(judge, "time", search.time)
    monkeypatch.setattr(node_model, "time", search.time)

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
