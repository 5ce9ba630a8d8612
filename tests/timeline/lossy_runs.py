"""Generates runs that lose acknowledged writes, and determines the losses without reading the recording.

The state machine keeps a list of distinct commands. A write is lost if it was acknowledged, but is missing from the
last leader's list.
"""

from random import Random

from groupkit import Cluster, ConsensusConfig, Rules, StateMachine, textbook
from tests.timeline.eventful_runs import QUICK, quietly


class Journal(StateMachine):
    def __init__(self):
        self.commands = []

    def apply(self, command, ctx):
        self.commands.append(command)

    def query(self, query):
        return list(self.commands)


class VotesForAnyLog(textbook.Raft):
    def grants_vote(self, candidate, term, last_index, last_term):
        return term == self.term and self.vote in (None, candidate)


class CommitsAlone(textbook.Raft):
    def can_commit(self, index):
        return self.term_at(index) == self.term


class AnswersAtOnce(textbook.Raft):
    def on_client_request(self, request, command):
        super().on_client_request(request, command)
        if self.role == "leader" and self.requests.pop(len(self.log), None):
            self.answer(request, None)


class Play:
    """Drives a cluster, and keeps the future and the commands of each request."""

    def __init__(self, cluster, seed, is_node):
        self.cluster, self.random, self.calls = cluster, Random(seed), []
        self.is_node = is_node
        self.wait = cluster.clock.advance

    def write(self, name):
        commands = [
            f"w{len(self.calls)}.{place}" for place in range(1 if self.is_node else self.random.choice([1, 1, 3]))
        ]
        peer = self.cluster[name]
        if self.is_node:
            future = peer.request(commands[0])
        else:
            future = peer.group.execute_many(commands, timeout=self.random.choice([None, 0.004, 0.5]))
        self.calls.append((quietly(future), commands))

    async def writes(self, names, rounds):
        for _ in range(rounds):
            for name in self.random.sample(names, len(names)):
                self.write(name)
            await self.wait(self.random.uniform(0.05, 0.3))

    async def roles(self):
        """Makes some writes, and then returns the leader and the other peers."""
        await self.cluster.when().leader_elected()
        await self.wait(0.5)
        names = [str(peer.id) for peer in self.cluster]
        await self.writes(names, 2)
        leader = str(self.cluster.leader())
        return leader, [name for name in names if name != leader]

    async def end(self, names):
        """Lets these peers elect a leader and commit more writes, then notes which commands that leader has."""
        await self.wait(5)
        await self.writes(names, 2)
        await self.wait(3)
        node = self.cluster[self.cluster.leader()].node
        self.kept = {_unwrapped(command) for _, command in node.log} if self.is_node else set(node.machine.commands)
        acknowledged = [future.done() and not future.cancelled() and not future.exception() for future, _ in self.calls]
        self.applied = [len(self.kept.intersection(commands)) for _, commands in self.calls]
        self.lost = [(len(commands) - n) * ok for (_, commands), n, ok in zip(self.calls, self.applied, acknowledged)]
        self.timeline = self.cluster.timeline.until(self.cluster.clock.now)


def _unwrapped(command):
    return command["command"] if isinstance(command, dict) else command


async def wiped(play, is_back):
    leader, (wiped, stale) = await play.roles()
    play.cluster.kill(stale)
    await play.writes([leader, wiped], play.random.randint(2, 6))
    play.cluster.kill(leader, wiped)
    play.cluster.restart(wiped, wipe=True)
    play.cluster.restart(stale)
    await play.wait(5)
    await play.writes([wiped, stale], 2)
    if is_back:
        play.cluster.restart(leader)
    await play.end([wiped, stale])
    return f"{stale} was elected without them, after {wiped} restarted with an empty disk"


async def unsynced(play, is_back):
    leader, others = await play.roles()
    await play.wait(3)
    for name in [leader, *others] if is_back else others:
        play.cluster.unsynced_disk(name, 2.5)
    await play.writes([leader, *others], play.random.randint(2, 5))
    play.cluster.kill(leader, *others)
    for name in [leader, *others] if is_back else others:
        play.cluster.restart(name)
    await play.end(others)
    return "crashed before their disks had synced them"


async def stale_wins(play, is_back):
    leader, (other, stale) = await play.roles()
    play.cluster.kill(stale)
    await play.writes([leader, other], play.random.randint(2, 6))
    play.cluster.kill(leader)
    play.cluster.drift(other, 0.01)
    play.cluster.kill(other)
    play.cluster.restart(other)
    play.cluster.restart(stale)
    await play.wait(5)
    play.cluster.drift(other, 1)
    await play.writes([stale, other], 2)
    if is_back:
        play.cluster.restart(leader)
    await play.end([other, stale])
    return f"{stale} was elected without them"


async def split(play, is_back):
    leader, (witness, *others) = await play.roles()
    play.cluster.partition({leader, witness}, set(others))
    await play.wait(3)
    await play.writes([witness, leader, *others, *others], play.random.randint(2, 6))
    await play.wait(1)
    if not is_back:
        play.cluster.kill(leader)
    play.cluster.heal()
    await play.end(others)
    if play.cluster.timeline.meta.get("protocol") == "CommitsAlone":
        return f"{leader} committed without a majority"
    return "led at the same time"


async def random_faults(play, is_back):
    cluster, random = play.cluster, play.random
    leader, others = await play.roles()
    names = [leader, *others]
    for _ in range(8):
        cluster.heal()
        if random.random() < 0.5:
            cluster.isolate(random.choice(names))
        if random.random() < 0.3:
            cluster.unsynced_disk(random.choice(names), random.choice([0.3, 3]))
        await play.writes([name for name in names if cluster[name].alive], 2)
        for name in random.sample(names, 2):
            if cluster[name].alive:
                cluster.kill(name)
            if random.random() < 0.7:
                cluster.restart(name, wipe=random.random() < 0.4)
        await play.wait(random.choice([0.01, 1.5]))
    cluster.recover()
    await play.wait(5)
    for name in names:  # after a wipe, a leader and a follower may not find a common entry
        cluster.mend_disk(name)
        cluster.kill(name)
        cluster.restart(name)
    await play.end(names)
    return ""


CAUSES = {
    "wiped": (wiped, 3, {}),
    "unsynced": (unsynced, 3, {}),
    "rule off": (stale_wins, 3, {"rules": Rules().without("log_up_to_date")}),
    "bonded": (split, 5, {"quorum": "bonded"}),
    "node wiped": (wiped, 3, {"node": textbook.Raft}),
    "node votes for any log": (stale_wins, 3, {"node": VotesForAnyLog}),
    "node commits alone": (split, 5, {"node": CommitsAlone}),
    "node answers at once": (split, 5, {"node": AnswersAtOnce}),
    "random": (random_faults, 3, {}),
}


async def lossy_run(cause, seed, is_back):
    """Returns the ``Play`` of a run. Its ``why`` is a phrase that the explanation of the loss must contain."""
    script, peers, options = CAUSES[cause]
    if "node" not in options:
        config = ConsensusConfig(**QUICK, snapshot_every=4 if seed % 2 else None)
        options = {**options, "machine": Journal, "config": config}
    async with Cluster(peers, seed=seed, strict=False, **options) as cluster:
        play = Play(cluster, seed, "node" in options)
        play.why = await script(play, is_back)
    return play
