"""What the runs of all exercises have in common: a cluster with invariants, and steps such as a restart."""

from __future__ import annotations

import re
import warnings
from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import permutations
from typing import Any, Final

from groupkit.arguments import whole
from groupkit.cluster.cluster import Cluster
from groupkit.cluster.errors import SafetyViolated
from groupkit.cluster.invariants import copied_invariants
from groupkit.cluster.network import Link, nodes_of, run_of
from groupkit.exercises.limit import Limit
from groupkit.experiments.explore import explore
from groupkit.experiments.storm import storm


class Mistake(Exception):
    """A run has shown that a solution is wrong. The text says what happened."""


class NotReached(Exception):
    """A run has not come to the situation that it is about, so it shows nothing. The text names the situation."""


PATIENCE: Final = 20.0  # virtual seconds within which a solution must make progress
SLOW: Final = 0.001  # the rate of a clock that stands still, nearly: no timer runs out


class Trial:
    """What each run of an exercise gets: it starts clusters, storms and searches with the student's ``solution``.

    A subclass can add steps that several runs need. Do not depend on names or fields of messages, so that every correct
    solution passes, however it is written."""

    may_miss = False  # True: a part passes though some of its runs end with ``NotReached``, and the grade names them

    def __init__(self, solution: tuple[Any, ...], seed: int, variant: int = 0) -> None:
        self.solution = solution
        self.seed = seed
        self.variant = variant  # decides what clients send, and nothing else
        self.cluster: Any = None  # the latest one: it is shown if the run fails
        self.limit = Limit()  # of that cluster
        self.given: Sequence[Any] = ()  # the invariants of the exercise
        self.shared: dict[str, Any] = {}  # by all runs of one check
        self.used_seed = False  # if not, a second run would be the same

    async def prepare(self) -> None:
        """Called before each run."""

    def nodes(self, peers: Any) -> dict[str, Any]:
        """Which peer runs which class, as arguments of ``Cluster``. Override it if a solution has several classes."""
        return {"peers": peers} if isinstance(peers, dict) else {"peers": peers, "node": self.solution[0]}

    def make(self, peers: int = 3, **options: Any) -> Cluster:
        """A cluster whose peers run the solution."""
        return Cluster(**self.nodes(peers), **options)

    def invariants(self) -> list[Any]:
        """What must hold all the time, for a new cluster."""
        return []

    def _watched(self, options: dict[str, Any]) -> list[Any]:
        return [*self.invariants(), *copied_invariants(self.given), *options.pop("invariants", ())]

    def check_answers(self) -> None:
        """``Mistake`` if a client has got a wrong answer."""

    def start(self, peers: int = 3, *, most_events: int | None = None, **options: Any) -> Cluster:
        """The next cluster of this run. The run fails at its first violation, or after ``most_events`` messages and
        timers (default: 100,000). The options are those of ``Cluster``."""
        self.check()
        self.cluster = None
        options.setdefault("seed", self.seed)
        self.used_seed = True
        invariants = self._watched(options)
        self.limit = Limit(invariants, most_events)
        self.cluster = cluster = self.make(peers, strict=True, invariants=[*invariants, self.limit], **options)
        self.limit.watch(run_of(cluster).pump)
        return cluster

    def storm(self, seeds: int = 5, peers: int = 3, *, most_events: int | None = None, **options: Any) -> bool:
        """So many storms: True, or ``Mistake`` if one fails. The options are those of ``groupkit.storm``.

        ``most_events`` as for ``start``; its default grows beyond 20 seconds and beyond five peers."""
        if whole(seeds, "seeds") == 0:
            raise ValueError("seeds must be at least 1, got 0")
        count = peers if isinstance(peers, int) else len(peers)
        size = max(1, (options.get("seconds") or 40) / 20) * max(1, count / 5) ** 2
        for seed in range(seeds):
            more = {"shrink": False, **self.nodes(peers), **options}
            invariants = self._watched(more)
            with warnings.catch_warnings():
                warnings.filterwarnings("ignore", "no .*request was answered")  # it is in the grade
                result = storm(seed, invariants=[*invariants, Limit(invariants, most_events, size)], **more)
            if result.doubt and "requests" not in options:
                raise NotReached(f"an answer in storm {seed} ({result.doubt})")
            if wrong := result.harm or result.doubt:
                self.cluster = result.cluster
                text = re.sub(r".*Limit does not hold: (?=the run was stopped)", "", wrong.splitlines()[0])
                raise Mistake(f"in storm {seed}, {text.rstrip('.')}") from self._node_failure()
        return True

    def explore(self, peers: int = 3, **options: Any) -> bool:
        """A search with the options of ``groupkit.explore``. ``Mistake`` if it finds one, ``NotReached`` if it gives
        up. It is limited by ``most_states`` (default: 20,000), so that a slow computer gives the same mark."""
        more = {"most_states": 20_000, "seconds": 3600, "progress": False, **self.nodes(peers), **options}
        invariants = self._watched(more)
        result = explore(invariants=invariants, **more)
        if result.verdict == "broken":
            self.cluster = result.cluster
            raise Mistake(f"{result.why}, after these steps: {'; '.join(result.steps)}") from self._node_failure()
        if not result:
            raise NotReached(f"the end of the search ({result.why})")
        return True

    async def until(self, condition: Callable[[Any], Any], within: float = PATIENCE) -> bool:
        """Wait until ``condition(nodes)`` is true. Returns whether it was within so many virtual seconds."""
        with suppress(TimeoutError):
            await self.cluster.when().holds(condition, timeout=within)
            return True
        return False

    async def reach(self, situation: str, condition: Callable[[Any], Any], within: float = PATIENCE) -> None:
        """Wait for a situation without which the run shows nothing. ``NotReached`` if it does not come."""
        if not await self.until(condition, within):
            raise NotReached(situation)

    def check(self) -> None:
        """Raise what has gone wrong, also if no ``await`` has raised it or the run has caught it."""
        if self.cluster is not None:
            if self.cluster.violations:
                raise SafetyViolated(self.cluster.violations[0])
            if failure := self._node_failure():
                raise failure
            if self.limit.why:
                raise Mistake(self.limit.why)
            self.check_answers()

    def _node_failure(self) -> BaseException | None:
        return next((host.failure for host in nodes_of(self.cluster).hosts.values() if host.failure), None)

    async def wait(self, seconds: float) -> None:
        """Let so many virtual seconds pass."""
        await self.cluster.clock.advance(seconds)

    def up(self) -> list[str]:
        """The peers that are up."""
        return [str(peer.id) for peer in self.cluster if peer.alive]

    def links(self) -> list[Link]:
        """All links, in both directions."""
        return [self.cluster.link(a, b) for a, b in permutations(self.cluster, 2)]

    def set_links(self, **probabilities: float) -> None:
        """How probable it is that a message is overtaken (``reorder``), or arrives twice (``duplicate``)."""
        for link in self.links():
            for name, probability in probabilities.items():
                setattr(link, name, probability)

    def stop_clocks(self, *peers: Any) -> None:
        """No timer of these peers runs out. They still answer messages."""
        for peer in peers:
            self.cluster.drift(peer, SLOW)

    def start_clocks(self, *peers: Any) -> None:
        """The clocks of these peers run at the normal rate again."""
        for peer in peers:
            self.cluster.drift(peer, 1.0)

    def crash_and_restart(self, *peers: Any) -> None:
        """These peers crash together, and restart at once."""
        for peer in peers:
            self.cluster.kill(peer)
        for peer in peers:
            self.cluster.restart(peer)
