"""Tests of which actions shrinking keeps, and how many attempts it makes.

The attempts are not simulated. Instead, a plain function decides how each plan ends, so the tests can cover many plans
quickly.
"""

import math
import signal
from dataclasses import replace
from functools import cache
from io import StringIO
from itertools import product
from random import Random
from unittest.mock import Mock, patch

import pytest

from groupkit import Node, storm
from groupkit.experiments.storm import shrink
from groupkit.experiments.storm.apps import WrongSetup
from groupkit.experiments.storm.deep.director import Director
from groupkit.experiments.storm.deep.rounds import Round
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
    """Returns a real run on which the fake results are based. Its amount of work grows with ``calls``."""
    plan = storm(0, node=Quiet, peers=1, seconds=1, faults=[], invariants=[]).plan
    result = play(replace(plan, actions=requests(calls)))
    result.cluster.recorder.dropped_rows = 1  # so no fault is known to be without effect
    return result


def fake_result(plan, time, calls=0, **fields):
    """Returns a result for ``plan`` that failed at ``time``, or that passed if ``time`` is false."""
    return replace(real_run(calls), plan=plan, harm="failed" if time else "", time=time, **fields)


def failed(actions, time=END, calls=0, fields=None, **changes):
    plan = replace(real_run().plan, actions=sorted(actions), **changes)
    return fake_result(plan, time, calls, **(fields or {}))


def shrunk(first, fails_at, calls=0):
    """Returns the smallest run, and all tried plans. ``fails_at(plan)`` is a time, True for the end, or false."""
    tried = []

    def play_it(plan, until):
        tried.append(plan)
        assert len(tried) < 1000
        time = fails_at(plan)
        return fake_result(plan, END if time is True else time, calls, unsettled=first.unsettled and bool(time))

    best, note = shrink.smallest_run(first, play_it)
    if note != shrink.INTERRUPTED:
        assert tried.pop() == best.plan  # the last run shows whether the failure repeats
    return best, tried


# -- Which actions are kept


def random_failure(seed, actions, needed=(), **changes):
    """Returns a failed run and a pseudo-random ``fails_at``. As in a real run, no action affects earlier events."""

    def fails_at(plan):
        if not set(needed) <= set(plan.actions):
            return False
        for count, action in enumerate(plan.actions, 1):
            if Random(f"{seed} {plan.actions[:count]}").random() < 0.1:
                return action.time
        return len(plan.actions) == len(actions) or Random(f"{seed} end {plan.actions}").random() < 0.3

    time = fails_at(failed(actions).plan)
    return failed(actions, END if time is True else time, **changes), fails_at


def test_every_action_that_remains_after_shrinking_is_needed_for_the_failure():
    for seed in range(200):
        first, fails_at = random_failure(seed, requests(1 + seed % 9))
        plan = shrunk(first, fails_at)[0].plan
        assert fails_at(plan), seed
        for gone in plan.actions:
            assert not fails_at(replace(plan, actions=[action for action in plan.actions if action != gone])), seed


@pytest.mark.parametrize("setup", [None, no_apps])
def test_shrunk_plan_has_no_actions_after_its_failure_at_any_work_limit(setup, monkeypatch):
    monkeypatch.setattr(shrink, "MIN_WORK", 0)
    fault = (0.001, "freeze", "a")
    for seed, runs in product(range(30), range(1, 9)):
        monkeypatch.setattr(shrink, "WORK_IN_RUNS", runs)
        best, _ = shrunk(*random_failure(seed, [fault, *requests(6)], needed=[fault], setup=setup))
        assert all(action.time <= best.time for action in best.plan.actions), (seed, runs)


@pytest.mark.parametrize("setup", [None, no_apps])
@pytest.mark.parametrize("length", [0.5, 0.701])
def test_shrinking_returns_a_minimal_plan_unchanged_and_tries_no_plan_twice(setup, length):
    first = failed([(0.1, "freeze", "a"), (0.7, "request", "a", 1)], length=length, setup=setup)
    best, tried = shrunk(first, lambda plan: len(plan.actions) == 2 and plan.latency == first.plan.latency)
    assert best is first and all([first.plan, *tried].count(plan) == 1 for plan in tried)


def test_shrinking_tries_the_plan_without_faults_only_once():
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
def test_shrinking_removes_groups_of_actions_that_can_only_be_removed_together(groups, needed):
    needed = {*needed, *requests(12)}
    rests = [needed.union(*groups[gone:]) for gone in range(len(groups) + 1)]  # groups must be removed in order
    best, _ = shrunk(failed(rests[0], peers=3), lambda plan: set(plan.actions) in rests)
    assert set(best.plan.actions) == needed


def test_shrinking_a_liveness_failure_keeps_enough_peers_to_pass_without_the_fault():
    first = failed([(0.1, "freeze", "a")], peers=5, fields={"unsettled": True})
    best, _ = shrunk(first, lambda plan: plan.peers < 3 or bool(plan.actions))
    assert best.plan.peers == 3 and best.plan.actions


def test_shrinking_keeps_requests_to_a_node_whose_name_is_also_used_for_newly_added_raft_peers():
    needed = (0.5, "request", NEW_PEERS[0], 1)
    first = failed([*requests(2), needed], peers={"a": Quiet, NEW_PEERS[0]: Quiet})
    assert shrunk(first, lambda plan: needed in plan.actions)[0].plan.actions == (needed,)


def test_shrinking_keeps_a_no_op_fault_only_if_it_prolongs_the_fault_period():
    for times in [[0.5], [1.0], [1.5], [1.2, 1.5]]:  # the faults end at 1.0
        actions = [(0.1, "request", "a", 1), *[(time, "restart", "a") for time in times]]
        first = replace(play(replace(real_run().plan, actions=actions)), time=END)
        plan = shrink._without_idle_actions(first)
        assert [action.time for action in plan.actions] == [0.1, *[time for time in times if time == 1.5]]
        again = play(plan).cluster
        assert again.recorder.rows == first.cluster.recorder.rows
        assert again.clock.now == pytest.approx(first.cluster.clock.now)


def test_shrinking_keeps_a_fault_whose_effect_is_unknown_because_the_recording_was_trimmed():
    first = replace(play(replace(real_run().plan, actions=drifts("a" * 9))), time=END)
    first.cluster.recorder.keep_rows = 2
    first.cluster.recorder.trim()
    assert first.cluster.recorder.dropped_rows and shrink._without_idle_actions(first) == first.plan


# -- How many attempts are made


@pytest.mark.parametrize("needed", [0, 77, 127])
def test_shrinking_to_one_action_takes_a_logarithmic_number_of_attempts(needed):
    actions = requests(128)
    best, tried = shrunk(failed(actions), lambda plan: actions[needed] in plan.actions)
    assert best.plan.actions == (actions[needed],) and len(tried) <= 2 * math.log2(len(actions)) + 3


@pytest.mark.parametrize(
    "count", [shrink.LONG_PLAN_ACTIONS - 1, shrink.LONG_PLAN_ACTIONS, shrink.LONG_PLAN_ACTIONS + 1]
)
@pytest.mark.parametrize("tries_are", ["as long", "longer", "refused"])
def test_shrinking_budget_scales_with_the_longest_run_and_is_higher_for_many_actions(count, tries_are, monkeypatch):
    def fails_at(plan):
        if tries_are == "refused":
            raise WrongSetup

    monkeypatch.setattr(shrink, "MIN_WORK", 0)
    monkeypatch.setattr(shrink, "WORK_IN_RUNS", 3)
    _, tried = shrunk(failed(requests(count)), fails_at, calls=50 if tries_are == "longer" else 0)
    assert len(tried) == 3 * (shrink.LONG_PLAN_WORK_FACTOR if count > shrink.LONG_PLAN_ACTIONS else 1)


def test_client_requests_count_towards_the_work_limit_of_shrinking(monkeypatch):
    monkeypatch.setattr(shrink, "MIN_WORK", 5 * 50 * shrink.WORK_PER_CALL)
    monkeypatch.setattr(shrink, "WORK_IN_RUNS", 0)
    assert len(shrunk(failed(requests(10)), lambda plan: False, calls=50)[1]) <= 5


@pytest.mark.parametrize(("time", "at_end"), [(0.5, False), (4, False), (4, True)])
def test_shrinking_reruns_application_code_past_the_failure_or_to_the_end_if_the_final_check_failed(time, at_end):
    culprit = UserCodeFailure("check", "", line="assert check_end()") if at_end else None
    first, untils = failed(requests(2), time, setup=no_apps, length=1, fields={"culprit": culprit}), []
    shrink.smallest_run(first, lambda plan, until: untils.append(until) or fake_result(plan, False))
    assert untils[1] == (
        math.inf if at_end else max(time, 1) + shrink.MAX_LATER_SECONDS
    )  # the first attempt has no faults


def test_interrupt_stops_shrinking_after_the_current_attempt():
    def fails_at(plan):
        signal.raise_signal(signal.SIGINT)

    assert len(shrunk(failed(requests(5)), fails_at)[1]) == 1


@pytest.mark.parametrize("under_pytest", [False, True])
@pytest.mark.parametrize("slow", [False, True])
def test_only_slow_shrinking_shows_a_progress_bar_which_starts_on_a_new_line_under_pytest(
    slow, under_pytest, monkeypatch, capsys
):
    terminal, make_bar = StringIO(), Mock()
    monkeypatch.setattr(shrink, "BAR_AFTER", 0 if slow else math.inf)
    monkeypatch.setattr(shrink, "progress_bar", make_bar)
    monkeypatch.setattr(seed_run, "terminal", terminal if under_pytest else None)
    shrunk(failed(requests(5)), lambda plan: False)
    assert make_bar.call_count == slow and not capsys.readouterr().out
    assert terminal.getvalue() == ("\n" if slow and under_pytest else "")


def shrunk_deep(actions, calls):
    """Shrinks a deep storm whose failure needs its last request, and which no simpler rounds repeat.

    Returns the number of actions that are left, and the number of tries with simpler rounds.
    """
    first, directed = failed(requests(actions)), []
    director = Mock(Director, seed=0, played=[Round(1), Round(2)], learned=None)

    def play_it(plan, until):
        if plan.director is not None:
            directed.append(plan)
            return fake_result(plan, 0, calls)
        return fake_result(plan, END if first.plan.actions[-1] in plan.actions else 0)

    def changed(value, **changes):
        return Mock(Director) if value is director else replace(value, **changes)

    with patch.object(shrink, "replace", changed):
        best, _ = shrink.smallest_run(first, play_it, director)
    return len(best.plan.actions), len(directed)


def test_short_deep_plan_gets_one_unsuccessful_try_of_simpler_rounds_for_each_action():
    assert shrunk_deep(actions=12, calls=0) == (1, 12)


@pytest.mark.parametrize(("actions", "budget"), [(20, shrink.SHORT_ROUNDS_WORK), (21, shrink.ROUNDS_WORK)])
def test_only_a_long_deep_plan_gets_the_whole_budget_for_simpler_rounds(actions, budget):
    assert shrunk_deep(actions, calls=500) == (1, math.ceil(budget / shrink._work_of(real_run(500))))


def test_later_reductions_are_tried_even_if_the_simpler_rounds_have_reached_the_limit(monkeypatch):
    monkeypatch.setattr(shrink, "MIN_WORK", 100_000)
    monkeypatch.setattr(shrink, "WORK_IN_RUNS", 1)
    left, tries = shrunk_deep(actions=18, calls=500)
    assert left == 1 and tries < 6
