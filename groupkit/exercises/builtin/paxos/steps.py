"""``Peers``, which provides the helper methods for testing a student's Paxos, and the invariant ``Agreement``.

A *run* is a test function in ``written_runs.py`` or ``generated_runs.py``, and receives a ``Peers`` as its argument.
During a *turn*, all clocks except one proposer's are stopped, and a filter decides which peers the proposer's messages
reach. Students choose their own message names, so a message's phase is guessed from its content (``is_phase_2``).
"""

from __future__ import annotations

from typing import Any

from groupkit.cluster.errors import CommandError
from groupkit.cluster.network import run_of
from groupkit.exercises.builtin.directed import Directed
from groupkit.exercises.trial import TIME_LIMIT, Mistake
from groupkit.plain import short_repr


class Agreement:
    """The invariant that at most one value is chosen, that a client proposed it, and that it never changes."""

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
    """A trial whose peers run the student's Paxos.

    Peers have one-letter names, so a string such as "bc" serves as a list of peers.
    """

    # The message kind used for phase 1, if those messages contain the proposed value. It is "" if they do not, and None
    # until the first message has been seen.
    _phase_1_kind: str | None = None
    idle_seconds = TIME_LIMIT  # how long to watch peers that may have nothing left to do

    def invariants(self) -> list[Any]:
        """Returns the invariants for a new cluster, and resets the list of proposed values."""
        self.proposed: list[str | int] = []
        self.agreement = Agreement(self.proposed)
        return [self.agreement]

    def check_answers(self) -> None:
        """Raises ``Mistake`` unless all responses to clients are the same value, and a client proposed that value."""
        answers = [operation.output for operation in self.cluster.history() if operation.ret is not None]
        for answer in answers:
            if answer not in self.proposed:
                raise Mistake(f"a client was answered {short_repr(answer)}, which no client has proposed")
            if answer != answers[0]:
                raise Mistake(f"one client was answered {answers[0]!r}, and another one {answer!r}")

    def value(self, name: str | int) -> str | int:
        """Converts a name used in a run, such as "x", to the value that the client actually proposes.

        The name "x" becomes "x" in the default variant, and a string such as "x4711" in others. Numbers and "" are
        unchanged. With odd seeds, "x" and "z" are swapped, so that a solution cannot pass by comparing the values.
        """
        if not name or isinstance(name, int):
            return name
        if self.seed % 2:
            name = {"x": "z", "z": "x"}.get(name, name)
        return f"{name}{self.variant or ''}"

    def propose(self, peer: str, name: str | int, timeout: float | None = None) -> Any:
        """Sends a client's proposal to the peer, and returns a future for the response."""
        self.proposed.append(self.value(name))
        return self.cluster[peer].request(self.value(name), timeout=timeout)

    async def ask(self, peer: str, name: str | int) -> Any:
        """Sends a client's proposal, and returns the chosen value. Raises ``Mistake`` if there is no valid response."""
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
        """Sends a client's proposal, and waits until the peer has sent its first message."""
        self.propose(peer, name)
        await self.sends(peer)

    async def wait_for_answers(self) -> None:
        """Waits in steps of ``idle_seconds`` until all clients have a response, or ``TIME_LIMIT`` has passed."""
        for _ in range(round(TIME_LIMIT / self.idle_seconds)):
            await self.wait(self.idle_seconds)
            if all(operation.ret is not None for operation in self.cluster.history()):
                return

    def direct(self, peers: int) -> Any:
        """Starts a cluster for use with ``turn``, in which one proposer acts at a time and the others only reply."""
        cluster = self.start(peers, latency=0.015)
        self._rule: Any = None  # drops the messages that the current turn does not allow
        self.attempts = 0  # how many times phase 1 has been started, by all proposers together
        return cluster

    def turn(self, peer: str, name: str = "", *, phase_1: str = "", phase_2: str = "") -> None:
        """Starts a turn in which only this peer acts. It proposes the value ``name``, or retries if ``name`` is "".

        Its phase 1 messages reach only the peers in ``phase_1``, and its phase 2 messages only those in ``phase_2``.
        Phase 2 starts with the first message for which ``is_phase_2`` is true. Any messages that the peer sends to
        other peers at a later time are lost.
        """
        world = run_of(self.cluster).world
        self._phase_2_began: float | None = None
        self._phase_1_times: set[float] = set()  # messages that are sent at the same time are one attempt

        def out_of_reach(message: Any) -> bool:
            """Whether to drop this message. Also counts the attempts, and records when phase 2 begins."""
            if message.src != peer or message.dst == peer:  # allow only replies, and messages from a peer to itself
                return message.dst not in (peer, message.src)
            if self._phase_2_began is None and self.is_phase_2(message):
                self._phase_2_began = world.now
            if self._phase_2_began is not None:
                # Deliver only the messages sent at the instant when phase 2 began. A retry or a later "chosen" message
                # is lost.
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
        """Guesses whether a proposer's message belongs to phase 2, based on whether it contains a proposed value.

        A solution may include the value in phase 1 too. So the first message passed to this method is assumed to belong
        to phase 1, as are all later messages of the same kind. For example, after ``prepare(1, "x")``, every "prepare"
        message belongs to phase 1, and ``accept(1, "x")`` belongs to phase 2.
        """
        has_value = any(repr(value) in repr(message.payload) for value in self.proposed)
        if self._phase_1_kind is None:
            self._phase_1_kind = message.kind if has_value else ""
        return has_value and message.kind != self._phase_1_kind

    def end_turn(self) -> None:
        """Removes the current turn's filter, so that messages are delivered normally again."""
        if self._rule is not None:
            self._rule.remove()
        self._rule = None

    async def offer(self, peer: str, name: str = "", *, phase_1: str, phase_2: str = "") -> None:
        """Plays a turn until the phase 2 messages have been sent, and then stops all clocks."""
        self.turn(peer, name, phase_1=phase_1, phase_2=phase_2)
        await self.reach(f"{peer} sends a value", lambda nodes: self._phase_2_began is not None)
        self.only_clock()

    async def choose(self, peer: str, name: str = "", *, phase_1: str, phase_2: str = "") -> None:
        """Plays a turn until the peer has learnt the chosen value. By default both phases reach the same peers."""
        self.turn(peer, name, phase_1=phase_1, phase_2=phase_2 or phase_1)
        await self.reach(f"{peer} learns the chosen value", lambda nodes: nodes[peer].chosen is not None)
        await self.hops()

    async def outbid(self, peer: str) -> None:
        """Raises the peer's proposal number above all others.

        The peer retries, with its messages being lost, until it has made as many attempts as all peers had made before.
        """
        enough = self.attempts
        self.turn(peer)
        await self.reach(f"{peer} tries again", lambda nodes: len(self._phase_1_times) >= enough)
