"""Tests which delay the opening of an outage's card reports. The answer follows from the times of the faults."""

from groupkit.timeline.postmortem import card_at
from tests.timeline.outage_scenarios import story


def test_opening_reports_the_long_lack_of_a_majority_but_not_the_normal_election_after_it():
    timeline = story(5, lambda cluster: cluster.kill("a", "b"), 25, lambda cluster: cluster.recover(), end=30)
    opening = "".join(card_at(timeline, 15).cause)

    assert "there was no majority for 20 of these" in opening
    assert "election" not in opening
