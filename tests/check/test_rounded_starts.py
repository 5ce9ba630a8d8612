"""Tests the hint about starts in whole seconds that come with finer durations.

A simulated server answers every call correctly, and its log drops the milliseconds of the starts. The expected verdicts
come from a brute-force search, and the expected overlaps from comparing all pairs of calls.
"""

import copy
import pickle
from collections import Counter
from datetime import datetime, timedelta
from decimal import Decimal
from itertools import combinations
from random import Random
from typing import NamedTuple

import pandas as pd
import pytest

from groupkit.check import Operation, RegisterModel, linearizable, read_history
from groupkit.check.__main__ import main
from tests.check.histories import by_permutation
from tests.seeds import seeds

VIOLATION = "rounding can cause a violation"
OVERLAP = "calls of one client overlap"
REMEDY = "Log the starts as precisely as the durations."
# Each item is a column's name, and a function that writes a number of milliseconds.
STARTS = [
    ("start", lambda ms: datetime(2027, 3, 24, 10) + timedelta(milliseconds=ms)),
    ("start", lambda ms: f"13:00:{ms / 1000:06.3f}"),
    ("start (s)", lambda ms: Decimal(ms) / 1000),
    ("start_ms", lambda ms: ms),
    ("start (ms)", lambda ms: f"{ms} ms"),
]


class Call(NamedTuple):
    """A call with its times in milliseconds."""

    client: str
    start: int
    duration: int
    name: str
    value: int | None

    @property
    def end(self):
        return self.start + self.duration

    def operation(self):
        if self.name == "write":
            return Operation(self.client, self.start, self.end, ("write", self.value))
        return Operation(self.client, self.start, self.end, ("read",), self.value)


def correct_calls(random):
    """Returns the calls of three clients to a correct register. Each client waits for its previous response."""
    effects = []  # each call, with the time at which it takes effect
    for client in "abc":
        now = random.randint(1, 999)
        for name in random.sample(["write", "read"] * 2, 4):
            call = Call(client, now, random.randint(1, 900), name, value=len(effects))
            effects.append((random.choice([call.start, call.end]), call))
            now = call.end + random.randint(1, 1200)
    calls, value = [], None
    for _, call in sorted(effects):
        value = call.value if call.name == "write" else value
        calls.append(call._replace(value=value))
    return random.sample(calls, len(calls))


def table(calls, start_name="start (ms)", write_start=int):
    rows = [
        (call.client, "read", write_start(call.start), call.duration, str(call.value))
        if call.name == "read"
        else (call.client, f"write {call.value}", write_start(call.start), call.duration, "ok")
        for call in calls
    ]
    return pd.DataFrame(rows, columns=["client", "call", start_name, "duration (ms)", "result"])


def has_own_overlap(calls):
    pairs = combinations(calls, 2)
    return any(one.client == other.client and one.start <= other.end and other.start <= one.end for one, other in pairs)


def in_one_line(text):
    return " ".join(str(text).split())


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize(("start_name", "write_start"), STARTS)
def test_verdict_on_rounded_starts_is_kept_and_gets_its_hint(start_name, write_start, seed, caplog):
    random, outcomes = Random(seed), Counter()
    for _ in range(1000):
        exact = correct_calls(random)
        assert REMEDY not in in_one_line(linearizable(table(exact, start_name, write_start), RegisterModel))

        rounded = [call._replace(start=call.start // 1000 * 1000) for call in exact]
        passes = by_permutation([call.operation() for call in rounded], RegisterModel())
        hints = [VIOLATION] if not passes else [OVERLAP] if has_own_overlap(rounded) else []
        result = linearizable(table(rounded, start_name, write_start), RegisterModel)
        report = in_one_line(result)
        assert bool(result) == passes
        assert [hint for hint in (VIOLATION, OVERLAP) if hint in report] == hints
        assert (REMEDY in report) == bool(hints)
        outcomes[tuple(hints)] += 1
        if len(outcomes) == 3 and min(outcomes.values()) >= 2:
            break
    assert len(outcomes) == 3 and not caplog.text


STALE_READ = "a,write 1,0,{0},ok\na,write 2,2,{0},ok\nb,read,{1},{0},1"


def write_file(tmp_path, columns, rows):
    (tmp_path / "calls.csv").write_text(f"client,call,{columns},result\n{rows}\n", encoding="utf-8")
    return tmp_path / "calls.csv"


@pytest.mark.parametrize(
    ("columns", "rows", "status", "hints"),
    [
        ("start (s),duration (ms)", STALE_READ.format(20, 4), 1, [VIOLATION]),
        ("start (s),duration (ms)", STALE_READ.format(1000, 4) + "\nc,read,9,5,2\nc,read,10,,", 1, [VIOLATION]),
        ("start (s),duration (ms)", STALE_READ.format(1000, 4), 1, []),
        ("start (s),duration (ms)", STALE_READ.format(20, 4.5), 1, []),
        ("start (ms),duration (ms)", STALE_READ.format(0.5, 4), 1, []),
        ("start (ticks),duration (ticks)", STALE_READ.format(0.5, 4), 1, []),
        ("start (s),end (s)", "a,write 1,0,0.5,ok\nb,read,1,1.5,2", 1, []),
        ("start (s),duration (ms)", "a,write 1,0,20,ok\na,read,0,30,nil\nb,read,1,5,1", 0, [OVERLAP]),
        ("start (s),duration (ms)", "a,write 1,0,1000,ok\na,read,1,30,1", 0, [OVERLAP]),
        ("start (s),duration (ms)", "a,write 1,0,20,ok\nb,read,0,30,1", 0, []),
        ("start (s),duration (ms)", "a,write 1,0,,timeout\na,read,1,30,1", 0, []),
        ("start (s),duration (ms)", "a,write 1,0,20,ok\na,write 2,1,20,fail\na,read,1,30,1", 0, []),
    ],
)
def test_command_prints_the_hint_once_and_only_where_it_applies(columns, rows, status, hints, tmp_path, capsys):
    assert main([str(write_file(tmp_path, columns, rows))]) == status
    output = in_one_line(capsys.readouterr().out)
    assert [hint for hint in (VIOLATION, OVERLAP) if hint in output] == hints
    assert output.count(REMEDY) == len(hints)


def test_unknown_verdict_gets_no_hint(tmp_path):
    history = read_history(write_file(tmp_path, "start (s),duration (ms)", "a,write 1,0,20,ok\na,read,0,30,1\n" * 20))
    result = linearizable(history, RegisterModel, budget=1)
    assert result.unknown and REMEDY not in in_one_line(result)


@pytest.mark.parametrize("rows", [STALE_READ.format(20, 4), "a,write 1,0,20,ok\na,read,0,30,1"])
def test_hint_is_displayed_and_pickled_but_changes_no_attribute(rows, tmp_path):
    history = read_history(write_file(tmp_path, "start (s),duration (ms)", rows))
    result, plain = linearizable(history, RegisterModel), linearizable(list(history), RegisterModel)
    for one in (result, copy.deepcopy(result), pickle.loads(pickle.dumps(result))):
        assert REMEDY in in_one_line(one) and REMEDY in one._repr_html_()
        assert (vars(one), one.explanation, one.doubt) == (vars(plain), plain.explanation, plain.doubt)
