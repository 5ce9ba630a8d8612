"""Tests that a fork's caveat is a warning, except for fewer than ten requests, with or without a client.

The expected number of requests comes from the original's DataFrames.
"""

import random

import pytest
from matplotlib.figure import Figure
from matplotlib.text import Text

from groupkit import Cluster, ConsensusConfig, Counter, Timeline, fork, replay
from groupkit.pictures.page.json_data import whole_run
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard import frame_facts
from tests.helpers import virtual
from tests.locks import heading_lines, unawaited
from tests.seeds import seeds

pytestmark = pytest.mark.further
REMARK = "Your requests keep their recorded times"


async def request_in_a_loop(cluster, count, rng):
    for _ in range(count):
        group = cluster["c"].group
        await (group.execute(Counter.Increment(1)) if rng.random() < 0.7 else group.query(Counter.Value()))
        await cluster.clock.advance(0.125)


async def run_with_requests(*, before=0, after, client="runs", seed=0):
    """Returns a run whose leader d is killed at 8 s, with these numbers of awaited requests before and after that."""
    rng, cluster = random.Random(seed), Cluster(5, machine=Counter, seed=7)
    load = None if client in ("none", "starts later") else cluster.client(every=0.2)
    await cluster.clock.advance(3)
    await request_in_a_loop(cluster, before, rng)
    if client == "stopped before":
        load.stop()
    await cluster.clock.advance(8 - cluster.clock.now)

    cluster.kill("d")
    await cluster["c"].group.when().leader_changed()
    if client == "starts later":
        cluster.client(every=0.2)
    await request_in_a_loop(cluster, after, rng)
    if client == "stops later":
        load.stop()
    await cluster.clock.advance(1)
    return cluster.timeline


def texts_in_figure(timeline):
    axes = Figure(figsize=(9, 5)).subplots()
    timeline.plot(ax=axes)
    axes.figure.draw_without_rendering()
    return " ".join(text.get_text() for text in axes.figure.findobj(Text))


def is_warned_about(timeline):
    assert timeline.caveat and timeline.caveat in timeline.origin
    return frame_facts.meta(timeline.recorder, {"peers": "abcde"})["caveat"]


@pytest.mark.further(main=2)
@pytest.mark.parametrize("client", ["runs", "starts later", "stops later", "stopped before", "none"])
@pytest.mark.parametrize("after", [1, 9, 10])
@pytest.mark.parametrize("seed", seeds(2))
@virtual
async def test_fork_warns_unless_it_repeats_fewer_than_ten_requests(seed, after, client, caplog):
    run = await run_with_requests(before=12 * (seed % 2), after=after, client=client, seed=seed)
    other = fork(run, without="all")
    await other.clock.advance(run.end - 8)

    requests = [rows.query("submitted + waited >= 8") for rows in (run.commands(), run.queries())]
    warns = sum((rows["client"] == "").sum() for rows in requests) >= 10
    first, second = heading_lines(other)
    assert is_warned_about(other.timeline) == ("at their recorded times" in caplog.text) == warns
    assert (REMARK in second) == (not warns)
    assert (" commit" in first) == (not warns and not requests[0].empty)


@pytest.mark.parametrize("client", ["runs", "none"])
@pytest.mark.parametrize("after", [2, 10])
@virtual
async def test_every_display_of_a_fork_agrees_on_the_warning(after, client):
    run = await run_with_requests(after=after, client=client)
    other = fork(run, 9, seed=1)
    await other.clock.advance(run.end - 9)
    timeline, warns = other.timeline, after == 10

    origins = [other._repr_html_(), timeline._repr_html_(), whole_run(timeline)["origin"], frame_facts.origin(timeline)]
    for text in [*origins, Dashboard(other)._still()[0]]:
        assert ("at their recorded times" in text, REMARK in text) == (warns, not warns)
    assert ("at their recorded times" in str(timeline.explain())) == warns
    figure = texts_in_figure(timeline)
    assert ("old times" in figure, REMARK in figure) == (warns, not warns)


@virtual
async def test_requests_before_the_start_count_if_the_settings_change_the_past():
    run = await run_with_requests(before=12, after=2)
    assert not is_warned_about(fork(run, 8, seed=1).timeline)
    assert is_warned_about(fork(run, 8, config=ConsensusConfig(election_timeout=1)).timeline)


@virtual
async def test_requests_at_the_start_and_to_a_peer_that_is_down_count():
    cluster = Cluster(5, machine=Counter, seed=7)
    cluster.client(every=0.2)
    await cluster.clock.advance(8)
    cluster.kill("d")
    for _ in range(9):
        unawaited(cluster["d"].group.execute(Counter.Increment(1)))
    await cluster["c"].group.when().leader_changed()
    await cluster["c"].group.execute(Counter.Increment(1))
    assert is_warned_about(fork(cluster.timeline, without="all").timeline)


@pytest.mark.parametrize("after", [2, 12])
@virtual
async def test_replays_excerpts_and_forks_inherit_the_kind_of_caveat_but_a_file_always_warns(after, tmp_path):
    run = await run_with_requests(after=after)
    other = fork(run, without="all")
    await other.clock.advance(run.end - 8)
    timeline = other.timeline
    copies = [timeline.until(10), timeline.between(9, 10), timeline.last(2), replay(timeline).timeline]
    for copy in [*copies, fork(timeline, run.end - 0.5).timeline]:
        assert is_warned_about(copy) == (after == 12)

    timeline.save(tmp_path / "fork.jsonl")
    assert is_warned_about(Timeline.load(tmp_path / "fork.jsonl"))


@virtual
async def test_fork_without_a_caveat_has_no_remark():
    other = fork(await run_with_requests(after=0), without="all")
    await other.clock.advance(2)
    assert not other.timeline.caveat
    assert REMARK not in " ".join([*heading_lines(other), texts_in_figure(other.timeline)])
