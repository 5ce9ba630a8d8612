"""Tests the history parsers with random histories, written in each format with randomly chosen syntax.

An intact file must yield the operations that were written. A corrupted file must produce a verdict or an error message.
"""

from __future__ import annotations

import csv
import io
import json
from collections.abc import Callable
from pathlib import Path
from random import Random
from typing import Any

import pytest

from groupkit.check import Operation, read_history
from groupkit.check.__main__ import main

pytestmark = pytest.mark.further

Calls = list[tuple[Operation, str]]  # Each operation has a status: "ok", "fail" or "info".
VALUES = [0, -7, 2.5, True, None, "Ł", "a b", "a,b;c", 'a"b', "1.10", "timeout", [1, 2, 3]]
TIMES: list[Callable[[Any], Any]] = [
    int,
    lambda time: time / 2,
    lambda time: 1_800_000_000_000_000_000 + time,
    lambda time: f"{time},5",
    lambda time: f"12:00:{time:02}.5",
    lambda time: f"2026-01-31T12:00:00.{time:09}Z",
]
DAMAGE = [bytes([byte]) for byte in b"\"'\\[]{}()#:;,\n\0\xff 9-"] + [b"", b"#_", b"nil", b"1e999", b"[[]]", b"\\ud800"]


def random_calls(rng: Random) -> Calls:
    """Returns three calls for each of three clients, grouped by client."""
    times, calls = rng.sample(range(60), 18), []
    for client in ("0", "1", "ann"):
        own = sorted(times.pop() for _ in range(6))
        for start, end, kind in zip(own[::2], own[1::2], ["ok", *rng.choices(["ok", "fail", "info"], k=2)]):
            old, new = rng.choices(VALUES, k=2)
            call, result = rng.choice([(("read",), old), (("write", new), None), (("cas", old, new), True)])
            calls.append((Operation(client, start, end, call, result), kind))
    return calls


def as_events(calls: Calls, rng: Random, ordered: bool = False) -> list[dict[str, Any]]:
    events: list[dict[str, Any]] = []
    for one, kind in calls:
        name, *given = one.input
        value = given[0] if name == "write" else given or None
        both = {"process": int(one.client) if one.client.isdigit() else one.client, "f": name}
        events.append({**both, "type": "invoke", "value": value, "time": one.call})
        events.append({**both, "type": kind, "value": value if given else one.output, "time": one.ret})
    if ordered or rng.random() < 0.5:
        events.sort(key=lambda event: event["time"])
    spell = rng.choice(TIMES)
    return [{**event, "time": spell(event["time"])} for event in events]


def edn(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False).replace("null", "nil")


def as_json(calls: Calls, rng: Random) -> str:
    events = as_events(calls, rng)
    lines = "\n".join(map(json.dumps, events))
    return rng.choice([lines, json.dumps(events, indent=1), json.dumps(events, separators=(",", ":"))])


def as_edn(calls: Calls, rng: Random) -> str:
    comma, tag, maps = rng.choice([" ", ", ", "\n"]), rng.choice(["", "#jepsen.history.Op", "#_1 "]), []
    for event in as_events(calls, rng):
        pairs = [f":{key} {':' + value if key in ('f', 'type') else edn(value)}" for key, value in event.items()]
        maps.append(tag + "{" + comma.join(rng.sample(pairs, len(pairs))) + "}")
    return rng.choice(["%s", "[%s]", "(%s)", "; a comment\n%s"]) % rng.choice(["\n", ""]).join(maps)


def as_log(calls: Calls, rng: Random) -> str:
    before = rng.choice(["", "INFO jepsen.util - ", "[2026-01-31 12:00:00,123] jepsen.util - "])
    rows = [
        f"{one['process']}\t:{one['type']}\t:{one['f']}\t{edn(one['value'])}" for one in as_events(calls, rng, True)
    ]
    return "\n".join(before + row for row in ["starting", *rows]).replace("\t", rng.choice("\t "))


def as_csv(calls: Calls, rng: Random) -> str:
    text, spell, case = io.StringIO(), rng.choice(TIMES), rng.choice([str.lower, str.upper, str.title])
    writer = csv.writer(text, delimiter=rng.choice(",;\t|"), lineterminator="\n")
    writer.writerow(map(case, ["client", "call", "start", "end", "result"]))

    def word(value: Any) -> str:
        return repr(value) if isinstance(value, str) else case(json.dumps(value, separators=(",", ":")))

    for one, kind in rng.sample(calls, len(calls)):
        call = rng.choice([repr(one.input), " ".join([case(one.input[0]), *map(word, one.input[1:])])])
        result = word(one.output) if kind == "ok" else case(kind)
        writer.writerow([one.client, call, spell(one.call), spell(one.ret), result])
    return text.getvalue()


def canonical_form(history: list[Operation]) -> str:
    """Returns the operations as text, with each time replaced by its rank so that time formats can be compared."""
    times = [None, *sorted({time for one in history for time in (one.call, one.ret) if time is not None})]
    rows = [(times.index(one.call), times.index(one.ret), str(one.client), one.input, one.output) for one in history]
    return repr(sorted(rows))


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("write", [as_json, as_edn, as_log, as_csv])
def test_read_history_returns_the_operations_that_were_written_in_each_format(
    write: Callable[[Calls, Random], str], tmp_path: Path
) -> None:
    for seed in range(150):
        rng, path = Random(seed), tmp_path / str(seed)
        calls = random_calls(rng)
        encoding, newline = rng.choice(["utf-8", "utf-8-sig", "utf-16"]), rng.choice(["\n", "\r\n", "\r"])
        path.write_text(write(calls, rng), encoding=encoding, newline=newline)
        expected = [one if kind == "ok" else one.cut_off() for one, kind in calls if kind != "fail"]
        assert canonical_form(read_history(path)) == canonical_form(expected), seed


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("seeds", [range(200), pytest.param(range(200, 1000), marks=pytest.mark.long)])
@pytest.mark.parametrize("write", [as_json, as_edn, as_log, as_csv])
def test_check_command_prints_a_verdict_or_an_error_message_for_a_corrupted_file(
    write: Callable[[Calls, Random], str], seeds: range, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    beginnings = ["Linearizable", "Not linearizable", "groupkit check: ", "Not known"]
    for seed in seeds:
        rng = Random(seed)
        data = bytearray(write(random_calls(rng), rng).encode())
        for _ in range(rng.randint(1, 3)):
            place = rng.randint(0, len(data))
            data[place : place + rng.choice([0, 0, 1, 1, 4, 30, len(data)])] = rng.choice(DAMAGE)
        (tmp_path / "history").write_bytes(data)
        status = main([str(tmp_path / "history")])
        assert "".join(capsys.readouterr()).startswith(beginnings[status]), seed
