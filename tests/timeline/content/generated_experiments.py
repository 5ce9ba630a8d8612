"""Generates experiments with a ledger. The seeds take turns through ``OPENINGS``, so that each one is played.

To cover a new action, add an opening here and a pattern to ``experiment_claims``.
"""

from random import Random

from groupkit import Cluster, ConsensusConfig, Counter, run
from tests.timeline.eventful_runs import QUICK
from tests.timeline.headline_ledger import FRACTIONS, PAUSE, Ledger, cluster_for, ignore, make_fault

ADD = Counter.Increment(1)
# Each opening is a sequence of the steps in ``Experiment.steps``.
OPENINGS = (
    "kill; write; wait; recover; wait; joins",
    "failing disk; write",
    "dropped",
    "client started; wait; client stopped",
    "feed",
    "timers aligned",
    "delayed",
    "duplicated",
    "joins; wait; added to",
    "joins; wait; replace voter",
    "removed from",
    "leaves; write; wait; choose follower; slow disk",
    "choose leader; failing disk; write",
    "choose leader; slow disk",
    "kill; wait; wipe",
    "kill; wipe; choose follower; kill; wipe",
    "kill; recover",
    "choose leader; kill; wait; recover; wait; choose leader; kill",
    "; wait; recover; wait; ".join(["choose leader; kill"] * 3),
    "slow disk",
    "unsynced disk",
    "drifting clock; slow disk; cut",
    "election forced",
    "planned transfer",
    "cut",
    "one-way cut",
    "isolate; wait; heal link",
    "split",
    "power cut",
    "heavy loss",
    "link setting",
    "latency range; wait; wait; recover",
    "drop rule",
    "reader; wait; fault",
    "kill majority",
    "lossy links",
    *["fault"] * 2,
    "two peers",
    "nodes",
    "power cut; wait; restart",
    "power cut; wait; restart; wait; choose follower; restart",
)


class Experiment:
    """Performs steps, most of them on one chosen ``peer``, and notes them in the ledger."""

    def __init__(self, cluster, random):
        self.cluster, self.random, self.ledger = cluster, random, Ledger(cluster)
        self.ledger.is_brief = True
        self.leader = self.peer = self.client = None

    async def play(self, opening):
        """Plays the opening and perhaps another fault, with a client or with single requests, and may repair them."""
        ledger, random = self.ledger, self.random
        self.cluster.clock.pause()
        await ledger.wait(1.5)
        if random.random() < 0.6 and "reader" not in opening:
            await self.do("client started")
        await ledger.wait(1.5)
        await self.do("choose follower")
        for script in [opening, "fault"][: random.choice([1, 2])]:
            for step in script.split("; "):
                await self.do(step)
            await ledger.wait(2)
            if not (ledger.clients or ledger.looks[-1].settings or ledger.is_node) and ledger.looks[-1].serving:
                await self.do("write" if random.random() < 0.7 else "read")
            await ledger.wait(0.7)
            if random.random() < 0.6:
                ledger.recover()
                await ledger.wait(1.5)
        return ledger.close()

    async def do(self, step):
        if step == "wait":
            await self.ledger.wait(1.2)
            return
        if step in ("dropped", "delayed", "duplicated"):
            while not self.cluster.in_flight():
                await self.ledger.wait(1e-6)
            self.peer = str(self.cluster.in_flight()[0].src)
        self.leader = str(self.cluster.leader() or self.leader)
        self.steps()[step]()
        self.note(step, self.peer)

    def note(self, what, peer):
        self.ledger.done.append((self.cluster.clock.now, what, peer))

    def steps(self):
        cluster, ledger, random, leader, peer = self.cluster, self.ledger, self.random, self.leader, self.peer
        return {
            "choose leader": lambda: self.choose([leader]),
            "choose follower": lambda: self.choose([name for name in ledger.names if name not in (leader, peer)]),
            "client started": self.start_client,
            "reader": lambda: self.start_client(reads=1.0),
            "client stopped": self.stop_client,
            "write": lambda: self.call("execute", ADD),
            "read": lambda: self.call("query", Counter.Value()),
            "feed": lambda: (cluster.isolate(leader), self.call("feed", ADD)),
            "fault": lambda: make_fault(cluster, random.choice(["raft", "raft", "slow"]), random),
            "recover": ledger.recover,
            "kill": lambda: cluster.kill(peer),
            "kill majority": lambda: cluster.kill(*random.sample(ledger.names, len(ledger.names) - 1)),
            "lossy links": lambda: [setattr(cluster.link(*pair), "loss", 0.3) for pair in ("ab", "bc")],
            "power cut": lambda: cluster.kill(*ledger.names),
            "restart": lambda: cluster.restart(peer),
            "wipe": self.wipe,
            "slow disk": lambda: cluster.slow_disk(peer, 0.2),
            "failing disk": lambda: cluster.fail_disk(peer),
            "unsynced disk": lambda: cluster.unsynced_disk(peer, 0.2),
            "drifting clock": lambda: cluster.drift(peer, 1.5),
            "election forced": lambda: cluster.timeout_now(peer),
            "timers aligned": lambda: (cluster.kill(leader), cluster.align_timers()),
            "planned transfer": lambda: self.call("transfer_leadership", peer),
            "joins": lambda: self.choose([ledger.add_peer()]),
            "leaves": lambda: (cluster[peer].group.leave(), ledger.left.add(peer)),
            "added to": lambda: self.call("add_voter", peer),
            "removed from": lambda: self.call("remove_voter", peer),
            "replace voter": self.replace_voter,
            "cut": lambda: cluster.cut(leader, peer),
            "one-way cut": lambda: cluster.cut(*random.sample([leader, peer], 2), one_way=True),
            "isolate": lambda: cluster.isolate(peer),
            "heal link": lambda: cluster.heal(leader, peer),
            "split": lambda: cluster.partition(*({name} for name in ledger.names)),
            "heavy loss": lambda: cluster.set_loss(0.6),
            "latency range": lambda: cluster.set_latency((0.08, 0.1)),
            "link setting": lambda: setattr(cluster.link(leader, peer), random.choice(list(FRACTIONS)), 0.3),
            "drop rule": lambda: cluster.drop(lambda message: message.dst == peer),
            "dropped": lambda: cluster.drop_message(cluster.in_flight()[0]),
            "delayed": lambda: cluster.delay_message(cluster.in_flight()[0], 0.3),
            "duplicated": lambda: cluster.duplicate_message(cluster.in_flight()[0]),
        }

    def choose(self, names):
        self.peer = self.random.choice(names)

    def call(self, method, *arguments):
        ignore(getattr(self.cluster[self.leader].group, method)(*arguments))

    def start_client(self, **options):
        self.client = self.cluster.client(every=PAUSE, **options)
        self.ledger.clients.append((self.client.name, self.cluster.clock.now))

    def stop_client(self):
        self.client.stop()
        self.ledger.stopped_clients.add(self.client.name)

    def wipe(self):
        self.ledger.look()
        self.ledger.indexes = self.ledger.indexes | {self.peer: 0}
        self.cluster.restart(self.peer, wipe=True)

    def replace_voter(self):
        old = next(name for name in self.ledger.names if name != self.leader)
        self.call("change_voters", [self.peer], [old])


def experiment_ledger(seed):
    """Plays an experiment, and returns its ledger."""

    async def main():
        random, opening = Random(f"experiment {seed}"), OPENINGS[seed % len(OPENINGS)]
        if opening == "two peers":
            cluster, opening = Cluster(2, machine=Counter, config=ConsensusConfig(**QUICK), seed=seed), "power cut"
        elif opening == "nodes":
            cluster, opening = cluster_for("nodes", seed), "fault"
        else:  # An odd seed gives five peers, which can afford to lose two disks.
            cluster = cluster_for("raft", 2 * seed + (opening.count("wipe") > 1 or seed // len(OPENINGS) % 2))
        async with cluster:
            return await Experiment(cluster, random).play(opening)

    return run(main)
