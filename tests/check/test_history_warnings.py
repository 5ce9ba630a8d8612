"""Tests the errors, warnings and hints for histories and models that could produce a misleading verdict.

Most cases are written by hand. Generated histories are compared with a brute-force checker, or with facts that the test
records while it generates them.
"""

from __future__ import annotations

import pickle
import shlex
from collections import Counter
from dataclasses import astuple
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any

import pytest

from groupkit import Cluster, Register, run
from groupkit.check import (
    IMPOSSIBLE,
    CounterModel,
    KeyValueModel,
    Linearizable,
    Operation,
    RegisterModel,
    Undecided,
    linearizable,
    read_history,
)
from groupkit.check.__main__ import main
from tests.check.histories import by_permutation


def table(folder: Path, *rows: str, more: str = "") -> list[Operation]:
    (folder / "h.csv").write_text("\n".join([f"client|call|start|end|result{more}", *rows]), encoding="utf-8")
    return read_history(folder / "h.csv")


@pytest.mark.parametrize("call", ["put x, 1", "put x: 1", "put x= 1", "put (x, 1)", "put 'x', 1", "cas x 1, 2"])
def test_csv_call_with_punctuation_between_its_words_is_rejected(call: str, tmp_path: Path) -> None:
    with pytest.raises(ValueError, match=r"line \d: .* separate the words of a call with spaces only"):
        table(tmp_path, f"a|{call}|0|1|ok", "b|get x|2|3|")


@pytest.mark.parametrize("rows", [("a|put x: 1|0|1|ok", "b|get x:|2|3|1"), ("a|put 'x,' 1|0|1|ok", "b|get x|2|3|")])
def test_csv_key_may_contain_punctuation_if_it_is_quoted_or_spelled_consistently(
    rows: tuple[str, ...], tmp_path: Path
) -> None:
    assert linearizable(table(tmp_path, *rows), KeyValueModel).linearizable


def test_unused_key_column_in_a_csv_file_raises_if_the_keys_would_be_merged(tmp_path: Path) -> None:
    with pytest.raises(ValueError, match="line 2: key is 'x', but the column key is not read: write the key in each"):
        table(tmp_path, "a|write 1|0|1|ok|x", "b|read|2|3|1|y", more="|Key")
    with pytest.raises(ValueError, match="the column key is not read"):
        table(tmp_path, "a|lock|0|1|ok|x", "b|lock|2|3|ok|y", "c|lock|4|5|ok|z", more="|key")
    assert len(table(tmp_path, "a|lock x|0|1|ok|x", "b|lock y|2|3|ok|y", more="|key")) == 2
    assert len(table(tmp_path, "a|write 1|0|1|ok|x", "b|read|2|3|1|x", more="|key")) == 2
    assert len(table(tmp_path, "a|put x 1|0|1|ok|x", "b|get y|2|3||y", more="|key")) == 2


@pytest.mark.parametrize(
    ("rows", "text"),
    [
        (("a|put x 1|0|1|timeout", "b|get x|2|3|timeout"), "No call has a result"),
        (("a|put x 1|0|1|ok", "b|get x|2|3|timeout"), "No read has a result"),
    ],
)
def test_passing_result_warns_when_used_as_a_bool_if_no_read_has_a_result(
    rows: tuple[str, ...], text: str, tmp_path: Path
) -> None:
    found = linearizable(table(tmp_path, *rows), KeyValueModel)
    assert found.linearizable and text in str(found)
    with pytest.warns(RuntimeWarning, match=text) as caught:
        assert found
    assert caught[0].filename == __file__


def test_times_that_were_rounded_to_scientific_notation_get_no_verdict(tmp_path: Path) -> None:
    history = table(tmp_path, "a|put x 1|1.7E+12|1.7E+12|ok", "b|get x|1.7E+12|1.7E+12|")
    with pytest.raises(Undecided, match=r"Most calls start and end at the same time .* Use more precise times"):
        bool(linearizable(history, KeyValueModel))


def test_linearizable_refuses_a_step_that_returns_the_state_before_the_ok_flag() -> None:
    class Swapped:
        init = 0

        def step(self, state: Any, input: Any, output: Any) -> tuple[Any, Any]:
            return state + 1, output == state

    with pytest.raises(TypeError, match=r"Swapped.step returned \(1, False\), which looks like \(state, ok\)"):
        linearizable([Operation("a", 0, 1, ("next",), 9)], Swapped)


class OwnStore(KeyValueModel):
    pass


class Bag:
    """A model whose calls have names of its own."""

    init: tuple[int, ...] = ()

    def step(self, state: Any, input: Any, output: Any) -> tuple[bool, Any]:
        return (True, (*state, input[1])) if input[0] == "drop" else (output == len(state), state)


STYLES: list[Any] = [  # (model, write to key k, read of key k, result of a read after n writes)
    (RegisterModel, lambda k, n: ("write", n), lambda k: ("read",), lambda n: n or None),
    (CounterModel, lambda k, n: ("inc", 1), lambda k: ("value",), int),
    (Bag, lambda k, n: ("drop", n), lambda k: ("size",), int),
    (KeyValueModel, lambda k, n: ("append", k, "."), lambda k: ("get", k), lambda n: "." * n),
    (OwnStore, lambda k, n: ("put", k, n), lambda k: ("get", k), lambda n: n or None),
]


@pytest.mark.parametrize(("model", "write", "read", "answer"), STYLES)
def test_linearizability_pass_has_a_caveat_exactly_if_no_write_is_followed_by_a_read_of_its_key(
    model, write, read, answer
) -> None:
    for seed in range(60):
        random, history, written, shown = Random(seed), [], Counter[str](), False
        for time in range(0, 2 * random.randint(1, 5), 2):
            key = random.choice("xy" if hasattr(model, "key") else "x")
            if random.random() < 0.6:
                written[key] += 1
                history.append(Operation("a", time, time + 1, write(key, written[key]), "ok"))
            else:
                history.append(Operation("a", time, time + 1, read(key), answer(written[key])))
                shown |= written[key] > 0
        random.shuffle(history)
        found = linearizable(history, model)
        assert found.linearizable and ("No answer has shown the state" in str(found)) == (bool(written) and not shown)


def test_linearizability_pass_does_not_warn_if_an_update_returns_the_state_or_a_read_overlaps_a_write() -> None:
    assert linearizable([Operation("a", 0, 1, ("inc", 1), 1)], CounterModel)
    assert linearizable([Operation("a", 1, 3, ("write", 1)), Operation("b", 0, 2, ("read",))], RegisterModel)


class SwapsOrIsImpossible:
    """A register whose clients record only the swaps that did not fail."""

    init = None

    def step(self, state: Any, input: Any, output: Any) -> Any:
        if input[0] == "cas":
            return (True, input[2]) if state == input[1] else IMPOSSIBLE
        return RegisterModel().step(state, input, output)


def test_call_for_which_step_returns_impossible_has_no_effect_whether_pending_or_completed() -> None:
    verdicts = set()
    for seed in range(300):
        random, history = Random(seed), []
        for _ in range(4):
            old, new, call = random.randrange(3), random.randrange(3), random.randrange(8)
            input, output = random.choice([(("write", new), None), (("cas", old, new), True), (("read",), old)])
            history.append(Operation("a", call, random.choice([None, call + 1, call + 3]), input, output))
        verdicts.add(expected := by_permutation(history, RegisterModel()))
        assert linearizable(history, SwapsOrIsImpossible).linearizable == expected, history
    assert verdicts == {True, False}


def test_step_that_returns_impossible_inside_a_tuple_raises_type_error() -> None:
    model = SimpleNamespace(init=0, step=lambda state, input, output: (IMPOSSIBLE, state))
    with pytest.raises(TypeError, match=r"returns check\.IMPOSSIBLE alone"):
        linearizable([Operation("a", 0, 1, "x")], model)


@pytest.mark.parametrize(
    ("calls", "option"),
    [
        (["read|5", "write 6|ok", "read|6"], "--initial=5"),
        (["read|'-5'"], "--initial=''\"'\"'-5'\"'\"''"),
        (["cas 3 4|true", "read|4"], "--initial=3"),
        (["get x|ann", "get y|ann"], "--initial=ann"),
        (["append x b|ab"], "--initial=a"),
        (["dec 2|-7"], "--initial=-5"),
        (["inc 2|7"], "--initial=5"),
        (["inc 1|ok", "value|0"], ""),
        (["read|", "read|5"], ""),
        (["write 1|ok", "read|5"], ""),
        (["value|five"], ""),
    ],
)
def test_check_command_suggests_the_initial_option_only_if_an_initial_value_explains_the_failure(
    calls, option, tmp_path, capsys
) -> None:
    rows = [f"a|{call.replace('|', f'|{2 * time}|{2 * time + 1}|')}" for time, call in enumerate(calls)]
    table(tmp_path, *rows)
    assert main([str(tmp_path / "h.csv")]) == 1
    printed = capsys.readouterr().out
    assert f"check with {option}." in printed.replace("\n", " ") if option else "--initial" not in printed
    assert not option or main([str(tmp_path / "h.csv"), *shlex.split(option)]) == 0


def test_linearizability_report_suggests_the_value_of_the_first_read_as_the_initial_value() -> None:
    found = linearizable([Operation("a", 0, 1, ("read",), 5)], RegisterModel)
    assert "If the value was 5 before the history began, check with RegisterModel(5)." in str(found)


@pytest.mark.parametrize("calls", [[], [Operation("a", 0, 1, ("read",), 5)], [Operation("a", 0, 1, ("read",))]])
def test_incomplete_history_raises_undecided_instead_of_giving_a_verdict(calls: list[Operation]) -> None:
    history = type("Cut", (list,), {"incomplete": "It lacks the calls before 8 s."})(calls)
    with pytest.raises(Undecided, match="lacks the calls before 8 s"):
        bool(linearizable(history, RegisterModel))
    with pytest.raises(Undecided, match="lacks the calls before 8 s"):
        Linearizable(RegisterModel)((), history)


def test_recorded_register_history_equals_a_handwritten_one_but_its_cas_treats_true_as_equal_to_1() -> None:
    """``Register`` compares with ``==``, whereas ``RegisterModel`` normally distinguishes ``True`` from 1."""

    async def swaps() -> list[Operation]:
        cluster = Cluster(1, machine=Register)
        await cluster["a"].group.execute(Register.Write(True))
        await cluster["a"].group.execute(Register.CompareAndSet(1, 2))
        return cluster.history()

    history = run(swaps)
    plain = [Operation(*astuple(operation)) for operation in history]
    assert [type(operation.input) for operation in history] == [tuple, tuple]
    assert history == plain == history and repr(history) == repr(plain) and {*history} == {*plain}
    assert linearizable(pickle.loads(pickle.dumps(history)), RegisterModel) and not linearizable(plain, RegisterModel)
    unanswered = [history[0], history[1].cut_off(), Operation("a", 90, 91, ("read",), 2)]
    assert linearizable(unanswered, RegisterModel)
