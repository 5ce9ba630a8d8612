"""What shrinking leaves, and how much it tries. No try is played: a plain function says how each plan ends."""

import math
import signal
from dataclasses import replace
from functools import cache
from io import StringIO
from itertools import product
from random import Random
from unittest.mock import Mock

import pytest

from groupkit import Node, storm
from groupkit.experiments.storm import shrink
from groupkit.experiments.storm.apps import WrongSetup
from groupkit.experiments.storm.members import NEW_PEERS
from groupkit.experiments.storm.play import play
from groupkit.experiments.storm.script import UserCodeFailure
from groupkit.runtime.diagnostics import seed_run

pytestmark = pytest.mark.further

END = 100  # a time after all actions


class Quiet(Node):
    def on_client_request(self, request, value):
        pass


def no_apps(cluster):
    pass


def requests(count):
    return [((number + 1) / 100, "request", "a", number) for number in range(count)]


@cache
def real_run(calls=0):
    """A run that stands for all tries. Its work grows with ``calls``."""
    plan = storm(0, node=Quiet, peers=1, seconds=1, faults=[], invariants=[]).plan
    result = play(replace(plan, actions=requests(calls)))
    result.cluster.recorder.dropped_rows = 1  # so no fault is known to be without effect
    return result


def ended(plan, time, calls=0, **fields):
    """A result of ``plan`` that has failed at ``time``, or has held if that is false."""
    return replace(real_run(calls), plan=plan, harm="failed" if time else "", time=time, **fields)


def failed(actions, time=END, calls=0, fields=None, **changes):
    plan = replace(real_run().plan, actions=sorted(actions), **changes)
    return ended(plan, time, calls, **(fields or {}))


def shrunk(first, fails_at, calls=0):
    """Returns the smallest run, and all tried plans. ``fails_at(plan)`` is a time, True for the end, or false."""
    tried = []

    def play_it(plan, until):
        tried.append(plan)
        assert len(tried) < 1000
        time = fails_at(plan)
        return ended(plan, END if time is True else time, calls, unsettled=first.unsettled and bool(time))

    best, note = shrink.smallest_run(first, play_it)
    if note != shrink.INTERRUPTED:
        assert tried.pop() == best.plan  # the last run shows whether the failure repeats
    return best, tried


# -- What is left


def by_chance(seed, actions, needed=(), **changes):
    """Returns a failed run, and a ``fails_at`` by chance. As in a real run, no action changes what came before it."""

    def fails_at(plan):
        if not set(needed) <= set(plan.actions):
            return False
        for count, action in enumerate(plan.actions, 1):
            if Random(f"{seed} {plan.actions[:count]}").random() < 0.1:
                return action.time
        return len(plan.actions) == len(actions) or Random(f"{seed} end {plan.actions}").random() < 0.3

    time = fails_at(failed(actions).plan)
    return failed(actions, END if time is True else time, **changes), fails_at


def test_each_action_that_is_left_is_needed():
    for seed in range(200):
        first, fails_at = by_chance(seed, requests(1 + seed % 9))
        plan = shrunk(first, fails_at)[0].plan
        assert fails_at(plan), seed
        for gone in plan.actions:
            assert not fails_at(replace(plan, actions=[action for action in plan.actions if action != gone])), seed


@pytest.mark.parametrize("setup", [None, no_apps])
def test_at_any_limit_the_result_is_a_run_without_actions_after_its_failure(setup, monkeypatch):
    monkeypatch.setattr(shrink, "MIN_WORK", 0)
    fault = (0.001, "freeze", "a")
    for seed, runs in product(range(30), range(1, 9)):
        monkeypatch.setattr(shrink, "WORK_IN_RUNS", runs)
        best, _ = shrunk(*by_chance(seed, [fault, *requests(6)], needed=[fault], setup=setup))
        assert all(action.time <= best.time for action in best.plan.actions), (seed, runs)


@pytest.mark.parametrize("setup", [None, no_apps])
@pytest.mark.parametrize("length", [0.5, 0.701])
def test_a_plan_that_cannot_be_smaller_stays_and_no_plan_is_played_again(setup, length):
    first = failed([(0.1, "freeze", "a"), (0.7, "request", "a", 1)], length=length, setup=setup)
    best, tried = shrunk(first, lambda plan: len(plan.actions) == 2 and plan.latency == first.plan.latency)
    assert best is first and all([first.plan, *tried].count(plan) == 1 for plan in tried)


def test_the_plan_without_faults_is_played_once_while_faults_go():
    faults = [(0.1, "freeze", "a"), (0.2, "drift", "a", 2), (0.3, "kill", "a")]
    best, tried = shrunk(failed(faults, setup=no_apps), lambda plan: faults[0] in plan.actions)
    assert best.plan.actions == (faults[0],) and all(tried.count(plan) == 1 for plan in tried)


def drifts(peers, start=0.015):
    return [(start + place / 100, "drift", peer, 2 + place) for place, peer in enumerate(peers)]


CUTS = [(0.055, "cut", "a", "b"), (0.065, "cut", "b", "c"), (0.075, "cut", "c", "a")]
NEEDED_DRIFT = (0.085, "drift", "b", 0.5)
NEEDED_KILL = (0.085, "kill", "b")


@pytest.mark.parametrize(
    ("groups", "needed"),
    [
        pytest.param([[(0.015, "freeze", "a"), (0.025, "kill", "b"), (0.035, "drift", "c", 2)]], [], id="all faults"),
        pytest.param([drifts("abc")], [NEEDED_KILL], id="a verb"),
        pytest.param([drifts("aaa")], [NEEDED_DRIFT], id="a verb at a peer"),
        pytest.param([drifts("aaaa"), CUTS], [NEEDED_DRIFT], id="and then a verb of two peers"),
        pytest.param([[(0.015, "freeze", "a"), (0.015, "thaw", "a")]], [NEEDED_KILL], id="a fault that ends at once"),
    ],
)
def test_actions_that_can_only_go_together_go(groups, needed):
    needed = {*needed, *requests(12)}
    rests = [needed.union(*groups[gone:]) for gone in range(len(groups) + 1)]  # the groups can only go in their order
    best, _ = shrunk(failed(rests[0], peers=3), lambda plan: set(plan.actions) in rests)
    assert set(best.plan.actions) == needed


def test_nodes_that_do_not_settle_after_a_fault_keep_the_peers_with_which_they_settle_without_it():
    first = failed([(0.1, "freeze", "a")], peers=5, fields={"unsettled": True})
    best, _ = shrunk(first, lambda plan: plan.peers < 3 or bool(plan.actions))
    assert best.plan.peers == 3 and best.plan.actions


def test_a_node_may_have_the_name_of_a_peer_that_joins_in_storms_over_raft():
    needed = (0.5, "request", NEW_PEERS[0], 1)
    first = failed([*requests(2), needed], peers={"a": Quiet, NEW_PEERS[0]: Quiet})
    assert shrunk(first, lambda plan: needed in plan.actions)[0].plan.actions == (needed,)


def test_a_fault_without_effect_stays_only_if_the_repairs_wait_for_it():
    for times in [[0.5], [1.0], [1.5], [1.2, 1.5]]:  # the faults end at 1.0
        actions = [(0.1, "request", "a", 1), *[(time, "restart", "a") for time in times]]
        first = replace(play(replace(real_run().plan, actions=actions)), time=END)
        plan = shrink._without_idle_actions(first)
        assert [action.time for action in plan.actions] == [0.1, *[time for time in times if time == 1.5]]
        again = play(plan).cluster
        assert again.recorder.rows == first.cluster.recorder.rows
        assert again.clock.now == pytest.approx(first.cluster.clock.now)


def test_a_fault_stays_if_the_recorder_has_dropped_its_row():
    first = replace(play(replace(real_run().plan, actions=drifts("a" * 9))), time=END)
    first.cluster.recorder.keep_rows = 2
    first.cluster.recorder.trim()
    assert first.cluster.recorder.dropped_rows and shrink._without_idle_actions(first) == first.plan


# -- How much is tried


@pytest.mark.parametrize("needed", [0, 77, 127])
def test_the_tries_for_one_needed_action_grow_with_the_logarithm_of_the_plan(needed):
    actions = requests(128)
    best, tried = shrunk(failed(actions), lambda plan: actions[needed] in plan.actions)
    assert best.plan.actions == (actions[needed],) and len(tried) <= 2 * math.log2(len(actions)) + 3


@pytest.mark.parametrize(
    "count", [shrink.LONG_PLAN_ACTIONS - 1, shrink.LONG_PLAN_ACTIONS, shrink.LONG_PLAN_ACTIONS + 1]
)
@pytest.mark.parametrize("tries_are", ["as long", "longer", "refused"])
def test_the_limit_is_a_number_of_the_longest_runs_and_is_higher_for_a_long_plan(count, tries_are, monkeypatch):
    def fails_at(plan):
        if tries_are == "refused":
            raise WrongSetup

    monkeypatch.setattr(shrink, "MIN_WORK", 0)
    monkeypatch.setattr(shrink, "WORK_IN_RUNS", 3)
    _, tried = shrunk(failed(requests(count)), fails_at, calls=50 if tries_are == "longer" else 0)
    assert len(tried) == 3 * (shrink.LONG_PLAN_WORK_FACTOR if count > shrink.LONG_PLAN_ACTIONS else 1)


def test_the_calls_of_clients_count_as_work(monkeypatch):
    monkeypatch.setattr(shrink, "MIN_WORK", 5 * 50 * shrink.WORK_PER_CALL)
    monkeypatch.setattr(shrink, "WORK_IN_RUNS", 0)
    assert len(shrunk(failed(requests(10)), lambda plan: False, calls=50)[1]) <= 5


@pytest.mark.parametrize(("time", "at_end"), [(0.5, False), (4, False), (4, True)])
def test_a_try_with_apps_lasts_beyond_its_faults_and_the_failure_and_to_the_end_for_a_check(time, at_end):
    culprit = UserCodeFailure("check", "", line="assert check_end()") if at_end else None
    first, untils = failed(requests(2), time, setup=no_apps, length=1, fields={"culprit": culprit}), []
    shrink.smallest_run(first, lambda plan, until: untils.append(until) or ended(plan, False))
    assert untils[1] == (math.inf if at_end else max(time, 1) + shrink.MAX_LATER_SECONDS)  # the first try has no faults


def test_an_interrupt_ends_the_search_after_the_running_try():
    def fails_at(plan):
        signal.raise_signal(signal.SIGINT)

    assert len(shrunk(failed(requests(5)), fails_at)[1]) == 1


@pytest.mark.parametrize("under_pytest", [False, True])
@pytest.mark.parametrize("slow", [False, True])
def test_only_a_slow_search_has_a_bar_and_it_leaves_the_name_of_a_test_alone(slow, under_pytest, monkeypatch, capsys):
    terminal, make_bar = StringIO(), Mock()
    monkeypatch.setattr(shrink, "BAR_AFTER", 0 if slow else math.inf)
    monkeypatch.setattr(shrink, "progress_bar", make_bar)
    monkeypatch.setattr(seed_run, "terminal", terminal if under_pytest else None)
    shrunk(failed(requests(5)), lambda plan: False)
    assert make_bar.call_count == slow and not capsys.readouterr().out
    assert terminal.getvalue() == ("\n" if slow and under_pytest else "")
