"""Finds and interprets the header of a table. Its time columns are ``start`` and either ``end`` or ``duration``."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from groupkit.check.formats.durations import DURATION_COLUMN, Units

COLUMNS: Final = ("client", "call", "start", "end", "result")
DURATION_COLUMNS: Final = ("client", "call", "start", "duration", "result")
WITH_UNIT: Final = re.compile(r"\b(?P<name>start|end) ?[(\[](?P<unit>[^()\[\]\n]{1,30})[)\]]")  # start (ms)
HEADER_WITHIN: Final = 100_000  # characters


class Header(NamedTuple):
    """The names of a table's columns, in lower case. The names of the time columns do not include their units."""

    names: list[str]
    units: Units | None = None  # None unless the table has durations instead of ends

    @property
    def required(self) -> tuple[str, ...]:
        """The columns that are read."""
        return COLUMNS if self.units is None else DURATION_COLUMNS


def find_header(text: str) -> tuple[int, str] | None:
    """Returns the number of lines before the header, and the delimiter. Returns None if the text has no header."""
    lines = text[:HEADER_WITHIN].split("\n")
    # A header with the exact names wins, even if it comes later, and a header with ends wins over one with durations.
    for is_header in (_has_exact_names, _has_names_with_units, _with_durations):
        for place, line in enumerate(lines):
            for delimiter in ",;\t|":
                if is_header([name.strip().strip('"').strip().lower() for name in line.split(delimiter)]):
                    return place, delimiter
    return None


def _has_exact_names(names: list[str]) -> bool:
    return set(names).issuperset(COLUMNS)


def _has_names_with_units(names: list[str]) -> bool:
    return _has_exact_names(_without_units(names))


def _without_units(names: list[str]) -> list[str]:
    """Renames columns such as "start (ms)" and "end (ms)", if they have one unit and no column has the exact name."""
    matches = [match for name in names if (match := WITH_UNIT.fullmatch(name))]
    if "start" in names or "end" in names or len({match["unit"].strip() for match in matches}) != 1:
        return names
    renamed = {match.string: match["name"] for match in matches}
    return [renamed.get(name, name) for name in names]


def _with_durations(names: list[str]) -> Header | None:
    """Returns the header if it has exactly one each of the ``DURATION_COLUMNS`` and no ends, or else None."""
    matches = [match for name in names if (match := DURATION_COLUMN.fullmatch(name))]
    renamed = {match.string: match["name"] for match in matches}
    plain_names = [renamed.get(name, name) for name in names]
    if "end" in plain_names or any(plain_names.count(name) != 1 for name in DURATION_COLUMNS):
        return None
    units = {match["name"]: match["bracketed"] or match["unit"] or "" for match in matches}
    return Header(plain_names, Units(**units))


def read_header(cells: Iterable[Any]) -> Header:
    """Interprets the cells of a header. A table with ends may also have a column of durations, which is not read."""
    written_names = [str(cell).strip().lower() for cell in cells]
    while written_names and not written_names[-1]:
        written_names.pop()
    names = _without_units(written_names)
    if not _has_exact_names(names) and (header := _with_durations(written_names)):
        return header
    for name in COLUMNS:
        if names.count(name) != 1:
            raise header_error(
                f"{names.count(name)} columns are called {name}: the table must have exactly one each of "
                f"{', '.join(COLUMNS)}",
                header=",".join(names),
            )
    return Header(names)


def header_error(message: str, header: str) -> ValueError:
    """Returns the error for a missing column, with a note if the text ``header`` has a unit or a duration."""
    error = ValueError(message)
    text = header[:HEADER_WITHIN].lower()
    units = {match["name"]: match["unit"].strip() for match in WITH_UNIT.finditer(text)}
    if units.get("start") != units.get("end"):
        error.add_note("The columns start and end must have the same unit, as in start (ms) and end (ms).")
    if "duration" in text:
        error.add_note("Instead of end, the table may have one column of durations, as in start (s) and duration (ms).")
    return error
