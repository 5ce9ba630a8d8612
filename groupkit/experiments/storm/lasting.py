"""The plan of the *lasting run* of ``down=``, in which some servers, the *victims*, crash and are never restarted."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import partial
from itertools import cycle
from random import Random
from typing import Final

from groupkit.cluster.network import nodes_of
from groupkit.experiments.storm.actions import RawAction, as_actions, in_time_order
from groupkit.experiments.storm.call import StormCall
from groupkit.experiments.storm.clocks import StormClocks
from groupkit.experiments.storm.plan import FINAL_REQUEST_SECONDS, NodeFacts, NodePlan, with_repairs
from groupkit.experiments.storm.play import play
from groupkit.nodes.roles import node_leads
from groupkit.sim.world import Seeds

MIN_FINAL_REQUESTS: Final = 15


def lasting_plan(usual: NodePlan, call: StormCall, facts: NodeFacts, clocks: StormClocks) -> NodePlan:
    """Returns the plan of the lasting run, which extends ``usual``, the seed's ordinary plan."""
    random, servers = Seeds(usual.seed).stream("down"), facts.servers
    death = round(random.uniform(0.2, 0.5) * usual.length, 3)
    leader = servers.index(_leader_at(death, usual, servers, clocks))
    in_line = [*servers[leader:], *servers[:leader]]
    (order,) = random.choices([in_line, in_line[1:], random.sample(servers, len(servers))], weights=[60, 25, 15])
    victims = tuple(order[: call.down])

    actions = [one for one in usual.actions if not (one.verb == "restart" and one.peer in victims and one.time > death)]
    kills = [(death, "kill", victim) for victim in victims]
    plan = replace(usual, actions=in_time_order([*actions, *kills]), victims=victims, main_length=usual.length)
    if "partition" in call.allowed_kinds:
        plan = _with_partitions(plan, random, [name for name in facts.names if name not in victims])

    make_request = clocks.timed(call.requests)
    if make_request is None:
        return plan
    takers = sorted(facts.request_takers, key=victims.__contains__)  # Shrinking may let a victim live.
    count = max(MIN_FINAL_REQUESTS, 3 * len(takers))  # In many protocols, only the leader answers.
    times = [plan.length + turn * FINAL_REQUEST_SECONDS for turn in range(count)]
    requests = [(time, "request", peer, make_request(random, time)) for time, peer in zip(times, cycle(takers))]
    return replace(plan, final_requests=as_actions(requests))


def _leader_at(time: float, usual: NodePlan, servers: list[str], clocks: StormClocks) -> str:
    """Runs ``usual`` up to ``time``. Returns the server with the most messages, preferring those that claim to lead."""
    cluster = clocks.play(replace(usual, invariants=(), settled=None), partial(play, until=time)).cluster
    assert cluster is not None
    leaders = {node.id for node in nodes_of(cluster).nodes() if node_leads(node)}
    messages = Counter(peer for _, _, _, sender, receiver, _ in cluster.recorder.sent for peer in (sender, receiver))
    return max(servers, key=lambda server: (server in leaders, messages[server]))


def _with_partitions(plan: NodePlan, random: Random, live: list[str]) -> NodePlan:
    """Adds the repairs, and then cuts off each ``live`` peer once, so that the turn to lead reaches a victim."""
    actions: list[RawAction] = list(with_repairs(plan))
    end = max(time for time, *_ in actions)
    for name in random.sample(live, len(live)):
        start = round(end + random.uniform(1, 4), 3)
        end = round(start + random.uniform(3, 5), 3)  # longer than common election timeouts
        actions += [(start, "partition", (name,)), (end, "heal")]
    return replace(
        plan, kinds=tuple(dict.fromkeys([*plan.kinds, "partition"])), actions=as_actions(actions), length=end
    )
