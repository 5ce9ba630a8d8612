"""``Transaction``: the steps of which the runs on two-phase commit are made, and the property that they check."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from groupkit.cluster.errors import CommandError
from groupkit.cluster.network import run_of
from groupkit.exercises.trial import Mistake, Trial

BOSS: Final = "boss"
WORKERS: Final = ("a", "b", "c")
PATIENCE: Final = 30.0  # virtual seconds within which the client must be answered while the coordinator is up
AT_ONCE: Final = 0.0001  # seconds: messages that are on their way still arrive
MOMENTS: Final = 8  # at most, at which each fault is tried


class Atomicity:
    """Nobody decides differently from anybody else, and nobody commits what ``must_abort``."""

    def __init__(self, must_abort: str) -> None:
        self.must_abort = must_abort  # why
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
            for other, earlier in self.decided.items():
                if earlier != decision:
                    raise AssertionError(f"{other} decided to {earlier}, and {node.id} to {decision}")
            self.decided[node.id] = decision


class Transaction(Trial):
    """One coordinator, ``boss``, and three workers in one group."""

    def nodes(self, peers: Any) -> dict[str, Any]:
        """See ``Trial``. ``peers`` counts the workers."""
        coordinator, worker = self.solution
        return {"peers": {BOSS: coordinator, **dict.fromkeys(WORKERS[:peers], worker)}}

    def invariants(self) -> list[Any]:
        """See ``Trial``."""
        return [self.atomicity]

    @property
    def unlucky(self) -> str:
        """The worker that fails: the last one, or in every second run the first."""
        return "a" if self.seed % 2 else "c"

    def begin(self, no: Sequence[str], down: str = "") -> None:
        """The client asks a new cluster, in which the workers ``no`` must vote no."""
        self.no = no
        must_abort = f"{' and '.join(no)} had to vote no" if no else down and f"{down} was down and could not vote"
        self.atomicity = Atomicity(must_abort)
        self.start()
        if down:
            self.cluster.kill(down)
        self._request = self.cluster[BOSS].request(list(no), timeout=PATIENCE)

    async def answer(self) -> str:
        """What the client is answered."""
        try:
            answer = await self._request
        except CommandError:
            raise Mistake(f"the coordinator did not answer its client within {PATIENCE:g} s") from None
        if answer not in ("commit", "abort"):
            raise Mistake(f"the coordinator answered {answer!r}; the answer must be 'commit' or 'abort'")
        return str(answer)

    async def completed(self, failed: str = "") -> str:
        """The client is answered, and the decision reaches all who wait for it, except the worker that has failed."""
        answer = await self.answer()
        await self.wait(5.0)
        voted = {sender for _, sender in self._sent()} - set(self.no)
        for peer in (BOSS, *WORKERS):
            waits = peer != failed and (peer == BOSS or answer == "commit" or peer in voted)
            if waits and not await self._decides(peer, answer):
                if peer != BOSS and answer == "abort":
                    raise Mistake(f"{peer} voted yes, and never learnt that the transaction was aborted")
                decision = self.cluster[peer].node.decision
                raise Mistake(f"the client was answered {answer!r}, but {peer}.decision is {decision!r}")
        return answer

    async def _decides(self, peer: str, decision: str) -> bool:
        decided = self.atomicity.decided
        return decided.get(peer) == decision or await self.until(lambda _: decided.get(peer) == decision, PATIENCE)

    async def without_faults(self, no: Sequence[str]) -> list[float]:
        """A transaction must end as its votes say. Returns moments between its steps, and one after its end."""
        self.begin(no)
        if await self.completed() == "abort" and not no:
            raise Mistake("all workers voted yes and nothing had failed yet, but the answer was 'abort'")
        await self.end()
        times = sorted({time + AT_ONCE for time, _ in self._sent()})
        return [*times[: MOMENTS - 1], 5.0]

    async def cases(self, *votes: Sequence[str]) -> list[tuple[Sequence[str], float]]:
        """Each of these lists of workers that vote no, with each moment for a fault."""
        return [(no, moment) for no in votes for moment in await self.without_faults(no)]

    async def end(self) -> None:
        """Timers get time to run out. Who has decided must still know it then."""
        await self.wait(PATIENCE)
        for peer, earlier in self.atomicity.decided.items():
            if self.cluster[peer].node.decision is None:
                raise Mistake(f"{peer} decided to {earlier}, and its decision is None after a restart or a message")
        for one in self.cluster.history():
            if one.ret is not None and set(self.atomicity.decided.values()) - {one.output}:
                raise Mistake(f"the client was answered {one.output!r}, but the decisions are {self.atomicity.decided}")

    async def wait_for_long_timers(self) -> None:
        """No timeout is long enough to be safe. The wait ends early if the peers keep busy."""
        await self.wait(PATIENCE)
        enough = self.limit.events + 100
        await self.until(lambda _: self.limit.events > enough, 1e6)

    def _sent(self) -> list[tuple[float, str]]:
        """The time and the sender of each message."""
        return [(time, sender) for _, time, _, sender, *_ in run_of(self.cluster).world.recorders[0].sent]
