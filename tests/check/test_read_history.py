"""Tests that ``read_history`` reads histories from EDN, JSON, Jepsen logs and CSV, and locates errors in them.

The same four operations are written by hand in each format.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import pytest

from groupkit.__main__ import main
from groupkit.check import KeyValueModel, RegisterModel, linearizable, read_history

EDN = """
{:process 0, :type :invoke, :f :write, :value 1, :time 1000000000}
{:process 1, :type :invoke, :f :read, :value nil, :time 1500000000} ; a comment
#jepsen.history.Op{:process 0, :type :ok, :f :write, :value 1, :time 2000000000}
{:process :nemesis, :type :info, :f :kill, :value #{"n1" "n2"}, :time 2500000000}
{:process 1, :type :ok, :f :read, :value 1, :time 3000000000}
{:process 0, :type :invoke, :f :cas, :value [1 2], :time 4000000000}
{:process 0, :type :ok, :f :cas, :value [1 2], :time 5000000000}
{:process 2, :type :invoke, :f :write, :value 3, :time 6000000000}
{:process 2, :type :info, :f :write, :value 3, :error "timed \\"out\\"", :time 6000000000}
{:process 3, :type :invoke, :f :write, :value 4, :time 7000000000}
{:process 3, :type :fail, :f :write, :value 4, :time 7000000000}
"""
EVENTS: list[dict[str, Any]] = [
    {"process": 0, "type": "invoke", "f": "write", "value": 1},
    {"process": 1, "type": "invoke", "f": "read", "value": None},
    {"process": 0, "type": "ok", "f": "write", "value": 1},
    {"process": "nemesis", "type": "info", "f": "kill"},
    {"process": 1, "type": "ok", "f": "read", "value": 1},
    {"process": 0, "type": "invoke", "f": "cas", "value": [1, 2]},
    {"process": 0, "type": "ok", "f": "cas", "value": [1, 2]},
    {"process": 2, "type": ":invoke", "f": ":write", "value": 3},
    {"process": 3, "type": "invoke", "f": "write", "value": 4},
    {"process": 3, "type": "fail", "f": "write", "value": 4},
]
LOG = """
INFO  jepsen.core - starting
INFO  jepsen.util - 0	:invoke	:write	1
INFO  jepsen.util - 1	:invoke	:read	nil
INFO  jepsen.util - 0	:ok	:write	1
INFO  jepsen.util - 1	:ok	:read	1
INFO  jepsen.util - 0	:invoke	:cas	[1 2]
INFO  jepsen.util - 0	:ok	:cas	[1 2]
INFO  jepsen.util - 2	:invoke	:write	3
INFO  jepsen.util - 2	:info	:write	:timed-out
"""
CSV = """a title

client;call;start;end;result
0;write 1;1;2;ok
1;read;1.5;3;1

0;cas 1 2;4;5;True
2;write 3;6;;
"""
INPUTS = [("write", 1), ("read",), ("cas", 1, 2), ("write", 3)]


def write_history(folder: Path, text: str, encoding: str = "utf-8") -> Path:
    path = folder / "history"
    path.write_text(text, encoding=encoding)
    return path


@pytest.mark.parametrize(
    "text",
    [
        EDN,
        f"[{EDN}]",
        LOG,
        json.dumps(EVENTS),
        "\n".join(map(json.dumps, EVENTS)),
        CSV,
        CSV.replace(";", "\t").replace("\n", "\r\n"),
    ],
)
def test_read_history_returns_the_same_operations_for_each_format_and_encoding(text: str, tmp_path: Path) -> None:
    for encoding in ("utf-8", "utf-8-sig", "utf-16"):
        history = read_history(write_history(tmp_path, text, encoding))
        assert [one.input for one in history] == INPUTS
        assert [one.output for one in history if one.input[0] != "write"] == [1, True]
        assert [one.ret is None for one in history] == [False, False, False, True]
        assert linearizable(history, RegisterModel)


def test_read_history_converts_nanoseconds_and_dates_to_seconds(tmp_path: Path) -> None:
    first, second, *_, last = read_history(write_history(tmp_path, EDN))
    assert (first.call, first.ret, second.call) == (1, 2, 1.5) and last.call == 6
    dated = "client,call,start,end,result\na,read,2026-01-31 12:00:00,2026-01-31 12:00:00.5,\n"
    (one,) = read_history(write_history(tmp_path, dated))
    assert one.ret == pytest.approx(one.call + 0.5)


KEYED = """
{:process 0, :type :invoke, :f :write, :value [7 1]}
{:process 0, :type :ok, :f :write, :value [7 1]}
{:process 0, :type :invoke, :f :cas, :value [7 [1 2]]}
{:process 0, :type :ok, :f :cas, :value [7 [1 2]]}
{:process 1, :type :invoke, :f :read, :value [8 nil]}
{:process 1, :type :ok, :f :read, :value [8 nil]}
{:process 1, :type :invoke, :f :read, :value [7 nil]}
{:process 1, :type :ok, :f :read, :value [7 1]}
"""


def test_jepsen_operations_with_keys_are_read_as_key_value_operations(tmp_path: Path) -> None:
    history = read_history(write_history(tmp_path, KEYED))
    assert [one.input for one in history] == [("put", 7, 1), ("cas", 7, 1, 2), ("get", 8), ("get", 7)]
    assert linearizable(history, KeyValueModel).failed is history[-1]
    porcupine = '{:process 0, :type :invoke, :f :append, :key "0", :value "x"}'
    assert read_history(write_history(tmp_path, porcupine))[0].input == ("append", "0", "x")


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("", "history, line 1 is '': the file must be a Jepsen history .* or a table with the columns client, call"),
        ("client,call,start,end,result\n", "history has no operations"),
        ("client,call,start,end,result\na,read,0,1\n", "history, line 2 has 4 columns, but the header has 5"),
        ("client,call,start,end,result\na,read,0,1,\nb,read,'1,5',2,\n", "line 3: start is"),
        ("client,call,start,end,result\na,,0,1,\n", "line 2: call is empty"),
        ("client,call,start,end,result\na,read,2,1,\n", "line 2: ret=1.0 is before call=2.0"),
        ("{:process 0, :type :invoke,\n :f", r"history, line 1: { is never closed; is the file complete\?"),
        ("{:process 0, :type :begin, :f :read}", "event 1 has the :type 'begin', but it must be one of invoke, ok"),
        ("{:process 0, :type :ok, :f :read}", "event 1: process 0 returns from 'read' without a matching :invoke"),
        (
            "{:process 0, :f :read}",
            "event 1 is {'f': 'read', 'process': 0}: an event must be a map with :process, :type",
        ),
        ('[{"process": 0, "type": "invoke", "f": "read"},\n', r"history, line 2: .*; is the file complete\?"),
    ],
)
def test_read_history_rejects_a_malformed_file_and_reports_where_the_error_is(
    text: str, error: str, tmp_path: Path
) -> None:
    with pytest.raises(ValueError, match=error):
        read_history(write_history(tmp_path, text))


def test_check_command_exits_with_0_if_linearizable_1_if_not_and_2_for_a_missing_file(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["check", str(write_history(tmp_path, EDN))]) == 0
    assert main(["check", str(write_history(tmp_path, KEYED))]) == 1
    assert main(["check", str(tmp_path / "missing")]) == 2
    printed, errors = capsys.readouterr()
    assert printed.startswith("Linearizable: 4 operations") and "Not linearizable at key 7" in printed
    assert ("WinError 2" if sys.platform == "win32" else "No such file") in errors
