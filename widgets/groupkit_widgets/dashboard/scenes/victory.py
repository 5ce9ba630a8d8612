"""The ``Victory`` scene, which begins when a peer becomes leader and ends when its first messages have arrived.

If the winner has appended an empty entry, the clock then nearly stops for one more caption, which explains why.
"""

from __future__ import annotations

from groupkit.internal.wording import counted
from groupkit.timeline.protocols import kind_of
from groupkit_widgets.dashboard.scenes.comeback import Comeback
from groupkit_widgets.dashboard.scenes.facts import Facts
from groupkit_widgets.dashboard.scenes.log_gap import gap_out_of_reach
from groupkit_widgets.dashboard.scenes.raft_repair import begin_repair
from groupkit_widgets.dashboard.scenes.scene import READING_FLIGHTS, Scene
from groupkit_widgets.dashboard.scenes.words import Sentence, by_number, is_empty_entry, named, term_at

VICTORY_FLIGHTS = 1.1


class Victory(Scene):
    """Shows the winner announcing itself. The ending describes peers that the winner cannot reach."""

    kind = "won"

    def __init__(self, facts: Facts, start: float, winner: str) -> None:
        super().__init__(facts, start, VICTORY_FLIGHTS)
        self._winner = winner
        self._term = facts.term_of(winner)

        log = facts.peers[winner].log
        has_added_entry = is_empty_entry(log, log.last) and term_at(log, log.last) == self._term
        self._has_entry_to_explain = has_added_entry and facts.knows_reasons and not facts.has_random_faults
        self._is_explaining = False

    def update(self) -> None:
        if self._has_entry_to_explain and not self._is_explaining and self.facts.now >= self.deadline:
            self._is_explaining = True
            self.deadline = self.facts.now + READING_FLIGHTS * self.facts.flight

    def is_being_read(self) -> bool:
        return self._is_explaining

    def is_over(self) -> bool:
        return super().is_over() or not self.facts.leads(self._winner, self._term)

    def sentence(self) -> Sentence:
        facts, winner = self.facts, self._winner
        if self.is_being_read():
            rule = "A leader commits entries of earlier terms only together with one of its own term"
            return Sentence(f"{named(winner)} has added an empty entry. {rule}.")

        kinds = {kind_of(mail.content) for mail in facts.mail(self.start) if mail.src == winner}
        sends = f", and sends {'heartbeats' if 'heartbeat' in kinds else 'its first messages'}" if kinds else ""
        text = f"{named(winner)} has won the election{sends}."
        if not facts.knows_reasons or facts.is_in_joint_change(winner):
            return Sentence(text)

        voters = facts.reach(winner).voters
        votes = f"{voters // 2 + 1} of {counted(voters, 'vote')}"
        return Sentence(f"{text} A majority is {votes}.", {winner: "has a majority"})

    def sequel(self) -> Scene | None:
        if self._about_former_leader() is not None:
            return None
        return begin_repair(self.facts, Comeback("The election is over."), since=self.start, only_committed=True)

    def ending(self) -> Sentence | None:
        return self._about_former_leader() or self._about_entries_out_of_reach()

    def _about_former_leader(self) -> Sentence | None:
        """Says that there are two leaders, if the previous leader has not stepped down."""
        facts = self.facts
        term = facts.term_of(self._winner)
        former = [name for name in facts.peers if facts.claims_to_lead(name) and facts.term_of(name) < term]
        if len(former) != 1 or not facts.claims_to_lead(self._winner):
            return None

        (old,) = former
        if facts.is_stepping_down(old):
            return None
        why = "has not heard of that, and " if facts.knows_reasons else ""
        new_leader = f"{named(self._winner)} leads term {term}"
        old_leader = f"{named(old)} {why}still acts as the leader of term {facts.term_of(old)}"
        return Sentence(f"Two leaders: {new_leader}. {old_leader}.")

    def _about_entries_out_of_reach(self) -> Sentence | None:
        """Describes uncommitted entries on the minority side of a partition."""
        facts = self.facts
        if not facts.knows_reasons or facts.network.violations or facts.leaders() != [self._winner]:
            return None

        gap = gap_out_of_reach(facts, self._winner)
        if gap is None or gap.was_committed:
            return None

        who, have = named(*gap.peers), by_number(gap.peers, "has", "have")
        lacks = f"That is not committed, and the new leader {named(self._winner)} lacks it"
        return Sentence(f"Out of reach, {who} still {have} {gap.surplus_text}. {lacks}.")
