"""The hint for a table whose starts are whole seconds although its durations are finer.

The end of such a call is its start plus its duration, so a rounded start moves the whole call by up to a second. This
can make either verdict wrong. The starts may also be exact, so neither the times nor the verdict are changed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from itertools import pairwise
from typing import Final

from groupkit.history.operation import Operation

OBSERVATION: Final = "All starts are whole seconds, but the durations are finer"
REMEDY: Final = "Log the starts as precisely as the durations."


def rounding_hint(operations: Iterable[Operation], verdict: bool | None) -> str:
    """Says how rounded starts could have affected the verdict. Returns "" if there is no reason to doubt it."""
    if verdict is False:
        return f"{OBSERVATION}. If the starts are not exact, their rounding can cause a violation. {REMEDY}"
    if verdict and _has_overlap_within_a_client(operations):
        return (
            f"{OBSERVATION}, and some calls of one client overlap. If the starts are not exact, their rounding can "
            f"hide a violation. {REMEDY}"
        )
    return ""


def _has_overlap_within_a_client(operations: Iterable[Operation]) -> bool:
    """Whether two calls of one client are concurrent. Only calls that returned count, since a client may give up."""
    spans: dict[str, list[tuple[float, float]]] = defaultdict(list)  # by client
    for operation in operations:
        if operation.ret is not None:
            spans[str(operation.client)].append((operation.call, operation.ret))
    for own_spans in spans.values():
        if any(next_start <= end for (_, end), (next_start, _) in pairwise(sorted(own_spans))):
            return True
    return False
