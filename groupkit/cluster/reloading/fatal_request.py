"""Finds the *fatal request*: the request whose command has made ``apply`` raise an exception.

That command stays in the log, so it stops each peer that applies it, even after a restart. A reload therefore ends just
before the request.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

from groupkit.plain import short_repr

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.raft.log import Entry
    from groupkit.sim.calls import Call
    from groupkit.sim.recorder import Row


class FatalRequest(NamedTuple):
    """When the request was made, and by whom."""

    time: float
    client: int | None  # The number of the ``cluster.client()`` that has made it, if any.
    earlier_writes: int  # The number of "submit" calls that were recorded before it.

    def position_in(self, calls: list[Call]) -> int:
        """Returns the position of the call that has made this request. A client's request has no call."""
        submits = [position for position, call in enumerate(calls) if call.verb == "submit"]
        return submits[self.earlier_writes]


def fatal_request(run: Run) -> FatalRequest | None:
    """Returns the request whose command has last stopped a peer, or None if no command has done so."""
    bug = run.machine_errors.latest_bug
    if bug is None or bug.entry is None or bug.host.recorder is None:
        return None
    return _find_request(bug.host.recorder.rows, bug.failure.index, bug.entry)


def _find_request(rows: Iterable[Row], index: int, entry: Entry) -> FatalRequest | None:
    """Returns the request that has put ``entry`` into the log at ``index``.

    A follower may never have learned the index of its request. In that case, the result is the first request for the
    same command that could still have become this entry.
    """
    term, command, _ = entry
    requests: dict[int, FatalRequest] = {}
    clients: dict[int, int] = {}  # The client that has made a request, by the request's number.
    unplaced: set[int] = set()
    earlier_writes = 0
    for row in rows:
        match row:
            case (_, "caller", _, number, client):
                clients[number] = client
            case (time, "command", _, number, "submitted", (_, commands)):
                requests[number] = FatalRequest(time, clients.get(number), earlier_writes)
                if number not in clients:
                    earlier_writes += 1
                if short_repr(command) in map(short_repr, commands):
                    unplaced.add(number)
            case (_, "command", _, number, "indexed", (its_term, first_index, count)) if its_term == term:
                if first_index <= index < first_index + count:
                    return requests.get(number)
                unplaced.discard(number)
            case (_, "command", _, number, "committed" | "lost" | "offline", _):
                unplaced.discard(number)
    return requests[min(unplaced)] if unplaced else None
