"""Rejects a table whose calls or results contain an ambiguous number such as 1,200, which may mean 1200 or 1.2.

The ambiguity does not always matter. A register or a key-value store only compares values, so either interpretation
works if the number is always spelled the same way. A counter or a user's model may calculate with the number, so it
needs the right value.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import Final, NamedTuple

from groupkit.check.formats.cells import GROUPED_NUMBER, Call, value_of
from groupkit.check.formats.reading import model_for

THREE_DIGITS: Final = re.compile(r"\d[.,'\s]\d{3}")
NUMBER: Final = re.compile(r"-?[0-9]{1,99}+(?:(?P<mark>[.,])[0-9]++)?")
IP_ADDRESS: Final = re.compile(r"\d+(\.\d+){3}")


class TableRow(NamedTuple):
    """One row of a table: its location for error messages, its parsed call, and the text of its call and result."""

    where: str
    call: Call
    call_text: str
    result: str
    split: Callable[[str], list[str]]  # divides ``call_text`` into the name and the arguments

    def arguments(self) -> list[str]:
        """Returns the words after the name of the call, or [] if the call is written as a Python literal."""
        return [] if self.call_text[0] in "([" else self.split(self.call_text)[1:]


def check_thousands(rows: Callable[[], Iterable[TableRow]], decimal_marks: set[str]) -> None:
    """Raises ``ValueError`` for the first number whose ambiguity matters.

    ``decimal_marks`` holds the marks ("." or ",") that are known not to be thousands separators. ``rows`` is a function
    that is called once per pass, which avoids copying a large table.
    """
    if not any(THREE_DIGITS.search(row.call_text) or THREE_DIGITS.search(row.result) for row in rows()):
        return
    decimal_marks = set(decimal_marks)
    in_calls: set[object] = set()  # the words and numbers of all calls
    texts: set[str] = set()  # the strings in all calls
    in_results: set[object] = set()  # the unambiguous numbers in all results
    doubtful = []
    has_appends = False  # with appends, a result may be any string
    for row in rows():
        arguments = row.arguments()
        in_calls.update(arguments, [part for part in row.call if isinstance(part, int | float)])
        texts.update([part for part in row.call if isinstance(part, str)])
        has_appends = has_appends or row.call[0] == "append"
        for word in (*arguments, row.result):
            if grouped := GROUPED_NUMBER.fullmatch(word):
                doubtful.append((row, word, grouped["mark"]))
            elif number := NUMBER.fullmatch(word):
                decimal_marks.add(number["mark"])
                if word is row.result:
                    in_results.add(value_of(word))
    marks_in_calls = {mark for row, word, mark in doubtful if word in row.arguments()}
    for row, word, mark in doubtful:
        if mark in decimal_marks or IP_ADDRESS.fullmatch(word):
            continue
        model, as_read, as_thousands = model_for(row.call), value_of(word), value_of(word.replace(mark, ""))
        is_computed = model == "counter" or (model is None and type(as_read) is float)
        is_text = word not in row.arguments() and (has_appends or word in texts)
        has_other_spelling = as_thousands in in_calls or as_thousands in in_results
        # A result that no call has written may be the initial value, so its meaning matters. But if the calls contain
        # numbers with the same mark, the result is assumed to follow the same convention.
        is_unexplained = (
            mark in ".," and mark not in marks_in_calls and word not in in_calls and as_read not in in_calls
        )
        if is_text:
            continue
        if has_other_spelling or is_computed or is_unexplained:
            other = f" ({as_thousands} and {word} may or may not be the same number)" if has_other_spelling else ""
            raise ValueError(
                f"{row.where}: in {word!r}, {mark!r} could be a thousands separator{other}: write numbers like 1200 or "
                "1.2, and put strings in quotes"
            )
