"""Tests models that mutate their state in place. The expected verdicts come from an equivalent, immutable model."""

from copy import copy
from random import Random

import pytest

from groupkit import check


class Bag:
    def __init__(self):
        self.items, self.flags, self.cached = set(), {}, None


class WithCopies:
    init = frozenset()

    def step(self, state, input, output):
        return (sorted(state) == output, state) if input == "read" else (True, state | {input})


class InPlace:
    def init(self):
        return Bag()

    def step(self, state, input, output):
        if input == "read":
            return sorted({*state.items, *state.flags}) == output, state
        return True, self.added(state, input)

    def added(self, state, item):
        state.items.add(item)
        return state


class ShallowCopy(InPlace):
    def added(self, state, item):
        state.flags[item] = True
        return copy(state)


class SharedStart(InPlace):
    def __init__(self):
        self.init = Bag()


class Caches(InPlace):
    def step(self, state, input, output):
        if state.cached is None:
            state.cached = sorted(state.items)
        if input == "read":
            return state.cached == output, state
        new = Bag()
        new.items = state.items | {input}
        return True, new


@pytest.mark.further(main=1)
@pytest.mark.parametrize("model", [InPlace, ShallowCopy, SharedStart, Caches])
def test_model_that_mutates_its_state_in_place_is_rejected_or_agrees_with_an_immutable_model(model):
    random, verdicts = Random(1), set()
    for _ in range(25):
        history = []
        for client, call in enumerate(["x", "y", "z", "read", "read"]):
            start = random.uniform(0, 4)
            output = sorted(random.sample("xyz", random.randint(0, 3))) if call == "read" else None
            history.append(check.Operation(client, start, start + random.uniform(1, 6), call, output))
        expected = check.linearizable(history, WithCopies).linearizable
        verdicts.add(expected)
        try:
            verdict = check.linearizable(history, model).linearizable
        except ValueError as error:
            verdict = expected if model is not Caches and "step changed the state it was given" in str(error) else error
        assert verdict is expected, history
    assert verdicts == {True, False}
