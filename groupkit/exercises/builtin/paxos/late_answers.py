"""Grades a Paxos that replies from timers, for example after 2 ms to simulate a disk write.

Many runs stop the peers' clocks to control who proposes. That also holds back such replies, so the runs would not reach
their scenarios. Before the first run, ``AdaptingPeers`` therefore *probes* the solution: it tries single proposals with
stopped clocks. There are three outcomes:

- The proposals succeed, or their failure cannot be attributed to the clocks. The solution is graded as it is.
- They succeed if certain timers, the *reply timers*, fire immediately after each message. These timers then do so
  whenever a run has stopped a clock. The safety of Paxos does not depend on timing, so a correct solution stays safe.
- The solution needs the acceptors' clocks, and firing timers early does not help, for example because it waits for
  ``self.now`` to pass a deadline. The runs that stop clocks are inconclusive, so the solution is not graded.

A bug that depends on the delay itself can only be found by the runs that leave the clocks running. A timer that the
probe never sees, such as one that only delays refusals, is still held back.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from contextlib import suppress
from itertools import permutations
from random import Random
from typing import Any, Final

from groupkit.exercises.builtin.directed import HOP
from groupkit.exercises.builtin.paxos.generated_runs import Proposals, Turn
from groupkit.exercises.builtin.paxos.steps import Peers
from groupkit.exercises.trial import STOPPED_RATE, NoVerdict
from groupkit.nodes.node import Node

# A reply timer may be periodic. Simulating it through long idle waits would use up the grader's processor time.
SHORT_IDLE_SECONDS: Final = 2.0
NEEDS_CLOCKS: Final = (
    "some tests stop the acceptors' clocks, but this solution's acceptors need their clocks to reply. "
    "That need not be a bug. Reply directly from the message handlers, or have the solution graded by hand."
)


class AdaptingPeers(Peers):
    """A trial that adapts the runs to a solution that replies from timers."""

    _reply_timers: tuple[str, ...] | None = ()  # the result of ``find_reply_timers``

    async def prepare(self) -> None:
        """Finds the reply timers, once per check. If there are any, the run uses a subclass that fires them early."""
        if "reply timers" not in self.shared:
            self.shared["reply timers"] = await find_reply_timers(self.solution[0])
        self._reply_timers = self.shared["reply timers"]
        if self._reply_timers:
            self.solution = (_firing_early(self.solution[0], self._reply_timers),)
        if self._reply_timers != ():
            self.idle_seconds = SHORT_IDLE_SECONDS

    def stop_clocks(self, *peers: Any) -> None:
        """Holds back these peers' timers. Raises ``NoVerdict`` if the solution cannot be tested in this way."""
        if self._reply_timers is None:
            raise NoVerdict(NEEDS_CLOCKS)
        super().stop_clocks(*peers)


async def find_reply_timers(solution: type[Node]) -> tuple[str, ...] | None:
    """Returns the names of the methods whose timers are to fire early, so that proposals succeed with stopped clocks.

    Methods are added one at a time, shortest timer first, so that a proposer's longer retry timer is left out.

    Returns () if the solution is to be graded as it is, and None if it cannot be tested with stopped clocks.
    """
    if await _chooses_with_stopped_clocks(solution):
        return ()
    seconds, methods = await _observe_proposal(solution, clocks="ab")
    if seconds == math.inf:
        return ()
    for count in range(1, len(methods) + 1):
        if await _chooses_with_stopped_clocks(_firing_early(solution, methods[:count])):
            return tuple(methods[:count])
    seconds_if_stopped, _ = await _observe_proposal(solution, clocks="a")
    return None if seconds_if_stopped > seconds + HOP else ()


def _firing_early(solution: type[Node], methods: Sequence[str]) -> type[Node]:
    """Returns a subclass that fires the timers of these methods after each message, while any clock is stopped."""

    def receive(self: Any, sender: str, kind: str, /, **fields: Any) -> None:
        solution.receive(self, sender, kind, **fields)
        if any(host.process.rate == STOPPED_RATE for host in self._host.shared.hosts.values()):
            for _ in methods:  # one timer may set the next
                _fire_timers(self, methods)

    return type(solution.__name__, (solution,), {"receive": receive})


def _fire_timers(node: Any, methods: Sequence[str]) -> None:
    """Fires the node's current timers of these methods, in the order of their deadlines."""
    timers = node._host.timers
    for key, timer in sorted(timers.by_key.items(), key=lambda item: item[1].due):
        if node._host.outbox.to_itself:  # a node handles its messages to itself before any timer
            return
        if timer.method in methods and timers.by_key.get(key) is timer:  # an earlier timer may cancel it
            del timers.by_key[key]
            timer.function(node, *timer.arguments, **timer.named)


class _Probe(Proposals):
    """Plays turns in which late replies are lost. A "stopped" clock is only slow, so short timers do expire on it."""

    async def exchange(self, peer: str, receivers: Sequence[str], answered: bool = True) -> None:
        self.take_new(*receivers)
        await super().exchange(peer, receivers, answered)


async def _chooses_with_stopped_clocks(solution: type[Node]) -> bool:
    """Whether a proposer learns the chosen value in one turn with one acceptor, for each pair among three peers."""
    run, random = Peers((solution,), seed=0), Random(0)
    try:
        for proposer, acceptor in permutations("abc", 2):
            probe = _Probe(run, 3, random, late=0.0)
            await probe.play([Turn(proposer, acceptor, acceptor)])
            if probe.node(proposer).chosen is None:
                return False
    except Exception:  # leave it to the runs to report bugs
        return False
    return True


async def _observe_proposal(solution: type[Node], clocks: str) -> tuple[float, list[str]]:
    """Lets a propose a value while c is down, and only the clocks of the peers in ``clocks`` run.

    Returns the seconds until a learns the chosen value (infinity if it does not), and the methods for which timers were
    set until then, with the shortest timer first.
    """
    durations: dict[str, float] = {}

    def note_timers_until_chosen(nodes: Any) -> bool:
        for node in nodes:
            durations.update({timer.method: timer.longest for timer in node._host.timers.by_key.values()})
        return nodes["a"].chosen is not None

    run, seconds = Peers((solution,), seed=0), math.inf
    with suppress(Exception):  # leave it to the runs to report bugs
        cluster = run.direct(3)
        run.only_clock(*clocks)
        cluster.kill("c")
        run.propose("a", "x")
        if await run.until(note_timers_until_chosen):
            seconds = cluster.clock.now
    return seconds, sorted(durations, key=durations.__getitem__)
