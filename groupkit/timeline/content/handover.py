"""``Handover``: whether a group lacks a leader only because its leader hands over, as planned. That is no fault."""

from __future__ import annotations

from typing import Final, NamedTuple

from groupkit.sim.recorder import Row

HANDOVER_KINDS: Final = ("transfer", "unseated", "state", "fault")  # of the rows that can begin or end one


class Handover(NamedTuple):
    """A leader hands over. ``candidacy`` is the peer that has stood for election since, and its term."""

    leader: str
    candidacy: tuple[str, int] | None = None


def handover_after(handover: Handover | None, row: Row) -> Handover | None:
    """Returns the handover that is under way after a row. It ends with a new leader, or when anything goes wrong."""
    match row:
        case (_, "transfer", leader, _, reason):
            return None if reason else Handover(leader)  # With a reason, the transfer has failed.
        case (_, "unseated", leader, _, ("removed",)):
            return Handover(leader)
        case (_, "fault", *_) | (_, "state", _, "leader", *_):
            return None
        case (_, "state", peer, "candidate", term, _) if handover is not None:
            is_first = handover.candidacy in (None, (peer, term))
            return handover._replace(candidacy=(peer, term)) if is_first else None
    return handover
