"""Formats the names and numbers of an explanation, and joins its clauses into sentences.

A *clause* is a sentence without its capital letter and full stop, as an ordinary string. Within a clause, ``code``
encloses a peer's name or other user-supplied text in ``MARK``. Splitting at the marks then produces a ``Text``.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from typing import Final

from groupkit.timeline.place_names import named_peers
from groupkit.timeline.postmortem.card import Text

MARK: Final = "\0"
# The words that follow the article "a" in the causes of outages and of lost writes.
AFTER_ARTICLE: Final = "majority|leader|later|call|rule|slow|drifting|disk|failing"


def code(text: object) -> str:
    """Marks user-supplied text as code. Control characters become spaces, so the text cannot contain a mark."""
    return MARK + "".join(letter if letter.isprintable() else " " for letter in str(text)) + MARK


def names(peers: Collection[str]) -> str:
    """Formats peers as in "a, b and c", or as a count if there are many."""
    return named_peers({code(peer) for peer in peers})


def were(subjects: Collection[object]) -> str:
    """Returns "was" or "were"."""
    return "was" if len(subjects) == 1 else "were"


def with_names_marked(clause: str, peers: Collection[str]) -> str:
    """Marks the peers' names in a clause that is shared with a DataFrame or a plot. This affects only their font."""
    any_name = "|".join(re.escape(peer) for peer in sorted(peers, key=len, reverse=True))
    pattern = rf"(?<![\w'])(?!a (?:{AFTER_ARTICLE})\b)(?:{any_name})(?!\w)"
    return re.sub(pattern, lambda match: code(match.group()), " ".join(clause.replace(MARK, " ").split()))


def time_text(seconds: float) -> str:
    """Formats a point in time or a measured duration, such as "12.05 s"."""
    return f"{seconds:.3f} s" if 0 < seconds < 0.005 else f"{seconds:.2f} s"


def interval_text(start: float, end: float) -> str:
    """Formats an interval, such as "10.00–12.05 s"."""
    return f"{start:.2f}–{end:.2f} s"


def size_text(*seconds: float) -> str:
    """Formats a setting or its range, such as "5 ms" or "2–2.5 s"."""
    scale, unit = (1000, "ms") if max(seconds) < 0.1 else (1, "s")
    return "–".join(dict.fromkeys(f"{round(scale * one, 3):g}" for one in seconds)) + f" {unit}"


def as_label(clause: str) -> Text:
    """Converts a clause to a ``Text``, without making it a sentence."""
    return tuple(clause.split(MARK))


def sentences(clauses: Iterable[str]) -> Text:
    """Turns each clause into a sentence, omitting empty and repeated ones."""
    return as_label(" ".join(f"{clause[0].upper()}{clause[1:]}." for clause in dict.fromkeys(clauses) if clause))
