"""Tests unusual but plausible history files, as tables. The expected lines and verdicts are worked out by hand."""

import json

import pytest

from groupkit.check import RegisterModel, linearizable, read_history

HEADER = "client,call,start,end,result\n"
SEMICOLONS = HEADER.replace(",", ";")


@pytest.fixture
def read(tmp_path):
    def read(text):
        (tmp_path / "history").write_text(text, encoding="utf-8")
        return read_history(tmp_path / "history")

    return read


def events(*rows):
    """Returns one line of JSON for each (time, process, type, f, value)."""
    return "\n".join(json.dumps(dict(zip(("time", "process", "type", "f", "value"), row))) for row in rows)


@pytest.mark.parametrize(
    "text, message",
    [
        (events((1, 0, "invoke", "read", None)) + '\n\n\n{"type": "ok"}', "line 4"),
        ("[\n" + events((1, 0, "invoke", "read", None)) + "\n\n", r"line 4: \[ is never closed"),
        ("a title\n\n" + HEADER + "a,read,0,1\n", "line 4 has 4 columns"),
        ("a title\n" + HEADER.replace("\n", ',"note\n') + "a,read,0,1,\n", "line 2: a quote is never closed"),
        ("a,write 1,0,1,ok\n" + HEADER + "a,read,2,3,\n", "line 1 is a call above the header"),
        (SEMICOLONS + "a;write 1;1.100;1.200;ok\nb;read;5;6;1\n", "'.' could be a thousands separator"),
    ],
    ids=[
        "line of a JSON event",
        "line of an unclosed list",
        "line of a row below a title",
        "line of a header below a title",
        "call above the header",
        "order depends on the separator",
    ],
)
def test_read_history_says_where_and_why_it_rejects_a_file(read, text, message):
    with pytest.raises(ValueError, match=message):
        read(text)


@pytest.mark.parametrize(
    "text, inputs",
    [
        (HEADER + "a,write 1,0,1,ok\n" + HEADER + "b,read,2,3,1\n", [("write", 1), ("read",)]),
        (HEADER + "a,write 1,0,1,ok\n" + HEADER.upper() + ",,,,\n", [("write", 1)]),
        (SEMICOLONS + "a;write 1;1.100;5;ok\n", [("write", 1)]),
        (SEMICOLONS + "a;write 1;1.100;1.200;ok\nb;read;2000;2001;1\n", [("write", 1), ("read",)]),
        (SEMICOLONS + "a;('inc', 1.500 );0;1;ok\n", [("inc", 1.5)]),
    ],
    ids=["concatenated", "header in capitals", "thousands would end a call early", "time above 1000", "Python literal"],
)
def test_read_history_accepts_a_file_that_has_only_one_reading(read, text, inputs):
    assert [operation.input for operation in read(text)] == inputs


def test_typographic_quotes_are_compared_with_the_values_in_a_python_literal(read):
    history = read(HEADER + "a,\"('write', 'x')\",0,1,ok\na,read,2,3,“x”\n")
    with pytest.raises(ValueError, match="could be the same value"):
        linearizable(history, RegisterModel())


@pytest.mark.parametrize("raw_results", [False, True])
def test_row_without_an_end_is_pending_but_one_that_ends_at_zero_has_returned(tmp_path, raw_results):
    (tmp_path / "calls.csv").write_text(HEADER + "a,read,0,0,5\nb,write 1,1,,\n", encoding="utf-8")
    returned, pending = read_history(tmp_path / "calls.csv", raw_results=raw_results)
    assert (returned.ret, returned.output, pending.ret) == (0, 5, None)


def test_event_at_time_zero_keeps_its_time(read):
    (write,) = read(events((0.0, 0, "invoke", "write", 1), (2.5, 0, "ok", "write", 1)))
    assert (write.call, write.ret) == (0.0, 2.5)


@pytest.mark.parametrize("reader, is_linearizable", [("p", False), ("q", True)])
def test_events_at_the_same_time_in_joined_logs_are_ordered_only_within_a_process(read, reader, is_linearizable):
    # At time 2, the write returns and a read is called. It can miss the write only if another process has called it.
    text = events(
        (1, "p", "invoke", "write", 1),
        (2, "p", "ok", "write", 1),
        (2, reader, "invoke", "read", None),
        (3, reader, "ok", "read", None),
        (2, "r", "invoke", "read", None),
        (4, "r", "ok", "read", 1),
    )
    assert linearizable(read(text), RegisterModel()).linearizable is is_linearizable
