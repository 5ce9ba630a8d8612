"""``Servers``: the steps of which the runs on Raft are made."""

from __future__ import annotations

from contextlib import suppress
from statistics import median
from typing import Any

from groupkit.cluster.errors import CommandError, NodeFailed, SafetyViolated
from groupkit.exercises.builtin.directed import Directed
from groupkit.exercises.builtin.raft.properties import (
    ElectionSafety,
    History,
    LeaderCompleteness,
    StateMachineSafety,
    check_answers,
    names_of,
)
from groupkit.exercises.trial import PATIENCE, Mistake, NotReached


class Servers(Directed):
    """A cluster of students' Raft servers, with the steps that several runs have in common."""

    def invariants(self) -> list[Any]:
        """See ``Trial``."""
        history = self.history = History()
        return [history, ElectionSafety(history), StateMachineSafety(history), LeaderCompleteness(history)]

    def check_answers(self) -> None:
        """See ``Trial``."""
        check_answers(self.cluster.history(), self.history.committed)

    def others(self, *names: str) -> list[str]:
        """All servers but these."""
        return [str(peer.id) for peer in self.cluster if peer.id not in names]

    async def prepare(self) -> None:
        """Measure ``timeout``, about the longest election timeout. It limits the waits for what must not happen."""
        if "timeout" not in self.shared:
            times = []
            with suppress(Mistake, NodeFailed, SafetyViolated):  # the runs will show it
                for seed in range(3):
                    self.start(seed=seed, record=False)
                    await self.leader()
                    times.append(self.cluster.clock.now)
            self.cluster = None
            self.shared["timeout"] = 1.6 * median(times or [0.2])
        self.timeout: float = max(0.3, self.shared["timeout"])

    def later(self, timeouts: int = 20) -> float:
        """A time for slow messages to arrive."""
        return float(self.cluster.clock.now + timeouts * self.timeout)

    async def heartbeat(self) -> None:
        """Wait until a leader has sent a heartbeat, and has the answers."""
        await self.wait(self.timeout / 2)

    async def stored(self, server: str, command: int) -> None:
        """Wait until this command is in the log of the server."""
        await self.reach(
            f"{server} stores a command", lambda nodes: any(entry[1] == command for entry in nodes[server].log)
        )

    async def leader(self, *among: str) -> str:
        """Wait until one of these servers (default: all that are up) leads in their latest term."""
        found = ""

        def led(nodes: Any) -> bool:
            nonlocal found
            known = [node for node in nodes if not among or node.id in among]
            latest = max([node.term for node in known], default=0)
            found = next((node.id for node in known if node.role == "leader" and node.term == latest), "")
            return bool(found)

        if not await self.until(led):
            up = among or self.up()
            raise Mistake(f"{names_of(up)} elected no leader within {PATIENCE:g} s, though they are a majority")
        return found

    def ask(self, peer: str, count: int = 1) -> None:
        """A client sends so many new commands to this server, and does not wait."""
        for _ in range(count):
            self.cluster[peer].request(self.number())

    async def all_have(self, index: int) -> None:
        """Wait until all servers have committed this index, the newest one, and have the same log."""
        logs = self.history.logs
        if not await self.until(
            lambda nodes: all(node.committed >= index and logs[node.id] == logs[nodes[0].id] for node in nodes)
        ):
            late = [peer.id for peer in self.cluster if peer.node.committed < index]
            if late:
                raise Mistake(
                    f"{names_of(late)} did not commit index {index} within {PATIENCE:g} s after the last fault"
                )
            raise Mistake(f"{PATIENCE:g} s after the last fault, the logs of the servers still differ")

    async def settled_leader(self) -> str:
        """The leader, after all servers have committed a new command."""
        await self.all_have(await self.write())
        return await self.leader()

    async def favour(self, server: str, condition: Any) -> bool:
        """Only this server can begin elections. Returns whether ``condition(node)`` became true of it."""
        for timeouts in (3, 6):
            self.only_clock(server)
            if await self.until(lambda nodes: condition(nodes[server]), timeouts * self.timeout):
                return True
            if timeouts == 3:
                await self._forget_leader(server)
        return False

    async def _forget_leader(self, server: str) -> None:
        """Some servers ignore candidates until their own election timeout has passed."""

        def every_message(message: Any) -> bool:
            return True

        rule = self.cluster.drop(every_message)
        self.only_clock(*self.others(server))
        await self.wait(self.timeout)
        rule.remove()

    async def campaign(self, server: str) -> None:
        """This server begins a term, after its pre-vote if it has one. Its requests are on their way."""
        term = self.cluster[server].node.term
        if not await self.favour(server, lambda node: node.term > term and node.role == "candidate"):
            raise NotReached(f"{server} becomes a candidate")
        await self.sends(server)

    async def elect(self, server: str) -> None:
        """This server wins the next election. The clocks of the others stay stopped."""
        if not await self.favour(server, lambda node: node.role == "leader"):
            raise NotReached(f"{server} wins an election")

    def same_term(self, a: str, b: str) -> None:
        """``NotReached`` unless both are in one term."""
        if self.cluster[a].node.term != self.cluster[b].node.term:
            raise NotReached(f"{a} and {b} are candidates in the same term")

    async def first_chance(self, server: str) -> None:
        """This server tries to win some elections before any other may."""
        term = max(self.cluster[name].node.term for name in self.up())
        await self.favour(server, lambda node: node.role == "leader" and node.term >= term)
        self.start_clocks(*self.cluster)

    async def drained(self, leader: str) -> None:
        """Wait until all servers have committed the log of this one. That may take a heartbeat for each entry."""
        await self.until(
            lambda nodes: (
                nodes[leader].role != "leader" or all(one.committed >= len(nodes[leader].log) for one in nodes)
            ),
            within=len(self.history.logs[leader]) * self.timeout + 1.0,
        )
        await self.wait(0.3)  # for messages that were overtaken

    def number(self) -> int:
        """The next command."""
        self.sent = getattr(self, "sent", 1000 * self.variant) + 1
        return self.sent

    async def write(self, *among: str) -> int:
        """A client tries until a command is committed. Returns its index."""
        end = self.cluster.clock.now + PATIENCE
        while self.cluster.clock.now < end:
            leader = await self.leader(*among)
            command = self.number()
            try:
                index = await self.cluster[leader].request(command, timeout=PATIENCE / 4)
            except CommandError:  # it does not lead any more
                await self.wait(0.1)
                continue
            self._check_answer(leader, command, index)
            return int(index)
        up = among or self.up()
        raise Mistake(f"{names_of(up)} committed no command within {PATIENCE:g} s, though they are a majority")

    def _check_answer(self, leader: str, command: int, index: Any) -> None:
        node = self.cluster[leader].node
        if type(index) is not int or not 1 <= index <= len(node.log) or node.log[index - 1][1] != command:
            raise Mistake(f"{leader} answered command {command} with {index!r}, which is not its index in the log")
        if index > node.committed:
            raise Mistake(f"{leader} answered command {command} before it was committed")
