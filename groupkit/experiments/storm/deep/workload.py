"""The requests of a deep storm: picks reads and writes of certain keys among those that the user's function makes.

The model of a ``Linearizable`` says which requests read, and what their keys are. Without one, the requests are sent as
they come.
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

SAMPLE_SIZE: Final = 30  # requests that are drawn to find the keys
MOST_KEYS: Final = 3
MOST_STATES: Final = 5  # in which a request must change nothing to count as a read, for a model without ``is_read``
MOST_DRAWS: Final = 20  # for one request; then another one has to do
# A write without an answer may take effect at any later time, or never. With a user's model, each such write can double
# the orders that the check has to try. The ready-made models of registers and stores rule most of these out.
MOST_OPEN_WRITES: Final = 7
MOST_OPEN_WRITES_WITH_HINTS: Final = 150


class Workload:
    """Makes the requests of one run, and follows their answers in ``history``.

    ``keys`` are the most frequent keys, and ``written`` is the key of the last acknowledged write. With ``timestamps``
    a request holds the time at which it was made, so none is kept for later.
    """

    def __init__(
        self, make: MakeValue, model: Model | None, random: Random, history: NodeHistory, timestamps: bool
    ) -> None:
        self._make, self._model, self._random, self._history = make, model, random, history
        self._timestamps = timestamps
        self._unused: dict[tuple[bool, Hashable], list[Any]] = defaultdict(list)  # by (whether it reads, key)
        self._open: Counter[Hashable] = Counter()  # the writes without an answer, by key
        self._most_open = MOST_OPEN_WRITES_WITH_HINTS if model and hints_of(model) else MOST_OPEN_WRITES
        self.keys: list[Hashable] = [None]
        self.can_read = False  # whether some requests are known to change nothing
        self._states: list[Any] = []
        if model is not None:
            sample = [make(random, 0.0) for _ in range(SAMPLE_SIZE)]
            self._states = _some_states(model, sample)
            sorts = [self._keep(value) for value in sample]
            self.keys = [key for key, _ in Counter(key for _, key in sorts).most_common(MOST_KEYS)]
            self.can_read = any(reads for reads, _ in sorts)
        self.written = self.keys[0]

    def request(self, time: float, reads: bool, key: Hashable) -> Any:
        """Returns a request for this virtual time: a read or a write of ``key``, if the user's function makes one."""
        if self._model is None:
            return self._make(self._random, time)
        if self._timestamps:
            self._unused.clear()
        wanted = self._unused[reads, key]
        for _ in range(MOST_DRAWS):
            if wanted:
                return wanted.pop(0)
            self._keep(self._make(self._random, time))
        same_kind = [values for (is_read, _), values in self._unused.items() if values and is_read == reads]
        return max(same_kind or self._unused.values(), key=len).pop(0)

    def follow_answers(self) -> None:
        """Brings ``written`` and ``room`` up to date."""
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
        """How many more writes may stay without an answer before the history gets too hard to check."""
        if self._model is None:
            return MOST_OPEN_WRITES_WITH_HINTS
        return self._most_open - max(self._open.values(), default=0)

    def _keep(self, value: Any) -> tuple[bool, Hashable]:
        """Keeps a request for later. Returns whether it reads, and its key."""
        sort = self._sort_of(value)
        self._unused[sort].append(value)
        return sort

    def _sort_of(self, value: Any) -> tuple[bool, Hashable]:
        model: Any = self._model
        key = hashable_key(model.key(value)) if getattr(model, "key", None) else None
        with suppress(Exception):  # a model may fail without the real output; then the request counts as a write
            if hasattr(model, "is_read"):
                return bool(model.is_read(value, None)), key
            return all(frozen(model.step(state, value, None)[1]) == frozen(state) for state in self._states), key
        return False, key


def _some_states(model: Model, requests: list[Any]) -> list[Any]:
    """Returns the first states through which these requests lead. A "dequeue" looks like a read in the very first."""
    state = start_of(model)
    states = {frozen(state): state}
    for value in requests:
        with suppress(Exception):  # the request is impossible in this state, or the model needs its output
            _, state = model.step(state, value, None)
            states[frozen(state)] = state
    return list(states.values())[:MOST_STATES]
