"""How many rounds a deep storm has: as many as take about three times as long as an ordinary storm.

Time is counted as *work*, in events, so that each computer plays the same rounds. An ordinary storm spends most of its
work on heartbeats. So a protocol with many of them gets many rounds, and one without timers gets few.
"""

from __future__ import annotations

from typing import Final

COST_IN_STORMS: Final = 3
FEWEST_ROUNDS: Final = 10
MOST_ROUNDS: Final = 60
SHARE_PER_RUN: Final = 0.1  # for a further run: its new cluster, and the seconds after its faults
# Measured with the protocols of ``benchmarks/known_mistakes``:
WORK_PER_ACTION: Final = 14
WORK_PER_TIMER_MESSAGE: Final = 3.5  # its arrival, the reply, and a timer that is set again
ORDINARY_SECONDS: Final = 25  # virtual seconds that an ordinary storm runs, on average
ORDINARY_FIXED_WORK: Final = 1200  # its actions, and its short storm


def share_spent(rounds: int, seconds: float, events: int, actions: int, timer_messages: int) -> float:
    """Returns the share of a deep storm's budget that a run with these counts has used; 1 or more is all of it.

    ``timer_messages`` are the messages that timers have sent.
    """
    ordinary = ORDINARY_FIXED_WORK + WORK_PER_TIMER_MESSAGE * timer_messages * ORDINARY_SECONDS / max(seconds, 1.0)
    by_work = (events + WORK_PER_ACTION * actions) / (COST_IN_STORMS * ordinary)
    return min(max(by_work, rounds / MOST_ROUNDS), rounds / FEWEST_ROUNDS)
