"""Tests clusters that get their peers from ``places``, and empty places. They are compared with explicit peers."""

import pickle
from random import Random

import numpy as np
import pandas as pd
import pytest

from groupkit import Cluster, Timeline, UnknownPeer, fork, replay, textbook
from groupkit.sim.places import Latencies
from tests.helpers import virtual
from tests.seeds import seeds

WITH_EMPTY = {"east": 2, "north": 0, "west": 1}


@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_counts_and_lists_give_the_same_run_as_explicit_peers(seed):
    random = Random(seed)
    counts = dict(zip(["west", "eu", "east"], random.sample([0, 1, 2, np.int64(2)], 3)))
    names = iter("abcde")
    lists = {place: [next(names) for _ in range(count)] for place, count in counts.items()}
    iterators = {place: iter(peers) for place, peers in lists.items()}
    total, digests = sum(counts.values()), set()
    for peers, places in (total, lists), (None, lists), (None, counts), (total, counts), (None, iterators):
        cluster = Cluster(peers, places=places, latency={("west", "east"): 0.04, ("eu", "east"): 0.03}, seed=seed)
        await cluster.clock.advance(3)
        assert list(cluster.places.items()) == list(lists.items())
        digests.add(cluster.timeline.digest())
    assert len(digests) == 1


@pytest.mark.parametrize(
    ("peers", "places", "expected"),
    [
        (None, {"w": ["w1"], "e": {"e2", "e1"}, "n": 0}, {"w": ["w1"], "e": ["e1", "e2"], "n": []}),
        (["z", "y", "x"], {"w": 1, "e": 2, "n": []}, {"w": ["z"], "e": ["y", "x"], "n": []}),
        (None, {1: 2, 2: 1}, {"1": ["a", "b"], "2": ["c"]}),
        (None, {"a": 1, "b": 0, "d": 2}, {"a": ["c"], "b": [], "d": ["e", "f"]}),
        (2, {"a": 1, "b": 1}, {"a": ["c"], "b": ["d"]}),
    ],
)
@virtual
async def test_places_get_their_peers_in_order_and_default_names_skip_the_places(peers, places, expected):
    assert Cluster(peers, places=places).places == expected
    assert Cluster(peers, places=places, node=textbook.Raft).places == expected


@pytest.mark.further
@pytest.mark.parametrize(("places", "last"), [({"w1": 25, "e1": 1}, "z"), ({"w1": 26, "e1": 1}, "n027")])
@virtual
async def test_counts_use_the_same_names_as_a_number_of_peers(places, last):
    assert Cluster(places=places).places["e1"] == [last]


@virtual
async def test_default_name_of_a_new_peer_skips_the_places():
    cluster = Cluster(places={"a": ["n1"], "b": ["n2"], "c": []})
    assert cluster.add_peer(place="a").id == "d"


@pytest.mark.parametrize(
    ("peers", "places", "error", "text"),
    [
        (None, None, TypeError, r"needs peers or places, but peers is None.*: write Cluster\(3\)"),
        (None, {"east": 0, "west": []}, ValueError, r"all places are empty \(east, west\)"),
        (None, {"east": 2, "west": ["c"]}, TypeError, "a count for 'east' and a list for 'west'"),
        (None, {"east": 2, "west": -1}, ValueError, "must be a count of 0 or more, not -1"),
        (None, {"east": 2.0}, TypeError, "or an integer count, not 2.0"),
        (None, {"east": True}, TypeError, "or an integer count, not True"),
        (None, {"east": [1, 2]}, TypeError, "string"),
        (None, {"east": 101}, ValueError, "from 1 to 100"),
        (None, {"east": ["x"], "west": ["x"]}, ValueError, "'x' is listed twice, in 'east' and in 'west'"),
        (None, {1: 1, "1": 1}, ValueError, "contains '1' twice"),
        (5, {"east": 2, "west": 2}, ValueError, "add up to 4, but there are 5 peers"),
        (3, {"east": 2, "west": 2}, ValueError, "add up to 4, but there are 3 peers"),
        (3, {"a": ["b"]}, ValueError, "'a' is already the name of a peer"),
        (None, {"new\nline": 1}, ValueError, "printable characters"),
        (None, {"x" * 41: 1}, ValueError, "1 to 40"),
        (3, [], TypeError, "places must be a dict"),
    ],
)
@virtual
async def test_places_that_do_not_determine_the_peers_are_refused(peers, places, error, text):
    with pytest.raises(error, match=text):
        Cluster(peers, places=places)


@pytest.mark.parametrize(
    ("verb", "arguments", "named"),
    [
        *((verb, ["north"], {}) for verb in ("kill", "restart", "freeze", "thaw", "isolate", "heal", "partition")),
        *((verb, ["a", "north"], {}) for verb in ("kill", "restart", "cut", "heal")),
        ("partition", [{"a", "north"}], {}),
        ("set_loss", [0.5, "north"], {}),
        ("set_latency", [0.5], {"between": ("east", "north")}),
    ],
)
@virtual
async def test_fault_on_an_empty_place_is_refused_and_changes_nothing(verb, arguments, named):
    cluster = Cluster(places=WITH_EMPTY)
    for call, first in (getattr(cluster, verb), []), (cluster.at, [0.01, verb]), (cluster.post, [verb]):
        with pytest.raises(ValueError, match=r"the place 'north' is empty.*add_peer\(place='north'\)"):
            call(*first, *arguments, **named)
    await cluster.clock.advance(0.02)
    assert not cluster.recorder.inputs


@virtual
async def test_client_on_an_empty_place_is_refused():
    cluster = Cluster(places=WITH_EMPTY)
    with pytest.raises(ValueError, match="the place 'north' is empty"):
        cluster.client(peer="north")
    with pytest.raises(UnknownPeer, match=r"'north' is a place, but .* pass one of a, b, c"):
        cluster["north"]
    assert not cluster.clients


async def run_that_fills_the_empty_place():
    cluster = Cluster(places=WITH_EMPTY, latency={("east", "north"): 0.07})
    await cluster.clock.advance(1)
    cluster.add_peer(place="north")
    cluster.client(every=1, peer="north")
    cluster.isolate("north")
    await cluster.clock.advance(1)
    return cluster


@virtual
async def test_place_that_was_filled_has_its_latencies_and_survives_a_replay(tmp_path):
    cluster = await run_that_fills_the_empty_place()
    assert cluster.link("a", "d").latency == (0.07, 0.07)
    cluster.timeline.save(tmp_path / "run")
    stored = Timeline.load(tmp_path / "run")
    assert replay(stored).timeline.digest() == cluster.timeline.digest()
    assert list(replay(stored, until=0.5).places.items()) == [("east", ["a", "b"]), ("north", []), ("west", ["c"])]


@virtual
async def test_fork_in_which_the_place_stays_empty_skips_its_client_and_its_fault():
    timeline = (await run_that_fills_the_empty_place()).timeline
    other = fork(timeline, without=timeline.faults().query("verb == 'add_peer'"))
    await other.clock.advance(1)
    assert other.timeline.faults().empty and not other.clients
    assert "cluster.client(peer='north') has become impossible" in other.timeline.origin


@virtual
async def test_table_of_places_needs_the_links_of_an_empty_place():
    names = list(WITH_EMPTY)
    table = pd.DataFrame([[1, 20, 40], [20, 1, None], [40, None, 1]], names, names) / 1000
    with pytest.raises(ValueError, match="no value for these links: north–west"):
        Cluster(places=WITH_EMPTY, latency=table)
    cluster = Cluster(places=WITH_EMPTY, latency=table.fillna(0.03))
    assert cluster.link(cluster.add_peer(place="north"), "c").latency == (0.03, 0.03)


def test_latencies_from_a_pickle_of_an_earlier_release_know_their_places():
    old = Latencies((0.01, 0.01), places={"a": "west", "b": "east", "c": "west"})
    del old.place_names
    assert pickle.loads(pickle.dumps(old)).peers_by_place() == {"west": ["a", "c"], "east": ["b"]}
