"""Which outage, wait and latency a card describes when there are several to choose from.

The expected values come from the DataFrames of the run, or from the arguments of its faults.
"""

import random
import re

import pytest

from groupkit.pictures.page import card_data
from groupkit.timeline.analysis.downtime.evidence import Evidence
from tests.seeds import seeds
from tests.timeline.outage_scenarios import story


def kill_all(cluster):
    for peer in cluster:
        cluster.kill(peer.id)


def recover(cluster):
    cluster.recover()


def test_explain_at_a_time_prefers_the_outage_that_contains_it_to_a_longer_one_nearby():
    first = story(4, kill_all, 14, recover, end=20).outages().iloc[-1]
    just_after = first.end + 0.001
    timeline = story(4, kill_all, 14, recover, just_after, kill_all, just_after + 1, recover, end=24)
    longer, shorter = timeline.outages().tail(2).itertuples()
    assert longer.duration > shorter.duration and shorter.start - longer.end < 0.002

    assert timeline.explain(at=shorter.start + 0.001).start == shorter.start


def test_outage_explanation_reports_the_longest_of_several_client_waits():
    # The client at b cannot write again until b restarts, long after the other client has.
    clients = [{"every": 0.2, "peer": "a"}, {"every": 0.2, "peer": "b"}]
    steps = 4, kill_all, 6, lambda cluster: [cluster.restart(name) for name in "ac"], 15, recover
    timeline = story(*steps, clients=clients)
    waits = timeline.outages(clients=True).query("end > 4")
    assert waits.duration.max() > waits.duration.min() + 3

    text = " ".join(str(timeline.explain(at=5)).split())
    reported = re.search(r"Client 2 had no success for ([\d.]+) s \(the longest of 2 waits\)", text)
    assert reported, text
    assert float(reported[1]) == pytest.approx(waits.duration.max(), abs=0.5)


@pytest.mark.parametrize("seed", seeds(3))
def test_outage_explanation_computes_round_trip_times_from_the_most_recently_set_latency(seed):
    everywhere, on_link = random.Random(seed).sample([0.02, 0.05, 0.1, 0.2], 2)
    timeline = story(
        3,
        lambda cluster: cluster.set_latency(everywhere),
        4,
        lambda cluster: setattr(cluster.link("a", "b"), "latency", on_link),
        end=6,
    )
    evidence = Evidence(timeline, 3)
    assert evidence.round_trip("a", "b", 3.5) == pytest.approx((2 * everywhere, 2 * everywhere))
    assert evidence.round_trip("a", "b", 5) == pytest.approx((on_link + everywhere,) * 2)  # a link has one direction
    assert evidence.round_trip("a", "c", 5) == pytest.approx((2 * everywhere, 2 * everywhere))


def test_exported_html_page_keeps_the_explanations_of_the_longest_outages_if_it_cannot_keep_all(monkeypatch):
    monkeypatch.setattr(card_data, "MAX_SAVED_CARDS", 2)
    steps = []
    for start, seconds_down in (4, 5), (14, 1), (20, 8), (34, 2):
        steps += start, kill_all, start + seconds_down, recover
    cards = card_data.saved_cards(story(*steps, end=42), since=0)
    assert sorted(card["start"] for card in cards) == [4, 20]


def test_explain_ends_a_period_without_outages_at_the_time_when_the_latency_is_lowered():
    timeline = story(8, lambda cluster: cluster.set_latency(0.001), clients=[{"every": 0.5}], end=12)
    assert (timeline.explain(at=6).end, timeline.explain(at=10).start) == (8, 8)
