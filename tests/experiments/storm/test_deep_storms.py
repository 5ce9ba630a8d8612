"""Tests of ``storm(deep=True)`` for protocols, which chooses its actions while it runs.

The resulting plan must behave like that of any other storm, so the tests play it again and compare the recordings. The
counts in a report are compared with the timeline and the history.
"""

import pickle
import re
import time
import warnings
from collections import Counter
from itertools import count
from random import Random

import pytest

from groupkit import Node, StormWarning, check, replay, run, storm
from groupkit.__main__ import main
from groupkit.experiments.storm.play import play
from groupkit.experiments.storm.script import node_code
from tests.experiments.explore import raft_mistakes
from tests.experiments.storm.deep_subjects import (
    SUBJECTS,
    VERBS_OF_KINDS,
    Server,
    Store,
    course,
    deep,
)
from tests.helpers import unwrapped
from tests.repository.cells import run_cell

pytestmark = pytest.mark.further


class AnyLogStore(Store):
    grants_vote = raft_mistakes.AnyLog.grants_vote

    def commit(self, index):
        super().commit(min(index, len(self.log)))  # otherwise an IndexError would reveal the bug


def first_failure(**arguments):
    return next(result for seed in range(30) if not (result := deep(seed, **arguments)))


def violation_of(cell):
    names = {}
    run(run_cell, cell.replace("advance(60)", "advance(1)"), "cell", names)
    return str(names["c"].violations[0])


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("subject", SUBJECTS)
@pytest.mark.parametrize("seed", range(3))
def test_correct_protocol_passes_a_deep_storm_and_its_plan_reproduces_the_run(subject, seed):
    result = deep(seed, seconds=8, **SUBJECTS[subject])
    assert result, result.harm
    assert 7 < result.plan.length < 12 and result.plan.actions and "no write" not in result.note
    assert course(play(result.plan).cluster) == course(result.cluster)


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("seed", range(30))
def test_deep_storm_uses_only_the_requested_faults(seed):
    kinds = Random(seed).sample(sorted(VERBS_OF_KINDS), seed % 4)
    plan = deep(seed, faults=kinds, seconds=10).plan
    verbs = {action.verb for action in plan.actions} - {"request"}
    assert verbs <= {verb for kind in kinds for verb in VERBS_OF_KINDS[kind]}
    assert set(plan.kinds) <= set(kinds) and bool(verbs) == bool(kinds)
    assert all(action.arguments[2] in kinds for action in plan.actions if action.verb == "link")


def test_deep_storm_failure_is_reproduced_by_its_cell_a_replay_and_a_pickle():
    result = first_failure(node=AnyLogStore, seconds=10)
    assert violation_of(result.cell) == result.harm
    assert result.replay_line.endswith(", deep=True)") and result.replay_line.count("seconds=") == 1
    assert str(replay(result.cluster.timeline).violations[0]) == result.harm
    assert pickle.loads(pickle.dumps(result)).shrunk().harm == result.harm


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
def test_cell_of_a_deep_storm_reproduces_its_recording(seed):
    result, names = deep(seed, seconds=15), {}
    run(run_cell, node_code(result.plan).cell.replace("advance(60)", "advance(5)"), "cell", names)
    assert course(names["c"]) == course(result.cluster)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [2, 0])
def test_deep_storm_failure_shrinks_to_a_few_actions(seed):
    result = deep(seed, node=AnyLogStore, shrink=True)
    assert len(result.smallest.actions) <= 15 < len(result.plan.actions)
    assert violation_of(result.cell) == result.shrunk().harm and "Linearizable" in result.shrunk().harm


@pytest.mark.slow
@pytest.mark.parametrize("factor", [4, 0.5, 12])
def test_deep_storm_adapts_to_the_timeouts_of_the_protocol(factor):
    class Scaled(Store):
        heartbeat = 0.1 * factor

        def election_timeout(self):
            return 0.3 * factor, 0.6 * factor

    result = deep(1, node=Scaled, faults=["partition"])
    assert int(re.search(r"Leader changes: +(\d+)", str(result))[1]) >= 6


def test_deep_storm_without_a_linearizability_model_sends_requests_in_the_generated_order():
    numbers = count()
    plan = deep(0, node=Server, requests=lambda random: next(numbers), invariants=[], seconds=1).plan
    sent = [value for action in plan.requests for value in action.sent_values]
    assert len(sent) > 10 and sent == list(range(sent[0], sent[0] + len(sent)))


def test_requests_in_a_deep_storm_see_the_simulated_time_at_which_they_are_sent():
    plan = deep(
        0, requests=lambda random: random.choice([("put", "x", time.monotonic()), ("get", "x")]), seconds=4
    ).plan
    offsets = [value[2] - action.time for action in plan.requests for value in action.sent_values if value[0] == "put"]
    assert len(offsets) > 3 and max(offsets) - min(offsets) < 0.01


class Queue:
    init = ()

    def step(self, items, call, result):
        if call[0] == "add":
            return True, (*items, call[1])
        return result == items[:1], items[1:] if call[0] == "take" else items


def test_deep_storm_limits_unanswered_writes_when_checking_a_custom_linearizability_model():
    clusters = set()

    class Mute(Node):
        """Answers only the requests that change nothing."""

        def on_client_request(self, request, value):
            clusters.add(self.random)  # each run has its own
            if value == ("look",):
                self.answer(request, ())

    def calls(random):
        return random.choice([("add", random.random()), ("take",), ("look",)])

    with warnings.catch_warnings(action="ignore", category=StormWarning):
        result = deep(0, node=Mute, peers=1, faults=[], requests=calls, invariants=[check.Linearizable(Queue)])
    before = len(clusters)
    still_open = [operation.input for operation in result.cluster.history() if operation.ret is None]
    assert result and len(still_open) == 7 and ("take",) in still_open
    with warnings.catch_warnings(action="ignore", category=StormWarning):
        timed = deep(
            0, node=Mute, peers=1, faults=[], requests=calls, invariants=[check.Linearizable(Queue)], seconds=20
        )
    last_write = max(action.time for action in timed.plan.requests if action.sent_values != (("look",),))
    assert timed.plan.length >= 20 and timed.plan.requests[-1].time > last_write + 1
    assert 0 <= float(re.search(r"no write was sent after (\S+) s", str(timed))[1]) - last_write < 1
    assert before > 3  # the first run, the short storm and the run without faults are three


def test_report_of_a_passed_deep_storm_counts_the_answered_requests_of_its_additional_runs():
    answered = Counter()

    class Tired(Node):
        """Answers five requests in each run."""

        def on_client_request(self, request, value):
            if answered[self.random] < 5:  # each run has its own ``random``
                answered[self.random] += 1
                self.answer(request)

    result = deep(0, node=Tired, peers=1, faults=[], invariants=[])
    counts = list(answered.values())
    del counts[-2]  # the short storm; this seed adds an extra run after it
    assert len(counts) > 2 and f"Requests answered: {sum(counts)} of" in unwrapped(result)


def test_deep_storm_limits_its_requests_if_the_protocol_never_needs_a_failover():
    result = deep(2, node=Server, invariants=[], seconds=2)
    assert result and result.plan.length >= 2 and 20 < len(result.plan.requests) < 400


def test_deep_option_of_storm_must_be_a_boolean_and_requires_a_custom_protocol_or_state_machine():
    with pytest.raises(TypeError, match="deep=True requires your own protocol or state machine: pass node="):
        storm(0, deep=True)
    with pytest.raises(TypeError, match="deep"):
        storm(0, node=Store, deep="yes")


def test_report_of_a_passed_deep_storm_counts_requests_faults_leader_changes_and_messages():
    result = deep(2, faults=["crash"], seconds=8)
    timeline = result.cluster.timeline
    answered = sum(operation.ret is not None for operation in result.cluster.history())
    kills = sum(row[1] == "fault" and row[3] == "kill" for row in result.cluster.recorder.rows)
    leaders = list(timeline.leadership()["leader"])
    changes = sum(leaders[place] != leaders[place - 1] for place in range(1, len(leaders)))
    accepted = len(result.cluster.history())
    requests = f"{accepted} (not counting {len(result.plan.requests) - accepted} refused or sent to a dead peer)"
    counts = f"{answered} of {requests} Faults injected: {kills} Leader changes: {changes}"
    sent = timeline.messages()["sent"]
    messages = f"Messages: {len(sent):,} ({sum(sent <= result.plan.length):,} before the faults ended)"
    assert f"Requests answered: {counts} {messages} " in unwrapped(result) and min(answered, kills, changes) > 0
    assert "with deep=False" in unwrapped(result)
    ordinary = unwrapped(storm(2, node=Server, invariants=[], seconds=1))
    assert "deep=True" in ordinary and "Messages: 0 " in ordinary and "Leader changes" not in ordinary


@pytest.mark.slow
@pytest.mark.usefixtures("no_worker_processes", "brief_shrinking")
def test_storm_command_suggests_and_accepts_the_deep_option(tmp_path, capsys):
    path = tmp_path / "deep_store.py"
    shared = "from tests.experiments.storm.deep_subjects import Store, requests, LINEARIZABLE as invariants"
    path.write_text(f"from {__name__} import AnyLogStore\n{shared}\n", encoding="utf-8")
    assert main(["storm", f"{path}:Store", "--seeds", "2"]) == 0
    assert "Also run the storms with --deep" in capsys.readouterr().out
    assert main(["storm", f"{path}:AnyLogStore", "--seeds", "3", "--deep"]) == 1
    assert re.search(r"Leader changes: +\d+.*again: .*groupkit storm [^\n]* --deep\n", capsys.readouterr().out, re.S)
