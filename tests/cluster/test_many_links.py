"""Tests the calls and arguments that configure many links together, such as ``set_loss`` and ``set_latency``."""

import re
from itertools import permutations
from random import Random

import pandas as pd
import pytest
from matplotlib.text import Text

from groupkit import Cluster, UnknownPeer, fork, replay
from tests.helpers import led, virtual

PAIRS = list(permutations("abcd", 2))


def settings(cluster):
    return {pair: {"loss": cluster.link(*pair).loss, "latency": cluster.link(*pair).latency[0]} for pair in PAIRS}


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("seed", range(4))
@virtual
async def test_set_loss_and_set_latency_change_all_links_or_those_of_one_peer(seed):
    """A dict of the expected settings is updated alongside the cluster."""
    random, cluster = Random(seed), Cluster(4, latency={("a", "b"): 0.03})
    built, expected = settings(cluster), settings(cluster)
    for _ in range(12):
        name, value = random.choice([("loss", 0), ("loss", 0.1), ("latency", 0.2), ("latency", None)])
        peer = random.choice([None, "a", "c"])
        if random.random() < 0.5:
            getattr(cluster, f"set_{name}")(value, peer=peer)
        else:
            cluster.at(0.1, f"set_{name}", value, peer)
        await cluster.clock.sleep(0.25)
        for pair in PAIRS:
            if peer in (None, *pair):
                expected[pair][name] = built[pair][name] if value is None else value
        assert settings(cluster) == expected
    assert settings(replay(cluster.timeline)) == expected
    other = fork(cluster.timeline, without=cluster.timeline.faults())
    await other.clock.advance(3)
    cluster.recover()
    assert settings(other) == settings(cluster) == built


@virtual
async def test_fork_without_one_set_loss_call_applies_later_calls_to_all_their_links():
    cluster = Cluster(4)
    cluster.set_loss(0.3, "a")
    await cluster.clock.sleep(1)
    cluster.set_loss(0.3)
    cluster.at(1, cluster.set_latency, 0.2, "b")
    other = fork(cluster.timeline, without=cluster.timeline.faults().query("time == 0"))
    for each in (cluster, other):
        await each.clock.advance(3)
    assert settings(other) == settings(cluster)


@pytest.mark.slow
@virtual
async def test_timeline_plot_has_one_label_per_set_loss_or_set_latency_call():
    cluster, _ = await led(5)
    cluster.set_loss(0.1)
    cluster.set_latency(0.2, peer="c")
    await cluster.clock.sleep(10)
    cluster.recover()
    figure = cluster.timeline.plot().figure
    figure.canvas.draw()
    labels = [text.get_text() for text in figure.findobj(Text) if re.search("loss|latency", text.get_text())]
    headline = "10 % packet loss for 10 s and 200 ms latency at c for 10 s: no outage"
    assert sorted(labels) == ["10 % packet loss for 10 s", headline, "200 ms latency at c for 10 s"]


@pytest.mark.parametrize("verb", ["set_loss", "set_latency"])
@pytest.mark.parametrize("arguments, error", [((-1, "a"), ValueError), ((0.1, "x"), UnknownPeer)])
@virtual
async def test_set_loss_and_set_latency_refuse_invalid_arguments_when_called_or_scheduled(verb, arguments, error):
    cluster = Cluster(3)
    with pytest.raises(error):
        getattr(cluster, verb)(*arguments)
    with pytest.raises(error):
        cluster.at(1, verb, *arguments)
    assert cluster.recorder.inputs == []


@pytest.mark.further
@virtual
async def test_square_dataframe_sets_the_latency_of_each_link():
    plain = pd.DataFrame([[-1 if a == b else a * b / 100 for a in range(1, 5)] for b in range(1, 5)])
    frame = plain.set_axis(list("abcd")).set_axis(list("abcd"), axis=1)
    expected = settings(Cluster(4, latency={pair: frame.loc[pair] for pair in PAIRS}))
    triangle = frame.where([[a < b for a in range(4)] for b in range(4)])
    for given in (plain, frame, frame[list("dcab")], triangle, triangle.astype("Float64")):
        assert settings(replay(Cluster(4, latency=given).timeline)) == expected
    places = {name.upper(): [name] for name in "abcd"}
    assert settings(Cluster(4, places=places, latency=frame.rename(index=str.upper, columns=str.upper))) == expected
    with pytest.raises(ValueError, match="index_col=0"):
        Cluster(4, latency=frame.reset_index())
    with pytest.raises(ValueError, match=r"1.0 from 'a' to 'b', but 0.02 in the opposite direction"):
        Cluster(4, latency=triangle.fillna(1))


@virtual
async def test_errors_for_guessed_cluster_arguments_and_attributes_show_the_right_call():
    right = "Cluster(..., config=ConsensusConfig(election_timeout=1.0), rules=Rules(pre_vote=False))"
    with pytest.raises(TypeError, match=re.escape(right)):
        Cluster(5, pre_vote=False, election_timeout=1.0)
    with pytest.raises(TypeError, match=r"unexpected keyword argument 'colour'$"):
        Cluster(5, colour="red")
    for name, hint in [
        ("network", "the cluster itself"),
        ("slow", "set_latency"),
        ("pause", "freeze.*clock.pause"),
        ("remove", "remove_voter"),
        ("add", "add_peer"),
    ]:
        with pytest.raises(AttributeError, match=hint):
            getattr(Cluster(3), name)


@virtual
async def test_cluster_view_shows_an_earlier_latency_change_on_the_links_of_a_newly_added_peer():
    cluster = Cluster(3)
    cluster.set_latency(0.2)
    cluster.add_peer("d")
    assert [wire["latency"] for wire in cluster.view()["wires"].values()] == [(0.2, 0.2)] * 12
