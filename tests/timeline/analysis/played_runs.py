"""Plays a random run for the tests of log entries."""

from functools import cache

from groupkit import run
from tests.timeline.live_logs import repaired_run


@cache
def played(kind, seed):
    cluster, live = run(lambda: repaired_run(kind, seed))
    return cluster.timeline, live
