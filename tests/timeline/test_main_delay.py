"""Tests which delay the opening of an outage's card reports. The answer follows from the times of the faults."""

from groupkit.timeline.postmortem import card_at
from tests.timeline.outage_scenarios import story


def test_outage_explanation_opens_with_the_long_lack_of_a_majority_and_not_the_normal_election():
    timeline = story(5, lambda cluster: cluster.kill("a", "b"), 25, lambda cluster: cluster.recover(), end=30)
    opening = "".join(card_at(timeline, 15).cause)

    assert "there was no majority for 20 of these" in opening
    assert "election" not in opening
