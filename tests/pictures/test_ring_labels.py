"""Tests the labels next to the peers of the ring, such as values and vote counts, against hand-written expectations."""

import pytest

from groupkit import Cluster, Counter, run, textbook
from groupkit.pictures.page.json_data import whole_run
from tests.page import Page
from tests.pictures.ring_labels import words, words_of
from tests.timeline.conftest import Story


@pytest.mark.parametrize("has_state_tab", [False, True])
@pytest.mark.parametrize("since, beside", [(None, {}), (9.9, {}), (5, {"c": ["behind"]})])
def test_cluster_diagram_shows_the_newest_state_only_without_a_state_tab_and_labels_a_peer_that_stays_behind(
    since, beside, has_state_tab
):
    story = Story("abc", config={"election_timeout": 2.0}).everybody(1, "a").committed(1)
    frame = whole_run(story.at(since or 1).committed(2, "ab" if since else "abc").at(10).timeline)
    frame["rows"] += [[10, "machine", name, [["", "1" if since and name == "c" else "2"]]] for name in "abc"]
    below = {} if has_state_tab else {"below": ["State at a: value = 2"]}
    assert words_of({**frame, "pace": 0.01, "has_state_tab": has_state_tab}) == {**below, **beside}


@pytest.mark.further(main=1)
@pytest.mark.parametrize("size, dead", [(2, ""), (5, "ad"), (9, "a")])
def test_cluster_diagram_shows_no_labels_for_peers_that_are_down(size, dead):
    async def main():
        cluster = Cluster(size, machine=Counter)
        for name in dead:
            cluster.kill(name)
        await cluster["b"].group.execute(Counter.Increment(3))
        await cluster.clock.advance(1)
        assert words(cluster) == {"below": [f"State at {cluster.leader()}: value = 3"]}

    run(main, seed=1)


def test_cluster_diagram_labels_a_candidate_with_its_vote_count_term_and_joint_voters():
    frame = whole_run(Story("abc").state("a", "candidate", 1).at(1).timeline)
    frame["rows"] += [[1, "ballot", "a", [False, ["a"], []]], [1, "voters", "a", ["a", "b"], ["a", "b", "c"]]]
    assert words_of({**frame, "changing": True})["a"] == ["1 vote, needs 2", "term 1", "voters abc", "and ab"]


@pytest.mark.parametrize(
    "size, sides, tallies",
    [
        (6, ["abc", "def"], dict.fromkeys("cf", "3 pre-votes, needs 4")),
        (5, ["ab", "cd", "e"], {**dict.fromkeys("bd", "2 pre-votes, needs 3"), "e": "1 pre-vote, needs 3"}),
    ],
)
def test_cluster_diagram_counts_pre_votes_in_a_partition_against_a_majority_of_all_voters(size, sides, tallies):
    async def main():
        cluster = Cluster(size, machine=Counter)
        cluster.partition(*map(set, sides))
        await cluster.clock.advance(8)
        assert words(cluster) == {
            "below": ["State at a: value = 0"],
            **{name: [text] for name, text in tallies.items()},
        }

    run(main, seed=1)


def test_cluster_diagram_shows_the_vote_of_a_peer_only_during_an_election():
    async def main():
        cluster = Cluster(3, node=textbook.Raft)
        leader = await cluster.when().leader_elected()
        assert sum(f"vote = {leader}" in lines for lines in words(cluster).values()), "no follower knows the result yet"
        await cluster.clock.advance(0.2)
        assert words(cluster) == {}

    run(main, seed=1)


def test_cluster_diagram_draws_isolation_as_a_partition_but_labels_a_peer_cut_off_link_by_link():
    async def main():
        cluster = Cluster(3)
        cluster.isolate("c")
        await cluster.clock.advance(5)
        assert Page(whole_run(cluster.timeline)).sides == [["a", "b"], ["c"]] and "cut off" not in words(cluster)["c"]
        cluster.heal()
        cluster.cut("a", "c")
        cluster.cut("b", "c")
        await cluster.clock.advance(1)
        assert Page(whole_run(cluster.timeline)).sides == [["a", "b", "c"]] and "cut off" in words(cluster)["c"]

    run(main)
