"""Tests tables whose times are typed from a clock, and headers that give the times a unit.

The times are generated as seconds since midnight, and written in each notation. Reading must return those seconds.
"""

from io import StringIO
from random import Random

import pandas as pd
import pytest

from groupkit.check import read_history
from groupkit.check.__main__ import main

pytestmark = pytest.mark.further

HEADER = "client,call,start,end,result"
NOTATIONS = [
    "{hour}:{minute:02}",
    "{hour:02}:{minute:02}",
    "{twelve}:{minute:02} {HALF}M",
    "{twelve:02}:{minute:02}{half}m",
    "{twelve}:{minute:02}\u202f{half}.m.",
    "{twelve}:{minute:02}:{second:04.1f} {HALF}M",
    "1970-01-01 {hour}:{minute:02}",
    "1970/01/01 {twelve}:{minute:02}:{second:04.1f} {HALF}M",
    "1 Jan 1970 {twelve}:{minute:02} {half}.m.",
]


def written(seconds, notation):
    minutes, second = divmod(seconds, 60)
    hour, minute = divmod(int(minutes), 60)
    half = "a" if hour < 12 else "p"
    return notation.format(
        hour=hour, minute=minute, second=second, twelve=hour % 12 or 12, half=half, HALF=half.upper()
    )


def rows(*times):
    return "".join(f"\nann,write 1,{start},{end},ok" for start, end in zip(times[::2], times[1::2]))


def times_in(source):
    return [time for operation in read_history(source) for time in (operation.call, operation.ret)]


@pytest.fixture
def file(tmp_path):
    def write(text):
        (tmp_path / "calls.csv").write_text(text, encoding="utf-8")
        return tmp_path / "calls.csv"

    return write


@pytest.mark.parametrize("notation", NOTATIONS)
def test_clock_times_are_read_as_seconds_since_midnight(file, notation):
    random = Random(1)
    seconds = [3600 * hour + 60 * random.randrange(60) + (30.5 if "second" in notation else 0) for hour in range(24)]
    assert times_in(file(HEADER + rows(*[written(time, notation) for time in seconds]))) == seconds


@pytest.mark.parametrize(
    ("times", "reason"),
    [
        (("59:58", "1:00:05"), "write all times in the same format"),
        (("1:00:05", "9:58"), "write all times in the same format"),
        (("11:58 AM", "1:00"), "write all times in the same format"),
        (("11:58 AM", "1:00:00"), "write all times in the same format"),
        (("12:57", "12:58", "1:00", "1:02"), "12-hour clock"),
        (("9:00", "9:01", "2:58", "2:59"), "12-hour clock"),
        (("23:57", "23:58", "0:01", "0:02"), "may cross midnight"),
        (("11:57 PM", "11:58 PM", "12:01 AM", "12:02 AM"), "may cross midnight"),
        *[((time, ""), "write a number such as") for time in ("13:00 PM", "9:60", "9:5", "9:58.5", "9:58.5 AM")],
    ],
)
def test_times_that_could_be_misread_are_refused(file, times, reason):
    with pytest.raises(ValueError, match=reason):
        read_history(file(HEADER + rows(*times)))


@pytest.mark.parametrize(
    ("times", "hours"),
    [
        (("1:00", "7:00"), [1, 7]),
        (("1:00", "13:00"), [1, 13]),
        (("0:30", "12:00"), [0.5, 12]),
        (("1:00:00", "12:00:00"), [1, 12]),
        (("1:00 AM", "12:00:00 PM"), [1, 12]),
    ],
)
def test_long_gap_is_accepted_unless_short_times_could_be_from_a_12_hour_clock(file, times, hours):
    assert times_in(file(HEADER + rows(*times))) == [3600 * hour for hour in hours]


@pytest.mark.parametrize("columns", ["start (ms),end (ms)", "Start(µs),END (µs)", "start [s],end [ s ]"])
def test_header_with_a_unit_is_read_from_a_file_or_a_dataframe(file, columns):
    header = HEADER.replace("start,end", columns)
    assert times_in(file(f"My log\n{header}{rows(0, 10)}\n{header}{rows(20, 30)}")) == [0, 10, 20, 30]
    for index_col in (None, 2):
        assert times_in(pd.read_csv(StringIO(header + rows(0, 10)), index_col=index_col)) == [0, 10]


def test_exact_column_names_win_over_names_with_a_unit(file):
    assert times_in(file(f"start (ms),end (ms),{HEADER}\n1000,2000,ann,write 1,1,2,ok")) == [1, 2]
    assert times_in(file(f"end (s);start (s);client;call;result\n{HEADER}{rows(1, 2)}")) == [1, 2]


@pytest.mark.parametrize("columns", ["start (s),end (ms)", "start,end (ms)", "start (ms),end"])
def test_differing_units_are_refused_with_a_note(file, columns, capsys):
    path = file(HEADER.replace("start,end", columns) + rows(0, 10))
    with pytest.raises(ValueError, match=r"0 columns are called .*\n.*must have the same unit"):
        read_history(pd.read_csv(path))
    assert main([str(path)]) == 2
    assert "must have the same unit" in capsys.readouterr().err


def test_second_header_with_another_unit_is_refused(file):
    seconds, milliseconds = (HEADER.replace("start,end", f"start ({unit}),end ({unit})") for unit in ("s", "ms"))
    with pytest.raises(ValueError, match=r"line 3: start is 'start \(ms\)'"):
        read_history(file(f"{seconds}{rows(0, 1)}\n{milliseconds}{rows(2000, 3000)}"))


def test_wide_dataframe_with_an_index_is_read_without_a_warning():
    extra = "".join(f",{number}" for number in range(120))
    assert times_in(pd.read_csv(StringIO(f"{HEADER}{extra}{rows(0, 1)}{extra}"), index_col="client")) == [0, 1]
