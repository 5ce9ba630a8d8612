"""Tests peers in several places, such as datacentres, with latencies between those places."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import matplotlib.pyplot as plt
import numpy as np
import pytest

from groupkit import Cluster, Counter, Network, Node, Timeline, replay
from groupkit.sim.places import Latencies
from groupkit.timeline import schema
from groupkit.timeline.analysis.links import Links
from tests.helpers import INC, virtual

PLACES = {"east": ["a", "b"], "west": ["c", "d"], "north": ["e"]}
LATENCY = {("east", "west"): 0.040, ("north", "west"): (0.060, 0.070), ("b", "e"): 0.001}
PAGE = Path(__file__).parents[2] / "docs" / "sweeps.md"


def three_places(**options: Any) -> Cluster:
    return Cluster(5, machine=Counter, places=PLACES, latency=LATENCY, **options)


def test_link_uses_the_latency_set_for_its_two_peers_or_else_that_between_their_datacentres() -> None:
    cluster = three_places()
    for ends, expected in {
        "ac": (0.04, 0.04), "db": (0.04, 0.04), "ec": (0.06, 0.07), "ce": (0.06, 0.07), "eb": (0.001, 0.001),
        "ab": (0.01, 0.015), "ae": (0.01, 0.015),
    }.items():  # fmt: skip
        assert cluster.link(*ends).latency == pytest.approx(expected), ends
    assert cluster.view()["wires"] == {}, "all links are as they were built"
    only_peers = Cluster(3, latency={("a", "b"): 0.5})
    assert only_peers.link("b", "a").latency == (0.5, 0.5)
    assert Cluster(5, places=PLACES, latency=0.5).link("a", "c").latency == (0.5, 0.5)


@virtual
async def test_commit_latency_depends_on_the_distance_to_the_majority() -> None:
    cluster = Cluster(3, machine=Counter, places={"east": ["a"], "west": ["b", "c"]}, latency={("east", "west"): 0.2})
    await cluster.when().leader_elected()
    for peer in cluster:
        await peer.group.execute(INC())
    frame = cluster.timeline.commands()
    assert list(frame["place"]) == ["east", "west", "west"]
    (where,) = cluster.timeline.leadership()["place"]
    assert where == ("east" if cluster.leader() == "a" else "west")
    assert frame["latency"][0] >= 0.4, "a round trip to the west"
    assert "place" not in Cluster(3).timeline.commands()


def test_set_latency_overrides_the_latencies_between_datacentres_and_none_restores_them() -> None:
    cluster = three_places()
    cluster.set_latency(0.04)
    changed = cluster.view()["wires"]
    assert len(changed) == 12, "8 of 20 had that latency before"
    assert {cluster.link(a.id, b.id).latency for a in cluster for b in cluster if a.id != b.id} == {(0.04, 0.04)}
    links = Links("abcde", Latencies.from_meta(cluster.timeline.meta))
    for row in cluster.recorder.rows:
        links.take(row)
    assert links.tuned.keys() == changed.keys()
    cluster.link("a", "b").loss = 0.5
    cluster.set_latency(None)
    assert cluster.link("a", "c").latency == (0.04, 0.04) and cluster.link("a", "b").latency == (0.01, 0.015)
    assert cluster.view()["wires"].keys() == {("a", "b")}, "only the loss is left"
    links.take(cluster.recorder.rows[-2])
    links.take(cluster.recorder.rows[-1])
    assert links.as_lists() == [["a", "b", None, [0.01, 0.015], 0.5, 0.0, 0.0]]
    assert "the latency of all links is as it was built now" in set(cluster.timeline.events()["text"])


@virtual
async def test_new_peer_can_join_a_datacentre_and_the_run_can_be_saved_and_replayed(tmp_path: Path) -> None:
    cluster = three_places()
    await cluster.when().leader_elected()
    cluster.add_peer("f", place="north")
    cluster.add_peer("g")
    assert cluster.link("f", "d").latency == pytest.approx((0.06, 0.07))
    assert cluster.link("g", "d").latency == (0.01, 0.015)
    await cluster["f"].group.execute(INC())
    cluster.set_latency(None)
    path = tmp_path / "run.timeline"
    cluster.timeline.save(path)
    loaded = Timeline.load(path)
    assert loaded.meta["places"] == {"east": ["a", "b"], "west": ["c", "d"], "north": ["e", "f"]}
    assert list(loaded.commands()["place"]) == ["north"]
    for again in (replay(cluster.timeline), replay(loaded)):
        assert again.timeline.digest() == cluster.timeline.digest()
        assert again.link("d", "f").latency == cluster.link("d", "f").latency
    with pytest.raises(ValueError, match="there is no place 'south': the places are east, west, north"):
        cluster.add_peer("h", place="south")
    with pytest.raises(ValueError, match="'west' is the name of a place: choose another name for the peer"):
        cluster.add_peer("west")


class Echo(Node):
    def on_start(self) -> None:
        self.heard: dict[str, float] = {}
        self.broadcast("hello")

    def on_hello(self, sender: str) -> None:
        self.heard[sender] = self.now


@virtual
async def test_latencies_between_datacentres_apply_to_custom_protocols() -> None:
    cluster = Cluster(5, node=Echo, places=PLACES, latency=LATENCY)
    assert cluster["a"].node.latency == (0.001, 0.07), "from the fastest to the slowest link"
    await cluster.clock.advance(1)
    heard = cluster["c"].node.heard
    assert heard["a"] == heard["b"] == 0.04 and heard["d"] <= 0.015 and 0.06 <= heard["e"] <= 0.07
    assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()


@pytest.mark.further(main=5)
@pytest.mark.parametrize(
    ("options", "text"),
    [
        (
            {"places": ["a"]},
            'places must be a dict such as {"east": 2, "west": 1} or {"east": ["a", "b"], "west": ["c"]}, not [\'a\']',
        ),
        (
            {"places": {"east": "ab"}},
            "places['east'] must be a list of peers such as [\"a\", \"b\"], or an integer count, not 'ab'",
        ),
        (
            {"places": {"": ["a"]}},
            "the name of a place must have 1 to 40 printable characters and must not be blank, not ''",
        ),
        ({"places": {"a": ["b"]}}, "'a' is already the name of a peer: choose another name for the place"),
        ({"places": {"east": ["z"]}}, "places['east'] contains 'z', but the peers are a, b, c, d, e"),
        (
            {"places": {"east": ["a"], "west": ["a"]}},
            "'a' is listed twice, in 'east' and in 'west': a peer can be in only one place",
        ),
        (
            {"latency": {("east", "south"): 1}},
            "latency refers to 'south', but the places are east, north, west, and the peers are a, b, c, d, e",
        ),
        (
            {"latency": {("a", "z"): 1}, "places": None},
            "latency refers to 'z', but there are no places (see places=), and the peers are a, b, c, d, e",
        ),
        (
            {"latency": {("east", "west"): 1, ("west", "east"): 2}},
            "the latency between 'east' and 'west' is specified twice, as (1.0, 1.0) and (2.0, 2.0): it applies to "
            "both directions, so specify it only once. To change only one direction, set cluster.link(a, b).latency",
        ),
        ({"latency": {("a", "b"): "40ms"}}, "between 'a' and 'b': latency is a number of seconds, not '40ms' (str)"),
        (
            {"latency": {("a", "b"): (3, 1)}},
            "between 'a' and 'b': latency (3, 1) has its lower bound above its upper one: swap them",
        ),
        (
            {"latency": {("east", "c"): 1}},
            "the latency key ('east', 'c') mixes a place and a peer: use two places or two peers",
        ),
        ({"latency": {("a", "a"): 1}}, "'a' has no link to itself: pass two different peers"),
        (
            {"latency": {"east": 1}},
            'each key of latency must be a pair of places or a pair of peers, such as ("east", "west"), not \'east\'',
        ),
    ],
)
def test_invalid_datacentres_and_latencies_are_refused_with_a_precise_message(
    options: dict[str, Any], text: str
) -> None:
    for kind in ({}, {"node": Echo}):
        with pytest.raises((TypeError, ValueError)) as refused:
            Cluster(5, **{"places": PLACES, **options, **kind})
        assert str(refused.value) == text


@pytest.mark.parametrize(
    ("meta", "text"),
    [
        ({"places": {"east": "ab"}}, "'ab' is not a list"),
        ({"places": {"": ["a"]}}, "'' is not a peer's name"),
        ({"places": [["a"]]}, "is not a table"),
        ({"latencies": [["east", "west", 0.04]]}, "is not a list of 4 values"),
        ({"latencies": [["east", "west", 0.04, -1]]}, "-1 is not a number of seconds"),
    ],
)
def test_invalid_datacentres_and_latencies_in_a_saved_run_are_refused(meta: dict[str, Any], text: str) -> None:
    with pytest.raises(ValueError, match=re.escape(text)):
        schema.meta(meta)


def test_network_refuses_a_dict_of_latencies() -> None:
    with pytest.raises(TypeError, match="latency is a number of seconds"):
        Network(latency={("a", "b"): 1})  # type: ignore[arg-type]


@pytest.mark.slow
def test_datacentre_example_in_the_manual_finds_the_placement_that_survives() -> None:
    section = PAGE.read_text(encoding="utf-8").split("\n## Datacentres\n")[1].split("\n## ")[0]
    (example,) = re.findall(r"```python\n(.*?)```", section, re.DOTALL)
    names: dict[str, Any] = {"__name__": "sweeps"}
    exec(compile(example, str(PAGE), "exec", dont_inherit=True), names)
    on_time = names["on_time"]
    survivors = on_time.loc[["2-2-1", "1-2-2"], ["west", "north"]].to_numpy()
    assert survivors == pytest.approx(np.full((2, 2), 0.9), abs=0.03)
    assert [*on_time["east"], *on_time.loc["3-1-1"]] == pytest.approx([1 / 3] * 6, abs=0.02)
    assert [ax.get_title() for ax in names["axes"].flat] == ["east", "west", "north"]
    plt.close(names["axes"][0, 0].figure)
