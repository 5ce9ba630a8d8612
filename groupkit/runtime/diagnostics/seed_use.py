"""Notes how one run of a sweep uses its seed, so that the sweep can warn if its seeds make no difference.

A *sweep* runs a user's scenario with many seeds. Two mistakes defeat that: ``Cluster(seed=7)`` in the scenario, and
``random_faults()`` without a seed. ``experiments/sweep/runs.py`` puts a new ``SeedUse`` into ``seed_use`` for each run,
and each new network (or cluster) calls ``add``. The sweep warns if all seeds give the same ``fingerprint``, or if
several have ``default_faults``. The pytest plugin has one in its ``SeedRun``, for a line in the summary.
"""

from __future__ import annotations

from contextvars import ContextVar
from hashlib import sha1
from typing import Any, Final

from groupkit.plain import full_repr


class _Default(int):
    """The default value of a parameter. ``is`` distinguishes it from an equal number that the caller has given."""


FAULT_SEED: Final[int] = _Default(1)  # the default seed of ``random_faults()``


class SeedUse:
    """Hashes the seeds and calls of the networks in the run that the sweep has given this ``seed``."""

    def __init__(self, seed: int) -> None:
        self.default_faults = False  # whether the run has called ``random_faults()`` without a seed
        self._seed = seed
        self._taken = False  # whether a network has got the seed of the run by default
        self._digest = sha1()
        # The ``Run`` of the newest network. It is hashed and dropped when the next one is made, to save memory.
        self._last: Any = None

    def add(self, run: Any, seed_given: bool) -> None:
        """Notes a new network. ``run`` has its simulation and its recorded calls (``inputs``)."""
        self._taken |= not seed_given and run.world.seeds.seed == self._seed
        self._hash_last_network()
        self._last = None if self._taken else run  # a run that uses its seed needs no fingerprint

    def _hash_last_network(self) -> None:
        run, self._last = self._last, None
        if run is not None:
            self._hash((run.world.seeds.seed, run.world.events, run.world.now, run.inputs))

    def _hash(self, value: Any) -> None:
        self._digest.update(full_repr(value).encode(errors="replace"))

    def fingerprint(self, result: Any) -> str:
        """Returns a text that is equal for runs with the same seeds of networks, the same calls and the same result.

        It is "" if the run has no network, or one with the seed of the run by default."""
        if self._last is None:
            return ""
        self._hash_last_network()
        self._hash(result)
        return self._digest.hexdigest()


seed_use: Final[ContextVar[SeedUse | None]] = ContextVar("groupkit_seed_use", default=None)  # None outside of sweeps


def note_default_faults() -> None:
    """Notes that random faults were asked for without a seed, if this is a run of a sweep."""
    if (use := seed_use.get()) is not None:
        use.default_faults = True
