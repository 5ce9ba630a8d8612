"""Tests faults and clients that name a place.

The generated scripts are compared with the same faults on single peers and links (see ``tests/place_scripts.py``).
"""

import gzip
import json
from itertools import permutations
from random import Random

import pandas as pd
import pytest

from groupkit import Cluster, Counter, GroupTerminated, Node, Timeline, UnknownPeer, fork, replay
from tests.helpers import virtual
from tests.place_scripts import (
    VERBS,
    course_of,
    fault_and_repair,
    on_peers_and_links,
    played,
    random_places,
    random_script,
)
from tests.seeds import seeds

PLACES = {"east": ["a", "b"], "west": ["c", "d"], "eu": ["e"]}


def regions(places=PLACES):
    return Cluster(5, places=places, machine=Counter, seed=1)


def both(text):
    return {link for one in text.split() for link in (one, one[::-1])}


def cut_links(cluster):
    return {a + b for (a, b), wire in cluster.view()["wires"].items() if wire["cut"]}


def lossy_links(cluster):
    return {a.id + b.id for a, b in permutations(cluster, 2) if cluster.link(a, b).loss}


def saved_version(timeline, path):
    timeline.save(path)
    return json.loads(gzip.decompress(path.read_bytes()).splitlines()[0])["version"]


AROUND_EAST, AROUND_WEST = both("ac ad ae bc bd be"), both("ac ad bc bd ce de")


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", seeds(28))
@virtual
async def test_calls_with_places_give_the_run_of_the_calls_on_their_peers_live_replayed_and_forked(seed, tmp_path):
    places, calls = random_script(seed)
    expected = course_of(await played(places, on_peers_and_links(places, calls)))
    cluster = await played(places, [[call] for call in calls], scheduled=seed // len(VERBS) % 2)
    assert course_of(cluster) == expected

    cluster.timeline.save(tmp_path / "run")
    loaded = Timeline.load(tmp_path / "run")
    pd.testing.assert_frame_equal(loaded.faults(), cluster.timeline.faults())
    assert replay(loaded).timeline.digest() == cluster.timeline.digest()
    other = fork(loaded, Random(seed).uniform(0, 10))
    await other.clock.advance(loaded.end - other.clock.now)
    assert course_of(other) == expected


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(21))
@virtual
async def test_fork_without_the_rows_of_one_place_gives_the_run_with_only_the_fault_of_the_other(seed):
    random = Random(seed)
    places = random_places(random)
    left_out, kept, *third = random.sample(sorted(places), len(places))
    verb = VERBS[seed % len(VERBS)]
    if verb in ("cut", "partition") and not third:  # The second call would only repeat the first, and have no row.
        verb = "isolate"
    unwanted, _ = fault_and_repair(random, verb, left_out, [kept, *third][-1])
    fault, repair = fault_and_repair(random, verb, kept, [left_out, *third][-1])
    steps = random.choice([[[unwanted, fault], [], [repair]], [[unwanted], [fault], [repair]]])
    run = (await played(places, steps, scheduled=seed % 2)).timeline

    other = fork(run, without=run.faults().query("place == @left_out"))
    await other.clock.advance(run.end - other.clock.now)
    remaining = [[call for call in step if call is not unwanted] for step in steps]
    assert course_of(other) == course_of(await played(places, remaining))
    assert left_out in run.faults().place.tolist() and left_out in other.timeline.origin


@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        ([("isolate", "east"), ("heal", None, "east")], set()),
        ([("isolate", "east"), ("heal", "east", "west")], both("ae be")),
        ([("isolate", "east"), ("cut", "a", "b"), ("cut", "c", "e"), ("heal", "east")], both("ab ce")),
        ([("isolate", "east"), ("isolate", "west"), ("heal", "east")], AROUND_WEST),
        ([("isolate", "east"), ("isolate", "west"), ("heal", "c", "e"), ("heal", "east")], both("ac ad bc bd de")),
        ([("isolate", "west"), ("heal",), ("isolate", "east"), ("heal", "east")], set()),
        ([("isolate", "east"), ("isolate", "c"), ("heal", "east")], both("ac bc cd ce")),
        ([("isolate", "a"), ("isolate", "east"), ("heal", "east")], both("ab ac ad ae")),
        ([("isolate", "e"), ("heal", "eu")], set()),
        ([("isolate", "east"), ("heal", "a", "c"), ("isolate", "east"), ("heal", "east")], set()),
        ([("partition", "east", "west")], AROUND_EAST | AROUND_WEST),
        ([("partition", ["east", "c"])], both("ad ae bd be cd ce")),
        ([("cut", "c", "east", True)], {"ca", "cb"}),
    ],
)  # fmt: skip
@virtual
async def test_cut_links_agree_with_the_open_rows_of_the_run_and_of_an_excerpt(calls, expected):
    cluster = regions()
    for verb, *arguments in calls:
        getattr(cluster, verb)(*arguments)
    await cluster.clock.advance(0.2)
    assert cut_links(cluster) == expected
    for run in cluster.timeline, cluster.timeline.last(0.1):
        is_isolated = run.faults().query("open and verb == 'isolate' and place == 'east' and peer.isna()").size > 0
        assert run.faults().open.any() == bool(expected)
        assert not is_isolated or ("heal", "east") not in calls


def test_place_stands_for_its_current_peers():
    cluster = regions()
    cluster.places["east"].clear()
    assert (cluster.add_peer("f", place="east").place, cluster.add_peer("g").place) == ("east", None)
    assert cluster.places == {**PLACES, "east": ["a", "b", "f"]} and Cluster(3).places == {}
    cluster.kill("east", "e")
    cluster.restart("e", "west")
    assert [peer.id for peer in cluster if not peer.alive] == ["a", "b", "f"]


def test_numbered_place_can_be_passed_as_a_number():
    cluster = Cluster(3, places={0: ["a", "b"], 1: ["c"]})
    cluster.kill(0, 1)
    cluster.restart("a", 1)
    cluster.isolate(0)
    assert [peer.alive for peer in cluster] == [True, False, True] and cut_links(cluster) == both("ac bc")
    with pytest.raises(UnknownPeer, match=r"0 is a place.*a, b"):
        cluster.drift(0, 2)


@virtual
async def test_scheduled_fault_of_a_place_includes_a_peer_that_is_added_before_it_is_due():
    cluster = regions()
    cluster.at(0.1, "kill", "west")
    cluster.at(0.5, "freeze", iter([cluster["e"], "east"]))
    cluster.at(0.5, "kill", "c", "d")
    cluster.at(0.5, "set_loss", 0.5, between=("east", cluster["e"]))
    cluster.at(0.5, "set_loss", 0.5, "c")
    cluster.at(0.2, "add_peer", "f", place="east")
    cluster.at(0.2, "add_peer", "g", place="west")
    await cluster.clock.advance(0.4)
    assert not cluster["f"].frozen
    await cluster.clock.advance(0.2)
    assert [peer.id for peer in cluster if peer.frozen] == ["a", "b", "e", "f"] and cluster["g"].alive
    assert lossy_links(cluster) == both("ae be fe ca cb cd ce")


@virtual
async def test_at_passes_keywords_to_faults_methods_and_functions():
    cluster, seen = regions(), []
    cluster.at(0.1, "cut", "east", "c", one_way=True)
    cluster.at(0.1, "kill", peer="eu")
    cluster.at(0.2, "restart", "eu", wipe=True)
    cluster.at(0.1, cluster.set_loss, loss=0.2, between=("c", "d"))
    cluster.at(0.1, "set_latency", 0.2, peer=None)
    cluster.at(0.1, lambda cluster, *, function: seen.append(function), function="hello")
    cluster.at(0.1, cluster["a"].group.execute, Counter.Increment(1), timeout=None)
    await cluster.clock.advance(0.3)
    assert cut_links(cluster) == {"ac", "bc"} and lossy_links(cluster) == both("cd")
    assert cluster.link("a", cluster.add_peer("f")).latency == (0.2, 0.2)
    assert cluster.timeline.faults().query("verb == 'restart'").args.tolist() == ["'wipe'"]
    assert seen == ["hello"] and len(cluster.timeline.commands()) == 1


@pytest.mark.parametrize(
    ("error", "text", "call"),
    [
        (UnknownPeer, "the places are: east, west, eu", lambda cluster: cluster.kill("east", "wset")),
        (TypeError, "where you would pass a peer", lambda cluster: cluster.at(1, "set_loss", 0.1, place="east")),
        (ValueError, "overlap, because both include 'b'", lambda cluster: cluster.cut("east", "b")),
        (ValueError, "overlap", lambda cluster: cluster.heal("east", "east")),
        (ValueError, "'a' appears on two sides", lambda cluster: cluster.partition("east", ["a"])),
        (TypeError, "once for each peer or place", lambda cluster: cluster.isolate("east", "west")),
        (UnknownPeer, "wset", lambda cluster: cluster.set_loss(0.3, between=("east", "wset"))),
        (TypeError, "must be a pair", lambda cluster: cluster.set_loss(0.3, between="eu")),
        (TypeError, "must be a pair", lambda cluster: cluster.set_latency(0.3, between=("east", "west", "eu"))),
        (TypeError, "not both", lambda cluster: cluster.set_loss(0.3, "eu", between=("east", "west"))),
        (TypeError, "at most one peer", lambda cluster: cluster.set_loss(0.3, "east", "west")),
        (TypeError, "pass between=", lambda cluster: cluster.at(1, "set_loss", 0.3, "east", "west")),
        (TypeError, "set_loss.*betwen", lambda cluster: cluster.at(1, "set_loss", 0.3, betwen=("east", "west"))),
        (TypeError, "restart takes a peer", lambda cluster: cluster.at(1, "restart", wipe=True)),
        (TypeError, "kill.*wipe", lambda cluster: cluster.at(1, "kill", "east", wipe=True)),
    ],
)
def test_wrong_call_is_refused_and_changes_nothing(error, text, call):
    cluster = regions()
    with pytest.raises(error, match=text):
        call(cluster)
    assert not cluster.recorder.inputs


@pytest.mark.parametrize(
    "call",
    [
        lambda cluster: cluster["east"],
        lambda cluster: cluster.peer("east"),
        lambda cluster: cluster.link("east", "c"),
        lambda cluster: cluster.slow_disk("east", 1),
        lambda cluster: cluster.at(1, "drift", "east", 2),
        lambda cluster: cluster.at(1, "link", "c", "east", "loss", 0.5),
        lambda cluster: cluster.timeout_now("east"),
        lambda cluster: cluster["c"].group.transfer_leadership("east"),
        lambda cluster: cluster["c"].group.add_voter("east"),
        lambda cluster: cluster["c"].group.change_voters(remove=["east"]),
    ],
)
@virtual
async def test_call_for_a_single_peer_refuses_a_place_and_lists_its_peers(call):
    with pytest.raises(UnknownPeer, match=r"'east' is a place.*pass one of a, b$"):
        call(regions())


@virtual
async def test_client_fails_over_within_its_place_and_never_leaves_it():
    cluster = regions()
    cluster.timeout_now("a")
    await cluster.clock.advance(1)
    cluster.client(rate=10, peer="west")
    cluster.at(0.55, "kill", "c")
    cluster.at(1.55, "kill", "d")
    cluster.at(2.55, "add_peer", "f", place="west")
    await cluster.clock.advance(4)
    writes = cluster.timeline.commands()
    assert writes.query("outcome == 'committed'").origin.unique().tolist() == ["c", "d", "f"]
    assert set(writes.origin) == {"c", "d", "f"}
    assert set(writes.query("2.6 < submitted < 3.5").outcome) == {"offline"}
    other = fork(cluster.timeline, 0.5)
    await other.clock.advance(4.5)
    assert other.timeline.digest() == cluster.timeline.digest()


@virtual
async def test_fork_leaves_out_one_of_two_equal_calls_at_the_same_time():
    cluster = regions()
    for verb in "isolate", "heal", "isolate":
        cluster.at(0.1, verb, "east")
    await cluster.clock.advance(0.2)
    other = fork(cluster.timeline, without=cluster.timeline.faults().iloc[2])
    await other.clock.advance(0.2)
    assert other.timeline.faults().verb.tolist() == ["isolate", "heal"]


@virtual
async def test_closed_cluster_refuses_to_schedule_a_fault():
    cluster = regions()
    await cluster.close()
    with pytest.raises(GroupTerminated):
        cluster.at(1, "kill", "east")


class Silent(Node):
    pass


class Echo(Node):
    def on_client_request(self, request, value):
        request.reply(value)


@virtual
async def test_client_of_a_place_uses_only_the_nodes_that_take_requests():
    cluster = Cluster({"a": Silent, "b": Echo, "c": Silent}, places={"east": ["a", "b"], "west": ["c"]})
    assert cluster.client(peer="east", command=1).peer == "b"
    with pytest.raises(TypeError, match="no peer in 'west' takes requests: pass one of b"):
        cluster.client(peer="west", command=1)


@pytest.mark.parametrize(
    ("call", "version"),
    [
        (("kill", "east"), 9),
        (("at", 5, "freeze", "east"), 9),
        (("set_loss", 0.2, "east"), 9),
        (("isolate", "a"), 9),
        (("partition", ["a", "b"]), 9),
        (("client", 1, "a"), 9),
        (("isolate", "east"), 12),
        (("heal", "east"), 12),
        (("at", 5, "cut", "a", "west"), 12),
        (("partition", "east"), 12),
        (("client", 1, "east"), 12),
    ],
)
@virtual
async def test_run_is_saved_in_format_12_only_if_a_recorded_call_names_a_place(call, version, tmp_path):
    cluster = regions()
    verb, *arguments = call
    getattr(cluster, verb)(*arguments)
    assert saved_version(cluster.timeline, tmp_path / "run") == version
    await cluster.clock.advance(0.2)
    has_row = call == ("isolate", "east")
    assert saved_version(cluster.timeline.last(0.1), tmp_path / "excerpt") == (12 if has_row else 9)
