"""The scene ``Repair``. It begins when a leader can reach peers whose logs differ, and is over when these agree.

It opens with its cause and the difference, while the clock nearly stands. The wait for the leader's first message then
passes at full speed, and the messages are slow again.

This class says only what the roles, terms and logs show, so it suits any protocol. ``raft_repair.py`` adds the steps
and the reasons of groupkit's Raft.
"""

from __future__ import annotations

import math
from dataclasses import replace

from groupkit_widgets.dashboard.scenes.comeback import Comeback
from groupkit_widgets.dashboard.scenes.facts import Facts, Mail
from groupkit_widgets.dashboard.scenes.log_gap import LogGap, agree_at
from groupkit_widgets.dashboard.scenes.scene import READING_FLIGHTS, Ending, Scene
from groupkit_widgets.dashboard.scenes.words import MOST_NAMES, Sentence, by_number, entries_text, named


class Repair(Scene):
    """A leader brings the peers of one ``LogGap`` up to date."""

    kind = "repair"
    slow_flights = 4  # The rest of a longer repair passes at full speed.

    def __init__(self, facts: Facts, gap: LogGap, cause: Comeback, *, since: float) -> None:
        """The messages from the time ``since`` on belong to the repair."""
        super().__init__(facts, facts.now, self.slow_flights)
        self.deadline += facts.election_timeout  # The leader's first message may be its next heartbeat.
        self.gap = gap
        self.cause = cause
        self.leader = named(gap.leader)
        self.who = named(*gap.peers)
        self.term = facts.term_of(gap.leader)
        self.exchange: dict[int, Mail] = {}  # The messages of the repair by their numbers, the oldest first.

        self.goal = gap.agreed + len(gap.missing)  # The logs have to agree at this index.
        if gap.surplus and not gap.missing:
            self.goal += 1  # Only another entry removes a surplus one.

        self._committed = facts.peers[gap.leader].committed
        self._mail_read_until = since
        self._opening = Sentence(f"{cause.text} {self._difference()}".strip())

    def update(self) -> None:
        for mail in reversed(self.facts.mail(self._mail_read_until)):
            if mail.number not in self.exchange and self.belongs(mail):
                self.take_mail(mail)
        self._mail_read_until = self.facts.now

    def belongs(self, mail: Mail) -> bool:
        """Whether a message is a part of the repair."""
        return mail.src == self.gap.leader and mail.dst in self.gap.peers

    def take_mail(self, mail: Mail) -> None:
        """Follows a message that ``belongs`` to the repair."""
        self.exchange[mail.number] = mail

    def pace(self) -> float:
        facts = self.facts
        if self.is_being_read():
            return super().pace()

        first = next(iter(self.exchange.values()), None)
        if first is None or facts.now > first.sent + self.slow_flights * facts.flight:
            return math.inf
        return self.pace_of_step()

    def pace_of_step(self) -> float:
        """Returns the pace while the messages of the repair travel."""
        return super().pace()

    def sentence(self) -> Sentence:
        if self.exchange and not self.is_being_read():
            return self._with_counted_peers(self.step())
        if any(self._has_taken_entries(name) for name in self.gap.peers):
            return Sentence(self.cause.text)  # A thawed peer reads its old messages at once, so the difference is old.
        return self._with_counted_peers(self._opening)

    def _with_counted_peers(self, sentence: Sentence) -> Sentence:
        return replace(sentence, counted=self.gap.peers) if len(self.gap.peers) > MOST_NAMES else sentence

    def step(self) -> Sentence:
        """Returns what is going on while the messages of the repair travel."""
        receivers = {mail.dst for mail in self.exchange.values()}
        return Sentence(f"Messages of the leader {self.leader} travel to {named(*receivers)} again.")

    def is_being_read(self) -> bool:
        return self.facts.now < self.start + READING_FLIGHTS * self.facts.flight

    def _difference(self) -> str:
        gap = self.gap
        if self.cause.restarted and self.facts.knows_reasons:
            return ""  # The cause fills the band, and the steps will name the difference.

        if gap.surplus:
            theirs = f"{self.who} {by_number(gap.peers, 'has', 'have')} {gap.surplus_text}"
            if gap.is_written_twice:
                return f"{theirs}. The leader {self.leader} has another write there: {gap.missing_text}."
            return f"The logs differ: {theirs} where the leader {self.leader} has {gap.missing_text or 'nothing'}."
        if gap.missing:
            lack = by_number(gap.peers, "lacks", "lack")
            return f"{self.who} {lack} {gap.missing_text}, which the leader {self.leader} has."
        return f"The leader {self.leader} can reach {self.who} again."

    # -- the ending

    def is_over(self) -> bool:
        if super().is_over() or not self.facts.claims_to_lead(self.gap.leader):
            return True
        return not self.is_being_read() and self._is_done()

    def _is_done(self) -> bool:
        return all(self.is_repaired(name) for name in self.gap.peers)

    def is_repaired(self, name: str) -> bool:
        """Whether the scene has nothing more to show of this peer."""
        has_committed = self.facts.peers[name].committed >= self._committed
        return self.agrees_at(name, self.goal) and has_committed and not self.facts.claims_to_lead(name)

    def agrees_at(self, name: str, index: int) -> bool:
        """Whether this peer has the leader's entry at ``index``."""
        peers = self.facts.peers
        return agree_at(peers[name].log, peers[self.gap.leader].log, index)

    def _has_taken_entries(self, name: str) -> bool:
        return self.agrees_at(name, self.gap.agreed + 1)

    def ending(self) -> Ending | None:
        if self._is_done():
            # No scene follows a repair, so the sentence stays.
            return Ending(self._with_counted_peers(self.outcome()), holds_clock=False)

        peers = self.facts.peers
        model = peers[self.gap.leader].log
        longest = {name: max(peers[name].log.last, model.last) for name in self.gap.peers}
        differing = [name for name, last in longest.items() if not self.agrees_at(name, min(last, self.goal))]
        if not differing or not self.facts.claims_to_lead(self.gap.leader):
            return None

        logs = f"{by_number(differing, 'log', 'logs')} of {named(*differing)}"
        text = f"After {self.facts.now - self.start:.1f} s, the {logs} still differed from that of {self.leader}."
        return Ending(Sentence(text), holds_clock=False)

    def outcome(self) -> Sentence:
        """Returns what a complete repair has changed."""
        if self.gap.surplus:
            return Sentence(f"{self.who} replaced {self.gap.surplus_text} with {self.new_entries()}.")
        if self.gap.missing:
            return Sentence(f"{self.who} got {self.new_entries()}, and caught up with the leader {self.leader}.")
        return Sentence(f"{self.who} caught up with the leader {self.leader}.")

    def new_entries(self, indexes: range | None = None) -> str:
        """Returns entries of the leader in words: by default, all that the peers have to get."""
        if indexes is None:
            indexes = range(self.gap.agreed + 1, self.goal + 1)
        return entries_text(self.facts.peers[self.gap.leader].log, indexes, with_terms=self.gap.looks_alike)
