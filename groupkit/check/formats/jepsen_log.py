"""Parses Jepsen's log files and ``history.txt``.

Events are lines such as ``INFO jepsen.util - 0 :invoke :write 3``. They can be mixed with other log output.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from groupkit.check.formats import edn
from groupkit.check.formats.text import lines_of
from groupkit.history.short_text import brief_repr

TYPE_AND_FUNCTION: Final = r":(invoke|ok|fail|info)[ \t]++:(\S++)"  # such as ``:invoke :write``
# Matches ``0 :invoke :write``. Its groups are the process, the type and the function.
EVENT: Final = re.compile(
    r"(?<!\S)"  # at the start of a word
    r"(?!:type\s)"  # in a logged map such as ``{:process 0 :type :ok :f :read}``, ``:type`` is not a process
    r'("[^"\n]*+"|[^\s"()\[\]{}]++)'  # the process: a quoted string, or a word without quotes and brackets
    rf"[ \t]++{TYPE_AND_FUNCTION}",
    re.IGNORECASE,
)
# Matches a line that looks like an event. If EVENT does not match it too, the line is an error rather than skipped.
DAMAGED_EVENT: Final = re.compile(
    r"(?:^|jepsen\.util(?: -|:) )"  # at the start of the line, or after the name of the logger:
    r"\d++\s++(?::|\S++\s++:)"  # a number, and a keyword as one of the next two words: ``0 :okay``, ``0 ok :read``
    r"|\t:(?:invoke|ok|fail|info)"  # or, anywhere in the line, a type after a tab
)
DATE: Final = re.compile(r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?")
ANSI_COLOUR: Final = re.compile(r"\x1b\[[\d;]*+m")


def has_events(text: str) -> bool:
    """Whether any line of the text is an event."""
    return bool(re.search(TYPE_AND_FUNCTION, text, re.IGNORECASE) and EVENT.search(text))  # the first is much faster


def items(text: str) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yields (line number, event) for each event. An event is a dict, as in the other Jepsen formats."""
    for number, line in enumerate(lines_of(ANSI_COLOUR.sub("", text)), 1):
        match = EVENT.search(line)
        if match is None:
            if DAMAGED_EVENT.search(line):
                raise ValueError(f"line {number} is {brief_repr(line)}: an event must look like 0 :ok :read 3")
            continue
        process, kind, name = match.groups()
        process_value, _ = edn.first_value(process, number)
        event = {"process": process_value, "type": kind, "f": name}
        rest = line[match.end() :].strip()
        if rest and kind.lower() in ("invoke", "ok"):  # other events may end with an arbitrary error message
            event["value"], rest = edn.first_value(rest, number)
            if re.search(TYPE_AND_FUNCTION, rest):
                raise ValueError(f"line {number} has two events: put each event on its own line")
        if date := DATE.search(line, 0, match.start()):
            event["time"] = date[0]
        yield number, event
