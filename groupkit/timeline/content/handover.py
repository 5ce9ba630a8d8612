"""Tracks planned leadership handovers, so that the health line does not report them as failures.

A *handover* begins when a leader transfers its leadership, or steps down because it was removed from the voters.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from groupkit.sim.recorder import Row

HANDOVER_KINDS: Final = ("transfer", "unseated", "state", "fault")  # The row kinds that can affect a handover.


class Handover(NamedTuple):
    """A handover in progress, away from ``leader``.

    ``candidacy`` is the ``(peer, term)`` of the first candidate since the handover began, if there has been one.
    """

    leader: str
    candidacy: tuple[str, int] | None = None


def handover_after(handover: Handover | None, row: Row) -> Handover | None:
    """Returns the handover that is in progress after the recorded event ``row``, or None if there is none.

    A handover ends when a leader is elected, the transfer fails, a fault or repair is recorded, or a second candidacy
    begins.
    """
    match row:
        case (_, "transfer", leader, _, reason):
            return None if reason else Handover(leader)  # The row has a reason only if the transfer failed.
        case (_, "unseated", leader, _, ("removed",)):
            return Handover(leader)
        case (_, "fault", *_) | (_, "state", _, "leader", *_):
            return None
        case (_, "state", peer, "candidate", term, _) if handover is not None:
            is_first = handover.candidacy in (None, (peer, term))
            return handover._replace(candidacy=(peer, term)) if is_first else None
    return handover
