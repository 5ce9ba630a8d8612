"""Outages, stuck clients and faults in the figures of generated runs, against the frames.

The runs have a reader's pauses, bursts of faults, and clients that pause, stay at a peer, keep a rate, or also read.
"""

import random
import re
from contextlib import suppress
from functools import cache
from itertools import product

import pytest

from groupkit import Cluster, CommandError, Counter, Timeline, run
from groupkit.pictures.figure.layout import Layout
from groupkit.pictures.figure.rows import MAX_ROWS
from groupkit.pictures.shapes import Scale
from groupkit.pictures.svg import text_width
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.content.chart import content_of
from groupkit.timeline.content.times import duration_text
from tests.helpers import led, others, virtual
from tests.plot.drawn import labels, spans
from tests.seeds import seeds
from tests.timeline.conftest import Story

MAIN = (2, 5, 11)  # they have reads, reverted writes, and stuck clients
SEEDS = [seed if seed in MAIN else pytest.param(seed, marks=pytest.mark.long) for seed in seeds(24)]
CLIENTS = [
    [{"every": 0.4}, {"every": 0.7, "peer": "a"}],
    [{"rate": 3}],
    [{"every": 0.3, "reads": 0.5}, {"every": 0.5, "peer": "b", "reads": 0.5}],
    [{"every": 5}],
    [],
]
ELECTION = 2.0


@cache
def generated(seed):
    """Returns a run. Its periods were read now and then while it went on, as a live picture does."""
    luck = random.Random(seed)

    async def main():
        async with Cluster(
            (3, 5)[seed % 2], machine=Counter, quorum=("members", "bonded")[seed % 3 == 2], seed=seed
        ) as c:

            async def pause(seconds):
                for _ in range(4):
                    await c.clock.advance(seconds / 4)
                    periods_of(c.recorder)

            names = [peer.id for peer in c]
            for options in CLIENTS[seed % len(CLIENTS)]:
                c.client(**options)
            for _ in range(4):
                await pause(luck.choice([3, 6, 15]))
                for _ in range(luck.randint(1, 4)):
                    some = [c.leader() or "a", *luck.sample(names, 1)]
                    match luck.choice(["kill", "kill", "restart", "split", "freeze", "slow"]):
                        case "kill":
                            c.kill(*set(some))
                        case "restart":
                            c.restart(luck.choice([peer.id for peer in c if not peer.alive] or names))
                        case "split":
                            c.partition(set(some))
                        case "freeze" if c[some[1]].alive:
                            c.freeze(some[1])
                        case "slow":
                            c.set_latency(0.07)
                    with suppress(CommandError):
                        write = c[luck.choice(names)].group.execute(Counter.Increment(1))
                        write.add_done_callback(lambda done: done.cancelled() or done.exception())
                    await pause(luck.choice([0, 0.05, 1, 8]))
                c.recover()
            await pause(luck.choice([0.02, 8]))
            return c.timeline

    return run(main)


def bars_of(timeline, *styles):
    return sorted(
        (bar for bar in content_of(timeline, 0, timeline.end).bars() if bar.style in styles), key=lambda b: b[1:]
    )


def laid_out(timeline, width, end=None):
    """The layout of a run, and the texts of its labels."""
    layout = Layout(content_of(timeline, 0, timeline.end), Scale(0, end or timeline.end, 0, width), 400, text_width)
    return layout, labels(layout.bars())


@pytest.mark.sampled(1)
@pytest.mark.in_ci
@pytest.mark.parametrize("seed", SEEDS)
def test_the_grey_bands_are_the_rows_of_outages(seed):
    timeline = generated(seed)
    outages, (layout, _) = timeline.outages(), laid_out(timeline, 20_000)
    expected = [[layout.time.pixel(row.start), layout.time.pixel(row.end)] for row in outages.itertuples()]
    assert spans(layout.bars(), "band") == [pytest.approx(edges, abs=3) for edges in expected]
    for bar, row in zip(bars_of(timeline, "outage"), outages.itertuples(), strict=True):
        assert bar.texts()[0] == f"outage {duration_text(row.duration)}{' so far' * row.open}: {row.why}"


@pytest.mark.sampled(1)
@pytest.mark.in_ci
@pytest.mark.parametrize("seed", SEEDS)
def test_the_longest_outage_has_its_duration_at_every_width(seed):
    timeline = generated(seed)
    for width, end in product((200, 300, 400, 700), (timeline.end, 5 * timeline.end)):
        _, texts = laid_out(timeline, width, end)
        assert any(duration_text(timeline.outages()["duration"].max()) in text for text in texts)


@pytest.mark.further
@pytest.mark.parametrize("seed", SEEDS)
def test_a_client_has_a_bar_for_its_whole_wait_if_it_is_stuck_while_the_group_works(seed):
    timeline = generated(seed)
    stuck, clients = bars_of(timeline, "stuck"), list(timeline.outages(clients=True).itertuples())
    unserved = [(0, timeline.leadership()["start"].min()), *timeline.outages()[["start", "end"]].to_numpy()]
    for bar in stuck:  # the calls of a cell wait only until their last error
        assert any(row.start == bar.start and (row.end == bar.end or not row.client) for row in clients)
        assert not any(start <= bar.start and bar.end <= end for start, end in unserved)
    for row in clients:
        middle = (row.start + row.end) / 2
        if row.duration > ELECTION and not any(start - ELECTION <= middle <= end + ELECTION for start, end in unserved):
            assert any(bar.start == row.start for bar in stuck)


@pytest.mark.further
@virtual
async def test_one_event_has_one_duration():
    cluster, leader = await led(5)
    harmless, *rest = others(cluster, leader)
    cluster.client(every=0.2)
    cluster.kill(harmless)
    await cluster.clock.advance(10)
    cluster.restart(harmless)
    await cluster.clock.advance(10)
    cluster.partition({leader, harmless}, {rest[0]})
    await cluster.clock.advance(25)
    cluster.heal()
    await cluster.clock.advance(15)
    (outage,), (_, texts) = cluster.timeline.outages().itertuples(), laid_out(cluster.timeline, 1000)
    long = [text for text in texts if re.search(r"\b2\d(\.\d)? s", text)]
    assert len(long) == 2 and long[0].startswith(f"outage {outage.duration:.1f} s")
    assert re.fullmatch(r"(network )?split (.+ \| ){2}.+ for 25 s", long[1])


@virtual
async def test_what_has_just_begun_has_no_duration():
    cluster, leader = await led(3)
    await cluster.clock.advance(5)
    cluster.kill(leader)
    _, texts = laid_out(cluster.timeline, 700)
    assert "outage" in texts and any(text.startswith(f"{leader} down since ") for text in texts)
    assert not [text for text in texts if "0 ms" in text]


@pytest.mark.sampled(5)
@pytest.mark.in_ci
@pytest.mark.parametrize("seed", range(10))
def test_a_burst_is_one_bar_and_no_fault_is_left_out(seed):
    luck, names = random.Random(seed), "abcdefghijkl"
    story, short, long = Story(names).everybody(1, "a"), luck.randint(8, 40), luck.randint(0, 9)
    kills = {}
    for number in range(short):
        name = luck.choice(names[-2:])
        kills[name] = kills.get(name, 0) + 1
        story.at(100 + 2 * number).state(name, "down", 1).at(101 + 2 * number).state(name, "follower", 1)
    for number in range(long):
        story.at(300 + 5 * number).state(names[1 + number], "down", 1)
    layout, texts = laid_out(story.at(600).timeline, 700)
    listed = "; ".join(f"{name} down {count} times" if count > 1 else f"{name} down" for name, count in kills.items())
    assert {listed, f"{short} short faults: down", f"{short} short faults"} & set(texts)
    assert len(layout.fault_rows) <= max(2, min(long + 1, MAX_ROWS))
    counted = [int(match[1]) for text in texts if (match := re.fullmatch(r"(\d+) more faults: down", text))]
    assert sum(counted) + len(re.findall(r"\b[b-j] down", " ".join(texts))) == long


@pytest.mark.parametrize("seed", SEEDS)
def test_reverted_writes_are_counted(seed):
    timeline = generated(seed)
    reverted, bars = timeline.commands().query("outcome == 'reverted'"), bars_of(timeline, "reverted")
    counts = [reverted["committed"].between(bar.start, bar.end).sum() for bar in bars]
    falls = content_of(timeline, 0, timeline.end).commits.falls
    assert [fall.lost for fall in falls if fall.lost] == counts and sum(counts) == len(reverted)


@pytest.mark.parametrize("seed", SEEDS)
def test_peers_share_a_bar_exactly_if_they_share_its_times(seed):
    timeline = generated(seed)
    frames = {"down": timeline.roles().query("role == 'down'"), "frozen": timeline.faults().query("verb == 'freeze'")}
    for kind, frame in frames.items():
        truth = [
            (start, end, f"{', '.join(sorted(set(rows['peer'])))} {kind} {duration_text(end - start)}")
            for (start, end), rows in frame.groupby(["start", "end"])
            if end > start
        ]
        bars = [bar for bar in bars_of(timeline, "down", "fault") if bar.subject == kind and bar.end > bar.start]
        assert [(bar.start, bar.end, bar.texts()[0]) for bar in bars] == truth


@pytest.mark.further
@pytest.mark.parametrize("seed", SEEDS)
def test_the_bars_do_not_depend_on_when_a_picture_looked(seed, tmp_path):
    timeline, styles = generated(seed), ("outage", "stuck", "down", "fault", "reverted")
    timeline.save(tmp_path / "run.jsonl")
    assert bars_of(Timeline.load(tmp_path / "run.jsonl"), *styles) == bars_of(timeline, *styles)


def test_peers_that_go_down_together_and_restart_apart_have_a_bar_each():
    story = Story("abcde").everybody(1, "e").at(1.0)
    for peer in "abcd":
        story.state(peer, "down", 1)
    story.at(3.0).state("a", "follower", 1).state("c", "follower", 1).at(4.0).state("b", "follower", 1).at(9.0)
    assert [bar.texts()[0] for bar in bars_of(story.timeline, "down")] == [
        "a, c down 2.0 s",
        "b down 3.0 s",
        "d down 8.0 s",
    ]
