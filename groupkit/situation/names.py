"""Splits one line, such as "S1: 1 1 3", into the name of a peer and the text of its log.

A line may start with a bullet or with the left edge of a table. After that, the first form that matches is used::

    Server 1: 1 1 3       COLON_FORM: any name, before ":", "=" or an arrow
    S1 1 1 3              SHORT_FORM: a name that is recognised without a separator
    Server 1 | 1 | 1 | 3  TABLE_FORM: any name, in the first cell of a table
    1 1 3                 no name
"""

from __future__ import annotations

import re
from typing import Final

from groupkit.plain import short_repr
from groupkit.situation.remarks import ARGUMENT_WORDS
from groupkit.situation.rows import BLANK, EMPTY

EXAMPLE_LINE: Final = "'S1: 1 1 3'"  # for error messages

LETTER: Final = r"[^\W\d_]"  # a letter in any alphabet
NAME_START: Final = r"[^\W\d]"  # a letter or an underscore

MARGIN: Final = re.compile(
    rf"""
    ^\s*
    ([-*•>]\s+ (?={NAME_START}))?  # a bullet, only before a name: "- 1 2" is a log with a gap
    \|?\s*                         # the left edge of a table
    """,
    re.VERBOSE,
)
COLON_FORM: Final = re.compile(r"(?P<name>[^:=]*?)(:|=|->|→)(?P<log>.*)")
SHORT_FORM: Final = re.compile(
    rf"""
    \(?
    (?P<name> {LETTER}+\d+ | {LETTER} | [Ll]eader )
    ( [).]             # "(a) 1 1" or "a. 1 1"
    | (?=[ ]+[^ |;,])  # "a 1 1", but not the table "a | 1 | 1"
    | $                # "a", with an empty log
    )
    (?P<log>.*)
    """,
    re.VERBOSE,
)
TABLE_FORM: Final = re.compile(
    rf"""
    (?P<name> {NAME_START} [^|\t;,]*? ) [ ]*+
    ( [|\t;]
    | (?<![ ]\d) (?<![ ]\d\d) ,  # not the comma of "Ann 1, 1", where the number may be an entry
    )
    (?P<log>.*)
    """,
    re.VERBOSE,
)
QUOTED_CELL: Final = re.compile(r'"[^":]*"[,;\t]')  # CSV may quote each cell
EMPTY_CELL: Final = re.compile(r" *[|\t;,]")
WORDS_IN_BRACKETS: Final = re.compile(r" *\([^\d)][^)]*\)")  # "(leader)", but not the log "(1, 1)"
LEADER_BESIDE_TEXT: Final = re.compile(r".\bleader\b|\bleader\b.", re.IGNORECASE)  # "S1 leader", but not "leader"
TITLE: Final = re.compile(r"(figure|fig\.|question|exercise|example)\b.*", re.IGNORECASE)


def split_off_name(line: str) -> tuple[str | None, str]:
    """Returns the name at the start of a line, or None if there is none, and the text of the log.

    Raises ``ValueError`` if the line begins with words that are not clearly a name.
    """
    line = MARGIN.sub("", line)
    if QUOTED_CELL.match(line):
        line = line.replace('"', "")
    quoted = short_repr(line.strip())
    if TITLE.fullmatch(line):
        raise ValueError(f"{quoted} could be a title or a log: remove the line, or rename the peer")

    match = COLON_FORM.fullmatch(line) or _match_short_form(line) or TABLE_FORM.fullmatch(line)
    if match is None:
        if re.match(LETTER, line) and not EMPTY.fullmatch(line.strip()):
            raise ValueError(f"the line {quoted} has no colon after the name: write it like {EXAMPLE_LINE}")
        return None, line

    name = match["name"].strip().strip("\"' ")
    log = match["log"]
    if _suggests_argument(name, log):
        raise ValueError(
            f"the line {quoted} contains more than a name and a log: pass the rest as term=, leader=, down= or "
            "committed="
        )
    if match.re is TABLE_FORM and EMPTY_CELL.match(log):
        log = BLANK + log  # Without this marker, the empty first cell would be stripped as the edge of the table.
    return name or None, log


def _match_short_form(line: str) -> re.Match[str] | None:
    if "\t" not in line:  # Tabs at the end of a line are cells of a table.
        line = line.rstrip()
    return SHORT_FORM.fullmatch(line)


def _suggests_argument(name: str, log: str) -> bool:
    """Whether a name, or the parentheses after it, describes the peer's state: "S2 crashed: 1" or "S1 (leader) 1 1"."""
    words = name
    brackets = WORDS_IN_BRACKETS.match(log)
    if brackets:
        words += brackets[0]
    return bool(ARGUMENT_WORDS.search(words) or LEADER_BESIDE_TEXT.search(words))
