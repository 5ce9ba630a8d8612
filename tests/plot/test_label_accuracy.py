"""Reads each label and mark from the figures of generated runs, and checks that it is true at its position in time.

The expected values come from the DataFrames, and from samples of the live cluster's state.
"""

import random
import re
from collections import Counter as Tally
from functools import cache
from itertools import combinations
from typing import NamedTuple

import pytest

from groupkit import Cluster, Counter, run
from groupkit.cluster.network import raft_of
from groupkit.cluster.waits.obstacles import has_majority, network_split
from groupkit.internal.colours import colour_of_leader
from groupkit.pictures.figure.commit_lane import index_range
from groupkit.pictures.figure.layout import Layout
from groupkit.pictures.shapes import Area, Label, Line, Ring, Scale
from groupkit.pictures.svg import text_width
from groupkit.timeline.content.chart import content_of
from groupkit.timeline.content.times import duration_text, length_text
from tests.plot.drawn import spans

SEEDS = [0, 1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 6))]
SEEDS += [pytest.param(seed, marks=pytest.mark.long) for seed in range(6, 14)]
WIDTH, HEIGHT = 1400, 520


class Sample(NamedTuple):
    """The state of a live cluster: (colour, has a majority) for each leader, the members, and the frozen peers."""

    time: float
    leaders: list
    members: set
    frozen: list


def sample_of(cluster):
    hosts = [host for host in raft_of(cluster).election_hosts() if not host.left]
    leaders = [host for host in hosts if host.process.alive and host.node.role == "leader"]
    running = [host.id for host in hosts if host.awake]
    sides = {name: {name} for name in running}
    for a, b in combinations(running, 2):
        if not (hosts[0].world.link(a, b).cut and hosts[0].world.link(b, a).cut):
            sides |= dict.fromkeys(sides[a] | sides[b], sides[a] | sides[b])
    assert bool(network_split(hosts)) == (len({min(side) for side in sides.values() if len(side) > 1}) > 1)
    return Sample(
        cluster.clock.now,
        sorted((colour_of_leader(host.node.term), has_majority(host, hosts)) for host in leaders),
        {host.id for host in hosts},
        sorted(name for name, process in hosts[0].world.processes.items() if process.frozen),
    )


def ignore(wait):
    wait.add_done_callback(lambda done: done.cancelled() or done.exception())


def disturb(cluster, what, members, chance):
    leader = cluster.leader() if cluster.leader() in members else members[0]
    others = chance.sample([name for name in members if name != leader], len(members) - 1)
    half = others[: (len(members) + 1) // 2]  # without them, the leader just lacks a majority
    if what == "kill two":
        cluster.kill(leader, *others[:1])
    elif what == "freeze":
        cluster.freeze(*half)
    elif what == "split":
        cluster.partition({leader, *others[:1]})
    elif what == "one way":
        for name in others[1:]:
            cluster.cut(name, leader, True)
            cluster.cut(name, others[0], True)
    elif what == "join":
        members.append(cluster.add_peer())
        if cluster.timeline.meta["voters"]:
            ignore(cluster[leader].group.add_voter(members[-1]))
    elif what == "leave":
        for name in chance.choice([half, [leader]]):
            members.remove(name)
            cluster[name].group.leave()
    return leader


@cache
def generated(seed):
    """Returns a run with faults, membership changes, clients and long pauses, and the samples taken during it."""
    chance, styles = random.Random(seed), []

    async def main():
        quorum = ("members", "bonded")[seed % 2]
        async with Cluster((4, 5, 5, 4, 3, 3)[seed % 6], machine=Counter, quorum=quorum, seed=seed) as cluster:

            async def pause(seconds):
                for _ in range(6):
                    await cluster.clock.advance(seconds / 6)
                    styles.append(sample_of(cluster))

            members = [peer.id for peer in cluster]
            cluster.client(every=0.3)
            await pause(5)
            for what in [*chance.sample(["kill two", "freeze", "split", "one way"], 4), "join", "leave"]:
                leader = disturb(cluster, what, members, chance)
                pinned = cluster.client(every=0.5, peer=leader) if leader in members else None
                await pause(chance.uniform(5, 9) + 6 * (what == "split"))
                if what == "kill two":
                    cluster.restart(leader)
                    await pause(6)
                if pinned:
                    pinned.stop()
                cluster.recover()
                await pause(chance.choice([4, 4, 30]))
            return cluster.timeline

    return run(main), styles


class Drawing:
    """The shapes drawn for a window of a run, with the scales that convert pixels back to times and indexes."""

    def __init__(self, timeline, start, end):
        content = content_of(timeline, start, end)
        self.time = Scale(start, end, 0, WIDTH)
        layout = Layout(content, self.time, HEIGHT, text_width)
        self.index = Scale(*index_range(content.commits, start, end), layout.bottom, layout.top)
        self.bars, self.middle = list(layout.bars()), list(layout.commits(self.index))

    def at(self, x):
        return self.time.low + x * self.time.unit

    def labels(self):
        """Yields each label's text and the pixel range that it describes: its own extent, or the middle of its bar."""
        for label in (shape for shape in self.bars + self.middle if isinstance(shape, Label) and 0 <= shape.x <= WIDTH):
            width = text_width(label.text, label.size)
            left = label.x - width * {"left": 0, "right": 1}.get(label.align, 0.5)
            if label.colour == "soft" or (
                re.search("majority|frozen", label.text) and label in self.bars
            ):  # The label is above a bar, and may be wider than it.
                areas = [one for one in self.bars if isinstance(one, Area) and 0 < one.points[0][1] - label.y < 12]
                below = [(max(0, first), min(WIDTH, last)) for first, last in spans(areas, "")]
                first, last = max(below, key=lambda ends: min(ends[1], left + width) - max(ends[0], left))
                assert first < left + width + 9 and left - 9 < last, label
                yield label.text, (first + last) / 2 - 1, (first + last) / 2 + 1
            elif label.colour == "ink":  # The label is above the band that is nearest to its middle.
                first, last = min(spans(self.bars, "band"), key=lambda ends: max(ends[0] - label.x, label.x - ends[1]))
                assert first <= left + width + 1 and left - 1 <= last, label
                yield label.text, (first + last) / 2 - 1, (first + last) / 2 + 1
            else:
                yield label.text, left, left + width

    def areas(self, colours):
        """Returns (left, right, area) for the bars of these colours."""
        areas = [shape for shape in self.bars if isinstance(shape, Area) and shape.colour.startswith(colours)]
        return [(min(area.points)[0], max(area.points)[0], area) for area in areas]


@cache
def drawings(seed):
    timeline, _ = generated(seed)
    falls = [fall.time for fall in content_of(timeline, 0, timeline.end).commits.falls[:1]]
    windows = [(0, timeline.end), (8, 30), (timeline.end - 45, timeline.end)]
    return [Drawing(timeline, *window) for window in (*windows, *((time - 1, time + 1) for time in falls))]


@pytest.mark.further
@pytest.mark.parametrize("seed", SEEDS)
def test_leader_bar_is_pale_while_the_leader_has_no_majority_in_the_live_cluster(seed):
    timeline, styles = generated(seed)
    pale = 0
    for drawing in drawings(seed):
        bars, met = drawing.areas("leader"), set()
        for style in styles:
            own = [colour for colour, _ in style.leaders]  # by term; a clash with a rival can change it
            met = set(own) if len(set(own)) < len(own) or met.intersection(own) else set()
            x = drawing.time.pixel(style.time) - 1e-6
            if 2 < x < WIDTH - 2 and all(abs(x - edge) > 2 for left, right, _ in bars for edge in (left, right)):
                shown = sorted((area.colour, area.opacity == 1) for left, right, area in bars if left < x < right)
                assert met or shown == style.leaders, style.time
                assert sorted(strong for _, strong in shown) == sorted(strong for _, strong in style.leaders)
                assert len({colour for colour, _ in shown}) == len(own), style.time
                pale += not all(strong for _, strong in shown)
    assert pale
    committed = timeline.committed(corners=False)
    for bar in content_of(timeline, 0, timeline.end).leaders:
        if bar.style == "minority":  # Replies that were in flight may still commit entries.
            assert committed.loc[bar.start + 0.1 : bar.end - 1e-6, bar.subject.split()[-1]].nunique() <= 1, bar


class Facts:
    """Checks labels against the run, with one method for each kind of label.

    Each method receives the times under the label, a query for the times near it, and the parts of its text.
    """

    def __init__(self, timeline, styles):
        self.timeline, self.styles = timeline, styles
        self.led, self.roles, self.faults = timeline.leadership(), timeline.roles(), timeline.faults()
        self.committed, self.events = timeline.committed(corners=False), timeline.events()

    def during(self, frame, time):
        return frame[(frame["start"] <= time) & (time <= frame["end"])]

    def leads(self, under, near, name, term=None):
        for time in under:
            now = self.during(self.led, time)
            assert any(name in (None, row.leader) and term in (None, str(row.term)) for row in now.itertuples())

    def pale(self, under, near, name):
        self.leads(under, near, name)
        assert not any(
            all(strong for _, strong in style.leaders) for style in self.styles if under[0] <= style.time <= under[-1]
        )

    def gap(self, under, near):
        assert all(self.during(self.led, time).empty for time in under)

    def outage(self, under, near, duration):
        self.is_in(self.timeline.outages(), under, duration)

    def stuck(self, under, near):
        self.is_in(self.timeline.outages(clients=True), under)

    def is_in(self, frame, under, duration=None):
        slack = 0.3 * (under[0] == under[-1])  # a bar is at least two pixels wide
        now = frame[(frame["start"] <= under[0] + slack) & (under[-1] - slack <= frame["end"])]
        assert len(now) and duration in (None, *map(duration_text, now["duration"]))

    def down(self, under, near, names, duration=None):
        self.share_a_bar(self.roles.query("role == 'down'"), under, names, duration)

    def frozen(self, under, near, names, duration=None):
        self.share_a_bar(self.faults.query("verb == 'freeze'"), under, names, duration)

    def share_a_bar(self, frame, under, names, duration):
        """Asserts that the label names exactly the peers whose fault has the same start and end."""
        slack = 0.3 * (under[0] == under[-1])  # a bar is at least two pixels wide
        now = frame[(frame["start"] <= under[0] + slack) & (under[-1] - slack <= frame["end"])]
        assert any(
            re.findall(r"\w+", names) == sorted(rows["peer"]) and duration in (None, length_text(end - start))
            for (start, end), rows in now.groupby(["start", "end"])
        )

    def links(self, under, near, what):
        assert all({"split": "partition"}.get(what, what) in set(self.during(self.faults, t)["verb"]) for t in under)

    def behind(self, under, near, names, at=None):
        for time in under:
            now, members = self.committed.loc[:time].iloc[-1], set(self.during(self.roles, time)["peer"])
            group = self.committed.loc[:time].max(axis=None)
            lagging = {name for name in members if now[name] < group and at in (None, str(now[name]))}
            count = re.fullmatch(r"(\d+) peers", names)
            assert len(lagging) >= int(count[1]) if count else set(names.split(", ")) <= lagging

    def frozen_leader(self, under, near, name):
        self.leads(under, near, name)
        self.is_frozen(under, near, name)

    def is_frozen(self, under, near, names):
        for time in under:
            assert set(names.split(", ")) <= set(self.during(self.faults.query("verb == 'freeze'"), time)["peer"])

    def is_down(self, under, near, names):
        for time in under:
            assert set(names.split(", ")) <= set(self.during(self.roles.query("role == 'down'"), time)["peer"])

    def falls(self, under, near, names, before, after):
        fell = (self.committed.shift() == int(before)) & (self.committed == int(after))
        assert set(re.findall(r"\b[a-z]\b", names or "")) <= set(fell.columns[fell.query(near).any()]) != set()

    def members(self, under, near, name, verb):
        assert name in set(self.events.query(f"kind == '{verb}' and {near}")["peer"])

    def voters(self, under, near, names):
        assert names.replace("a–d", "a b c d").replace("a–e", "a b c d e").replace("a–f", "a b c d e f") in set(
            self.timeline.voters().rename(columns={"end": "time"}).query(near.rpartition(" <=")[0])["voters"]
        )


CLAIMS = {
    r"(\w) leads term (\d+)(?: without a majority.*)?|(\w),? term (\d+)": "leads",
    r"(?:(\w): )?no majority": "pale",
    r"no leader": "gap",
    r"outage ([\d.]+ m?s).*|([\d.]+ m?s): .*": "outage",
    r"(?:stuck|failing) .*": "stuck",
    r"(\w(?:,? \w)*) down ([\d.]+ m?s)": "down",
    r"(\w(?:,? \w)*) frozen ([\d.]+ m?s)": "frozen",
    r"leader (\w) frozen": "frozen_leader",
    r"(\w(?:, \w)*) frozen(?:, at \d+| since .*)?": "is_frozen",
    r"(\w(?:, \w)*) down(?:, at \d+| since .*)?": "is_down",
    r"(?:network )?(split).*|.*(cut).*": "links",
    r"(.+?) behind, at (\d+)|(.+?)(?: far)? behind": "behind",
    r"(?:(.+?)(?: falls? back)?: )?(\d+) → (\d+)": "falls",
    r"(\w) (join|leave)s.*": "members",
    r"voters: (.+)": "voters",
}


@pytest.mark.further
@pytest.mark.parametrize("seed", SEEDS)
def test_each_figure_label_is_true_at_its_position_on_the_time_axis(seed):
    facts, checked = Facts(*generated(seed)), Tally()
    for drawing in drawings(seed):
        for text, left, right in drawing.labels():
            under = [drawing.at(left + 1 + round(right - left - 2, 6) * part) for part in (0, 0.5, 1)]
            near = f"{drawing.at(left - 30)} <= time <= {drawing.at(right + 30)}"
            for pattern, claim in CLAIMS.items():
                if match := re.fullmatch(pattern, text):
                    parts = [part for part in match.groups() if part or claim in ("gap", "falls", "pale")]
                    print(text, under)  # This identifies the label if the check fails.
                    getattr(facts, claim)(under, near, *parts)
                    checked[claim] += 1
                    break
    assert checked.keys() >= {"leads", "outage", "down", "links", "members"}


@pytest.mark.further
@pytest.mark.parametrize("seed", SEEDS)
def test_each_figure_mark_is_drawn_at_the_time_of_its_event(seed):
    facts = Facts(*generated(seed))
    for drawing in drawings(seed):
        inside = f"{drawing.time.low} < time <= {drawing.time.high}"
        marks = drawing.areas("quiet")
        for time in facts.events.query(f"kind in ('join', 'leave') and {inside}")["time"]:
            assert any(left - 2 <= drawing.time.pixel(time) <= right + 2 for left, right, _ in marks)
        for ring in (shape for shape in drawing.middle if isinstance(shape, Ring)):
            marked = facts.events[
                facts.events["text"].str.contains("discarded") | (facts.events["kind"] == "violation")
            ]
            assert (marked["time"] - drawing.at(ring.x)).abs().min() < 1e-6
        for arrow in (shape for shape in drawing.middle if isinstance(shape, Line) and shape.colour == "red"):
            (x, top), (_, tip) = arrow.points
            before, after = (facts.committed.loc[: drawing.at(x) + step].iloc[-1] for step in (-1e-6, 1e-6))
            drops = [(drawing.index.pixel(old), drawing.index.pixel(new)) for old, new in zip(before, after)]
            lowest = facts.committed.loc[drawing.at(x) - 1e-6 : drawing.at(x) + 1e-6].min(axis=None)
            assert any(top == pytest.approx(old) for old, _ in drops) and lowest < before.max()
            reached = facts.committed.loc[drawing.at(x) - 1e-6 : drawing.at(x) + 1e-6].to_numpy().flat
            assert any(tip + 5 == pytest.approx(max(top + 7, drawing.index.pixel(index))) for index in reached)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", SEEDS)
def test_crash_bar_spans_its_interval_and_has_an_arrowhead_where_the_window_cuts_it(seed):
    timeline, _ = generated(seed)
    down = timeline.roles().query("role == 'down'")
    for drawing in drawings(seed):
        low, high = drawing.time.low, drawing.time.high
        times = sorted({(row.start, row.end) for row in down.itertuples() if row.start <= high and row.end > low})
        shown = [
            (max(0, left), min(WIDTH, right), left < -3, right > WIDTH + 3) for left, right, _ in drawing.areas("amber")
        ]
        if any("faults" in text for text, _, _ in drawing.labels()):  # a burst has one bar
            continue
        for start, end in times:
            edges = [WIDTH * (min(max(time, low), high) - low) / (high - low) for time in (start, end)]
            assert (*(pytest.approx(x, abs=2) for x in edges), start < low, end > high) in shown


def test_random_run_used_to_test_plot_labels_contains_a_split_brain_and_a_falling_commit_index():
    """Under bonded quorum, the smaller side commits entries, and its commit index later drops."""
    timeline, _ = generated(1)
    assert any(len(style.leaders) == 2 and all(strong for _, strong in style.leaders) for style in generated(1)[1])
    assert content_of(timeline, 0, timeline.end).commits.falls
