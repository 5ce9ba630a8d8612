"""Parses a single log (a ``Row``) from a string or a list, and formats logs as an argument for ``Situation``.

A *cell* is one position in a log as the user wrote it. It normally holds the term of an entry.
"""

from __future__ import annotations

import math
import re
import unicodedata
from collections.abc import Iterable, Mapping, Set
from itertools import islice
from typing import Any, Final, NamedTuple

from groupkit.cluster.peer import peer_names
from groupkit.internal.arguments import is_whole
from groupkit.plain import short_repr
from groupkit.situation.terms import GAP, MAX_TERM_OR_LENGTH, Log, log_text

EXAMPLE: Final = 'such as ["1 1 3", "1 1", "1 2"], or a string with lines like "S1: 1 1 3"'
LONGEST_ROW: Final = 10 * MAX_TERM_OR_LENGTH  # characters
BLANK: Final = "␣"  # a marker for an empty table cell
EMPTY: Final = re.compile(rf"[-–—_.∅{BLANK}]?|empty( log)?|none", re.IGNORECASE)  # a cell without an entry


class Row(NamedTuple):
    """One log before validation. In ``cells``, None is a gap, and values that are not numbers are kept unchanged."""

    name: str | None
    cells: tuple[Any, ...] | None  # None if the user wrote "?", which stands for any log
    text: str = ""  # the text of the log, if it was passed as a string
    line: str = ""  # the name and the log as they were typed, if they come from a string


class Table(NamedTuple):
    """One interpretation (*reading*) of the argument ``logs``."""

    rows: list[Row]
    first: int = 1  # the index of the first entry of each log
    heading: str = ""  # the line with the indexes
    is_stacked: bool = False  # whether the rows are separate lines of a string, so that they may form columns

    def logs(self) -> dict[str, Log | None]:
        """Returns the log of each peer. Raises ``ValueError`` if a cell is not a valid term or gap."""
        names = [row.name or default for row, default in zip(self.rows, peer_names(len(self.rows)))]
        indexes = len(re.findall(r"\d+", self.heading))
        return {name: _log(name, row.cells, indexes) for name, row in zip(names, self.rows)}


def plain(text: str, max_chars: int = LONGEST_ROW) -> str:
    """Normalises pasted text, and raises ``ValueError`` if it is longer than ``max_chars``.

    Invisible characters and Markdown bold markers are removed. Unicode variants of spaces, digits and vertical bars are
    replaced with their ASCII forms.
    """
    if len(text) > max_chars:
        raise ValueError(
            f"the text that begins with {short_repr(text[:30])} has {len(text):,} characters, but the limit is "
            f"{max_chars:,}: pass only the logs, with at most {MAX_TERM_OR_LENGTH} entries in each"
        )
    text = unicodedata.normalize("NFKC", text).replace("│", "|").replace("**", "")
    return "".join(letter for letter in text if unicodedata.category(letter) != "Cf")


def row_of(name: str | None, given: Any, called: str, line: str = "") -> Row:
    """Parses one log, given as a string or a list. ``called`` is the name to use for the peer in error messages."""
    if isinstance(given, str):
        text = re.sub("[\"']", "", plain(given)).strip()
        text = re.sub(r"(?<=\d)\.0\b", "", text)  # pandas writes 1 as 1.0 in a column that has empty cells
        return Row(name, None if text.strip("\t|,; ") == "?" else _cells(called, text), text, line)
    if not isinstance(given, Iterable) or isinstance(given, Set | Mapping | bytes):
        raise TypeError(
            f'the log of {called} is {short_repr(given)}: pass a string or a list for each peer, {EXAMPLE}. Use "" for '
            'an empty log, and "?" for an unknown log'
        )
    cells = list(map(_cell, islice(given, LONGEST_ROW)))
    while cells and cells[-1] is None:  # a row of a DataFrame is padded with empty cells
        cells.pop()
    return Row(name, tuple(cells))


def _cell(entry: Any) -> Any:
    term = entry[0] if isinstance(entry, tuple) and len(entry) == 2 else entry  # (term, command)
    if isinstance(term, float) and math.isnan(term):  # an empty cell of a DataFrame
        return None
    if isinstance(term, float):
        return int(term) if term.is_integer() else term
    return int(term) if is_whole(term) else term


def _cells(name: str, text: str) -> tuple[Any, ...]:
    """Splits the text of one log into cells: "1 1 3", "[1, 1, 3]", "[1][1][3]" and "| 1 | 1 | 3 |" are the same."""
    text = re.sub(r"\] *\[", ",", text)  # "[1][3]" becomes "[1,3]"
    text = re.sub(r"^[\[(]|[\])][,;]?$", "", text).strip("| ")  # removes the outer brackets and bars
    if EMPTY.fullmatch(text):
        return ()
    if re.search(r"\d +\d|[,;|]", text):  # it has other separators, so two tabs do not enclose an empty cell
        text = text.replace("\t", " ")
    if re.search(r"\d +\d", text) and re.search(r"\d *\| *\d", text):  # "1 1 3 | 2"
        raise ValueError(
            f"the log of {name} has an extra column besides the one with its terms: {short_repr(text)}. Keep only the "
            "log"
        )
    cells = [word for cell in re.split(r"[,;|\t]", text) for word in cell.split() or [BLANK]]
    while cells and EMPTY.fullmatch(cells[-1]):
        cells.pop()
    return tuple(map(_parse_cell, cells))


def _parse_cell(cell: str) -> int | str | None:
    """Returns a term, None for a gap, or else the text itself, which ``_log`` reports."""
    if re.fullmatch(r"[0-9]{1,200}", cell):
        return int(cell)
    if cell != BLANK and EMPTY.fullmatch(cell):
        return None
    return cell


def _log(name: str, cells: tuple[Any, ...] | None, indexes: int) -> Log | None:
    """Validates the cells, and returns their terms, with ``GAP`` (0) for a gap.

    ``indexes`` is the number of indexes in the heading.
    """
    if cells is None:
        return None
    if len(cells) > MAX_TERM_OR_LENGTH:
        raise ValueError(
            f"the log of {name} has more than {MAX_TERM_OR_LENGTH} entries: omit a prefix that all logs share, and "
            "pass first="
        )
    if other := next((cell for cell in cells if _looks_like_name(cell, name)), None):
        raise ValueError(
            f"the log of {name} contains {short_repr(other)}, which looks like the name of another peer: put each log "
            "on its own line"
        )
    terms = []
    for index, cell in enumerate(cells, 1):
        is_blank = isinstance(cell, str) and cell == BLANK
        # "1,,3" may be a typing error. It counts as a gap only if the heading has an index for every cell.
        if is_blank and len(cells) > indexes:
            raise ValueError(f"entry {index} of {name} is an empty cell: remove it, or write _ for a gap in the log")
        if not (cell is None or is_blank or (type(cell) is int and 1 <= cell <= MAX_TERM_OR_LENGTH)):
            raise ValueError(
                f"entry {index} of {name} is {short_repr(cell)}: write each entry as its term, an integer from 1 to "
                f"{MAX_TERM_OR_LENGTH}, as in '1 1 3'"
            )
        terms.append(cell if type(cell) is int else GAP)
    return tuple(terms)


def _looks_like_name(cell: Any, name: str) -> bool:
    """Whether a cell in the log of the peer ``name`` looks like the name of another peer.

    This is the case for a word that ends with a colon, or that differs from ``name`` only in its number.
    """
    if not isinstance(cell, str) or not cell[0:1].isalpha():
        return False
    return cell.endswith(":") or (cell != name and re.sub(r"\d+", "9", cell) == re.sub(r"\d+", "9", name))


def written(log: Log | None) -> str:
    """Formats a log as text. A lone multi-digit term is bracketed, so that it is not mistaken for several entries."""
    return f"[{log[0]}]" if log and len(log) == 1 and log[0] > 9 else log_text(log)


def as_argument(logs: Mapping[str, Log | None]) -> str:
    """Formats the logs as Python code for the argument ``logs``, in an unambiguous form."""
    # The string "12" could be two entries, so a log with a multi-digit term is written as a list, with None for a gap.
    values = {
        name: [term or None for term in log] if log and max(log) > 9 else log_text(log) for name, log in logs.items()
    }
    return repr(list(values.values()) if list(values) == peer_names(len(values)) else values)
