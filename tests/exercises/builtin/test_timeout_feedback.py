"""Tests that the timeout exercise says whether a failing timeout is too short, too long or not random enough.

The flaws of each range are listed by hand.
"""

import pytest

from groupkit import exercises

FLAWS = ("too short", "too long", "not random enough")


@pytest.mark.slow(main=2)
@pytest.mark.parametrize(
    "part, times, flaws",
    [
        (0, (20, 40), ["too long"]),
        (0, (1, 1), ["not random enough"]),
        (0, (1, 1.0001), ["not random enough"]),
        (0, (4, 8), ["too long"]),
        (0, (10, 10), ["too long", "not random enough"]),
        (0, (0.0501, 0.053), ["too short"]),
        (2, (0.06, 0.4), ["too short"]),
        (2, (0.2, 0.2), ["too short", "not random enough"]),
        (0, None, []),
    ],
)
def test_timeout_feedback_names_exactly_the_flaws_of_the_election_timeout(part, times, flaws, monkeypatch):
    class Mine(exercises.timeout.Start):
        def election_timeout(self):
            return times or (self.random.uniform(20, 30), 40)

    monkeypatch.setattr(exercises.timeout, "_parts", exercises.timeout._parts[part : part + 1])
    (result,) = exercises.timeout.check(Mine).parts
    assert not result.passed and result.text.startswith("where messages take")
    assert [flaw for flaw in FLAWS if flaw in result.text] == flaws, result.text
