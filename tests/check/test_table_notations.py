"""Tests calls with brackets and dates with names of months. The tables are generated from the expected values."""

from datetime import UTC, datetime, timedelta

import pandas as pd
import pytest

from groupkit import check


def operation(call="read", start=0):
    table = pd.DataFrame([{"client": "c", "call": call, "start": start, "end": start, "result": ""}])
    (only,) = check.read_history(table)
    return only


def test_call_with_brackets_stays_one_word_for_a_users_model():
    assert operation("get()").input == ("get()",)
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


@pytest.mark.parametrize("date", ["30 Feb 2026", "4 Marx 2026", "4 Mar 26", "13/13/2026", "4 Mar 2026 13:00 am"])
def test_impossible_or_ambiguous_date_is_refused(date):
    with pytest.raises(ValueError, match=f"start is '{date}'"):
        operation(start=date)
