"""Lets a follower that answers from a timer do so while its clock is stopped.

The test runs of the exercise stop some clocks to prevent elections. But a student's follower may send its answer
from a timer, for example 10 ms later to simulate a disk. With a stopped clock it would never answer, and the run would
not reach the state that it tests. So after each message, the short timers of such a follower fire at once. This cannot
break a correct solution: the safety of Raft does not depend on timing.

A mistake that needs the wait itself can only show in runs whose clocks go on.
"""

from __future__ import annotations

from typing import Any, Final

from groupkit.exercises.trial import STOPPED_RATE
from groupkit.nodes.node import Node

MAX_ANSWER_DELAY: Final = 0.1  # seconds; a timer that is longer than this never fires early
# After so many events and messages of a run, no timer fires early any more. This ends a loop: a follower may repeat its
# pre-vote request from a short timer, which each answer would fire again.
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
            for key, timer in list(host.timers.by_key.items()):
                if timer.longest <= short and host.timers.by_key.get(key) is timer:  # an earlier one may cancel it
                    del host.timers.by_key[key]
                    # Call it now, not as a new event: the test run may inject its next fault right after this event.
                    timer.function(self, *timer.arguments, **timer.named)

    return type(solution.__name__, (solution,), {"receive": receive})
