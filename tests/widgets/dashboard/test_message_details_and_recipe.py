"""Tests two responses to a dashboard's page: the details of a message, and the cell that recreates the cluster.

The expected texts are written by hand. The cell is also run, and its cluster's settings are compared with the
original's.
"""

import sys

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, Rules, StateMachine, run
from groupkit_widgets.dashboard import answers


def test_message_details_list_the_contents_and_then_the_arrival_time():
    async def main():
        cluster = Cluster(3, machine=Counter)
        leader = await cluster.when().leader_elected()
        await cluster.when().converged()
        other = next(peer.id for peer in cluster if peer.id != leader)
        reported = {}
        for n in range(8):
            cluster[leader].group.feed(Counter.Increment(n))
        cluster[other].group.feed(Counter.Increment(9))
        for _ in range(40):
            await cluster.clock.advance(0.002)
            for one in cluster.in_flight():
                reported.setdefault(one.kind, []).append({**answers.message(cluster, one.number), "number": one.number})
        append = max(reported["append"], key=lambda one: len(one["lines"]))
        assert append["lines"][0].startswith("8 entries after index")
        assert any(": +1, of term 1" in line for line in append["lines"])
        assert append["lines"][-1] == "… 3 more" and len(append["lines"]) == 8
        assert any("carries +9" in line for line in reported["forward"][0]["lines"])
        assert reported["append_reply"][0]["lines"][0].startswith("has everything up to")
        await cluster.clock.advance(1)
        gone = answers.message(cluster, append["number"])
        assert gone["lines"][-1].startswith("has arrived, at ")

    run(main, seed=1)


def test_message_details_report_that_a_message_was_dropped():
    async def main():
        cluster = Cluster(3, machine=Counter)
        await cluster.when().leader_elected()
        while not cluster.in_flight():
            await cluster.clock.advance(0.002)
        number = cluster.in_flight()[0].number
        cluster.drop_message(number)
        assert answers.message(cluster, number)["lines"][-1].startswith("did not arrive: dropped, at ")

    run(main, seed=1)


def test_message_details_say_so_if_the_recorder_does_not_have_the_message():
    async def main():
        cluster = Cluster(3, machine=Counter)
        await cluster.when().leader_elected()
        assert answers.message(cluster, 10**9)["lines"] == ["the recorder no longer has this message"]

    run(main, seed=1)


class Mine(StateMachine):
    def apply(self, command, ctx):
        pass


@pytest.mark.further(main=3)
@pytest.mark.parametrize(
    "options",
    [
        {},
        {"peers": 30},
        {"config": ConsensusConfig(quorum="members", voters=["a", "b", "c"])},
        {"peers": ["x", "it's"], "quorum": "bonded"},
        {"config": ConsensusConfig(heartbeat_interval=0.2, election_timeout=0.8, snapshot_every=20)},
        {"rules": Rules(pre_vote=False), "latency": 0.3, "machine": Mine},
        {"places": {"west": ["c", "a"], "east": ["b"]}, "latency": {("west", "east"): 0.04, ("a", "d"): (0.1, 0.2)}},
    ],
)
def test_setup_code_generated_by_the_dashboard_creates_a_cluster_with_the_same_settings(options):
    async def main():
        given = {"peers": 4, "machine": Counter, "seed": 5, **options}
        cluster = Cluster(given.pop("peers"), **given)
        scope = {"Mine": Mine}
        text = (
            answers.recipe(cluster).replace("from groupkit_widgets import Dashboard\n", "").replace("Dashboard(", "(")
        )
        exec(text, scope)
        meta, again = cluster.recorder.meta, scope["cluster"].recorder.meta
        assert {**meta, "group": ""} == {**again, "group": ""} and meta["group"] == again["group"]
        cluster.set_latency((0.2, 0.3))
        assert "latency=(0.2, 0.3)" in answers.recipe(cluster), "as it is now"

    run(main)


def test_code_generated_by_the_dashboard_uses_the_name_of_the_users_cluster_variable(monkeypatch):
    main_module = sys.modules["__main__"]

    async def main():
        cluster = Cluster(3, machine=Counter)
        assert "\ncluster = Cluster(" in answers.recipe(cluster), "it has no name there"
        monkeypatch.setattr(main_module, "_", cluster, raising=False)
        monkeypatch.setattr(main_module, "west", cluster, raising=False)
        assert "\nwest = Cluster(" in answers.recipe(cluster)

    run(main, seed=1)


def test_generated_cluster_setup_code_ignores_a_latency_that_was_set_for_only_one_peer():
    async def main():
        cluster = Cluster(3, latency=(0.01, 0.02))
        cluster.set_latency(0.2, peer="c")
        assert "latency=(0.01, 0.02)" in answers.recipe(cluster)
        cluster.set_latency((0.05, 0.06))
        cluster.set_latency(0.2, peer="c")
        assert "latency=(0.05, 0.06)" in answers.recipe(cluster)

    run(main, seed=1)
