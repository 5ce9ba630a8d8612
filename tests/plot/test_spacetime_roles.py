"""Tests the roles, faults and labels in space-time diagrams of custom protocols.

The expected positions and labels follow from the timers and messages of the small protocols in this module.
"""

from itertools import combinations
from random import Random

import pytest
from matplotlib.colors import to_hex

from groupkit import Cluster, Node, plot
from groupkit.internal.colours import LIGHT
from tests.helpers import virtual


class Pair(Node):
    chief = "primary"

    def on_start(self):
        self.role = self.chief if self.id == "a" else "backup"
        self.beat()
        self.after(1.0, self.go_alone)

    def beat(self):
        self.broadcast("alive")
        self.after(0.4, self.beat)

    def on_alive(self, sender):
        self.after(1.0, self.go_alone)

    def go_alone(self):
        self.role = self.chief


def label_positions(ax, text):
    """Returns the time and the lane of each label with this text."""
    return sorted((round(label.xy[0], 1), label.xy[1]) for label in ax.texts if label.get_text() == text)


def legend_of(ax):
    return {text.get_text() for text in ax.get_legend().get_texts()}


@pytest.mark.further
@virtual
async def test_spacetime_labels_roles_on_the_peers_lanes_and_heartbeats_only_in_the_legend():
    cluster = Cluster(2, node=Pair, latency=0.1)
    cluster.at(0.6, "cut", "a", "b")
    await cluster.clock.advance(3)
    ax = plot.spacetime(cluster.timeline)
    assert label_positions(ax, "primary") == [(0.0, 0), (1.5, 1)]
    assert label_positions(ax, "backup") == [(0.0, 1)]
    assert not label_positions(ax, "alive")
    assert {"primary", "backup", "alive", "alive, never arrived"} <= legend_of(ax)


@pytest.mark.further
@virtual
async def test_spacetime_of_a_violation_draws_the_second_leader_like_the_first():
    class Leaders(Pair):
        chief = "leader"

    def one_leader(nodes):
        return sum(node.role == "leader" for node in nodes) <= 1

    cluster = Cluster(2, node=Leaders, invariants=[one_leader])
    cluster.cut("a", "b")
    await cluster.clock.advance(2)
    (violation,) = cluster.violations
    for ax in (violation.plot(start=0), plot.spacetime(violation.timeline, start=0, end=1.2)):
        full = [bars for bars in ax.collections if set(LIGHT.deep) & set(map(to_hex, bars.get_facecolor()))]
        boxes = [bars.get_paths()[0].get_extents() for bars in full]
        assert [round((box.y0 + box.y1) / 2) for box in boxes] == [0, 1]
        assert all(box.width > 0.03 for box in boxes)
        assert boxes[0].x1 == boxes[1].x1, "both lead at the same time"


@pytest.mark.further
@virtual
async def test_spacetime_draws_a_freeze_on_the_lane_of_the_frozen_peer():
    cluster = Cluster(2, node=Pair)
    cluster.at(0.5, "freeze", "b")
    cluster.at(0.9, "thaw", "b")
    await cluster.clock.advance(2)
    ax = plot.spacetime(cluster.timeline)
    (box,) = [bars.get_paths()[0].get_extents() for bars in ax.collections if bars.get_hatch()]
    assert (box.x0, box.x1, (box.y0 + box.y1) / 2) == pytest.approx((0.5, 0.9, 1))
    assert "freeze: b" in legend_of(ax)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
@virtual
async def test_spacetime_labels_do_not_overlap(seed):
    random = Random(seed)

    class Chatter(Node):
        shows = ("count",)
        count = 0

        def on_start(self):
            self.after((0.0, 0.05), self.talk)

        def talk(self):
            self.role = "speaker"
            self.broadcast(self.random.choice(["hello", "a_long_kind_of_message"]), count=self.count)

        def receive(self, sender, kind, count):
            self.count += 1

    cluster = Cluster(random.randint(3, 6), node=Chatter, seed=seed, latency=(0.005, 0.02))
    await cluster.clock.advance(0.1)
    ax = plot.spacetime(cluster.timeline)
    ax.figure.canvas.draw()
    assert len(ax.texts) > len(cluster.timeline.peers)
    boxes = {text: text.get_window_extent() for text in ax.texts}
    for one, other in combinations(ax.texts, 2):
        assert not boxes[one].overlaps(boxes[other]), (one, other)


@pytest.mark.further
@virtual
async def test_spacetime_labels_requests_and_their_responses_with_the_request_key():
    class Asking(Node):
        def on_start(self):
            if self.id == "a":
                self.send_request("b", "x", key=1)

        def on_client_request(self, request, value):
            reply = self.answer if request.key == 1 else self.refuse
            reply(request, "y")

        def on_answer(self, sender, key, result):
            self.send_request("b", "x", key="next")

        def on_refusal(self, sender, key, reason):
            self.send("b", "note", key=key)

        def on_note(self, sender, key):
            pass

    cluster = Cluster(2, node=Asking, latency=0.1)
    await cluster.clock.advance(1)
    labels = [label.get_text() for label in plot.spacetime(cluster.timeline).texts]
    assert labels == ["request, key 1", "answer, key 1", "request, key next", "refusal, key next", "note"]
