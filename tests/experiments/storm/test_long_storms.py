"""Tests that a long storm has as many faults and requests per second as one of 40 seconds."""

from collections import Counter

import pytest

from groupkit import Node, storm
from groupkit.experiments.storm.plan import draw_node_plan, draw_plan
from tests.seeds import seeds


class Echo(Node):
    def on_client_request(self, request, value):
        self.answer(request, value)


def raft_plan(seed, seconds, kinds):
    return draw_plan(seed, peers=3, seconds=seconds, quorum="members", rules=None, allowed=kinds)


def node_plan(seed, seconds, kinds):
    return draw_node_plan(seed, 3, Echo, seconds, kinds, (), lambda random, time: time, None)


@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.parametrize("draw", [raft_plan, node_plan])
def test_every_forty_seconds_of_a_long_storm_have_their_own_faults_and_requests(draw, seed):
    actions = draw(seed, 2000, ["crash"]).actions
    kills = Counter(action.time // 40 for action in actions if action.verb == "kill")
    requests = Counter(min(action.time // 40, 49) for action in actions if action.is_client_call)
    assert sorted(kills) == sorted(requests) == list(range(50))
    assert set(kills.values()) == {1, 2, 3, 4} and 5 <= min(requests.values()) < max(requests.values()) <= 60

    repairs = Counter(-(-action.time // 40) - 1 for action in actions if action.verb == "restart")
    assert repairs == kills


@pytest.mark.parametrize(("kind", "verb"), [("full disk", "fail_disk"), ("members", "administer")])
def test_rarer_faults_grow_with_the_length_too(kind, verb):
    def times(seconds):
        return [one.time for seed in range(30) for one in raft_plan(seed, seconds, [kind]).actions if one.verb == verb]

    short, long = times(40), times(400)
    assert 4 * len(short) < len(long) < 25 * len(short)
    assert 0.35 < sum(time > 200 for time in long) / len(long) < 0.65


def test_writes_of_a_long_storm_are_distinct():
    writes = [action.sent_values[0].value for action in raft_plan(1, 400, []).actions if action.verb == "submit"]
    assert len(set(writes)) == len(writes) > 60


@pytest.mark.further
def test_built_in_raft_passes_a_long_storm_and_a_short_one_keeps_its_plan():
    assert len(storm(1, seconds=30).plan.actions) == 82  # as in version 1.4.1
    result = storm(1, seconds=200)
    assert result and len(result.plan.actions) > 300
