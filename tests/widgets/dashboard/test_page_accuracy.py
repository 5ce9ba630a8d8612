"""Tests that the feed, the ring and the menus of a page describe the cluster correctly.

The expected values come from the actions that each test performs, and from polling the live cluster.
"""

import random

import pytest

from groupkit import Cluster, Counter, KeyValue, Node, Register, Rules
from groupkit.pictures.page import json_data
from groupkit.pictures.page.json_data import whole_run
from groupkit_widgets.dashboard.actions import Actions
from groupkit_widgets.dashboard.past import messages_around
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.helpers import virtual
from tests.page import Page
from tests.pictures.ring_labels import words
from tests.widgets.dashboard.state_pages import frame_with_table, rewound

LONG = "x" * 70
# Pairs of different values whose texts have the same beginning.
SIMILAR_VALUES = [
    ({"x": 1}, {"x": 2}),
    (f"{LONG}1", f"{LONG}2"),
    ([*range(70), 1], [*range(70), 2]),
    (set(range(1001)), set(range(1, 1002))),
    ({"x": f"{LONG}1"}, {"x": f"{LONG}2"}),
]


class Holder(Node):
    shows = ("value",)
    value = None

    def on_client_request(self, request, value):
        self.value = value
        self.broadcast("commit")

    def on_commit(self, sender):
        pass


def frame_of(cluster):
    return FrameWriter(cluster, says=True, messages=True).full(cluster)


@pytest.mark.further
@pytest.mark.parametrize("seed", range(len(SIMILAR_VALUES)))
@virtual
async def test_dashboard_event_list_merges_only_consecutive_identical_events_into_one_line_with_a_count(seed):
    rng, cluster, done = random.Random(seed), Cluster(3, machine=Register, seed=seed), []
    leader = await cluster.when().leader_elected()
    other = next(peer for peer in cluster if peer.id != leader)
    for _ in range(30):
        await cluster.clock.advance(0.05)
        if rng.random() < 0.5:
            what = "killed" if other.alive else "restarted"
            (cluster.kill if other.alive else cluster.restart)(other)
        else:
            what = rng.choice(SIMILAR_VALUES[seed])
            await cluster[leader].group.execute(Register.Write(what))
        if done and done[-1][0] == what:
            done[-1][2] += 1
        else:
            done.append([what, round(cluster.clock.now, 6), 1])
    shown = []
    for time, kind, _, _, _, (_, count, _), parts in Page(frame_of(cluster)).counted:
        if kind == "fault" or (parts and parts["what"].endswith(" is committed")):
            shown.append([time, count])
    assert shown == [[time, count] for _, time, count in done]


@pytest.mark.further
@pytest.mark.parametrize("first, second", SIMILAR_VALUES, ids=range(len(SIMILAR_VALUES)))
@virtual
async def test_ring_and_state_tab_show_a_value_as_shared_only_if_it_is_equal_on_all_peers(first, second):
    nodes = Cluster(3, node=Holder)
    for values in ([first, first, second], [second] * 3):
        for peer, value in zip(nodes, values):
            peer.request(value).cancel()
        await nodes.clock.advance(1)
        assert bool(Page(whole_run(nodes.timeline)).shared) == (first not in values)
    cluster, times = Cluster(3, machine=Register), []
    leader = await cluster.when().leader_elected()
    for value in (first, second):
        await cluster[leader].group.execute(Register.Write(value))
        await cluster.clock.advance(2)
        assert (Page(frame_with_table(cluster)).state["summary"] == "3 peers agree") == (value is first)
        times.append(cluster.clock.now - 0.1)
        cluster.isolate(next(peer for peer in cluster if peer.id != leader))
    assert [rewound(cluster, time)["state"]["summary"].endswith("3 peers agree") for time in times] == [True, False]


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("seed", range(8))
@virtual
async def test_rewound_page_shows_the_roles_and_the_messages_in_flight_at_that_time(seed):
    rng, cluster, polls = random.Random(seed), Cluster(5, machine=Counter, seed=seed), []
    for change in rng.sample(["leave", "join", "join", "slow", "delay"], 5):
        cluster.recover()
        await cluster.clock.advance(6)
        group = cluster[await cluster.when().leader_elected()].group
        if change == "leave":
            await group.leave()
        elif change == "join":
            await group.add_voter(cluster.add_peer())
        elif change == "slow":
            cluster.set_latency(0.3)
        else:
            await group.execute(Counter.Increment(1))
            await cluster.clock.advance(0.001)
            cluster.delay_message(cluster.in_flight()[0].number, 9)
        await cluster.clock.advance(4)
        for _ in range(4):
            await cluster.clock.advance(rng.random())
            polls.append((cluster.view(), {message.number for message in cluster.in_flight()}))
    cluster.recover()
    frame = frame_of(cluster)
    for view, in_flight in polls:
        page = Page({**frame, "pasts": [[view["now"], messages_around(cluster, view["now"])]]})
        [past] = page.pasts
        assert all(past["roles"][name] == peer["role"] for name, peer in view["peers"].items())
        assert set(past["messages"]) == in_flight and not past["changing"]
        assert page.peers.keys() == cluster.view()["peers"].keys()


@virtual
async def test_ring_shows_one_common_label_for_three_of_nine_peers_that_are_cut_off():
    cluster = Cluster(9, machine=KeyValue, seed=1)
    leader = await cluster.when().leader_elected()
    side = [str(peer.id) for peer in cluster if peer.id != leader][:3]
    for value in (1, 2):
        await cluster[leader].group.execute_many([KeyValue.Put(key, value) for key in "xy"])
        await cluster.clock.advance(5)
        cluster.partition(set(side))
    assert words(cluster) == {"below": [f"{', '.join(side)}: 3 pre-votes, needs 5", f"State at {leader}: x = 2, y = 2"]}


@virtual
async def test_ring_labels_a_peer_with_a_conflicting_committed_log_as_diverged_rather_than_behind():
    cluster = Cluster(3, machine=Counter, seed=1, rules=Rules().without("joint_consensus"))
    old = await cluster.when().leader_elected()
    await cluster[old].group.execute(Counter.Increment(1))
    others = [peer.id for peer in cluster if peer.id != old]
    cluster.isolate(old)
    await cluster[old].group.change_voters(remove=others)
    await cluster.clock.advance(8)
    await cluster[others[0]].group.execute_many([Counter.Increment(2)] * 5)
    frame = frame_of(cluster)
    health = next(row[3] for row in reversed(frame["rows"]) if row[1] == "health")
    health.update(leaders=[cluster[others[0]].group.leader()], signs={}, removed=[])  # as if it had resigned
    lines = [line["text"] for line in Page({**frame, "t": frame["t"] + 5}).words[old]]
    assert "diverged" in lines and "behind" not in lines


@virtual
async def test_saved_page_does_not_treat_user_messages_named_commit_as_heartbeats(monkeypatch):
    monkeypatch.setattr(json_data, "MESSAGES", 4)
    cluster = Cluster(3, node=Holder)
    for number in range(5):
        cluster["a"].request(number).cancel()
        await cluster.clock.advance(1)
    assert whole_run(cluster.timeline)["note"] == "To stay small, no messages before 3 s are drawn."


@pytest.mark.further
@pytest.mark.parametrize("built", [0.01, {("a", "b"): 0.04}])
@pytest.mark.parametrize("for_all", ["set_loss", "set_latency"])
@pytest.mark.parametrize("for_c", ["set_loss", "set_latency"])
@virtual
async def test_ring_draws_degraded_links_dashed_even_if_they_are_the_majority(built, for_all, for_c):
    cluster = Cluster(3, latency=built, seed=1)
    getattr(cluster, for_all)(0.1)
    assert Page(frame_of(cluster)).odd == []
    getattr(cluster, for_c)(0.2, peer="c")
    assert Page(frame_of(cluster)).odd == [["a", "c"], ["b", "c"]]


@pytest.mark.parametrize("setting", ["latency", "loss", "duplicate", "reorder"])
@virtual
async def test_resetting_a_link_from_its_menu_restores_the_settings_of_the_other_links(setting):
    cluster = Cluster(3, seed=1)
    cluster.set_loss(0.1)
    before = cluster.view()["wires"]
    setattr(cluster.link("a", "b"), setting, 0.5)
    Actions().do(cluster, Page({**frame_of(cluster), "reset": ["a", "b"]}).reset)
    assert cluster.view()["wires"] == before


@pytest.mark.further
@virtual
async def test_second_rewind_shows_the_messages_that_were_sent_after_the_first_rewind():
    cluster = Cluster(5, seed=1, latency=0.2)
    await cluster.clock.advance(25)
    writer = FrameWriter(cluster, says=False, messages=True)
    page = Page({**writer.full(cluster), "pasts": [[5, messages_around(cluster, 5)]]})
    await cluster.clock.advance(5)
    in_flight = {message.number for message in cluster.in_flight()}
    await cluster.clock.advance(20)
    page.take({**writer.delta(cluster), "pasts": [[30, messages_around(cluster, 30)]]})
    assert in_flight and set(page.pasts[0]["messages"]) == in_flight
