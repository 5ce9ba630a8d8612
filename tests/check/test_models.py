"""Tests single steps of the built-in models, and how ``linearizable`` calls and validates custom models.

The expected values are written by hand.
"""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest

from groupkit import Index
from groupkit.check import CounterModel, KeyValueModel, Operation, RegisterModel, linearizable


def test_register_model_steps_through_read_write_and_cas() -> None:
    model = RegisterModel()
    assert model.init is None
    assert model.step(None, ("read",), None) == (True, None)
    assert model.step(3, ("read",), 4) == (False, 3)
    assert model.step(3, ("write", 4), None) == (True, 4)
    assert model.step(3, ("cas", 3, 4), True) == (True, 4)
    assert model.step(3, ("cas", 3, 4), False) == (False, 4)
    assert model.step(3, ("cas", 2, 4), False) == (True, 3)
    assert model.step(1, ("cas", True, 4), True) == (False, 1)


def test_key_value_model_steps_through_get_put_and_append() -> None:
    model = KeyValueModel()
    assert model.init == ""
    assert [model.key(question) for question in (("get", "x"), ("put", "y", "1"), ["append", "z", "1"])] == list("xyz")
    assert model.step("", ("get", "x"), "") == (True, "")
    assert model.step("1", ("put", "x", "2"), None) == (True, "2")
    assert model.step("1", ("append", "x", "2"), None) == (True, "12")
    assert model.step("1", ("append", "x", "2"), "12") == (True, "12")
    assert model.step("1", ("append", "x", "2"), "32") == (False, "12")
    assert model.step("1", ("append", "x", "2"), "2") == (True, "12")
    assert model.step("1", ("append", "x", "k"), "ok") == (True, "1k")
    assert model.step(5, ("append", "x", "2"), None) == (False, 5)


def test_counter_model_steps_through_inc_dec_reset_and_value() -> None:
    model = CounterModel()
    assert model.init == 0
    assert model.step(0, ("inc", 2), None) == (True, 2)
    assert model.step(0, ("dec", 2), None) == (True, -2)
    assert model.step(7, ("reset",), None) == (True, 0)
    assert model.step(7, ("value",), 7) == (True, 7)
    assert model.step(1, ("value",), True) == (False, 1)
    assert [model.step(1, ("inc", 2), output)[0] for output in (3, 3.0, 2, True, "ok", Index(7))] == [
        True, True, False, True, True, True,
    ]  # fmt: skip
    assert model.step(7, ("reset",), 7) == (False, 0)


@pytest.mark.parametrize(
    ("model", "call", "wrong", "right"),
    [(CounterModel, ("inc", 1), [1, 1], [2, 1]), (KeyValueModel, ("append", "k", "x"), ["xx", "xx"], ["xx", "x"])],
)
def test_lost_update_is_detected_from_the_results_of_the_updates_alone(
    model: Any, call: Any, wrong: Any, right: Any
) -> None:
    for outputs, verdict in ((wrong, False), (right, True)):
        history = [Operation(client, 0, 1, call, output) for client, output in zip("ab", outputs)]
        assert linearizable(history, model).linearizable is verdict


@pytest.mark.parametrize("init", ["", None])
def test_key_value_model_accepts_none_or_an_empty_string_for_a_missing_key(init: Any) -> None:
    """This also holds for a subclass that sets ``init`` to either value."""
    model = type("Missing", (KeyValueModel,), {"init": init})
    for missing in ("", None):
        read = Operation("a", 0, 1, ("get", "k"), missing)
        assert linearizable([read], model)
        assert linearizable(
            [read, Operation("a", 2, 3, ("append", "k", "x")), Operation("a", 4, 5, ("get", "k"), "x")], model
        )
        stale = [Operation("a", 0, 1, ("put", "k", "x")), Operation("b", 2, 3, ("get", "k"), missing)]
        assert not linearizable(stale, model)


def test_key_value_model_treats_keys_that_compare_equal_as_one_key() -> None:
    history = [Operation("a", 0, 1, ("put", 1, "v")), Operation("a", 2, 3, ("get", True), "v")]
    assert linearizable(history, KeyValueModel)


def custom_model(step: Any, init: Any = 0, **more: Any) -> Any:
    return SimpleNamespace(init=init, step=step, **more)


ASK = [Operation("a", 0, 1, "ask", 1)]


def test_init_of_a_custom_model_may_be_a_value_or_a_callable() -> None:
    def step(state: Any, input: Any, output: Any) -> Any:
        return state == [1], state

    assert linearizable(ASK, custom_model(step, [1]))
    assert linearizable(ASK, custom_model(step, lambda: [1]))


def test_key_function_of_a_custom_model_splits_the_history_into_independent_parts() -> None:
    seen = []

    def step(state: int, input: tuple[str, int], output: Any) -> Any:
        seen.append((state, input))
        return True, state + 1

    history = [Operation("a", place, place + 0.5, (name, place)) for place, name in enumerate("xyxy")]
    result = linearizable(history, custom_model(step, key=lambda input: [input[0]]))  # Keys need not be hashable.
    assert result.linearizable and result.parts == 2
    assert sorted(seen[:4]) == [(0, ("x", 0)), (0, ("y", 1)), (1, ("x", 2)), (1, ("y", 3))]  # calls made by the search


def test_output_of_a_pending_operation_is_neither_passed_to_step_nor_checked() -> None:
    outputs = []

    def step(state: Any, input: Any, output: Any) -> Any:
        outputs.append(output)
        if input == "look":
            return state == output, state
        return False, "touched"

    history = [Operation("a", 0, None, "touch", "junk"), Operation("b", 1, 2, "look", "touched")]
    assert linearizable(history, custom_model(step))
    assert "junk" not in outputs


def test_step_that_mutates_its_state_raises_value_error() -> None:
    def step(state: list[int], input: Any, output: Any) -> Any:
        state.append(1)
        return True, state

    with pytest.raises(ValueError, match=r"changed the state it was given.*copy"):
        linearizable(ASK, custom_model(step, []))


@pytest.mark.parametrize("answer", [None, True, (True,), (True, 1, 2), "ab c"])
def test_step_that_does_not_return_a_pair_raises_type_error(answer: Any) -> None:
    with pytest.raises(TypeError, match=r"step returns \(ok, state\), not"):
        linearizable(ASK, custom_model(lambda state, input, output: answer))


def test_exception_in_step_gets_a_note_with_the_operation_and_the_state() -> None:
    def step(state: Any, input: Any, output: Any) -> Any:
        raise ZeroDivisionError("oh")

    with pytest.raises(ZeroDivisionError) as caught:
        linearizable(ASK, custom_model(step))
    assert caught.value.__notes__ == ["while SimpleNamespace checked a: 'ask' -> 1 (called 0, returned 1) in state 0"]


def test_linearizable_raises_value_error_if_the_model_changes_its_state_in_a_declared_read() -> None:
    model = custom_model(lambda state, input, output: (True, state + 1), is_read=lambda input, output: True)
    with pytest.raises(ValueError, match="is_read promises that nothing changes, but step does"):
        linearizable(ASK, model)


def test_search_distinguishes_model_states_that_are_equal_but_have_different_types() -> None:
    """1, True and 1.0 are equal in Python, but a model may distinguish them, so the search must not merge them."""

    def step(state: Any, input: Any, output: Any) -> Any:
        return (True, output) if input == "set" else (type(state).__name__ == output, state)

    values: list[Any] = [1, True, 1.0]
    for last in values:
        history = [Operation("a", 0, 5, "set", value) for value in values]
        history.append(Operation("b", 6, 7, "type", type(last).__name__))
        assert linearizable(history, custom_model(step)), last


def test_model_state_may_be_unhashable_and_unpicklable() -> None:
    class Odd:
        """Neither hashable nor to be pickled."""

        __hash__ = None  # type: ignore[assignment]

        def __init__(self, count: int) -> None:
            self.count = count
            self.secret = lambda: None

    def step(state: Odd, input: Any, output: Any) -> Any:
        return (True, Odd(state.count + 1)) if input == "inc" else (state.count == output, state)

    history = [Operation("a", place, place + 1.5, "inc") for place in range(5)]
    assert linearizable([*history, Operation("b", 9, 10, "count", 5)], custom_model(step, Odd(0)))
    assert not linearizable([*history, Operation("b", 9, 10, "count", 4)], custom_model(step, Odd(0)))


@pytest.mark.parametrize("model", [RegisterModel, KeyValueModel])
@pytest.mark.parametrize("init", [list(range(9)), "long" * 20])
def test_repr_of_a_model_evaluates_to_a_model_with_the_same_long_initial_value(model: Any, init: Any) -> None:
    """The generated cell that repeats a storm contains this repr, so the value must not be abbreviated."""
    assert eval(repr(model(init))).init == init


@pytest.mark.parametrize("base, read", [(RegisterModel, ("read",)), (CounterModel, ("value",))])
def test_subclass_of_a_built_in_model_keeps_its_own_init(base: Any, read: Any) -> None:
    model = type("Own", (base,), {"init": 5})()
    verdicts = [linearizable([Operation("a", 0, 1, read, value)], model).linearizable for value in (5, 0)]
    assert verdicts == [True, False]


@pytest.mark.parametrize("init, text", [(0, "CounterModel()"), (-2, "CounterModel(-2)"), (2, "CounterModel(2)")])
def test_repr_of_a_counter_model_omits_only_the_default_init(init: int, text: str) -> None:
    assert repr(CounterModel(init)) == text


@pytest.mark.parametrize("parts", [{"init": 0}, {"step": max}, {"init": 0, "step": 1}])
def test_model_without_init_or_without_a_callable_step_is_refused(parts: dict[str, Any]) -> None:
    with pytest.raises(TypeError, match="a model must have `init` and `step"):
        linearizable([], SimpleNamespace(**parts))
