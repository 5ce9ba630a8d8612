"""Tests which place ``faults()`` names for a setting of links. The expected place is the one that was passed."""

from random import Random

import pandas as pd
import pytest

from groupkit import Cluster, fork
from tests.helpers import virtual
from tests.place_scripts import random_places
from tests.seeds import seeds

TWO = {"east": ["a", "b", "c"], "west": ["d", "e"]}


@pytest.mark.further(main=3)
@pytest.mark.parametrize("seed", seeds(10))
@virtual
async def test_setting_and_its_repair_never_name_another_place_than_the_call(seed):
    random = Random(seed)
    places = random_places(random)
    place, other = random.sample(list(places), 2)
    verb = random.choice(["set_loss", "set_latency"])
    named = {"between": (place, other)} if len(places) > 2 and random.random() < 0.5 else {"peer": place}
    cluster = Cluster(places=places)
    cluster.at(0.1, verb, 0.3, **named)
    if verb == "set_loss":
        cluster.at(0.3, "recover")
    else:  # ``recover`` resets the latency of all links, so its row names no place.
        cluster.at(0.3, verb, None, **named)
    await cluster.clock.advance(0.4)

    assert cluster.timeline.faults().place.tolist() == [place, place]
    in_excerpt = cluster.timeline.last(0.2).faults()
    assert len(in_excerpt) == 2
    for row in in_excerpt.itertuples():
        if len(places) == 2 or "between" in named:
            assert pd.isna(row.place) and pd.isna(row.peer) and repr(place) in row.args and repr(other) in row.args
        else:
            assert row.place == place


async def places_of_losses(*calls):
    cluster = Cluster(places=TWO)
    for call in calls:
        await cluster.clock.advance(0.1)
        cluster.set_loss(*call) if call else cluster.recover()
    return [None if pd.isna(place) else place for place in cluster.timeline.faults().place]


@virtual
async def test_repair_has_the_place_of_the_latest_setting():
    assert await places_of_losses((0.3, "east"), (0.5, "west"), ()) == ["east", "west", "west"]
    assert await places_of_losses((0.3, "west"), (), (0.5, "east"), ()) == ["west", "west", "east", "east"]


@virtual
async def test_repair_of_all_links_stays_one_row():
    assert await places_of_losses((0.3, "west"), (0,)) == ["west", None]


@virtual
async def test_fork_without_the_faults_of_one_place_keeps_the_repair_of_the_other():
    cluster = Cluster(places=TWO)
    cluster.set_loss(0.5, "west")
    cluster.kill("east")
    cluster.at(1, "recover")
    await cluster.clock.advance(2)
    other = fork(cluster.timeline, without=cluster.timeline.faults().query("place == 'east'"))
    await other.clock.advance(2)
    assert other.timeline.faults()[["place", "open"]].values.tolist() == [["west", False]] * 2


@pytest.mark.parametrize("back", [0.1, 0.3])
@virtual
async def test_directions_with_different_values_are_not_one_call(back):
    cluster = Cluster(3)
    cluster.link("a", "b").loss = 0.2
    cluster.link("b", "a").loss = back
    assert cluster.timeline.faults().verb.tolist() == ["link", "link"]


@virtual
async def test_latencies_that_are_restored_in_another_order_are_one_call():
    cluster = Cluster(3, latency=0.01)
    for source, destination in "ac", "ab", "ca", "ba":
        cluster.link(source, destination).latency = 0.01
    assert cluster.timeline.faults()[["verb", "peer"]].values.tolist() == [["set_latency", "a"]]


@virtual
async def test_setting_that_restores_the_default_does_not_give_its_place_to_the_next_one():
    assert await places_of_losses((0, "west"), (0, "east")) == ["west", "east"]


@pytest.mark.parametrize("places", [{"east": 1, "west": 1}, {"east": 1, "west": 1, "north": 1}])
@virtual
async def test_excerpt_names_no_place_for_a_setting_of_all_links(places):
    cluster = Cluster(places=places)
    cluster.at(0.1, "set_loss", 0.3)
    await cluster.clock.advance(0.4)
    in_excerpt, in_run = cluster.timeline.last(0.2).faults(), cluster.timeline.faults()
    assert in_excerpt.args.tolist() == in_run.args.tolist() and in_excerpt.place.isna().all()
