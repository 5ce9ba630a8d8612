"""``Mixture``: a user who runs cells, clicks in a dashboard and forks the run, all at random."""

import asyncio
import contextlib
import math
import random
from dataclasses import dataclass

from groupkit import Cluster, ConsensusConfig, Counter, GroupkitError, KeyValue, Node, StateMachine, fork
from groupkit_widgets import Dashboard
from tests.widgets.dashboard.wire import Wire, click


@dataclass(frozen=True)
class Pay:
    amounts: list


class Till(StateMachine):
    commands = Pay

    def __init__(self):
        self.total = 0

    def apply(self, command, ctx):
        self.total += sum(command.amounts)
        return self.total

    def query(self, query):
        return self.total


class Highest(Node):
    """Spreads the highest number that any peer has been sent."""

    shows = ("value",)

    def __init__(self):
        self.value = 0

    def on_start(self):
        self.send(self.others, "news", value=self.value)
        self.after(0.3 + self.random.random() / 5, self.on_start)

    def on_news(self, sender, value):
        self.value = max(self.value, value)

    def on_client_request(self, request, value):
        self.value = max(self.value, value)
        self.answer(request, self.value)


# For each kind of cluster: its arguments, the command for a number, and a query.
KINDS = [
    ({"machine": Counter}, Counter.Increment, Counter.Value()),
    ({"machine": KeyValue}, lambda number: KeyValue.Put("x", [number]), KeyValue.Get("x")),
    ({"machine": Till}, lambda number: Pay([number, 2]), "total"),
    ({"node": Highest}, int, None),
]


class Mixture:
    """``cluster`` is the latest cluster that a cell has created, and ``shown`` is the one that its dashboard shows."""

    def __init__(self, seed, loop):
        self.rng, self.loop = random.Random(seed), loop
        arguments, self._command, self.query = KINDS[seed % len(KINDS)]
        self.is_raft, self.has_places = "machine" in arguments, self.rng.random() < 0.3
        self._show(Cluster(**arguments, **self._settings(), seed=seed))

    def _settings(self):
        rng = self.rng
        settings = {"places": {"east": 2, "west": 1}} if self.has_places else {"peers": rng.choice([3, 5])}
        settings |= {"pace": rng.choice([1, 4, math.inf]), "autopause": rng.random() < 0.3}
        if rng.random() < 0.3:
            settings["latency"] = 0.01  # A fixed latency makes many events simultaneous.
        if self.is_raft:
            settings |= rng.choice([{}, {}, {"config": ConsensusConfig.etcd()}, {"leader": "b"}])
        return settings

    def _show(self, cluster):
        self.cluster, self.wire = cluster, Wire(Dashboard(cluster))

    @property
    def shown(self):
        return self.wire.picture._selection.network

    def command(self):
        return self._command(self.rng.randint(1, 99))

    async def play(self):
        rng = self.rng
        if rng.random() < 0.25:
            self.cluster.clock.pause()
        if rng.random() < 0.6:
            self.cluster.client(every=0.3, command=self.command())
        await self.cluster.clock.advance(rng.choice([0, 1, 3, 3]))
        forks = rng.sample(range(4, 14), rng.choice([0, 0, 1, 1, 2]))
        for turn in range(14):
            if turn in forks:
                await self._fork()
            elif self.shown is not self.cluster or rng.random() < 0.55:  # No cell can reach a dashboard's fork.
                await self._click()
            else:
                # A call can be impossible, and *Next change* can pause the clock while a cell awaits.
                with contextlib.suppress(GroupkitError, TimeoutError, ValueError, IndexError, RuntimeError):
                    await (self._fault_in_cell() if rng.random() < 0.55 else self._request_in_cell())
            await self._let_time_pass()

    async def _fault_in_cell(self):
        rng, cluster, (a, b) = self.rng, self.cluster, self.rng.sample("abc", 2)
        target = rng.choice([a, "east"]) if self.has_places else a
        calls = [(verb, target) for verb in ("kill", "kill", "restart", "isolate", "freeze", "thaw")]
        calls += [("heal",), ("recover",), ("partition", {a}), ("cut", a, b, True), ("drift", a, 1.5)]
        calls += [("set_loss", 0.1), ("set_latency", 0.04, target), ("at", 0.3, "set_loss", 0.2, target)]
        calls += [("at", 0.7, "kill", a), ("at", 0.4, "recover"), ("random_faults", 3), ("end_random_faults",)]
        calls += [("client", None, None, self.command())]
        calls += [("slow_disk", a, 0.05), ("add_peer",)] if self.is_raft else []
        if rng.random() < 0.05:
            cluster.clients[0].stop()
        else:
            verb, *arguments = rng.choice(calls)
            getattr(cluster, verb)(*arguments)

    async def _request_in_cell(self):
        peer, other = self.cluster[self.rng.choice("abc")], self.rng.choice("abc")
        requests = [lambda: peer.request(self.command(), timeout=1, client=self.rng.choice([None, "ann"]))]
        if self.is_raft:
            requests = [
                lambda: peer.group.execute(self.command(), timeout=1),
                lambda: peer.group.execute_many([self.command(), self.command()], timeout=2),
                lambda: peer.group.query(self.query, timeout=1),
                lambda: peer.group.query(self.query, "weak"),
                lambda: peer.group.transfer_leadership(other, timeout=1),
                lambda: peer.group.remove_voter(other, timeout=1),
            ]
        response = self.rng.choice(requests)()
        if self.cluster.clock.paused:
            response.add_done_callback(lambda wait: wait.exception())
        else:
            await response

    async def _click(self):
        rng, (a, b) = self.rng, self.rng.sample("abc", 2)
        verbs = [(verb, [a]) for verb in ("kill", "kill", "restart", "isolate", "freeze")]
        verbs += [("cut", [a, b]), ("partition", [[a]]), ("random_faults", [1])]
        verbs += [("drop_message", [message.number]) for message in self.shown.in_flight()[:1]]
        clicks = [{"do": "verb", "verb": verb, "args": args} for verb, args in verbs]
        clicks += [{"do": name} for name in ("pause", "resume", "resume", "step", "step", "recover", "next_change")]
        clicks += [
            {"do": "write", "peer": None},
            {"do": "write", "peer": a},
            {"do": "read", "peer": a, "consistency": rng.choice(["weak", "strong"])},
            {"do": "add_peer"},
            {"do": "pace", "pace": rng.choice([0.5, 5, -1])},
            {"do": "keep_writing", "on": not self.shown.clients},
            {"do": "tune", "name": "loss", "value": 0.3, "a": a, "b": b},
            {"do": "members", "method": rng.choice(["transfer_leadership", "remove_voter"]), "peer": a},
        ]
        await click(self.wire, **rng.choice(clicks))

    async def _let_time_pass(self):
        rng, clock = self.rng, self.shown.clock
        match rng.randrange(6):
            case 0 | 1:
                await clock.advance(rng.choice([0.5, 1, 2 * rng.random()]))
            case 2 | 3 if clock.pace != math.inf:
                await asyncio.sleep(rng.random() / 2)
            case 4 if clock.pace != math.inf:  # The kernel is busy, so the clock is late.
                await asyncio.sleep(0.001)
                self.loop.block(0.2)

    async def _fork(self):
        rng, timeline = self.rng, self.shown.timeline
        kills, time = timeline.faults().query("verb == 'kill'"), timeline.end * rng.random()
        if self.shown is not self.cluster or rng.random() < 0.5:
            of_bar = [{"time": round(float(start), 6), "bar": "kill"} for start in kills.start[:1]]
            await click(self.wire, "fork", **rng.choice([{"time": round(time, 3)}, *of_bar]))
        else:
            changes = [{"at": time}, {"at": time, "without": "all"}, {"at": time, "seed": 5}]
            changes += [{"without": kills}] * 2 if len(kills) else []
            self._show(fork(timeline, **rng.choice(changes), pace=rng.choice([1, 4])))
