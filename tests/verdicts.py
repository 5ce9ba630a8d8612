"""Assertions about storms and searches that have no verdict."""

import re

from groupkit import Storm


def assert_no_verdict(result, pattern):
    """Asserts that ``result`` is neither a pass nor a violation, for a reason that matches ``pattern``."""
    assert not result
    if isinstance(result, Storm):
        assert result.unknown and str(result).startswith("NO VERDICT: "), str(result)
        assert not result.shrunk() and repr(result).startswith("<no verdict: ")
        assert re.search(pattern, result.harm), result.harm
    else:
        assert result.verdict == "gave up" and result.why.startswith("no violation was found, but "), result.why
        assert re.search(pattern, result.why), result.why
