"""Finds each read of a run and its outcome, for ``Timeline.queries``.

A read has a row "query", and later a row "answer" or "unanswered" with the same number. Only ``group.query()`` at a
peer that is down has no rows while its network has one group: it is among the recorder's ``inputs``, the calls that
are kept for replays. These name no group, so a group that is made later lists that read, too.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from groupkit.timeline.schema import KIND
from groupkit.timeline.sentences import reason_code

if TYPE_CHECKING:
    from groupkit.plain import Reason
    from groupkit.timeline.recording import Recording

READ_OUTCOMES: Final = ("pending", "answered", "offline", "timed out", "error", "unknown")
_KINDS: Final = frozenset({"caller", "query", "answer", "unanswered"})


@dataclass(slots=True)
class Read:
    """One query, as its caller saw it. Times are virtual seconds, or None for "not so far"."""

    ident: int
    origin: str
    query: Any
    consistency: str
    submitted: float
    client: int | None = None  # the number of its client, if that is one of ``cluster.client()``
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
            self.ident = 0  # as for a write that no peer has taken


def reads(run: Recording) -> list[Read]:
    """Returns the reads that began in ``run``, in order of time."""
    found = []
    callers: dict[int, int] = {}  # number of a call -> its client; a "caller" row comes just before the call begins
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

    # No input is ever dropped, and all groups of a network share one list of them.
    start, peers = run.start, run.peers
    for call in run.recorder.inputs:
        match call:
            case (_, time, "offline", "query", peer, query, consistency, *_) if time >= start and peer in peers:
                found.append(Read(0, peer, query, consistency, time))
                found[-1].fail(time, ("is_down", peer))
    return sorted(found, key=lambda read: read.submitted)
