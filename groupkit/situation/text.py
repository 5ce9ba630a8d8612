"""Splits a string that contains the logs of several peers into a heading and rows.

The grammar is as follows, with examples on the right::

    text    = ["# term " NUMBER] [heading] row {row}
    heading = [HEADING_NAME] indexes       index: 4 5 6
    row     = [name] log ["#" comment]     S1: 1 1 3  # leads

If the string is a single line, its rows are side by side, as in "1 1 3 / 1 1". Code fences, table borders and other
comment lines are skipped. ``names.py`` splits off the name of each row. Logs and comments are not parsed in this
module.

A line that might be a log is never dropped. In case of doubt, either ``ValueError`` is raised, or the line is kept as a
row and ``ambiguities.py`` suggests other interpretations.
"""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple

from groupkit.cluster.peer import MAX_PEERS
from groupkit.plain import short_repr
from groupkit.situation.ambiguities import counts, logs_on_one_line
from groupkit.situation.names import COLON_FORM, EXAMPLE_LINE, LETTER, NAME_START, split_off_name
from groupkit.situation.remarks import term_in
from groupkit.situation.rows import BLANK, LONGEST_ROW, plain

MAX_LINES: Final = 3 * MAX_PEERS  # This only bounds the work. The rows are counted later.
MAX_CALL_CHARS: Final = 1000  # the maximum length of a call that an error suggests

SPREADSHEET_ERROR: Final = re.compile(r"#N/A|#[A-Z/0]{3,6}[!?]")  # such as #REF! or #DIV/0!
MARKDOWN_RULE: Final = re.compile(r"(?=.*\|)(?=.*-)[-|: ]+")  # the line below the heading of a table: |---|:-:|
BOX_DRAWING: Final = r"\u2500-\u257f"  # characters such as ─ and ┼
DECORATION: Final = re.compile(
    rf"""
      (```|~~~).*                   # a code fence
    | (?=.*[-={BOX_DRAWING}]{{2}})  # a border has two strokes in a row, since one "-" is an empty log,
      [-=+|:\s{BOX_DRAWING}]*+      # and nothing but strokes and corners
    """,
    re.VERBOSE,
)
# Separates the rows in a single-line string. A comma counts only before "name:", because commas also separate entries.
ROW_SEPARATOR: Final = re.compile(rf"[/;]|,(?=\s*+{NAME_START}\w*+\s*+:)")
# The words that a heading may contain above the peers' names (HEADING_NAME), and above their logs (COLUMN_WORDS).
HEADING_NAME: Final = re.compile(r"(log[ _]?)?(index|indexes|indices|idx)|(log|peer|server|node|name)s?", re.IGNORECASE)
COLUMN_WORDS: Final = frozenset({"log", "logs", "index", "idx", "entry", "entries", "terms"})


class RawRow(NamedTuple):
    """One log as the user passed it. It has not been validated, so a row from a dict or a list can hold any values."""

    name: Any  # None if the row has no name
    log: Any
    line: str = ""  # the name and the log as they were typed, if they come from a string
    comment: str = ""


class RawTable(NamedTuple):
    """The argument ``logs``, split into its parts."""

    rows: list[RawRow]
    heading: str = ""  # the line with the indexes
    term: int | None = None  # from a comment such as "# term 4" above all rows
    is_stacked: bool = False  # whether the rows are separate lines of a string, so that they may form columns


class _Line(NamedTuple):
    """A line of a text, split at its "#"."""

    content: str
    comment: str = ""

    @property
    def is_blank(self) -> bool:
        return not self.content.strip()


def split_text(text: str, first: int | None) -> RawTable:
    """Splits a string into its heading and rows. The user's argument ``first`` helps to recognise a heading."""
    lines, term = _split_off_comments(text)
    is_stacked = len(lines) != 1
    if not is_stacked:
        lines = _split_single_line(lines[0])

    is_markdown = len(lines) > 1 and bool(MARKDOWN_RULE.fullmatch(lines[1].content.strip()))
    if is_markdown:
        lines = [lines[0], *lines[2:]]
    lines = _without_decoration(lines)
    rows = _rows_of(lines)

    heading = ""
    if rows:
        has_indexes = is_stacked and _counts_from(first, rows)
        if has_indexes or _begins_with_heading(rows, is_markdown):
            heading = _checked_heading(rows[0])
            rows = rows[1:]

    _check_rows(rows, has_blank_line=any(line.is_blank for line in lines))
    return RawTable(rows, heading, term, is_stacked)


def numbers_in(text: str) -> list[int]:
    """Returns all whole numbers in a text."""
    return [int(number) for number in re.findall(r"\d+", text)]


def shortened(call: str) -> str:
    """Returns the code of a suggested call for use in a message, omitting the middle if it is very long."""
    if len(call) <= MAX_CALL_CHARS:
        return call
    return f"{call[:100]} … {call[-100:]}"


# -- from the text to lines


def _split_off_comments(text: str) -> tuple[list[_Line], int | None]:
    """Returns the lines that are not just comments, and the term from a comment such as "# term 4" above them."""
    lines: list[_Line] = []
    common_term = None
    for line in plain(text, MAX_PEERS * LONGEST_ROW).splitlines():
        if error := SPREADSHEET_ERROR.search(line):  # Its "#" would turn the rest of the log into a comment.
            raise ValueError(f"a cell contains the spreadsheet error {error[0]}: replace it with the term of the entry")

        if not line.lstrip().startswith("#"):
            lines.append(_split_off_comment(line))
            continue

        term = term_in(line.lstrip().removeprefix("#").strip())
        if term is not None and all(above.is_blank for above in lines):
            common_term = term
    return _trimmed(lines), common_term


def _split_off_comment(line: str) -> _Line:
    # "#" may be a column heading in a table, so a comment can start only after the last "|".
    cells, bar, rest = line.rpartition("|")
    rest, _, comment = rest.partition("#")
    return _Line(cells + bar + rest, comment.strip())


def _split_single_line(line: _Line) -> list[_Line]:
    """Splits a single-line string, such as "1 1 3 / 1 / -", into one line per peer."""
    parts = ROW_SEPARATOR.split(line.content, maxsplit=MAX_PEERS + 1)
    if len(parts) > 1:
        # An empty part is an empty log. The comment belongs to none of the peers.
        return [_Line(part.strip() or "-") for part in parts]

    name, _ = split_off_name(plain(line.content))
    if name is not None:
        return [_Line(line.content.strip(), line.comment)]

    quoted = short_repr(line.content.strip())
    if logs := logs_on_one_line(line.content):
        call = shortened(f"Situation({logs})")
        raise ValueError(
            f"{quoted} seems to have {len(logs)} logs on one line: put each log on its own line, or write {call}"
        )
    raise ValueError(f"{quoted} is only one log: pass one for each peer, such as [{quoted}, '?', '?']")


def _without_decoration(lines: list[_Line]) -> list[_Line]:
    """Returns the lines without code fences and borders. ``plain`` raises an error if a remaining line is too long."""
    kept = [line for line in lines if not DECORATION.fullmatch(line.content.strip())]
    return _trimmed([_Line(plain(line.content), line.comment) for line in kept])


def _trimmed(lines: list[_Line]) -> list[_Line]:
    """Returns the lines without the blank ones at both ends."""
    filled = [position for position, line in enumerate(lines) if not line.is_blank]
    return lines[filled[0] : filled[-1] + 1] if filled else []


# -- from lines to rows


def _rows_of(lines: list[_Line]) -> list[RawRow]:
    """Returns a row for each line that holds a heading or a log."""
    filled = [line for line in lines if not line.is_blank]
    if len(filled) > MAX_LINES:
        raise ValueError(f"the text has {len(filled):,} lines: write one line per peer, for at most {MAX_PEERS} peers")

    # If the logs have names, ",,," is an empty spreadsheet row. The first line is ignored when looking for names,
    # because it may be a heading.
    later_rows = map(_parse_row, filled[1:])
    if any(row.name is not None for row in later_rows):
        filled = [line for line in filled if line.content.strip(" \t,;")]
    return [_parse_row(line) for line in filled]


def _parse_row(line: _Line) -> RawRow:
    """Returns the row of a line. Raises ``ValueError`` if it begins with words that are not clearly a name."""
    name, log = split_off_name(line.content)
    return RawRow(name, log, line.content, line.comment)


def _check_rows(rows: list[RawRow], has_blank_line: bool) -> None:
    """Raises ``ValueError`` if it is not clear that the rows below the heading are exactly the peers."""
    if has_blank_line and rows and rows[0].name is None:
        raise ValueError(
            "an empty line could be an empty log or just spacing: write - for an empty log, or remove the line"
        )

    without_colon = [row for row in rows if not COLON_FORM.fullmatch(row.line)]
    if 0 < len(without_colon) < len(rows):
        quoted = short_repr(without_colon[0].line.strip())
        raise ValueError(
            f"the line {quoted} has no colon, but other lines do: write it like {EXAMPLE_LINE}, or remove it"
        )

    if any(row.name and HEADING_NAME.fullmatch(row.name) for row in rows):
        raise ValueError("only the first line can contain the indexes: remove any other heading lines")


# -- the heading


def _begins_with_heading(rows: list[RawRow], is_markdown: bool) -> bool:
    """Whether the first row can only be a heading."""
    top, *others = rows
    if top.name:
        return bool(HEADING_NAME.fullmatch(top.name))

    others_have_names = bool(others) and all(row.name for row in others)
    return is_markdown or others_have_names


def _counts_from(first: int | None, rows: list[RawRow]) -> bool:
    """Whether the top row consists of consecutive indexes that start at ``first`` and exceed all terms below them.

    An example is the row "10 11 12" with ``first=10``.
    """
    top, *others = rows
    if top.name:
        return False

    indexes = numbers_in(top.log)
    terms = numbers_in(" ".join(row.log for row in others))
    if not terms or not counts(indexes):
        return False
    return indexes[0] == first and indexes[0] > max(terms)


def _checked_heading(row: RawRow) -> str:
    """Returns the heading line, or "" if it is only a title such as "Logs:".

    Raises ``ValueError`` unless the columns after the names are either log indexes or a single column for the whole
    log.
    """
    columns = row.log
    quoted = short_repr(row.line.strip())
    if not re.search(r"\w", columns):
        return ""

    indexes = numbers_in(columns)
    words = re.findall(f"{LETTER}+", columns.lower())
    if not COLUMN_WORDS.issuperset(words):
        raise ValueError(
            f"the heading {quoted} has columns other than a name and a log: write one line per peer, like "
            f"{EXAMPLE_LINE}"
        )

    if indexes:
        are_consecutive = counts(indexes)
        first_is_missing = indexes[0] > 1 and columns.startswith(BLANK)  # "2 3" after an empty cell
        if not are_consecutive or indexes[0] == 0 or first_is_missing:
            raise ValueError(
                f"the first line is {quoted}. If these are indexes, they must be consecutive and start at 1 or higher, "
                "with none missing: correct them, or remove the line. If it is a log, name it, like "
                f"{EXAMPLE_LINE}"
            )
    return row.line
