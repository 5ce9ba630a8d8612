"""``StepDowns`` detects when a leader steps down, and explains why.

Stepping down takes no time, so it is shown as a ``Notice`` within another scene, such as the countdown after a
partition or the repair after a heal. The captions of that scene have already given the underlying cause.
"""

from __future__ import annotations

from groupkit.sim.recorder import Row
from groupkit.timeline.analysis.state import shown_role
from groupkit_widgets.dashboard.scenes.facts import Facts
from groupkit_widgets.dashboard.scenes.words import Sentence, named


class StepDowns:
    """Keeps track of the leaders, because a row records only the new role of a peer."""

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self._terms = {name: facts.term_of(name) for name in facts.peers if facts.claims_to_lead(name)}
        self._successors: dict[str, str] = {}  # The intended successor of each leader that is handing over.

    def take(self, row: Row) -> Sentence | None:
        """Processes the next row, and returns a caption if it records a leader stepping down."""
        match row:
            case (_, "state", peer, role, term, leader) if shown_role(peer, role, leader) == "leader":
                self._terms[peer] = term or 0
                self._successors.pop(peer, None)
            case (_, "transfer", peer, target, reason) if not reason:
                self._successors[peer] = target
            case (_, "transfer", peer, _, _):
                self._successors.pop(peer, None)
            case (time, "state", peer, role, term, _) if peer in self._terms:
                led_term = self._terms.pop(peer)
                if role != "down":
                    how = self._how(peer, time, led_term, term or 0)
                    return Sentence(f"The old leader {named(peer)} {how}.", labels={peer: f"{peer} stepped down"})
        return None

    def _how(self, peer: str, time: float, led_term: int, term: int) -> str:
        successor = self._successors.get(peer)
        for row in self._facts.rows_since(time):
            match row:
                case (_, "unseated", who, _, ("no_quorum", *_)) if who == peer:
                    return "heard from no majority for a whole election timeout, so it stepped down"
                case (_, "unseated", who, _, ("removed",)) if who == peer:
                    return "committed its own removal from the voters, so it stepped down"
                case (_, "vote", who, candidate, _, False, True, _) if who == peer and candidate == successor:
                    return f"stepped down as planned, and voted for {named(candidate)}"

        if term <= led_term:
            return "stepped down"
        if self._facts.knows_reasons:
            return f"saw term {term} in a message. That is newer than its term {led_term}, so it stepped down"
        return f"went from term {led_term} to term {term}, and stepped down"
