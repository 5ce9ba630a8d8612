"""Histories and models with which a broken system would pass are refused, or pass with a warning."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from groupkit.check import KeyValueModel, Operation, linearizable, read_history


def table(folder: Path, *rows: str, more: str = "") -> list[Operation]:
    (folder / "h.csv").write_text("\n".join([f"client|call|start|end|result{more}", *rows]), encoding="utf-8")
    return read_history(folder / "h.csv")


@pytest.mark.parametrize("call", ["put x, 1", "put x: 1", "put x= 1", "put (x, 1)", "put 'x', 1", "cas x 1, 2"])
def test_punctuation_between_words_is_refused(call: str, tmp_path: Path) -> None:
    with pytest.raises(ValueError, match=r"line \d: .* separate the words of a call by spaces only"):
        table(tmp_path, f"a|{call}|0|1|ok", "b|get x|2|3|")


@pytest.mark.parametrize("rows", [("a|put x: 1|0|1|ok", "b|get x:|2|3|1"), ("a|put 'x,' 1|0|1|ok", "b|get x|2|3|")])
def test_a_key_may_have_punctuation(rows: tuple[str, ...], tmp_path: Path) -> None:
    assert linearizable(table(tmp_path, *rows), KeyValueModel)


def test_a_column_of_keys_is_not_ignored(tmp_path: Path) -> None:
    with pytest.raises(ValueError, match="line 2: key is 'x', but the column key is not read: write the key in each"):
        table(tmp_path, "a|write 1|0|1|ok|x", "b|read|2|3|1|y", more="|Key")
    with pytest.warns(RuntimeWarning, match="the column key is not read"):
        table(tmp_path, "a|lock|0|1|ok|x", "b|lock|2|3|ok|y", more="|key")
    assert len(table(tmp_path, "a|write 1|0|1|ok|x", "b|read|2|3|1|x", more="|key")) == 2
    assert len(table(tmp_path, "a|put x 1|0|1|ok|x", "b|get y|2|3||y", more="|key")) == 2


@pytest.mark.parametrize(
    ("rows", "text"),
    [
        (("a|put x 1|0|1|timeout", "b|get x|2|3|timeout"), "No call has a result"),
        (("a|put x 1|0|1|ok", "b|get x|2|3|timeout"), "No read has a result"),
    ],
)
def test_a_verdict_that_says_little_warns(rows: tuple[str, ...], text: str, tmp_path: Path) -> None:
    found = linearizable(table(tmp_path, *rows), KeyValueModel)
    assert found.linearizable and text in str(found)
    with pytest.warns(RuntimeWarning, match=text) as caught:
        assert found
    assert caught[0].filename == __file__


def test_rounded_times_warn(tmp_path: Path) -> None:
    with pytest.warns(RuntimeWarning, match="use finer times"):
        table(tmp_path, "a|put x 1|1.7E+12|1.7E+12|ok", "a|get x|1.7E+12|1.7E+12|")


def test_a_step_that_returns_the_state_first_warns() -> None:
    class Swapped:
        init = 0

        def step(self, state: Any, input: Any, output: Any) -> tuple[Any, Any]:
            return state + 1, output == state

    with pytest.warns(RuntimeWarning, match=r"Swapped.step seems to return \(state, ok\)"):
        linearizable([Operation("a", 0, 1, ("next",), 9)], Swapped)
