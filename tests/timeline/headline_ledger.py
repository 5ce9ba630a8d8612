"""Generates runs together with a ledger, which is polled from the live cluster after each event.

Tests use the ledger as a reference for what is derived from the recording.
"""

from bisect import bisect_right
from functools import cache
from itertools import groupby, permutations
from random import Random
from typing import NamedTuple

from groupkit import Cluster, ConsensusConfig, Counter, fork, run, textbook
from groupkit.cluster.network import run_of
from groupkit.timeline.content.headline import headline_of
from tests.timeline.eventful_runs import QUICK

KINDS = ("raft", "slow", "no client", "random", "nodes", "fork", "two harms")
HARMS = ("outage", "stuck", "slowdown")
PAUSE = 0.1  # seconds between a response and the client's next request
FRACTIONS = {"loss": "packet loss", "duplicate": "duplicate", "reorder": "reorder"}  # link settings and their names
PLACES = {"east": ["a", "b"], "west": ["c", "d"], "north": ["e"]}


def peers_in(place):
    """Returns the peers of a place, including the one that ``Ledger`` may add to north."""
    return {*PLACES[place], *("f" if place == "north" else "")}


class Look(NamedTuple):
    """The state of the cluster after the last event at one point in time."""

    time: float
    leaders: frozenset
    serving: frozenset  # the leaders that have a majority
    down: frozenset
    frozen: frozenset
    cut: frozenset
    settings: frozenset  # such as "40 % packet loss", "40 % packet loss at c" or "40 % packet loss on link a→c"
    committed: int
    terms: dict  # of the running peers
    indexes: dict  # the highest commit index of each peer since its disk was last wiped
    logs: dict  # the (index, term) of each entry of the running peers
    voters: frozenset  # according to the latest leader


class Ledger:
    def __init__(self, cluster):
        self.cluster, self.names = cluster, [str(peer.id) for peer in cluster]
        self.links = {pair: cluster.link(*pair) for pair in permutations(self.names, 2)}
        self.is_node = "protocol" in cluster.timeline.meta
        self.latency = self.links["a", "b"].latency
        self.looks, self.stood, self.clients, self.live = [], {}, [], []
        self.harms = []  # (kind, start, end) of each problem that ``two_harms`` has caused
        self.is_brief = False  # To save time, poll the links only after an action, and collect no ``live`` headlines.
        self.logs = {}
        self.command_ids = {}  # by (index, term); the copies of a command share an id
        self.discards = []  # (time, peer, entry) for each entry that a running peer removed from its log
        self.done = []  # (time, what, peer) of each action that a ``Look`` does not show
        self.left, self.stopped_clients = set(), set()  # the names of peers and of clients
        self.recoveries = []  # the time of each ``recover``
        self.indexes = dict.fromkeys(self.names, 0)
        self.look()

    def look(self, *, at_links=True):
        cluster = self.cluster
        down = {name for name in self.names if not cluster[name].alive}
        running = [cluster[name] for name in self.names if name not in down | self.left]
        peers = {str(peer.id): peer.node if self.is_node else peer.group.status() for peer in running}
        frozen = {name for name in peers if cluster[name].frozen}
        cut = {pair for pair, link in self.links.items() if link.is_cut} if at_links else self.looks[-1].cut
        settings = self.settings() if at_links else self.looks[-1].settings
        for name in self.names:  # A peer that has started an election ignores its leader until it hears from it.
            peer = peers.get(name)
            stands = peer and not peer.leader and (peer.role == "candidate" or self.stood.get(name) == peer.term)
            self.stood[name] = peer.term if stands else None
        leaders, serving = {name for name, peer in peers.items() if peer.role == "leader"}, set()
        for leader in leaders - frozen:
            reached = [name for name in peers.keys() - frozen if not {(name, leader), (leader, name)} & cut]
            loyal = [name for name in reached if peers[name].term <= peers[leader].term and self.stood[name] is None]
            if 2 * len(loyal) > len(self.names):
                serving.add(leader)
        committed = max([one.committed for one in (*peers.values(), *self.looks[-1:])], default=0)
        sets = leaders, serving, down, frozen, cut, settings
        voters = self.looks[-1].voters if self.looks else frozenset(self.names)
        if leaders and not self.is_node:
            voters = frozenset(cluster[max(leaders, key=lambda name: peers[name].term)].group.voters())
        logs = {name: self.log(name) for name in peers}
        for name, old in self.looks[-1].logs.items() if self.looks else ():
            if logs.get(name, old) is not old:
                self.discards += [(cluster.clock.now, name, entry) for entry in old - logs[name]]
        if self.looks and self.looks[-1].time == cluster.clock.now:
            self.looks.pop()
        self.indexes = self.indexes | {name: max(self.indexes[name], peer.committed) for name, peer in peers.items()}
        terms = {name: peer.term for name, peer in peers.items()}
        self.looks.append(Look(cluster.clock.now, *map(frozenset, sets), committed, terms, self.indexes, logs, voters))

    def log(self, name):
        [host] = run_of(self.cluster).world.processes[name].hosts.values()
        log = host.node.log
        length = len(log) if self.is_node else log.last_index
        term_at = (lambda index: log[index - 1][0]) if self.is_node else log.term_including_compacted
        last = length, length and term_at(length)
        if last not in self.logs:  # By the Log Matching property, the last entry identifies a log.
            self.logs[last] = {(index, term_at(index)) for index in range(1, length + 1)}
            for index in () if self.is_node else range(log.snapshot_index + 1, length + 1):
                term, _, command_id = log.entry_at(index)
                self.command_ids[index, term] = command_id
        return self.logs[last]

    def add_peer(self):
        name = str(self.cluster.add_peer(place="north" if len(self.names) == 5 else None).id)
        self.names.append(name)
        self.links = {pair: self.cluster.link(*pair) for pair in permutations(self.names, 2)}
        self.indexes = self.indexes | {name: 0}
        return name

    def recover(self):
        self.recoveries.append(self.cluster.clock.now)
        self.cluster.recover()

    def settings(self):
        having = {}
        for pair, link in self.links.items():
            for setting, noun in FRACTIONS.items():
                if fraction := getattr(link, setting):
                    having.setdefault(f"{100 * fraction:g} % {noun}", []).append(pair)
            if link.latency != self.latency:
                amount = "–".join(f"{1000 * seconds:g}" for seconds in sorted(set(link.latency)))
                having.setdefault(f"{amount} ms latency", []).append(pair)
        return {text + scope for text, pairs in having.items() for scope in self.scopes(set(pairs))}

    def scopes(self, pairs):
        """Yields each true description of where these links are. "" means everywhere."""
        if pairs == self.links.keys():
            yield ""
        yield from (f" at {name}" for name in self.names if all(pair in pairs for pair in self.links if name in pair))
        for place in PLACES:
            own = peers_in(place).intersection(self.names)
            if all(pair in pairs for pair in self.links if len(own.intersection(pair)) == 1):
                yield f" at {place}"
        yield from (f" on link {src}→{dst}" for src, dst in pairs)
        yield from (f" on link {src}–{dst}" for src, dst in pairs if (dst, src) in pairs)

    async def wait(self, seconds):
        self.look()
        end = self.cluster.clock.now + seconds
        while self.cluster.clock.now < end:
            is_idle = self.looks[-1].terms.keys() <= self.looks[-1].frozen and not self.has_client()
            await (self.cluster.clock.advance(seconds) if is_idle else self.cluster.clock.step())  # Idle: no events.
            self.look(at_links=not self.is_brief)
            if len(self.looks) % 50 == 0 and not self.is_brief:  # as a live widget does
                self.live.append((self.looks[-1], headline_of(self.cluster.timeline)))

    def has_client(self):
        return len(self.clients) > len(self.stopped_clients)

    def close(self):
        self.end, self.timeline = self.cluster.clock.now, self.cluster.timeline.until(self.cluster.clock.now)
        self.answers = [call for call in self.cluster.history() if call.ret is not None]
        return self

    def missed_seconds(self, start, end):
        """Returns how long the healthy cluster would have needed for the responses missing from this interval."""
        calm_end = self.harms[0][1]
        usual = sum(calm_end - 2 < call.ret <= calm_end for call in self.answers) / 2
        return end - start - sum(start < call.ret <= end for call in self.answers) / usual

    def at(self, time):
        return self.looks[bisect_right(self.looks, time, key=lambda look: look.time) - 1]

    def between(self, start, end):
        return [self.at(start), *(look for look in self.looks if start < look.time <= end)]

    def outages(self):
        """Returns (start, end) of each interval without a serving leader, including the first election.

        The last end may be infinite.
        """
        changes = [next(looks) for _, looks in groupby(self.looks, lambda look: bool(look.serving))]
        ends = [look.time for look in changes[1:]] + [float("inf")]
        return [(look.time, end) for look, end in zip(changes, ends) if not look.serving]

    def waits(self, clients=None):
        """Returns (start, end) of each interval from a client's request to its next success. An end may be infinite."""
        waits = []
        for client, start in clients or self.clients:
            for time in sorted(call.ret for call in self.answers if call.client == client):
                waits.append((start, time))
                start = time + PAUSE
            if client not in self.stopped_clients:
                waits.append((start, float("inf")))
        return waits


def make_fault(cluster, kind, random):
    names = [str(peer.id) for peer in cluster]
    leader = str(cluster.leader() or "a")
    peer, other = random.sample(names, 2)
    peer = random.choice([peer, leader])
    if kind == "slow":
        faults = [
            lambda: cluster.set_loss(random.choice([0.1, 0.25])),
            lambda: cluster.set_latency(0.12, peer=peer),
            lambda: cluster.set_latency(0.09),
        ]
    else:
        faults = [
            lambda: cluster.kill(peer),
            lambda: cluster.kill(leader),
            lambda: cluster.kill(*(name for own in PLACES.values() if leader in own for name in own if name in names)),
            lambda: cluster[peer].alive and cluster.freeze(peer),
            lambda: cluster.isolate(peer),
            lambda: cluster.partition({peer, other}),
        ]
    random.choice(faults)()


async def play(cluster, kind, seed):
    random, ledger = Random(f"{kind} {seed}"), Ledger(cluster)
    cluster.clock.pause()
    if kind == "two harms":
        return await two_harms(ledger, random, *list(permutations(HARMS, 2))[seed % 6])
    await ledger.wait(random.choice([0, 1.5]))
    for peer in [] if kind == "no client" else random.choice([[None], [cluster.leader() or "a"], [None, "b"]]):
        ledger.clients.append((cluster.client(every=PAUSE, peer=peer).name, cluster.clock.now))
    await ledger.wait(random.choice([2, 3]))
    if kind == "random":
        cluster.random_faults(seed)
        for _ in range(random.randint(2, 6)):
            await ledger.wait(2)
        return ledger.close()
    return await disturb(ledger, kind, random)


def ignore(future):
    future.add_done_callback(lambda done: done.cancelled() or done.exception())


async def two_harms(ledger, random, larger, smaller):
    """Causes two problems in random order. The ``smaller`` one may last longer if it affects only a few clients."""
    cluster = ledger.cluster
    await ledger.wait(1.5)
    home = next(name for name in ledger.names if name != cluster.leader())
    for peer in [home, *[cluster.leader()] * random.choice([1, 3])]:
        ledger.clients.append((cluster.client(every=PAUSE, peer=peer).name, cluster.clock.now))
    await ledger.wait(2.5)
    for harm, cost in random.sample([(larger, random.uniform(3, 4)), (smaller, random.uniform(1, 1.3))], 2):
        start = cluster.clock.now
        if harm == "outage":
            cluster.freeze(*(name for name in ledger.names if name != cluster.leader()))
            await ledger.wait(cost - 0.6)  # an election follows
        elif harm == "stuck":
            cluster.kill(home)
            await ledger.wait(cost * len(ledger.clients))
        else:
            cluster.set_latency(0.11)
            await ledger.wait(cost / 0.65)
        if not ledger.harms or random.random() < 0.6:
            ledger.recover()
            await ledger.wait(2.5)
        ledger.harms.append((harm, start, cluster.clock.now))
    return ledger.close()


async def disturb(ledger, kind, random):
    cluster = ledger.cluster
    for left in reversed(range(random.choice([1, 1, 2, 3]))):
        for _ in range(random.choice([1, 1, 1, 2])):
            make_fault(cluster, kind, random)
            await ledger.wait(random.choice([0.2, 2.5, 4]))
        if left or random.random() < 0.6:
            ledger.recover()
            await ledger.wait(2.5)
    return ledger.close()


def cluster_for(kind, seed):
    if kind == "nodes":
        return Cluster(3 + 2 * (seed % 2), node=textbook.Raft, seed=seed)
    places = PLACES if seed % 2 else None
    return Cluster(3 + 2 * (seed % 2), machine=Counter, config=ConsensusConfig(**QUICK), places=places, seed=seed)


@cache
def ledger_of(kind, seed):
    """Returns the ledger of a generated run. The kind "fork" continues a finished run with a different seed."""

    async def main():
        async with cluster_for(kind, seed) as cluster:
            original = await play(cluster, kind, seed)
        if kind != "fork":
            return original
        async with fork(original.timeline, seed=seed + 1000) as cluster:
            ledger = Ledger(cluster)
            ledger.looks, ledger.stood, ledger.clients = original.looks, original.stood, original.clients
            ledger.discards, ledger.command_ids = original.discards, original.command_ids
            ledger.latency, ledger.indexes, ledger.recoveries = original.latency, original.indexes, original.recoveries
            ledger.recover()
            await ledger.wait(2)
            return await disturb(ledger, kind, Random(seed))

    return run(main)
