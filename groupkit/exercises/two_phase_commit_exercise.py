"""The exercise ``two_phase_commit``: a coordinator and three workers commit a transaction together, or abort it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from groupkit.cluster.cluster import Cluster
from groupkit.cluster.errors import CommandError
from groupkit.exercises.exercise import Exercise, Section
from groupkit.exercises.runs import Mistake, Trial

BOSS: Final = "boss"
WORKERS: Final = ("a", "b", "c")
PATIENCE: Final = 30.0  # virtual seconds within which the client must be answered while the coordinator is up
READ: Final = "Jim Gray and Leslie Lamport, Consensus on Transaction Commit, section 3"
MOMENTS: Final = range(5, 75, 5)  # milliseconds after the request. A message takes 10 to 15 of them


class Atomicity:
    """Nobody decides differently from anybody else, and nobody commits what ``must_abort``."""

    def __init__(self, must_abort: str) -> None:
        self.must_abort = must_abort  # why
        self.decided: dict[str, str] = {}  # what each peer has decided, also before a crash

    def __call__(self, nodes: Any) -> None:
        for node in nodes:
            decision = node.decision
            if decision is None:
                continue
            if decision not in ("commit", "abort"):
                raise AssertionError(f"{node.id}.decision is {decision!r}; it must be None, 'commit' or 'abort'")
            if decision == "commit" and self.must_abort:
                raise AssertionError(f"{node.id} decided to commit, but {self.must_abort}")
            self.decided[node.id] = decision
            for other, earlier in self.decided.items():
                if earlier != decision:
                    raise AssertionError(f"{other} decided to {earlier}, and {node.id} to {decision}")


class Transaction(Trial):
    """One coordinator, ``boss``, and three workers in one group."""

    def nodes(self, peers: Any) -> dict[str, Any]:
        """See ``Trial``. ``peers`` counts the workers."""
        coordinator, worker = self.solution
        return {"peers": {BOSS: coordinator, **dict.fromkeys(WORKERS[:peers], worker)}}

    def invariants(self) -> list[Any]:
        """See ``Trial``."""
        return [self.atomicity]

    def begin(self, must_abort: str = "") -> Cluster:
        """Start a cluster for the next transaction."""
        self.atomicity = Atomicity(must_abort)
        return self.start()

    async def ask(self, *no: str) -> str:
        """The client asks, and these workers vote no. Returns the answer."""
        try:
            answer = await self.cluster[BOSS].request(list(no), timeout=PATIENCE)
        except CommandError:
            raise Mistake(f"the coordinator did not answer its client within {PATIENCE:g} s") from None
        if answer not in ("commit", "abort"):
            raise Mistake(f"the coordinator answered {answer!r}; the answer must be 'commit' or 'abort'")
        return str(answer)

    def decisions(self, *peers: str) -> dict[str, Any]:
        """What these peers know now."""
        return {peer: self.cluster[peer].node.decision for peer in peers}


def no_text(no: Sequence[str]) -> str:
    """Why a transaction must abort in which these workers vote no."""
    return f"{' and '.join(no)} had to vote no" if no else ""


async def all_yes(run: Transaction) -> None:
    """All workers vote yes, and there are no faults."""
    run.begin()
    answer = await run.ask()
    await run.wait(5.0)
    if answer != "commit":
        raise Mistake(f"all workers voted yes, and the answer was {answer!r}")
    for peer, decision in run.decisions(BOSS, *WORKERS).items():
        if decision != "commit":
            raise Mistake(f"the transaction was committed, but {peer}.decision is {decision!r}")


async def some_no(run: Transaction) -> None:
    """Some workers vote no, and there are no faults."""
    told = []
    for no in (("a",), ("b",), ("c",), ("a", "c"), WORKERS):
        run.begin(no_text(no))
        answer = await run.ask(*no)
        await run.wait(5.0)
        if answer != "abort":
            raise Mistake(f"{no_text(no)}, and the answer was {answer!r}")
        if run.decisions(BOSS)[BOSS] != "abort":
            raise Mistake(f"the transaction was aborted, but {BOSS}.decision is {run.decisions(BOSS)[BOSS]!r}")
        told += [peer for peer, decision in run.decisions(*WORKERS).items() if decision and peer not in no]
    if not told:  # a coordinator that asks one worker after another need not tell those that it has not asked
        raise Mistake("workers that voted yes never learnt that the transaction was aborted")


async def worker_down(run: Transaction) -> None:
    """c is down when the client asks."""
    cluster = run.begin("c was down and could not vote")
    cluster.kill("c")
    await run.ask()
    await run.wait(5.0)
    cluster.restart("c")
    await run.wait(PATIENCE)


async def slow_vote(run: Transaction) -> None:
    """The vote of c is slow. It arrives after the client was answered."""
    for no in ((), ("b",)):
        cluster = run.begin(no_text(no))
        cluster.link("c", BOSS).latency = PATIENCE + 5.0
        answer = await run.ask(*no)
        await run.wait(PATIENCE + 10.0)
        same(run, answer)


async def cut_off_worker(run: Transaction) -> None:
    """c is cut off at some moment after the client has asked, and is back much later."""
    for no in ((), ("b",)):
        for moment in MOMENTS:
            cluster = run.begin(no_text(no))
            cluster.at(moment / 1000, "isolate", "c")
            answer = await run.ask(*no)
            await run.wait(PATIENCE)
            cluster.heal()
            await run.wait(PATIENCE)
            same(run, answer)


async def worker_crashes(run: Transaction) -> None:
    """c crashes at some moment after the client has asked, and restarts."""
    for pause in (0.001, 10.0):
        for moment in MOMENTS:
            cluster = run.begin()
            cluster.at(moment / 1000, "kill", "c")
            cluster.at(moment / 1000 + pause, "restart", "c")
            answer = await run.ask()
            await run.wait(PATIENCE)
            same(run, answer)
            check_memory(run)


async def coordinator_crashes(run: Transaction) -> None:
    """The coordinator crashes at some moment after the client has asked, and restarts."""
    run.begin()
    await run.ask()
    run.crash_and_restart(BOSS)
    await run.wait(PATIENCE)
    check_memory(run)
    for no in ((), ("b",)):
        for moment in MOMENTS:
            cluster = run.begin(no_text(no))
            cluster[BOSS].request(list(no))
            await run.wait(moment / 1000)
            cluster.kill(BOSS)
            await run.wait(PATIENCE)
            cluster.restart(BOSS)
            await run.wait(PATIENCE)
            check_memory(run)


def same(run: Transaction, answer: str) -> None:
    """Nothing has kept the decision from the workers a and b."""
    for peer, decision in run.decisions(BOSS, "a", "b").items():
        if decision != answer and (answer == "commit" or peer == BOSS):
            raise Mistake(f"the client was answered {answer!r}, but {peer}.decision is {decision!r}")


def check_memory(run: Transaction) -> None:
    """Who has decided knows it at the end."""
    for peer, earlier in run.atomicity.decided.items():
        if run.decisions(peer)[peer] is None:
            raise Mistake(f"{peer} decided to {earlier}, and its decision is None after a restart")


two_phase_commit = Exercise(
    "two_phase_commit",
    """
    # Two-phase commit

    One coordinator and three workers are a group. They commit a transaction together, or abort it together. Write
    a class for the coordinator and a class for the workers.

    - A client asks the coordinator: `on_client_request(self, request, value)`. `value` is a list with the names of
      the workers that must vote no. It is often empty. There is one request in a run.
    - The transaction is committed if all workers vote yes. Otherwise it is aborted. A worker may be down.
    - The coordinator answers the client with "commit" or "abort": `self.answer(request, "commit")`.
    - Everybody keeps `self.decision`: None, "commit" or "abort". Nobody may ever decide differently from the
      others, also if peers crash and restart, or are cut off. A worker that never heard of an aborted transaction
      keeps None.
    - A worker that has voted yes waits for the decision, for ever if need be. You need not repeat messages that were
      lost.

    To read: Jim Gray and Leslie Lamport, "Consensus on Transaction Commit", section 3.
    """,
    """
    class Coordinator(Node):
        durable = ("decision",)
        shows = ("decision",)

        def __init__(self):
            self.decision = None

        def on_client_request(self, request, value):
            ...


    class Worker(Node):
        durable = ("decision",)
        shows = ("decision",)

        def __init__(self):
            self.decision = None
    """,
    Transaction,
    (
        Section("votes", READ, (all_yes, some_no)),
        Section("a worker fails", READ, (worker_down, slow_vote, cut_off_worker, worker_crashes)),
        Section("the coordinator fails", READ, (coordinator_crashes,)),
    ),
    takes=("Coordinator", "Worker"),
    attributes=("decision",),
    methods=("on_client_request",),
    names=("MyCoordinator",),
    minutes=60,
)
