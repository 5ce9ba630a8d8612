"""The runs that check a student's Paxos. Each usual mistake has a run that shows it."""

from __future__ import annotations

from random import Random
from typing import Any, Final

from groupkit.cluster.errors import CommandError
from groupkit.exercises.runs import Mistake, Trial
from groupkit.plain import short_repr

MANY: Final = 30  # short runs with slow links, for each number of peers and each seed
PATIENCE: Final = 20.0  # virtual seconds within which a client must be answered if a majority is up
MOMENTS: Final = range(5, 90, 5)  # milliseconds after the request. A message takes 10 to 15 of them


ORDERS: Final = (("a", "b", "c"), ("c", "b", "a"))  # which peer has the higher numbers is not known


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


class Peers(Trial):
    """A cluster of students' Paxos peers."""

    def invariants(self) -> list[Any]:
        """See ``Trial``."""
        self.proposed: list[str] = []
        return [Agreement(self.proposed)]

    def check_answers(self) -> None:
        """All clients must have got the same answer."""
        answers = [one.output for one in self.cluster.history() if one.ret is not None]
        for answer in answers:
            if answer not in self.proposed:
                raise Mistake(f"a client was answered {short_repr(answer)}, which no client has proposed")
            if answer != answers[0]:
                raise Mistake(f"one client was answered {answers[0]!r}, and another one {answer!r}")

    def value(self, name: str) -> str:
        """What a client proposes. ``x`` is "x" or, in other variants, "x4711"."""
        return f"{name}{self.variant or ''}"

    def propose(self, peer: str, name: str, timeout: float | None = None) -> Any:
        """A client proposes a value. Await the result to wait for the answer."""
        self.proposed.append(self.value(name))
        return self.cluster[peer].request(self.value(name), timeout=timeout)

    async def ask(self, peer: str, name: str) -> Any:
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

    def confine(self, peer: str, name: str, *receivers: str) -> Any:
        """Messages of ``peer`` that contain this value reach only ``receivers``, until the result is removed."""
        text = repr(self.value(name))

        def unwanted_value(message: Any) -> bool:
            return message.src == peer and message.dst not in receivers and text in repr(message.payload)

        return self.cluster.drop(unwanted_value)


async def one_client(run: Peers) -> None:
    """One client asks a, and no other client asks."""
    run.start()
    answer = await run.ask("a", "x")
    if answer != run.value("x"):
        raise Mistake(f"a client proposed {run.value('x')!r}, the only value, and the answer was {answer!r}")


async def one_after_another(run: Peers) -> None:
    """Clients ask a, b and c one after another, each with another value."""
    run.start()
    answers = [await run.ask(peer, value) for peer, value in (("a", "x"), ("b", "y"), ("c", "z"))]
    if set(answers) != {run.value("x")}:
        raise Mistake(
            f"{run.value('x')!r} was chosen first, but the clients were answered {', '.join(map(repr, answers))}"
        )


async def some_down(run: Peers) -> None:
    """One peer of four is down, or two of five are."""
    for peers, down in ((4, "d"), (5, "de")):
        cluster = run.start(peers)
        for peer in down:
            cluster.kill(peer)
        await run.ask("a", "x")


async def lost_messages(run: Peers) -> None:
    """A client asks a. At some moment a is cut off for half a second. No other client asks."""
    for moment in (0, 5, 16, 30, 42):
        cluster = run.start()
        answer = run.propose("a", "x", timeout=PATIENCE)
        await run.wait(moment / 1000)
        cluster.isolate("a")
        await run.wait(0.5)
        cluster.heal()
        try:
            await answer
        except CommandError:
            raise Mistake(
                f"a did not answer its client within {PATIENCE:g} s, because messages were lost: it must try again"
            ) from None


async def twice(run: Peers) -> None:
    """Five peers, and all messages arrive twice. c, d and e have chosen a value. Then a client asks a, which hears from
    b only, but all peers hear from a."""
    cluster = run.start(5)
    run.set_links(duplicate=1.0)
    cluster.partition({"a", "b"}, {"c", "d", "e"})
    await run.ask("c", "y")
    await run.wait(1.0)
    cluster.heal()
    for peer in "cde":
        cluster.cut(peer, "a", one_way=True)
    run.propose("a", "x")
    await run.wait(3.0)


async def halves(run: Peers) -> None:
    """Four peers, and each can reach only one other. A client asks on each side."""
    cluster = run.start(4)
    cluster.partition({"a", "b"}, {"c", "d"})
    run.propose("a", "x")
    run.propose("c", "y")
    await run.wait(5.0)
    for peer in cluster:
        if peer.node.chosen is not None:
            raise Mistake(f"{peer.id} chose a value with two peers of four, which are no majority")


async def separated(run: Peers) -> None:
    """Five peers, and all messages arrive twice. a proposes a value. At some moment a and b are separated from the
    others, where a client asks c."""
    for moment in range(10, 62, 3):
        cluster = run.start(5)
        run.set_links(duplicate=1.0)
        run.propose("a", "x")
        await run.wait(moment / 1000)
        cluster.partition({"a", "b"}, {"c", "d", "e"})
        await run.ask("c", "y")
        cluster.heal()
        await run.wait(3.0)


async def cut_off(run: Peers) -> None:
    """A client asks a. At some moment a is cut off, and another client asks b. Then a is back, and a third client asks
    c."""
    for moment in MOMENTS:
        cluster = run.start()
        run.propose("a", "x")
        await run.wait(moment / 1000)
        cluster.isolate("a")
        await run.ask("b", "y")
        cluster.heal()
        await run.ask("c", "z")


async def two_values(run: Peers) -> None:
    """Five peers. a is cut off while it proposes a value, and e is cut off, too. b proposes another value. Then b and c
    crash, a and e are back, and a client asks e."""
    for first in ("a", "d"):  # whose messages reach e first
        for moment in range(16, 48, 2):
            cluster = run.start(5)
            run.propose("a", "x")
            await run.wait(moment / 1000)
            cluster.isolate("a")
            cluster.isolate("e")
            await run.ask("b", "y")
            cluster.kill("b")
            cluster.kill("c")
            cluster.heal()
            cluster.link(first, "e").latency = 0.001
            await run.ask("e", "z")


async def old_proposal(run: Peers) -> None:
    """a and b take part in the proposal of a. Then c begins a newer proposal with the help of a, and b and c accept its
    value. Only then does b get the value of a, from the older proposal. At the end a client asks b."""
    for first, b, second in ORDERS:
        cluster = run.start(latency=0.010)
        cluster.link(b, first).latency = 0.060
        cluster.cut(second, first, one_way=True)
        run.propose(first, "x")
        await run.wait(0.012)  # the answer of b is on its way
        cluster.heal(second, first)
        cluster.cut(second, b, one_way=True)
        run.propose(second, "y")
        await run.wait(0.013)  # first has got the newer proposal, b has not
        cluster.heal(second, b)
        cluster.cut(second, first, one_way=True)
        await run.wait(0.020)  # b has accepted the value of second
        cluster.cut(second, b, one_way=True)
        await run.wait(0.012)  # second has the answer
        cluster.isolate(second)
        await run.wait(5.0)
        cluster.heal()
        await run.ask(b, "z")


async def old_promise(run: Peers) -> None:
    """a begins a proposal, and the answer of b is slow. Meanwhile b and c choose the value of c. a begins another
    proposal, which reaches no acceptor. Then the old answer of b arrives. At the end a client asks b."""
    for first, b, second in ORDERS:
        for late in (2.0, 2.3):
            cluster = run.start(latency=0.010)
            cluster.cut(first, second)
            cluster.link(b, first).latency = late
            run.propose(first, "x")
            await run.wait(0.012)  # the answer is on its way. Others are not slow, but do not overtake it
            cluster.link(b, first).latency = 0.010
            cluster.cut(first, b, one_way=True)
            run.propose(second, "y")
            await run.wait(0.035)  # b has accepted the value of second
            cluster.cut(second, b, one_way=True)
            await run.wait(late - 0.048)
            cluster.isolate(second)
            cluster.heal(first, b)
            await run.wait(5.0)
            cluster.heal()
            await run.ask(b, "z")


async def mixed_promises(run: Peers) -> None:
    """Five peers. a begins a proposal, and the promise of b is slow. Meanwhile b, c and d choose the value of c. a
    begins another proposal. The old promise of b arrives, and then a new one of e: only promises for one proposal may
    count."""
    cluster = run.start(5, latency=0.010)
    cluster.partition({"a", "b"}, {"c", "d"})
    cluster.link("b", "a").latency = cluster.link("e", "a").latency = 8.0
    run.propose("a", "x")
    await run.wait(0.012)
    cluster.cut("a", "b", one_way=True)
    for peer in "cd":
        cluster.heal("b", peer)
    run.propose("c", "y")
    await run.wait(3.0)
    cluster.heal("a", "e")
    while cluster.clock.now < 7.0 and not any((one.src, one.dst) == ("e", "a") for one in cluster.in_flight()):
        await run.wait(0.05)
    run.stop_clocks(*cluster)
    cluster.heal("a", "b")
    await run.wait(17.0)


async def mixed_acceptances(run: Peers) -> None:
    """Five peers. Only a and b accept the first proposal of a. Only d accepts a newer one with another value. Only a
    and c accept the next proposal of a: no proposal has a majority. Then a and c crash, and a client asks e."""
    for delay in (0.010, 3.0):  # of the answer of b: it arrives during the first proposal, or during a later one
        cluster = run.start(5, latency=0.010)
        first, second = run.confine("a", "x", "b"), run.confine("d", "y")
        run.propose("a", "x")
        await run.wait(0.025)
        cluster.link("b", "a").latency = delay
        await run.wait(0.025)
        cluster.partition({"a", "b"})
        cluster.cut("a", "b", one_way=True)
        run.propose("d", "y")
        await run.wait(0.050)
        cluster.kill("d")
        first.remove()
        run.confine("a", "x", "c")
        for peer in "ce":
            cluster.heal("a", peer)
        await run.wait(4.0)
        for peer in "ac":
            cluster.kill(peer)
        second.remove()
        cluster.heal()
        cluster.restart("d")
        run.propose("e", "z")
        await run.wait(5.0)


async def late_value(run: Peers) -> None:
    """Only a has accepted its own value. Then b proposes another one, and the promise of a arrives after others: one
    proposal must not have two values."""
    for peers in (3, 4):
        cluster = run.start(peers, latency=0.010)
        await _accept_alone(run)
        cluster.link("a", "b").latency = 0.060
        if peers == 4:
            cluster.kill("d")
        run.propose("b", "y")
        await run.wait(1.0)


async def _accept_alone(run: Peers) -> None:
    """a gets its promises, but its value reaches no other peer. It does not try again."""
    rule = run.confine("a", "x")
    run.propose("a", "x")
    await run.wait(0.050)
    run.stop_clocks("a")
    rule.remove()


async def forgotten_number(run: Peers) -> None:
    """Only a has accepted its own value. b and c choose another one, in a newer proposal. b crashes, c restarts, and a
    tries again: c must still know the number of the proposal that it has accepted."""
    cluster = run.start(latency=0.010)
    await _accept_alone(run)
    cluster.isolate("a")
    await run.ask("b", "y")
    cluster.kill("b")
    cluster.kill("c")
    await run.wait(0.1)
    cluster.restart("c")
    cluster.heal()
    run.start_clocks("a")
    await run.wait(5.0)


async def at_once(run: Peers) -> None:
    """Clients ask a and b at the same time, and later one asks c."""
    for moment in MOMENTS:
        run.start()
        run.propose("a", "x")
        await run.wait(moment / 1000)
        run.propose("b", "y")
        await run.wait(PATIENCE)
        await run.ask("c", "z")


async def forgotten_promise(run: Peers) -> None:
    """a proposes a value, but its second message to c is slow. Meanwhile c takes part in the proposal of b, crashes and
    restarts. Then the message of a arrives."""
    cluster = run.start()
    run.propose("a", "x")
    await run.wait(0.016)  # the first message of a has arrived
    cluster.link("a", "c").latency = 1.0
    cluster.cut("a", "b", one_way=True)
    await run.wait(0.020)
    run.stop_clocks("a")
    cluster.cut("a", "b")
    run.propose("b", "y")
    await run.wait(0.016)
    cluster.link("b", "c").latency = 2.0
    await run.wait(0.020)
    run.stop_clocks("b")
    run.crash_and_restart("c")
    await run.wait(4.0)


async def restarts(run: Peers) -> None:
    """A value is chosen. All peers crash and restart, and another client asks."""
    cluster = run.start()
    await run.ask("a", "x")
    for peer in cluster:
        cluster.kill(peer)
    await run.wait(0.1)
    for peer in cluster:
        cluster.restart(peer)
    answer = await run.ask("b", "y")
    if answer != run.value("x"):
        raise Mistake(f"{run.value('x')!r} was chosen before the crash, and {answer!r} after it")


async def restarted_proposer(run: Peers) -> None:
    """A client asks a. At some moment a crashes and restarts at once, so the answers of the others still reach it. Then
    clients ask b and c."""
    for moment in MOMENTS:
        run.start()
        run.propose("a", "x")
        await run.wait(moment / 1000)
        run.crash_and_restart("a")
        await run.wait(0.030)
        await run.ask("b", "y")
        await run.ask("c", "z")


async def three_with_slow_links(run: Peers) -> None:
    """Three peers. Three clients ask within 60 milliseconds, while some messages take 10 and others up to 300
    milliseconds. In some of the runs peers restart."""
    for number in range(MANY):
        await slow_links(run, 3, number)


async def five_with_slow_links(run: Peers) -> None:
    """Five peers. Three clients ask within 60 milliseconds, while some messages take 10 and others up to 300
    milliseconds. In some of the runs peers restart."""
    for number in range(MANY):
        await slow_links(run, 5, number)


async def slow_links(run: Peers, peers: int, number: int) -> None:
    """One of many short runs, each with other delays."""
    draw = Random(run.seed * MANY + number)
    cluster = run.start(peers, seed=run.seed * MANY + number, latency=0.010)
    names = [peer.id for peer in cluster]
    for client in "xyz":
        for link in run.links():
            link.latency = draw.choice((0.010, 0.010, 0.010, 0.030, 0.080, 0.300))
            link.reorder = draw.choice((0.0, 0.0, 1.0))
        run.propose(draw.choice(names), client)
        await run.wait(draw.uniform(0.0, 0.060))
        if number % 2 and draw.random() < 0.5:
            peer = draw.choice(names)
            run.crash_and_restart(peer)
    await run.wait(1.5)


async def storm(run: Peers) -> None:
    """Random faults for 15 seconds, while clients ask four of five peers. Then a client asks the fifth."""
    cluster = run.start(5)
    cluster.random_faults(run.seed)
    for peer in "abcd":
        await run.wait(3.0)
        run.propose(peer, f"value of {peer} ")
    await run.wait(3.0)
    cluster.end_random_faults()
    await run.wait(PATIENCE)
    await run.ask("e", "value of e ")
