"""Tests that watching a cluster misses no change and does not affect the run.

In random runs, the streamed statuses are compared with polling, and the digest with that of an unwatched run.
"""

import copy
import inspect
import math
import pickle
from contextlib import suppress
from itertools import groupby
from random import Random

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, GroupTerminated, Node, textbook
from groupkit.cluster import status
from groupkit.cluster.actions import do
from groupkit.cluster.recorded_calls import VERBS
from tests.fake_time import in_wall_time
from tests.helpers import INC, led, others, virtual
from tests.seeds import seeds

KINDS = {
    "members": {"machine": Counter, "config": ConsensusConfig(snapshot_every=5)},
    "bonded": {"machine": Counter, "quorum": "bonded"},
    "nodes": {"node": textbook.Raft},
}


def random_call(cluster, random, kind):
    a, b = random.sample([peer.id for peer in cluster], 2)
    if random.random() < 0.6:
        verb = random.choice([*VERBS, "heal", "restart", "thaw", "slow_disk", "freeze"])
        values = {
            "peer": a, "a": a, "b": b, "sides": [a], "rate": 2.0, "seconds": 0.05, "name": "loss", "value": 0.2,
            "latency": 0.02, "predicate": lambda message: False, "message": next(iter(cluster.in_flight()), None),
        }  # fmt: skip
        _, *parameters = inspect.signature(VERBS[verb].check).parameters.values()
        do(cluster, verb, *[values[one.name] for one in parameters if one.default is one.empty])
    elif kind == "nodes":
        cluster[cluster.leader() or a].request(1)
    else:
        group = cluster[a].group
        calls = [(group.execute, INC()), (group.feed, INC()), (group.query, None, "strong")] * 3
        calls += [
            (group.execute_many, [INC()] * 3),
            (group.feed_many, [INC()] * 3),
            (group.leave,),
            (cluster.add_peer,),
        ]
        calls += [(group.add_voter, b), (group.remove_voter, b), (group.transfer_leadership, b)]
        call, *arguments = random.choice(calls + [(bond.cut,) for bond in group.bonds()])
        call(*arguments)


async def random_run(seed, kind, pace, watched):
    cluster, random = Cluster(3, seed=seed, pace=pace, **KINDS[kind]), Random(seed)
    polled, streamed = [], []
    if watched:
        _polling = cluster.when().holds(lambda nodes: polled.append(cluster.status()) or False)
        stream, latest = aiter(cluster.when()), cluster.when().latest()
    await cluster.when().leader_elected()
    for _ in range(60):
        # The call is invalid in this state.
        with suppress(TypeError, ValueError, LookupError, RuntimeError, GroupTerminated):
            random_call(cluster, random, kind)
        if watched:
            assert latest.get() == polled[-1] == cluster.status()
        if random.random() < 0.7:
            await cluster.clock.sleep(random.choice([0.01, 0.3]))
    await cluster.close()
    if watched:
        with pytest.raises(GroupTerminated):
            async for one in stream:
                streamed.append(one)
        assert len(streamed) > 10 and streamed == [one for one, _ in groupby(polled)][1:]
    return cluster.timeline.digest()


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    "seed", [*range(4), *[pytest.param(seed, marks=pytest.mark.long) for seed in seeds(12, first=4)]]
)
def test_status_streams_match_polling_and_watching_does_not_change_the_digest(seed, kind, monkeypatch):
    monkeypatch.setattr(status, "LONG", 1)

    async def main(loop):
        assert await random_run(seed, kind, math.inf, False) == await random_run(
            seed, kind, [1, math.inf][seed % 2], True
        )

    in_wall_time(main)


@virtual
async def test_converged_resolves_when_the_only_lagging_peer_leaves():
    cluster, leader = await led()
    behind = others(cluster, leader)[0]
    cluster.link(leader, behind).latency = 1
    await cluster[leader].group.execute(INC())
    await cluster.clock.sleep(0.6)
    converged = cluster.when().converged()
    assert not converged.done()
    cluster[behind].group.leave()
    assert converged.done()


@virtual
async def test_invariant_detects_a_transient_violation_in_a_cluster_of_one_peer():
    cluster, _ = await led(1, invariants=[lambda nodes: nodes[0].machine.value != 1])
    await cluster["a"].group.execute(INC(1))
    await cluster["a"].group.execute(INC(1))
    assert len(cluster.violations) == 1


@pytest.mark.further(main=1)
@pytest.mark.parametrize("again", [copy.copy, copy.deepcopy, lambda value: pickle.loads(pickle.dumps(value))])
@virtual
async def test_a_status_can_be_copied_and_pickled(again):
    class Local(Node):
        def __init__(self):
            self.term, self.handlers, self.key = 0, {int: self.send}, lambda: 1

    for options in [*KINDS.values(), {"node": Local}]:
        cluster = Cluster(3, **options)
        await cluster.clock.sleep(5)
        now = cluster.status()
        assert again(now) == now and again(now["a"]) == now["a"] and again(now)["a"].term == now["a"].term
    assert again(Cluster(1, node=textbook.Raft)["a"].node).log == []


@pytest.mark.parametrize("fault", ["kill", "freeze", "isolate"])
@virtual
async def test_converged_waits_for_a_new_leader_after_the_old_one_fails(fault):
    cluster = Cluster(3)
    await cluster.when().converged()
    getattr(cluster, fault)(old := cluster.leader())
    await cluster.when().converged()
    assert cluster.leader() not in (None, old)
