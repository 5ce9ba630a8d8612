"""``CachedModel``: calls a model on behalf of the search, validates its results, and caches them."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from functools import partial
from typing import Any

from groupkit.check.models import IMPOSSIBLE, NO_HINT, Model, Operation, OperationHint, hints_of, start_of
from groupkit.check.search.state_contents import SCALARS, StateBefore
from groupkit.history.operation import model_input
from groupkit.history.short_text import brief_repr
from groupkit.history.values import Token, exact, frozen, is_hashable, token

WRONG_OUTPUT = -1  # returned instead of a state if the output of the operation is wrong
MAX_CACHED_ANSWERS = 1_000_000  # the cache is cleared when it reaches this size
# The budget for detecting mutated states, measured in values inspected: an initial allowance, and an increment for each
# call of ``step``. A long search may therefore inspect only some of its steps. A model that mutates its state nearly
# always does so from the beginning.
INSPECTED_AT_FIRST, INSPECTED_PER_STEP = 50_000, 2


class CachedModel:
    """Wraps a model and caches the results of its ``step`` method.

    States and kinds of operation are represented by small integers. Operations are of the same *kind* if they have
    equal inputs and outputs, so they have the same effect on a state.

    A *hint* says which state an operation needs or produces (see ``lookahead.py``). Only the built-in register and
    key-value models provide hints.
    """

    def __init__(self, model: Model) -> None:
        self.model = model
        self.states: list[Any] = []  # by number
        self._state_numbers: dict[Hashable, int] = {}
        # By state number: a snapshot that ``_ask`` uses to detect that ``step`` has mutated the state. It is None if
        # the state is hashable.
        self._frozen_states: list[Hashable | None] = []
        self._kind_numbers: dict[Hashable, int] = {}
        self._examples: list[Operation] = []  # by kind: the first operation of that kind
        self._answers: list[dict[int, int]] = []  # by kind: state -> state afterwards
        self._answers_held = 0
        self.reads: list[bool] = []  # by kind: whether it never changes the state
        self.hints: list[OperationHint] = []  # by kind
        self._hint = hints_of(model)
        # Both functions convert a value to a hashable key. ``frozen`` ignores the order of dicts and sets, which is
        # safe only for the built-in models. A user's ``step`` may depend on that order, so ``exact`` preserves it.
        is_ready_made = self._hint is not None
        self._frozen = frozen if is_ready_made else exact
        self._may_inspect = INSPECTED_AT_FIRST
        self.has_excused_a_change = False  # whether ``step`` has mutated a state in a way that looked like caching
        self._tokens: dict[int, Token | None] = {}
        self._is_read: Callable[[Any, Any], bool] | None = getattr(model, "is_read", None)
        self.start = self._number(start_of(model))

    def kind_of(self, operation: Operation) -> int:
        """Returns the number of the operation's kind."""
        returned = operation.ret is not None
        input = model_input(operation)
        identity = (returned, self._frozen(input), self._frozen(operation.output) if returned else None)
        number = self._kind_numbers.setdefault(identity, len(self._examples))
        if number == len(self._examples):
            self._examples.append(operation)
            self._answers.append({})
            output = operation.output if returned else None
            self.reads.append(self._is_read is not None and bool(self._is_read(operation.input, output)))
            self.hints.append(NO_HINT if self._hint is None else self._hint(operation.input, output))
        return number

    def after(self, state: int, kind: int) -> int:
        """Returns the state after an operation of this kind, or ``WRONG_OUTPUT`` if its output would be wrong."""
        answers = self._answers[kind]
        number = answers.get(state)
        if number is None:
            number = self._ask(state, kind)
            if self._answers_held >= MAX_CACHED_ANSWERS:
                for cached in self._answers:
                    cached.clear()
                self._answers_held = 0
            answers[state] = number
            self._answers_held += 1
        return number

    def token(self, state: int) -> Token | None:
        """Returns the token (a hashable form) of a state, for comparison with the states in hints."""
        if state not in self._tokens:
            self._tokens[state] = token(self.states[state])
        return self._tokens[state]

    def _ask(self, number: int, kind: int) -> int:
        """Calls the model's ``step`` in the state ``number``, and checks that it follows the ``Model`` protocol."""
        operation = self._examples[kind]
        state = self.states[number]
        returned = operation.ret is not None
        before = self._contents(state)
        try:
            answer = self.model.step(state, model_input(operation), operation.output if returned else None)
        except Exception as error:
            error.add_note(f"while {self._name()} checked {operation} in state {brief_repr(state)}")
            raise
        if answer is IMPOSSIBLE:
            self._check_unchanged(number, before, operation)
            return WRONG_OUTPUT if returned else number  # a call that never returned need not take effect
        if not (isinstance(answer, (tuple, list)) and len(answer) == 2):
            raise TypeError(f"{self._name()}.step returns (ok, state), not {brief_repr(answer)}, for {operation}")
        ok, new_state = answer
        if ok is IMPOSSIBLE or new_state is IMPOSSIBLE:
            raise TypeError(f"{self._name()}.step returns check.IMPOSSIBLE alone, not {brief_repr(answer)}")
        if returned and type(ok) is not bool and _looks_swapped(state, ok, new_state):
            raise TypeError(
                f"{self._name()}.step returned {brief_repr(answer)}, which looks like (state, ok): return (ok, state), "
                "with True or False first"
            )
        self._check_unchanged(number, before, operation)
        if returned and not ok:
            return WRONG_OUTPUT
        result = self._number(new_state)
        # A read may return an equal dict whose items are in a different order. That state has a different number, but
        # does not count as a change.
        if self.reads[kind] and result != number and frozen(new_state) != frozen(state):
            raise ValueError(f"{self._name()}.is_read promises that nothing changes, but step does, for {operation}")
        return number if self.reads[kind] else result

    def _contents(self, state: Any) -> StateBefore | None:
        """Returns a snapshot of the state before a step, or None if this step is not inspected for mutations."""
        self._may_inspect += INSPECTED_PER_STEP
        if self._hint is not None or type(state) in SCALARS or self._may_inspect <= 0:
            return None
        before = StateBefore(state, self.model)
        self._may_inspect -= len(before.contents)
        return before

    def _check_unchanged(self, number: int, before: StateBefore | None, operation: Operation) -> None:
        """Raises ``ValueError`` if ``step`` has mutated the state ``number``. ``before`` comes from ``_contents``."""
        state, frozen_state = self.states[number], self._frozen_states[number]
        value_differs = frozen_state is not None and self._frozen(state) != frozen_state
        if value_differs or (before is not None and before.has_changed() and not self._is_cache(before, operation)):
            raise changed_state_error(self.model, f", for {operation}")

    def _is_cache(self, before: StateBefore, operation: Operation) -> bool:
        """Whether the only change that ``operation`` made to the state was to fill a cache."""
        self.has_excused_a_change = True  # if the change is not excused after all, the caller raises an error
        others = [partial(self._accepts, other) for other in self._examples if other.ret is not None]
        self._may_inspect -= len(others) * len(before.contents)
        return before.has_only_filled_a_cache(partial(self._accepts, operation), others)

    def _accepts(self, operation: Operation, state: Any) -> bool:
        output = None if operation.ret is None else operation.output
        answer: Any = self.model.step(state, model_input(operation), output)
        return answer is not IMPOSSIBLE and bool(answer[0])

    def _number(self, state: Any) -> int:
        """Returns the number of a state, assigning the next free number if the state is new."""
        frozen_state = self._frozen(state)
        number = self._state_numbers.setdefault(frozen_state, len(self.states))
        if number == len(self.states):
            self.states.append(state)
            self._frozen_states.append(None if is_hashable(state) else frozen_state)
        return number

    def _name(self) -> str:
        return type(self.model).__name__


def changed_state_error(model: Model, where: str = "") -> ValueError:
    """Returns the error for a model whose ``step`` changes its state in place."""
    return ValueError(
        f"{type(model).__name__}.step changed the state it was given{where}; "
        "let it copy the state, change the copy and return that"
    )


def _looks_swapped(before: Any, ok: Any, after: Any) -> bool:
    """Whether ``step`` seems to return (state, ok): of the three values, only ``after`` is a Python or NumPy bool."""
    return [type(value).__name__ in ("bool", "bool_") for value in (before, ok, after)] == [False, False, True]
