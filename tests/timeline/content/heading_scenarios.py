"""Plays seeded scenarios, and returns the heading of each together with the run's DataFrames.

A scenario is a few notebook cells on one cluster, with ``clock.settle()`` after each. It ends with the live heading of
the last cell, or with the headline of a window. To cover a new action, add a lesson to ``Scenario`` and to ``LESSONS``,
and its words to ``DEEDS`` in ``heading_oracle``. A lesson that chance would rarely play to its end belongs in
``SITUATIONS`` instead, which also leaves the scenario of each seed as it is.
"""

import asyncio
import math
import random
import warnings
from contextlib import suppress
from dataclasses import dataclass
from types import SimpleNamespace

from groupkit import ApplyFailed, Cluster, GroupkitError, Node, StateMachine, run
from groupkit.timeline.content.bands import bands_of
from groupkit.timeline.content.headline import headline_of
from groupkit.timeline.content.headline.latest import latest_headline
from groupkit.timeline.content.incident_views import latest_focus


@dataclass(frozen=True)
class Book:
    seat: str
    who: str


class Seats(StateMachine):
    commands = (Book,)

    def __init__(self):
        self.sold = 0

    def apply(self, command, ctx):
        if command.who == "Typo":
            raise KeyError(command.seat)
        self.sold += 1
        return self.sold

    def query(self, row):
        return self.sold


class Highest(Node):
    """Spreads the highest bid by gossip. It has no leader."""

    durable = shows = ("bid",)

    def __init__(self):
        self.bid = 0

    def on_start(self):
        self.after((0.5, 1.0), self.on_start)
        self.send(self.random.choice(self.others), "bid", bid=self.bid)

    def on_bid(self, sender, bid):
        self.bid = max(self.bid, bid)

    def on_client_request(self, request, bid):
        self.bid = max(self.bid, bid)
        self.answer(request, self.bid)


async def patiently(wait):
    """Waits again if an exception in ``apply`` interrupts the wait, as a user would."""
    while True:
        with suppress(ApplyFailed):
            return await wait()


class Scenario:
    """Each lesson is an asynchronous generator that yields at the end of each cell."""

    def __init__(self, cluster, dice):
        self.cluster, self.dice, self.sleep = cluster, dice, cluster.clock.sleep
        self.names = [peer.id for peer in cluster]
        self.starts = []  # when each cell began
        self.transfers = []  # when each transfer of the leadership was requested
        self.changes_of_voters = []  # likewise
        self.cell_of = {}  # the number of the cell that made a request, by the unique word in it
        self.last_command = None
        self.is_broken = False

    @property
    def leader(self):
        """The leader, or a random peer if there is none."""
        return self.cluster.leader() or self.dice.choice(self.names)

    def followers(self, count=1, leader=None):
        leader = leader or self.leader
        return self.dice.sample([name for name in self.names if name != leader], count)

    def _send(self, word, call):
        self.cell_of[word] = len(self.starts) - 1

        async def quietly():
            with suppress(GroupkitError, TimeoutError):
                await call()

        return asyncio.ensure_future(quietly())

    def write(self, peer=None, who=None, seat=None):
        command = Book(seat or f"S{len(self.cell_of) + 1}", who or self.dice.choice(["Ada", "Ben", "Cleo"]))
        group = self.cluster[peer or self.dice.choice(self.names)].group
        self.last_command = command
        return self._send(command.seat, lambda: group.execute(command))

    def read(self, peer=None, how=None):
        row, group = f"row{len(self.cell_of) + 1}", self.cluster[peer or self.dice.choice(self.names)].group
        how = how or self.dice.choice(["weak", "strong"])
        return self._send(row, lambda: group.query(row, how))

    async def transfer(self):
        old, [new] = self.leader, self.followers()
        self.transfers.append(self.cluster.clock.now)
        with suppress(GroupkitError, TimeoutError):
            await self.cluster[old].group.transfer_leadership(new)
        return old

    async def repair(self):
        self.cluster.recover()
        self.is_broken = False
        yield

    async def single_fault(self):
        cluster, peer = self.cluster, self.dice.choice([self.leader, *self.followers()])
        verbs = [*["kill"] * 3, *["isolate"] * 2, "freeze", "split", "slow_disk", "cut", "latency", "loss"]
        verb = self.dice.choice(verbs)
        if verb == "split":
            cluster.partition(set(self.dice.sample(self.names, len(self.names) // 2)))
        elif verb == "slow_disk":
            cluster.slow_disk(peer, 0.2)
        elif verb == "cut":
            leader = self.leader
            cluster.cut(leader, *self.followers(leader=leader))
        elif verb == "latency":
            cluster.set_latency(0.06)
        elif verb == "loss":
            cluster.set_loss(0.2)
        else:
            getattr(cluster, verb)(peer)
        self.is_broken = True
        yield
        if self.dice.random() < 0.5:
            self.dice.choice([self.write, self.read])()
            yield

    async def requests(self):
        for _ in range(self.dice.choice([1, 1, 2, 3])):
            self.dice.choice([self.write, self.write, self.read])()
        yield

    async def rolling_restart(self):
        is_planned = self.dice.random() < 0.6
        for name in self.names:
            if is_planned and self.cluster.leader() == name:
                await self.transfer()
            self.cluster.kill(name)
            await self.sleep(2)
            self.cluster.restart(name)
            await self.sleep(1)
        yield

    async def transfer_then_kill(self):
        old = await self.transfer()
        if self.dice.random() < 0.8:
            await self.sleep(self.dice.choice([0.1, 1, 2]))
            self.cluster.kill(self.dice.choice([old, old, self.leader]))
            self.is_broken = True
        yield

    async def two_faults(self):
        peers = [self.leader, *self.followers()]
        self.dice.shuffle(peers)
        getattr(self.cluster, self.dice.choice(["kill", "isolate"]))(peers[0])
        await self.sleep(self.dice.choice([0.5, 3]))
        if self.dice.random() < 0.5:
            self.cluster.recover()
            await self.sleep(1)
        getattr(self.cluster, self.dice.choice(["kill", "freeze"]))(peers[1])
        self.is_broken = True
        yield

    async def fault_and_request(self):
        steps = [lambda: self.cluster.kill(self.dice.choice(self.names)), self.dice.choice([self.write, self.read])]
        self.dice.shuffle(steps)
        steps[0]()
        await self.sleep(self.dice.choice([0.01, 1]))
        steps[1]()
        self.is_broken = True
        yield

    async def many_faults(self):
        verbs = ["kill", "kill", "freeze", "isolate", "drift", "slow_disk"]
        for peer in self.dice.sample(self.names, 3):
            verb = self.dice.choice(verbs)
            getattr(self.cluster, verb)(peer, *{"drift": [1.1], "slow_disk": [0.2]}.get(verb, []))
            await self.sleep(self.dice.choice([0, 0.3, 3]))
            if self.dice.random() < 0.3:
                self.cluster.recover()
        self.is_broken = True
        yield

    async def change_of_voters(self):
        peer = self.dice.choice(self.names)
        for method in ("remove_voter", "add_voter"):
            self.changes_of_voters.append(self.cluster.clock.now)
            with suppress(GroupkitError, TimeoutError, ValueError):
                await getattr(self.cluster[self.leader].group, method)(peer)
            yield

    async def power_cut(self):
        if self.dice.random() < 0.5:
            for name in self.names:
                self.cluster.unsynced_disk(name, 3)
            self.is_broken = True
        self.write()
        await self.sleep(1)
        self.cluster.kill(*self.names)
        await self.sleep(self.dice.choice([0, 3]))
        self.cluster.restart(*self.names)
        yield

    async def lost_majority(self):
        down = self.followers(len(self.names) // 2 + 1)
        self.cluster.kill(*down)
        self.is_broken = True
        yield
        match self.dice.randrange(3):
            case 0:
                self.write()
            case 1:
                self.cluster.restart(down[0])
            case 2:
                self.cluster.freeze(self.dice.choice([name for name in self.names if name not in down]))
        yield

    async def stranded_write(self):
        old = self.leader
        self.cluster.partition({old, *self.followers(len(self.names) // 2 - 1)})
        self.write(old)
        yield
        self.write(self.leader)
        yield
        if self.dice.random() < 0.6:
            self.read(old)
            yield
        self.cluster.heal()
        yield

    async def retry(self):
        [peer] = self.followers()
        first = self.write(peer)
        await self.sleep(0.03)
        self.cluster.kill(peer)
        self.is_broken = True
        await first
        self.write(self.leader, self.last_command.who, self.last_command.seat)
        yield

    async def failing_disk(self):
        self.cluster.fail_disk(self.dice.choice([self.leader, *self.followers()]))
        self.write()
        self.is_broken = True
        yield

    async def typo(self):
        self.write(who="Typo")
        yield
        self.cluster.recover()
        yield

    async def typo_after_fault(self):
        verb, [peer] = self.dice.choice(["partition", "kill", "isolate"]), self.followers()
        getattr(self.cluster, verb)({peer} if verb == "partition" else peer)
        yield
        self.write(self.leader, who="Typo")
        yield

    async def typo_before_action(self):
        self.write(who="Typo")
        if self.dice.random() < 0.5:
            yield
        else:
            await patiently(lambda: self.sleep(self.dice.choice([1, 3, 6])))
        down = [peer.id for peer in self.cluster if not peer.alive]
        if down and self.dice.random() < 0.7:
            self.cluster.restart(*self.dice.choice([down, down[:1]]))
        else:
            self.cluster.isolate(self.dice.choice(self.names))
        yield

    async def stuck_write(self):
        [peer] = self.followers()
        self.cluster.isolate(peer)
        yield
        self.write(peer)
        yield

    async def write_that_outlasts_a_repair(self):
        [peer] = self.followers()
        self.cluster.client(every=0.213, peer=self.leader, command=Book("any", "Bot"))  # avoids ties with edges
        self.cluster.set_latency(0.1)
        yield
        self.cluster.freeze(peer)
        yield
        self.write(peer)
        await self.sleep(self.dice.choice([5, 20]))
        yield
        self.cluster.recover()
        yield

    async def repair_of_crashes_and_a_split(self):
        down = self.dice.sample(self.names, len(self.names) // 2 + 1)
        self.cluster.kill(*down)
        yield
        self.cluster.partition(set(self.names) - set(down))
        yield
        self.cluster.recover()
        yield

    async def kill_of_frozen_peers(self):
        frozen, killed = (self.dice.sample(self.names, self.dice.choice([1, 2])) for _ in range(2))
        self.cluster.freeze(*frozen)
        yield
        self.cluster.kill(*sorted({frozen[0], *killed}))
        if self.dice.random() < 0.5 and (others := sorted(set(frozen[1:]) - set(killed))):
            self.cluster.thaw(*others)
        yield

    async def write_forwarded_twice(self):
        old = self.leader
        self.cluster.freeze(old)
        self.write(*self.followers(leader=old))
        yield
        self.cluster.thaw(old)
        yield

    async def gossip(self):
        self.cluster.partition(set(self.names[:2]))
        yield
        for name in (self.names[0], self.names[-1]):
            bid = 100 + 10 * len(self.cell_of) + self.dice.randrange(10)
            self._send(str(bid), lambda name=name, bid=bid: self.cluster[name].request(bid))
        yield
        self.cluster.heal()
        yield

    async def play(self, lesson, cells=math.inf):
        """Plays at most this many cells of a lesson."""
        steps = getattr(self, lesson)()
        while cells > 0:
            self.starts.append(self.cluster.clock.now)
            if await anext(steps, "over") == "over":
                self.starts.pop()
                return
            await asyncio.sleep(0)  # Lets the cell's requests begin.
            await patiently(self.cluster.clock.settle)
            cells -= 1
        await steps.aclose()


LESSONS = {  # with their weights
    "single_fault": 6,
    "requests": 2,
    "rolling_restart": 2,
    "transfer_then_kill": 2,
    "two_faults": 2,
    "many_faults": 3,
    "change_of_voters": 1,
    "fault_and_request": 2,
    "power_cut": 2,
    "lost_majority": 2,
    "stranded_write": 3,
    "retry": 2,
    "failing_disk": 1,
}
SITUATIONS = (
    "typo_after_fault",
    "typo_before_action",
    "stuck_write",
    "write_that_outlasts_a_repair",
    "repair_of_crashes_and_a_split",
    "kill_of_frozen_peers",
    "write_forwarded_twice",
)


async def begin_scenario(cluster, dice, is_gossip):
    """Returns a ``Scenario`` whose cluster has settled, perhaps with a client."""
    scenario = Scenario(cluster, dice)
    if not is_gossip and dice.random() < 0.4:
        pace = dice.choice([{"every": 0.2}, {"every": 0.5}, {"rate": 10}])
        cluster.client(**pace, command=Book("any", "Bot"), query="all", reads=0.2)
    await cluster.clock.settle()
    return scenario


async def play_scenario(cluster, dice, is_gossip):
    """Plays one or two random lessons, the last of them perhaps only in part, and returns the ``Scenario``."""
    scenario = await begin_scenario(cluster, dice, is_gossip)
    *earlier, last = dice.choices(list(LESSONS), list(LESSONS.values()), k=dice.choice([1, 2, 2]))
    if is_gossip:
        earlier, last = [], "gossip"
    elif dice.random() < 0.07:
        last = "typo"
    for lesson in earlier:
        await scenario.play(lesson)
        if scenario.is_broken and dice.random() < 0.8:
            await scenario.play("repair")
    await scenario.play(last, cells=dice.choice([1, 2, 4, 4]))
    if scenario.is_broken and last != "typo" and dice.random() < 0.2:
        await scenario.play("repair")
    return scenario


async def read_heading(scenario, view):
    """Returns the heading of a "live", "window" or "whole" view, and the period that the heading is about."""
    cluster, dice = scenario.cluster, scenario.dice
    timeline, start, end = cluster.timeline, 0, cluster.clock.now
    if view == "live" and (focus := latest_focus(timeline, bands_of(timeline))):
        start = next((cell for cell in scenario.starts if abs(cell - focus.start) < 1e-3), focus.start)
        return SimpleNamespace(is_live=True, start=start, end=focus.end, headline=latest_headline(focus))

    if view == "window":
        start = scenario.starts[-dice.choice([1, 1, 2]) :][0] - dice.choice([0.3, 1])
        await patiently(lambda: cluster.clock.advance(5))
    return SimpleNamespace(is_live=False, start=start, end=end, headline=headline_of(timeline, start, end))


def tables_of(timeline, is_gossip):
    """Returns the DataFrames of a run, each as a list of rows with one attribute for each column."""

    def rows(frame):
        return [SimpleNamespace(number=number, **row) for number, row in enumerate(frame.to_dict("records"))]

    return SimpleNamespace(
        outages=[] if is_gossip else rows(timeline.outages()),
        waits=rows(timeline.outages(clients=True)),
        faults=rows(timeline.faults()),
        requests=rows(timeline.commands()) + rows(timeline.queries().rename(columns={"query": "command"})),
        entries=[] if is_gossip else rows(timeline.entries()),
        leaders=[] if is_gossip else rows(timeline.leadership()),
        committed=None if is_gossip else timeline.committed(corners=False, resets=False),
        bids=[(time, set(row)) for time, *row in timeline.values("bid").itertuples()] if is_gossip else [],
    )


def observe(seed):
    """Plays the scenario of this seed, and returns its heading, the ``Scenario`` and the tables of its run."""

    async def main():
        dice = random.Random(seed)
        is_gossip = dice.random() < 0.05
        protocol = {"node": Highest} if is_gossip else {"machine": Seats}
        async with Cluster(5 if is_gossip else dice.choice([3, 5]), seed=seed, **protocol) as cluster:
            scenario = await play_scenario(cluster, dice, is_gossip)
            [view] = dice.choices(["live", "window", "whole"], [70, 24, 6])
            return await read_heading(scenario, view), scenario, tables_of(cluster.timeline, is_gossip)

    return run_quietly(main)


def observe_situation(situation, seed):
    """Plays one of the ``SITUATIONS``, and returns what ``observe`` does for each of the three views."""

    async def main():
        dice, observed = random.Random(seed), []
        async with Cluster(dice.choice([3, 5]), seed=seed, machine=Seats) as cluster:
            scenario = await begin_scenario(cluster, dice, is_gossip=False)
            await scenario.play(situation)
            for view in ("live", "whole", "window"):  # The last of them advances the clock.
                heading = await read_heading(scenario, view)
                observed.append((heading, scenario, tables_of(cluster.timeline, is_gossip=False)))
        return observed

    return run_quietly(main)


def run_quietly(main):
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # Peers stop, and requests are left waiting.
        return run(main)
