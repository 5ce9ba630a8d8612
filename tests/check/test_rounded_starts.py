"""Tests that the rounding of a table's times never causes a violation, and that rounded starts do not hide one.

A simulated server answers calls, some of them wrongly, and its log rounds their times. The expected verdicts come from
a brute-force search on the true times.
"""

import pickle
from collections import Counter
from dataclasses import replace
from datetime import datetime, timedelta
from decimal import Decimal
from itertools import permutations
from random import Random
from typing import NamedTuple

import pandas as pd
import pytest

from groupkit.check import Operation, RegisterModel, Undecided, linearizable, read_history
from groupkit.check.__main__ import main
from tests.check.histories import by_permutation
from tests.seeds import seeds

COLUMNS = ["client", "call", "start", "end", "result"]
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


def with_wrong_read(calls, random):
    """Changes the result of one read, which may or may not cause a violation."""
    read = random.choice([call for call in calls if call.name == "read"])
    value = random.choice([None, *(call.value for call in calls)])
    return [call._replace(value=value) if call is read else call for call in calls]


def is_linearizable(calls):
    return by_permutation([call.operation() for call in calls], RegisterModel())


def table(calls, start_name="start (ms)", write_start=int):
    rows = [
        (call.client, "read", write_start(call.start), call.duration, str(call.value))
        if call.name == "read"
        else (call.client, f"write {call.value}", write_start(call.start), call.duration, "ok")
        for call in calls
    ]
    return pd.DataFrame(rows, columns=["client", "call", start_name, "duration (ms)", "result"])


def is_order_certain(rounded, step):
    """Whether the starts, however they were rounded, tell for each pair of calls whether one ends before the other."""
    pairs = permutations(rounded, 2)
    return all(not other.start - step < one.end < other.start + step for one, other in pairs)


def in_one_line(text):
    return " ".join(str(text).split())


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize(("start_name", "write_start"), STARTS)
def test_verdict_on_rounded_starts_agrees_with_a_search_on_the_true_times(start_name, write_start, seed):
    random, outcomes = Random(seed), Counter()
    for _ in range(60):
        exact = correct_calls(random)
        exact = with_wrong_read(exact, random) if random.random() < 0.5 else exact
        truth = is_linearizable(exact)
        assert linearizable(table(exact, start_name, write_start), RegisterModel).linearizable == truth

        step = random.choice([10, 100, 1000, 1000])
        shift = random.choice([0, step // 2])  # rounds down, or to the nearest step
        rounded = [call._replace(start=(call.start + shift) // step * step) for call in exact]
        longer = [call._replace(duration=call.duration + step) for call in rounded]
        result = linearizable(table(rounded, start_name, write_start), RegisterModel)
        if not is_linearizable(longer):
            assert result.linearizable is False and not truth
        elif result.linearizable or is_order_certain(rounded, step):
            assert result.linearizable is True and truth
        else:
            assert result.unknown and REMEDY in in_one_line(result)
        outcomes[result.linearizable] += 1
    assert len(outcomes) == 3


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(3))
def test_rounded_starts_and_ends_pass_only_if_an_order_keeps_the_order_of_each_client(seed):
    random, outcomes = Random(seed), Counter()
    for _ in range(100):
        exact = sorted(with_wrong_read(correct_calls(random), random), key=lambda call: call.start)
        calls = [replace(one, call=one.call // 1000, ret=one.ret // 1000) for one in map(Call.operation, exact)]
        results = [str(one.output) if one.input == ("read",) else "ok" for one in calls]
        rows = [
            (one.client, " ".join(map(str, one.input)), one.call, one.ret, text) for one, text in zip(calls, results)
        ]
        verdict = linearizable(pd.DataFrame(rows, columns=COLUMNS), RegisterModel).linearizable
        assert (verdict is False) == (not by_permutation(calls, RegisterModel()))
        assert verdict is not False or not is_linearizable(exact)
        assert verdict is not True or has_order_of_clients(calls)
        outcomes[verdict] += 1
    assert len(outcomes) == 3


def has_order_of_clients(calls, value=None):
    """Whether a register can explain the calls in an order in which those of each client stay as they are listed."""
    for position, call in enumerate(calls):
        others = calls[:position] + calls[position + 1 :]
        is_next = all(one.client != call.client for one in calls[:position])
        if is_next and all(one.ret >= call.call for one in others):
            if call.input == ("read",):
                if call.output == value and has_order_of_clients(others, value):
                    return True
            elif has_order_of_clients(others, call.input[1]):
                return True
    return not calls


STALE_READ = "a,write 1,0,{0},ok\na,write 2,2,{0},ok\nb,read,{1},{0},1"
SECONDS_AND_MS = "start (s),duration (ms)"


def write_file(tmp_path, columns, rows):
    (tmp_path / "calls.csv").write_text(f"client,call,{columns},result\n{rows}\n", encoding="utf-8")
    return tmp_path / "calls.csv"


@pytest.mark.parametrize(
    ("columns", "rows", "status"),
    [
        (SECONDS_AND_MS, STALE_READ.format(20, 4), 1),
        (SECONDS_AND_MS, STALE_READ.format(20, 3), 3),
        (SECONDS_AND_MS, STALE_READ.format(20, 3.5), 1),
        (SECONDS_AND_MS, STALE_READ.format(1000, 4), 1),
        (SECONDS_AND_MS, "a,write 1,-1,1000,ok\nb,read,0,20,1\nb,write 2,3,20,ok\nb,read,6,20,1", 1),
        (SECONDS_AND_MS, "a,read,0,0,1\nb,write 1,1,20,ok", 3),
        ("start (ms),duration (us)", STALE_READ.format(20, 3), 3),
        ("start (min),duration (s)", STALE_READ.format(20, 3), 3),
        ("start (ticks),duration (ticks)", STALE_READ.format(0.5, 3), 3),
        ("start (ticks),duration (ticks)", STALE_READ.format(0.5, 4), 1),
        ("start (s),end (s)", "a,write 1,0,0.5,ok\nb,read,1,1.5,nil", 1),
        ("start,duration (s)", "a,write 1,9:58,2,ok\nb,read,9:59,1,nil", 3),
        ("start,duration (s)", "a,write 1,9:58,2,ok\nb,read,10:00,1,nil", 1),
        (SECONDS_AND_MS, "a,write 1,0,20,ok\na,read,0,30,nil\nb,read,1,5,1", 3),
        (SECONDS_AND_MS, "a,write 1,0,5020,ok\na,read,1,30,nil", 0),  # They overlap however they were rounded.
        (SECONDS_AND_MS, "a,write 1,0,20,ok\nb,read,0,30,1", 3),  # The read may have ended before the write began.
        (SECONDS_AND_MS, "a,write 1,5,20,ok\na,write 2,10,305,ok\nb,read,10,101,1", 3),
        (SECONDS_AND_MS, "a,write 1,0,1500,ok\nb,read,1,3000,nil", 3),
        (SECONDS_AND_MS, "a,write 1,0,2500,ok\nb,read,1,3000,nil", 0),
        (SECONDS_AND_MS, "a,write 1,0,1200,ok\nb,read,1,200,nil", 3),
        (SECONDS_AND_MS, "a,put x 1,0,20,ok\nb,get y,0,30,nil\nb,get x,1,30,1", 0),
        (SECONDS_AND_MS, "a,write 1,0,,timeout\na,read,1,30,1", 0),
        (SECONDS_AND_MS, "a,write 1,0,20,ok\na,write 2,1,20,fail\na,read,1,30,1", 0),
        ("start,end", "a,write 1,10:00,10:00,ok\na,write 2,10:00,10:00,ok\na,read,10:00,10:00,1", 3),
        ("start,end", "a,write 1,0,1,ok\na,read,1,2,1\nb,read,1,1,nil\nc,write 2,1,3,ok", 0),
        ("start,end", "a,put x 1,0,1,ok\na,get y,1,2,nil\nb,put y 1,0,1,ok\nb,get x,1,2,1", 0),
    ],
)
def test_exit_status_of_the_command_for_rounded_times(columns, rows, status, tmp_path):
    assert main([str(write_file(tmp_path, columns, rows))]) == status


def test_report_names_the_violation_that_rounding_cannot_explain(tmp_path):
    rows = STALE_READ.format(20, 3) + "\nb,read,9,20,1"
    history = read_history(write_file(tmp_path, SECONDS_AND_MS, rows))
    result = linearizable(history, RegisterModel)
    assert result.failed.call == 9 and "with the latest end" in in_one_line(result)
    assert list(result.history) == history


COPIES = {
    "list": list,
    "filtered": lambda history: [one for one in history if one.client != "c"],
    "renamed": lambda history: [replace(one, client=one.client.upper()) for one in history],
    "pickled": lambda history: pickle.loads(pickle.dumps(history)),
}


@pytest.mark.parametrize("copy", COPIES)
@pytest.mark.parametrize(
    ("columns", "rows", "remedy"),
    [
        (SECONDS_AND_MS, STALE_READ.format(20, 3) + "\nc,read,0,5,1", REMEDY),
        (SECONDS_AND_MS, "a,write 1,0,20,ok\na,read,0,30,1", REMEDY),
        ("start,end", "a,write 1,0,1,ok\na,read,1,2,nil", "Use more precise times"),
        ("start,end", "a,write 1,12:58:00,12:58:01,ok\na,read,1:02:00,1:02:01,1", "add AM or PM"),
    ],
)
def test_copy_of_a_history_gets_no_verdict_either(columns, rows, remedy, copy, tmp_path):
    result = linearizable(COPIES[copy](read_history(write_file(tmp_path, columns, rows))), RegisterModel)
    assert result.failure is None and result.order == () and remedy in result._repr_html_()
    with pytest.raises(Undecided, match=remedy):
        bool(result)
