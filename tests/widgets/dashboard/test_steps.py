"""Tests the *Step* button: at which events it stops, what its captions say, and how the page goes back.

The expected messages come from ``in_flight()``, and the expected states from the cluster itself. The page's side runs
in Node.js, with ``tests/js/steps.js``.
"""

import math
import re
from operator import itemgetter
from pathlib import Path

import pytest

from groupkit import Cluster, Counter, Node, Rules, textbook
from groupkit_widgets import Dashboard
from tests.helpers import virtual
from tests.page import ask_node
from tests.seeds import seeds
from tests.simulated_notebook import simulated_notebook
from tests.widgets.dashboard.copies import copy_from
from tests.widgets.dashboard.wire import Wire, click, is_kind

pytestmark = pytest.mark.further

ENDS = ("src", "dst")
PAGE = Path(__file__).parents[2] / "js" / "steps.js"
LATENCIES = [0.01, (0.01, 0.015)]  # A fixed latency makes many events simultaneous.


def opened(cluster):
    cluster.clock.pause()
    wire = Wire(Dashboard(cluster))
    wire.ask(do="open")
    return wire


def last(wire, *kinds):
    return next(message for message in reversed(wire.sent) if message["k"] in kinds)


async def press(wire):
    assert (await click(wire, "step"))["k"] == "done"
    step = last(wire, "step")["step"]
    assert last(wire, "full", "delta")["caption"] == step["text"]
    return step


async def captions(wire, *, until):
    """Presses *Step* until a caption contains ``until``. Returns the captions without their times."""
    found = []
    while not found or until not in found[-1]:
        assert len(found) < 80, found
        found.append((await press(wire))["text"].partition(" s: ")[2])
    return found


async def led(peers=3, **options):
    cluster = Cluster(peers, **{"machine": Counter, "seed": 7, **options})
    await cluster.when().leader_elected()
    await cluster.clock.advance(0.1)
    return cluster


async def split_vote(**options):
    cluster = await led(5, seed=2, rules=Rules(pre_vote=False), **options)
    cluster.kill(cluster.leader())
    cluster.align_timers()
    return cluster


@pytest.mark.parametrize("slow_motion", [False, True])
@virtual
async def test_captions_explain_a_split_vote(slow_motion):
    wire = opened(await split_vote())
    await click(wire, "slow_motion", on=slow_motion)
    said = await captions(wire, until="cannot win term 2")
    assert all("starts an election in term 2: heard nothing from c" in text for text in said[:4])
    for voter, candidate in ("ab", "da", "eb"):
        assert f"{voter} refused {candidate}: it voted for itself in term 2" in said
    assert "learns that" in said[-1] and "refused to vote for it" in said[-1] and said[-1].count(";") == 1
    if slow_motion:
        assert last(wire, "delta")["story"]["parts"] == [last(wire, "step")["step"]["text"]]


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize("seed", seeds(12))
@virtual
async def test_failover_skips_the_dead_peer_and_shows_one_round_of_heartbeats(seed):
    cluster = await led(5, seed=seed)
    dead = cluster.leader()
    cluster.kill(dead)
    said = await captions(opened(cluster), until="only heartbeats")

    leader = cluster.leader()
    assert any(f"voted for it; {leader} leads term" in text for text in said)
    assert any(text.endswith("would vote for it") for text in said)
    assert sum("receives a heartbeat" in text for text in said) == 3
    assert not any(re.search(rf"to {dead}\b|does not receive", text) for text in said)


@virtual
async def test_captions_explain_a_log_repair():
    cluster = await led()
    await cluster["a"].group.execute(Counter.Increment(1))
    cluster.isolate("a")
    lost = cluster["a"].group.execute(Counter.Increment(5))
    await cluster.clock.advance(6)
    leader = cluster.leader()
    await cluster[leader].group.execute(Counter.Increment(2))
    cluster.heal()

    said = await captions(opened(cluster), until="discarded")
    assert f"a refuses 1 entry from {leader}: their logs do not match at index 2" in said
    assert f"{leader} receives a refusal from a; {leader} sends 2 entries to a" in said
    assert said[-1].startswith(f"a receives 2 entries from {leader}; a discarded 1 entry of term 1 at index 2, and ")
    assert "a logged" not in said[-1] and lost.exception()


@pytest.mark.parametrize(
    ("count", "expected"), [(1, "1 entry of term 1 at index 1"), (3, "3 entries at indexes 1–3, up to term 1")]
)
@virtual
async def test_caption_does_not_call_a_new_entry_the_last_of_its_term(count, expected):
    cluster = await led()
    wire = opened(cluster)
    await captions(wire, until="only heartbeats")
    cluster[cluster.leader()].group.feed_many([Counter.Increment(1)] * count)
    said = await captions(wire, until=" logged ")
    assert f" logged {expected}" in said[-1]


@virtual
async def test_captions_follow_a_write_and_a_read_at_a_follower():
    cluster = await led()
    wire = opened(cluster)
    await captions(wire, until="only heartbeats")
    await click(wire, "write", peer="b")
    said = await captions(wire, until="+1 is committed")
    assert any(text.startswith("a receives 1 forwarded command from b; a logged 1 entry") for text in said)
    assert "a sends 1 entry to b and c" in said and "b receives an acknowledgement from a" in said
    assert any("has everything up to index 1; a knows indexes up to 1 as committed" in text for text in said)
    assert said[-1] == "b receives the commit index 1 from a; +1 is committed: index 1, term 1"

    await click(wire, "read", peer="b", consistency="strong")
    said = await captions(wire, until="answered")
    assert any(text.startswith("a receives a request for a read index from b") for text in said)
    assert said[-1] == "b receives the read index 1 from a; b answered 1"


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        (["cut", "a", "b"], "b does not receive a heartbeat from a: the link is cut"),
        (["freeze", "b"], "b is frozen, so it does not yet handle a heartbeat from a"),
        (["timeout_now", "b"], "b refuses a heartbeat from a: term 1 is behind term 2"),
    ],
)
@virtual
async def test_caption_says_why_a_message_has_no_effect(fault, expected):
    wire = opened(await led())
    assert await captions(wire, until="sends") == ["a sends a heartbeat to b and c"]
    await click(wire, "verb", verb=fault[0], args=fault[1:])
    assert (await captions(wire, until=expected))[-1] == expected


@virtual
async def test_heartbeats_are_shown_again_after_the_clock_has_run():
    cluster = await led()
    wire = opened(cluster)
    assert len(await captions(wire, until="only heartbeats")) == 6
    assert len(await captions(wire, until="only heartbeats")) == 1
    await cluster.clock.advance(1)
    first = await press(wire)
    assert first["number"] == 1, "the page must start a new series"
    assert "a sends a heartbeat to b and c" in "".join([first["text"], *await captions(wire, until="only heartbeats")])


@virtual
async def test_first_click_does_not_swallow_the_other_events_of_its_time():
    cluster = Cluster(5, latency=0.01)
    await cluster.when().leader_elected()
    arriving = [message.number for message in cluster.in_flight() if message.arrival == cluster.clock.now]
    wire = opened(cluster)
    assert [(await press(wire))["message"]["number"] for _ in arriving] == arriving != []


@virtual
async def test_click_gets_a_response_if_the_cluster_ends_while_it_skips_events():
    cluster = Cluster(1, node=Silent)
    wire = opened(cluster)
    cluster.clock.sleep(5.5).when_done(lambda _: cluster.close())
    assert "nothing more is scheduled" in (await press(wire))["text"]


@pytest.mark.parametrize("options", [{"machine": Counter}, {"node": textbook.Raft}], ids=["built-in", "node"])
@pytest.mark.parametrize("latency", LATENCIES)
@virtual
async def test_each_message_of_an_election_gets_its_own_step_and_is_marked(options, latency):
    cluster = Cluster(3, latency=latency, **options)
    wire, marked = opened(cluster), 0
    while True:
        before = {message.number: message for message in cluster.in_flight()}
        step = await press(wire)
        if "only heartbeats" in step["text"]:
            break
        gone = [before[number] for number in before.keys() - {message.number for message in cluster.in_flight()}]
        assert [{"number": one.number, "src": one.src} for one in gone] == [*filter(None, [step["message"]])]
        assert step["peer"] in ([one.dst for one in gone] or "abc") and step["time"] == round(cluster.clock.now, 6)
        marked += len(gone)
        assert step["number"] < 60
    assert marked >= 8 and cluster.leader()


class Pinger(Node):
    shows = ("pings",)

    def on_start(self):
        self.pings = 0
        if self.id == "a":
            self.after(1, self.tick)

    def tick(self):
        self.pings += 1
        self.broadcast("ping", size=7)

    def on_ping(self, sender, size):
        self.pings += 1


class Silent(Node):
    def on_start(self):
        self.after(1, self.on_start)


@virtual
async def test_node_gets_the_cause_and_the_effect_of_each_event():
    assert await captions(opened(Cluster(2, node=Pinger)), until="nothing") == [
        "a's timer tick expires; a: pings = 1; a sends ping to b",
        "b receives ping(size=7) from a; b: pings = 1",
        "nothing more is scheduled",
    ]


class Beating(Node):
    """a sends heartbeats to b, which refuses the third, and passes the fifth on to c."""

    def on_start(self):
        if self.id == "a":
            self.after(1, self.beat, 1)

    def beat(self, count):
        self.send("b", "heartbeat", count=count)
        self.after(1, self.beat, count + 1)

    def on_heartbeat(self, sender, count):
        self.send("c" if count == 5 else sender, "reply", ok=count != 3)

    def on_reply(self, sender, ok):
        pass


@virtual
async def test_repeated_heartbeat_is_shown_if_it_is_refused_or_passed_on():
    said = await captions(opened(Cluster(3, node=Beating)), until="only heartbeats")
    assert said[3:-1] == [
        "b receives heartbeat(count=3) from a; b sends reply to a",
        "a receives reply(ok=False) from b",
        "b receives heartbeat(count=5) from a; b sends reply to c",
        "c receives reply(ok=True) from b",
    ]


@virtual
async def test_click_ends_if_nothing_visible_ever_happens():
    step = await press(opened(Cluster(1, node=Silent)))
    assert (step["text"], step["peer"]) == ("200.0000 s: nothing visible happened in 200 events", None)


@pytest.mark.parametrize("count", [3, 50])
@virtual
async def test_caption_lists_at_most_three_effects(count):
    cluster = await led()
    writes = [cluster["a"].group.execute(Counter.Increment(1)) for _ in range(count)]
    await cluster.clock.advance(0)
    said = await captions(opened(cluster), until="index 3, term 1")
    assert said[-1].count("is committed") <= 3 and said[-1].endswith("and more") == (count > 3) and writes[-1].done()


@virtual
async def test_quick_clicks_equal_slow_ones_and_the_copied_cell_stops_after_the_same_event():
    slow, quick = (Cluster(3, machine=Counter, seed=3) for _ in range(2))
    wire = opened(slow)
    expected = [await press(wire) for _ in range(20)]

    wire = opened(quick)
    for _ in range(20):
        wire.ask(do="step")
    cell = (await click(wire, "script"))["text"]
    assert [message["step"] for message in wire.sent if message["k"] == "step"][1:] == expected
    copied = await copy_from(cell)
    assert copied.recorder.events() == quick.recorder.events() and copied.timeline.digest() == quick.timeline.digest()


@virtual
async def test_step_works_in_a_fork_and_leaves_the_original_alone():
    cluster = await split_vote()
    await cluster.clock.advance(5)
    wire, now = opened(cluster), cluster.clock.now
    await click(wire, "fork", time=now - 4.9)
    assert "starts an election" in (await press(wire))["text"] and cluster.clock.now == now
    await click(wire, "original")
    assert last(wire, "full")["steps"] == []


@pytest.mark.parametrize("latency", LATENCIES)
@virtual
async def test_page_goes_back_and_forth_by_exactly_one_step_even_if_several_share_a_time(latency):
    cluster = await split_vote(latency=latency)
    wire, peers, messages = opened(cluster), [], []
    for _ in range(24):
        step = await press(wire)
        peers.append([[peer["role"], peer["term"]] for peer in cluster.view()["peers"].values()])
        messages.append({one.number for one in cluster.in_flight()} | {(step["message"] or {}).get("number")})

    page = ask_node({"messages": wire.sent}, PAGE)
    (before, *live), start = page["live"], page["back"][-1]
    assert start["text"].endswith("before the first step") and start["peers"] == before["peers"]
    assert [one["peers"] for one in live] == peers
    assert all(set(one["messages"]) <= expected for one, expected in zip(live, messages))
    assert page["back"] == [*reversed(live), start, start, start]
    assert page["forth"] == [start, *live] and not page["ranEvents"]
    assert page["afterDrag"] == start and not page["takesArrowsAfterDrag"]


@virtual
async def test_reloaded_page_gets_the_last_step_of_each_time():
    wire = opened(await split_vote())
    steps = [await press(wire) for _ in range(6)]  # The first four are simultaneous.
    wire.sent.clear()
    wire.ask(do="open", page="reloaded")
    steps += [await press(wire) for _ in range(2)]
    assert [one["text"] for one in ask_node({"messages": wire.sent}, PAGE)["back"]] == [
        step["text"] for step in steps[:3:-1]
    ]


# -- the ring


def label_of(ring, number):
    """Returns the text that the ring has drawn in full colour at a message, or None."""
    [message] = [one for one in ring["drawn"] if one["number"] == number]
    texts = [text for text in ring["texts"] if math.dist((text["x"], text["y"]), (message["x"], message["y"])) < 1]
    return next((text["text"] for text in reversed(texts) if text["opacity"] == 1), None)


def distance_from_link(ring, message):
    source, target = (complex(ring["spots"][message[end]]["x"], ring["spots"][message[end]]["y"]) for end in ENDS)
    position = (complex(message["x"], message["y"]) - source) / (target - source)
    return abs(position.imag) * abs(target - source) if 0 < position.real < 1 else math.inf


# For a caption, the label of the message that it describes.
LABELS = {
    r"(?P<src>\w) (voted|would vote) for (?P<dst>\w):? ": "yes",
    r"(?P<src>\w) refused (?P<dst>\w): ": "no",
    r"(?P<dst>\w) learns that (?P<src>\w) (voted|would vote) for it": "yes",
    r"(?P<dst>\w) learns that (?P<src>\w) (refused to|would not) vote for it": "no",
    r"(?P<dst>\w) learns that (?P<src>\w) has everything": "ok",
    r"(?P<dst>\w) receives a heartbeat from (?P<src>\w)": "heartbeat",
    r"(?P<src>\w) starts an election": "vote?",
}


@pytest.mark.parametrize(
    ("latency", "pre_vote", "slow_motion"), [(0.01, False, False), ((0.01, 0.015), True, False), (0.01, True, True)]
)
@pytest.mark.parametrize("seed", seeds(2))
@virtual
async def test_ring_labels_the_message_of_the_caption_on_its_link_and_keeps_each_tally(
    seed, latency, pre_vote, slow_motion
):
    cluster = await led(5, seed=seed, latency=latency, rules=Rules(pre_vote=pre_vote))
    cluster.kill(cluster.leader())
    cluster.align_timers()
    wire, states = opened(cluster), []
    await click(wire, "slow_motion", on=slow_motion)
    while "only heartbeats" not in (step := await press(wire))["text"]:
        candidates = {name for name, peer in cluster.view()["peers"].items() if peer["role"] == "candidate"}
        states.append((step, {one.number: one for one in cluster.in_flight()}, candidates))

    labels = set()
    for (step, in_flight, candidates), shown in zip(states, ask_node({"messages": wire.sent}, PAGE)["live"][1:]):
        ring, (time, _, caption) = shown["ring"], step["text"].partition(": ")
        drawn = {one["number"]: one for one in ring["drawn"]}
        assert shown["clock"] == time and candidates <= set(ring["tallies"])
        assert all(distance_from_link(ring, one) < 4 for one in drawn.values()), caption
        assert drawn.keys() - in_flight.keys() <= {(step["message"] or {}).get("number")}
        assert {number for number, one in in_flight.items() if cluster[one.dst].alive} <= drawn.keys()

        for pattern, label in LABELS.items():
            if found := re.match(pattern, caption):
                ends = found.groupdict().items()
                on_link = [number for number, one in drawn.items() if ends <= one.items()]
                assert label in [label_of(ring, number) for number in on_link], caption
                labels.add(label)
    assert labels >= {"yes", "no", "heartbeat"}


@virtual
async def test_ring_labels_a_refused_entry_as_the_refusal_and_shows_the_retry_beside_that_label():
    cluster = await led()
    cluster.isolate("a")
    lost = cluster["a"].group.execute(Counter.Increment(5))
    await cluster.clock.advance(6)
    await cluster[cluster.leader()].group.execute(Counter.Increment(2))
    cluster.heal()
    wire = opened(cluster)
    await captions(wire, until="receives a refusal from a")
    lost.cancel()

    steps = ask_node({"messages": wire.sent}, PAGE)["live"]
    refusing = next(step["ring"] for step in steps[1:] if "a refuses" in step["text"])
    assert "no" in [label_of(refusing, one["number"]) for one in refusing["drawn"] if one["src"] == "a"]
    ring = steps[-1]["ring"]
    refusal, retry = (max((one for one in ring["drawn"] if one[end] == "a"), key=itemgetter("number")) for end in ENDS)
    assert label_of(ring, refusal["number"]) == "no" and distance_from_link(ring, retry) < 4
    assert math.dist((refusal["x"], refusal["y"]), (retry["x"], retry["y"])) > 15


@virtual
async def test_ring_labels_the_arrival_at_a_node_rather_than_what_the_node_sends():
    wire = opened(Cluster(2, node=Beating))
    await captions(wire, until="b receives heartbeat")
    assert ask_node({"messages": wire.sent}, PAGE)["present"]["ring"]["texts"][0]["text"] == "heartbeat"


@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_ring_omits_the_message_at_whose_arrival_the_clock_has_stopped(seed):
    cluster = await led(5, seed=seed)
    await cluster[cluster.leader()].group.execute(Counter.Increment(1))  # It returns when the deciding reply arrives.
    wire = opened(cluster)
    await wire.until(is_kind("full"))
    drawn = ask_node({"messages": wire.sent}, PAGE)["present"]["ring"]["drawn"]
    assert {one["number"] for one in drawn} == {one.number for one in cluster.in_flight()} != set()


@pytest.mark.parametrize(("pace", "action"), [(1, "resume"), (float("inf"), "run")])
@virtual
async def test_one_press_of_play_resumes_the_clock_from_an_earlier_step(pace, action):
    cluster = await split_vote()
    cluster.clock.pause()
    cluster.clock.pace = pace
    wire = opened(cluster)
    await captions(wire, until="refused")
    assert ask_node({"messages": wire.sent}, PAGE)["afterPlay"] == {"request": action, "viewTime": None}


# -- a waiting clock

WAITING = """
from groupkit_widgets import Dashboard
from tests.widgets.dashboard.wire import Wire
cluster = Cluster(3, machine=Counter, seed=7, latency=0.01, autopause=True, pace=100)
wire = Wire(Dashboard(cluster))
wire.ask(do="open")
"""


def step_while_waiting(notebook, count):
    """Clicks *Step* ``count`` times, and returns the captions."""
    found = []
    for number in range(1, count + 1):
        notebook.click(f"wire.ask(do='step', id={number})")
        notebook.read(1)
        wire = notebook.peek("wire")
        found.append(last(wire, "step")["step"]["text"])
        assert last(wire, "full", "delta")["caption"] == found[-1]
    return found


def test_steps_from_a_waiting_clock_leave_it_waiting_so_that_the_next_cell_plays_out():
    with simulated_notebook() as notebook:
        notebook.run(WAITING)
        notebook.read(2)
        said = step_while_waiting(notebook, 6)
        assert ["receives a heartbeat" in text for text in said] == [False, True, True, False, False, False]
        assert "only heartbeats for" in said[-1] and float(said[-1].split()[-2]) > 1
        cluster = notebook.peek("cluster")
        leader, now = cluster.leader(), cluster.clock.now
        notebook.read(2)
        assert cluster.clock.now == now
        assert ask_node({"messages": notebook.peek("wire.sent")}, PAGE)["afterPlay"]["request"] == "run"

        notebook.run("cluster.kill(cluster.leader())")
        notebook.read(2)
        assert cluster.leader() not in (None, leader)


def test_copied_cell_repeats_the_steps_from_a_waiting_clock():
    with simulated_notebook() as notebook:
        notebook.run(WAITING)
        notebook.read(2)
        step_while_waiting(notebook, 2)
        notebook.click("wire.ask(do='script', id=9)")
        notebook.read(1)
        cell = next(message["text"] for message in notebook.peek("wire.sent") if message.get("id") == 9)

        notebook.run(cell)
        original, copied = notebook.peek("cluster, again")
        assert copied.timeline.digest() == original.timeline.digest()
        assert [one.number for one in copied.in_flight()] == [one.number for one in original.in_flight()]
