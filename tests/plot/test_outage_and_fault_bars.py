"""Tests the bars for outages, stuck clients and faults in the figure. The expected values come from the DataFrames.

The generated runs contain pauses and bursts of faults. Their clients pause between requests, use a fixed peer, send at
a fixed rate, or mix reads with writes.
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
from groupkit.sim.world import MAX_CLIENT_LEAD
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.content.chart import content_of
from groupkit.timeline.content.times import duration_text
from tests.helpers import led, others, virtual
from tests.plot.drawn import labels, spans
from tests.seeds import seeds
from tests.timeline.conftest import Story

MAIN = (2, 5, 11)  # These runs contain reads, reverted writes and stuck clients.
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
    """Returns the timeline of a run whose periods were read repeatedly while it ran, as a live widget does."""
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
                            c.kill(*sorted(set(some)))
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


def is_same_time(one, other):
    """The tables have the time at which a request was due, and the bars the slightly earlier one when it was sent."""
    return abs(one - other) <= MAX_CLIENT_LEAD


def laid_out(timeline, width, end=None):
    """Returns the layout of a run's figure, and the texts of its labels."""
    layout = Layout(content_of(timeline, 0, timeline.end), Scale(0, end or timeline.end, 0, width), 400, text_width)
    return layout, labels(layout.bars())


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", SEEDS)
def test_grey_bands_in_the_figure_match_the_rows_of_outages(seed):
    timeline = generated(seed)
    outages, (layout, _) = timeline.outages(), laid_out(timeline, 20_000)
    expected = [[layout.time.pixel(row.start), layout.time.pixel(row.end)] for row in outages.itertuples()]
    assert spans(layout.bars(), "band") == [pytest.approx(edges, abs=3) for edges in expected]
    for bar, row in zip(bars_of(timeline, "outage"), outages.itertuples(), strict=True):
        assert bar.texts()[0] == f"outage {duration_text(row.duration)}{' so far' * row.open}: {row.why}"


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", SEEDS)
def test_longest_outage_is_labelled_with_its_duration_at_every_figure_width(seed):
    timeline = generated(seed)
    for width, end in product((200, 300, 400, 700), (timeline.end, 5 * timeline.end)):
        _, texts = laid_out(timeline, width, end)
        assert any(duration_text(timeline.outages()["duration"].max()) in text for text in texts)


@pytest.mark.further
@pytest.mark.parametrize("seed", SEEDS)
def test_client_that_is_stuck_while_the_group_works_gets_a_bar_for_its_whole_wait(seed):
    timeline = generated(seed)
    stuck, clients = bars_of(timeline, "stuck"), list(timeline.outages(clients=True).itertuples())
    unserved = [(0, timeline.leadership()["start"].min()), *timeline.outages()[["start", "end"]].to_numpy()]
    for bar in stuck:  # For requests without a client, the bar ends at the last error.
        rows = [row for row in clients if is_same_time(row.start, bar.start)]
        assert any(is_same_time(row.end, bar.end) or not row.client for row in rows)
        assert not any(start <= bar.start and bar.end <= end for start, end in unserved)
    for row in clients:
        middle = (row.start + row.end) / 2
        if row.duration > ELECTION and not any(start - ELECTION <= middle <= end + ELECTION for start, end in unserved):
            assert any(is_same_time(bar.start, row.start) for bar in stuck)


@pytest.mark.further
@virtual
async def test_figure_states_the_duration_of_a_partition_and_of_its_outage_once_each():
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
async def test_outage_and_fault_that_have_just_begun_are_labelled_without_a_duration():
    cluster, leader = await led(3)
    await cluster.clock.advance(5)
    cluster.kill(leader)
    _, texts = laid_out(cluster.timeline, 700)
    assert "outage" in texts and any(text.startswith(f"{leader} down since ") for text in texts)
    assert not [text for text in texts if "0 ms" in text]


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", range(10))
def test_burst_of_short_faults_is_drawn_as_one_bar_and_no_fault_is_omitted(seed):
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


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", SEEDS)
def test_figure_counts_the_same_reverted_writes_as_commands(seed):
    timeline = generated(seed)
    reverted, bars = timeline.commands().query("outcome == 'reverted'"), bars_of(timeline, "reverted")
    counts = [reverted["committed"].between(bar.start, bar.end).sum() for bar in bars]
    falls = content_of(timeline, 0, timeline.end).commits.falls
    assert [fall.lost for fall in falls if fall.lost] == counts and sum(counts) == len(reverted)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", SEEDS)
def test_peers_share_a_fault_bar_only_if_their_faults_start_and_end_together(seed):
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
def test_bars_of_a_run_that_was_watched_live_equal_those_of_its_saved_file(seed, tmp_path):
    timeline, styles = generated(seed), ("outage", "stuck", "down", "fault", "reverted")
    timeline.save(tmp_path / "run.jsonl")
    assert bars_of(Timeline.load(tmp_path / "run.jsonl"), *styles) == bars_of(timeline, *styles)


def test_peers_that_crash_together_but_restart_at_different_times_get_separate_bars():
    story = Story("abcde").everybody(1, "e").at(1.0)
    for peer in "abcd":
        story.state(peer, "down", 1)
    story.at(3.0).state("a", "follower", 1).state("c", "follower", 1).at(4.0).state("b", "follower", 1).at(9.0)
    assert [bar.texts()[0] for bar in bars_of(story.timeline, "down")] == [
        "a, c down 2.0 s",
        "b down 3.0 s",
        "d down 8.0 s",
    ]
