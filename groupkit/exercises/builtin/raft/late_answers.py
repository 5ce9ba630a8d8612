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

SHORT: Final = 0.1  # seconds: less than a usual election timeout
MOST_HURRIED: Final = 5000  # events and messages of a run. Then timers wait again: a follower may repeat a pre-vote


def answering_at_once(solution: type[Node]) -> type[Node]:
    """Returns a subclass whose followers run their short timers after each message, while their clocks are stopped."""

    def receive(self: Any, sender: str, kind: str, /, **fields: Any) -> None:
        solution.receive(self, sender, kind, **fields)
        host = self._host
        # Leaders and candidates repeat their requests from short timers, so each answer would cause further ones.
        if host.process.rate == STOPPED_RATE and self.role == "follower" and host.world.serial < MOST_HURRIED:
            for key, timer in list(host.timers.items()):
                if timer.longest <= SHORT and host.timers.get(key) is timer:  # an earlier one may cancel it
                    del host.timers[key]
                    timer.function(self, *timer.arguments, **timer.named)  # in this event: a run may act right after it

    return type(solution.__name__, (solution,), {"receive": receive})
