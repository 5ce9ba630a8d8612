"""Notices times that may be from a 12-hour clock without AM or PM, on which 1:02 follows 12:58.

Such times are read as morning times, which can make either verdict wrong. The rows of a history may be in any order, so
a jump in time proves nothing, but it makes the verdict unknown.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain, pairwise
from operator import attrgetter
from typing import Any, NamedTuple

from groupkit.check.clock_text import DAY, clock_texts
from groupkit.check.formats.times import HOUR, Time


class TimedRow(NamedTuple):
    """A row or an event of a history, with its location in the file."""

    where: str
    client: Any
    time: Time


def twelve_hour_notice(rows: Sequence[TimedRow]) -> str:
    """Describes the first suspicious jump within one day, or returns "". ``rows`` are in the order of the file."""
    for before, after in chain(jumps_back(rows, HOUR), _long_gaps(rows)):
        if before.time // DAY == after.time // DAY:
            first, second = clock_texts(float(row.time) % DAY for row in (before, after))
            return (
                f"{after.where}: the time jumps from {first} to {second}. If the times are from a 12-hour clock, the "
                "verdict may be wrong: add AM or PM"
            )
    return ""


def jumps_back(rows: Sequence[TimedRow], seconds: int) -> Iterator[tuple[TimedRow, TimedRow]]:
    """Yields the pairs of rows between which the time goes back by more than ``seconds``.

    If the rows are grouped by client, the time starts again with each client. A client's first row is therefore
    compared with the first row of the file, instead of the previous row.
    """
    clients = set()
    for previous, row in pairwise(rows):
        clients.add(previous.client)
        before = previous if row.client in clients else rows[0]
        if before.time - row.time > seconds:
            yield before, row


def _long_gaps(rows: Sequence[TimedRow]) -> Iterator[tuple[TimedRow, TimedRow]]:
    """Yields the neighbours in time that would be closer together if the earlier one were in the afternoon."""
    for earlier, later in pairwise(sorted(rows, key=attrgetter("time"))):
        if later.time - earlier.time > 6 * HOUR:
            yield earlier, later
