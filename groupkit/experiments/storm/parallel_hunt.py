"""Runs the storms of a hunt's ``Schedule`` in worker processes, for ``groupkit storm --budget``.

The storms begin in the order of the schedule, and are counted in that order, whichever finishes first. A hunt therefore
reports the same first failure with any number of workers.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import FIRST_COMPLETED, Future, wait
from time import monotonic

from groupkit.experiments.storm.schedule import Schedule, Turn
from groupkit.internal import progress


def results_in_order[Result](
    schedule: Schedule, start: Callable[[Turn], Future[Result]], workers: int, budget: float
) -> Iterator[tuple[Turn, Future[Result]]]:
    """Yields each turn with its finished future. ``start`` passes a storm to a worker.

    It keeps ``workers`` storms running, and starts none after ``budget`` seconds, except to complete the first round.
    """
    begun, turns = monotonic(), schedule.turns()
    started: deque[tuple[Turn, Future[Result]]] = deque()  # those that have not been yielded
    running: set[Future[Result]] = set()
    first_round_left = len(schedule.kinds)

    while True:
        share = (monotonic() - begun) / budget
        progress.report(schedule.progress_text(), share)
        while (share < 1 or first_round_left > 0) and len(running) < workers:
            turn = next(turns)
            first_round_left -= 1
            future = start(turn)
            started.append((turn, future))
            running.add(future)
        if not started:
            return

        _, running = wait(running, return_when=FIRST_COMPLETED)
        while started and started[0][1] not in running:
            yield started.popleft()
