"""Tests dates and times with units as spreadsheets save them, and how reports, plots and refusals show them.

The true times are generated, and ``str.format`` writes them down.
"""

import json
import pickle
import re
from datetime import UTC, datetime, timedelta, timezone
from random import Random

import pandas as pd
import pytest
from matplotlib.figure import Figure

from groupkit.check import KeyValueModel, RegisterModel, linearizable, plot_history, read_history
from groupkit.check.__main__ import main
from tests.check.histories import as_pickled_before_2_0
from tests.seeds import seeds

pytestmark = pytest.mark.further

COLUMNS = ["client", "call", "start", "end", "result"]
FORMS = [
    "{0.month}/{0.day}/{0.year} {0.hour}:{0:%M:%S}",
    "{0:%m/%d/%y %I:%M:%S %p}",
    "{0:%d/%m/%Y %H:%M:%S}",
    "{0:%d-%m-%Y %H:%M:%S}",
    "{0:%d.%m.%Y %H:%M:%S}",
    "{0.day}. {0.month}. {0:%y, %H:%M:%S},000",
    "{0.year}/{0.month}/{0.day} {0.hour}:{0:%M:%S}",
]


def writes(times):
    return pd.DataFrame([("ann", "put x 1", time, time, "ok") for time in times], columns=COLUMNS)


def starts(times):
    return [operation.call for operation in read_history(writes(times))]


def stale_read(*times):
    return pd.DataFrame([("ann", "put x 1", *times[:2], "ok"), ("bob", "get x", *times[2:], "nil")], columns=COLUMNS)


def stale_result(*times):
    return linearizable(read_history(stale_read(*times)), KeyValueModel)


@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize("form", FORMS)
def test_any_row_decides_the_order_of_day_and_month(form, seed, tmp_path):
    random = Random(seed)
    days = random.sample([*random.sample(range(1, 13), 5), random.randint(13, 28)], 6)
    dates = [datetime(2027, random.randint(1, 12), day, tzinfo=UTC) for day in days]
    dates = [date + timedelta(seconds=random.randrange(86400)) for date in dates]
    texts, expected = [form.format(date) for date in dates], [date.timestamp() for date in dates]
    history = read_history(writes(texts))
    assert [operation.call for operation in history] == [operation.ret for operation in history] == expected

    events = [{"process": text, "type": "invoke", "f": "write", "value": 1, "time": text} for text in texts]
    (tmp_path / "events.json").write_text(json.dumps(events), encoding="utf-8")
    assert [operation.call for operation in read_history(tmp_path / "events.json")] == sorted(expected)


@pytest.mark.parametrize(
    ("texts", "expected"),
    [
        (["3.4.2027", "4.3.2027"], ["2027-04-03", "2027-03-04"]),
        (["1/1/2027", "2/2/2028"], ["2027-01-01", "2028-02-02"]),
        (["3/4/2027 0:00", "03/04/2027 13:00"], ["2027-03-04", "2027-03-04 13:00"]),
    ],
)
def test_dates_need_no_deciding_row_if_their_order_is_certain(texts, expected):
    assert starts(texts) == [datetime.fromisoformat(text).replace(tzinfo=UTC).timestamp() for text in expected]


@pytest.mark.parametrize(
    ("texts", "message"),
    [
        (["3/4/2027", "4/3/2027"], "row 0: start is '3/4/2027', and no date .* whether the day or the month comes"),
        (["3/3/2027", "3/4/2027", "3/5/2027"], "row 1: start is '3/4/2027', and no date"),
        (["3/4/2027", "3/4/2028"], "whether the day or the month"),
        (["13/4/2027", "4/13/2027"], "'13/4/2027', with the day first, but row 1: start is '4/13/2027', with the mon"),
        (["24.3.2027", "3/4/2027"], "write all times in the same format"),
        (["2027-03-20", "3/4/2027"], "write all times in the same format"),
        (["3/24/2027 9:00", "3/24/2027 9:00 UTC"], "with a time zone, but .* without a time zone"),
        (["27/03/31 9:00", "27/04/01 9:00"], "may be the year or the day: write years with four digits"),
        (["3.24.2027"], "start is '3.24.2027': write a number"),
        (["13/13/2027"], "start is '13/13/2027': write a number"),
        (["9.05.01"], "start is '9.05.01': write a number"),
        (["5 ms", "7"], "'7', a number, but '5 ms' is a number with a unit"),
        (["1,200 ms"], "'1,200 ms', where ',' could be a thousands separator"),
        (["5 m"], "start is '5 m': write a number"),
    ],
)
def test_ambiguous_times_are_refused_with_the_cause(texts, message):
    with pytest.raises(ValueError, match=message):
        starts(texts)


def test_times_with_units_become_seconds():
    texts = ["7 ns", "3us", "4 µs", "5\u00a0ms", "1,2 s", "2 sec", "1.5 min", "2 h"]
    assert starts(texts) == [7e-9, 3e-6, 4e-6, 0.005, 1.2, 2, 90, 7200]


def test_point_before_a_unit_is_refused_if_thousands_would_change_the_order(tmp_path):
    stale_read("1.100 ms", "1.200 ms", "800 ms", "900 ms").to_csv(tmp_path / "calls.csv", sep=";", index=False)
    with pytest.raises(ValueError, match="could be a thousands separator"):
        read_history(tmp_path / "calls.csv")


def dates_of_ticks(ax):
    """Returns (time, date) for each visible tick, reading a label without a date as part of the previous day."""
    low, high = ax.get_xlim()
    day, found = None, []
    for time, label in zip(ax.get_xticks(), ax.get_xticklabels()):
        if low <= time <= high:
            clock, _, new_day = label.get_text().partition("\n")
            assert new_day != day
            day = new_day or day
            seconds = sum(float(part) * unit for part, unit in zip(clock.split(":"), (3600, 60, 1)))
            found.append((time, datetime.fromisoformat(day) + timedelta(seconds=seconds)))
    return found


@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("zone", [None, timezone(timedelta(hours=5, minutes=45))], ids=str)
@pytest.mark.parametrize("step", [1.5, 61, 3 * 3600 + 1, 9 * 86400 + 1])
def test_report_and_plots_show_the_dates_of_the_file(step, zone, seed):
    start = datetime(2027, 3, 24, tzinfo=zone) + timedelta(minutes=Random(seed).randrange(1000, 1400))
    dates = [start + timedelta(seconds=step * count) for count in range(4)]
    history = read_history(stale_read(*map(str, dates)))
    result = pickle.loads(pickle.dumps(linearizable(history, KeyValueModel)))
    ax = result.plot(Figure().subplots())

    is_one_day = dates[0].date() == dates[-1].date()
    clocks = [f"{date.hour}:{date:%M:%S}" for date in dates]
    full = [f"{date.date()} {clock}" for date, clock in zip(dates, clocks)]
    assert all(text in str(result) for text in (clocks if is_one_day else full))
    assert (f"response, on {start.date()}" in str(result)) == is_one_day == (full[0] not in str(result))
    assert ("UTC+05:45" in str(result)) == ("UTC+05:45" in ax.get_xlabel()) == bool(zone)
    assert f"called {full[2]}" in ax.get_title() and f">{full[0]}" in result._repr_html_()
    assert not re.search(r"18\d{8}", str(result) + result._repr_html_() + ax.get_title())

    for axes in (pickle.loads(pickle.dumps(ax)), plot_history(history, Figure().subplots())):
        ticks = dates_of_ticks(axes)
        assert 2 <= len(ticks) <= 7
        for time, date in ticks:
            assert date.replace(tzinfo=zone or UTC).timestamp() == pytest.approx(time, abs=1e-5)
            assert step < 3600 or date.minute == 0
            assert step < 86400 or date.hour == 0


def test_date_is_shown_as_written_only_if_its_order_is_unknown():
    assert "on 3/4/2027:" in str(stale_result(*[f"3/4/2027 9:00:0{second}" for second in range(4)]))
    assert "on 2027-03-24:" in str(stale_result(*[f"3/24/2027 9:00:0{second}" for second in range(4)]))


def test_plot_may_extend_beyond_the_last_possible_date():
    ax = stale_result("2027-01-01", "2027-01-02", "2027-01-03", "9999-12-31").plot(Figure().subplots())
    ax.set_xlim(3e11, 4e11)
    ax.figure.draw_without_rendering()
    assert all("-" not in label.get_text() for label in ax.get_xticklabels())


def test_result_that_was_pickled_by_1_2_keeps_its_times_of_day():
    result = as_pickled_before_2_0(stale_result("9:58", "9:59", "10:01", "10:02"), has_clock_times=True)
    assert "9:58" in str(result) and "has_clock_times" not in vars(result)


@pytest.mark.parametrize(("day", "shown"), [("", ""), ("24.03.2027 ", "2027-03-24 ")])
@pytest.mark.parametrize(
    ("rows", "options"),
    [
        (["putt x 1,{0}9:58:01,{0}9:58:20,ok"], []),
        (["put x 1,{0}9:58:01,{0}9:58:20,ok"], ["--model", "register"]),
        (["read,{0}9:58:01,{0}9:58:20,[1]"], []),
        (["inc x,{0}9:58:01,{0}9:58:20,ok"], []),
        (["put x 1,{0}9:58:01,{0}9:57:20,ok"], []),
    ],
)
def test_command_refuses_a_call_with_its_times_of_day(rows, options, day, shown, tmp_path, capsys):
    lines = [",".join(COLUMNS), *[f"mia,{row.format(day)}" for row in rows]]
    (tmp_path / "calls.csv").write_text("\n".join(lines), encoding="utf-8")
    assert main([str(tmp_path / "calls.csv"), *options]) == 2
    error = capsys.readouterr().err
    assert f" {shown}9:58:01," in error and not re.search(r"\d{5}", error)


def test_exceptions_show_the_times_of_day():
    with pytest.raises(ValueError, match="row 0: the call starts at 9:58, but ends earlier, at 9:57"):
        read_history(stale_read("9:58", "9:57", "10:01", "10:02"))

    with pytest.raises(ValueError, match=r"called 35880\.0") as refusal:
        linearizable(stale_read("9:58", "9:59", "10:01", "10:02"), RegisterModel)
    assert "(called 9:58, returned 9:59)" in refusal.value.__notes__[0]


@pytest.mark.parametrize("text", ["1,200.5", "1.200,5", "1\u00a0000", "1,200,000", "about 900"])
def test_refusal_of_a_number_with_thousands_separators_names_them(text):
    with pytest.raises(ValueError, match="write a number such as") as refusal:
        starts([text])
    assert ("thousands separators" in "".join(getattr(refusal.value, "__notes__", []))) == (text != "about 900")


def test_report_names_utc_if_the_file_does():
    assert "on 2027-03-24 (UTC):" in str(stale_result(*[f"2027-03-24T09:00:0{second}Z" for second in range(4)]))
