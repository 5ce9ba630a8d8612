"""Tests the commands, queries and errors of the built-in state machines. Expected values are written by hand."""

from __future__ import annotations

from typing import Any

import pytest

from groupkit import Counter, KeyValue, NoOp, Register, StateMachine
from groupkit.raft.machine import Context


def apply_all(machine: StateMachine, *commands: Any) -> Any:
    for command in commands:
        machine.apply(command, Context())
    return machine


def test_counter_increments_decrements_resets_and_refuses_values_that_are_not_numbers() -> None:
    counter = apply_all(
        Counter(), Counter.Increment(), Counter.Increment(4), Counter.Decrement(1.5), Counter.Decrement()
    )
    assert counter.query(Counter.Value()) == 2.5
    assert apply_all(counter, Counter.Reset()).query(Counter.Value()) == 0
    for command in (Counter.Increment, Counter.Decrement):
        for wrong in ("3", None, True):
            with pytest.raises(TypeError, match=f"^{command.__name__} takes a number, not {wrong!r}"):
                command(wrong)


def test_register_supports_write_and_swaps_only_if_the_expected_value_matches() -> None:
    register = Register()
    assert register.query(Register.Read()) is None
    assert apply_all(register, Register.CompareAndSet(None, 1)).query(Register.Read()) == 1
    assert apply_all(register, Register.CompareAndSet(2, 3)).query(Register.Read()) == 1
    assert apply_all(register, Register.Write((1, 2))).query(Register.Read()) == (1, 2)


def test_key_value_supports_put_append_delete_get_and_items() -> None:
    table = apply_all(KeyValue(), KeyValue.Put("k", "x"), KeyValue.Append("k", "y"), KeyValue.Append("new", (1,)))
    assert table.query(KeyValue.Get("k")) == "xy" and table.query(KeyValue.Get("nowhere")) is None
    reported = table.query(KeyValue.Items())
    assert reported == {"k": "xy", "new": (1,)}
    apply_all(table, KeyValue.Delete("k"), KeyValue.Delete("nowhere"))
    assert table.query(KeyValue.Items()) == {"new": (1,)} and reported["k"] == "xy", "what was answered stays as it was"


def test_noop_state_machine_accepts_any_command_and_query() -> None:
    assert apply_all(NoOp(), 1, "two", (3,)).query("anything") is None


@pytest.mark.parametrize(
    ("machine", "commands", "queries"),
    [
        (Counter(), r"Increment\(n\), Decrement\(n\) and Reset\(\)", r"Value\(\)"),
        (Register(), r"Write\(v\) and CompareAndSet\(old, new\)", r"Read\(\)"),
        (KeyValue(), r"Put\(k, v\), Append\(k, v\) and Delete\(k\)", r"Get\(k\) and Items\(\)"),
    ],
)  # fmt: skip
def test_built_in_machines_refuse_unknown_commands_and_queries_and_list_the_valid_ones(
    machine: Any, commands: str, queries: str
) -> None:
    name = type(machine).__name__
    with pytest.raises(TypeError, match=f"^{name} has no command 'huh'; it has {commands}$"):
        machine.apply("huh", Context())
    with pytest.raises(TypeError, match=f"^{name} has no query 'huh'; it has {queries}$"):
        machine.query("huh")


def test_state_machine_without_apply_or_query_raises_an_error_that_names_the_missing_method() -> None:
    class Bare(StateMachine):
        pass

    with pytest.raises(NotImplementedError, match=r"^Bare needs a method apply\(self, command, ctx\)$"):
        Bare().apply(1, Context())
    with pytest.raises(NotImplementedError, match=r"^Bare needs a method query\(self, query\)$"):
        Bare().query(1)
    assert repr(Bare()) == "<machine Bare>" and Bare.signature == "Bare"
