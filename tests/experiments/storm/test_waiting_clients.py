"""Tests that no client of a protocol's storm has two open requests.

The expected client of each request comes from a node that keeps its own list of the clients that are waiting.
"""

import pickle
import subprocess
import sys
from dataclasses import replace
from itertools import count
from unittest import mock

import pytest

from groupkit import Node, storm
from groupkit.experiments.storm.play import play
from groupkit.nodes.requests import Requests
from tests.experiments.storm.client_tables import Forgetful, LatestKey, OneRowForAll, appends, checked
from tests.seeds import seeds

pytestmark = pytest.mark.further

KINDS = [{}, {"deep": True}, {"races": True}]


class Bookkeeper(Node):
    """Answers, refuses or ignores each request, now or later. Fails unless it comes from the first idle client."""

    durable = ("waiting", "newest_key")

    def __init__(self):
        self.waiting, self.newest_key = set(), 0

    def on_client_request(self, request, value):
        names = ("client" if number == 1 else f"client {number}" for number in count(1))
        assert request.client == next(name for name in names if name not in self.waiting)
        assert request.key > self.newest_key
        self.newest_key = request.key
        self.waiting.add(request.client)
        delay, refuses = self.random.choice([0, 0.002, 0.5, 3, 3, None]), self.random.random() < 0.3
        if delay == 0:
            self.finish(request, refuses)
        elif delay is not None:
            self.after(delay, self.finish, request, refuses)

    def finish(self, request, refuses):
        self.waiting.remove(request.client)
        (self.refuse if refuses else self.answer)(request)


class Silent(Node):
    def on_client_request(self, request, value):
        pass


def clients_of(result):
    return {operation.client for operation in result.cluster.history(failed=True)}


def first_failure(node, **more):
    return next(result for seed in range(40) if not (result := storm(seed, **checked(node, **more))))


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.parametrize("kind", KINDS, ids=str)
def test_each_request_comes_from_the_first_client_that_is_not_waiting(kind, seed):
    faults = ["crash", "slow", "reorder"]  # A frozen peer would not know of the requests that wait for it.
    result = storm(seed, node=Bookkeeper, peers=1, requests=appends, invariants=[], faults=faults, **kind)
    assert result, result
    assert len(clients_of(result)) > 1


def test_final_requests_of_a_lasting_failure_have_their_own_clients():
    result = storm(0, node=Silent, requests=appends, invariants=[], down=1, shrink=False)
    history = result.cluster.history()
    assert result.unsettled and len(history) > len(result.plan.requests) / 2
    assert len({operation.client for operation in history}) == len(history)
    assert result.plan.final_requests[0].arguments[-1] in {operation.client for operation in history}


@pytest.mark.parametrize("kind", KINDS, ids=str)
def test_node_that_remembers_only_the_latest_key_of_each_client_passes(kind):
    assert all(storm(seed, **checked(LatestKey), shrink=False, **kind) for seed in range(2))


def test_refused_requests_and_those_to_dead_peers_need_no_second_client():
    class Refuses(Node):
        def on_client_request(self, request, value):
            self.refuse(request)

    result = storm(0, node=Refuses, requests=appends, invariants=[], faults=["crash"])
    assert clients_of(result) == {"client"}
    assert {len(action.arguments) for action in result.plan.requests} == {2}


def test_shrinking_chooses_the_clients_again():
    results = (storm(seed, **checked(Forgetful), shrink=False) for seed in range(40))
    seed = next(result.plan.seed for result in results if not result and len(clients_of(result)) > 1)
    result = storm(seed, **checked(Forgetful))
    assert len(clients_of(result)) > 1 and clients_of(result.shrunk()) == {"client"}
    assert "client=" not in result.cell and "key=" not in result.cell


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS, ids=str)
def test_failure_that_needs_two_clients_names_them_in_its_table_and_its_script(kind, tmp_path):
    result = first_failure(OneRowForAll, **kind)
    table = str(result).partition("requests:")[2].partition("events:")[0]
    assert table.split()[:3] == ["#", "client", "peer"] and "client 2" in table
    assert not pickle.loads(pickle.dumps(result)).shrunk()

    (tmp_path / "again.py").write_text(result.script, encoding="utf-8")
    ran = subprocess.run([sys.executable, tmp_path / "again.py"], capture_output=True, encoding="utf-8")
    assert "client='client 2'" in result.script and "Linearizable" in ran.stdout + ran.stderr


def test_plan_of_a_failed_storm_keeps_the_actions_after_the_failure():
    failed = first_failure(OneRowForAll, shrink=False, seconds=20)
    passed = storm(failed.plan.seed, **checked(LatestKey), seconds=20)
    assert failed.time < failed.plan.actions[-1].time
    assert [action[:4] for action in failed.plan.actions] == [action[:4] for action in passed.plan.actions]


def test_plan_from_an_earlier_release_keeps_its_one_client():
    plan = storm(0, node=Silent, requests=appends, invariants=[]).plan
    old = replace(plan, actions=[action[:4] for action in plan.requests])
    del vars(old)["clients_wait"]
    assert clients_of(play(pickle.loads(pickle.dumps(old)))) == {"client"}


def test_work_of_choosing_clients_is_proportional_to_the_number_of_requests():
    with mock.patch.object(Requests, "is_waiting", autospec=True, side_effect=Requests.is_waiting) as is_waiting:
        result = storm(0, node=Silent, requests=appends, invariants=[], seconds=200, faults=["slow"])
    assert len(clients_of(result)) == len(result.plan.requests) > 100
    assert is_waiting.call_count <= 3 * len(result.plan.requests)
