"""Tests the labels of membership changes in the logs panel. The expected labels follow from the changes made."""

import pytest

import groupkit
from groupkit import Cluster, Counter
from groupkit.pictures.page import json_data
from tests.page import Page

pytestmark = pytest.mark.further


def log_after(story, peer, peers=5):
    """Returns the log of ``peer`` as the page labels it after the story."""
    runs = []

    async def main():
        async with Cluster(peers, machine=Counter, seed=7) as cluster:
            cluster.add_peer()
            await cluster.clock.advance(4)
            await story(cluster, cluster[cluster.leader()].group)
            await cluster.clock.advance(1)
            runs.append(json_data.whole_run(cluster.timeline))

    groupkit.run(main)
    (log,) = Page({**runs[0], "labelled": [peer]}).labelled
    return log


def test_log_cell_of_a_membership_change_names_the_added_and_removed_voters():
    async def story(_, group):
        await group.add_voter("f")
        await group.execute(Counter.Increment(3))
        await group.remove_voter("f")
        await group.change_voters(add=["f"], remove=["a"])

    assert [text for _, text, *_ in log_after(story, "c")["entries"][1:]] == ["+f", "+3", "−f", "+f −a", "new only"]


def test_logs_panel_labels_a_membership_change_with_the_voter_count_if_it_lacks_earlier_entries():
    async def story(_, group):
        await group.execute_many([Counter.Increment(1)] * (json_data.ENTRIES_SHOWN + 1))
        await group.add_voter("f")
        await group.remove_voter("a")

    assert [text for _, text, *_ in log_after(story, "c")["entries"][-2:]] == ["6 voters", "−a"]


def test_log_cell_shows_a_membership_change_even_if_the_peer_names_are_very_long():
    names = [f"server-in-a-far-datacentre-{number}" for number in range(7)]

    async def story(cluster, group):
        await group.remove_voter(names[0] if cluster.leader() != names[0] else names[1])

    log = log_after(story, names[2], peers=names)
    assert log["entries"][-1][1] in (f"−{names[0]}", f"−{names[1]}")
    assert len(log["terms"]) == 1
