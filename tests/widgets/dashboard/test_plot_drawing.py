"""Tests the drawing decisions of the live plots' JavaScript: steps or slopes, short names, totals and label positions.

The JavaScript runs in Node.js. The expected values come from the live cluster and its timeline, or are written by hand.
"""

import random
import re
from itertools import pairwise

import pytest

from groupkit import Cluster, Counter, Node, run
from tests.page import Page
from tests.seeds import seeds
from tests.widgets.dashboard.plot_shapes import GUTTER, committed, cut_off, frame_of, left_of, texts_of

pytestmark = pytest.mark.further


def drawn(frame, start=0, end=None, width=900):
    return Page({**frame, "plots": [start, end or frame["t"], width, None, end is not None]})


def follower_of(cluster):
    return [peer.id for peer in cluster if peer.id != cluster.leader()][-1]


async def cluster_with_client(peers=3, seconds=6, every=0.25):
    cluster = Cluster(peers, machine=Counter)
    cluster.client(every=every)
    await cluster.clock.advance(seconds)
    return cluster


@pytest.mark.parametrize("seed", seeds(2))
def test_commit_curve_of_a_steady_client_is_drawn_as_steps_or_a_slope_but_never_both(seed):
    draw = random.Random(seed)

    async def main():
        return frame_of(await cluster_with_client(seconds=24, every=draw.uniform(0.15, 0.3)))

    frame, looks = run(main, seed=seed), set()
    for width in range(400, 1700, 130):
        shapes = drawn(frame, 3 + width / 170 + draw.random(), 24, width).commit_plot
        curve = max(
            (shape["points"] for shape in shapes if shape.get("width") == 2.5),
            key=lambda line: line[-1][0] - line[0][0],
        )
        pieces = [(x2 - x1, y1 - y2) for (x1, y1), (x2, y2) in pairwise(curve)]
        ramps = [piece for piece in pieces if piece[0] > 2 and piece[1] > 0]
        if ramps:
            assert len(ramps) == 1 and len(pieces) <= 4, (width, pieces)
        looks.add("slope" if ramps else "steps")
    assert looks == {"slope", "steps"}


def test_commit_plot_label_of_an_isolated_leader_starts_no_earlier_than_the_loss_of_its_majority():
    async def main():
        cluster = await cluster_with_client(seconds=12, every=1)
        old = cluster.leader()
        cluster.isolate(old)
        await cluster.clock.advance(1.5)
        return old, frame_of(cluster)

    old, frame = run(main, seed=7)
    for start, width in (0, 600), (0, 1400), (11, 900):
        shapes = drawn(frame, start, width=width).commit_plot
        (lane,) = (shape["y"] for shape in shapes if shape.get("text") == "Old leader")
        (words,) = (shape for shape in shapes if shape.get("y") == lane and shape["x"] > GUTTER)
        lost_majority_at = GUTTER + (12 - start) / (13.5 - start) * (width - 2 * GUTTER)
        assert old in words["text"].replace(":", "").split() and left_of(words) >= lost_majority_at
    assert "still believes it leads" in words["text"]


def test_commit_total_states_its_time_if_the_plot_does_not_show_the_present():
    async def main():
        cluster = await cluster_with_client(seconds=8)
        then = committed(cluster, cluster.leader())
        await cluster.clock.advance(4)
        return then, committed(cluster, cluster.leader()), frame_of(cluster)

    then, now, frame = run(main, seed=7)
    assert f"{then} committed by 8.00 s" in texts_of(drawn(frame, 4, 8, 500).commit_plot)
    assert {str(then), "by 8.00 s"} <= set(texts_of(drawn(frame, 4, 8, 900).commit_plot))
    assert str(now) in texts_of(drawn(frame, 4, 12, 500).commit_plot)

    rewound = Page({**frame, "plots": [4, 10, 900, None, True, {"show": "both", "height": 350, "shownTime": 8}]})
    assert f"{then} committed by 8.00 s" in texts_of(rewound.combined["shapes"])


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        (["eu-north-1-db", "eu-south-1-db", "eu-west-1-db"], ["…north…", "…south…", "…west…"]),
        ([f"eu-west-1-production-server-0{n}" for n in (1, 2, 3)], ["eu-…-01", "eu-…-02", "eu-…-03"]),
        (["db", "replica17alpha", "replica18alpha"], ["db", "…7…", "…8…"]),
        (["aaaaaaxaaaaaa", "aaaaaayaaaaaa", "baaaaaxaaaaab"], ["#1", "#2", "#3"]),
    ],
)
def test_long_peer_names_are_shortened_to_distinct_labels(names, expected):
    async def main():
        cluster = await cluster_with_client(names, seconds=4, every=1)
        return names.index(cluster.leader()), frame_of(cluster)

    leader, frame = run(main, seed=7)
    page = drawn(frame, width=330)
    assert [shape["text"] for shape in page.leadership if shape.get("size") == 12] == expected
    (lane,) = (shape["y"] for shape in page.commit_plot if shape.get("text") == "Leader")
    on_bar = [shape["text"] for shape in page.commit_plot if shape.get("y") == lane]
    assert any(expected[leader] in text or names[leader] in text for text in on_bar), "the leader's bar has a name"


class Primary(Node):
    """The first peer that runs is the primary. There are no terms."""

    def on_start(self):
        self.committed, self.role, self.leader = 0, "backup", None
        self.after(self.peers.index(self.id), self.beat)

    def beat(self):
        self.role, self.leader = "primary", self.id
        self.broadcast("alive")
        self.after(0.2, self.beat)

    def on_alive(self, sender):
        if self.role == "backup" or sender < self.id:
            self.role, self.leader = "backup", sender
            self.after(1 + self.peers.index(self.id), self.beat)


def test_a_leader_without_a_term_has_the_same_colours_in_both_plots():
    async def main():
        cluster = Cluster(3, node=Primary)
        for verb in "kill", "restart":
            await cluster.clock.advance(5)
            getattr(cluster, verb)("a")
        await cluster.clock.advance(5)
        return frame_of(cluster)

    def colours(shapes):
        bars = [shape for shape in shapes if shape.get("opacity") == 1 and shape["colour"].startswith("term")]
        wide = [bar for bar in bars if bar["points"][1][0] - bar["points"][0][0] > 100]
        return [bar["colour"] for bar in sorted(wide, key=lambda bar: bar["points"][0][0])]

    page = drawn(run(main, seed=1))
    first, _, again = colours(page.commit_plot)
    assert first != again, "a returns as a rival of b, and so in another colour"
    assert colours(page.leadership) == colours(page.commit_plot)


def test_lag_label_lists_both_peers_on_the_minority_side_of_a_partition():
    async def main():
        cluster = Cluster(5, machine=Counter, quorum="bonded", seed=115)
        cluster.client(every=0.2, peer="a")
        cluster.client(every=0.4, peer="e")
        await cluster.clock.advance(6)
        cut_off(cluster, {"d", "e"})
        await cluster.clock.advance(16)
        return frame_of(cluster)

    (lag,) = (text for text in texts_of(drawn(run(main)).commit_plot) if " fell " in text)
    assert re.match(r"d, e fell (up to )?2\d ", lag)


def test_plot_window_that_ends_during_an_outage_does_not_describe_later_events():
    async def main():
        cluster = await cluster_with_client(5, seconds=4)
        cut_off(cluster, {"a", "b"} if cluster.leader() == "a" else {"a", cluster.leader()})  # The client begins at a.
        await cluster.clock.advance(14)
        return cluster.timeline.outages().iloc[0], cluster.timeline.outages(clients=True).iloc[-1], frame_of(cluster)

    outage, wait, frame = run(main, seed=7)

    def words(end):
        return "\n".join(texts_of(drawn(frame, 2, end).commit_plot))

    early, between, late = words(outage.end - 0.5), words(wait.end - 0.5), words(wait.end + 5)
    assert f"outage {outage.duration:.1f} s in all" in early
    assert f"{wait.duration:.1f} s in all" in between and "at peer" not in early + between
    assert f"{wait.duration:.1f} s at peer" in late and "in all" not in late


def test_crash_with_an_immediate_restart_is_drawn_as_a_bar_in_the_row_of_the_peer():
    async def main():
        cluster = await cluster_with_client(every=1)
        peer = follower_of(cluster)
        cluster.kill(peer)
        cluster.restart(peer)
        await cluster.clock.advance(6)
        return peer, frame_of(cluster)

    peer, frame = run(main, seed=7)
    shapes = drawn(frame).leadership
    (row,) = (shape["y"] for shape in shapes if shape.get("text") == peer)
    bar, _ = sorted(
        (shape["points"] for shape in shapes if shape["colour"] == "amber"), key=lambda points: points[0][1]
    )
    assert bar[0][0] == 450 < bar[1][0] and bar[0][1] < row < bar[2][1]
    assert "down" in texts_of(shapes), "the key explains it"


@pytest.mark.slow
def test_commit_plot_labels_a_past_follower_lag_correctly_even_if_only_samples_of_that_period_are_loaded():
    async def main():
        cluster = await cluster_with_client(seconds=100)
        away = follower_of(cluster)
        cluster.isolate(away)
        await cluster.clock.advance(100)
        lag = committed(cluster, cluster.leader()) - committed(cluster, away)
        cluster.heal()
        await cluster.clock.advance(700)
        return lag, frame_of(cluster)

    lag, frame = run(main, seed=7)
    assert frame["since"] > 210
    for width in 700, 1100:
        said = re.search(r"fell (\d+)", " ".join(texts_of(drawn(frame, width=width).commit_plot)))
        assert int(said[1]) == pytest.approx(lag, abs=2)
