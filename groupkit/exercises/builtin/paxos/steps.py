"""``Peers``: the steps of which the runs on Paxos are made, and the property that they check."""

from __future__ import annotations

from typing import Any

from groupkit.cluster.errors import CommandError
from groupkit.cluster.network import run_of
from groupkit.exercises.builtin.directed import Directed
from groupkit.exercises.trial import PATIENCE, Mistake
from groupkit.plain import short_repr


class Agreement:
    """One value is chosen, which a client has asked for, and it never changes."""

    def __init__(self, proposed: list[Any]) -> None:
        self.proposed = proposed
        self.chosen: Any = None
        self.by = ""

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
    """A cluster of students' Paxos peers."""

    _prepare: str | None = None  # the kind of the message of phase 1, if that contains the value already

    def invariants(self) -> list[Any]:
        """See ``Trial``."""
        self.proposed: list[str | int] = []
        self.agreement = Agreement(self.proposed)
        return [self.agreement]

    def check_answers(self) -> None:
        """All clients must have got the same answer."""
        answers = [one.output for one in self.cluster.history() if one.ret is not None]
        for answer in answers:
            if answer not in self.proposed:
                raise Mistake(f"a client was answered {short_repr(answer)}, which no client has proposed")
            if answer != answers[0]:
                raise Mistake(f"one client was answered {answers[0]!r}, and another one {answer!r}")

    def value(self, name: str | int) -> str | int:
        """What a client proposes. ``x`` is "x" or, in other variants, "x4711". Numbers and "" stay as they are.

        In every second run the values are in the opposite order, so that it does not help to compare them."""
        if not name or isinstance(name, int):
            return name
        if self.seed % 2:
            name = {"x": "z", "z": "x"}.get(name, name)
        return f"{name}{self.variant or ''}"

    def propose(self, peer: str, name: str | int, timeout: float | None = None) -> Any:
        """A client proposes a value. Await the result to wait for the answer."""
        self.proposed.append(self.value(name))
        return self.cluster[peer].request(self.value(name), timeout=timeout)

    async def ask(self, peer: str, name: str | int) -> Any:
        """A client proposes a value and must be answered. Returns the chosen one."""
        try:
            answer = await self.propose(peer, name, timeout=PATIENCE)
        except CommandError:
            up = ", ".join(self.up())
            raise Mistake(
                f"{peer} did not answer a client within {PATIENCE:g} s, though no other client was asking then, and a "
                f"majority was up: {up}"
            ) from None
        chosen = self.cluster[peer].node.chosen
        if answer != chosen:
            raise Mistake(f"{peer} answered {short_repr(answer)}, but its attribute chosen is {short_repr(chosen)}")
        return answer

    async def begin(self, peer: str, name: str | int) -> None:
        """A client proposes a value. Waits until the peer has sent its first message."""
        self.propose(peer, name)
        await self.sends(peer)

    def direct(self, peers: int) -> Any:
        """A cluster in which one proposer acts at a time. The others only answer it."""
        cluster = self.start(peers, latency=0.015)
        self._rule: Any = None
        self.attempts = 0  # of all proposers
        return cluster

    def turn(self, peer: str, name: str = "", *, asks: str = "", tells: str = "") -> None:
        """This peer proposes, or without ``name`` tries again. Phase 1 reaches only the peers in ``asks``, and phase 2
        those in ``tells``. Phase 2 begins with the first message that contains a value. Later messages are lost."""
        world = run_of(self.cluster).world
        self._phase_2: float | None = None
        self._times: set[float] = set()

        def out_of_reach(message: Any) -> bool:
            if message.src != peer or message.dst == peer:
                return message.dst not in (peer, message.src)
            if self._phase_2 is None and self.offers(message):
                self._phase_2 = world.now
            if self._phase_2 is not None:
                return world.now > self._phase_2 or message.dst not in tells
            self.attempts += world.now not in self._times
            self._times.add(world.now)
            return message.dst not in asks

        self.end_turn()
        self._rule = self.cluster.drop(out_of_reach)
        self.only_clock(peer)
        if name:
            self.propose(peer, name)

    def offers(self, message: Any) -> bool:
        """Whether a proposer's message belongs to phase 2."""
        has_value = any(repr(value) in repr(message.payload) for value in self.proposed)
        if self._prepare is None:
            self._prepare = message.kind if has_value else ""
        return has_value and message.kind != self._prepare

    def end_turn(self) -> None:
        """All messages arrive again."""
        if self._rule is not None:
            self._rule.remove()
        self._rule = None

    async def offer(self, peer: str, name: str = "", *, asks: str, tells: str = "") -> None:
        """A turn, until the messages of phase 2 are on their way. Then all clocks are stopped."""
        self.turn(peer, name, asks=asks, tells=tells)
        await self.reach(f"{peer} sends a value", lambda nodes: self._phase_2 is not None)
        self.only_clock()

    async def choose(self, peer: str, name: str = "", *, asks: str, tells: str = "") -> None:
        """A turn, until the peer knows the chosen value."""
        self.turn(peer, name, asks=asks, tells=tells or asks)
        await self.reach(f"{peer} learns the chosen value", lambda nodes: nodes[peer].chosen is not None)
        await self.hops()

    async def outbid(self, peer: str) -> None:
        """The peer tries more often than all have before, so its number is the highest. Phase 1 reaches no other."""
        enough = self.attempts
        self.turn(peer)
        await self.reach(f"{peer} tries again", lambda nodes: len(self._times) >= enough)
