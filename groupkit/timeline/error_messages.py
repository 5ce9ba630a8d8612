"""Separates the message of a recorded error from the rest of its row.

A new version of groupkit, of Python or of the user's code may word the same error differently. The wording does not
affect the run, so a replay can accept such a row. It must still agree in everything else, including the error's type.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from groupkit.sim.recorder import Row


class RewordedError(NamedTuple):
    """The two texts of an error that occurred in both of two runs. Each text begins with the error's type."""

    ours: str
    theirs: str


def split_error(row: Row) -> tuple[Row, str]:
    """Returns the row with only the type of its error, and the error's full text. The text is "" if there is none."""
    match row:
        case (time, "fault", peer, "kill", (reason,)):
            reason, error = _split_reason(reason)
            return (time, "fault", peer, "kill", (reason,)), error
        case (time, "command", peer, number, event, reason):  # a command fails with the reason why its peer stopped
            reason, error = _split_reason(reason)
            return (time, "command", peer, number, event, reason), error
    return row, ""


def _split_reason(reason: Any) -> tuple[Any, str]:
    match reason:
        case ("handler_failed", handler, str(error)):  # recorded as "ValueError: message"
            return ("handler_failed", handler, error.partition(":")[0]), error
        case ("machine_raised", str(error)):
            return ("machine_raised", exception_name(error)), error
    return reason, ""


def exception_name(error: str) -> str:
    """Returns the name of the class of a state machine's exception, which is recorded as "ValueError('message')"."""
    return error.partition("(")[0]
