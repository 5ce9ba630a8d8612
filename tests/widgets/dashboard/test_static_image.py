"""Tests the static image of a dashboard that a saved notebook shows.

The SVG is parsed as XML, and its elements are compared with the scenario that each test sets up.
"""

import re
from xml.etree import ElementTree

import pytest

from groupkit import Cluster, Counter, Node, Rules, run
from groupkit.pictures.static import HEIGHT, RING
from groupkit.pictures.static import still as still_of
from groupkit_widgets.dashboard import static_image

ALL = ("controls", "topology", "timeline", "logs", "feed")


def drawn(cluster, parts=ALL):
    """Checks the size of the static image, and returns its root element and its SVG source."""
    svg = static_image.picture(cluster, parts)
    assert len(svg) < 200_000
    return ElementTree.fromstring(svg), svg


@pytest.mark.further(main=1)
@pytest.mark.parametrize("count", [1, 2, 5, 25, pytest.param(100, marks=pytest.mark.slow)])
def test_static_image_is_well_formed_before_an_election_and_after_faults_for_each_cluster_size(count):
    async def main():
        cluster = Cluster(count, machine=Counter)
        drawn(cluster)
        await cluster.when().leader_elected()
        cluster.kill(next(iter(cluster)))
        if count > 3:
            cluster.partition([peer.id for peer in list(cluster)[: count // 2]])
        await cluster.clock.advance(3)
        root, _ = drawn(cluster)
        assert root[0].text.startswith("1 peer, 0 to" if count == 1 else f"{count} peers, 0 to")
        assert static_image.text(cluster).startswith("1 peer at" if count == 1 else f"{count} peers at")

    run(main, seed=1)


def test_static_image_is_well_formed_if_a_shown_value_contains_control_characters():
    class Red(Node):
        shows = ("colour",)
        colour, role = "\x1b[31mred\x1b[0m\x00", "\x1b[1mbold"

    async def main():
        async with Cluster(2, node=Red) as cluster:
            await cluster.clock.advance(1)
            return still_of(cluster.timeline, ring=True)

    assert "red" in "".join(ElementTree.fromstring(run(main)).itertext())


def test_static_image_escapes_peer_names():
    async def main():
        cluster = Cluster(["<b>&", "plain", 'quo"te'])
        await cluster.when().leader_elected()
        root, svg = drawn(cluster)
        assert "<b>" not in svg and any(one.text == "<b>&" for one in root.iter())

    run(main, seed=1)


def test_static_image_and_its_text_show_the_new_leader_and_the_peer_that_is_down():
    async def main():
        cluster = Cluster(5, machine=Counter)
        leader = await cluster.when().leader_elected()
        await cluster[leader].group.execute(Counter.Increment(1))
        cluster.kill(leader)
        new = await cluster.when().leader_changed()
        root, _ = drawn(cluster)
        peers = [(one.get("class"), one.get("fill-opacity")) for one in root.findall("{*}rect[@fill-opacity]")]
        assert [look for look, opacity in peers if opacity == "1"] == ["fill-leader2 stroke-leader2"], "the new leader"
        assert [look for look, _ in peers].count("fill-term0 stroke-term0") == 1, "one is down"
        assert len(root.findall("{*}path[@class='fill-leader2']")) == 1, "one crown"
        assert f"{leader} is down" in root.itertext()
        words = static_image.text(cluster)
        assert f"{new} leads term" in words and f"{leader}: down" in words and f"{new}: leader, term" in words
        assert not drawn(cluster, ("timeline",))[0].findall("{*}path"), "no ring"

    run(main, seed=1)


@pytest.mark.slow
def test_static_image_stays_below_200_kb_after_3000_writes():
    async def main():
        cluster = Cluster(3, machine=Counter)
        group = cluster[await cluster.when().leader_elected()].group
        for n in range(3000):
            await group.execute(Counter.Increment(n))
        drawn(cluster)

    run(main, seed=1)


def test_static_image_shortens_long_peer_names_and_keeps_them_within_its_bounds():
    async def main():
        cluster = Cluster(["frankfurt-datacenter-1", "frankfurt-datacenter-2", "b", "x" * 40, "y" * 40])
        await cluster.when().leader_elected()
        root, _ = drawn(cluster, ("topology",))
        names = root.findall("{*}text")
        assert {"frankf…ter-1", "frankf…ter-2", "b"} <= {one.text for one in names}, "what differs is at the end"
        for one in names:
            half = 3.0 * len(one.text)
            assert half <= float(one.get("x")) <= RING - half
            assert 9 <= float(one.get("y")) < HEIGHT

    run(main, seed=1)


def test_static_image_draws_two_simultaneous_leaders_in_separate_rows():
    async def main():
        cluster = Cluster(5, quorum="bonded")
        await cluster.when().leader_elected()
        cluster.partition({"a", "b", "c"}, {"d", "e"})
        await cluster.clock.advance(10)
        root, svg = drawn(cluster)
        labels = [one for one in root.findall("{*}g/{*}text") if re.search("term", one.text or "")]
        assert len({one.get("y") for one in labels}) == 2 and "rules off" not in svg

    run(main, seed=3)


def test_static_image_and_its_text_list_the_disabled_rules():
    async def main():
        cluster = Cluster(3, rules=Rules().without("one_vote_a_term", "log_up_to_date"))
        said = "rules off: one_vote_a_term, log_up_to_date"
        assert said in drawn(cluster)[1] and said in static_image.text(cluster)

    run(main, seed=1)
