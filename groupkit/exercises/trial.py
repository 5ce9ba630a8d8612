"""``Trial``: starts clusters of a student's class, waits for conditions, and causes faults.

An exercise has graded *parts*, and each part has *runs*: test functions such as ``async def calm(run: Trial)``.
``Exercise.check`` gives each run a new ``Trial``, and calls ``prepare`` before the run and ``check`` after it.
``Mistake`` fails the part. After ``NotReached``, the run is tried with other seeds.

Besides a cluster, a run can start a *storm* (random faults from a seed), or a *search* of all orders of events.
"""

from __future__ import annotations

import re
import warnings
from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import permutations
from typing import Any, Final

from groupkit.cluster.cluster import Cluster
from groupkit.cluster.errors import SafetyViolated
from groupkit.cluster.invariants import copied_invariants
from groupkit.cluster.links import Link
from groupkit.cluster.network import nodes_of, run_of
from groupkit.exercises.limit import Limit
from groupkit.experiments.explore import explore
from groupkit.experiments.storm import storm
from groupkit.experiments.storm.apps import CANNOT_FAIL
from groupkit.internal.arguments import whole
from groupkit.internal.bases import GroupkitError


class Mistake(GroupkitError):
    """A run has shown that a solution is wrong. The text says what happened."""


class NotReached(GroupkitError):
    """A run has not come to the situation that it is about, so it shows nothing. The text names the situation."""


TIME_LIMIT: Final = 20.0  # virtual seconds within which a solution must make progress
STOPPED_RATE: Final = 0.001  # the rate of a clock that nearly stands still, so that no timer runs out


class Trial:
    """The argument of each run of an exercise. It starts clusters, storms and searches with the student's solution.

    A subclass can add steps that several runs need. Do not depend on names or fields of messages, so that every correct
    solution passes, however it is written.

    If ``reach`` times out with six seeds, or a search gives up, the part is "not checked" and does not pass. A file
    that fails only such parts is not graded. A storm that checks the ``history`` fails if the solution answers no
    request even without faults. If a solution has several classes, override ``nodes`` to say which peer runs which.

    Parameters
    ----------
    solution : tuple of type
        The student's classes.
    seed : int
        The seed of the clusters that this run starts.
    variant : int, default 0
        A number that decides what clients send, and nothing else.
    """

    may_miss = False  # True: a part passes though some of its runs end with ``NotReached``, and the grade names them

    def __init__(self, solution: tuple[Any, ...], seed: int, variant: int = 0) -> None:
        self.solution = solution
        self.seed = seed
        self.variant = variant  # decides what clients send, and nothing else
        self.cluster: Any = None  # the latest one: it is shown if the run fails
        self.limit = Limit()  # on the events of that cluster
        self.given: Sequence[Any] = ()  # the invariants of the exercise
        self.shared: dict[str, Any] = {}  # the same dictionary in all runs of one check
        self.used_seed = False  # whether a cluster was started. If not, a run with another seed would be the same

    async def prepare(self) -> None:
        """Does nothing. A subclass overrides it to do something before each run."""

    def nodes(self, peers: Any) -> dict[str, Any]:
        """Returns which peer runs which class, as arguments of ``Cluster``.

        Override it if a solution has several classes.
        """
        return {"peers": peers} if isinstance(peers, dict) else {"peers": peers, "node": self.solution[0]}

    def make(self, peers: int = 3, **options: Any) -> Cluster:
        """Returns a cluster whose peers run the solution. Unlike ``start``, it adds no invariants and no limit."""
        return Cluster(**self.nodes(peers), **options)

    def invariants(self) -> list[Any]:
        """Returns further invariants for a new cluster, storm or search. A subclass overrides it."""
        return []

    def _all_invariants(self, options: dict[str, Any]) -> list[Any]:
        """Returns the invariants of this class, of the exercise, and of ``options``, from which it removes them."""
        return [*self.invariants(), *copied_invariants(self.given), *options.pop("invariants", ())]

    def check_answers(self) -> None:
        """Does nothing. A subclass overrides it to raise ``Mistake`` if a client has got a wrong answer."""

    def start(self, peers: int = 3, *, most_events: int | None = None, **options: Any) -> Cluster:
        """Starts the next cluster of this run. The run fails at the first violation in it, up to the next ``start``.

        Parameters
        ----------
        peers : int, default 3
            The number of peers.
        most_events : int, default 100,000
            The run fails after so many messages and timers.
        **options
            Further arguments of ``Cluster``.

        Returns
        -------
        Cluster
            The new cluster, which is also ``self.cluster``.
        """
        self.check()
        self.cluster = None
        options.setdefault("seed", self.seed)
        self.used_seed = True
        invariants = self._all_invariants(options)
        self.limit = Limit(invariants, most_events)
        self.cluster = cluster = self.make(peers, strict=True, invariants=[*invariants, self.limit], **options)
        self.limit.watch(run_of(cluster).pump)
        return cluster

    def storm(self, seeds: int = 5, peers: int = 3, *, most_events: int | None = None, **options: Any) -> bool:
        """Puts the solution through several storms, and returns True.

        Parameters
        ----------
        seeds : int, default 5
            The number of storms.
        peers : int, default 3
            The number of peers.
        most_events : int, optional
            As for ``start``. The default grows for storms beyond 20 seconds and beyond five peers.
        **options
            Further arguments of ``groupkit.storm``.

        Raises
        ------
        Mistake
            If a storm fails.
        """
        if whole(seeds, "seeds") == 0:
            raise ValueError("seeds must be at least 1, got 0")
        count = peers if isinstance(peers, int) else len(peers)
        # The factor for the default limit of events: linear in the duration, and quadratic in the number of peers.
        size = max(1, (options.get("seconds") or 40) / 20) * max(1, count / 5) ** 2
        for seed in range(seeds):
            arguments = {"shrink": False, **self.nodes(peers), **options}
            invariants = self._all_invariants(arguments)
            with warnings.catch_warnings():
                warnings.filterwarnings("ignore", "no .*request was answered")  # reported below, as a doubt
                result = storm(seed, invariants=[*invariants, Limit(invariants, most_events, size)], **arguments)
            # ``result.harm`` describes a violation, and ``result.doubt`` says why a storm without one proves little.
            # ``CANNOT_FAIL`` is a doubt that comes from a heuristic, so it must not cost points.
            doubt = result.doubt.replace(CANNOT_FAIL, "").strip()
            # A typical doubt is "no request was answered". If the exercise gave the storm ``requests`` to send, a doubt
            # counts as a mistake of the solution. Without them, the run only counts as not reached.
            if doubt and "requests" not in options:
                raise NotReached(f"an answer in storm {seed} ({doubt})")
            if failure := result.harm or doubt:
                self.cluster = result.cluster
                text = re.sub(r".*Limit does not hold: (?=the run was stopped)", "", failure.splitlines()[0])
                raise Mistake(f"in storm {seed}, {text.rstrip('.')}") from self._node_failure()
        return True

    def explore(self, peers: int = 3, **options: Any) -> bool:
        """Searches the states of the solution for a violation, and returns True.

        Parameters
        ----------
        peers : int, default 3
            The number of peers.
        **options
            Further arguments of ``groupkit.explore``. The search is limited by ``most_states`` (default: 20,000), so
            that a slow computer gives the same mark.

        Raises
        ------
        Mistake
            If the search finds a violation.
        NotReached
            If the search gives up.
        """
        arguments = {"most_states": 20_000, "seconds": 3600, "progress": False, **self.nodes(peers), **options}
        invariants = self._all_invariants(arguments)
        result = explore(invariants=invariants, **arguments)
        if result.verdict == "broken":
            self.cluster = result.cluster
            raise Mistake(
                f"{result.why}, after these steps: {'; '.join(result._steps_with_replies())}"
            ) from self._node_failure()
        if not result:
            raise NotReached(f"the end of the search ({result.why})")
        return True

    async def until(self, condition: Callable[[Any], Any], within: float = TIME_LIMIT) -> bool:
        """Waits until a condition is true.

        Parameters
        ----------
        condition : callable
            Called as ``condition(nodes)``.
        within : float, default 20
            The longest wait, in virtual seconds.

        Returns
        -------
        bool
            Whether the condition became true in time.
        """
        with suppress(TimeoutError):
            await self.cluster.when().holds(condition, timeout=within)
            return True
        return False

    async def reach(self, situation: str, condition: Callable[[Any], Any], within: float = TIME_LIMIT) -> None:
        """Waits for a situation without which the run shows nothing.

        Parameters
        ----------
        situation : str
            The situation in words, for the grade.
        condition : callable
            ``condition(nodes)`` is true in that situation.
        within : float, default 20
            The longest wait, in virtual seconds.

        Raises
        ------
        NotReached
            If the situation does not come in time.
        """
        if not await self.until(condition, within):
            raise NotReached(situation)

    def check(self) -> None:
        """Raises what has gone wrong in the cluster, also if no ``await`` has raised it or the run has caught it."""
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
        """Lets so many virtual seconds pass."""
        await self.cluster.clock.advance(seconds)

    def up(self) -> list[str]:
        """Returns the names of the peers that are up."""
        return [str(peer.id) for peer in self.cluster if peer.alive]

    def links(self) -> list[Link]:
        """Returns all links, in both directions."""
        return [self.cluster.link(a, b) for a, b in permutations(self.cluster, 2)]

    def set_links(self, **probabilities: float) -> None:
        """Sets for all links the probability that a message is overtaken (``reorder``) or repeated (``duplicate``)."""
        for link in self.links():
            for name, probability in probabilities.items():
                setattr(link, name, probability)

    def stop_clocks(self, *peers: Any) -> None:
        """Makes the clocks of these peers 1000 times slower, so that their timers wait. They still answer messages."""
        for peer in peers:
            self.cluster.drift(peer, STOPPED_RATE)

    def start_clocks(self, *peers: Any) -> None:
        """Lets the clocks of these peers run at the normal rate again."""
        for peer in peers:
            self.cluster.drift(peer, 1.0)

    def crash_and_restart(self, *peers: Any) -> None:
        """Crashes these peers together, and restarts them at once."""
        for peer in peers:
            self.cluster.kill(peer)
        for peer in peers:
            self.cluster.restart(peer)
