"""``Peers``: steps for testing a student's Paxos, and the invariant ``Agreement``.

A *run* is a test function in ``written_runs.py`` or ``generated_runs.py``. It gets a ``Peers`` as its argument. In a
*turn*, the clocks of all peers but one proposer are stopped, and a filter decides which peers its messages reach.
Students name their messages as they like, so the phase of a message is guessed from its content (``is_phase_2``).
"""

from __future__ import annotations

from typing import Any

from groupkit.cluster.errors import CommandError
from groupkit.cluster.network import run_of
from groupkit.exercises.builtin.directed import Directed
from groupkit.exercises.trial import TIME_LIMIT, Mistake
from groupkit.plain import short_repr


class Agreement:
    """The invariant that one value is chosen, that a client has proposed it, and that it never changes."""

    def __init__(self, proposed: list[Any]) -> None:
        self.proposed = proposed
        self.chosen: Any = None
        self.by = ""  # the peer that chose it first

    def __call__(self, nodes: Any) -> None:
        for node in nodes:
            chosen = node.chosen
            if chosen is None:
                continue
            if self.chosen is None:
                if chosen not in self.proposed:
                    raise AssertionError(f"{node.id} chose {short_repr(chosen)}, which no client has proposed")
                self.chosen, self.by = chosen, node.id
            elif chosen != self.chosen:
                raise AssertionError(f"{self.by} chose {self.chosen!r}, and {node.id} chose {short_repr(chosen)}")


class Peers(Directed):
    """A trial with the student's Paxos peers.

    Peers have names of one letter, so a string such as "bc" is a list of peers.
    """

    # The kind of phase 1's message if that contains the value, "" if it does not, and None before the first message.
    _phase_1_kind: str | None = None

    def invariants(self) -> list[Any]:
        """Returns the invariant of a new cluster, in which nothing is proposed yet."""
        self.proposed: list[str | int] = []
        self.agreement = Agreement(self.proposed)
        return [self.agreement]

    def check_answers(self) -> None:
        """Raises ``Mistake`` unless all clients have got the same answer, which one of them has proposed."""
        answers = [operation.output for operation in self.cluster.history() if operation.ret is not None]
        for answer in answers:
            if answer not in self.proposed:
                raise Mistake(f"a client was answered {short_repr(answer)}, which no client has proposed")
            if answer != answers[0]:
                raise Mistake(f"one client was answered {answers[0]!r}, and another one {answer!r}")

    def value(self, name: str | int) -> str | int:
        """Returns the value that a client proposes for this name.

        For ``x`` it is "x" or, in other variants, "x4711". Numbers and "" stay as they are. In every second run the
        values are in the opposite order, so that it does not help to compare them.
        """
        if not name or isinstance(name, int):
            return name
        if self.seed % 2:
            name = {"x": "z", "z": "x"}.get(name, name)
        return f"{name}{self.variant or ''}"

    def propose(self, peer: str, name: str | int, timeout: float | None = None) -> Any:
        """Lets a client propose a value. Await the result to wait for the answer."""
        self.proposed.append(self.value(name))
        return self.cluster[peer].request(self.value(name), timeout=timeout)

    async def ask(self, peer: str, name: str | int) -> Any:
        """Lets a client propose a value, and returns the chosen one. Raises ``Mistake`` if there is no answer."""
        try:
            answer = await self.propose(peer, name, timeout=TIME_LIMIT)
        except CommandError:
            up = ", ".join(self.up())
            raise Mistake(
                f"{peer} did not answer a client within {TIME_LIMIT:g} s, though no other client was asking then, and "
                f"a majority was up: {up}"
            ) from None
        chosen = self.cluster[peer].node.chosen
        if answer != chosen:
            raise Mistake(f"{peer} answered {short_repr(answer)}, but its attribute chosen is {short_repr(chosen)}")
        return answer

    async def begin(self, peer: str, name: str | int) -> None:
        """Lets a client propose a value, and waits until the peer has sent its first message."""
        self.propose(peer, name)
        await self.sends(peer)

    def direct(self, peers: int) -> Any:
        """Starts a cluster for ``turn``, in which one proposer acts at a time. The others only answer it."""
        cluster = self.start(peers, latency=0.015)
        self._rule: Any = None  # drops the messages that the current turn does not allow
        self.attempts = 0  # how often all proposers together have begun phase 1
        return cluster

    def turn(self, peer: str, name: str = "", *, phase_1: str = "", phase_2: str = "") -> None:
        """Lets only this peer act: it proposes the value ``name``, or without a name it tries again.

        Its phase 1 reaches only the peers in ``phase_1``, and its phase 2 those in ``phase_2``. Phase 2 begins with the
        first message that contains a value. Later messages are lost.
        """
        world = run_of(self.cluster).world
        self._phase_2_began: float | None = None
        self._phase_1_times: set[float] = set()  # messages that are sent at the same time are one attempt

        def out_of_reach(message: Any) -> bool:
            """Whether to drop this message. Also counts the attempts, and records when phase 2 begins."""
            if message.src != peer or message.dst == peer:  # only answers and messages to oneself arrive
                return message.dst not in (peer, message.src)
            if self._phase_2_began is None and self.is_phase_2(message):
                self._phase_2_began = world.now
            if self._phase_2_began is not None:
                # Only the messages of the moment in which phase 2 began arrive. A retry or a later "chosen" is lost.
                return world.now > self._phase_2_began or message.dst not in phase_2
            self.attempts += world.now not in self._phase_1_times
            self._phase_1_times.add(world.now)
            return message.dst not in phase_1

        self.end_turn()
        self._rule = self.cluster.drop(out_of_reach)
        self.only_clock(peer)
        if name:
            self.propose(peer, name)

    def is_phase_2(self, message: Any) -> bool:
        """Whether a proposer's message belongs to phase 2, which shows in that it contains a proposed value.

        A solution may send the value in phase 1, too. So the first message that is passed here counts as phase 1, and
        so do all later messages of its kind. For example, after ``prepare(1, "x")`` every "prepare" is phase 1, and
        ``accept(1, "x")`` is phase 2.
        """
        has_value = any(repr(value) in repr(message.payload) for value in self.proposed)
        if self._phase_1_kind is None:
            self._phase_1_kind = message.kind if has_value else ""
        return has_value and message.kind != self._phase_1_kind

    def end_turn(self) -> None:
        """Lets all messages arrive again."""
        if self._rule is not None:
            self._rule.remove()
        self._rule = None

    async def offer(self, peer: str, name: str = "", *, phase_1: str, phase_2: str = "") -> None:
        """Plays a turn until the messages of phase 2 are on their way. Then stops all clocks."""
        self.turn(peer, name, phase_1=phase_1, phase_2=phase_2)
        await self.reach(f"{peer} sends a value", lambda nodes: self._phase_2_began is not None)
        self.only_clock()

    async def choose(self, peer: str, name: str = "", *, phase_1: str, phase_2: str = "") -> None:
        """Plays a turn until the peer has learnt the chosen value. By default both phases reach the same peers."""
        self.turn(peer, name, phase_1=phase_1, phase_2=phase_2 or phase_1)
        await self.reach(f"{peer} learns the chosen value", lambda nodes: nodes[peer].chosen is not None)
        await self.hops()

    async def outbid(self, peer: str) -> None:
        """Gives the peer the highest proposal number: it retries as often as all peers have, and reaches no peer."""
        enough = self.attempts
        self.turn(peer)
        await self.reach(f"{peer} tries again", lambda nodes: len(self._phase_1_times) >= enough)
