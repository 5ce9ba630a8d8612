"""Searches a solution for bugs for longer than a grader can, with storms, searches and reseeded generated runs."""

from __future__ import annotations

import warnings
from collections.abc import Iterator
from itertools import count

from groupkit import explore, storm
from groupkit.exercises.builtin.paxos import generated_runs as paxos_turns
from groupkit.exercises.builtin.raft import generated_runs as raft_turns
from groupkit.exercises.limit import Limit
from tests.exercises.mutation.grading import first_failure, runs_of


def broken(exercise: str, solution: tuple[type, ...], effort: int) -> str:
    """Describes a bug in the solution, or returns "" if none is found. Each unit of ``effort`` takes a few seconds."""
    if exercise in ("acceptor", "timeout"):
        return ""  # an acceptor cannot run without a proposer, and no timeout is unsafe
    attempts = {"two_phase_commit": _two_phase_commit, "paxos": _paxos}.get(exercise, _raft)
    with warnings.catch_warnings(action="ignore", category=RuntimeWarning):  # such as a handler that reads the clock
        return next(filter(None, attempts(*solution, effort)), "")


class OneOutcome:
    """An invariant: apart from None, the attribute and all responses only ever have one value, which is allowed."""

    def __init__(self, attribute, allowed):
        self.attribute, self.allowed, self.seen = attribute, frozenset(allowed), frozenset()

    def __call__(self, nodes, history):
        self.seen |= {getattr(node, self.attribute, None) for node in nodes} - {None}
        self.seen |= {one.output for one in history if one.ret is not None}
        assert len(self.seen) <= 1 and self.seen <= self.allowed, sorted(map(repr, self.seen))


class OneLog:
    """An invariant: there is at most one leader per term, and at most one committed entry per index."""

    def __init__(self):
        self.leaders, self.committed = {}, []

    def __call__(self, nodes):
        for node in nodes:
            assert node.role != "leader" or self.leaders.setdefault(node.term, node.id) == node.id, "two leaders"
            self.committed += node.log[len(self.committed) : node.committed]
            assert node.log[: node.committed] == self.committed[: node.committed], "two entries at one index"


def storms(seeds: int, invariants: list, **options) -> Iterator[str]:
    for seed in range(seeds):
        result = storm(seed, shrink=False, invariants=[*invariants, Limit()], **{"peers": 3 + seed % 3, **options})
        yield "" if result else f"{'deep ' * result.plan.deep}storm {seed}: {result.harm.splitlines()[0]}"


def search(states: int, **options) -> str:
    result = explore(most_states=states, seconds=3600, progress=False, **options)
    return f"search: {result.why}, after: {'; '.join(result.steps)}" if result.verdict == "broken" else ""


def _turns(exercise: str, node: type, rounds: int) -> Iterator[str]:
    generated = [run for run in runs_of(exercise) if run.__module__ in (paxos_turns.__name__, raft_turns.__name__)]

    async def other_turns(trial):
        for run in generated * rounds:
            trial.seed += 100
            await run(trial)

    yield first_failure(exercise, (node,), [other_turns])


def _two_phase_commit(coordinator: type, worker: type, effort: int) -> Iterator[str]:
    """Uses only searches, because the task specifies one request per run, whereas a storm sends many."""

    class Boss(coordinator):
        """As in the grader, an exception at a vote that arrives after a restart counts as another crash."""

        has_client = has_stopped = False

        def on_client_request(self, request, value):
            self.has_client = True
            super().on_client_request(request, value)

        def receive(self, sender, kind, **fields):
            before = self.decision
            try:
                if not self.has_stopped:
                    super().receive(sender, kind, **fields)
            except Exception:
                if self.has_client:
                    raise
                self._host.discard()
                self.decision, self.has_stopped = before, True

    def answered(nodes, history):
        return all(one.ret is not None for one in history)

    peers = {"boss": Boss, "a": worker, "b": worker, "c": worker}
    for no in ([], ["a"], ["c"]):
        task = {"peers": peers, "requests": {"boss": no}, "timers": 1}
        atomic = OneOutcome("decision", ["abort"] if no else ["abort", "commit"])
        yield search(20_000 * effort, **task, invariants=[atomic], crashes=1)
        yield search(5_000 * effort, **task, invariants=[atomic], duplicates=1, ordered=False)
        yield search(5_000 * effort, **{**task, "timers": 2}, invariants=[atomic], crashes=1, losses=1)
        yield search(20_000 * effort, **task, invariants=[atomic], settled=answered, losses=1)


def _paxos(node: type, effort: int) -> Iterator[str]:
    task = {"node": node, "invariants": [OneOutcome("chosen", range(3))]}
    yield from storms(20 * effort, **task, seconds=2, requests=lambda random: random.randrange(3))
    yield from storms(4 * effort, **task, deep=True, requests=lambda random: random.randrange(3))
    yield from _turns("paxos", node, effort)
    requests = [("a", 0), ("a", 1), ("b", 2)]
    yield search(2000 * effort, **task, requests=requests, timers=1, crashes=1, duplicates=1, ordered=False)


def _raft(node: type, effort: int) -> Iterator[str]:
    def settled(nodes):
        leaders = [one for one in nodes if one.role == "leader"]
        return len(leaders) == 1 and all(one.committed >= leaders[0].committed for one in nodes)

    commands = count()
    task = {"node": node, "invariants": [OneLog()]}
    yield from _turns("raft", node, effort)
    yield from storms(4 * effort, **task, requests=lambda random: next(commands), settled=settled)
    yield from storms(2 * effort, **task, requests=lambda random: next(commands), settled=settled, deep=True)
    yield search(1000 * effort, **task, requests={"a": 1, "b": 2}, timers=5, crashes=1, duplicates=1, ordered=False)
