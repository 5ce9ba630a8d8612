"""Repeats a search with copies of the states, for a model whose ``step`` has mutated a state.

A mutation is tolerated if it looks as though the model is filling a cache (``state_contents.py``). But a real change,
such as ``state.items.add(x)``, can look like that too. The state then still contains ``x`` after the search backtracks,
so a valid order may be missed. Passing copies to the model prevents this.
"""

from __future__ import annotations

from contextlib import suppress
from copy import deepcopy
from typing import Any, Final

from groupkit.check.models import Model, hints_of, start_of
from groupkit.check.search.backtracking import OrderSearch
from groupkit.check.search.cached_model import CachedModel
from groupkit.check.search.subhistory import Subhistory

STEPS: Final = 5_000  # the base budget of the repeated search; copying makes each step slow
STEPS_PER_OPERATION: Final = 4


class ModelOnCopies:
    """Wraps a model so that its ``step`` method receives a copy of each state.

    Create the wrapper before the first call of ``model.step``, which might mutate the initial state.
    """

    def __init__(self, model: Model) -> None:
        self._model = model
        self._start: Any = None
        if hints_of(model) is None and not callable(model.init):  # all searches share ``model.init``, and may mutate it
            with suppress(Exception):
                self._start = [self._copy(model.init)]

    def init(self) -> Any:
        return start_of(self._model) if self._start is None else self._start[0]

    def step(self, state: Any, input: Any, output: Any) -> Any:
        return self._model.step(self._copy(state), input, output)

    def has_order(self, part: Subhistory) -> bool:
        """Whether a short search finds an order for ``part``."""
        with suppress(Exception):  # the model may not work with copies
            return bool(OrderSearch(part, CachedModel(self)).run(STEPS + STEPS_PER_OPERATION * len(part.operations)))
        return False

    def _copy(self, state: Any) -> Any:
        return deepcopy(state, {id(self._model): self._model})
