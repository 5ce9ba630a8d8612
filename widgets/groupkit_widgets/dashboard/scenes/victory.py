"""The scene ``Victory``. It begins when a peer becomes leader, and is over when its first messages have arrived."""

from __future__ import annotations

from groupkit.timeline.protocols import kind_of
from groupkit_widgets.dashboard.scenes.facts import Facts
from groupkit_widgets.dashboard.scenes.scene import Ending, Scene
from groupkit_widgets.dashboard.scenes.words import Sentence, named

VICTORY_FLIGHTS = 1.1


class Victory(Scene):
    """The winner of an election announces itself. If a former leader has missed that, the ending says so."""

    kind = "won"

    def __init__(self, facts: Facts, start: float, winner: str) -> None:
        super().__init__(facts, start, VICTORY_FLIGHTS)
        self._winner = winner

    def sentence(self) -> Sentence:
        won = f"{named(self._winner)} has won the election"
        kinds = {kind_of(mail.content) for mail in self.facts.mail(self.start) if mail.src == self._winner}
        if not kinds:
            return Sentence(f"{won}.")

        first = "heartbeats" if "heartbeat" in kinds else "messages"
        return Sentence(f"{won}, and sends its first {first}.")

    def ending(self) -> Ending | None:
        facts = self.facts
        term = facts.term_of(self._winner)
        former = [name for name in facts.peers if facts.claims_to_lead(name) and facts.term_of(name) < term]
        if len(former) != 1 or not facts.claims_to_lead(self._winner):
            return None

        (old,) = former
        why = "has not heard of that, and " if facts.knows_reasons else ""
        new_leader = f"{named(self._winner)} leads term {term}"
        old_leader = f"{named(old)} {why}still acts as the leader of term {facts.term_of(old)}"
        return Ending(Sentence(f"Two leaders: {new_leader}. {old_leader}."), holds_clock=True)
