"""Words the user's request that has ended differently in a fork (see ``../compared_requests.py``)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from groupkit.timeline.command_labels import MAX_QUOTED_LENGTH, instead_of_text
from groupkit.timeline.content.compared_requests import Pair, first_other_fate, first_other_result
from groupkit.timeline.content.findings.requests import Request
from groupkit.timeline.content.headline.requests import request_label
from groupkit.timeline.content.headline.text import LABEL_LENGTHS

FATES: Final = {  # The words that follow "was" or "instead of". Any other fate, such as "committed", is its own word.
    "lost": "discarded",
    "reverted": "acknowledged but lost",
    "unknown": "left with an unknown outcome",
    "offline": "left unsent",
    "unanswered": "left unanswered",
    "pending": "left waiting",
}


def other_fate_texts(pairs: Sequence[Pair]) -> list[str]:
    """Returns wordings such as "“Book C3” was committed instead of discarded", longest first, or an empty list."""
    pair = first_other_fate(pairs)
    if pair is None:
        return []
    new, old = (FATES.get(response.fate, response.fate) for response in pair)
    return [f"{_name(pair.fork.request, most, pairs)} was {new} instead of {old}" for most in LABEL_LENGTHS]


def other_result_text(pairs: Sequence[Pair]) -> str:
    """Returns a text such as "read “Value” returned 5 instead of 3", or "" if no result is known to differ."""
    found = first_other_result(pairs)
    if found is None:
        return ""
    name = _name(replace(found.request, values=[found.value]), LABEL_LENGTHS[0], pairs)
    return f"{name} returned {instead_of_text(found.in_fork, found.in_original, MAX_QUOTED_LENGTH)}"


def _name(request: Request, most: int, pairs: Sequence[Pair]) -> str:
    """Names a request by its command. Its peer is added only if the user has sent that command to another peer too."""
    others = [pair.fork.request for pair in pairs]
    name = request_label(request, most, others)
    if request.kind == "read":
        name = f"read {name}"
    elif len(request.values) != 1:
        name = f"a {request.kind} {name}"
    has_twin = any(other.peer != request.peer and other.has_same_values(request) for other in others)
    return f"{name} at {request.peer}" if has_twin else name
