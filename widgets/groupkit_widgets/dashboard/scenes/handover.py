"""The ``Handover`` scene, in which a leader lets another peer take over (section 3.10 of Ongaro's dissertation).

It begins with a leadership transfer, or when a leader has committed its own removal. It ends when the successor starts
an election. The ``Election`` scene then replaces it, so this scene has an ending only if the handover is stuck or
fails.
"""

from __future__ import annotations

from groupkit.raft.messages import TimeoutNow
from groupkit.sim.recorder import Row
from groupkit_widgets.dashboard.scenes.facts import Facts, Mail
from groupkit_widgets.dashboard.scenes.log_gap import agree_at
from groupkit_widgets.dashboard.scenes.scene import CallScene
from groupkit_widgets.dashboard.scenes.words import Sentence, named

HANDOVER_FLIGHTS = 3  # Enough for the successor to get the last entries, respond, and be told to take over.


class Handover(CallScene):
    """Shows the leader telling its successor to start an election. ``target`` is None if the leader removed itself."""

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
                self.has_outcome = True  # The election, or the countdown after a crash, shows the rest.

    def is_being_read(self) -> bool:
        return self._target is not None and super().is_being_read()

    def is_over(self) -> bool:
        if self._target is None:
            return self._request() is None
        is_blocked = not self.is_being_read() and self._obstacle(self._target) is not None
        return super().is_over() or is_blocked or not self.facts.leads(self._leader, self._term)

    def _obstacle(self, target: str) -> str | None:
        """Returns why the leader cannot hand over to ``target``, or None if nothing is in the way."""
        if self._request() is not None and self.facts.state.links.carries((self._leader, target)):
            return _why_not_running(self.facts, target)  # The target can start an election without replying.
        return why_unreachable(self.facts, self._leader, target)

    def _request(self) -> Mail | None:
        """Returns the message that tells the successor to start an election, while it is in flight."""
        for mail in self.facts.on_the_way(self.start):
            if mail.src == self._leader and isinstance(mail.content, TimeoutNow):
                return mail
        return None

    def sentence(self) -> Sentence:
        leader, request = named(self._leader), self._request()
        if request is not None and not self.is_being_read():
            return Sentence(self._about_request(request.dst))
        if self._target is None:
            return Sentence(f"{leader} has left the voters.")

        target = named(self._target)
        if self.is_being_read():
            return Sentence(f"The leader {leader} hands over to {target}. Meanwhile it takes no new commands.")
        peers = self.facts.peers
        if not agree_at(peers[self._target].log, peers[self._leader].log, peers[self._leader].log.last):
            return Sentence(f"{target} lacks entries, so {leader} must bring its log up to date before handing over.")
        return Sentence(f"The leader {leader} waits for {target} to take over.")

    def _about_request(self, successor: str) -> str:
        tells = f"{named(self._leader)} tells {named(successor)} to start an election immediately."
        obstacle = self._obstacle(successor)
        if obstacle is not None:
            return f"{tells} But {obstacle}."
        if not self.facts.reach(successor).is_majority:
            return f"{tells} But {named(successor)} cannot reach a majority."
        return f"{tells} So the group does not have to wait for an election timeout."

    def message_words(self) -> dict[int, str]:
        request = self._request()
        if request is None or self.is_being_read():
            return {}
        return {request.number: "take over"}

    def ending(self) -> Sentence | None:
        if self._target is None or not self.facts.leads(self._leader, self._term):
            return None

        leader, target = named(self._leader), named(self._target)
        if self._has_failed:
            return Sentence(f"{target} did not take over within an election timeout, so {leader} gave up the handover.")

        obstacle = self._obstacle(self._target)
        cause = f"{target} has not taken over yet" if obstacle is None else f"The handover is stuck, because {obstacle}"
        return Sentence(f"{cause}. {leader} takes no new commands for up to an election timeout.")


def why_unreachable(facts: Facts, leader: str, target: str) -> str | None:
    """Returns "b is down" or a similar phrase, or None if the leader can exchange messages with ``target``."""
    cut_off = None if facts.are_linked(leader, target) else f"{named(target)} is cut off from {named(leader)}"
    return _why_not_running(facts, target) or cut_off


def _why_not_running(facts: Facts, name: str) -> str | None:
    if name in facts.running():
        return None
    return f"{named(name)} is {'frozen' if facts.peers[name].is_frozen else 'down'}"
