"""Parses the comments in a text of logs, such as "# leads, term 4", which stand for arguments of ``Situation``.

Only the form that ``str(situation)`` writes is read, so that a printed situation can be pasted back::

    comment = remark {", " remark}
    remark  = "leads" | "is down" | "is gone" | "term " NUMBER | "committed " NUMBER

Any other comment is ignored as a whole. If it seems to mean an argument, ``Situation`` warns that it was left out.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

REMARK: Final = re.compile(r"leads|is down|is gone|(term|committed) [0-9]{1,9}")
# Words that suggest an argument of ``Situation``, in a comment or in a name. Slides mark the leader with a star.
ARGUMENT_WORDS: Final = re.compile(r"term\b|\bcommit|\b(leads|down|crashed)\b|\*", re.IGNORECASE)
LEADER_WORD: Final = re.compile(r"\bleader\b", re.IGNORECASE)  # It does so in a comment, but it can be a name.


class Remarks(NamedTuple):
    """The arguments of ``Situation`` that the comments of a text give."""

    term: int | dict[str, int] | None = None
    leader: str | None = None
    down: tuple[str, ...] = ()
    gone: tuple[str, ...] = ()
    committed: dict[str, int] | None = None
    unread: str = ""  # a comment that seems to give an argument, and was left out


def read_remarks(comments: Mapping[str, str], common_term: int | None) -> Remarks:
    """Returns the arguments that the comments give. ``comments`` has one for each peer, which may be "".

    ``common_term`` is from a comment above all logs. It counts unless each peer has a term of its own.
    """
    remarks = {peer: _remarks_in(comment) for peer, comment in comments.items()}
    ignored = [comment for peer, comment in comments.items() if not remarks[peer]]
    unread = next(filter(_suggests_argument, ignored), "")

    terms = _numbers_after("term", remarks)
    if 0 < len(terms) < len(comments):  # The terms of the other peers would be a guess.
        unread = comments[next(iter(terms))]
        terms = {}

    leaders = _peers_with("leads", remarks)
    if len(leaders) > 1:
        unread = "leads"
        leaders = ()

    return Remarks(
        term=terms or common_term,
        leader=next(iter(leaders), None),
        down=_peers_with("is down", remarks),
        gone=_peers_with("is gone", remarks),
        committed=_numbers_after("committed", remarks) or None,
        unread=unread,
    )


def term_in(comment: str) -> int | None:
    """Returns the term of a comment such as "term 4", and None for any other comment."""
    if comment.startswith("term ") and REMARK.fullmatch(comment):
        return int(comment.removeprefix("term "))
    return None


def _remarks_in(comment: str) -> list[str]:
    """Returns the parts of a comment if all of them are remarks, and otherwise none."""
    parts = comment.split(", ")
    if all(REMARK.fullmatch(part) for part in parts):
        return parts
    return []


def _suggests_argument(comment: str) -> bool:
    return bool(ARGUMENT_WORDS.search(comment) or LEADER_WORD.search(comment))


def _peers_with(remark: str, remarks: Mapping[str, list[str]]) -> tuple[str, ...]:
    return tuple(peer for peer in remarks if remark in remarks[peer])


def _numbers_after(word: str, remarks: Mapping[str, list[str]]) -> dict[str, int]:
    """Returns the number of each peer that has a remark with this word, such as 4 for "term 4"."""
    numbers = {}
    for peer in remarks:
        for remark in remarks[peer]:
            first_word, _, number = remark.partition(" ")
            if first_word == word:
                numbers[peer] = int(number)
    return numbers
