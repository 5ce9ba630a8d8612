"""Tests that the feed says once that a leader has stepped down. The expected times come from ``leadership()``."""

import random

import pytest

from groupkit import Cluster, run, textbook
from groupkit.timeline.content.feed import FeedWriter, whole_feed
from groupkit_widgets.dashboard.step_captions import effects_of
from tests.seeds import seeds


def step_downs(lines):
    return [(time, peers[0]) for time, _, peers, text, *_ in lines if "no longer leads" in text]


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.parametrize("node", [None, textbook.Raft])
def test_feed_has_one_line_for_each_leadership_that_does_not_end_in_a_crash(node, seed):
    async def main():
        cluster, crashes = Cluster(3, node=node, seed=seed), []
        for fault in random.Random(seed).sample(["freeze", "isolate", "kill"] * 2, 6):
            await cluster.clock.advance(10)
            leader = await cluster.when().leader_elected()
            getattr(cluster, fault)(leader)
            crashes += [cluster.clock.now] if fault == "kill" else []
            await cluster.clock.advance(10)
            cluster.recover()
        await cluster.clock.advance(10)
        return cluster, crashes

    cluster, crashes = run(main)
    ended = cluster.timeline.leadership().query("not open").sort_values("end")
    ended = ended[~ended["end"].isin(crashes)]
    expected = [(round(end, 6), leader) for end, leader in zip(ended["end"], ended["leader"])]
    assert len(expected) >= 4 and step_downs(whole_feed(cluster.recorder.rows, [], 10_000)) == expected

    live_lines, writer = [], FeedWriter(100)
    for row in cluster.recorder.rows:  # A live dashboard continues with a new writer after each update.
        writer.take(row)
        live_lines += writer.as_json()
        writer = writer.continuation(100)
    assert step_downs(live_lines) == expected


@pytest.mark.parametrize(
    "old_term, new_term, sentence",
    [(1, 2, "a no longer leads: it follows b in term 2"), (None, None, "a no longer leads: it follows b")],
)
def test_feed_and_the_caption_of_a_step_word_a_step_down_once(old_term, new_term, sentence):
    elected, deposed = (1.0, "state", "a", "leader", old_term, "a"), (2.0, "state", "a", "follower", new_term, "b")
    assert whole_feed([elected, deposed], [], 10)[1:] == [[2.0, "state", ["a"], sentence, new_term or 0]]
    writer = FeedWriter(10)
    writer.take(elected)
    assert effects_of([deposed], writer) == [sentence]


@pytest.mark.parametrize("role, leader", [("down", None), ("peer", "a")])
def test_leader_without_terms_does_not_step_down_if_it_crashes_or_still_leads(role, leader):
    rows = [(1.0, "state", "a", "leader", None, "a"), (2.0, "state", "a", role, None, leader)]
    assert step_downs(whole_feed(rows, [], 10)) == []
