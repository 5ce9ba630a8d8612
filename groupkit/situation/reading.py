"""Parses the argument ``logs`` of ``Situation``: Raft logs as people type them, or paste them from slides and tables.

A log is written as the terms of its entries. ``read_logs`` takes a list, a dict, or a text such as::

    index: 4 5 6             <- an optional *heading*
    S1: 1 1 3  # leads       <- a *row* with a name, a log, and a *remark* that stands for ``leader="S1"``
    S2: 1 1

A text can have several *readings*: ``113`` may be one term or three. In the *plain* reading, each row is a peer and
each number an entry. ``ambiguities.py`` finds the others. If there are any, the user is shown an unambiguous call
``Situation(...)`` for each reading: in a warning if the plain reading is plausible, and otherwise in a ``ValueError``.
"""

from __future__ import annotations

import re
import warnings
from collections.abc import Iterable, Mapping, Set
from contextlib import suppress
from itertools import islice
from typing import Any, Final, NamedTuple

from groupkit.cluster.peer import MOST_PEERS, checked_peers, peer_names
from groupkit.internal.warning_types import ReadingWarning
from groupkit.plain import short_repr
from groupkit.situation.ambiguities import counts, logs_on_one_line, readings
from groupkit.situation.rows import BLANK, EMPTY, EXAMPLE, LONGEST_ROW, Row, Table, as_argument, plain, row_of
from groupkit.situation.terms import Log

LONGEST_CALL: Final = 1000  # characters, in a message
ASK: Final = "Write the call that you mean, with your other arguments:"
LINE: Final = "'S1: 1 1 3'"
REMARK: Final = re.compile(r"(leads|is down|is gone)|(term|committed) ([0-9]{1,9})")  # as ``str(situation)`` has them
SPREADSHEET_ERROR: Final = re.compile(r"#N/A|#[A-Z/0]{3,6}[!?]")
TABLE_RULE: Final = re.compile(r"(?=.*\|)(?=.*-)[-|: ]+")  # the second line of a table in Markdown
# A line that only decorates: a code fence, or a border such as +---+.
RULE: Final = re.compile(r"(```|~~~).*|(?=.*[-=\u2500-\u257f]{2})[-=+|:\s\u2500-\u257f]*+")
HEADING: Final = re.compile(r"(log[ _]?)?(index|indexes|indices|idx)|(log|peer|server|node|name)s?", re.IGNORECASE)
TITLE: Final = re.compile(r"(figure|fig\.|question|exercise|example)\b.*", re.IGNORECASE)
# Words that suggest another argument of ``Situation``, as in "S1 (leader)" or "S2 crashed".
SETTING: Final = re.compile(r"term\b|\bcommit|\b(leads|down|crashed)\b|.\bleader\b|\bleader\b.|\*", re.IGNORECASE)
FORMS: Final = {  # of a line that begins with a name
    "colon": re.compile(r"(?P<name>[^:=]*?)(?::|=|->|→)(?P<log>.*)"),  # Server 1: 1 1
    "short": re.compile(r"\(?(?P<name>[^\W\d_]+\d+|[^\W\d_]|[Ll]eader)(?:[).]|(?= +[^ |;,]|$))(?P<log>.*)"),  # (a) 1 1
    "table": re.compile(r"(?P<name>[^\W\d][^|\t;,]*?) *+(?:[|\t;]|(?<! \d)(?<! \d\d),)(?P<log>.*)"),  # S1 | 1 | 1
}


class Remarks(NamedTuple):
    """The arguments that the comments of a text give. ``unread`` is a comment that seems to give one in other words."""

    term: int | dict[str, int] | None = None
    leader: str | None = None
    down: tuple[str, ...] = ()
    gone: tuple[str, ...] = ()
    committed: dict[str, int] | None = None
    unread: str = ""


def read_logs(given: Any, first: int | None) -> tuple[dict[str, Log | None], int, Remarks]:
    """Returns the log of each peer, in the given order; the index at which they begin; and what comments say."""
    heading, comments, pairs = "", dict[int | None, str](), list[tuple[Any, Any, str]]()
    if isinstance(given, Mapping):
        pairs = [(name, log, "") for name, log in islice(given.items(), MOST_PEERS + 1)]
    elif isinstance(given, str):
        heading, pairs, comments = _lines(given, first)
    elif isinstance(given, Iterable) and not isinstance(given, Set | bytes) and not hasattr(given, "columns"):
        for log in islice(given, MOST_PEERS + 1):
            pairs.append((*_named(plain(log)), "") if isinstance(log, str) else (None, log, ""))
    else:
        raise TypeError(f"logs takes one log for each peer, {EXAMPLE}; not {short_repr(given)}")
    table = Table(_rows(pairs), _first_index(heading, first), heading)
    logs = _plain_reading(table, not isinstance(given, Mapping))
    return logs, table.first, _remarks(list(logs), comments)


def _rows(pairs: list[tuple[Any, Any, str]]) -> list[Row]:
    """Returns a row for each name, log and line. All logs have a name, or none."""
    if not pairs:
        raise ValueError(f"there is no log: give one for each peer, {EXAMPLE}")
    if len(pairs) > MOST_PEERS:
        raise ValueError(f"there are more than {MOST_PEERS} logs: give one for each peer, {EXAMPLE}")
    names = [name for name, _, _ in pairs]
    if all(name is None for name in names):
        return [row_of(None, log, called, line) for (_, log, line), called in zip(pairs, peer_names(len(pairs)))]
    if None in names:
        unnamed = short_repr(pairs[names.index(None)][1])
        raise ValueError(f"{unnamed} has no name, but other logs have one: write each like {LINE}")
    if long := next((name for name in names if isinstance(name, str) and len(name) > 40), None):
        raise ValueError(f"{short_repr(long, 50)} is too long for a name: write each log like {LINE}")
    checked_peers(names)
    return [row_of(str(name), log, name, line) for name, log, line in pairs]


def _plain_reading(table: Table, are_lines: bool) -> dict[str, Log | None]:
    """Returns the logs of ``table``, the plain reading. If there is another reading, it warns or raises.

    ``are_lines`` is false for a dict, whose rows are certainly peers.
    """
    reasons, tables = readings(table, are_lines)
    # The readings with valid logs, by the text of their call. ``table`` is the first, unless it cannot be meant.
    calls: dict[str, Table] = {}
    for one in tables:
        with suppress(ValueError):
            calls.setdefault(_call(one), one)
    if all(one is table for one in calls.values()):
        return table.logs()
    why, choices = "; ".join(reasons), "".join(f"\n  {_shortened(call)}" for call in calls)
    try:
        logs = table.logs()
    except ValueError as error:
        raise ValueError(f"{error}. Also, {why}. {ASK}{choices}") from None
    if next(iter(calls.values())) is not table or _is_too_unlikely(table):
        raise ValueError(f"{why}. {ASK}{choices}")
    warnings.warn(f"{why}. {ASK}{choices}\nIt was read as the first of these calls.", ReadingWarning, stacklevel=4)
    return logs


def _is_too_unlikely(table: Table) -> bool:
    """Whether an ambiguous reading has no names below a heading, or only single entries as in ["113", "11"]."""
    is_glued = any(re.fullmatch(r"[1-9]{2,}", row.text) for row in table.rows)
    is_unnamed = bool(table.heading) and table.rows[0].name is None
    return is_unnamed or (is_glued and all(len(row.cells or ()) < 2 for row in table.rows))


def _call(table: Table) -> str:
    return f"Situation({as_argument(table.logs())}{f', first={table.first}' * (table.first > 1)})"


def _shortened(call: str) -> str:
    return call if len(call) <= LONGEST_CALL else f"{call[:100]} … {call[-100:]}"


def _split_off_comments(text: str) -> tuple[list[tuple[str, str]], dict[int | None, str]]:
    """Returns each line as (content, comment); and ``{None: "term 4"}`` if "# term 4" stands above them, or ``{}``."""
    lines, comments = list[tuple[str, str]](), dict[int | None, str]()
    for line in plain(text, MOST_PEERS * LONGEST_ROW).splitlines():
        if error := SPREADSHEET_ERROR.search(line):  # it would begin a comment
            raise ValueError(f"a cell has the error {error[0]} of a spreadsheet: write the term of the entry")
        mark = line.find("#", 0 if line.lstrip().startswith("#") else line.rfind("|") + 1)  # "#" may head a column
        line, comment = (line, "") if mark < 0 else (line[:mark], line[mark + 1 :].strip())
        if mark < 0 or line.strip():
            lines.append((line, comment))
        elif comment.startswith("term ") and REMARK.fullmatch(comment) and not _trimmed(lines):
            comments[None] = comment
    return _trimmed(lines), comments


def _split_single_line(line: str, comment: str) -> list[tuple[str, str]]:
    """Splits a text of one line, such as "1 1 3 / 1 / -", into (content, comment) for each peer."""
    parts = re.split(r"[/;]|,(?=\s*+[^\W\d]\w*+\s*+:)", line, maxsplit=MOST_PEERS + 1)  # a comma only before "name:"
    if len(parts) == 1 and _named(plain(parts[0]))[0] is None:
        log = short_repr(parts[0].strip())
        if several := logs_on_one_line(parts[0]):
            raise ValueError(
                f"{log} seems to have {len(several)} logs on one line: give each a line of its own, or write "
                f"{_shortened(f'Situation({several})')}"
            )
        raise ValueError(f"{log} is one log: give one for each peer, such as [{log}, '?', '?']")
    return [(part.strip() or "-", comment if len(parts) == 1 else "") for part in parts]


def _lines(text: str, first: int | None) -> tuple[str, list[tuple[Any, Any, str]], dict[int | None, str]]:
    """Splits a text into its heading (or ""), its rows, and its comments.

    A row is (name or None, text of the log, whole line). The key of a comment is the position of its row, or None for
    a comment above all rows.
    """
    lines, comments = _split_off_comments(text)
    is_one_line = len(lines) == 1
    if is_one_line:
        lines = _split_single_line(*lines[0])
    is_table = len(lines) > 1 and bool(TABLE_RULE.fullmatch(lines[1][0].strip()))
    if is_table:
        del lines[1]
    lines = _trimmed([(plain(line), comment) for line, comment in lines if not RULE.fullmatch(line.strip())])
    filled = [pair for pair in lines if pair[0].strip()]
    if len(filled) > 3 * MOST_PEERS:
        raise ValueError(f"the text has {len(filled):,} lines: give one for each peer, and at most {MOST_PEERS} peers")
    if any(_named(line)[0] for line, _ in filled[1:]):  # between logs with names, ",,," is no log
        filled = [pair for pair in filled if pair[0].strip(" \t,;")]
    rows = [(*_named(line), "" if is_one_line else line) for line, _ in filled]
    heading = ""
    if rows and _is_heading(rows, is_table, first):
        line, columns = filled.pop(0)[0], rows.pop(0)[1]
        _check_heading(line.strip(), columns)
        heading = line if re.search(r"\w", columns) else ""  # else it is only a title
    # The logs have no names, so an empty line between them could be one more peer.
    if rows and rows[0][0] is None and not all(line.strip() for line, _ in lines):
        raise ValueError("an empty line can be an empty log or a space: write - for an empty log, or remove the line")
    without = [line.strip() for line, _ in filled if not FORMS["colon"].fullmatch(line)]
    if 0 < len(without) < len(filled):
        raise ValueError(
            f"the line {short_repr(without[0])} has no colon, as others have: write it like {LINE}, or remove it"
        )
    if any(name and HEADING.fullmatch(name) for name, _, _ in rows):
        raise ValueError("only the first line can have the indexes: remove the other such lines")
    return heading, rows, comments | {position: comment for position, (_, comment) in enumerate(filled) if comment}


def _trimmed(lines: list[tuple[str, str]]) -> list[tuple[str, str]]:
    filled = [position for position, (line, _) in enumerate(lines) if line.strip()]
    return lines[filled[0] : filled[-1] + 1] if filled else []


def _is_heading(rows: list[tuple[Any, Any, str]], is_table: bool, first: int | None) -> bool:
    """Whether the first row can only be a heading."""
    (name, columns, line), *others = rows
    if name:
        return bool(HEADING.fullmatch(name))
    numbers = _numbers(columns)
    terms = [number for _, log, _ in others for number in _numbers(log)]
    # With ``first=10``, the line "10 11 12" above logs with lower terms has the indexes.
    is_announced = bool(line and terms) and counts(numbers) and numbers[0] == first and numbers[0] > max(terms)
    return is_table or is_announced or bool(others and all(name for name, _, _ in others))


def _numbers(text: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", text)]


def _check_heading(line: str, columns: str) -> None:
    """Raises ``ValueError`` unless the ``columns`` after the names are indexes, or one for the log."""
    words, numbers = re.findall(r"[^\W\d_]+", columns.lower()), _numbers(columns)
    if not {"log", "logs", "index", "idx", "entry", "entries", "terms"}.issuperset(words):
        raise ValueError(
            f"the heading {short_repr(line)} has other columns than a name and a log: write a line for each peer, "
            f"like {LINE}"
        )
    # Refuse "1 3 4" (``counts`` means consecutive), "0 1 2", and "2 3" after an empty table cell (``BLANK``).
    if numbers and (not counts(numbers) or not numbers[0] or (numbers[0] > 1 and columns.startswith(BLANK))):
        raise ValueError(
            f"the first line is {short_repr(line)}. If these are indexes, they count up from 1 or a later index: "
            f"correct them, or remove the line. If it is a log, give it a name, like {LINE}"
        )


def _first_index(heading: str, first: int | None) -> int:
    written = next(iter(_numbers(heading)), None)
    if first is not None and written not in (None, first):
        raise ValueError(f"first={first}, but the indexes above the logs begin with {written}: leave out first=")
    return written or first or 1


def _named(line: str) -> tuple[str | None, str]:
    """Returns the name with which a line begins, or None; and the rest of it."""
    line = re.sub(r"^\s*(?:[-*•>]\s+(?=[^\W\d]))?\|?\s*", "", line)
    line = line.replace('"', "") if re.match(r'"[^":]*"[,;\t]', line) else line  # CSV may quote each cell
    quoted = short_repr(line.strip())
    if TITLE.fullmatch(line):
        raise ValueError(f"{quoted} can be a title or a log: remove the line, or give the peer another name")
    for form, pattern in FORMS.items():
        if match := pattern.fullmatch(line.rstrip() if form == "short" and "\t" not in line else line):
            name, log = match["name"].strip().strip("\"' "), match["log"]
            remark = re.match(r" *\([^\d)][^)]*\)", log)  # S1 (leader) 1 1
            if SETTING.search(name + (remark[0] if remark else "")):
                raise ValueError(
                    f"the line {quoted} says more than a name and a log: give the rest as term=, leader=, down= or "
                    "committed="
                )
            first_cell_is_empty = form == "table" and re.match(r" *[|\t;,]", log)
            return name or None, BLANK + log if first_cell_is_empty else log
    if re.match(r"[^\W\d_]", line) and not EMPTY.fullmatch(line.strip()):
        raise ValueError(f"the line {quoted} has no colon behind its name: write it like {LINE}")
    return None, line


def _remarks(names: list[str], comments: Mapping[int | None, str]) -> Remarks:
    """Parses comments such as "# leads, term 4", in the form in which ``str(situation)`` writes them."""
    # For each kind of remark: the peers that have it, each with the number in the remark, or 0.
    said: dict[str, dict[str, int]] = {word: {} for word in ("leads", "is down", "is gone", "term", "committed")}
    unread = ""
    for position, name in enumerate(names):
        comment = comments.get(position, "")
        parts = [match for part in comment.split(", ") if (match := REMARK.fullmatch(part))]
        if len(parts) > comment.count(", "):  # each part of the comment is a known remark
            for part in parts:
                said[part[1] or part[2]][name] = int(part[3] or 0)
        elif SETTING.search(f" {comment}"):
            unread = unread or comment
    term: int | dict[str, int] | None = int(comments[None].removeprefix("term ")) if None in comments else None
    if len(said["term"]) == len(names):
        term = said["term"]
    elif said["term"]:  # the terms of the other peers would be a guess
        unread = comments[names.index(next(iter(said["term"])))]
    if len(said["leads"]) > 1:
        unread, said["leads"] = "leads", {}
    leader = next(iter(said["leads"]), None)
    return Remarks(term, leader, tuple(said["is down"]), tuple(said["is gone"]), said["committed"] or None, unread)
