"""Tests the ring and the chart of a page, both live and rewound.

The expected values come from polling the live cluster and from the timeline's DataFrames. The layout of a partition is
compared with a search through all orders of the peers.
"""

import math
import random
import re
from itertools import combinations, pairwise, permutations
from string import ascii_lowercase

import pytest

from groupkit import Cluster, Counter, KeyValue, Node, textbook
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.static import client_signs
from groupkit_widgets.dashboard import static_image, updates
from groupkit_widgets.dashboard.past import ballots_around, messages_around
from groupkit_widgets.dashboard.past_machines import machines_around
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.helpers import virtual
from tests.page import Page


def frame_of(cluster):
    return FrameWriter(cluster, says=False, messages=True).full(cluster)


def texts_of(inside):
    return {name: value["text"] for name, value in inside["values"].items()}


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(16))
@virtual
async def test_rewound_ring_matches_the_polled_states_messages_and_timers_under_random_faults(seed, monkeypatch):
    rng = random.Random(seed)
    cluster, moments = Cluster(rng.choice([3, 5]), machine=Counter, seed=seed), []
    if is_cut_short := seed % 4 == 3:  # An update then has too little space for all timers.
        monkeypatch.setattr(updates, "TIMERS_AT_START", 12)
    writer = FrameWriter(cluster, says=False, messages=True)
    page = Page(writer.full(cluster))
    cluster.client(every=rng.choice([0.2, 3]))
    cluster.random_faults(seed)
    for _ in range(8):
        for _ in range(2):  # The page receives no update at these times.
            await cluster.clock.advance(round(rng.random(), 3) + 0.0003)
            moments.append((cluster.view(), {message.number for message in cluster.in_flight()}))
        await cluster.clock.advance(rng.random())
        page.take(writer.delta(cluster))
    questions = []
    for view, _ in moments:
        time, standing = view["now"], [name for name, peer in view["peers"].items() if peer["ballot"]]
        answers = messages_around(cluster, time), machines_around(cluster.recorder, time)
        questions.append([time, *answers, ballots_around(cluster, time, standing)])
    await cluster.clock.advance(0.001)
    page.take({**writer.delta(cluster), "pasts": questions})
    timers = cluster.timeline.timers()
    for (view, in_flight), past in zip(moments, page.pasts):
        dues = dict(timers[timers.time <= view["now"]][["peer", "due"]].values)
        running = {name: peer for name, peer in view["peers"].items() if peer["role"] != "down"}
        assert set(past["messages"]) >= in_flight
        assert texts_of(past["inside"]) == {name: peer["machine"][0][1] for name, peer in running.items()}
        for name, peer in running.items():
            shown = past["peers"][name]
            assert all(shown[fact] == peer[fact] for fact in ("role", "term", "leader", "committed"))
            assert (shown.get("ballot") or None) == (peer["ballot"] and list(peer["ballot"]))
            if name in past["timed"]:
                assert shown["timer"][1] == pytest.approx(dues[name], abs=1e-4) == peer["timer"][1]
            else:
                assert is_cut_short or not peer["timer"] or dues[name] < view["now"]


@virtual
async def test_rewound_ring_shows_no_timers_for_a_node_cluster():
    cluster = Cluster(3, node=textbook.Raft, seed=1)
    await cluster.clock.advance(1)
    writer = FrameWriter(cluster, says=False, messages=True)
    page = Page(writer.full(cluster))
    await cluster.clock.advance(1)
    page.take({**writer.delta(cluster), "pasts": [[1.1]]})
    assert page.pasts[0]["timed"] == []


@pytest.mark.further
@pytest.mark.parametrize("size, machine", [(3, Counter), (9, Counter), (10, Counter), (3, KeyValue)])
@virtual
async def test_ring_shows_each_peers_counter_or_commit_index_and_marks_a_lagging_peer_in_amber(size, machine):
    cluster = Cluster(size, machine=machine, seed=1)
    leader = await cluster.when().leader_elected()
    late, *_ = (str(peer.id) for peer in cluster if peer.id != leader)
    for step in range(2):
        await cluster[leader].group.execute(Counter.Increment(5) if machine is Counter else KeyValue.Put("x", step))
        await cluster.clock.advance(1.6)
        cluster.freeze(late)

    def expected(behind, others):
        return {late: behind} | {str(peer.id): others for peer in cluster if peer.id != late and size <= 9}

    live = Page(frame_of(cluster)).inside
    assert texts_of(live) == (expected("5", "10") if machine is Counter else expected("#1", "#2"))
    assert [name for name, value in live["values"].items() if value["look"] == "behind"] == [late]
    assert live["below"][-1] == (
        "counter: 10 in the other peers" if size > 9
        else "in each peer: its counter (10 at log index 2)" if machine is Counter
        else "#: commit index"
    )  # fmt: skip
    assert not any("=" in line["text"] for line in live["beside"][late])
    assert (f"State at {leader}: x = 1" in live["below"]) == (machine is KeyValue)  # A counter is not repeated.
    assert texts_of(Page({**whole_run(cluster.timeline), "paused": True}).inside) == expected("#1", "#2")
    for past, texts in ((None, texts_of(live)), (cluster.timeline, expected("#1", "#2"))):
        svg = static_image.picture(cluster, ("topology",), past)
        assert sorted(re.findall(r">(#?\d+)</text>", svg)) == sorted(texts.values())
        assert svg.count('<rect class="fill-amber"') == 1


@pytest.mark.further
@virtual
async def test_nodes_that_show_different_attributes_each_have_their_own_number_in_the_ring():
    class Client(Node):
        shows = ("done", "sent")
        done, sent = 3, 4

    class Idle(Client):
        done = None

    class Server(Node):
        shows = ("value",)
        value = 7

    cluster = Cluster({"ann": Client, "bob": Idle, "server": Server})
    await cluster.clock.advance(1)
    inside = Page(frame_of(cluster)).inside
    assert texts_of(inside) == {"ann": "3", "bob": "–", "server": "7"}
    assert inside["below"][-1] == "in each peer: done or value"


@virtual
async def test_large_ring_does_not_claim_a_value_for_a_peer_that_is_down():
    cluster = Cluster(12, machine=Counter)
    leader = await cluster.when().leader_elected()
    follower = next(peer.id for peer in cluster if peer.id != leader)
    for expected in "counter: 5 in every peer", "counter: 10 in all running peers":
        await cluster[leader].group.execute(Counter.Increment(5))
        await cluster.clock.advance(2)
        assert Page(frame_of(cluster)).inside["below"][-1] == expected
        if cluster[follower].alive:
            cluster.kill(follower)


@virtual
async def test_vote_count_below_the_ring_lists_all_peers_that_have_that_count():
    cluster = Cluster(5, seed=7)
    await cluster.clock.advance(4)
    cluster.partition({"d", "e"})
    await cluster.clock.advance(4)
    cluster.kill(leader := cluster.leader())
    await cluster.clock.advance(7)
    assert Page(frame_of(cluster)).shared[0] == f"{', '.join(sorted(set('abcde') - {leader}))}: 2 pre-votes, needs 3"


@pytest.mark.parametrize("seed", range(3))
@virtual
async def test_waiting_client_symbol_shows_the_age_of_the_oldest_call_that_has_not_returned(seed):
    rng, cluster, calls = random.Random(seed), Cluster(3, machine=Counter, seed=seed), []
    cluster.isolate(leader := await cluster.when().leader_elected())
    group = cluster[leader].group
    for executes in (0, 0, 1, 1):
        for method in rng.sample([group.feed] * 2 + [group.execute] * executes, 2 + executes):
            calls.append((cluster.clock.now, method(Counter.Increment(1))))
        await cluster.clock.advance(0.1)
        waits = [cluster.clock.now - since for since, call in calls if not call.done()]
        assert [sign.waited for sign in client_signs(cluster.timeline)] == pytest.approx(waits[:1])
    for _, call in calls:
        call.cancel()


def layouts(wanted):
    return Page({"k": "full", "t": 0, "base": {}, "layouts": wanted}).layouts


@pytest.mark.parametrize("width, height", [(402, 185), (538, 315), (288, 185)])  # The first is for a 1366 x 635 page.
def test_ring_fills_its_card_and_keeps_names_readable_for_up_to_25_peers(width, height):
    sizes = [list(ascii_lowercase[:count]) for count in range(2, 26)]
    for ring in layouts([{"width": width, "height": height, "names": names, "groups": [names]} for names in sizes]):
        points, radius = [(spot["x"], spot["y"]) for spot in ring["spots"].values()], ring["radius"]
        assert all(radius <= x <= width - radius and radius <= y <= height - radius for x, y in points)
        assert all(math.dist(*pair) > 2 * radius + 2 for pair in combinations(points, 2))
        assert ring["namesInside"] and ring["nameSize"] >= (11 if width > 400 else 9)
        assert len(points) < 4 or 2 * (ring["rx"] + radius) > 0.65 * width


@pytest.mark.further
def test_ring_moves_as_few_peers_as_possible_to_group_the_sides_of_a_partition():
    names = list("abcdef")
    splits = [[list(side), sorted(set(names) - set(side))] for size in (1, 2, 3) for side in combinations(names, size)]
    whole, *rings = layouts(
        [{"width": 538, "height": 315, "names": names, "groups": one} for one in [[names], *splits]]
    )
    for (side, _), ring in zip(splits, rings):

        def is_together(order, side=side):
            return sum((one in side) != (other in side) for one, other in pairwise([*order, order[0]])) == 2

        fewest = min(sum(map(str.__ne__, order, names)) for order in permutations(names) if is_together(order))
        assert is_together(list(ring["spots"])) and list(ring["spots"].values()) == list(whole["spots"].values())
        assert sum(ring["spots"][name] != whole["spots"][name] for name in names) == fewest


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
@virtual
async def test_chart_rows_keep_their_order_and_the_commit_label_matches_the_selected_time(seed):
    rng, cluster = random.Random(seed), Cluster(5, machine=Counter, seed=seed)
    writer, places, counts = FrameWriter(cluster, says=False, messages=False), {}, {}
    page = Page(writer.full(cluster))
    cluster.client(every=0.5)
    await cluster.clock.advance(4)
    for fault in rng.sample([cluster.kill, cluster.isolate, cluster.kill], 3):
        for act in (lambda fault=fault: fault(cluster.leader()), lambda: None, cluster.recover):
            act()
            await cluster.clock.advance(3)
            counts[cluster.clock.now] = max(peer["committed"] for peer in cluster.view()["peers"].values())
            shown = rng.choice(list(counts))
            page.take({**writer.delta(cluster), "chart": [0, cluster.clock.now, 460, 220, False, shown]})
            names = {lane["name"] for lane in page.lanes}
            now = {shape["text"]: shape["y"] for shape in page.shapes if shape.get("text") in names}
            assert places == now or places.keys() != now.keys()  # Only a lane that comes or goes moves the others.
            assert "Leader" in now and page.curve_height >= 80
            kept = places.keys() & now.keys()
            assert sorted(kept, key=places.get) == sorted(kept, key=now.get) and min(now, key=now.get) == "Leader"
            places = now
            (total,) = [one["text"] for one in page.shapes if one.get("bold") and one["y"] > 12]
            assert total.split()[0] == str(counts[shown])


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(8))
@virtual
async def test_smoothed_commit_curve_is_nearly_flat_while_nothing_is_committed(seed):
    rng, cluster = random.Random(seed), Cluster(1, machine=Counter, seed=seed)
    every, stop = rng.choice([0.25, 0.5, 1]), rng.uniform(15, 70)
    cluster["a"].group.execute_many([Counter.Increment(1)] * int(150 / every))  # This flattens the later curve.
    client = cluster.client(every=every)
    await cluster.clock.advance(stop)
    client.stop()
    await cluster.clock.advance(5)
    cluster.client(every=every)
    await cluster.clock.advance(85 - stop)
    page = Page({**frame_of(cluster), "chart": [0, 90, 360, 135, False]})
    pieces = [pair for shape in page.shapes if shape.get("width") == 2.5 for pair in pairwise(shape["points"])]
    middle = 74 + 4 * (stop + 2.5)
    ((x, y), (end_x, end_y)), *_ = (pair for pair in pieces if pair[0][0] <= middle < pair[1][0])
    usual = (pieces[0][0][1] - pieces[-1][1][1]) / 235 / 4  # the slope of the client's writes
    assert (y - end_y) / (end_x - x) < 0.3 * usual and len(pieces) < 30
