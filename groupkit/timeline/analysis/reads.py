"""Finds each read in a run and its outcome, for ``Timeline.queries``.

A read is recorded as a "query" row, followed later by an "answer" or "unanswered" row with the same number. There is
one exception: if the network has a single group, calling ``group.query()`` on a peer that is down records no rows. Such
a read is found in the recorder's ``inputs`` instead, which are the calls kept for replays. Inputs do not identify a
group, so a group that is created later also lists that read.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from groupkit.sim.calls import offline_queries
from groupkit.timeline.schema import KIND
from groupkit.timeline.sentences import reason_code

if TYPE_CHECKING:
    from groupkit.plain import Reason
    from groupkit.timeline.recording import Recording

READ_OUTCOMES: Final = ("pending", "answered", "offline", "timed out", "error", "unknown")
_KINDS: Final = frozenset({"caller", "query", "answer", "unanswered"})


@dataclass(slots=True)
class Read:
    """One query, as its caller saw it. Times are in virtual seconds, or None if the event has not happened."""

    ident: int
    origin: str
    query: Any
    consistency: str
    submitted: float
    client: int | None = None  # the client's number, if the read came from a ``cluster.client()``
    answered: float | None = None
    waited_until: float | None = None
    outcome: str = "pending"
    why: Reason | str = ""

    def fail(self, time: float, why: Reason) -> None:
        """Ends this read without an answer."""
        code = reason_code(why)
        self.outcome = {"no_answer": "timed out", "machine_raised": "error"}.get(code, "offline")
        self.waited_until, self.why = time, why
        if code == "is_down":
            self.ident = 0  # the same number as for a write that no peer accepted


def reads(run: Recording) -> list[Read]:
    """Returns the reads that began in ``run``, in order of time."""
    found = []
    callers: dict[int, int] = {}  # Maps a request number to its client. A "caller" row precedes the request.
    waiting: dict[int, Read] = {}
    for row in run.recorder.rows:
        if row[KIND] not in _KINDS:
            continue
        match row:
            case (_, "caller", _, number, client):
                callers[number] = client
            case (time, "query", peer, number, consistency, query):
                waiting[number] = Read(number, peer, query, consistency, time, callers.pop(number, None))
                found.append(waiting[number])
            case (time, "answer", _, number, _) if number in waiting:
                read = waiting.pop(number)
                read.outcome, read.answered, read.waited_until = "answered", time, time
            case (time, "unanswered", _, number, why) if number in waiting:
                waiting.pop(number).fail(time, why)

    for read in waiting.values():
        if run.meta.get("lacks_failed_reads"):  # it may have failed at any time
            read.outcome = "unknown"
        else:
            read.waited_until = run.end

    # Inputs are never dropped, and all groups in a network share the same list, so filter by time and peer.
    start, peers = run.start, run.peers
    for time, refused in offline_queries(run.recorder.inputs):
        if time >= start and refused.peer in peers:
            found.append(Read(0, refused.peer, refused.query, refused.consistency, time))
            found[-1].fail(time, ("is_down", refused.peer))
    return sorted(found, key=lambda read: read.submitted)
