"""Tests tables whose calls are written with brackets. The calls are generated from the expected values."""

from random import Random

import pandas as pd
import pytest

from groupkit import check
from groupkit.check.__main__ import main

VALUES = {"5": 5, "-1.5": -1.5, "k": "k", "'a, (b'": "a, (b", '"5 "': "5 ", "[1, (2, 3)]": [1, (2, 3)], "nil": None}


def table(*calls, results=""):
    starts = range(0, 2 * len(calls), 2)
    return pd.DataFrame({"client": "c", "call": calls, "start": starts, "result": results}).eval("end = start + 1")


def inputs(*calls, **options):
    return [operation.input for operation in check.read_history(table(*calls), **options)]


def test_call_with_brackets_has_the_arguments_between_its_commas():
    random = Random(1)
    for _ in range(20):
        name, keys, count = random.choice([("read", "", 0), ("lock", "x", 2), ("write", "", 1), ("Put", "x", 1)])
        words = random.sample(list(VALUES), count)
        text = f"{name}({random.choice([',', ', ', ' , ']).join([*keys, *words])})"
        assert inputs(text, brackets=True) == [(name.lower(), *keys, *map(VALUES.get, words))], text


@pytest.mark.parametrize("call", ["put(x 3)", "put(x;3)", "put(key=x, value=3)", "put(x,)", "put(x, [1)", "get(x)(y)"])
def test_unclear_call_with_brackets_is_refused(call):
    with pytest.raises(ValueError, match=r"row 0: cannot parse the call .* write it as put\(x, 3\)"):
        inputs(call, brackets=True)


def test_brackets_are_detected_if_spaces_would_tear_a_built_in_call_apart():
    assert inputs("get(k)", "PUT(k, 5)", "get k") == [("get", "k"), ("put", "k", 5), ("get", "k")]


@pytest.mark.parametrize(
    ("calls", "options"),
    [
        (["get()", "put(k,5)"], {}),
        (["lock(k, 5)"], {}),
        (["lock", "put(k, 5)"], {}),
        (["put(k, 5)"], {"raw_results": True}),
        (["put(k, 5)"], {"brackets": False}),
    ],
)
def test_table_for_a_users_model_is_split_at_spaces(calls, options):
    assert inputs(*calls, **options) == [tuple(call.split()) for call in calls]


def test_refusal_of_a_model_suggests_the_argument_only_for_a_call_with_brackets():
    for call in "write(5)", "lock":
        with pytest.raises(ValueError, match=r"in history\[0\]") as caught:
            check.linearizable(check.read_history(table(call)), check.RegisterModel)
        assert ("brackets=True" in str(getattr(caught.value, "__notes__", ""))) == ("(" in call)


def test_brackets_must_be_a_switch():
    with pytest.raises(TypeError, match="brackets must be True, False or None, not 'no'"):
        inputs("read", brackets="no")


@pytest.mark.parametrize(("seen", "status"), [("5", 0), ("6", 1)])
def test_command_always_accepts_brackets(tmp_path, seen, status):
    table("write(5)", "read()", results=["ok", seen]).to_csv(tmp_path / "calls.csv", index=False)
    assert main([str(tmp_path / "calls.csv")]) == status
