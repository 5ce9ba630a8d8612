"""Tests how the cells of a workbook are read: times, merged cells, formulas, converted results and other sheets.

Each table is small enough to see its verdict. It is written with openpyxl, unless the test is about another writer.
"""

import cProfile
import pstats
import random
import tracemalloc
from datetime import date, datetime, time, timedelta

import pandas as pd
import pytest
import xlsxwriter
from openpyxl.utils.datetime import CALENDAR_MAC_1904

from groupkit.check import KeyValueModel, linearizable, read_history
from groupkit.check.__main__ import main
from tests.check.workbooks import (
    HEADER,
    SHEET,
    rewrite,
    save_workbook,
    with_fifteen_digits,
    with_openpyxl,
    with_to_excel,
    with_xlsxwriter,
)

pytestmark = pytest.mark.further
NOON = datetime(2027, 3, 24, 13)
PUT, GET = ["ann", "put x 1", 0, 1, "ok"], ["bob", "get x", 2, 3, 1]


@pytest.fixture
def path(tmp_path):
    return tmp_path / "calls.xlsx"


def checked(path):
    return linearizable(read_history(path), KeyValueModel)


def refusal(path):
    with pytest.raises(ValueError) as caught:
        read_history(path)
    return "\n".join([str(caught.value), *getattr(caught.value, "__notes__", ())])


def spans(source):
    return [(operation.call, operation.ret) for operation in read_history(source)]


def micros(count):
    return timedelta(microseconds=count)


# Times


@pytest.mark.parametrize("write", [with_openpyxl, with_fifteen_digits])
@pytest.mark.parametrize("step", [100, 1000])
def test_rounded_dates_and_finer_durations_are_read_exactly(step, write, path):
    header = ["client", "call", "start", "duration", "result"]
    rows = [[n, "get x", NOON + micros(step * 7 * n), micros(3 * n + 1), None] for n in range(20)]
    assert spans(write(path, [header, *rows])) == spans(pd.DataFrame(rows, columns=header))


@pytest.mark.parametrize("offset", [-40, -3, 3, 40])
def test_dates_near_whole_milliseconds_are_not_rounded_to_them(offset, path):
    """It takes several dates, because one or two can have the same digits as whole milliseconds with 15 digits."""
    starts = [NOON + micros(1000 * count + offset) for count in range(5)]
    rows = [["ann", "get x", start, start + micros(9000), None] for start in starts]
    expected = spans(pd.DataFrame(rows, columns=HEADER))
    assert spans(with_openpyxl(path, [HEADER, *rows])) == [pytest.approx(span, rel=0, abs=1.5e-6) for span in expected]


def stale_read_after(gap, write_time=lambda count: NOON + micros(count)):
    calls = [
        ("ann", "put x 1", 0, 501, "ok"),
        ("bob", "put x 2", 1003, 1517, "ok"),
        ("eve", "get x", 1517 + gap, 2000, 1),
    ]
    return [
        HEADER,
        *[[who, call, write_time(start), write_time(end), result] for who, call, start, end, result in calls],
    ]


@pytest.mark.parametrize(
    ("write", "gap", "verdict"),
    [
        *[(with_openpyxl, gap, verdict) for gap, verdict in [(5, False), (0, None), (-5, True)]],
        *[(with_fifteen_digits, gap, verdict) for gap, verdict in [(25, False), (3, None), (-3, None), (-25, True)]],
    ],
)
def test_verdict_is_unknown_only_if_it_depends_on_the_last_digit_of_a_date(write, gap, verdict, path):
    result = checked(write(path, stale_read_after(gap)))
    assert result.linearizable is verdict
    if verdict is None:
        assert (
            "In calls.xlsx, sheet 'calls', cell D3: the call ends too close to the start in row 4" in result.incomplete
        )
    assert "rounded" not in str(result)


@pytest.mark.parametrize("offset", range(9))
def test_dates_with_sixteen_digits_are_precise_whatever_their_last_digit(offset, path):
    """The fifteenth digit is 8.64 microseconds, so multiples of 216 microseconds have the same sixteenth digit."""

    def write_time(count):
        return NOON + micros(count // 216 * 216 + offset + 4 * (count == 1518))

    rows = stale_read_after(1, write_time)
    assert checked(with_openpyxl(path, rows)).linearizable is False


def test_call_that_ends_as_it_starts_is_not_named_as_the_cause_of_an_unknown_verdict(path):
    header, *calls = stale_read_after(0)
    instant = NOON - micros(1_000_003)
    result = checked(with_openpyxl(path, [header, ["cy", "put z 1", instant, instant, "ok"], *calls]))
    assert "cell D4: the call ends too close to the start in row 5" in result.incomplete


def test_close_dates_that_do_not_decide_the_verdict_leave_it_alone(path):
    rows = stale_read_after(0)
    rows[-1][-1] = 2
    assert checked(with_openpyxl(path, rows)).linearizable is True


@pytest.mark.parametrize(("gap", "verdict"), [(30, None), (100_000, False)])
def test_nanoseconds_since_1970_that_have_lost_digits_hide_no_violation(gap, verdict, path):
    rows = stale_read_after(0, lambda count: 1_800_000_000 * 10**9 + count * 10**6)
    rows[-1][2] += gap
    assert checked(with_openpyxl(path, rows)).linearizable is verdict


def test_dates_are_read_in_the_calendar_of_1904_and_as_iso_text(path):
    rows = [["ann", "get x", NOON + micros(1000 * n), NOON + micros(1000 * n + 9000), None] for n in range(0, 990, 33)]
    expected = spans(pd.DataFrame(rows, columns=HEADER))
    for name, value in ("epoch", CALENDAR_MAC_1904), ("iso_dates", True):
        save_workbook(path, lambda sheet: setattr(sheet.parent, name, value), calls=[HEADER, *rows])  # noqa: B023
        assert spans(path) == expected


def test_time_that_has_passed_midnight_follows_the_time_before_it(path):
    def as_time(sheet):
        sheet["D2"].number_format = "hh:mm:ss"

    save_workbook(path, as_time, calls=[HEADER, ["ann", "get x", time(23, 59, 59), 1 + 1 / 86400, None]])
    assert spans(path) == [(86399, 86401)]


@pytest.mark.parametrize("days", [-0.5, 3e6])
def test_time_cell_that_no_calendar_has_is_refused(days, path):
    def as_date(sheet):
        sheet["D2"].number_format = "yyyy-mm-dd"

    assert "cell D2: end is" in refusal(save_workbook(path, as_date, calls=[HEADER, ["ann", "get x", NOON, days, 1]]))


def test_timedeltas_from_to_excel_are_not_read_in_the_unit_of_the_header(path):
    header = ["client", "call", "start", "duration (ms)", "result"]
    message = refusal(with_to_excel(path, [header, ["ann", "put x 1", NOON, timedelta(seconds=4), "ok"]]))
    assert "cell D2: duration is 4.6" in message and "name the column duration (days)" in message


def test_milliseconds_that_are_displayed_without_decimals_are_not_taken_for_days(path):
    def without_decimals(sheet):
        sheet["D2"].number_format = sheet["D3"].number_format = "0"

    header = ["client", "call", "start (ms)", "duration (ms)", "result"]
    save_workbook(
        path, without_decimals, calls=[header, ["ann", "get x", 0, 0.5, None], ["bob", "get x", 1, 1.5, None]]
    )
    assert spans(path) == [(0, 0.5), (1, 2.5)]


@pytest.mark.parametrize("number_format", ["General", "0.00", "#,##0.0"])
def test_short_durations_in_another_format_than_that_of_to_excel_have_the_unit_of_the_header(number_format, path):
    def set_format(sheet):
        sheet["D2"].number_format = number_format

    header = ["client", "call", "start (ms)", "duration (ms)", "result"]
    assert spans(save_workbook(path, set_format, calls=[header, ["ann", "get x", 0, 0.5, None]])) == [(0, 0.5)]


def test_advice_for_a_duration_without_a_unit_mentions_days(path):
    header = ["client", "call", "start", "duration", "result"]
    assert "duration (days)" in refusal(with_openpyxl(path, [header, ["ann", "get x", NOON, 0.001, None]]))
    assert "start (days)" in refusal(with_openpyxl(path, [header, ["ann", "get x", 46470.5, "1 ms", None]]))


def test_days_in_a_dataframe_are_added_without_the_noise_of_their_last_digit():
    header = ["client", "call", "start (ms)", "duration_days", "result"]
    assert spans(pd.DataFrame([["ann", "get x", 0, 1.157407407407407e-08, None]], columns=header)) == [(0, 1)]


# Merged cells


def merged(path, cells, rows):
    return save_workbook(path, lambda sheet: sheet.merge_cells(cells), calls=[HEADER, *rows])


def test_merged_fail_counts_for_each_row(path):
    rows = [PUT, ["ann", "put x 2", 2, 3, "fail"], ["bob", "put x 3", 4, 5, "fail"], ["eve", "get x", 6, 7, 3]]
    assert [operation.input for operation in read_history(merged(path, "E3:E4", rows))] == [
        ("put", "x", 1),
        ("get", "x"),
    ]


def test_clients_that_to_excel_has_merged_count_for_each_row(path):
    frame = pd.DataFrame([PUT, ["ann", *GET[1:]]], columns=HEADER).set_index(["client", "call"])
    frame.to_excel(path, engine="xlsxwriter")
    assert [operation.client for operation in read_history(path)] == ["ann", "ann"]


def test_call_that_is_two_rows_high_is_read_once(path):
    def merge_each_column(sheet):
        for letter in "ABCDE":
            sheet.merge_cells(f"{letter}2:{letter}3")

    assert len(read_history(save_workbook(path, merge_each_column, calls=[HEADER, PUT, [], GET]))) == 2


def test_cells_that_are_merged_across_the_columns_of_the_table_are_refused(path):
    assert "sheet 'calls', cells D3:E3: they are merged across columns" in refusal(merged(path, "D3:E3", [PUT, GET]))
    save_workbook(path, lambda sheet: sheet.merge_cells("A2:B2"), calls=[[None, *HEADER], ["note", *PUT]])
    assert "cells A2:B2: they are merged across columns" in refusal(path)


def test_value_that_merged_cells_hide_is_refused(path):
    rewrite(with_openpyxl(path, [HEADER, PUT, GET]), SHEET, "</sheetData>", merges("E2:E3"))
    assert "cell E3: merged cells hide its value: unmerge E2:E3" in refusal(path)


def test_merged_cells_that_begin_in_an_empty_row_are_empty(path):
    assert read_history(merged(path, "E3:E4", [PUT, [], GET]))[1].output is None


def merges(cells):
    return f'</sheetData><mergeCells><mergeCell ref="{cells}"/></mergeCells>'


# Formulas


def with_formula(path, result):
    with xlsxwriter.Workbook(path) as workbook:
        sheet = workbook.add_worksheet("calls")
        for index, row in enumerate([[*HEADER, "latency"], [*PUT, "=D2-C2"], [*GET, "=D3-C3"]]):
            sheet.write_row(index, 0, row)
        sheet.write_formula("D3", "=C3+1", None, 3)
        sheet.write_formula("E3", "=F9", None, result)
    return path


def test_formula_has_its_stored_result_and_does_not_matter_in_an_unused_column(path):
    assert [(operation.ret, operation.output) for operation in read_history(with_formula(path, 1))] == [
        (1, "ok"),
        (3, 1),
    ]


def test_zero_is_a_result_only_if_the_workbook_has_been_computed(path):
    assert "cell E3: the formula has not been computed: recalculate" in refusal(with_formula(path, 0))
    rewrite(path, "xl/workbook.xml", ' fullCalcOnLoad="1"', "")
    assert read_history(path)[1].output == 0


def test_empty_text_is_a_result_of_a_formula_but_a_missing_value_is_not(path):
    rewrite(with_formula(path, 0), "xl/workbook.xml", ' fullCalcOnLoad="1"', "")
    rewrite(path, SHEET, "<v>0</v></c>(?=<c r=.F3)", "</c>")
    assert "cell E3: the formula has not been computed" in refusal(path)
    rewrite(path, SHEET, '<c r="E3"', '<c r="E3" t="str"')
    assert read_history(path)[1].output is None


# Results


def with_result(path, calls, result, number_format=None):
    def set_format(sheet):
        if number_format:
            sheet.cell(len(calls) + 2, 5).number_format = number_format

    writes = [["ann", call, 2 * index, 2 * index + 1, "ok"] for index, call in enumerate(calls)]
    return save_workbook(path, set_format, calls=[HEADER, *writes, ["bob", "get x", 10, 11, result]])


@pytest.mark.parametrize(
    ("calls", "result", "number_format", "cause"),
    [
        (["put x 007"], 7, None, "is 7, which the spreadsheet may have made of '007'"),
        (["put x 2027-05-01"], date(2027, 5, 1), None, "into a date or a time"),
        (["put x 12:30"], time(12, 30), None, "into a date or a time"),
        (["put x 50%"], 0.5, "0%", "into a percentage"),
        (["put x '1 1/2'"], 1.5, "# ?/?", "into a fraction"),
        (["put x 2027-05-01"], 46508, "@", "made of a text such as '2027-05-01'"),
        (["put x 1.5.2027"], 46508, "@", "made of a text such as '1.5.2027'"),
        (["put x 12:30", "put y 0.5"], 0.5, "@", "made of a text such as '12:30'"),
        (["put x 50%"], 0.5, None, "made of a text such as '50%'"),
        (["put x $5"], 5, '"$"0', "made of '$5'"),
        (["put x 'true'"], True, None, "made of 'true'"),
        (["put x 1234567890123456789"], 1234567890123450000, None, "made of 1234567890123456789"),
        (["put x 0.30000000000000004"], 0.30000000000000004, None, "made of 0.30000000000000004"),
        (["append x '0'", "append x '7'"], 7, None, "an appended text"),
        (["append x '123456789'", "append x '123456789'"], 123456789123456789, None, "an appended text"),
    ],
)
def test_result_that_the_spreadsheet_has_converted_is_refused(calls, result, number_format, cause, path):
    message = refusal(with_result(path, calls, result, number_format))
    assert f"sheet 'calls', cell E{len(calls) + 2}: " in message
    assert cause in message and "format the column as text" in message


@pytest.mark.parametrize(
    ("calls", "result", "number_format"),
    [
        (["put x 007"], "007", "@"),
        (["put y 007", "put x 7"], 7, None),
        (["put x '7'"], 7, None),
        (["put x 5"], 5, '0 "%"'),
        (["put x 'true'", "put x 1"], 1, None),
        (["put x 12:30", "put x 5"], 5, None),
        (["put y 12:30", "append x '5'"], 5, None),
        (["put x 12:30", "put x True"], True, None),
        (["put x 0.1"], 0.1, None),
        (["put x 1800000000123456"], 1800000000123456, None),
        (["append x '1'", "append x '7'"], 17, None),
    ],
)
def test_result_that_has_kept_its_value_is_accepted(calls, result, number_format, path):
    assert checked(with_result(path, calls, result, number_format)).linearizable is True


def test_register_has_no_keys_that_would_separate_a_result_from_its_call(path):
    rows = [HEADER, ["ann", "write 007", 0, 1, "ok"], ["bob", "read", 2, 3, 7]]
    assert "cell E3: the result is 7, which the spreadsheet may have made of '007'" in refusal(
        with_openpyxl(path, rows)
    )


def test_own_model_may_return_a_number_for_a_date(path):
    assert read_history(with_openpyxl(path, [HEADER, ["ann", "book 2027-05-01", 0, 1, 19]]))[0].output == 19


# Other cells and sheets


@pytest.mark.parametrize(
    "rows", [[GET], [["client", "call", "begin", "end", "result"], GET], [["get(x)", "bob", "10:00:01"]]]
)
def test_calls_in_another_sheet_are_refused(rows, path):
    message = refusal(save_workbook(path, calls=[HEADER, PUT], more=rows))
    assert "sheet 'more', cell " in message and "seems to be a call outside the table in sheet 'calls'" in message


@pytest.mark.parametrize("call", ["put x 'a b'", "put x [1,2]", "put(x, 'a, b')", "PUT x 1,5", " read() "])
def test_call_outside_the_table_is_recognised_in_each_notation(call, path):
    row = ["bob", call, 2, 3, "ok"]
    assert "sheet 'before', cell B1: " in refusal(save_workbook(path, before=[row], calls=[HEADER, PUT]))
    assert "cell B1 has a call above the header" in refusal(save_workbook(path, calls=[row, HEADER, PUT]))


def test_calls_of_an_own_model_in_another_sheet_are_refused(path):
    save_workbook(path, calls=[HEADER, ["ann", "lock a", 0, 1, True]], more=[[7, "lock b", 2, 3, True]])
    assert "sheet 'more', cell B1: 'lock b' seems to be a call" in refusal(path)


COUNTS = [["client", "call", "count"], ["ann", "put x 1", 1], ["bob", "get x", 1]]


@pytest.mark.parametrize(
    "rows",
    [
        [["Write latency", 12.5, "ms"]],
        [["Read rate", 800, "ops/s", 99, "%"]],
        COUNTS,
        [["Calls per client"], [], *COUNTS],
        [["node", "fault", "from", "until"], ["ann", "partition", 1.2, 1.8]],
    ],
)
def test_sheet_with_statistics_or_faults_is_accepted(rows, path):
    assert len(read_history(save_workbook(path, calls=[HEADER, PUT], summary=rows))) == 1


@pytest.mark.parametrize(
    "rows",
    [
        [["put x 2", 1, 2, "ok"]],
        [["get x", "ms", 2]],
        [*COUNTS, GET],
        [*COUNTS, [], ["bob", "get x", 2]],
        [["client", "call", "start", "count"], ["bob", "get x", 2, 1]],
        [["count", "get x", 2]],
    ],
    ids=["no client", "client like a unit", "wider row", "after a gap", "header with a time", "client like a header"],
)
def test_call_that_resembles_or_follows_a_summary_is_refused(rows, path):
    assert "seems to be a call" in refusal(save_workbook(path, calls=[HEADER, PUT], summary=rows))


@pytest.mark.parametrize("value, result", [("ann", "ann\r"), ("ann", "ann\r\n"), ("_x0041_", "_x0041_")])
def test_result_with_an_escaped_character_has_the_verdict_of_the_dataframe(value, result, path):
    rows = [HEADER, ["p", f"put x {value}", 0, 1, "ok"], ["q", "get x", 2, 3, result]]
    from_workbook, expected = (
        read_history(with_xlsxwriter(path, rows)),
        read_history(pd.DataFrame(rows[1:], columns=HEADER)),
    )
    assert from_workbook[1].output == expected[1].output == value


def test_strict_workbook_is_refused_with_the_name_of_its_format(path):
    with_openpyxl(path, [HEADER, PUT])
    for part in (SHEET, "xl/workbook.xml"):
        rewrite(path, part, "schemas.openxmlformats.org/spreadsheetml/2006", "purl.oclc.org/ooxml/spreadsheetml")
    assert "is a Strict Open XML spreadsheet: save it as" in refusal(path)


def test_notes_summaries_and_cells_beside_the_table_do_not_matter(path, capsys):
    notes = [["Run", 7, "of March"], ["get x", "reads a key", "and returns it"], ["read", 120, 0.5], ["bob", "get x"]]
    notes += [["Mean", "latency(in ms)", 0.5], [" ", " ", 3]]
    rows = [
        ["Calls", None, 2027],
        [None, *HEADER, "remark"],
        ["#N/A", *PUT, "=1/0", "stray"],
        [None] * 6 + ["a row without a call"],
        [None, *HEADER, "remark"],
        [None, *GET, "#DIV/0!"],
    ]
    assert main([str(save_workbook(path, notes=notes, calls=rows))]) == 0
    output = capsys.readouterr().out
    assert "2 operations" in output and "These columns were not used: 'remark'." in output


@pytest.mark.parametrize(
    ("rows", "message"),
    [
        ([HEADER, ["ann", "put x 1", 0, 1, "two\nlines"], ["bob", "get x", "soon", 3, 1]], "cell C3: start is 'soon'"),
        ([HEADER, ["ann", "put x 1", 0, 1, "maybe"]], "cell E2: the result 'maybe' of put is not understood"),
        ([HEADER, ["ann", 'put x "1', 0, 1, "ok"]], "cell B2: a quote is never closed"),
        ([HEADER, ["ann", None, 0, 1, "ok"]], "cell B2: call is empty"),
        ([HEADER, ["ann", "put x 1", 2, 1, "ok"]], "cell C2: "),
        ([[*HEADER, "status"], [*PUT, "error"]], "cell F2: status is 'error'"),
        ([[*HEADER, "Start"], [*PUT, 1]], "row 1: 2 columns are called start"),
        ([PUT, HEADER, GET], "cell B1 has a call above the header"),
    ],
)
def test_error_names_the_sheet_and_the_cell(rows, message, path):
    assert f"calls.xlsx, sheet 'calls', {message}" in refusal(save_workbook(path, notes=[["Read me"]], calls=rows))


def test_wrong_header_is_not_blamed_on_the_sheet_of_notes(path):
    message = refusal(save_workbook(path, notes=[["Read me"]], calls=[["client", "operation", *HEADER[2:]], PUT]))
    assert "The header in sheet 'calls', row 1 lacks the column 'call'" in message and "Read me" not in message


# Cost


def peak_memory(path):
    tracemalloc.start()
    try:
        assert len(read_history(path)) == 2
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize(
    ("pattern", "replacement"),
    [
        ('<dimension ref=".*?"', '<dimension ref="A1:AMJ1048576"'),
        ('<dimension ref=".*?"', '<dimension ref="A1"'),
        ("</sheetData>", '<row r="50000"><c r="XFD50000" t="inlineStr"><is><t> </t></is></c></row></sheetData>'),
        ("</sheetData>", merges("F1:XFD1048576")),
    ],
    ids=["declared large", "declared small", "stray cell", "merged"],
)
def test_size_of_a_sheet_without_content_takes_no_memory(pattern, replacement, path):
    usual = peak_memory(with_openpyxl(path, [HEADER, PUT, GET]))
    assert peak_memory(rewrite(path, SHEET, pattern, replacement)) < usual + 1e6


def test_empty_cells_before_a_distant_column_are_not_converted_to_text(path):
    def add_distant_column(sheet):
        for row in range(1, 4):
            sheet.cell(row, 16_384, "note")

    def function_calls(edit):
        save_workbook(path, edit, calls=[HEADER, PUT, GET], notes=[["Read me"]] * 3)
        with cProfile.Profile() as profile:
            read_history(path)
        return pstats.Stats(profile).total_calls

    assert function_calls(None) + 10_000 > function_calls(add_distant_column)


def test_row_beyond_the_last_one_of_a_spreadsheet_is_refused(path):
    rewrite(with_openpyxl(path, [HEADER, PUT]), SHEET, '<row r="2"', '<row r="9000000000"')
    assert "sheet 'calls' has more than 1,048,576 rows" in refusal(path)


def test_max_memory_applies_while_the_texts_of_a_workbook_are_loaded(path, monkeypatch):
    """These texts belong to no cell, so only the loading itself can reach the limit."""
    texts = "".join(f"<si><t>{random.Random(number).random()}</t></si>" for number in range(20_000))
    rewrite(with_xlsxwriter(path, [HEADER, PUT]), "xl/sharedStrings.xml", "</sst>", f"{texts}</sst>")
    monkeypatch.setattr("groupkit.check.monitor.POLL_EVERY", 0)
    monkeypatch.setattr("groupkit.check.monitor._memory", lambda: tracemalloc.get_traced_memory()[0] + 1)
    tracemalloc.start()
    try:
        with pytest.raises(MemoryError, match="needs more than 1 MB"):
            read_history(path, max_memory=1e6)
    finally:
        tracemalloc.stop()
