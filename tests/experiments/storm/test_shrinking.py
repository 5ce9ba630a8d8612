"""Tests of how a failed storm is shrunk, using real runs whose failure has a known cause.

A plain function decides which sets of requests, or which plans, fail. The smallest failing plan is therefore known in
advance.
"""

import math
from collections import Counter
from dataclasses import replace
from random import Random

import pytest

from groupkit import Node, storm
from groupkit.experiments.storm import shrink
from groupkit.experiments.storm.actions import as_actions
from groupkit.experiments.storm.apps import WrongSetup
from groupkit.experiments.storm.play import play
from groupkit.experiments.storm.script import UserCodeFailure
from groupkit.sim.links import DEFAULT_LATENCY

pytestmark = pytest.mark.further


class Collector(Node):
    """Fails after two seconds if ``fails`` returns true for the set of requests that it has received."""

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
    """A function that shrinks a storm with the requests 0 to ``count - 1``, and returns those left and all attempts."""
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
def test_shrinking_keeps_exactly_the_actions_that_the_failure_needs(seed, shrunk):
    needed = set(Random(seed).sample(range(30), seed))
    assert shrunk(lambda received: needed <= received, 30)[0] == needed


def test_shrinking_removes_two_interdependent_actions_and_then_their_prerequisite(shrunk):
    needed, pair, for_pair = {0, 2, 4, 5}, {1, 6}, {3}

    def fails(received):
        return needed <= received and (pair | for_pair <= received or not pair & received)

    assert shrunk(fails, 7)[0] == needed


def test_shrinking_removes_an_unneeded_kind_of_fault_in_one_attempt(shrunk, monkeypatch):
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
def test_shrinking_cuts_reruns_short_only_if_the_storm_runs_application_code(setup, shrunk):
    _, tries = shrunk(lambda received: 3 in received, 6, setup=setup)
    assert min(until for _, until in tries) == (2 + shrink.MAX_LATER_SECONDS if setup else math.inf)


def test_shrinking_progress_bar_rises_and_is_full_when_it_closes(shrunk, monkeypatch):
    shown = []

    class Bar:
        def set_postfix_str(self, text):
            shown.append(self.n)

        def close(self):
            shown.append(("closed", self.n))

    monkeypatch.setattr(shrink, "BAR_AFTER", 0)
    monkeypatch.setattr(shrink, "MIN_WORK", 100_000)
    monkeypatch.setattr(shrink, "progress_bar", lambda **options: Bar())
    shrunk(lambda received: 3 in received, 16)
    *rising, last = shown
    assert rising == sorted(rising) and 0 == rising[0] < rising[-1] < 100 and last == ("closed", 100)


@pytest.mark.parametrize("seed", range(8))
def test_shrunk_plan_has_no_removable_action_and_no_plan_is_tried_twice(seed, shrunk):
    def fails(received):  # pseudo-random, as if each action changed the course of the run
        return len(received) == 9 or Random(f"{seed} {sorted(received)}").random() < 0.04 * len(received)

    left, tries = shrunk(fails, 9)
    assert fails(left) and not any(fails(left - {one}) for one in left)
    *plans, _ = [plan for plan, _ in tries]  # the last run shows whether the failure repeats
    assert all(plans.count(plan) == 1 for plan in plans)


def smallest(fails, actions, **changes):
    """Shrinks a storm whose node fails after two seconds if ``fails`` returns true for the current plan."""
    plan = storm(0, node=Collector, peers=1, seconds=1.5, faults=[], invariants=[]).plan

    def play_it(plan, until=None):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Collector, "fails", staticmethod(lambda received: fails(plan)))
            return play(plan, until)

    return shrink.smallest_run(play_it(replace(plan, actions=as_actions(actions), **changes)), play_it)


def test_shrinking_removes_a_fault_together_with_its_repair():
    def fails(plan):  # needs the first freeze, and both or neither of the second freeze and its thaw
        times = {action.time for action in plan.actions}
        return {0.1, 0.2, 0.4} <= times and (0.3 in times) == (0.5 in times)

    actions = [(0.1, "freeze", "a"), (0.2, "thaw", "a"), (0.3, "freeze", "a"), (0.4, "request", "a", 1)]
    best, _ = smallest(fails, [*actions, (0.5, "thaw", "a")])
    assert [action.time for action in best.plan.actions] == [0.1, 0.2, 0.4]


@pytest.mark.parametrize("needs_time", [False, True])
def test_shrinking_ends_the_faults_right_after_the_last_action_if_the_failure_allows_it(needs_time):
    best, _ = smallest(lambda plan: plan.actions and (plan.length > 1 or not needs_time), [(0.25, "request", "a", 1)])
    assert best.plan.length == (1.5 if needs_time else 0.251)


@pytest.mark.parametrize("setup", [None, with_an_app])
@pytest.mark.parametrize("latency", [(0.0001, 0.0002), (0.3, 0.4)])
def test_shrinking_resets_the_latency_to_the_default_only_if_the_storm_runs_application_code(setup, latency):
    best, _ = smallest(lambda plan: True, [], setup=setup, latency=latency)
    assert best.plan.latency == (DEFAULT_LATENCY if setup else latency)


def test_shrinking_removes_actions_without_effect_before_its_first_attempt():
    needed, idle, too_late = (0.1, "request", "a", 1), (0.2, "thaw", "a"), (2.5, "request", "a", 2)
    played = []
    best, _ = smallest(lambda plan: played.append(plan) or needed in plan.actions, [needed, idle, too_late], length=3)
    assert best.plan.actions == (needed,) and all(set(plan.actions) <= {needed} for plan in played[1:])


@pytest.mark.parametrize("setup", [None, with_an_app])
def test_shrinking_a_storm_of_application_code_keeps_enough_peers_to_pass_without_the_fault(setup):
    def fails(plan):  # too few peers are another reason to fail
        return plan.peers < 3 or bool(plan.actions)

    best, _ = smallest(fails, [(0.1, "drift", "a", 1.001)], peers=4, setup=setup)
    assert best.plan.peers == (3 if setup else 1)


@pytest.mark.parametrize("outcome", ["unknown", "wrong setup", "other failure", "interrupt"])
def test_shrinking_rejects_an_attempt_that_does_not_reproduce_the_same_failure(outcome, monkeypatch):
    monkeypatch.setattr(Collector, "fails", staticmethod(lambda received: True))
    first = storm(0, node=Collector, peers=1, seconds=1.5, faults=[], requests=Random.random, shrink=False)

    def play_it(plan, until):
        if outcome == "wrong setup":
            raise WrongSetup
        if outcome == "interrupt":
            raise KeyboardInterrupt
        if outcome == "unknown":
            return replace(first, plan=plan, unknown=True)
        return replace(first, plan=plan, culprit=UserCodeFailure("app", "KeyError"))

    best, note = shrink.smallest_run(first, play_it)
    assert first.plan.actions and best is first and ("interrupted" in note) == (outcome == "interrupt")
    if outcome == "unknown":  # attempts without a verdict are slow
        assert "limit" in note


@pytest.mark.parametrize(
    "given",
    [
        {"invariants": [lambda nodes: nodes["c"] is not None]},
        {"setup": lambda cluster: cluster["c"].id and with_an_app(cluster)},
    ],
)
def test_shrinking_keeps_a_peer_that_user_code_refers_to_by_name(given, monkeypatch):
    monkeypatch.setattr(Collector, "fails", staticmethod(lambda received: True))
    assert storm(0, node=Collector, peers=4, seconds=1, faults=[], **given).smallest.peers == 3


def test_the_shrunk_run_breaks_the_same_invariant():
    def idle(nodes):
        return not any(getattr(node, "received", ()) for node in nodes)

    def three(nodes):
        return len(nodes) == 3

    found = storm(1, node=Collector, seconds=1, faults=[], requests=Random.random, invariants=[idle, three])
    assert found.harm.startswith("idle") and found.shrunk().harm.startswith("idle")


class Replicas(Node):
    """Each request costs the peer that receives it one of its replicas."""

    def __init__(self):
        self.replicas = len(self.peers)

    def on_client_request(self, request, value):
        self.replicas -= 1


def storm_that_needs(replicas, seed, **options):
    def has_replicas(nodes):
        return all(node.replicas >= replicas for node in nodes)

    return storm(seed, node=Replicas, peers=3, requests=lambda random: 1, invariants=[has_replicas], **options)


@pytest.mark.parametrize(("replicas", "seed", "options"), [(2, 0, {}), (3, 0, {}), (2, 1, {"races": True})])
def test_storm_is_not_shrunk_to_a_cluster_that_is_too_small_for_its_invariant(replicas, seed, options):
    shrunk = storm_that_needs(replicas, seed, **options).shrunk()
    assert shrunk.plan.peers >= replicas and shrunk.plan.actions and shrunk.time > 0


def test_storm_that_fails_from_the_start_is_still_shrunk():
    smallest = storm_that_needs(4, seed=0).smallest
    assert (smallest.peers, smallest.actions) == (1, ())
