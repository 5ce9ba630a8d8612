"""Tests calls with brackets and dates with names of months. The tables are generated from the expected values."""

from datetime import UTC, datetime, timedelta
from random import Random

import pandas as pd
import pytest

from groupkit import check

VALUES = {"5": 5, "-1.5": -1.5, "k": "k", "'a, (b'": "a, (b", '"5 "': "5 ", "[1, (2, 3)]": [1, (2, 3)], "nil": None}


def operation(call="read", start=0):
    table = pd.DataFrame([{"client": "c", "call": call, "start": start, "end": start, "result": ""}])
    (only,) = check.read_history(table)
    return only


def test_call_with_brackets_has_the_arguments_between_its_commas():
    random = Random(1)
    for _ in range(40):
        name, keys, count = random.choice([("read", "", 0), ("read", "x", 0), ("write", "", 1), ("Put", "x", 1)])
        words = random.sample(list(VALUES), count)
        text = f"{name}({random.choice([',', ', ', ' , ']).join([*keys, *words])})"
        expected = (name.lower(), *keys, *map(VALUES.get, words))
        assert operation(text).input == operation(repr(expected)).input, text


@pytest.mark.parametrize("call", ["put(x 3)", "put(x;3)", "put(key=x, value=3)", "put(x,)", "put(x, [1)", "get(x)(y)"])
def test_unclear_call_with_brackets_is_refused(call):
    with pytest.raises(ValueError, match=r"row 0: cannot parse the call .* write it as put\(x, 3\)"):
        operation(call)


def test_brackets_keep_their_meaning_in_other_calls():
    assert operation("lock()").input == ("lock()",)
    assert operation("write (1,2)").input == ("write", (1, 2))


@pytest.mark.parametrize("day", ["{0.day} {0:%b %Y}", "{0:%d-%b-%Y}", "{0:%B} {0.day}, {0.year}"])
def test_date_may_contain_the_name_of_its_month(day):
    for month in range(1, 13):
        midnight = datetime(2026, month, 2 * month, tzinfo=UTC)
        assert operation(start=day.format(midnight)).call == midnight.timestamp()
        date = midnight + timedelta(hours=2 * month, seconds=61.5)
        for time in " {0.hour}:{0:%M:%S.%f}", ", {0:%I:%M:%S.%f %p}", " {0:%H:%M:%S.%f} UTC":
            assert operation(start=(day + time).format(date)).call == date.timestamp()


@pytest.mark.parametrize("date", ["30 Feb 2026", "4 Marx 2026", "4 Mar 26", "04/03/2026", "4 Mar 2026 13:00 am"])
def test_impossible_or_ambiguous_date_is_refused(date):
    with pytest.raises(ValueError, match=f"start is '{date}'"):
        operation(start=date)
