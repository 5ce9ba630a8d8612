"""Tests that ``groupkit.textbook.Raft`` stays short, and works in basic scenarios from the Raft paper.

The tests in ``tests/experiments`` search it for bugs.
"""

import pytest

from groupkit import Cluster, OutcomeUnknown
from groupkit.cluster.errors import Refused
from groupkit.textbook import Raft
from tests.helpers import others, virtual
from tests.repository import tree


def test_textbook_raft_implementation_has_at_most_200_lines():
    assert len((tree.ROOT / "groupkit" / "textbook.py").read_text(encoding="utf-8").splitlines()) <= 200


@virtual
async def test_textbook_raft_keeps_replicating_after_the_leader_crashes():
    cluster = Cluster(5, node=Raft, seed=1)
    first = await cluster.when().leader_elected()
    assert await cluster[first].request("x") == 1
    follower = others(cluster, first)[0]
    with pytest.raises(Refused) as refused:
        await cluster[follower].request("y")
    assert refused.value.reason == first
    cluster.kill(first)
    second = await cluster.when().leader_elected()
    assert second != first
    assert await cluster[second].request("y") == 2
    cluster.restart(first)
    await cluster.when().holds(lambda nodes: len(nodes) == 5 and all(node.committed == 2 for node in nodes))
    assert {tuple(command for _, command in peer.node.log) for peer in cluster} == {("x", "y")}


@virtual
async def test_textbook_raft_replaces_entries_that_only_an_isolated_leader_has():
    cluster = Cluster(3, node=Raft, seed=2)
    former = await cluster.when().leader_elected()
    cluster.isolate(former)
    lost = cluster[former].request("lost")
    await cluster.when().holds(lambda nodes: any(node.role == "leader" and node.id != former for node in nodes))
    leader = next(peer for peer in cluster if peer.id != former and peer.node.role == "leader")
    assert await leader.request("kept") == 1
    cluster.heal()
    with pytest.raises(Refused) as refused:
        await lost
    assert refused.value.reason == leader.id
    assert [command for _, command in cluster[former].node.log] == ["kept"]


@virtual
async def test_8_textbook_raft_commits_entries_of_an_earlier_term_only_with_the_next_command():
    """Unlike in section 8 of the paper, a new leader appends no no-op. The module's docstring documents this."""
    cluster = Cluster(3, node=Raft, seed=1)
    first = await cluster.when().leader_elected()
    answer = cluster[first].request("x")
    await cluster.when().holds(lambda nodes: all(len(node.log) == 1 for node in nodes))
    cluster.kill(first)
    with pytest.raises(OutcomeUnknown, match="may have taken effect"):
        await answer
    second = await cluster.when().leader_elected()
    await cluster.clock.advance(5)
    assert (len(cluster[second].node.log), cluster[second].node.committed) == (1, 0)
    assert await cluster[second].request("y") == 2
    assert cluster[second].node.committed == 2
