"""Lets a follower that sends its replies from a timer do so even while its clock is stopped.

The exercise's tests stop some clocks to prevent elections. However, a student's follower may send its reply from a
timer, for example after 10 ms to simulate a disk write. With a stopped clock it would never reply, and the test would
not reach its scenario. To avoid this, such a follower's short timers are fired immediately after each message. This
cannot break a correct solution, because Raft's safety does not depend on timing.

A bug that depends on the delay itself can only be found by tests that leave the clocks running.
"""

from __future__ import annotations

from typing import Any, Final

from groupkit.exercises.trial import STOPPED_RATE
from groupkit.nodes.node import Node

MAX_ANSWER_DELAY: Final = 0.1  # seconds; a timer that is longer than this never fires early
# Timers stop firing early after this many events and messages. Without this limit, a follower that repeats its pre-vote
# request from a short timer would loop for ever, because each reply would fire the timer again.
MAX_EVENTS_WITH_EARLY_TIMERS: Final = 5000


def answering_at_once(solution: type[Node], first_election: float) -> type[Node]:
    """Returns a subclass in which a follower with a stopped clock fires its short timers after each message.

    ``first_election`` is the shortest measured time that a new cluster running this solution took to elect a leader.
    """
    # The election timer must not count as short, even if the solution uses very short timeouts.
    short = min(MAX_ANSWER_DELAY, first_election / 2)

    def receive(self: Any, sender: str, kind: str, /, **fields: Any) -> None:
        solution.receive(self, sender, kind, **fields)
        host = self._host
        # Leaders and candidates are excluded. They repeat their requests from short timers, so each reply would trigger
        # more requests.
        is_stopped_follower = host.process.rate == STOPPED_RATE and self.role == "follower"
        if is_stopped_follower and host.world.serial < MAX_EVENTS_WITH_EARLY_TIMERS:
            for key, timer in list(host.timers.by_key.items()):
                if timer.longest <= short and host.timers.by_key.get(key) is timer:  # an earlier timer may cancel it
                    del host.timers.by_key[key]
                    # Call it directly rather than as a new event, because the test may inject its next fault right
                    # after the current event.
                    timer.function(self, *timer.arguments, **timer.named)

    return type(solution.__name__, (solution,), {"receive": receive})
