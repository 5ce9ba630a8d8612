"""Tests dates and time zones as logs write them, and the unknown verdict for the repeated hour of autumn.

The true times are generated, and ``str.format`` writes them down. ``zoneinfo`` says which local times are repeated.
"""

import json
from datetime import UTC, datetime, timedelta, timezone
from random import Random
from zoneinfo import ZoneInfo

import pandas as pd
import pytest

from groupkit.check import KeyValueModel, linearizable, read_history
from groupkit.check.__main__ import main
from tests.seeds import seeds

COLUMNS = ["client", "call", "start", "end", "result"]
LOCAL_FORMS = [
    "{0:%d-%b-%y %H:%M:%S}",
    "{0:%b %d, %y %I:%M:%S %p}",
    "{0:%a, %d %b %Y %H:%M:%S}",
    "{0:%A, %b %d %Y %I:%M:%S %p}",
    "{0:%a %Y-%m-%d %H:%M:%S.%f}",
    "{0:%Y-%m-%dT%H:%M:%S}",
    "{0:%a. %d.%m.%Y %H:%M:%S}",
    "{0:%d/%m/%Y %H:%M:%S}",
    "{0:%d/%b/%Y:%H:%M:%S}",
]
OFFSET_FORMS = [" {0:%z}", " {0:%z} XYZ", " {0:%z} (XYZ)", " GMT{0:%z}", " {0.tzinfo}", " {0:%z} {0:%z} m=+0.25"]
NOTICE = "may be in the hour that is repeated"


def writes(times, clients=None):
    rows = [(client, "put x 1", time, "", "") for client, time in zip(clients or "a" * len(times), times)]
    return pd.DataFrame(rows, columns=COLUMNS)


def starts(times):
    return [operation.call for operation in read_history(writes(times))]


def clock_doubt(table):
    return linearizable(list(read_history(table)), KeyValueModel).incomplete


def draw_dates(random, zones):
    """Returns a date in each zone, all in one year. Only the last one shows the order of day and month."""
    year, days = random.randint(1969, 2068), [*(random.randint(1, 12) for _ in zones[1:]), 24]
    midnights = [datetime(year, random.randint(1, 12), day, tzinfo=zone) for day, zone in zip(days, zones)]
    return [midnight + timedelta(seconds=random.randrange(86400)) for midnight in midnights]


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("form", LOCAL_FORMS)
def test_dates_with_one_abbreviated_zone_are_read_as_they_were_written(form, seed):
    dates = draw_dates(Random(f"{form} {seed}"), [UTC] * 4)
    for zone in ("", " GMT", " utc", " CET", " (MESZ)", " Etc/UTC", " Pacific Standard Time"):
        assert starts([form.format(date) + zone for date in dates]) == [date.timestamp() for date in dates], zone


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("form", LOCAL_FORMS)
def test_dates_with_offsets_may_be_in_different_zones(form, seed):
    random = Random(f"{form} {seed}")
    dates = draw_dates(random, [timezone(timedelta(minutes=15 * random.randint(-48, 56))) for _ in range(12)])
    texts = [(form + random.choice(OFFSET_FORMS)).format(date) for date in dates]
    assert starts(texts) == [date.timestamp() for date in dates]


ZONES = [
    "Europe/Berlin",
    "US/Eastern",
    "Japan",
    "EST5EDT",
    "Etc/GMT+3",
    "Australia/Lord_Howe",
    "America/Port-au-Prince",
]


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("form", LOCAL_FORMS)
def test_dates_in_named_zones_are_converted_with_the_offset_of_their_day(form, seed):
    instants = draw_dates(Random(f"{form} {seed}"), [UTC] * len(ZONES))
    dates = [instant.replace(hour=12).astimezone(ZoneInfo(zone)) for instant, zone in zip(instants, ZONES)]
    assert starts([f"{form.format(date)} {date.tzinfo}" for date in dates]) == [date.timestamp() for date in dates]


def test_call_across_the_change_to_summer_time_has_its_true_length():
    rows = [
        ("ann", "put x 1", "2027-03-28 01:59:00 Europe/Berlin", 1, "ok"),
        ("ann", "put x 2", "2027-03-28 01:59:55 Europe/Berlin", 10, "ok"),
        ("bob", "get x", "2027-03-28 03:00:01 Europe/Berlin", 1, 1),
    ]
    assert linearizable(pd.DataFrame(rows, columns=[*COLUMNS[:3], "duration (s)", "result"]), KeyValueModel)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("2027-03-24 10:00:01.25 +0000 UTC", "2027-03-24 10:00:01.25Z"),
        ("Wed Mar  3 10:00:01 2027", "2027-03-03 10:00:01Z"),
        ("Wed Mar 24 10:00:01 CET 2027", "2027-03-24 10:00:01Z"),
        ("Wed Mar 24 10:00:01 -0700 2027", "2027-03-24 17:00:01Z"),
        ("2027-03-24 10:00 GMT+1", "2027-03-24 09:00Z"),
        ("2027-03-24 10:00:01+0100 CET", "2027-03-24 09:00:01Z"),
        ("2027-10-31 02:30:00+01:00 Europe/Berlin", "2027-10-31 01:30Z"),
        ("20270324:10:00 UTC", "2027-03-24 10:00Z"),
        ("12/31/99 9:00", "1999-12-31 09:00Z"),
        ("12/31/69 9:00", "1969-12-31 09:00Z"),
        ("12/31/68 9:00", "2068-12-31 09:00Z"),
        ("9:58:30 PM EST", "1970-01-01 21:58:30Z"),
        ("9:58 +0100", "1970-01-01 09:58Z"),
    ],
)
def test_single_time(text, expected):
    assert starts([text]) == [datetime.fromisoformat(expected).timestamp()]


@pytest.mark.parametrize(
    ("texts", "message"),
    [
        (["2027-10-31 2:59 CEST", "2027-10-31 2:01 CET"], "row 1: .* zone CET, but .* zone CEST: write all times"),
        (["9:00 US/Eastern", "9:01 US/Pacific"], "zone US/Pacific, but .* zone US/Eastern:"),
        (["2027-03-24 9:00 Europe/Berln"], "If it ends with a time zone, check that name"),
        (["2027-03-24 9:00Z", "2027-03-24 9:01 CET"], "in the time zone CET, but .* in the time zone UTC:"),
        (["2027-03-24 9:00 CET", "2027-03-24 9:01"], "without a time zone, but .* is in the time zone CET"),
        (["9:00 +0100", "9:01 +0200"], r"time zone UTC\+02:00, but '9:00 \+0100' is in the time zone UTC\+01:00"),
        (["2027-03-24 9:00 CET", "24.3.2027 9:00 CET"], "last and with a time zone, but .* date with a time zone"),
        (["27-Mar-31 9:00", "27-Apr-01 9:00"], "may be the year or the day: write years with four digits"),
        (["12:58 EST", "1:02 EST"], "12-hour clock"),
        (["Wed 23:00:00"], "write a number"),
        (["Mar 24 10:00:01"], "write a number"),
        (["2027-03-24 9:00 +2500"], "write a number"),
        (["2027-03-24 9:00 +030"], "write a number"),
        (["2027-03-24 9:00 later"], "write a number"),
        (["2027-03-24 9:00+01:00 UTC"], "write a number"),
    ],
)  # fmt: skip
def test_times_that_cannot_be_compared_are_refused_with_the_cause(texts, message):
    with pytest.raises(ValueError, match=message):
        starts(texts)


@pytest.mark.parametrize(("zone", "title"), [("CET", "on 2027-03-24:"), ("+0100 CET", "on 2027-03-24 (UTC+01:00):")])
def test_report_shows_the_hours_of_the_file_and_only_a_known_offset(zone, title):
    times = [f"2027-03-24 10:00:0{second} {zone}" for second in range(1, 5)]
    table = pd.DataFrame([("a", "put x 1", *times[:2], "ok"), ("b", "get x", *times[2:], "nil")], columns=COLUMNS)
    report = str(linearizable(read_history(table), KeyValueModel))
    assert title in report and "10:00:01" in report


# -- The repeated hour


def end_of_summer(zone, year):
    """Returns the instant at which the clocks of a zone go back."""
    hours = (datetime(year, 3, 31, tzinfo=UTC) + timedelta(hours=count) for count in range(366 * 24))
    return next(hour for hour in hours if hour.astimezone(zone).fold)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize(
    "zone", ["Europe/Berlin", "Europe/London", "Europe/Athens", "America/Denver", "Australia/Sydney"]
)
def test_repeated_hour_gets_no_verdict_in_any_order_of_rows_unless_the_times_have_offsets(zone, seed):
    random, local = Random(f"{zone} {seed}"), ZoneInfo(zone)
    change = end_of_summer(local, random.randint(2008, 2024))
    instants = [change + timedelta(seconds=random.randint(-3600, 3599)) for _ in range(4)]

    def is_unknown(form, shift=timedelta()):
        return "repeated" in clock_doubt(writes([form.format(one.astimezone(local) + shift) for one in instants]))

    assert is_unknown("{:%d.%m.%Y %H:%M:%S}") and is_unknown(f"{{:%Y-%m-%d %H:%M}} {zone}")
    assert not is_unknown("{:%Y-%m-%d %H:%M:%S %z %Z}")
    for shift in (timedelta(days=1), timedelta(days=-14), timedelta(days=14), timedelta(hours=3), timedelta(hours=-3)):
        assert not is_unknown("{:%d.%m.%Y %H:%M:%S}", shift), shift
        assert not is_unknown(f"{{:%Y-%m-%d %H:%M}} {zone}", shift), shift
    assert not is_unknown("{:%Y-%m-%d %H:%M} Etc/UTC") and not is_unknown("{:%Y-%m-%d %H:%M} Japan")


@pytest.mark.parametrize(
    ("clients", "times", "is_unknown"),
    [
        ("aa", ["2:59:50", "2:00:05"], True),
        ("ab", ["1:59 AM", "1:20 AM"], True),
        ("aa", ["7/4/2024 2:59", "7/4/2024 2:00"], True),  # in Sydney, on 7 April
        ("aa", ["2:00:05", "2:59:50"], False),
        ("aa", ["2:40", "2:20"], False),
        ("aa", ["3:10", "2:20"], False),
        ("aa", ["14:59", "14:00"], False),
        ("aab", ["2:00", "2:59", "2:01"], False),
    ],
)
def test_without_a_known_date_only_a_jump_back_at_night_prevents_a_verdict(clients, times, is_unknown):
    assert (NOTICE in clock_doubt(writes(times, clients))) == is_unknown


def test_command_prints_the_notice_for_events_with_its_line(tmp_path, capsys):
    times = {"invoke": "2027-10-31 00:59:59", "ok": "2027-10-31 02:00:05"}
    events = [{"process": 0, "type": kind, "f": "write", "value": 1, "time": time} for kind, time in times.items()]
    (tmp_path / "events.json").write_text("\n".join(map(json.dumps, events)), encoding="utf-8")
    assert main([str(tmp_path / "events.json")]) == 3
    output = " ".join(capsys.readouterr().out.split())
    assert f"In events.json, line 2, event 2: 2027-10-31 2:00:05 {NOTICE}" in output and "in UTC" in output


@pytest.mark.parametrize(
    ("start", "end", "has_note"),
    [
        ("31.10.2027 2:59:59", "31.10.2027 2:00:01", True),
        ("30.10.2027 2:59:59", "30.10.2027 2:00:01", False),
        ("31.10.2027 3:59:59", "31.10.2027 2:00:01", False),
        ("31.10.2027 2:59:59 UTC", "31.10.2027 2:00:01 UTC", False),
        ("31.10.2027 2:59:59 Europe/Berlin", "31.10.2027 2:00:01 Europe/Berlin", True),
    ],
)
def test_call_that_ends_before_it_starts_gets_a_note_in_the_repeated_hour(start, end, has_note):
    with pytest.raises(ValueError, match="but ends earlier") as raised:
        read_history(pd.DataFrame([("a", "put x 1", start, end, "ok")], columns=COLUMNS))
    assert (NOTICE in "".join(getattr(raised.value, "__notes__", ()))) == has_note


@pytest.mark.parametrize("time", ["10:00:00+01:00[Europe/Berlin]", "10:00:00[Europe/Berlin]", "09:00:00Z[UTC]"])
def test_zone_in_square_brackets_is_read_as_java_writes_it(time):
    assert starts([f"2026-01-01T{time}"]) == [datetime(2026, 1, 1, 9, tzinfo=UTC).timestamp()]


def test_column_with_several_zones_is_refused_unless_the_times_do_not_need_it():
    zones = ["Europe/Berlin", "Europe/London"]
    local = ["2026-01-01 10:00:00", "2026-01-01 09:00:01"]
    with pytest.raises(ValueError, match=r"timezone contains 'Europe/Berlin' and 'Europe/London'.* after each time"):
        read_history(writes(local, "ab").assign(timezone=zones))

    assert len(read_history(writes(local, "ab").assign(timezone=zones[0]))) == 2
    assert len(read_history(writes([1, 2], "ab").assign(timezone=zones))) == 2
    first, second = read_history(writes(list(map(" ".join, zip(local, zones))), "ab").assign(timezone=zones))
    assert second.call - first.call == 1


@pytest.mark.parametrize(("time", "is_about_zone"), [("2026-01-01 10:00:00 Europe/Berln", True), ("soon", False)])
def test_error_for_an_unreadable_time_mentions_the_zone_only_if_there_may_be_one(time, is_about_zone):
    with pytest.raises(ValueError, match="write a number such as") as raised:
        starts([time])
    assert ("check that name" in " ".join(getattr(raised.value, "__notes__", []))) == is_about_zone
