"""Tests that bonds and tables show a cut immediately, although peers notice it only after missed heartbeats."""

import pytest

from groupkit import Cluster, run


@pytest.mark.parametrize("quorum", ["members", "bonded"])
def test_cut_bond_is_displayed_as_not_yet_noticed_until_it_closes(quorum):
    async def main():
        async with Cluster(3, quorum=quorum) as cluster:
            await cluster.when().leader_elected()
            bond, bonds = cluster.bond("a", "b"), cluster["b"].group.bonds()

            def shown():
                return repr(bond), repr(bonds), bonds._repr_html_(), cluster._repr_html_()

            assert not any("cut" in text for text in shown())
            assert "bond number" in bonds._repr_html_()
            bond.cut()
            await cluster.clock.advance(1)
            assert bond.is_up()
            assert [text.count("cut, not yet noticed") for text in shown()] == [1, 1, 1, 2]
            await cluster.clock.advance(10)
            assert repr(bond).endswith("down>")
            assert not any("not yet noticed" in text for text in shown())

    run(main, seed=1)


def test_healing_a_bond_leaves_the_other_links_cut():
    async def main():
        async with Cluster(3) as cluster:
            bonds = [cluster.bond(*pair) for pair in ("ab", "ac", "bc")]
            for bond in bonds:
                bond.cut()
            bonds[0].heal()
            await cluster.clock.advance(15)
            assert [len(peer.group.bonds()) for peer in cluster] == [1, 1, 0]

    run(main, seed=1)


@pytest.mark.parametrize(
    ("fault", "state"),
    [
        (lambda cluster: cluster.partition({"a"}), "cut, not yet noticed"),
        (lambda cluster: cluster.cut("<b>", "a", one_way=True), "cut only from <b> to a"),
        (lambda cluster: cluster.cut("a", "<b>", one_way=True), "cut only from a to <b>"),
        (lambda cluster: cluster.kill("<b>"), "down, not yet noticed"),
        (lambda cluster: cluster.freeze("<b>"), "frozen, not yet noticed"),
    ],
)
def test_bond_repr_shows_each_kind_of_fault_until_it_is_repaired(fault, state):
    async def main():
        async with Cluster(["a", "<b>", "c"]) as cluster:
            bonds = cluster["a"].group.bonds()
            fault(cluster)
            assert repr(bonds["<b>"]).endswith(f", {state}>")
            assert "<b>" not in bonds._repr_html_()
            assert ("1 cut one way" in cluster._repr_html_()) == ("only" in state)
            cluster.recover()
            await cluster.clock.advance(1)
            assert repr(bonds) == "<bonds of a: <b>, c>"

    run(main, seed=1)
