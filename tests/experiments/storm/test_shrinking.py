"""Shrinking of failures whose cause is known: a plain function says which sets of requests fail."""

import math
from collections import Counter
from dataclasses import replace
from random import Random

import pytest

from groupkit import Node, storm
from groupkit.experiments.storm import shrink
from groupkit.experiments.storm.actions import as_actions
from groupkit.experiments.storm.play import play


class Collector(Node):
    """Fails after two seconds if ``fails`` says so of the requests that it has received."""

    fails = staticmethod(lambda received: False)

    def on_start(self):
        self.received = []
        self.after(2, self.look)

    def on_client_request(self, request, value):
        self.received.append(value)
        self.answer(request, value)

    def look(self):
        assert not self.fails(set(self.received))


@pytest.fixture
def shrunk(monkeypatch):
    """Shrinks a storm with the requests 0 to ``count - 1``. Returns the requests that are left, and all tries."""
    plan = storm(0, node=Collector, peers=1, seconds=1.5, faults=[], invariants=[]).plan

    def shrunk(fails, count, faults=(), **changes):
        monkeypatch.setattr(Collector, "fails", staticmethod(fails))
        calls = [*[((number + 1) / 100, "request", "a", number) for number in range(count)], *faults]
        first, tries = play(replace(plan, actions=as_actions(sorted(calls)), **changes)), []
        best, note = shrink.smallest_run(first, lambda *given: tries.append(given) or play(*given))
        assert not first and not best and not note
        return {value for action in best.plan.actions for value in action.sent_values}, tries

    return shrunk


@pytest.mark.parametrize("seed", range(6))
def test_exactly_the_actions_that_a_failure_needs_are_left(seed, shrunk):
    needed = set(Random(seed).sample(range(30), seed))
    assert shrunk(lambda received: needed <= received, 30)[0] == needed


def test_two_actions_that_only_need_each_other_go_and_so_does_the_one_that_they_needed(shrunk):
    needed, pair, for_pair = {0, 2, 4, 5}, {1, 6}, {3}

    def fails(received):
        return needed <= received and (pair | for_pair <= received or not pair & received)

    assert shrunk(fails, 7)[0] == needed


def test_a_kind_of_fault_that_is_not_needed_goes_in_one_try(shrunk, monkeypatch):
    def look(self):
        assert self.now < 2.2 or len(self.received) < 3  # only a timer that the freeze has delayed comes so late

    monkeypatch.setattr(Collector, "look", look)
    drifts = [(number / 100 + 0.005, "drift", "a", 1 + number / 1000) for number in range(1, 9)]
    _, tries = shrunk(None, 3, [*drifts, (1.0, "freeze", "a"), (2.4, "thaw", "a")], length=2.5)
    counts = [Counter(action.verb for action in plan.actions) for plan, _ in tries]
    assert {count["drift"] for count in counts} == {0} and Counter(request=3, freeze=1, thaw=1) in counts


def with_an_app(cluster):
    @cluster.on_each_peer
    async def app(group):
        pass


@pytest.mark.parametrize("setup", [None, with_an_app])
def test_only_a_try_with_apps_is_given_up_soon_after_the_failure(setup, shrunk):
    _, tries = shrunk(lambda received: 3 in received, 6, setup=setup)
    assert min(until for _, until in tries) == (2 + shrink.LATER if setup else math.inf)


def test_the_bar_of_a_long_search_rises_and_is_full_when_it_closes(shrunk, monkeypatch):
    shown = []

    class Bar:
        def set_postfix_str(self, text):
            shown.append(self.n)

        def close(self):
            shown.append(("closed", self.n))

    monkeypatch.setattr(shrink, "BAR_AFTER", 0)
    monkeypatch.setattr(shrink, "LEAST_WORK", 100_000)
    monkeypatch.setattr(shrink, "progress_bar", lambda **options: Bar())
    shrunk(lambda received: 3 in received, 16)
    *rising, last = shown
    assert rising == sorted(rising) and 0 == rising[0] < rising[-1] < 100 and last == ("closed", 100)
