"""Tests the unknown verdict for a 12-hour clock without AM or PM, and the times of day in reports and plots.

The true times are generated, and ``strftime`` writes them down.
"""

import json
import pickle
from datetime import datetime, timedelta
from random import Random

import pandas as pd
import pytest
from matplotlib.figure import Figure

from groupkit.check import KeyValueModel, Operation, linearizable, plot_history, read_history
from groupkit.check.__main__ import main
from tests.seeds import seeds

pytestmark = pytest.mark.further

COLUMNS = ["client", "call", "start", "end", "result"]
MIDNIGHT = datetime(2026, 3, 4)


def table_of(calls):
    """Returns a table with a write for each (client, time)."""
    return pd.DataFrame([(client, "put x 1", time, "", "") for client, time in calls], columns=COLUMNS)


def clock_doubt(table):
    """Returns why a copy of the table's history gets no verdict, or ""."""
    return linearizable(list(read_history(table)), KeyValueModel).incomplete


def working_day(random, last_hour):
    """Returns (client, time) for a call in each hour from 8:00, by two clients in turn."""
    minutes = random.randrange(60)
    times = [MIDNIGHT + timedelta(hours=hour, minutes=minutes) for hour in range(8, last_hour + 1)]
    return [("ann" if time.hour % 2 else "bob", time) for time in times]


@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize("order", [list, sorted], ids=["by time", "by client"])
def test_verdict_is_unknown_only_if_the_afternoon_is_written_like_the_morning(seed, order):
    random = Random(seed)
    ambiguous = ["%I:%M", "%I:%M:%S", "%I:%M:%S.%f", "%Y-%m-%d %I:%M"]
    for notation in [*ambiguous, "%H:%M", "%H:%M:%S", "%I:%M %p", "%Y-%m-%d %I:%M %p"]:
        for last_hour in (random.randint(10, 12), random.randint(14, 19)):
            calls = order(working_day(random, last_hour))
            doubt = clock_doubt(table_of((client, time.strftime(notation)) for client, time in calls))
            assert ("12-hour" in doubt) == (notation in ambiguous and last_hour > 12), (notation, calls)


@pytest.mark.parametrize(
    ("clients", "times", "jump"),
    [
        ("ab", ["9:00", "3:30"], "from 9:00 to 3:30"),
        ("aba", ["3:00", "8:00", "4:00"], "from 8:00 to 4:00"),
        ("ab", ["1:02:00", "12:50:05"], "from 1:02:00 to 12:50:05"),  # sorted by the misread time, or by client
        ("aa", ["2026-03-04 12:58", "2026-03-04 1:02"], "from 12:58 to 1:02"),
        ("aa", ["9:00", "8:30"], None),
        ("aa", ["3:00:00", "9:00:00"], None),
        ("aaa", ["13:00", "9:00", "3:30"], None),
        ("aaa", ["9:00", "3:30", "0:30"], None),
        ("aa", ["9:00 AM", "3:30 AM"], None),
        ("aa", ["2026-03-05 9:00", "2026-03-04 9:00"], None),
        ("aa", ["0 days 09:00:00", "0 days 03:30:00"], None),
        ("aa", [32400, 12600], None),
    ],
)
def test_unknown_verdict_names_the_suspicious_jump(clients, times, jump):
    doubt = clock_doubt(table_of(zip(clients, times)))
    assert jump in doubt if jump else not doubt


def stale_read(*times):
    return pd.DataFrame([("ann", "put x 1", *times[:2], "ok"), ("bob", "get x", *times[2:], "nil")], columns=COLUMNS)


def test_command_names_the_line_of_the_jump_and_has_no_verdict(tmp_path, capsys):
    stale_read("12:50:00", "12:50:05", "1:02:00", "1:02:03").to_csv(tmp_path / "calls.csv", index=False)
    assert main([str(tmp_path / "calls.csv")]) == 3
    assert "In calls.csv, line 3: the time jumps from 12:50 to 1:02" in " ".join(capsys.readouterr().out.split())


def test_events_with_times_of_day_are_treated_like_a_table(tmp_path):
    steps = [("invoke", "put", "12:50:01"), ("ok", "put", "12:50:02"), ("invoke", "get", "1:02:03")]
    steps.append(("ok", "get", "1:02:04"))
    events = [{"process": 0, "type": kind, "f": name, "key": "x", "value": 1, "time": at} for kind, name, at in steps]
    (tmp_path / "events.json").write_text(json.dumps(events), encoding="utf-8")
    assert "from 12:50:02 to 1:02:03. If the times are from a 12-hour" in clock_doubt(tmp_path / "events.json")


def seconds_in(label):
    return sum(float(part) * unit for part, unit in zip(label.split(":"), (3600, 60, 1)))


@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize(("step", "width"), [(0.001, 12), (1, 8), (31, 8), (420, 5), (7260, 5)])
def test_report_and_plots_show_the_times_as_they_were_typed(seed, step, width):
    start = MIDNIGHT + timedelta(minutes=Random(seed).randrange(600, 900))
    times = [f"{start + timedelta(seconds=step * count):%H:%M:%S.%f}"[:width] for count in range(1, 5)]
    history = read_history(stale_read(*times))
    result = pickle.loads(pickle.dumps(linearizable(history, KeyValueModel)))
    assert set(times) <= set(str(result).split())
    assert all(f">{time}</text>" in result._repr_html_() for time in (times[0], times[3]))

    ax = result.plot(Figure().subplots())
    assert f"(called {times[2]}, returned {times[3]})" in ax.get_title()
    for axes in (pickle.loads(pickle.dumps(ax)), plot_history(history, Figure().subplots())):
        labels = [label.get_text() for label in axes.get_xticklabels()]
        assert list(map(seconds_in, labels)) == pytest.approx(axes.get_xticks(), abs=1e-6)
        assert 3 <= len(labels) <= 9 and max(map(len, labels)) <= width + 1
        first, second, *_ = axes.get_xticks()
        assert step < 1 or first % (second - first) == 0


def test_operations_and_axes_still_count_seconds():
    history = read_history(stale_read("9:58", "9:59", "10:01", "10:02"))
    assert history[0] == Operation("ann", 35880, 35940, ("put", "x", 1), "ok") and type(history[0].call) is float
    result = linearizable(history, KeyValueModel)
    assert "called 36060.0" in str(result.failed)

    ax = result.plot(Figure().subplots())
    ax.ticklabel_format(axis="x", useOffset=False)  # matplotlib allows this only for its default kind of formatter.
    assert ax.xaxis.get_major_formatter().format_ticks([-60, 35880]) == ["-0:01", "9:58"]
    assert 35880 in ax.get_xticks().tolist()


def test_numbers_are_not_shown_as_times_of_day():
    history = read_history(stale_read(35880, 35940, 36060, 36120))
    result = linearizable(history, KeyValueModel)
    assert "35880" in str(result) and "9:58" not in result._repr_html_()
    for ax in (result.plot(Figure().subplots()), plot_history(history, Figure().subplots())):
        assert ":" not in ax.get_xticklabels()[0].get_text()


def test_command_has_no_notice_for_events_with_a_gap_between_their_numbers(tmp_path, capsys):
    times = {"invoke": 4000, "ok": 40000}
    events = [{"process": 0, "type": kind, "f": "read", "value": None, "time": time} for kind, time in times.items()]
    (tmp_path / "events.json").write_text(json.dumps(events), encoding="utf-8")
    assert main([str(tmp_path / "events.json")]) == 0
    assert capsys.readouterr().out.splitlines()[-1].startswith("Read as JSON")
