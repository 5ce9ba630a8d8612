"""Tests ``groupkit check`` and ``read_history``: a history that was not understood or not checked must not pass.

The histories and their expected results are written by hand. The command's exit status is 0 for a linearizable history,
1 for a violation, 2 for invalid input and 3 for an unknown verdict.
"""

from __future__ import annotations

import io
import json
import pickle
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

from groupkit.check import KeyValueModel, linearizable, read_history
from groupkit.check import __main__ as command

Check = Callable[..., tuple[int, str]]
HEADER = "client,call,start,end,result\n"


@pytest.fixture
def check(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> Check:
    def run(text: str, *options: str) -> tuple[int, str]:
        (tmp_path / "history").write_bytes(text.encode(errors="surrogateescape"))
        return command.main([str(tmp_path / "history"), *options]), "".join(capsys.readouterr())

    return run


def table(*calls: str) -> str:
    """Returns a CSV history of consecutive calls. ``get x>1`` means that ``get x`` returned 1."""
    return HEADER + "".join(f"a,{call.replace('>', f',{2 * n},{2 * n + 1},')}\n" for n, call in enumerate(calls))


def events(*calls: tuple[Any, ...]) -> str:
    """Returns JSON lines with an invoke event and an ok event for each (process, f, value, result, start, end)."""
    return "\n".join(
        json.dumps({"process": process, "type": kind, "f": f, "value": value, "time": time})
        for process, f, asked, result, start, end in calls
        for kind, value, time in (("invoke", asked, start), ("ok", result, end))
    )


WRITE = "0 :invoke :write 1\n0 :ok :write 1\n"
BANK = "0 :invoke :read nil\n0 :ok :read {0 5, 1 5}\n"
CASES = [
    (table("put x 1>fail", "get x>1"), 1, "Read as CSV, for KeyValueModel(): 2 calls, 1 ok, 1 failed, 0 unknown."),
    (table("put x 1>FALSE", "get x>1"), 1, "1 failed"),
    (table("put x 1>ok", "put x 2>timeout", "get x>1", "get x>2"), 0, "1 unknown"),
    (table("put x 1>ok", "get x>Timed out", "get x>failed"), 0, "No read has a result"),
    (table("put x failed>ok", "put x 2>ok", "get x>failed"), 1, "0 failed"),
    (table("put x failed>failed"), 2, "could be a status or the value"),
    (table("put x 1>500"), 2, "line 2: the result '500' of put is not understood"),
    (table("inc 1>oops"), 2, "not understood"),
    (table("cas 1 2>"), 2, "write true, false"),
    (table("get x>IOError"), 2, "not understood"),
    (table("put x 1>timeout"), 3, "nothing was checked"),
    (table("put x 1>fail"), 2, "every call failed"),
    (
        table("put x 1.1>ok", "put x 1.10>ok", "get x>1.1"),
        2,
        "line 3: '1.1' and '1.10' could be the same number or two different strings",
    ),
    (table("put x '1.1'>ok", "put x '1.10'>ok", "get x>1.1"), 1, "returned '1.1'"),
    (table("put 1.1 a>ok", "get 1.10>a"), 2, "the same number or two different strings"),
    (table("put x 1000>ok", 'get x>"1,000"'), 2, "may or may not be the same number"),
    (table("put x 1200.5>ok", 'get x>"1 200,5"'), 2, "may or may not be the same number"),
    (table("get x>#DIV/0!"), 2, "not understood"),
    (table("put x 1#a>ok", "get x>1#b"), 1, "'1#b'"),
    (table("put x 1>ok", "get x>1.0"), 0, "2 ok"),
    (table("append x '1'>ok", "append x '2'>12", "get x>12"), 0, "3 ok"),
    (table("PUT x TRUE>OK", "GET x>true", "delete x>ok", "get x>NULL"), 0, "4 ok"),
    (table("put x 1>ok", "delete x>ok", "get x>1"), 1, "3 ok"),
    (table('get x>"', "get x>1"), 2, "line 2: a quote is never closed"),
    (table('get x>"', 'get x>1"', "get x>"), 2, "line 2: a quote is never closed"),
    (table('put x "a>ok'), 2, "line 2: a quote is never closed"),
    (table("get x>" + "a" * 200_000), 2, "more than 131,072 characters"),
    (table("get x>1,5"), 2, "line 2 has 6 columns"),
    (table("get x>\udce9"), 2, "line 2: '?' is not UTF-8"),
    (table("read>", "get x>"), 2, "to the key-value model, not to the register model"),
    (table("get x>", "read>"), 2, "to the register model, not to the key-value model"),
    ("a,read,0,1,5\n" + table("read>"), 2, "line 1 is a call above the header"),
    (HEADER + "a,read,0,,5", 2, "but end is empty"),
    (HEADER + 'a,read,"1,500",2000,', 2, "could be a thousands separator"),
    (HEADER + "a,read,1,12:00:00,", 2, "write all times in the same format"),
    (HEADER + "a,read,23:59:58,23:59:59,\na,read,00:00:01,00:00:02,", 2, "may cross midnight"),
    (HEADER + "a,write 1,0,1,\na,read,1,2,", 3, "Not known whether"),
    (HEADER + "a,write 1,0,1,\na,read,1,2,1", 0, "Linearizable"),
    (HEADER + "a,write 1,0,1,\nb,read,1,2,", 0, "Linearizable"),
    ("status," + HEADER + "fail,a,write 1,0,1,", 2, "line 2: status is 'fail'"),
    (events(("ann", "read", None, None, 5, 6), ("bob", "write", 1, 1, 1, 2)), 1, "Read as JSON"),
    (events((0, "write", 1, 1, 1, 2), (0, "read", None, 1, 8, 9), (1, "read", None, None, 2, 3)), 0, "3 ok"),
    (events((0, "write", 1, 1, 1, 2), (0, "read", None, None, 2, 3), (1, "read", None, 1, 0, 2)), 1, "3 ok"),
    (events((0, "read", None, 1, 5, None), (1, "write", 1, 1, 1, 2)), 2, "line 2, event 2 has no :time"),
    (events((0, "cas", [1, 2], False, 1, 2)), 0, "1 ok"),
    (events((0, "read", [1, None], [2, None], 1, 2)), 2, "must have the form [1 value]"),
    ("caf\udce9\n" + WRITE + ":chaos :info :kill nil", 0, "in the order in which they appear in the file"),
    (WRITE + "1 :invoke :read nil\n1 :ok :read 1M", 0, "2 ok"),
    (WRITE + "1 :invoke :read nil\n1 :okk :read 5", 2, "line 4 is"),
    (WRITE + "1 :invoke :read nil\n1 :ok :write 5", 2, "without a matching :invoke"),
    (BANK, 2, "another workload"),
    (BANK + "0 :invoke :transfer {:from 0}\n0 :fail :transfer nil", 2, "no built-in model supports 0: transfer"),
    ("PK\3\4\0", 2, "is a damaged workbook"),
    ('{"history": []}', 2, "must be a map with :process"),
    ('{"process": [], "type": "ok", "f": 1}', 2, "must be a number or a name"),
    ("[" * 2000 + "]" * 2000, 2, "100 levels"),
    (events((0, "write", "V", 1, 1, 2)).replace('"V"', "[" * 2000 + "]" * 2000), 2, "100 levels"),
    (table("read>" + "[" * 2000 + "]" * 2000), 2, "100 levels"),
    ("x" * 1_000_000 + "\n" + WRITE, 0, "1 call,"),  # A quadratic parser would take hours.
]


@pytest.mark.parametrize(("text", "status", "words"), CASES, ids=[case[2] for case in CASES])
def test_check_command_prints_the_verdict_or_the_input_error_and_sets_the_exit_status(
    text: str, status: int, words: str, check: Check
) -> None:
    found, printed = check(text)
    assert found == status and words in printed, printed


@pytest.mark.parametrize("calls", [["read>5"], ["value>5"], ["get x>5", "delete x>ok", "get x>", "get y>5"]])
def test_check_command_takes_the_starting_value_of_the_model_from_the_initial_option(
    calls: list[str], check: Check
) -> None:
    assert (check(table(*calls))[0], check(table(*calls), "--initial", "5")[0]) == (1, 0)


INCREMENTS = table(*["inc 1>ok"] * 20, "value>20")


def test_check_command_shows_progress_and_gives_no_verdict_if_the_budget_is_too_small(
    check: Check, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(command, "QUIET_SECONDS", 0)
    status, printed = check(INCREMENTS, "--budget", "3")
    assert status == 3 and "Pass a larger --budget" in printed and "Searching: " in printed
    assert check(INCREMENTS, "--budget", "none")[0] == 0


def test_check_command_rejects_a_file_larger_than_max_bytes(check: Check) -> None:
    status, printed = check(INCREMENTS, "--max-bytes", "100")
    assert status == 2 and "has more than 100 bytes" in printed


def test_check_command_time_limit_ends_the_search_without_a_verdict_and_must_be_positive(check: Check) -> None:
    text = table(*[f"inc {2**n}>timeout" for n in range(40)], "value>-1")  # None of the 2**40 possible sums is -1.
    assert check(text, "--seconds", "0.01")[0] == 3
    assert "seconds must be greater than 0, not -1.0" in check(text, "--seconds", "-1")[1]


def test_check_command_escapes_characters_that_stdout_cannot_encode(
    check: Check, monkeypatch: pytest.MonkeyPatch
) -> None:
    pipe = io.TextIOWrapper(io.BytesIO(), encoding="cp1252")
    with monkeypatch.context() as patch:
        patch.setattr("sys.stdout", pipe)
        assert check(table("get Ł>1"))[0] == 1
    assert rb"at key '\u0141'" in pipe.buffer.getvalue()


def test_read_history_keeps_the_results_of_custom_operations_and_raw_results(tmp_path: Path) -> None:
    path = tmp_path / "history"
    path.write_text("0 :invoke :dequeue nil\n0 :ok :dequeue 7", encoding="utf-8")
    assert [(one.input, one.output) for one in read_history(path)] == [(("dequeue", None), 7)]
    path.write_text(table("Lock>fail", "Lock>timeout"), encoding="utf-8")
    assert [one.summary() for one in read_history(path)] == ["Lock -> 'fail'", "Lock -> ?"]
    path.write_text(table("put x 1>7", "get x>timeout"), encoding="utf-8")
    assert [one.output for one in read_history(path, raw_results=True)] == [7, "timeout"]


def test_dataframe_is_accepted_as_a_history_if_it_has_the_required_columns() -> None:
    frame = pd.read_csv(io.StringIO(table("put x 1>", "get x>1", "get x>") + "b,put x 2,9,,"))
    dates = {name: pd.to_datetime(frame[name]) for name in ("start", "end")}
    spans = {name: pd.to_timedelta(frame[name]) for name in ("start", "end")}
    for one in (frame, frame.convert_dtypes(), frame.set_index("client"), frame.assign(**dates), frame.assign(**spans)):
        assert linearizable(one, KeyValueModel).failed == read_history(one)[2]
    with pytest.raises(ValueError, match="the DataFrame, 0 columns are called end"):
        read_history(frame.drop(columns="end"))


def test_read_history_can_be_unpickled_under_its_former_module_name() -> None:
    assert pickle.loads(b"cgroupkit.check.histories\nread_history\n.") is read_history


@pytest.mark.parametrize("call", ["frob x>ok", "frob x>timeout", "inc 1>ok", "inc 1>fail", "append x 3>ok"])
@pytest.mark.parametrize("earlier", [1, 4])
def test_refusal_names_the_line_of_an_unsupported_call_in_a_table(check: Check, call: str, earlier: int) -> None:
    status, text = check(table("put x 2>fail", *["put x 1>ok"] * earlier, call, "get x>1"))
    assert status == 2 and text.startswith(f"groupkit check: history, line {earlier + 3}: ")


@pytest.mark.parametrize("lines", [3, 4])
def test_refusal_names_the_line_of_an_unsupported_event_even_if_it_never_returns(check: Check, lines: int) -> None:
    history = events((0, "write", 1, 1, 5, 6), (1, "frob", 1, 1, 0, 1)).splitlines()[:lines]
    status, text = check("\n".join(history))
    assert status == 2 and text.startswith("groupkit check: history, line 3, event 3: no built-in model")


@pytest.mark.parametrize(("first", "second"), [("put 3", "read"), ("put 3", "get"), ("write k 3", "read k")])
def test_unused_key_column_is_refused(check: Check, first: str, second: str) -> None:
    status, text = check(f"key,{HEADER}x,a,{first},0,1,ok\ny,a,{second},2,3,3\n")
    assert status == 2 and text.count("the column key is not read") == 1


def test_refusal_names_the_line_of_a_call_that_its_process_abandoned(check: Check) -> None:
    abandoned, _, *later = events((0, "frob", 1, 1, 0, 1), (0, "write", 1, 1, 2, 3)).splitlines()
    status, text = check("\n".join([abandoned, *later]))
    assert status == 2 and "line 1, event 1: no built-in model" in text
