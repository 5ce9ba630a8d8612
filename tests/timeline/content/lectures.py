"""Plays *lectures*: generated sequences of experiments on one cluster, which settles after each of them."""

import asyncio
from dataclasses import dataclass
from random import Random
from typing import Any, NamedTuple

from groupkit import Cluster, ConsensusConfig, Rules, StateMachine
from groupkit.pictures.page.outage_data import outages_as_json
from tests.timeline.eventful_runs import QUICK
from tests.timeline.headline_ledger import Ledger, ignore

POLL_INTERVAL = 0.05
WHO = r"(?:leader|followers?|peers?|all \d peers|\d peers)[^:]*?"


@dataclass(frozen=True)
class Sell:
    ticket: int


class Tickets(StateMachine):
    """Returns the number of tickets sold, so a read is stale if it returns less than an earlier write did."""

    def __init__(self):
        self.sold = []

    def apply(self, command, ctx):
        self.sold.append(command.ticket)
        return len(self.sold)

    def query(self, _):
        return len(self.sold)


class Call(NamedTuple):
    text: str  # such as "write Sell 3 at a"
    start: float
    future: Any
    newest: int  # the highest result that a write had returned by ``start``


class Lecture:
    """Each experiment acts, and returns a pattern that every wording of the heading must match, or None to pass."""

    def __init__(self, seed):
        self.random = random = Random(f"lecture {seed}")
        rules = Rules().without("check_quorum", "pre_vote") if seed % 3 == 0 else Rules()
        config = ConsensusConfig(**QUICK)
        self.cluster = Cluster(random.choice([3, 5, 5]), machine=Tickets, config=config, rules=rules, seed=seed)
        self.ledger = Ledger(self.cluster)
        self.names, self.calls, self.slow_disks = self.ledger.names, [], set()
        self.sold = []  # the longest list of tickets that any peer has had
        if seed % 2:
            self.cluster.client(every=0.1, command=Sell(0))

    async def settle(self):
        self.ledger.look()
        settled = self.cluster.clock.settle()
        while not settled.done():
            poll = self.cluster.clock.sleep(POLL_INTERVAL)
            await asyncio.wait([settled, poll], return_when=asyncio.FIRST_COMPLETED)
            poll.cancel()
            self.ledger.look(at_links=False)
        self.sold = max([self.sold, *(list(peer.node.machine.sold) for peer in self.cluster if peer.alive)], key=len)

    async def experiment(self):
        """Plays a random experiment, and returns its pattern and the incident that a live chart then shows."""
        self.start, self.before = self.cluster.clock.now, self.ledger.looks[-1]
        self.running = sorted(self.before.terms.keys() - self.before.frozen)
        self.roles = {name: self.cluster[name].group.status().role for name in self.before.terms}
        faults = [self.kill, self.kill_several, self.freeze, self.isolate, self.split, self.slow_disk, self.degrade]
        others = [self.bounce, self.hand_over, self.write, self.race, self.retry, self.kill_and_write]
        frequent = [self.read, self.restart, self.recover]
        if self.running and self.random.random() < 0.2:  # With autopause, no time passes after a weak read.
            frequent.remove(self.read)
            await self.cluster[self.victim()].group.query("earlier", consistency="weak")
        pattern = None
        while pattern is None:
            pattern = await self.random.choice([*faults, *others, *frequent * 3] if self.running else frequent)()
        await self.settle()
        return pattern, outages_as_json(self.cluster.timeline, 100)["incidents"][-1]

    def victim(self):
        return self.random.choice([*self.running, *sorted(self.before.serving) * 2])

    async def kill(self):
        self.cluster.kill(peer := self.victim())
        return rf"\w+ {peer} killed: "

    async def kill_several(self):
        if len(self.running) > 2:
            self.cluster.kill(*self.random.sample(self.running, self.random.choice([2, 3])))
            return rf"{WHO} killed: "

    async def kill_and_write(self):
        pattern = await self.kill()
        await self.write()
        return pattern

    async def bounce(self):
        self.cluster.kill(peer := self.victim())
        await self.ledger_sleep(0.4)
        self.cluster.restart(peer)
        return rf"\w+ {peer} down for 400 ms: "

    async def ledger_sleep(self, seconds):
        self.ledger.look()
        await self.cluster.clock.sleep(seconds)
        self.ledger.look()

    async def restart(self):
        if self.before.down:
            self.cluster.restart(peer := self.random.choice(sorted(self.before.down)))
            return rf"peer {peer} restarted: "

    async def freeze(self):
        self.cluster.freeze(peer := self.victim())
        return rf"\w+ {peer} frozen: "

    async def isolate(self):
        if not self.before.cut:
            self.cluster.isolate(peer := self.victim())
            return rf"\w+ {peer} isolated: "

    async def split(self):
        if not self.before.cut and len(self.names) == 5:
            self.cluster.partition(set(self.random.sample(self.names, 2)))
            return rf"({WHO} split off|network split): "

    async def slow_disk(self):
        if not self.slow_disks:
            self.slow_disks.add(peer := self.victim())
            self.cluster.slow_disk(peer, 0.08)
            return rf"slow disk on \w+ {peer}: "

    async def degrade(self):
        if self.before.settings:
            return None
        if self.random.random() < 0.5:
            self.cluster.set_loss(0.2)
            return "20 % packet loss: "
        self.cluster.set_latency(0.04)
        return "40 ms latency: "

    async def recover(self):
        before = self.before
        faults = {"restarted": before.down, "thawed": before.frozen, "(reconnected|healed)": before.cut}
        faults |= {r"end of \d": before.settings, "end of slow disk": self.slow_disks}
        repairs = [f"(?=[^:]*{words})" for words, fault in faults.items() if fault]
        if repairs:
            self.ledger.recover()
            self.slow_disks = set()
            return "".join(repairs) + "|faults repaired: " * (len(repairs) > 1)

    async def hand_over(self):
        for leader in self.before.serving:
            peer = self.random.choice([name for name in self.names if name != leader])
            ignore(self.cluster[leader].group.transfer_leadership(peer))
            return rf"(leadership handed from {leader}|handover|planned transfer) to {peer}"

    def call(self, text, start_request):
        results = [op.output for op in self.cluster.history() if op.ret is not None and isinstance(op.input, Sell)]
        newest = max((result for result in results if isinstance(result, int)), default=0)
        ignore(future := start_request())
        self.calls.append(Call(text, self.cluster.clock.now, future, newest))
        return text

    async def write(self, ticket=None, **options):
        peer, ticket = self.random.choice(self.names), ticket or len(self.calls) + 1
        group = self.cluster[peer].group
        return self.call(f"write “Sell {ticket}” at {peer}", lambda: group.execute(Sell(ticket), **options))

    async def race(self):
        return rf"(?=.*{await self.write()})(?=.*{await self.write()})|write at"

    async def retry(self):
        ticket = len(self.calls) + 1
        await self.write(ticket, timeout=0.005)
        await self.ledger_sleep(0.1)
        return rf".*{await self.write(ticket)}|write “Sell {ticket}” was retried|write at"

    async def read(self):
        peer, consistency = self.random.choice(self.names), self.random.choice(["weak", "weak", "strong"])
        group = self.cluster[peer].group
        return "(stale )?" + self.call(f"read “sold” at {peer}", lambda: group.query("sold", consistency=consistency))
