"""Limits the number of rounds in a deep storm, so that they take about three times as long as an ordinary storm.

The cost is measured as *work*, which is a count of events rather than real time, so every computer runs the same
rounds. An ordinary storm spends most of its work on heartbeats. A protocol with many heartbeats therefore gets many
rounds, and a protocol without timers gets few.
"""

from __future__ import annotations

from typing import Final

COST_IN_STORMS: Final = 3
FEWEST_ROUNDS: Final = 10
MAX_ROUNDS: Final = 60
# The fraction of the budget that each further run costs, for its new cluster and the time after its faults.
SHARE_PER_RUN: Final = 0.1
# Measured with the protocols of ``benchmarks/known_mistakes``:
WORK_PER_ACTION: Final = 14
WORK_PER_TIMER_MESSAGE: Final = 3.5  # covers its arrival, the reply, and resetting a timer
ORDINARY_SECONDS: Final = 25  # the average duration of an ordinary storm, in virtual seconds
ORDINARY_FIXED_WORK: Final = 1200  # the work for an ordinary storm's actions and its short storm


def share_spent(rounds: int, seconds: float, events: int, actions: int, timer_messages: int) -> float:
    """Returns the fraction of a deep storm's budget that a run with these counts has used.

    A value of 1 or more means that the budget is exhausted. ``timer_messages`` is the number of messages that timer
    handlers have sent.
    """
    ordinary = ORDINARY_FIXED_WORK + WORK_PER_TIMER_MESSAGE * timer_messages * ORDINARY_SECONDS / max(seconds, 1.0)
    by_work = (events + WORK_PER_ACTION * actions) / (COST_IN_STORMS * ordinary)
    return min(max(by_work, rounds / MAX_ROUNDS), rounds / FEWEST_ROUNDS)
