"""Imitates the tests of a user's project. ``test_old_pytest.py`` runs them with old versions of pytest."""

import pytest

SEEN = []


def test_before():
    assert SEEN == []


@pytest.mark.seeds(2)
def test_with_seeds(seed):
    SEEN.append(seed)


def test_after():
    assert SEEN == [0, 1]
