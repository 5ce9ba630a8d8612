"""Searches again with copies of the states, for a model whose `step` has changed a state in place.

Such a change is excused if it looks like a cache (`state_contents.py`). But `state.items.add(x)` can look like one,
too. Then the state keeps `x` when the search goes back, and an order may be missed. Copies prevent that.
"""

from __future__ import annotations

from contextlib import suppress
from copy import deepcopy
from typing import Any, Final

from groupkit.check.models import Model, hints_of, start_of
from groupkit.check.search.backtracking import OrderSearch
from groupkit.check.search.cached_model import CachedModel
from groupkit.check.search.subhistory import Subhistory

STEPS: Final = 5_000  # of that search, besides those for each operation; a copy makes each step slow
STEPS_PER_OPERATION: Final = 4


class ModelOnCopies:
    """A model that gives the user's `step` a copy of each state. Make it before the first step of `model`."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self._start: Any = None
        if hints_of(model) is None and not callable(model.init):  # all searches share this object, and may change it
            with suppress(Exception):
                self._start = [self._copy(model.init)]

    def init(self) -> Any:
        return start_of(self._model) if self._start is None else self._start[0]

    def step(self, state: Any, input: Any, output: Any) -> Any:
        return self._model.step(self._copy(state), input, output)

    def has_order(self, part: Subhistory) -> bool:
        """Whether a short search finds an order for `part`."""
        with suppress(Exception):  # the model may not work with copies
            return bool(OrderSearch(part, CachedModel(self)).run(STEPS + STEPS_PER_OPERATION * len(part.operations)))
        return False

    def _copy(self, state: Any) -> Any:
        return deepcopy(state, {id(self._model): self._model})
