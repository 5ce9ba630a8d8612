"""Writes runs in which 0.11.0 skipped a check:  python tests/data/write_unchecked.py

Run it with that release of groupkit. ``tests/releases/test_unchecked_runs.py`` replays and forks them.
"""

import json
from enum import Enum
from itertools import combinations, count
from pathlib import Path

from groupkit import Cluster, Node, StateMachine, Timeline, fork, replay, run
from groupkit.invariants import RAFT_SAFETY

FOLDER = Path(__file__).parent / "unchecked-0.11.0"
Role = Enum("Role", "FOLLOWER LEADER")
TICKETS = count()


class Server(Node):
    """Leads in the first term, and commits whatever it is sent."""

    def __init__(self):
        self.role, self.term, self.leader, self.log, self.committed = Role.LEADER, 1, self.id, [], 0

    def start_election(self):
        self.term += 1

    def on_client_request(self, request, value):
        self.log.append((1, value))
        self.committed += 1
        self.answer(request, self.committed)


class Saves(Server):
    durable = ("log",)


class Shop(StateMachine):
    def __init__(self):
        self.stock, self.ticket = dict.fromkeys(range(100), "in stock"), None

    def apply(self, command, ctx):
        if command == "wrong":
            self.ticket = next(TICKETS)


def same_order(nodes):
    return all(x == y for one, other in combinations(nodes, 2) for x, y in zip(one.log, other.log))


async def enum_role(cluster):
    cluster.timeout_now("a")


async def reused_key(cluster):
    for value in "xy":
        await cluster["a"].request(("write", value), key=1)


async def forgotten_entry(cluster):
    for value in "xy":
        await cluster["a"].request(value)
        cluster.kill("a")
        cluster.restart("a")


async def busy_disks(cluster):
    for peer in "ab":
        cluster.slow_disk(peer, 0.1)
        cluster.client(rate=20, peer=peer, command=peer)
        await cluster.clock.sleep(0.01)


async def different_machines(cluster):
    leader = await cluster.when().leader_elected()
    await cluster[leader].group.execute_many(["wrong", *["right"] * 300])
    await cluster.clock.sleep(2)


SCRIPTS = {  # each with its number of peers, and the arguments that a replay needs, too
    enum_role: (1, {"node": Server}),
    reused_key: (1, {"node": Server}),
    forgotten_entry: (1, {"node": Server, "invariants": RAFT_SAFETY}),
    busy_disks: (2, {"node": Saves, "invariants": [same_order]}),
    different_machines: (2, {"machine": Shop}),
}


async def played(script):
    peers, code = SCRIPTS[script]
    cluster = Cluster(peers, seed=1, **code)
    await script(cluster)
    await cluster.clock.sleep(0.5)
    return cluster


def facts_of(cluster):
    return [len(cluster.violations), len(cluster.history()), cluster.timeline.digest()]


async def repeated(script):
    """Returns the facts of a replay of the stored run, and of a fork with other random numbers."""
    timeline, (_, code) = Timeline.load(FOLDER / f"{script.__name__}.jsonl.gz"), SCRIPTS[script]
    other = fork(timeline, at=0, seed=2, **code)
    await other.clock.advance(timeline.end)
    return {"replay": facts_of(replay(timeline, **code)), "fork": facts_of(other)}


async def write():
    FOLDER.mkdir(exist_ok=True)
    facts = {}
    for script in SCRIPTS:
        (await played(script)).timeline.save(FOLDER / f"{script.__name__}.jsonl.gz")
        facts[script.__name__] = await repeated(script)
    (FOLDER / "facts.json").write_text(json.dumps(facts) + "\n", encoding="utf-8")


if __name__ == "__main__":
    run(write)
