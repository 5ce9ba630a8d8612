"""Reads each row of a growing run once, so that the cost of a picture does not grow with the run."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Generic, Protocol, TypeVar
from weakref import WeakKeyDictionary

from groupkit.sim.recorder import Recorder, Row


class Reader(Protocol):
    """Finds something in the rows of a run. It must not refer to the recorder, which would then never be freed."""

    def take(self, row: Row) -> None:
        """Apply the next row."""


ReaderT = TypeVar("ReaderT", bound=Reader)


class Reading(Generic[ReaderT]):
    """Keeps a reader for each recorder. ``begin`` makes a new one, also after rows were dropped or peers added."""

    def __init__(self, begin: Callable[[Recorder], ReaderT]) -> None:
        self._begin = begin
        self._known: WeakKeyDictionary[Recorder, tuple[ReaderT, Any, int]] = WeakKeyDictionary()

    def of(self, recorder: Recorder, until: int | None = None) -> ReaderT:
        """The reader that has taken ``recorder.rows[:until]``. All callers share it, so none may change it."""
        until = len(recorder.rows) if until is None else until
        run = recorder.dropped_rows, tuple(recorder.meta.get("peers", ()))
        known = self._known.pop(recorder, None)  # an interrupt must not leave a reader that has taken half of the rows
        if known is None or known[1] != run or known[2] > until:
            known = self._begin(recorder), run, 0
        reader, _, read = known
        for row in recorder.rows[read:until]:
            reader.take(row)
        self._known[recorder] = reader, run, until
        return reader


class Seen:
    """What occurs in the rows: ``peers`` (and None), ``roles``, and the highest ``committed`` index."""

    def __init__(self) -> None:
        self.peers: set[str | None] = set()
        self.roles: set[str] = set()
        self.committed = 0

    def take(self, row: Row) -> None:
        """Apply the next row."""
        self.peers.add(row[2])
        if row[1] == "state":
            self.roles.add(row[3])
        elif row[1] == "committed" and row[3] > self.committed:
            self.committed = row[3]


seen_in = Reading(lambda _: Seen()).of
