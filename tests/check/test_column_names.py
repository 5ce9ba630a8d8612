"""Tests the spellings of a table's time columns, and the errors for a header that cannot be read.

The times are generated, and written under each header. Other columns hold different times, which must not be read.
"""

from itertools import combinations
from random import Random

import pandas as pd
import pytest

from groupkit.check import read_history
from groupkit.check.__main__ import main
from tests.seeds import seeds

OTHER_SPELLINGS = [
    ("start_ms", "end_ms"),
    ("start_time", "end_time"),
    ("Start Time", "End Time"),
    ("startTime", "endTime"),
    ("start_time_ns", "end_time_ns"),
    ("start time (ticks)", "end time (ticks)"),
    ("start in seconds", "end in seconds"),
    ("start (ms)", "end_ms"),
    ("start", "end_time"),
    ("start_time_ms", "duration_ms"),
]
# Each item has the time columns that are read, and further columns that are ignored beside them.
PRECEDENCE = [
    (("start", "end"), ["start_ms", "end_ms", "start_time", "end_time", "duration"]),
    (("start (s)", "end (s)"), ["start_ms", "end_ms", "start_time", "end_time"]),
    (("start_ms", "duration_ms"), ["start_time", "end_time"]),
    (("start_ms", "end_ms"), ["duration_ms", "start_time_zone", "restart_time"]),
]


def draw_spans(random):
    return [(start, start + random.randint(1, 50)) for start in random.sample(range(900), 5)]


def table(random, spans, time_names, ignored=()):
    """Returns a DataFrame with these spans, and with its columns in a random order."""
    start_name, end_name = time_names
    columns = {
        "client": "ann",
        "call": "put x 1",
        "result": "ok",
        start_name: [start for start, _ in spans],
        end_name: [end - start if "duration" in end_name else end for start, end in spans],
        **{name: random.sample(range(1000, 2000), len(spans)) for name in ignored},
    }
    return pd.DataFrame(columns)[random.sample(list(columns), len(columns))]


def spans_of(source):
    return [(operation.call, operation.ret) for operation in read_history(source)]


def refusal(source):
    """Returns the message and the notes of the error."""
    with pytest.raises(ValueError) as raised:
        read_history(source)
    return str(raised.value), getattr(raised.value, "__notes__", [])


@pytest.fixture
def save(tmp_path):
    def save(text):
        (tmp_path / "calls.csv").write_text(text, encoding="utf-8")
        return tmp_path / "calls.csv"

    return save


@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("time_names", OTHER_SPELLINGS)
def test_time_columns_are_read_in_other_spellings(time_names, seed, save):
    random = Random(f"{time_names} {seed}")
    spans = draw_spans(random)
    frame = table(random, spans, time_names)
    text = frame.to_csv(index=False, sep=random.choice(",;\t|"))
    assert spans_of(save(f"[A title]\n{text}{text}")) == spans * 2
    assert spans_of(frame) == spans_of(frame.set_index(time_names[0])) == spans


@pytest.mark.further(main=4)
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize(("time_names", "others"), PRECEDENCE)
def test_other_spellings_are_ignored_beside_the_usual_ones(time_names, others, seed, save):
    random = Random(f"{time_names} {seed}")
    for ignored in [*combinations(others, 1), *combinations(others, 2), others]:
        spans = draw_spans(random)
        frame = table(random, spans, time_names, ignored)
        assert spans_of(save(frame.to_csv(index=False))) == spans_of(frame) == spans, ignored


def test_index_with_another_spelling_is_ignored_if_the_columns_are_complete():
    frame = table(Random(1), [(3, 5)], ("start (ms)", "duration (ms)"), ["end_ms"])
    assert spans_of(frame.set_index("end_ms")) == [(3, 5)]


@pytest.mark.parametrize(
    "text", ["client,call,start,end,result\nann,put x 1,0,1,ok", "0 :invoke :write 3\n0 :ok :write 3"]
)
def test_line_with_other_spellings_is_only_a_title_above_a_table_or_a_jepsen_log(text, save):
    assert read_history(save(f"client,call,start_ms,end_ms,result\n{text}\n")) == read_history(save(f"{text}\n"))


def test_command_lists_an_unused_column_as_it_was_written(save, capsys):
    assert main([str(save("client,call,start_ms,end_ms,duration_ms,result\nann,put x 1,1,9,5,ok\n"))]) == 0
    assert "These columns were not used: 'duration_ms'." in capsys.readouterr().out


@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("time_names", [("start", "end"), ("start_ms", "end_ms"), ("start_time", "duration")])
def test_header_is_told_which_columns_it_lacks(time_names, seed, save):
    random = Random(f"{time_names} {seed}")
    written = dict(zip(["client", "call", "start", "end", "result"], ["client", "call", *time_names, "result"]))
    for lacking in [*combinations(written, 1), *combinations(written, 2), *combinations(written, 3)]:
        names = [f"my_{name}" if column in lacking else name for column, name in written.items()]
        delimiter = random.choice(",;\t|")
        message, notes = refusal(save(f"A title, by a client\n{delimiter.join(names)}\n1,2,3,4,5\n"))
        assert "the file must be a Jepsen history" in message
        assert notes[-1].startswith("The header in line 2 lacks the column")
        assert [column for column in written if f"'{column}'" in notes[-1]] == list(lacking)

        message, notes = refusal(pd.DataFrame(columns=names))
        assert any(f"0 columns are called {column}" in message or f"'{column}'" in str(notes) for column in lacking)


@pytest.mark.parametrize(
    ("names", "note"),
    [
        ("client,call,end,duration,result", "lacks the column 'start'. Subtract each duration from its end"),
        ("client,call,end_time,duration (ms),result", "Subtract each duration from its end"),
        ("client,call,end_ms,duration_ms", "lacks the columns 'start' and 'result'. Subtract"),
        ("client,call,end,result", "lacks the column 'start'. Add it, or rename a column."),
        ("client,start_ms,end_ms,duration", "lacks the columns 'call' and 'result'. Add them, or rename other"),
        ("client,call,start_ms,end_ms,start_time,end_time,result", "'start_ms' and 'start_time'. Keep only one"),
        ("client,call,start_ms,end_ms,end_time,result", "several columns for end: 'end_ms' and 'end_time'"),
        ("client,call,start_ms,end_s,result", "start and end must have the same unit"),
        ("client,call,start_time,end_ms,result", "start and end must have the same unit"),
    ],
)
def test_header_that_cannot_be_read_gets_its_remedy(names, note, save, capsys):
    assert main([str(save(f"{names}\n"))]) == 2
    assert note in capsys.readouterr().err
    if ". Add " not in note:  # For a DataFrame, the message itself names a missing column.
        assert note in refusal(pd.DataFrame(columns=names.split(",")))[1][-1]


@pytest.mark.parametrize("text", ["Dear client,\nplease call\n", "client,op,time\nann,read,5\n"])
def test_text_that_does_not_resemble_a_header_gets_no_note(text, save):
    assert refusal(save(text))[1] == []


@pytest.mark.parametrize(
    ("names", "count"),
    [
        ("client,call,start (s),end (ms),result", 1),
        ("client,call,start (s),end,end,result", 1),
        ("client,call,start,end,result,result", 0),
    ],
)
def test_error_has_no_empty_or_repeated_note(names, count, save):
    for source in (save(f"{names}\n"), pd.DataFrame(columns=names.split(","))):
        _, notes = refusal(source)
        assert ["must have the same unit" in note for note in notes] == [True] * count


def test_index_with_the_usual_names_takes_precedence_over_columns_with_units():
    frame = table(Random(1), [(3, 5)], ("start (ms)", "end (ms)"), ["start", "end"])
    assert spans_of(frame.set_index(["start", "end"])) == spans_of(frame) != [(3, 5)]
