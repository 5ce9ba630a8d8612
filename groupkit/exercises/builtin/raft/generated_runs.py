"""Random tests of a student's Raft, which vary who is elected, how far entries spread, and which old messages arrive.

The *runs* (test functions) are at the end of this file, and are listed in ``exercises.py``. They contain no assertions,
because Raft's safety properties are checked after each event. When a run fails, the student is shown its docstring.

The base class, ``Turns``, stops all clocks and holds each message until it is delivered explicitly. A message that is
passed over becomes *old*, and may arrive in a later turn. A *round* delivers one server's messages and the replies to
them. The code also uses these names from other modules:

- ``needed`` is the number of other servers that a candidate needs for a majority.
- ``sends(server, limit)`` runs that server's clock until it has sent a message.
- ``run.history.committed`` lists the entries that any server has committed.
"""

from __future__ import annotations

from random import Random
from typing import Final

from groupkit.exercises.builtin.raft.properties import Entry
from groupkit.exercises.builtin.raft.steps import Servers
from groupkit.exercises.builtin.turns import Turns
from groupkit.exercises.trial import NotReached

TURNS: Final = 8  # per cluster. After more turns, the logs differ too much to be repaired within one turn


class Leaderships(Turns):
    """Plays Raft turns in a new cluster. ``restarts`` is the probability that a server restarts after a round.

    In each turn, one server tries to get elected by a bare majority, and then exchanges a few rounds of messages with
    some of the other servers.
    """

    run: Servers

    def __init__(self, run: Servers, peers: int, random: Random, restarts: float) -> None:
        super().__init__(run, peers, random, late=random.choice((0.0, 0.1, 0.3)))
        self.restarts = restarts

    async def play(self) -> None:
        """Plays all turns, preferring servers that could be elected, and especially those missing a committed entry."""
        server = ""
        for _ in range(TURNS):
            others = [name for name in self.names if name != server]
            electable = [name for name in others if self._possible_voters(name)] if self.chance(0.85) else []
            server = self.random.choice(self._dangerous_candidates() or electable or others)
            await self._turn(server)
            await self.deliver(self.take_new(*self.names), [])  # no receivers: the remaining messages become old

    async def _turn(self, server: str) -> None:
        """Tries to elect the server, which then replicates commands to nobody, to its voters, or to the others too."""
        voters = self._possible_voters(server) or self.others(server)[: self.needed]
        if not await self._elected(server, voters):
            return
        rest = [name for name in self.others(server) if name not in voters]
        groups_reached = self.random.choice((0, 1, 2, 2))
        for followers in (voters, rest)[:groups_reached]:
            self.run.ask(server, self.random.choice((0, 1, 1)))  # sends this many client commands
            listeners = followers if self.chance(0.7) else followers[:1]
            for _ in range(self.random.choice((1, 2, 4, 8, 8))):
                await self._round(server, listeners)
                # End the turn before further rounds repair that candidate's log. ``play`` tries to elect it next.
                if self._dangerous_candidates():
                    return
                if all(self._log(name) == self._log(server) for name in listeners):
                    break
        self.run.ask(server, self.random.choice((0, 1, 2)))  # these commands are not replicated in this turn

    def _log(self, server: str) -> list[Entry]:
        return self.run.history.logs[server]

    def _possible_voters(self, server: str) -> list[str]:
        """Returns just enough servers whose logs allow them to vote for this one, or [] if there are too few."""
        own_end = _end_of(self._log(server))
        voters = [name for name in self.others(server) if _end_of(self._log(name)) <= own_end]
        return voters[: self.needed] if len(voters) >= self.needed else []

    def _dangerous_candidates(self) -> list[str]:
        """Returns the servers that could be elected although they lack a committed entry."""
        committed = self.run.history.committed
        lacking = [name for name in self.names if self._log(name)[: len(committed)] != committed]
        return [name for name in lacking if self._possible_voters(name)]

    async def _elected(self, server: str, voters: list[str]) -> bool:
        """Lets the server request votes from ``voters`` for a few rounds, and returns whether it became the leader."""
        for attempt in range(self.random.choice((1, 6, 6, 6, 6, 6))):
            if attempt == 3:  # some servers ignore candidates until their own election timeout has passed
                for voter in voters:
                    await self.sends(voter, 3 * self.run.timeout)
            await self._round(server, voters)
            if self.node(server).role == "leader":
                if any(self.node(voter).term > self.node(server).term for voter in voters):
                    # Force this outdated leader to step down, because a solution may silently ignore its messages.
                    self.run.crash_and_restart(server)
                    continue
                return True
        return False

    async def _round(self, server: str, receivers: list[str]) -> None:
        """Exchanges the server's next messages with ``receivers``, and then possibly restarts a random server."""
        await self.sends(server, 3 * self.run.timeout)
        await self.exchange(server, receivers, answered=self.chance(0.9))
        if self.chance(self.restarts):
            self.run.crash_and_restart(self.random.choice(self.names))


def _end_of(log: list[Entry]) -> tuple[int, int]:
    """Returns the term and index of the last entry, which voters use to compare logs."""
    last_term, _ = log[-1] if log else (0, None)
    return last_term, len(log)


async def _play_clusters(run: Servers, sizes: list[int], restarts: float = 0.0) -> None:
    """Plays the turns in a cluster of each size. Raises ``NotReached`` if none of them commits an entry."""
    committed = 0
    for number, peers in enumerate(sizes):
        await Leaderships(run, peers, Random(f"{run.seed} {number} {peers} {restarts}"), restarts).play()
        committed += len(run.history.committed)
    if not committed:
        raise NotReached("a leader and a bare majority commit an entry")


async def take_turns(run: Servers) -> None:
    """Servers lead one after another, each for a few messages that reach only some of the others. Messages of earlier
    leaders and candidates arrive late, or twice."""
    await _play_clusters(run, [3] * 10 + [5] * 2)


async def turns_and_restarts(run: Servers) -> None:
    """Servers lead one after another, each for a few messages that reach only some of the others. Servers restart, and
    old messages arrive late, or twice."""
    await _play_clusters(run, [3] * 4, restarts=0.15)
