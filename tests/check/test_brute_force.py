"""Compares ``linearizable`` with a brute-force checker that tries every order, on small generated histories."""

from __future__ import annotations

import itertools
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from groupkit.check import (
    CounterModel,
    KeyValueModel,
    LinearizabilityResult,
    Operation,
    RegisterModel,
    checker,
    linearizable,
)
from tests.check.histories import answered, by_permutation, explains, prefixes

pytestmark = pytest.mark.further

small = st.integers(0, 3)
text = st.text("xy", max_size=3)
value = st.one_of(st.none(), text)
questions = {
    RegisterModel: st.one_of(
        st.just(("read",)),
        st.tuples(st.just("write"), st.one_of(st.none(), small)),
        st.tuples(st.just("cas"), st.one_of(st.none(), small), small),
    ),
    KeyValueModel: st.one_of(
        st.tuples(st.just("get"), st.sampled_from("kkl")),
        st.tuples(st.just("put"), st.sampled_from("kkl"), st.one_of(text, text, value, small)),
        st.tuples(st.just("append"), st.sampled_from("kkl"), text),
        st.tuples(st.just("cas"), st.sampled_from("kkl"), value, text),
    ),
    CounterModel: st.one_of(
        st.just(("value",)),
        st.tuples(st.sampled_from(["inc", "inc", "dec"]), st.integers(1, 2)),
        st.just(("reset",)),
    ),
}
outputs = {RegisterModel: st.one_of(st.none(), small), KeyValueModel: value, CounterModel: st.integers(-1, 4)}


@st.composite
def histories(draw: st.DrawFn, model: type[Any]) -> list[Operation]:
    """Generates a linearizable history, and then replaces up to two of its results."""
    span = draw(st.sampled_from([4, 12, 30]))
    calls: list[Any] = []
    for _ in range(draw(st.integers(0, 7))):
        call = draw(st.integers(0, span))
        ret = call + draw(st.integers(0, 8))
        effect = call + draw(st.floats(0, 1)) * (ret - call)
        if draw(st.integers(0, 4)) == 0:
            # A pending call, which takes effect soon, late, or after all other calls.
            calls.append((draw(small), call, None, draw(questions[model]), effect + draw(st.sampled_from([0, 9, 99]))))
        else:
            calls.append((draw(small), call, ret, draw(questions[model]), effect))
    history = answered(calls, model(), updates=model is not RegisterModel)
    for place in draw(st.lists(st.integers(0, 6), max_size=2)):
        if place < len(history) and history[place].ret is not None:
            history[place] = _another_answer(history[place], draw(outputs[model]))
    return history


def _another_answer(operation: Operation, output: Any) -> Operation:
    if operation.input[0] == "cas":
        output = not operation.output
    return Operation(operation.client, operation.call, operation.ret, operation.input, output)


def agree(history: list[Operation], model: Any) -> LinearizabilityResult:
    """Asserts that the verdict, the order and the shortest failing prefix agree with the brute-force checker."""
    result = linearizable(history, model)
    assert result.exhaustive
    assert result.linearizable == by_permutation(history, model)
    if result.linearizable:
        assert explains(result.order, history, model)
        assert (result.prefix, result.failed) == ((), None)
        return result
    last, seen = next((last, seen) for last, seen in prefixes(history) if not by_permutation(seen, model))
    key = getattr(model, "key", lambda _: None)
    assert result.failed == last
    known = [one if one.ret is not None else one.cut_off() for one in result.prefix]
    assert known == [one for one in seen if key(one.input) == key(last.input)]
    before = [one.cut_off() if one is result.failed else one for one in result.prefix]
    assert explains(result.order, before, model)
    assert result.shortest
    return result


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    "model, examples",
    [
        (RegisterModel, 40),
        (KeyValueModel, 100),
        (CounterModel, 100),
        *(pytest.param(model, 400, marks=pytest.mark.slow) for model in questions),
    ],
)
def test_linearizable_agrees_with_brute_force_for_the_built_in_models(model: type[Any], examples: int) -> None:
    @settings(max_examples=examples)
    @given(histories(model))
    def run(history: list[Operation]) -> None:
        agree(history, model())

    run()


@pytest.mark.further(main=1)
@pytest.mark.parametrize("model", [RegisterModel, KeyValueModel, CounterModel])
def test_order_of_a_log_is_accepted_exactly_if_it_is_a_linearization(model: type[Any]) -> None:
    @settings(max_examples=25)
    @given(histories(model))
    def run(history: list[Operation]) -> None:
        history = history[:3]
        for length in range(len(history) + 1):
            for order in itertools.permutations(history, length):
                assert checker.explains(order, history, model()) == explains(order, history, model())

    run()


class Ledger:
    """A user's model: no keys, no hints, states that cannot be hashed, and answers that depend on their order."""

    def init(self) -> dict[str, list[int]]:
        return {"paid": []}

    def step(self, state: dict[str, list[int]], input: Any, output: Any) -> tuple[bool, dict[str, list[int]]]:
        if input == "list":
            return output == state["paid"], state
        if input == "last":
            return output == (state["paid"][-1] if state["paid"] else None), state
        return output is None, {"paid": [*state["paid"], input]}


@st.composite
def ledgers(draw: st.DrawFn) -> list[Operation]:
    history = []
    for _ in range(draw(st.integers(0, 6))):
        call = draw(st.integers(0, 10))
        ret = None if draw(st.integers(0, 4)) == 0 else call + draw(st.integers(0, 6))
        question = draw(st.sampled_from(["list", "last", 1, 1, 2]))
        output = {"list": st.lists(st.integers(1, 2), max_size=3), "last": st.sampled_from([None, 1, 2])}.get(
            str(question)
        )
        history.append(Operation("c", call, ret, question, None if output is None else draw(output)))
    return history


@pytest.mark.slow
@settings(max_examples=200)
@given(ledgers())
def test_linearizable_agrees_with_brute_force_for_a_custom_model_with_unhashable_states(
    history: list[Operation],
) -> None:
    agree(history, Ledger())


class PlainRegister(RegisterModel):
    """Overrides ``step``, so the checker must not use the shortcuts that are valid for ``RegisterModel``."""

    def step(self, state: Any, input: Any, output: Any) -> tuple[bool, Any]:
        if input[0] == "read":
            return output in (None, state), state  # A read may also return None.
        return super().step(state, input, output)


@settings(max_examples=200)
@given(histories(RegisterModel))
def test_linearizable_agrees_with_brute_force_for_a_subclass_that_overrides_step(history: list[Operation]) -> None:
    agree(history, PlainRegister())


@pytest.mark.slow
def test_key_value_model_agrees_with_brute_force_on_sequences_of_three_calls():
    """A failed cas depends on what was appended, although it does not return the value."""
    calls = [(("append", "k", text), None) for text in "xy"] + [(("put", "k", "x"), None), (("get", "k"), "xy")]
    calls += [(("cas", "k", old, "y"), swapped) for old in ("", "x", "xy") for swapped in (False, True)]
    for chosen in itertools.product(calls, repeat=3):
        history = [Operation(0, time, time, input, output) for time, (input, output) in enumerate(chosen)]
        assert linearizable(history, KeyValueModel).linearizable == by_permutation(history, KeyValueModel()), history
