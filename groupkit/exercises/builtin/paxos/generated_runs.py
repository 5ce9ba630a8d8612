"""Generated tests of a student's Paxos, which vary who proposes, which messages arrive when, and who restarts.

The public functions are *runs* (test functions) of the exercise. A run fails if a client gets a wrong response, or if
two values are chosen, which an invariant checks after each event. The student is then shown the run's docstring.

The base class, ``Turns``, stops all clocks and holds each message until it is delivered explicitly. A message starts
out as *new*. If it is passed over, for example by ``deliver(messages, [])``, it becomes *old*, and may arrive in a
later turn.

Whenever two values are chosen, the pattern is the same: some proposals remain incomplete, one completes, some more
remain incomplete, and another one completes. The runs follow this pattern. Some list their turns explicitly
(``_play_each``), and others choose them at random (``_play_random``).

Peers have one-letter names, so a string such as ``b + c`` serves as a list of peers. For example, ``Turn(a, b + c, b)``
means that peer a proposes, its prepare messages (phase 1) reach b and c, and its accept messages (phase 2) reach only
b.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import permutations, product
from random import Random
from typing import Final, NamedTuple

from groupkit.cluster.errors import SafetyViolated
from groupkit.exercises.builtin.paxos.steps import Peers
from groupkit.exercises.builtin.turns import STEP, Turns
from groupkit.exercises.trial import TIME_LIMIT, Mistake, NotReached

GOAL: Final = "a proposer and a bare majority choose a value"
ATTEMPTS: Final = 8  # how many attempts a proposer gets in one turn to find a high enough proposal number


class Turn(NamedTuple):
    """One proposal by one peer, and which peers its messages reach."""

    peer: str
    phase_1: Sequence[str]  # the peers that phase 1 reaches
    phase_2: Sequence[str] | None  # the peers that phase 2 reaches, or None to hold back the promises and skip phase 2
    rival: str = ""  # a peer whose prepare message reaches the proposer before the promises do
    slow: str = ""  # a peer whose old messages reach the proposer before the promises do
    answered: bool = True  # whether the replies to phase 2 arrive
    earlier: str = ""  # a peer whose old messages reach the proposer first, followed by a new client request

    def __str__(self) -> str:
        text = f"phase 1 of {self.peer} reaches {' and '.join(self.phase_1) or 'no other peer'}"
        if self.earlier:
            text = f"old messages of {self.earlier} reach {self.peer}, and then {text}"
        if self.rival:
            text += f", while phase 1 of {self.rival} reaches {self.peer}"
        if self.slow:
            text += f", while old messages of {self.slow} arrive"
        if self.phase_2 is not None:
            text += f", phase 2 {' and '.join(self.phase_2) or 'no other peer'}"
        return text


class Restart(NamedTuple):
    """A step between two turns: these peers crash and restart."""

    peers: Sequence[str]


class OldAnswers(NamedTuple):
    """A step between two turns: a proposer restarts, and receives replies to its earlier proposals, some repeated."""

    peer: str
    reaches: Sequence[str]  # the peers that receive the messages that it sends next
    asked: bool = False  # whether it receives a client request before the replies arrive
    echo: str = ""  # a peer that first receives the proposer's old messages again. All replies then arrive twice

    def __str__(self) -> str:
        request = " another request and" if self.asked else ""
        text = f"{self.peer} gets{request} old answers, and reaches {' and '.join(self.reaches) or 'no other peer'}"
        return f"old messages of {self.peer} reach {self.echo} again, and then {text}" if self.echo else text


class OldMessages(NamedTuple):
    """A step between two turns: the old messages from ``peer`` to ``reaches`` are delivered."""

    peer: str
    reaches: str


class Retries(NamedTuple):
    """A step before the turns that raises the proposal numbers: each peer makes this many proposals, which are lost."""

    proposals: int


Step = Turn | Restart | OldAnswers | OldMessages | Retries


class Proposals(Turns):
    """Plays Paxos turns in a new cluster.

    ``restarts`` is the probability that each peer restarts after a step. If ``crowded`` is true, clients also send
    requests to peers at which another client is still waiting.
    """

    run: Peers

    def __init__(
        self, run: Peers, peers: int, random: Random, late: float, restarts: float = 0.0, crowded: bool = False
    ) -> None:
        super().__init__(run, peers, random, late)
        self.restarts, self.crowded = restarts, crowded
        self.values = [f"value {number}" for number in random.sample(range(10, 100), 20)]
        self.steps: list[str] = []
        self.asked: set[str] = set()  # the peers at which a client is waiting

    def random_turns(self) -> Iterator[Turn]:
        """Yields random turns. Each turn is chosen only after the previous one has been played.

        The proposer and ``needed`` other peers form a majority. In a complete turn, phase 2 reaches ``needed`` peers;
        in an incomplete turn, it reaches one fewer. A turn with a rival requires five peers. The proposer may have made
        a promise to the rival, and then cannot accept its own value, so the three remaining peers must form the
        majority.
        """
        last_value_in = dict.fromkeys(self.names, -1)  # the last turn in which each peer received a value
        before, between = self.random.choice((1, 1, 2, 3)), self.random.choice((0, 0, 1, 2))
        completions = [False] * before + [True] + [False] * between + [True]
        for number, complete in enumerate(completions):
            peer = self.random.choice([name for name in self.names if self.node(name).chosen is None] or self.names)
            phase_1 = self.others(peer)  # phase 1 reaches the peers at the start of this list
            if self.chance(0.7):  # a competing value needs promises from peers that lack the latest value
                phase_1.sort(key=last_value_in.__getitem__)
            if not complete and self.chance(0.25):
                yield Turn(peer, phase_1[: self.needed], None)
                continue
            order = phase_1 if self.chance(0.5) else self.others(peer)
            phase_2 = order[: self.needed if complete else self.needed - 1]
            if self.needed > 1 and self.chance(0.2):
                yield Turn(peer, phase_1[:-1], phase_1[:-1] if complete else phase_2, rival=phase_1[-1])
                continue
            last_value_in.update(dict.fromkeys([peer, *phase_2], number))
            yield Turn(peer, phase_1[: self.needed], phase_2)

    async def play(self, steps: Iterable[Step]) -> bool:
        """Plays the steps, and returns whether a value was chosen. A violation raises a ``Mistake`` that lists them."""
        # The messages left over after each step, such as "x is chosen". They would prevent any further proposals, so
        # they are delivered last.
        announcements = []
        try:
            for step in steps:
                if isinstance(step, Turn):
                    await self._play_turn(step)
                elif isinstance(step, OldAnswers):
                    await self._play_old_answers(step)
                elif isinstance(step, OldMessages):
                    self.steps.append(f"old messages of {step.peer} reach {step.reaches}")
                    await self.repeat_old(step.peer, step.reaches)
                elif isinstance(step, Retries):
                    await self._play_retries(step.proposals)
                else:
                    for name in step.peers:
                        self._restart(name)
                announcements += self.take_new(*self.names)
                for name in self.names:
                    if self.chance(self.restarts):
                        self._restart(name)
            await self.deliver(announcements, self.names)
            self.run.check()
            await self._ask_late()
        except SafetyViolated as error:
            raise self._mistake(error.violation.text) from None
        return self.run.agreement.chosen is not None

    def _mistake(self, text: str) -> Mistake:
        return Mistake(f"{text}, after these turns: {'; '.join(self.steps)}")

    async def _ask_late(self) -> None:
        """Checks that no peer that knows the chosen value gives a new client a different value."""
        knowing = [name for name in self.names if self.node(name).chosen is not None]
        answers = {name: self.run.propose(name, "late value") for name in knowing}
        await self.run.wait(STEP)
        for name, answer in answers.items():
            chosen = self.run.agreement.chosen
            if answer.done() and not answer.exception() and answer.result() != chosen:
                raise self._mistake(f"{name} knew that {chosen!r} is chosen, but answered a client {answer.result()!r}")

    async def _play_retries(self, proposals: int) -> None:
        self.steps.append(f"each peer begins {proposals} proposals that reach no other peer")
        for peer in self.names:
            self._ask(peer)
            for _ in range(proposals):
                await self.sends(peer, TIME_LIMIT)
                self.take_new(peer)  # they are lost

    async def _play_turn(self, turn: Turn) -> None:
        """Repeatedly delivers the peer's phase 1 messages until it starts phase 2, and then delivers phase 2 once.

        Each attempt handles one batch of messages, for example a prepare that is refused, then a prepare with a higher
        number that is promised, and then an accept. ``sends`` runs the peer's clock until it sends a new message, and
        returns False if it sends none. ``repeat_old`` does nothing if the sender is "".
        """
        peer = turn.peer
        self.steps.append(str(turn))
        await self.repeat_old(turn.earlier, peer)
        if self.crowded or turn.earlier or peer not in self.asked:
            self._ask(peer)
        for attempt in range(2 if turn.phase_2 is None else ATTEMPTS):
            if self.node(peer).chosen is not None or not await self.sends(peer, TIME_LIMIT):
                return
            # In attempt 0, a phase 2 message can only be a retry of an earlier proposal. It is delivered like a phase 1
            # message, so that the refusal makes the peer start a new proposal.
            if any(self.run.is_phase_2(sent.message) for sent in self.new_messages(peer)) and attempt:
                await self._play_phase_2(peer, turn.phase_2 or [], turn.answered)
                return
            if turn.rival:
                await self._disturb(peer, turn.rival)
            await self.repeat_old(turn.slow, peer)
            await self.exchange(peer, turn.phase_1, answered=turn.phase_2 is not None)

    async def _play_phase_2(self, peer: str, phase_2: Sequence[str], answered: bool) -> None:
        # In some solutions, each acceptor notifies all peers, so the proposer's own "accepted" message would end the
        # run early. With odd seeds, only the proposer's first message to each peer is therefore kept.
        if self.run.seed % 2:
            self.keep_first(peer)
        if self.crowded and self.chance(0.15):
            self._ask(peer)
        await self.exchange(peer, phase_2, answered)

    async def _play_old_answers(self, step: OldAnswers) -> None:
        peer = step.peer
        self._restart(peer)
        self.steps.append(str(step))
        if step.asked:
            self._ask(peer)
        # Hold back the peer's new phase 1, because it would make the others refuse a proposal with an old number.
        await self.deliver(self.take_new(peer), [])
        if step.echo:
            await self.repeat_old(peer, step.echo)
            await self.deliver(self.take_new(step.echo), [])
            await self.repeat_old(self.others(peer), peer)
        await self.repeat_old(self.others(peer), peer)
        for _ in range(2):  # the peer may send an announcement first, and a value only after a timer
            await self.sends(peer, self.run.idle_seconds)
            await self.exchange(peer, step.reaches)

    async def _disturb(self, peer: str, rival: str) -> None:
        """Delivers the rival's phase 1 message to the peer."""
        if rival not in self.asked:
            self._ask(rival)
        await self.sends(rival, TIME_LIMIT)
        await self.deliver(self.take_new(rival), [peer])

    def _restart(self, peer: str) -> None:
        self.steps.append(f"{peer} restarts")
        self.run.crash_and_restart(peer)
        self.asked.discard(peer)

    def _ask(self, peer: str) -> None:
        self.run.propose(peer, self.values.pop())
        self.asked.add(peer)


async def _play_each(run: Peers, peers: int, plans: Iterable[Sequence[Step]], twice: bool = False) -> None:
    """Plays each plan (a list of steps) in a new cluster. Raises ``NotReached`` if none of them chooses a value."""
    random, chosen = Random(run.seed), []
    for turns in plans:
        proposals = Proposals(run, peers, random, late=0.0)
        proposals.twice = twice
        chosen.append(await proposals.play(turns))
    if not any(chosen):
        raise NotReached(GOAL)


async def four_turns(run: Peers) -> None:
    """Three peers. One has accepted its own value, and the two others choose another one. Then all further proposals
    must have this value: it is that of the accepted proposal with the highest number."""
    a, b, c = "cba" if run.seed % 2 else "abc"
    pairs = [(a, b), (a, c), (c, a), (c, b)]  # b knows the chosen value, so it makes no more proposals
    third = [Turn(peer, other, phase_2) for peer, other in pairs for phase_2 in (None, "")]
    fourth = [Turn(peer, other, other) for peer, other in pairs]
    await _play_each(run, 3, product([Turn(a, b, "")], [Turn(b, c, c)], third, fourth))


async def three_turns(run: Peers) -> None:
    """Five peers. One or two accept a value, and three others choose another one. The promises for a third proposal
    report both values: that of the proposal with the highest number must win."""
    a, b, c, d, e = "edcba" if run.seed % 2 else "abcde"
    first = [Turn(a, b + c, phase_2) for phase_2 in ("", b)]
    third = [Turn(peer, phase_1, phase_1) for peer, *phase_1 in permutations(a + b + c)]
    await _play_each(run, 5, product(first, [Turn(d, c + e, c + e)], third))


async def replacing_turns(run: Peers) -> None:
    """Three peers. Two have each accepted a value of their own. Then a value is chosen: a peer that accepts it must
    replace both the value and the number that it had."""
    a, b, c = "cba" if run.seed % 2 else "abc"
    plans = []
    for second, (peer, other, rest) in product([Turn(b, c, ""), Turn(c, b, "")], permutations(a + b + c)):
        plans.append([Turn(a, b, ""), second, Turn(peer, other, other), Turn(rest, other, other)])
    await _play_each(run, 3, plans)


async def repeated_turns(run: Peers) -> None:
    """A peer proposes, then another one does, and then the first one again. Promises and acceptances count only for the
    proposal that they answer."""
    a, b, c = "cba" if run.seed % 2 else "abc"
    await _play_each(run, 3, [[Turn(a, b, None), Turn(c, b, b), Turn(a, b, b, slow=b)]])
    await _play_each(
        run, 5, [[Turn(a, b + c, b), Turn("d", c + "e", ""), Turn(a, c + "e", c), Turn("e", b + "d", b + "d")]]
    )


async def disturbed_turns(run: Peers) -> None:
    """Five peers. A proposer has promised a higher number, so it cannot accept its own proposal. Three others do."""
    a, b, c, d, e = "edcba" if run.seed % 2 else "abcde"
    first = [Turn(a, b + c, phase_2) for phase_2 in (None, "")]
    second = [Turn(e, "", None), Turn(b, c + d, "")]
    await _play_each(run, 5, product(first, second, [Turn(a, b + c + d, b + c + d, rival=e)], [Turn(e, a + b, a + b)]))


async def old_refusals(run: Peers) -> None:
    """Five peers. A proposer gets the answers to an early proposal only after it has made a later one. Then another
    client asks it. It must not go back to a number that it has used."""
    a, b, c, d, e = "edcba" if run.seed % 2 else "abcde"
    before = [Turn(e, b, None), Turn(a, b, None), Turn(a, c + d, ""), Turn(e, a, None)]
    await _play_each(run, 5, [[*before, Turn(a, b + c + d, b + c + d, earlier=b), Turn(e, a + b, a + b)]])


def _overtaken(a: str, b: str, c: str) -> list[list[Step]]:
    """Returns plans in which a's first proposal reaches b after a later one from a, with one from c in between."""
    return [
        [Turn(a, b, ""), Turn(c, b, b), Turn(a, b, None), OldMessages(a, b), Turn(a, b, b)],
        [Turn(a, b, ""), Turn(c, b, ""), Turn(a, b, b), OldMessages(a, b), Turn(c, b, b)],
    ]


async def overtaken_proposal(run: Peers) -> None:
    """Three peers. The messages of a proposal arrive after a later proposal of the same peer. An acceptor must refuse
    them: only the number counts, not the sender."""
    a, b, c = "cba" if run.seed % 2 else "abc"
    for twice in (False, True):
        await _play_each(run, 3, _overtaken(a, b, c), twice)


async def high_numbers(run: Peers) -> None:
    """Three peers have tried for a while, so the numbers of their proposals go from 9 to 10. Compared as text, 10 is
    less than 9."""
    a, b, c = "cba" if run.seed % 2 else "abc"
    plans: list[list[Step]] = [[Turn(a, b, ""), Turn(b, c, c), Turn(a, c, c)], *_overtaken(a, b, c)]
    await _play_each(run, 3, [[Retries(8), *turns] for turns in plans])


async def turns_of_two_lives(run: Peers) -> None:
    """Five peers. A proposer restarts, and gets another request. It must not use a number again for another value."""
    a, b, c, d, e = "edcba" if run.seed % 2 else "abcde"
    before: list[Step] = [Turn(a, b + c, b), Turn(a, "", None), Restart(a), Turn(a, c + d + e, c + d + e)]
    await _play_each(run, 5, [[*before, Turn(peer, phase_1, phase_1)] for peer, *phase_1 in permutations(b + c + d)])


async def answers_of_a_former_life(run: Peers) -> None:
    """Three peers. A proposer restarts, and gets another request. The answers to its earlier proposal arrive again."""
    a, b, c = "cba" if run.seed % 2 else "abc"
    first = [Turn(a, b, phase_2, answered=False) for phase_2 in ("", b)]
    second = [Turn(a, c, phase_2, slow=b) for phase_2 in ("", c)]
    await _play_each(run, 3, product(first, [Restart(a)], second, [Turn(b, c, c), Turn(c, b, b)]), twice=True)


async def only_old_answers(run: Peers) -> None:
    """A proposer restarts. Before it begins another proposal, the answers to its earlier ones arrive, some of them
    again. It must not send a second value with an old number, nor add up the answers to different numbers."""
    a, b, c, d, e = "edcba" if run.seed % 2 else "abcde"
    # Peer a cannot accept its own proposal, so its disk has no record of it unless it saved the proposal number.
    disturbed = [Turn(e, "", None), Turn(a, b + c + d, b, rival=e, answered=False)]
    # Peer a makes three proposals, each accepted by a different peer. None is accepted by a majority.
    scattered = [Turn(a, b + c, b, answered=False), Turn(e, c + d, ""), Turn(a, c + d, c, answered=False)]
    scattered += [Turn(e, b + d, ""), Turn(a, c + d, d, answered=False)]
    plans: list[list[Step]] = [
        [*disturbed, OldAnswers(a, c + d, asked=True), Turn(b, a + e, a + e)],
        [*scattered, OldAnswers(a, ""), Turn(e, b + c, b + c)],
    ]
    await _play_each(run, 5, plans, twice=True)

    a, b, c = "cba" if run.seed % 2 else "abc"
    first = [Turn(c, b, None), Turn(c, b, "")]  # in the second case, only c's late promise reports a value
    second = [Turn(a, b + c, b, answered=answered) for answered in (False, True)]
    old = [OldAnswers(a, reaches, asked) for reaches, asked in product((b + c, c), (False, True))]
    await _play_each(run, 3, product(first, second, old, [Turn(b, c, c)]), twice=True)


async def refusal_of_a_copy(run: Peers) -> None:
    """Five peers. A proposer restarts, and gets another request. A peer refuses a copy of its earlier proposal, and the
    old promises arrive again. The number in that refusal is the proposer's own: it must not go back to it."""
    a, b, c, d, e = "edcba" if run.seed % 2 else "abcde"
    disturbed = [Turn(e, "", None), Turn(a, b + c + d, b, rival=e, answered=False)]
    plan: list[Step] = [*disturbed, OldAnswers(a, c + d, asked=True, echo=b), Turn(b, a + e, a + e)]
    await _play_each(run, 5, [plan], twice=True)


async def restart_after_each_turn(run: Peers) -> None:
    """Three peers. One has accepted its own value, the two others choose another one, and the first promises a higher
    number. Between two of these turns all peers restart. The number of a promise is not that of an accepted value."""
    a, b, c = "cba" if run.seed % 2 else "abc"
    plans: list[list[Step]] = []
    for third, fourth in product([Turn(a, c, None), Turn(c, a, None)], [Turn(a, c, c), Turn(c, a, a)]):
        turns = [Turn(a, b, ""), Turn(b, c, c), third, fourth]
        plans += [[*turns[:place], Restart(a + b + c), *turns[place:]] for place in (1, 2, 3)]
    await _play_each(run, 3, plans)


async def _play_random(run: Peers, count: int, peers: int, restarts: float = 0.0, crowded: bool = False) -> None:
    """Plays random turns in ``count`` clusters. Raises ``NotReached`` if no value is chosen in any of them."""
    chosen = False
    for number in range(count):
        random = Random(f"{run.seed} {number} {peers} {restarts} {crowded}")
        late = (0.0, 0.5, 0.9)[number % 3]
        proposals = Proposals(run, peers, random, late, restarts, crowded)
        chosen |= await proposals.play(proposals.random_turns())
    if not chosen:
        raise NotReached(GOAL)


async def take_turns(run: Peers) -> None:
    """Peers propose one after another, and each phase reaches only some of the others. Messages of earlier proposals
    may arrive late, or twice."""
    await _play_random(run, 18, 3)
    await _play_random(run, 12, 5)


async def turns_and_restarts(run: Peers) -> None:
    """Three peers propose one after another, and some restart in between. Messages of earlier proposals may arrive
    late, or twice."""
    a, b, c = "cba" if run.seed % 2 else "abc"
    fourth = [Turn(peer, other, other) for peer, other in ((a, b), (a, c), (c, a))]
    plans: list[list[Step]] = []
    for peer, last in product(a + b + c, fourth):
        plans.append([Turn(a, b, ""), Turn(b, c, c), Restart(peer), Turn(peer, "", None), last])
    await _play_each(run, 3, plans)
    await _play_random(run, 15, 3, restarts=0.5)


async def turns_and_clients(run: Peers) -> None:
    """Three peers propose one after another. New clients ask peers at which others still wait. Messages of earlier
    proposals may arrive late, or twice."""
    await _play_random(run, 15, 3, crowded=True)
