"""Runs with random faults, in which the simulator's live state is noted as evidence that needs no recording."""

import random
from collections import defaultdict
from dataclasses import dataclass, field
from functools import cache
from typing import Any, NamedTuple
from unittest.mock import patch

from groupkit import Cluster, Rules, run
from groupkit.raft.protocol import Raft

KINDS = ("random", "stops", "loss", "disk", "latency", "one way", "drift", "mixed")


class Sample(NamedTuple):
    time: float
    linked: set  # the running peers with uncut links to a majority
    connected: set  # those that also have bonds to a majority
    roles: dict  # of the running peers
    hearing: set  # the peers that lead, or have recently heard from a leader
    overdue: set  # the peers whose election timer should have expired


@dataclass
class Watched:
    timeline: Any = None
    samples: list = field(default_factory=list)
    attempts: list = field(default_factory=list)  # (time, peer, whether it was connected to a majority)
    # (candidate, term, is pre-vote) -> (time, the voters that the candidate itself had counted)
    counts: dict = field(default_factory=lambda: defaultdict(list))


def schedule_faults(cluster, kind, draw):
    names = [peer.id for peer in cluster]
    if kind in ("random", "drift", "mixed"):
        cluster.at(4, "random_faults", draw.randrange(10**6))
    for time in 5 + draw.random(), 25 + draw.random():
        match draw.choice(["loss", "disk", "latency"]) if kind == "mixed" else kind:
            case "loss":
                cluster.at(time, "set_loss", round(draw.uniform(0.5, 0.8), 2))
            case "latency":
                cluster.at(time, "set_latency", round(draw.uniform(0.8, 3), 2))
            case "disk":
                for name in draw.sample(names, draw.randint(2, len(names))):
                    cluster.at(time, "slow_disk", name, round(draw.uniform(0.3, 4), 1))
            case "drift":
                cluster.at(time, "drift", draw.choice(names), draw.choice([0.3, 0.6, 2, 5]))
            case "one way":
                for deaf in draw.sample(names, len(names) // 2 + 1):
                    for name in draw.sample([name for name in names if name != deaf], len(names) - draw.randint(1, 2)):
                        cluster.at(time, "cut", name, deaf, True)
            case "stops":
                for name in draw.sample(names, len(names) // 2 + 1):
                    cluster.at(time + 3 * draw.random(), draw.choice(["kill", "freeze", "isolate"]), name)
        if kind not in ("random", "drift"):
            cluster.at(time + draw.uniform(5, 13), "recover")


def sample_of(world):
    running = [process for process in world.processes.values() if process.alive and not process.frozen]
    hosts = {process.id: host for process in running for host in process.hosts.values()}

    def are_linked(a, b):
        return not (world.link(a, b).cut or world.link(b, a).cut)

    def with_majority(reaches):
        return {a for a in hosts if 2 * sum(a == b or reaches(a, b) for b in hosts) > len(world.processes)}

    return Sample(
        time=world.now,
        linked=with_majority(are_linked),
        connected=with_majority(lambda a, b: are_linked(a, b) and b in hosts[a].bonds and a in hosts[b].bonds),
        roles={name: host.node.role for name, host in hosts.items()},
        hearing={name for name, host in hosts.items() if host.node.has_live_leader()},
        overdue={name for name, host in hosts.items() if host.running and host.election_timer.due < world.now},
    )


@cache
def watched_run(seed):
    draw, watched = random.Random(seed), Watched()
    rules = Rules(pre_vote=draw.random() < 0.65, check_quorum=draw.random() < 0.8)
    start_election, count_votes = Raft.start_election, Raft.count_votes

    async def main():
        async with Cluster(draw.choice([3, 4, 5]), seed=seed, rules=rules) as cluster:
            world = cluster._run.world

            def on_start(node, why, **options):
                if why != ("pre_vote_won",):
                    watched.attempts.append((world.now, node.id, node.id in sample_of(world).connected))
                start_election(node, why, **options)

            def on_count(node):
                watched.counts[node.id, node.term + node.in_pre_vote, node.in_pre_vote].append(
                    (world.now, set(node.votes_granted))
                )
                return count_votes(node)

            def take_sample():
                watched.samples.append(sample_of(world))
                world.at(world.now + draw.uniform(0.02, 0.1), take_sample)

            cluster.client(every=0.7, timeout=3)
            schedule_faults(cluster, KINDS[seed % len(KINDS)], draw)
            world.at(4, take_sample)
            with patch.object(Raft, "start_election", on_start), patch.object(Raft, "count_votes", on_count):
                await cluster.clock.advance(45)
        watched.timeline = cluster.timeline

    run(main)
    return watched
