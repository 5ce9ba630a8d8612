"""``Servers``: steps for testing a student's Raft, such as "elect a" or "commit a command".

A *run* is a test function in ``written_runs.py`` or ``generated_runs.py``. It gets a ``Servers`` as its argument. The
steps must work whatever timers the student has chosen. So they decide who acts by stopping clocks: after
``only_clock("a")``, only the timers of a run out, and the other servers just answer messages.

A step raises ``Mistake`` if the solution is wrong. It raises ``NotReached`` if it could not arrange its situation,
which can happen with a right solution, too.
"""

from __future__ import annotations

from contextlib import suppress
from statistics import median
from typing import Any

from groupkit.cluster.errors import CommandError, NodeFailed, SafetyViolated
from groupkit.exercises.builtin.directed import Directed
from groupkit.exercises.builtin.raft.late_answers import answering_at_once
from groupkit.exercises.builtin.raft.properties import (
    ElectionSafety,
    LeaderCompleteness,
    LogHistory,
    StateMachineSafety,
    check_answers,
    names_of,
)
from groupkit.exercises.trial import TIME_LIMIT, Mistake, NotReached


class Servers(Directed):
    """A trial with the student's Raft servers, and the steps that several runs have in common."""

    def invariants(self) -> list[Any]:
        """Returns the safety properties for a new cluster."""
        history = self.history = LogHistory()
        return [history, ElectionSafety(history), StateMachineSafety(history), LeaderCompleteness(history)]

    def check_answers(self) -> None:
        """Raises ``Mistake`` if a client was answered with a wrong index."""
        check_answers(self.cluster.history(), self.history.committed)

    def others(self, *names: str) -> list[str]:
        """Returns all servers but these."""
        return [str(peer.id) for peer in self.cluster if peer.id not in names]

    async def prepare(self) -> None:
        """Measures ``timeout``, about the longest election timeout. It limits the waits for what must not happen.

        If the solution delays its answers with timers, stopped clocks would block them. ``self.solution`` then
        becomes a subclass that answers at once. This method is called before each run, so ``self.shared`` caches both
        results.
        """
        if "timeout" not in self.shared:
            times = []
            with suppress(Mistake, NodeFailed, SafetyViolated):  # only the runs report mistakes
                for seed in range(3):
                    self.start(seed=seed, record=False)
                    await self.leader()
                    times.append(self.cluster.clock.now)
            self.cluster = None
            # ``times`` says when each cluster had its first leader. The server with the shortest timeout usually wins,
            # so the longest timeout is estimated as a multiple. 0.2 s stands in if no leader was elected.
            self.shared["timeout"] = 1.6 * median(times or [0.2])
            self.shared["first election"] = min(times or [0.2])
        self.timeout: float = max(0.3, self.shared["timeout"])
        if "solution" not in self.shared:
            if await self._needs_clocks_to_answer():
                self.solution = (answering_at_once(self.solution[0], self.shared["first election"]),)
            self.shared["solution"] = self.solution
            self.cluster = None
        self.solution = self.shared["solution"]

    async def _needs_clocks_to_answer(self) -> bool:
        """Whether a server fails to win and to commit a command while the clocks of the others are stopped."""
        self.start(seed=0, record=False)
        try:
            await self.elect("a")
            await self.heartbeat()
            self.cluster["a"].request(1)
            await self.stored("b", 1)
            return not await self.until(lambda nodes: nodes["a"].committed == len(nodes["a"].log), self.timeout)
        except NotReached:
            return True
        except (Mistake, NodeFailed, SafetyViolated):  # only the runs report mistakes
            return False

    def later(self, timeouts: int = 20) -> float:
        """Returns the time after so many election timeouts, for slow messages to arrive at."""
        return float(self.cluster.clock.now + timeouts * self.timeout)

    async def heartbeat(self) -> None:
        """Waits until a leader has sent a heartbeat, and has the answers."""
        await self.wait(self.timeout / 2)

    async def stored(self, server: str, command: int) -> None:
        """Waits until this command is in the log of the server."""
        await self.reach(f"{server} stores a command", lambda nodes: _has_command(nodes[server].log, command))

    async def leader(self, *among: str) -> str:
        """Waits until one of these servers (default: all that are up) leads in their latest term. Returns its name."""
        leader = ""

        def led(nodes: Any) -> bool:
            nonlocal leader
            servers = [node for node in nodes if not among or node.id in among]
            latest = max([node.term for node in servers], default=0)
            leader = next((node.id for node in servers if node.role == "leader" and node.term == latest), "")
            return bool(leader)

        if not await self.until(led):
            up = among or self.up()
            raise Mistake(f"{names_of(up)} elected no leader within {TIME_LIMIT:g} s, though they are a majority")
        return leader

    def ask(self, peer: str, count: int = 1) -> None:
        """Lets a client send so many new commands to this server, and does not wait for the answers."""
        for _ in range(count):
            self.cluster[peer].request(self.next_command())

    async def all_have(self, index: int) -> None:
        """Waits until all servers have committed this index, the newest one, and have the same log."""
        logs = self.history.logs
        if not await self.until(
            lambda nodes: all(node.committed >= index and logs[node.id] == logs[nodes[0].id] for node in nodes)
        ):
            late = [peer.id for peer in self.cluster if peer.node.committed < index]
            if late:
                raise Mistake(
                    f"{names_of(late)} did not commit index {index} within {TIME_LIMIT:g} s after the last fault"
                )
            raise Mistake(f"{TIME_LIMIT:g} s after the last fault, the logs of the servers still differ")

    async def settled_leader(self) -> str:
        """Returns the leader, after all servers have committed a new command."""
        await self.all_have(await self.write())
        return await self.leader()

    async def favour(self, server: str, condition: Any) -> bool:
        """Lets only this server begin elections. Returns whether ``condition(node)`` became true of it.

        The first attempt lasts 3 election timeouts. It fails if the voters ignore candidates while they still trust a
        leader, since their stopped timers never run out. So their clocks run once, and a longer attempt follows.
        """
        for timeouts in (3, 6):
            self.only_clock(server)
            if await self.until(lambda nodes: condition(nodes[server]), timeouts * self.timeout):
                return True
            if timeouts == 3:  # between the two attempts
                await self._forget_leader(server)
        return False

    async def _forget_leader(self, server: str) -> None:
        """Drops all messages for one election timeout of the others: some solutions ignore candidates until then."""

        def every_message(message: Any) -> bool:
            return True

        rule = self.cluster.drop(every_message)
        self.only_clock(*self.others(server))
        await self.wait(self.timeout)
        rule.remove()

    async def campaign(self, server: str) -> None:
        """Lets this server begin a term, after its pre-vote if it has one. Afterwards its requests are on their way."""
        term = self.cluster[server].node.term
        if not await self.favour(server, lambda node: node.term > term and node.role == "candidate"):
            raise NotReached(f"{server} becomes a candidate")
        await self.sends(server)

    async def elect(self, server: str) -> None:
        """Lets this server win the next election. The clocks of the others stay stopped."""
        if not await self.favour(server, lambda node: node.role == "leader"):
            raise NotReached(f"{server} wins an election")

    def same_term(self, a: str, b: str) -> None:
        """Raises ``NotReached`` unless both servers are in the same term."""
        if self.cluster[a].node.term != self.cluster[b].node.term:
            raise NotReached(f"{a} and {b} are candidates in the same term")

    async def first_chance(self, server: str) -> None:
        """Lets this server try to win some elections before any other may."""
        term = max(self.cluster[name].node.term for name in self.up())
        await self.favour(server, lambda node: node.role == "leader" and node.term >= term)
        self.start_clocks(*self.cluster)

    async def drained(self, leader: str) -> None:
        """Waits until all servers have committed the log of this leader. That may take a heartbeat for each entry."""
        await self.until(
            lambda nodes: (
                nodes[leader].role != "leader" or all(node.committed >= len(nodes[leader].log) for node in nodes)
            ),
            within=len(self.history.logs[leader]) * self.timeout + 1.0,
        )
        await self.wait(0.3)  # for messages that were overtaken

    def next_command(self) -> int:
        """Returns a new command, and keeps it as ``last_command``."""
        self.last_command = getattr(self, "last_command", 1000 * self.variant) + 1
        return self.last_command

    async def write(self, *among: str, command: int | None = None) -> int:
        """Lets a client try until a command is committed, at a leader among these servers. Returns its index.

        By default each attempt has a new command.
        """
        end = self.cluster.clock.now + TIME_LIMIT
        while self.cluster.clock.now < end:
            leader = await self.leader(*among)
            sent = self.next_command() if command is None else command
            try:
                index = await self.cluster[leader].request(sent, timeout=TIME_LIMIT / 4)
            except CommandError as error:  # it does not lead any more, or has no answers
                if isinstance(error, TimeoutError):  # a server may answer from a timer, which a stopped clock holds up
                    self.start_clocks(*(among or self.up()))
                await self.wait(0.1)
                continue
            self._check_answer(leader, sent, index)
            return int(index)
        up = among or self.up()
        raise Mistake(f"{names_of(up)} committed no command within {TIME_LIMIT:g} s, though they are a majority")

    def _check_answer(self, leader: str, command: int, index: Any) -> None:
        node = self.cluster[leader].node
        if type(index) is not int or index < 1 or not _has_command(node.log[index - 1 : index], command):
            raise Mistake(f"{leader} answered command {command} with {index!r}, which is not its index in the log")
        if index > node.committed:
            raise Mistake(f"{leader} answered command {command} before it was committed")


def _has_command(log: list[Any], command: int) -> bool:
    return any(stored == command for _, stored, *_ in log)
