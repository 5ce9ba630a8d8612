"""Provides the seeds for tests with generated cases. Set ``GROUPKIT_TEST_SEEDS=500`` to use at least 500 per test."""

import os


def seeds(count: int, first: int = 0) -> range:
    """Returns ``count`` seeds from ``first`` on, or as many as GROUPKIT_TEST_SEEDS says if that is more."""
    wanted = int(os.environ.get("GROUPKIT_TEST_SEEDS") or 0)
    return range(first, first + max(count, wanted))
