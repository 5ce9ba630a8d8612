"""Tests the lanes and the commit plot of the widgets' chart, whose JavaScript runs without a browser.

The expected values come from the run's DataFrames, or from the times in a scripted scenario.
"""

import pytest

from groupkit import Cluster, Counter, Node, Rules, fork, run
from groupkit.pictures.page.json_data import whole_run
from groupkit.timeline.content.times import duration_text
from tests.page import Page
from tests.timeline.conftest import Story
from tests.timeline.outage_scenarios import story
from tests.widgets.dashboard.plot_shapes import check_labels, texts_of


def chart_of(timeline, width=330, height=180, window=None, detailed=False):
    return Page({**whole_run(timeline), "chart": [*(window or (0, timeline.end)), width, height, detailed]})


def lanes_of(page):
    return {lane["name"]: lane["pieces"] for lane in page.lanes}


def fault_pieces(page):
    return [piece for lane in page.lanes if lane.get("look") == "faults" for piece in lane["pieces"]]


def outage_labels(page):
    labels = [shape for shape in page.shapes if "text" in shape and shape["y"] < 12]
    return sorted(labels, key=lambda label: label["x"])


def stormy(seed):
    async def main():
        async with Cluster(3 + seed % 3, machine=Counter, quorum="bonded" if seed % 4 == 3 else "members") as cluster:
            cluster.client(every=1)
            await cluster.clock.advance(10.1)
            cluster.random_faults(seed)
            await cluster.clock.advance(20 + 10 * seed)
            return cluster.timeline.until(cluster.clock.now)

    return run(main, seed=seed)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
def test_chart_lanes_match_the_outages_and_kills_and_their_labels_do_not_overlap(seed):
    timeline = stormy(seed)
    outages, faults = timeline.outages(), timeline.faults()
    kills = faults[faults.verb == "kill"]
    page = chart_of(timeline, width=100_000, height=600)  # so wide that no pieces are joined
    labels = outage_labels(page)
    assert [label["colour"] == "red" for label in labels] == list(outages.open)
    for label, outage in zip(labels, outages.itertuples(), strict=True):
        assert duration_text(outage.duration) in label["text"]
        assert (label["x"] - 74) / 99_929 * timeline.end == pytest.approx(outage.start + outage.duration / 2, abs=0.1)
    for time in (step + 0.123 for step in range(int(timeline.end))):
        bars = [bar for piece in fault_pieces(page) if piece["start"] <= time < piece["end"] for bar in piece["bars"]]
        shown = [name for bar in bars if bar["subject"] == "down" for name in bar["members"]]
        assert sorted(shown) == sorted(kills[(kills.start <= time) & (time < kills.end)].peer)
    for view in {}, {"width": 800, "height": 260}, {"window": (11.3, 27.1), "height": 150, "detailed": True}:
        page = chart_of(timeline, **view)
        assert all(lane["pieces"] for lane in page.lanes)
        check_labels(page.shapes)
    for height in range(152, 240, 22):
        assert chart_of(timeline, height=height).curve_height >= 80


@pytest.mark.further
def test_chart_lanes_have_one_order_whichever_fault_came_first():
    faults = [lambda c: c.freeze("a"), lambda c: c.kill("c")]
    for first, second in faults, faults[::-1]:
        timeline = story(10, first, 12, lambda c: c.recover(), 14, first, 16, second, end=30)
        names = lanes_of(chart_of(timeline, height=400, width=100))
        assert list(names) == ["Leader", "Down", "Frozen"]


@pytest.mark.further
def test_held_chart_draws_its_total_large_only_if_the_ring_shows_the_same_number():
    data = whole_run(story(1, lambda c: c.client(every=1), end=30))
    for ring_time, is_large in (5, False), (20, True), (30, False):
        page = Page({**data, "chart": [10, 20, 600, 180, False, ring_time, True]})
        assert any(shape.get("size", 0) > 11 for shape in page.shapes) == is_large


@pytest.mark.further
def test_chart_draws_simultaneous_faults_in_one_row_only_if_its_height_is_small():
    timeline = story(10, lambda c: c.freeze("c"), 12, lambda c: c.isolate("c"), 40, lambda c: c.recover(), end=60)
    high, low = (
        [[piece["texts"][0] for piece in lane["pieces"]] for lane in chart_of(timeline, height=height).lanes[1:]]
        for height in (200, 160)
    )
    assert high == [["peer c frozen"], ["peer c isolated"]]
    assert low == [["c frozen", "c frozen; c isolated"]]


@pytest.mark.further
def test_rolling_restart_stays_in_one_row_and_the_current_fault_is_labelled():
    steps = []
    for number, name in enumerate("abcabcab"):
        steps += [10 + 4 * number, lambda c, name=name: c.kill(name), 11 + 4 * number, lambda c: c.recover()]
    page = chart_of(story(*steps, 55, lambda c: c.kill("c"), end=55.5), width=400, height=240)
    assert [lane["name"] for lane in page.lanes if lane.get("look") == "faults"] == ["Down"]
    assert any(shape.get("text") == "c down" and shape["x"] > 400 for shape in page.shapes)


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    ("height", "names"),
    [
        (240, ["Leader", "Old leader", "Faults", "Client failing", "Events"]),
        (180, ["Leader", "Old leader", "Faults", "Client failing"]),
        (166, ["Leader", "Faults", "Client failing"]),
        (152, ["Leader", "Faults"]),
    ],
)
def test_low_chart_omits_its_least_important_lanes_to_keep_80_pixels_for_the_curve(height, names):
    async def main():
        async with Cluster(3, machine=Counter, rules=Rules().without("check_quorum")) as cluster:
            old = await cluster.when().leader_elected()
            cluster.client(peer=old)
            await cluster.clock.advance(3)
            cluster.isolate(old)
            await cluster.clock.advance(12)
            cluster.heal()
            await cluster.clock.advance(3)
            return cluster.timeline

    page = chart_of(run(main, seed=1), height=height)
    assert list(lanes_of(page)) == names and page.curve_height >= 80


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    ("height", "names"),
    [
        (140, ["Leader", "Faults", "Client stuck"]),
        (166, ["Leader", "Faults", "Client stuck"]),
        (180, ["Leader", "Original", "Faults", "Client stuck"]),
    ],
)
def test_low_chart_of_a_fork_keeps_the_lane_that_explains_a_flat_curve(height, names):
    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            cluster.client(peer="a")
            cluster.at(5, "kill", "d")
            cluster.at(10, "partition", {"a", "e"})
            cluster.at(16, "heal")
            await cluster.clock.advance(20)
        async with fork(cluster.timeline, without=cluster.timeline.faults().iloc[0]) as other:
            await other.clock.advance(15)
            return other.timeline

    timeline = run(main)
    assert timeline.outages().empty and timeline.outages(clients=True)["duration"].max() > 5
    assert list(lanes_of(chart_of(timeline, height=height, window=(4, 20)))) == names


def test_chart_of_a_protocol_without_commits_has_only_its_lanes():
    async def main():
        async with Cluster(2, node=Node) as cluster:
            cluster.kill("a")
            await cluster.clock.advance(5)
            return cluster.timeline

    texts = texts_of(chart_of(run(main)).shapes)
    assert [text for text in texts if not text.endswith(" s")] == ["Faults", "peer a down"]


@pytest.mark.further
@pytest.mark.parametrize("shown_time", [6, 12, 25])
def test_number_of_commits_of_a_rewound_chart_does_not_cross_an_outage(shown_time):
    timeline = story(1, lambda c: c.client(every=1), 5, lambda c: c.kill(c.leader()), end=30)
    page = Page({**whole_run(timeline), "chart": [0, 30, 420, 200, False, shown_time, True]})
    (total,) = [shape for shape in page.shapes if f"by {shown_time}" in shape.get("text", "")]
    assert total["text"].startswith(f"{timeline.until(shown_time).committed().max().max():.0f} ")
    assert total["x"] > 74 + 14 * timeline.outages().end.max()


@pytest.mark.further
@pytest.mark.parametrize("pause, counts", [(0.25, ["7 faults"]), (0.5, [])])
def test_narrow_fault_bars_are_merged_if_they_touch(pause, counts):
    steps = []
    for number in range(7):
        start = 10 + number * (0.5 + pause)
        steps += [start, lambda c: c.drift("c", 1.01), start + 0.5, lambda c: c.drift("c", 1)]
    pieces = lanes_of(chart_of(story(*steps, end=60), width=480))["Clocks"]  # 8 pixels a second
    assert len(pieces) == (1 if counts else 7)
    assert [text for piece in pieces for text in piece["texts"] if text.endswith("faults")] == counts


def test_fault_that_ends_at_the_present_time_has_no_arrowhead_in_its_lane():
    for steps, lasts in ((), True), ((60, lambda c: c.drift("c", 1)), False):
        page = chart_of(story(40, lambda c: c.drift("c", 1.01), *steps, end=60))
        (bar,) = (shape for shape in page.shapes if shape["colour"] == "amber")
        assert len(bar["points"]) == (5 if lasts else 4), "an arrowhead"


def test_partly_healed_isolation_is_labelled_partly_isolated():
    timeline = story(10, lambda c: c.isolate("c"), 15, lambda c: c.heal("c", "a"), end=20)
    assert "c fully or partly isolated" in texts_of(chart_of(timeline, width=400).shapes)


def test_outage_that_began_before_an_excerpt_is_labelled_with_a_lower_bound():
    timeline = story(10, lambda c: c.kill("a", "b", "c"), end=20)
    for part, text in (timeline, "10.0 s"), (timeline.last(5), "≥ 5.0 s"):
        assert texts_of(outage_labels(chart_of(part))) == [f"outage {text}"]


def test_nearby_client_waits_are_merged_and_labelled_with_their_count_and_range():
    frame = whole_run(Story("abc").everybody(1, "a").at(100).timeline)
    wait = {"look": "stuck", "open": False, "noun": "client", "word": "stuck", "labels": ["client stuck"]}
    frame["outages"]["bands"] = [{**wait, "start": start, "end": end} for start, end in ((10, 12), (14, 19), (60, 63))]
    pieces = lanes_of(Page({**frame, "chart": [0, 100, 400, 180]}))["Client stuck"]
    assert [(one["start"], one["end"], one["texts"][0]) for one in pieces] == [
        (10, 19, "2 waits, 2.0 s to 5.0 s"),
        (60, 63, "3.0 s"),
    ]


@pytest.mark.further
def test_isolated_old_leader_gets_its_own_chart_row_and_a_warning_in_the_health_line():
    async def main():
        async with Cluster(5, machine=Counter, rules=Rules().without("check_quorum")) as cluster:
            old = await cluster.when().leader_elected()
            await cluster.clock.advance(3)
            cluster.isolate(old)
            await cluster.clock.advance(20)
            return old, cluster.leader(), cluster.timeline

    old, new, timeline = run(main, seed=1)
    page = chart_of(timeline)
    names = {name: [piece["texts"][0] for piece in pieces] for name, pieces in lanes_of(page).items()}
    assert names["Leader"] == [f"peer {old} leads term 1", f"peer {new} leads term 2"]
    assert names["Old leader"] == [f"peer {old} still believes it leads, but has no majority"]
    assert page.health["phrases"] == [[f"{old} is cut off", "fault"], [f"{old} still believes it leads", "warning"]]


@pytest.mark.further
@pytest.mark.parametrize("every", [(0.25, 0.5), (0.5, 0.25)])
@pytest.mark.parametrize("seed", [17, pytest.param(18, marks=pytest.mark.slow)])
def test_surviving_history_is_drawn_solid_and_the_lost_history_dashed_in_red(every, seed):
    async def main():
        async with Cluster(5, machine=Counter, quorum="bonded", seed=seed) as cluster:
            await cluster.clock.advance(4)
            for peer, pause in zip("ae", every):
                cluster.client(every=pause, peer=peer)
            cluster.partition({"a", "b"})
            await cluster.clock.advance(15)
            cluster.heal()
            await cluster.clock.advance(8)
            return cluster.timeline.until(cluster.clock.now)

    timeline = run(main)
    lost = timeline.commands().query("outcome == 'reverted'")
    (loser,) = set(lost.origin)
    page = chart_of(timeline, width=600, height=300)
    lines = [shape for shape in page.shapes if shape["kind"] == "line" and shape["width"] == 2.5]
    assert {line["colour"] == "red" for line in lines} == {True, False}
    assert all(line["dashed"] == (line["colour"] == "red") for line in lines)
    red = [shape for shape in page.shapes if shape["colour"] == "red"]
    history = "history of a, b" if loser == "a" else "history of c, d, e"
    assert set(texts_of(red)) == {f"{len(lost)} lost", history}
    assert page.health["phrases"] == [[f"{len(lost)} writes lost", "damage"]] and " leads " in page.health["present"]


@pytest.mark.further
@pytest.mark.parametrize("wipe", [False, True])
def test_commit_line_of_a_restarted_peer_falls_only_if_its_disk_was_wiped(wipe):
    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            cluster.client(peer="c")
            await cluster.clock.advance(8)
            cluster.isolate("a")
            await cluster.clock.advance(4)
            cluster.kill("a")
            cluster.restart("a", wipe=wipe)
            await cluster.clock.advance(4)
            return cluster.timeline

    shapes = chart_of(run(main), window=(0, 16), detailed=True).shapes
    (heights,) = [
        [y for _, y in one["points"]] for one in shapes if one["kind"] == "line" and one["colour"] == "amber_text"
    ]
    assert (heights != sorted(heights, reverse=True)) == wipe


@pytest.mark.further
def test_chart_labels_the_peers_that_are_behind_with_and_without_zoom():
    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            cluster.client(peer="c")
            await cluster.clock.advance(5)
            cluster.partition({"a", "b"})
            await cluster.clock.advance(10)
            return cluster.timeline

    timeline = run(main)
    for detailed in False, True:
        texts = texts_of(chart_of(timeline, window=(3, 15), detailed=detailed).shapes)
        assert any(text.startswith(("a, b are", "peers a, b are")) for text in texts)
        assert {
            "Faults",
            "network split: a, b cut off from c, d, e",
            str(int(timeline.committed().max().max())),
        } <= set(texts)


@pytest.mark.parametrize("seconds, bars", [(0.01, 1), (0.5, 2)])
def test_leader_bar_is_split_only_if_the_interruption_is_wide_enough_to_see(seconds, bars):
    timeline = story(10, lambda c: c.isolate(c.leader()), 10 + seconds, lambda c: c.heal(), end=15)
    assert len(lanes_of(chart_of(timeline))["Leader"]) == bars


def test_chart_ends_the_bar_of_a_leader_stalled_by_a_slow_disk_when_the_outage_starts():
    async def main():
        async with Cluster(3, machine=Counter) as cluster:
            leader = await cluster.when().leader_elected()
            cluster.kill(min(set(cluster.timeline.peers) - {leader}))
            cluster.client(every=1)
            await cluster.clock.advance(5)
            cluster.slow_disk(leader, 3)
            await cluster.clock.advance(3.3)
            return cluster.timeline.until(cluster.clock.now)

    timeline = run(main, seed=12)
    (start,) = timeline.outages().start
    (strong,) = lanes_of(chart_of(timeline))["Leader"]
    assert strong["end"] == pytest.approx(start, abs=1e-5)


@pytest.mark.further
@pytest.mark.parametrize("detailed", [False, True])
@pytest.mark.parametrize(
    ("verb", "label"), [("isolate", "east isolated"), ("kill", "east (a, b) down"), ("partition", "east | west")]
)
def test_lane_names_the_place_of_a_fault(verb, label, detailed):
    async def main():
        async with Cluster(5, places={"east": ["a", "b"], "west": ["c", "d", "e"]}) as cluster:
            cluster.at(3, verb, "east")
            await cluster.clock.advance(6)
            return cluster.timeline

    page = chart_of(run(main), width=600, height=400, detailed=detailed)
    [piece] = fault_pieces(page)
    assert label in piece["texts"][0] and all("east" in text for text in piece["texts"][:2])
