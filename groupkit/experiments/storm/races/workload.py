"""Generates the requests of races, most of which send all their requests to one key.

A race has only a few requests, and requests for different keys seldom conflict. The key of a request is known only if
the model of a ``Linearizable`` invariant has a ``key`` method.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Hashable, Iterable
from functools import partial
from random import Random
from typing import Any, Final

from groupkit.check import Linearizable
from groupkit.experiments.storm.plan import MakeValue
from groupkit.history.values import hashable_key

ONE_KEY_SHARE: Final = 0.9  # the fraction of races whose requests all use the same key
MAX_KEY_DRAWS: Final = 60  # the attempts to generate a request with that key, before another key is accepted

NextRequest = Callable[[float], Any]  # returns the request to send at the given virtual time


class RaceWorkload:
    """The requests of all races of one seed.

    Requests for other keys are saved for later races, because generating them takes much of a race's time. They are not
    saved if ``timestamps`` is true, which means that a request may contain the time at which it was generated.
    """

    def __init__(self, make: MakeValue, invariants: Iterable[Any], random: Random, timestamps: bool) -> None:
        self._make, self._random, self._timestamps = make, random, timestamps
        model = next((check.model for check in invariants if isinstance(check, Linearizable)), None)
        self._key_function = getattr(model, "key", None)
        self._saved: dict[Hashable, deque[Any]] = defaultdict(deque)

    def for_next_race(self) -> NextRequest:
        """Returns the function that generates the requests of one race."""
        if self._key_function is None or self._random.random() >= ONE_KEY_SHARE:
            return partial(self._make, self._random)
        return partial(self._with_key, self._key_of(self._make(self._random, 0.0)))

    def _with_key(self, key: Hashable, time: float) -> Any:
        if self._saved[key]:
            return self._saved[key].popleft()
        for _ in range(MAX_KEY_DRAWS):
            request = self._make(self._random, time)
            drawn_key = self._key_of(request)
            if drawn_key == key:
                return request
            if not self._timestamps:
                self._saved[drawn_key].append(request)
        return self._make(self._random, time)

    def _key_of(self, request: Any) -> Hashable:
        assert self._key_function is not None
        return hashable_key(self._key_function(request))
