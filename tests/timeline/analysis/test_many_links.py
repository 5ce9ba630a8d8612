"""Tests the analysis of calls that set many links, each of which is recorded as a row for each direction.

The expected faults come from the links of the live cluster. The expected bars come from a reader that updates them
after every row.
"""

import cProfile
import pstats
from itertools import permutations
from random import Random

import pytest

import groupkit
from groupkit import Cluster
from groupkit.timeline.analysis.outages import fault_history_of
from groupkit.timeline.content.bars.bar import FAULT
from groupkit.timeline.content.bars.run_bars import RunBars, run_bars_of, with_ends_of_settings
from groupkit.timeline.recording import Recording
from tests.seeds import seeds

PLACES = {"east": ["a", "b"], "west": ["c", "d"], "north": ["e"]}
PEERS = "abcde"


def change_links(cluster, random):
    """Makes one random call that sets links, or that can end their settings."""
    one, other = random.sample(PEERS, 2)
    where = random.choice(
        [{}, {"peer": one}, {"peer": "east"}, {"between": (one, other)}, {"between": ("east", "west")}]
    )
    match random.randrange(8):
        case 0 | 1 | 2:
            cluster.set_loss(random.choice([0, 0.1, 0.1, 0.2]), **where)
        case 3 | 4:
            cluster.set_latency(random.choice([0.02, 0.03]), **where)
        case 5:
            cluster.link(one, other).loss = random.choice([0, 0.1])
        case 6:
            cluster.cut(one, other)
        case 7:
            cluster.recover()


def generated_run(seed, after_each_call=lambda cluster: None):
    async def main():
        random = Random(seed)
        async with Cluster(5, places=PLACES, seed=seed) as cluster:
            for _ in range(12):
                await cluster.clock.advance(0.3)
                for _ in range(random.randint(1, 3)):
                    change_links(cluster, random)
                    after_each_call(cluster)
            await cluster.clock.advance(0.3)
        return cluster.timeline

    return groupkit.run(main)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", seeds(20))
def test_losses_in_effect_and_the_longest_latency_match_the_live_links(seed):
    def compare(cluster):
        history = fault_history_of(Recording(cluster.recorder))
        links = {pair: cluster.link(*pair) for pair in permutations(PEERS, 2)}
        settings = [fault for fault in history.lasting if fault.verb == "link" and fault.args[1] == "loss"]
        found = sorted(((fault.peer, fault.args[0]), fault.args[2]) for fault in settings)
        assert found == [(pair, link.loss) for pair, link in links.items() if link.loss]
        assert history.longest_latency == max(max(link.latency) for link in links.values())
        assert history.mark_at(cluster.clock.now).lasting == history.lasting

    generated_run(seed, compare)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", seeds(20))
def test_fault_bars_are_the_same_if_they_are_updated_after_every_row(seed):
    def visible(reader):
        bars = [bar for bar in reader.board.since(0) if bar.style == FAULT and bar.end > bar.start]
        return sorted(bars, key=repr)

    recorder = generated_run(seed).recorder
    row_by_row = RunBars(recorder)
    for row in recorder.rows:
        for each in with_ends_of_settings([row]):
            row_by_row.take(each)
    assert visible(run_bars_of(recorder)) == visible(row_by_row) != []


@pytest.mark.further
@pytest.mark.parametrize("call", ["set_loss", "set_latency"])
def test_cost_of_explaining_a_setting_grows_only_with_the_number_of_links(call):
    def function_calls(count):
        async def main():
            names = [f"p{number}" for number in range(count)]
            async with Cluster(names, places={"east": names[::2], "west": names[1::2]}, seed=1) as cluster:
                await cluster.when().leader_elected()
                getattr(cluster, call)(0.02, peer="east")
                cluster.kill(cluster.leader())
                await cluster.clock.advance(3)
                cluster.recover()
            return cluster.timeline

        timeline = groupkit.run(main)
        with cProfile.Profile() as profile:
            run_bars_of(timeline.recorder)
            repr(timeline.explain())
        return pstats.Stats(profile).total_calls

    function_calls(4)  # imports the modules
    assert function_calls(32) < 7 * function_calls(16), "twice the peers have four times the links"
