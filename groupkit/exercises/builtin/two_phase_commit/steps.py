"""``Transaction``: the steps of which the runs on two-phase commit are made, and the property that they check."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from groupkit.cluster.errors import CommandError
from groupkit.cluster.network import run_of
from groupkit.exercises.trial import Mistake, Trial

COORDINATOR: Final = "boss"
WORKERS: Final = ("a", "b", "c")
ANSWER_LIMIT: Final = 30.0  # virtual seconds within which the client must be answered while the coordinator is up
AT_ONCE: Final = 0.0001  # seconds: messages that are on their way still arrive
MOST_MOMENTS: Final = 12  # at which each fault is tried


class Atomicity:
    """The invariant that all peers decide the same, and that none commits a transaction that must be aborted."""

    def __init__(self, must_abort: str) -> None:
        self.must_abort = must_abort  # why the transaction must be aborted, or ""
        self.decided: dict[str, str] = {}  # what each peer has decided, also before a crash

    def __call__(self, nodes: Any) -> None:
        for node in nodes:
            decision = node.decision
            if decision is None or decision == self.decided.get(node.id):
                continue
            if decision not in ("commit", "abort"):
                raise AssertionError(f"{node.id}.decision is {decision!r}; it must be None, 'commit' or 'abort'")
            if decision == "commit" and self.must_abort:
                raise AssertionError(f"{node.id} decided to commit, but {self.must_abort}")
            if own := self.decided.get(node.id):
                raise AssertionError(f"{node.id} decided to {own}, and later changed its decision to {decision}")
            for other, earlier in self.decided.items():
                if earlier != decision:
                    raise AssertionError(f"{other} decided to {earlier}, but {node.id} decided to {decision}")
            self.decided[node.id] = decision


class Transaction(Trial):
    """A trial with one coordinator, ``boss``, and three workers in one group."""

    def nodes(self, peers: Any) -> dict[str, Any]:
        """Returns the coordinator and so many workers, as arguments of ``Cluster``."""
        coordinator, worker = self.solution
        return {"peers": {COORDINATOR: coordinator, **dict.fromkeys(WORKERS[:peers], worker)}}

    def invariants(self) -> list[Any]:
        """Returns the invariant of the current transaction."""
        return [self.atomicity]

    @property
    def failing_worker(self) -> str:
        """The worker that fails: the last one, or in every second run the first."""
        return "a" if self.seed % 2 else "c"

    def begin(self, no: Sequence[str], down: str = "") -> None:
        """Starts a cluster, and lets the client ask. The workers in ``no`` must vote no, and ``down`` is down."""
        self.no = no
        if no:
            must_abort = f"{' and '.join(no)} had to vote no"
        else:
            must_abort = f"{down} was down and could not vote" if down else ""
        self.atomicity = Atomicity(must_abort)
        self.start()
        if down:
            self.cluster.kill(down)
        self._request = self.cluster[COORDINATOR].request(list(no), timeout=ANSWER_LIMIT)

    async def answer(self) -> str:
        """Waits for the answer to the client, and returns it."""
        try:
            answer = await self._request
        except CommandError:
            raise Mistake(f"the coordinator did not answer its client within {ANSWER_LIMIT:g} s") from None
        if answer not in ("commit", "abort"):
            raise Mistake(f"the coordinator answered {answer!r}; the answer must be 'commit' or 'abort'")
        return str(answer)

    async def completed(self, failed: str = "") -> str:
        """Returns the answer to the client, after the decision has reached all peers that wait for it.

        The worker ``failed`` need not learn it.
        """
        answer = await self.answer()
        await self.wait(5.0)
        # Students name their messages freely. So any message counts as a yes, unless its sender had to vote no.
        voted_yes = {sender for _, _, sender in self._sent()} - set(self.no)
        for peer in (COORDINATOR, *WORKERS):
            # A commit must reach all workers. An abort must reach only those that have voted yes, since they wait.
            waits = peer != failed and (peer == COORDINATOR or answer == "commit" or peer in voted_yes)
            if waits and not await self._decides(peer, answer):
                if peer != COORDINATOR and answer == "abort":
                    raise Mistake(f"{peer} voted yes, and never learnt that the transaction was aborted")
                decision = self.cluster[peer].node.decision
                raise Mistake(f"the client was answered {answer!r}, but {peer}.decision is {decision!r}")
        return answer

    async def _decides(self, peer: str, decision: str) -> bool:
        decided = self.atomicity.decided
        return decided.get(peer) == decision or await self.until(lambda _: decided.get(peer) == decision, ANSWER_LIMIT)

    async def without_faults(self, no: Sequence[str]) -> list[float]:
        """Checks that a transaction without faults ends as its votes say.

        Returns the moments just after a message was sent or has arrived, and one after its end.
        """
        self.begin(no)
        if await self.completed() == "abort" and not no:
            raise Mistake("all workers voted yes and nothing had failed yet, but the answer was 'abort'")
        await self.end()
        times = sorted({time + AT_ONCE for sent, arrival, _ in self._sent() for time in (sent, arrival)})
        after_the_end = 5.0  # virtual seconds
        return [*times[: MOST_MOMENTS - 1], after_the_end]

    async def cases(self, *votes: Sequence[str]) -> list[tuple[Sequence[str], float]]:
        """Returns each of these lists of workers that vote no, with each moment at which a fault can be tried."""
        return [(no, moment) for no in votes for moment in await self.without_faults(no)]

    async def end(self) -> None:
        """Lets timers run out. Then checks that each peer still has its decision, which is the client's answer."""
        await self.wait(ANSWER_LIMIT)
        for peer, earlier in self.atomicity.decided.items():
            if self.cluster[peer].node.decision is None:
                raise Mistake(f"{peer} decided to {earlier}, and its decision is None after a restart or a message")
        decided = self.atomicity.decided
        for operation in self.cluster.history():
            if operation.ret is not None and set(decided.values()) - {operation.output}:
                raise Mistake(f"the client was answered {operation.output!r}, but the decisions are {decided}")

    async def repeat_messages(self, until: float, after: float) -> None:
        """Waits until this time. Each message up to then arrives a second time, so many seconds after the first."""
        seen: set[int] = set()
        while (now := self.cluster.clock.now) < until:
            for message in self.cluster.in_flight():
                if message.number not in seen:
                    self.cluster.duplicate_message(message, after)
            seen |= {message.number for message in self.cluster.in_flight()}  # with the copies
            await self.wait(min(until - now + AT_ONCE, 0.009))  # less than the latency, so that no message is missed

    async def wait_for_long_timers(self) -> None:
        """Waits for very long, since no timeout is long enough to be safe. Ends early if the peers keep busy."""
        await self.wait(ANSWER_LIMIT)
        enough = self.limit.events + 100
        await self.until(lambda _: self.limit.events > enough, 1e6)

    def _sent(self) -> list[tuple[float, float, str]]:
        """Returns when each message so far was sent, when it arrives, and its sender."""
        rows = run_of(self.cluster).world.recorders[0].sent
        return [(sent, arrival, sender) for _, sent, arrival, sender, *_ in rows]
