"""The dashboard shows Raft's variables under the names that figure 2 of the paper uses.

The page's own JavaScript reads the updates. The expected values come from the nodes, from the recorded votes and
messages, and from a log repair that was worked out with the rules of figure 2.
"""

import random
from pathlib import Path

import pytest

from groupkit import Cluster, Counter, Node, Rules, Situation, textbook
from groupkit_widgets.dashboard import answers
from groupkit_widgets.dashboard.machines import hosts_of
from groupkit_widgets.dashboard.queries import QUERIES, Query
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.helpers import virtual
from tests.page import ask_node
from tests.seeds import seeds

SCRIPT = Path(__file__).parents[2] / "js" / "peer_state.js"


class Page:
    """A page that shows a cluster. Only the newest one can be used."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.writer = FrameWriter(cluster, says=False, messages=False)

    def look(self, **question):
        """Sends what is new, and returns the ``states`` in the peers' menus and the ``marks`` in the logs."""
        frame = self.writer.delta(self.cluster)
        is_built_in = "rules" in self.cluster.recorder.meta
        votes = QUERIES["votes"](Query({}, self.cluster, None)) if is_built_in else None
        return ask_node({"frame": frame, "votes": votes, **question}, SCRIPT)


def texts(**variables):
    return [[name, "–" if value is None else str(value)] for name, value in variables.items()]


def cause_random_fault(cluster, generator):
    peer = generator.choice(list(cluster))
    if not peer.alive:
        cluster.restart(peer)
    else:
        generator.choice([cluster.kill, cluster.isolate, lambda _: cluster.recover(), lambda _: cluster.recover()])(
            peer
        )


def repair():
    """Returns a cluster in which b refuses two messages of the leader a, and then accepts one."""
    return Cluster(Situation(["1 1 3 3", "1 1 2", "1 1 3 3"], leader="a", term=4), latency=0.005)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_peer_menus_agree_with_the_nodes_of_the_textbook_raft_under_random_faults(seed):
    cluster, generator = Cluster(5, node=textbook.Raft, seed=seed), random.Random(seed)
    page, leaders_seen = Page(cluster), 0
    for step in range(60):
        if step % 5 == 4:
            cause_random_fault(cluster, generator)
        if leader := cluster.leader():
            cluster[leader].request(step).cancel()
        await cluster.clock.advance(generator.choice([0.02, 0.3]))

        states = page.look()["states"]
        for peer in cluster:
            node, state = peer.node, states[peer.id]
            if not peer.alive:
                assert state["variables"] == texts(
                    currentTerm=node.term, votedFor=node.vote, lastLogIndex=len(node.log)
                )
                continue
            assert state["variables"] == texts(
                currentTerm=node.term, votedFor=node.vote, commitIndex=node.committed, lastApplied=node.applied
            )
            followers = [name for name in "abcde" if name != peer.id and node.role == "leader"]
            assert state["followers"] == [[name, node.next[name], node.match[name]] for name in followers]
            leaders_seen += bool(followers)
    assert leaders_seen > 10


@pytest.mark.further
@virtual
async def test_peer_menu_of_the_built_in_raft_shows_its_vote_and_the_indexes_of_a_lagging_follower():
    cluster = Cluster(3, machine=Counter, seed=7)
    page = Page(cluster)
    assert page.look()["states"]["a"]["variables"] == texts(currentTerm=0, votedFor=None, commitIndex=0, lastApplied=0)

    leader = await cluster.when().leader_elected()
    await cluster[leader].group.execute(Counter.Increment(1))
    await cluster.clock.advance(1)
    behind, other = [peer.id for peer in cluster if peer.id != leader]
    cluster.freeze(behind)
    await cluster[leader].group.execute(Counter.Increment(1))
    last = len(cluster[leader].node.log)

    shown = page.look()
    state = shown["states"][leader]
    assert state["variables"] == texts(currentTerm=1, votedFor=leader, commitIndex=last, lastApplied=last)
    assert state["followers"] == [[behind, last, last - 1], [other, last + 1, last]]
    assert shown["marks"] == {behind: [last, last - 1]}
    assert page.look(expected=last - 1)["marks"] == {}, "a follower that is one message behind has no marks at speed"
    assert "variables" not in cluster.view()["peers"][leader]


@virtual
async def test_next_and_match_index_marks_follow_a_log_repair_and_disappear_when_it_ends():
    cluster = repair()
    page, marks = Page(cluster), []
    await cluster.clock.advance(0.0025)
    for _ in range(4):
        marks.append(page.look()["marks"])
        await cluster.clock.advance(0.01)
    assert marks == [{"b": [5, 0], "c": [5, 0]}, {"b": [4, 0]}, {"b": [3, 0]}, {}]


@pytest.mark.parametrize("options", [{"machine": Counter}, {"node": textbook.Raft}], ids=["built-in", "textbook"])
@virtual
async def test_peer_menu_shows_only_recorded_raft_variables_when_the_dashboard_is_rewound(options):
    cluster = Cluster(3, seed=7, **options)
    page = Page(cluster)
    page.look()
    leader = await cluster.when().leader_elected()
    await cluster.clock.advance(0.5)
    time, node = cluster.clock.now, cluster[leader].node
    await cluster.clock.advance(0.001)
    page.look()
    cluster.kill(leader)
    await cluster.clock.advance(5)

    shown = page.look(time=time)
    expected = texts(currentTerm=node.term, votedFor=leader, commitIndex=node.committed, lastApplied=node.committed)
    if "node" in options:
        expected = texts(currentTerm=node.term, votedFor=leader, commitIndex=node.committed)
    assert shown["states"][leader]["variables"] == expected
    assert shown["states"][leader]["followers"] == [] and shown["marks"] == {}


@pytest.mark.further
@pytest.mark.parametrize("disk", ["healthy", "wiped", "unsynced", "without votes"])
@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[pytest.mark.slow] * (seed > 0)) for seed in seeds(2)])
@virtual
async def test_menus_show_the_vote_in_memory_or_on_the_disk_of_a_dead_peer_both_live_and_rewound(seed, disk):
    cluster = Cluster(5, machine=Counter, seed=seed, rules=Rules(votes_persisted=disk != "without votes"))
    page, generator, history = Page(cluster), random.Random(seed), {}
    for _ in range(30):
        peer = cluster[generator.choice([cluster.leader() or "a", *"abcde"])]
        for dead in [one for one in cluster if not one.alive and generator.random() < 0.6]:
            cluster.restart(dead, wipe=disk == "wiped")
            if disk == "unsynced":
                cluster.unsynced_disk(dead, 10)
        if peer.alive:
            cluster.kill(peer)
        await cluster.clock.advance(generator.choice([0.5, 3]))

        states, expected = page.look()["states"], {}
        for name, host in hosts_of(cluster).items():
            term, vote, base, entries, _ = host.settings.disk.read()
            on_disk = texts(currentTerm=term, votedFor=vote, lastLogIndex=base + len(entries))
            expected[name] = dict(texts(votedFor=host.node.vote) if cluster[name].alive else on_disk)
            assert cluster[name].alive or states[name]["variables"] == on_disk
        history[cluster.clock.now] = expected
        await cluster.clock.advance(0.001)

    for time, expected in history.items():
        for name, state in page.look(time=time)["states"].items():
            shown = dict(state["variables"])
            if disk == "unsynced" and "votedFor" not in shown:  # The recording does not say which writes were lost.
                del expected[name]["votedFor"]
            assert expected[name].items() <= shown.items(), (time, name)


@virtual
async def test_rewound_menu_does_not_show_a_refused_vote():
    cluster = Cluster(3, machine=Counter, seed=7, latency=0.01, rules=Rules(pre_vote=False))
    page = Page(cluster)
    await cluster.clock.advance(0.5)
    for candidate in "ab":  # They refuse each other, and c refuses the second one.
        cluster.timeout_now(candidate)
        await cluster.clock.advance(0.001)
    await cluster.clock.advance(1)

    states = page.look(time=1)["states"]
    assert [dict(states[peer]["variables"])["votedFor"] for peer in "abc"] == ["a", "b", "a"]


@virtual
async def test_menu_of_a_dead_textbook_peer_omits_what_is_not_durable():
    class Forgetful(textbook.Raft):
        durable = ("term",)

    cluster = Cluster(3, node=Forgetful)
    leader = await cluster.when().leader_elected()
    term = cluster[leader].node.term
    cluster.kill(leader)
    assert Page(cluster).look()["states"][leader]["variables"] == texts(currentTerm=term)


class AppliesNothing(textbook.Raft):
    def commit(self, index):
        self.committed = max(self.committed, index)


class KeepsOtherIndexes(textbook.Raft):
    def send_heartbeats(self):
        self.next, self.match = ["other"], None


@virtual
async def test_peer_menu_shows_last_applied_separately_from_the_commit_index():
    cluster = Cluster(1, node=AppliesNothing)
    await cluster.when().leader_elected()
    cluster["a"].request("x").cancel()
    await cluster.clock.advance(0.1)
    variables = Page(cluster).look()["states"]["a"]["variables"]
    assert variables == texts(currentTerm=1, votedFor="a", commitIndex=1, lastApplied=0)


@virtual
async def test_peer_menu_omits_next_and_match_indexes_that_a_subclass_stores_in_another_form():
    cluster = Cluster(Situation(["1", "1"], leader="a", node=KeepsOtherIndexes))
    await cluster.clock.advance(0.001)
    assert Page(cluster).look()["states"]["a"]["followers"] == [["b"]]


@virtual
async def test_peer_menu_shows_no_raft_variables_for_another_protocol():
    class Other(Node):
        def __init__(self):
            self.role, self.term, self.vote, self.committed = "leader", 1, None, 0

    assert Page(Cluster(2, node=Other)).look()["states"] == {"a": None, "b": None}


@virtual
async def test_message_menu_shows_the_append_entries_arguments_of_the_textbook_raft():
    cluster = repair()
    await cluster.clock.advance(0.0075)
    assert "prevLogIndex" not in str([answers.message(cluster, reply.number) for reply in cluster.in_flight()])
    await cluster.clock.advance(0.015)
    (append,) = cluster.in_flight()
    assert "prevLogIndex 2, prevLogTerm 1, leaderCommit 0" in answers.message(cluster, append.number)["lines"]


@virtual
async def test_message_menu_shows_the_append_entries_arguments_of_the_built_in_raft():
    cluster = Cluster(3, machine=Counter)
    leader = await cluster.when().leader_elected()
    for _ in range(2):
        await cluster[leader].group.execute(Counter.Increment(1))
    await cluster.clock.advance(1)
    last = len(cluster[leader].node.log)
    cluster[leader].group.feed(Counter.Increment(1))
    await cluster.clock.advance(0.001)
    append = next(message for message in cluster.in_flight() if message.kind == "append")
    assert (
        f"prevLogIndex {last}, prevLogTerm 1, leaderCommit {last}" in answers.message(cluster, append.number)["lines"]
    )


def test_log_index_marker_is_placed_proportionally_in_a_column_that_represents_several_entries():
    columns = [{"first": 1, "last": 10, "left": 20, "width": 50}, {"first": 11, "last": 11, "left": 70, "width": 30}]
    assert ask_node({"columns": columns, "indexes": [1, 6, 11, 12, 13]}, SCRIPT) == [20, 45, 70, 100, 100]


@virtual
async def test_leader_menu_explains_why_a_disconnected_follower_has_no_indexes():
    cluster = Cluster(3, seed=1)
    leader = await cluster.when().leader_elected()
    page = Page(cluster)
    assert page.look()["states"][leader]["note"] == ""

    down = next(peer.id for peer in cluster if peer.id != leader)
    cluster.kill(down)
    await cluster.clock.advance(30)
    state = page.look()["states"][leader]
    assert [down] in state["followers"] and "only for connected peers" in state["note"]
