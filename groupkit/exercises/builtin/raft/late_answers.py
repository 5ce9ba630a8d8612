"""Lets a follower that answers from a timer do so while its clock is stopped.

The runs stop clocks to hold elections back. That also holds back an answer which waits for a timer, as in a solution
that simulates a disk, collects its answers, or polls. Then the runs would miss their situations, and with them the
mistakes. So a message lets the short timers of such a follower run out at once. Raft is safe whenever timers run out.

A mistake that needs the wait itself can only show in runs whose clocks go on.
"""

from __future__ import annotations

from typing import Any, Final

from groupkit.exercises.trial import STOPPED_RATE
from groupkit.nodes.node import Node

MAX_ANSWER_DELAY: Final = 0.1  # seconds: no longer timer counts as the delay of an answer
# After so many events and messages of a run, no timer fires early any more: a follower may repeat a pre-vote.
MAX_EVENTS_WITH_EARLY_TIMERS: Final = 5000


def answering_at_once(solution: type[Node], first_election: float) -> type[Node]:
    """Returns a subclass whose followers run their short timers after each message, while their clocks are stopped.

    ``first_election`` is the time within which a new group of this solution has had a leader.
    """
    # The election timer must not count as short, however quick the solution is.
    short = min(MAX_ANSWER_DELAY, first_election / 2)

    def receive(self: Any, sender: str, kind: str, /, **fields: Any) -> None:
        solution.receive(self, sender, kind, **fields)
        host = self._host
        # Leaders and candidates repeat their requests from short timers, so each answer would cause further ones.
        is_stopped_follower = host.process.rate == STOPPED_RATE and self.role == "follower"
        if is_stopped_follower and host.world.serial < MAX_EVENTS_WITH_EARLY_TIMERS:
            for key, timer in list(host.timers.items()):
                if timer.longest <= short and host.timers.get(key) is timer:  # an earlier one may cancel it
                    del host.timers[key]
                    timer.function(self, *timer.arguments, **timer.named)  # in this event: a run may act right after it

    return type(solution.__name__, (solution,), {"receive": receive})
