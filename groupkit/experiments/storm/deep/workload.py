"""Selects the requests of a deep storm: reads and writes of specific keys, from those that the user generates.

The model of a ``Linearizable`` invariant determines which requests are reads, and which key each request uses. Without
such a model, requests are sent in the order in which the user's function generates them.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable
from contextlib import suppress
from random import Random
from typing import TYPE_CHECKING, Any, Final

from groupkit.check.models import Model, hints_of, start_of
from groupkit.history.values import frozen, hashable_key

if TYPE_CHECKING:
    from groupkit.cluster.client_history import NodeHistory
    from groupkit.experiments.storm.plan import MakeValue

SAMPLE_SIZE: Final = 30  # how many requests are generated to discover the keys
MAX_KEYS: Final = 3
MAX_STATES: Final = 5  # if the model has no ``is_read``, a read is a request that changes none of this many states
MAX_DRAWS: Final = 20  # attempts to generate a matching request before another one is used instead
# The limits on unanswered writes per key. An unanswered write may take effect at any later time, or never. With a
# user's model, each one can double the number of orderings that the checker has to try. The built-in models of
# registers and stores provide hints that rule out most of those orderings.
MAX_OPEN_WRITES: Final = 7
MAX_OPEN_WRITES_WITH_HINTS: Final = 150


class Workload:
    """Generates the requests of one run, and tracks their responses in ``history``.

    ``keys`` holds the most frequent keys, and ``written`` is the key of the last acknowledged write. If ``timestamps``
    is true, a request may contain the time at which it was generated, so unused requests are not saved for later.
    """

    def __init__(
        self, make: MakeValue, model: Model | None, random: Random, history: NodeHistory, timestamps: bool
    ) -> None:
        self._make, self._model, self._random, self._history = make, model, random, history
        self._timestamps = timestamps
        self._unused: dict[tuple[bool, Hashable], list[Any]] = defaultdict(list)  # keyed by (is a read, key)
        self._open: Counter[Hashable] = Counter()  # the number of unanswered writes for each key
        self._most_open = MAX_OPEN_WRITES_WITH_HINTS if model and hints_of(model) else MAX_OPEN_WRITES
        self.keys: list[Hashable] = [None]
        self.can_read = False  # whether some requests are known to be reads
        self._states: list[Any] = []
        if model is not None:
            sample = [make(random, 0.0) for _ in range(SAMPLE_SIZE)]
            self._states = _some_states(model, sample)
            sorts = [self._keep(value) for value in sample]
            self.keys = [key for key, _ in Counter(key for _, key in sorts).most_common(MAX_KEYS)]
            self.can_read = any(reads for reads, _ in sorts)
        self.written = self.keys[0]

    def request(self, time: float, reads: bool, key: Hashable) -> Any:
        """Returns a request to send at the virtual ``time``.

        If the user's function generates one, this is a read of ``key`` when ``reads`` is true, and a write to ``key``
        otherwise. If it does not, the result is another of the generated requests.
        """
        if self._model is None:
            return self._make(self._random, time)
        if self._timestamps:
            self._unused.clear()
        wanted = self._unused[reads, key]
        for _ in range(MAX_DRAWS):
            if wanted:
                return wanted.pop(0)
            self._keep(self._make(self._random, time))
        same_kind = [values for (is_read, _), values in self._unused.items() if values and is_read == reads]
        return max(same_kind or self._unused.values(), key=len).pop(0)

    def follow_answers(self) -> None:
        """Updates ``written`` and ``room`` from the latest changes in the history."""
        if self._model is None:
            return
        removed, added = self._history.changes()
        for operations, change in ((removed, -1), (added, 1)):
            for operation in operations:
                reads, key = self._sort_of(operation.input)
                if not reads and operation.ret is None:
                    self._open[key] += change
                elif not reads:
                    self.written = key

    @property
    def room(self) -> int:
        """How many more writes may remain unanswered before the history becomes too hard to check."""
        if self._model is None:
            return MAX_OPEN_WRITES_WITH_HINTS
        return self._most_open - max(self._open.values(), default=0)

    def _keep(self, value: Any) -> tuple[bool, Hashable]:
        """Saves a request for later use. Returns whether it is a read, and its key."""
        sort = self._sort_of(value)
        self._unused[sort].append(value)
        return sort

    def _sort_of(self, value: Any) -> tuple[bool, Hashable]:
        model: Any = self._model
        key = hashable_key(model.key(value)) if getattr(model, "key", None) else None
        with suppress(Exception):  # a model may raise without the real output; the request then counts as a write
            if hasattr(model, "is_read"):
                return bool(model.is_read(value, None)), key
            return all(frozen(model.step(state, value, None)[1]) == frozen(state) for state in self._states), key
        return False, key


def _some_states(model: Model, requests: list[Any]) -> list[Any]:
    """Returns the first few distinct states that the model passes through when it applies ``requests``.

    The initial state alone is not enough to recognise reads. For example, a "dequeue" does not change an empty queue.
    """
    state = start_of(model)
    states = {frozen(state): state}
    for value in requests:
        with suppress(Exception):  # the request is impossible in this state, or the model needs its output
            _, state = model.step(state, value, None)
            states[frozen(state)] = state
    return list(states.values())[:MAX_STATES]
