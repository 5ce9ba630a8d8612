"""The scene ``Handover``: a leader lets another peer take over (section 3.10 of Ongaro's dissertation).

It begins with a transfer of the leadership, or when a leader has committed its own removal. It is over when the
successor stands for election. The scene ``Election`` then replaces it, so it has an ending only if something is wrong.
"""

from __future__ import annotations

from groupkit.raft.messages import TimeoutNow
from groupkit.sim.recorder import Row
from groupkit_widgets.dashboard.scenes.facts import Facts, Mail
from groupkit_widgets.dashboard.scenes.scene import READING_FLIGHTS, STEP_WALL_SECONDS, CallScene, Ending
from groupkit_widgets.dashboard.scenes.words import Sentence, named

HANDOVER_FLIGHTS = 3  # The successor gets the last entries, answers, and is told to stand.


class Handover(CallScene):
    """The leader tells its successor to stand for election. Without a ``target``, the leader has removed itself."""

    kind = "change"

    def __init__(self, facts: Facts, start: float, leader: str, target: str | None) -> None:
        super().__init__(facts, start, HANDOVER_FLIGHTS)
        self._leader = leader
        self._term = facts.term_of(leader)
        self._target = target
        self._has_failed = False

    def take(self, row: Row) -> None:
        match row:
            case (_, "transfer", self._leader, self._target, reason) if reason:
                self.has_outcome = self._has_failed = True
            case (_, "state", self._leader, role, _, _) if role != "leader" and self._target is not None:
                self.has_outcome = True  # The election, or the countdown after a crash, tells the rest.

    def is_being_read(self) -> bool:
        return self._target is not None and self.facts.now < self.start + READING_FLIGHTS * self.facts.flight

    def pace(self) -> float:
        if self.is_being_read():
            return super().pace()
        return self.facts.flight / STEP_WALL_SECONDS

    def is_over(self) -> bool:
        if self._target is None:
            return self._request() is None
        return super().is_over() or not self.facts.leads(self._leader, self._term)

    def _request(self) -> Mail | None:
        """Returns the message that tells the successor to stand, while it is on its way."""
        for mail in self.facts.on_the_way(self.start):
            if mail.src == self._leader and isinstance(mail.content, TimeoutNow):
                return mail
        return None

    def sentence(self) -> Sentence:
        leader, request = named(self._leader), self._request()
        if request is not None and not self.is_being_read():
            tells = f"{leader} tells {named(request.dst)} to stand for election at once"
            return Sentence(f"{tells}. So the group does not have to wait for an election timeout.")
        if self._target is None:
            return Sentence(f"{leader} has left the voters.")

        target = named(self._target)
        if self.is_being_read():
            return Sentence(f"The leader {leader} hands over to {target}. Meanwhile it takes no new commands.")
        if self._target not in self.facts.running():
            return Sentence(f"The leader {leader} hands over to {target}. But {target} is down or frozen.")
        return Sentence(f"The leader {leader} hands over to {target}. For that, {target} needs its whole log.")

    def message_words(self) -> dict[int, str]:
        request = self._request()
        if request is None or self.is_being_read():
            return {}
        return {request.number: "take over"}

    def ending(self) -> Ending | None:
        if self._target is None or not self.facts.leads(self._leader, self._term):
            return None

        leader, target = named(self._leader), named(self._target)
        if self._has_failed:
            text = f"{target} did not take over within an election timeout, so {leader} gave up the handover."
        else:
            text = f"{target} has not taken over yet. {leader} waits for it, for at most an election timeout."
        return Ending(Sentence(text), holds_clock=True)
