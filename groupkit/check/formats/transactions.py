"""Recognises Jepsen's transactions among calls that look like those of a register.

A transaction is a list of *steps* such as ``[:w 4 1]``, which writes 1 to the key 4, and ``[:r 4 nil]``, which reads
that key. Its ``ok`` event repeats the steps, with the values that were read. Some workloads name their transactions
``:read`` and ``:write``, so a built-in model would take a list of steps for a value, and give a meaningless verdict.

A real register can store such lists too. Their form alone therefore proves nothing, and we also look at how they are
used.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

from groupkit.check.formats.reading import NAMES
from groupkit.history.short_text import brief_repr
from groupkit.history.values import frozen

if TYPE_CHECKING:
    from groupkit.check.formats.events import JepsenEvent

READ_STEPS: Final = ("r", "read")
STEPS: Final = (*READ_STEPS, "w", "write", "append")


def transaction_message(events: Sequence[JepsenEvent]) -> str:
    """Returns the error message for the first response that is a transaction's, or "" if there is none.

    Such a response has a step that reads, and is not a value that any call writes. In addition, either its request has
    such a step too, or the history writes lists of steps, none of which reads.
    """
    writes = list(filter(_steps, map(_written_value, events)))
    only_responses_read = bool(writes) and not any(map(_has_read_step, writes))
    written = set(map(frozen, writes))

    requests: dict[Any, Any] = {}  # by process: the value of its latest call
    for event in events:
        if event.kind == "invoke":
            requests[event.process] = event.value
        elif event.kind == "ok" and event.name in NAMES and _has_read_step(event.value):
            is_suspicious = only_responses_read or _has_read_step(requests.get(event.process))
            if is_suspicious and frozen(event.value) not in written:
                return (
                    f"{event.where}: the :value {brief_repr(event.value)} is a transaction, which the built-in models "
                    "cannot check: use a checker of transactions, such as Elle, or write your own model"
                )
    return ""


def _written_value(event: JepsenEvent) -> Any:
    """Returns the value that a register would store for this event, or None."""
    match event.kind, event.name, event.value:
        case ("invoke", "write" | "put", value) | ("invoke", "cas", [_, value]):
            return value
    return None


def _steps(value: Any) -> list[Any]:
    """Returns the steps of a value that is one step or a list of steps, and [] for any other value."""
    if _is_step(value):
        return [value]
    return value if isinstance(value, list) and all(map(_is_step, value)) else []


def _is_step(value: Any) -> bool:
    return isinstance(value, list) and len(value) == 3 and value[0] in STEPS


def _has_read_step(value: Any) -> bool:
    return any(name in READ_STEPS for name, _, _ in _steps(value))
