"""Tests how waits find the leader of a custom protocol, whose roles and terms may differ from those of Raft."""

import asyncio

import pytest

from groupkit import Cluster, Node, fork
from tests.helpers import virtual


def protocol(first, then):
    """Returns a node class. A peer that takes over has the role ``first``, and one second later the role ``then``."""

    class Replica(Node):
        def __init__(self):
            self.term, self.leader, self.role = 0, None, "backup"

        def on_start(self):
            self.after(1.0 + self.peers.index(self.id), self.take_over)

        def take_over(self):
            self.term, self.leader, self.role = self.term + 1, self.id, first
            self.after(1.0, self.serve)
            self.beat()

        def serve(self):
            self.role = then

        def beat(self):
            self.broadcast("alive", term=self.term)
            self.after(0.2, self.beat)

        def on_alive(self, sender, term):
            self.term, self.leader = term, sender
            self.on_start()

    return Replica


@pytest.mark.further(main=2)
@pytest.mark.parametrize("role", ["leader", "primary", "Primary", "MASTER", "coordinator"])
@virtual
async def test_waits_status_apps_forks_and_timeline_recognise_other_names_for_the_leader_role(role):
    cluster, jobs = Cluster(3, node=protocol(role, role)), []

    @cluster.on_leader
    async def job(peer):
        jobs.append(peer.id)
        await asyncio.Event().wait()

    assert await cluster.when().leader_elected(timeout=9) == cluster.leader() == cluster.status().leader == "a"
    await cluster.clock.advance(2)
    cluster.kill("a")
    assert await cluster.when().leader_changed(timeout=9) == cluster.leader() == "b"
    assert "led by b" in repr(cluster.status())
    assert cluster.timeline.leadership()["leader"].tolist() == jobs == ["a", "b"]
    assert fork(cluster.timeline, without="all").leader() == "a"


@virtual
async def test_leader_elected_waits_while_the_leader_has_a_recovering_role_and_the_status_says_why():
    cluster = Cluster(3, node=protocol("recovering", "leader"))
    elected = cluster.when().leader_elected()
    await cluster.clock.advance(1.5)
    assert not elected.done() and cluster.leader() is None
    assert "a is its own leader, but its role is 'recovering'" in repr(cluster.status())
    assert cluster[await elected].node.role == "leader"


@pytest.mark.parametrize(("term", "names_itself"), [((1, "a"), True), (1, False)])
@virtual
async def test_wait_for_a_leader_finds_a_custom_node_whose_term_is_a_ballot_or_whose_leader_field_is_unset(
    term, names_itself
):
    class Late(Node):
        def __init__(self):
            self.role, self.term, self.leader = "follower", term, None

        def on_start(self):
            self.after(2 if self.id == "a" else 1, self.decide)

        def decide(self):
            self.role = "leader" if self.id == "a" else "follower"
            self.leader = "a" if names_itself or self.id != "a" else None

    cluster = Cluster(3, node=Late)
    assert (await cluster.when().leader_elected(timeout=5), cluster.clock.now) == ("a", 2)


@pytest.mark.parametrize(("first", "record"), [(-1, True), (0, False)])
@virtual
async def test_wait_for_convergence_of_custom_nodes_resolves_only_when_the_last_one_has_committed(first, record):
    class Slow(Node):
        def __init__(self):
            self.role, self.term, self.leader, self.committed = "follower", 1, "a", first

        def on_start(self):
            self.after(1 + self.peers.index(self.id), self.commit)

        def commit(self):
            self.committed += 1

    cluster = Cluster(3, node=Slow, record=record)
    await cluster.clock.sleep(1.5)
    await cluster.when().converged(timeout=5)
    assert cluster.clock.now == 3


@virtual
async def test_leader_is_found_if_nodes_set_their_role_in_on_start():
    class Fixed(Node):
        def on_start(self):
            self.role, self.term, self.leader = "leader" if self.id == "a" else "follower", 1, "a"

    cluster = Cluster(3, node=Fixed)
    assert cluster.leader() == "a"
    cluster.kill("a")
    cluster.at(1, "restart", "a")
    assert (await cluster.when().leader_elected(timeout=5), cluster.clock.now) == ("a", 1)


@virtual
async def test_a_timeout_names_the_live_peers_of_a_protocol_without_roles():
    class Idle(Node):
        pass

    cluster = Cluster(3, node=Idle)
    cluster.kill("b")
    with pytest.raises(TimeoutError, match=r"seconds; alive: a, c$"):
        await cluster.when().holds(lambda nodes: False, timeout=1)
