"""Tests ``Timeline.last``. The expected values come from the whole run, cut at the start of the excerpt."""

import pandas as pd
import pytest

from groupkit import Cluster, Counter, Timeline, replay, run
from groupkit.pictures.static import health_of
from groupkit.timeline.analysis import excerpts
from groupkit.timeline.content.bands import sentence_of
from tests.plot.generated_runs import generated
from tests.timeline.conftest import Story
from tests.widgets.dashboard.counted_rows import CountedRows


def intervals_after(frame, start, *names):
    later = frame[(frame["end"] > start) & (frame["duration"] > 0)]
    return sorted(map(str, later.assign(start=later["start"].clip(lower=start))[[*names, "start", "end"]].to_numpy()))


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", [0, 1])
@pytest.mark.parametrize("duration", [3.3, 12.1, 21.7])
def test_dataframes_of_timeline_last_equal_the_end_of_those_of_the_whole_run(seed, duration, tmp_path):
    whole = generated(seed)
    last, start = whole.last(duration), whole.end - duration
    assert (last.start, last.end, last.note) == (start, whole.end, "")
    pd.testing.assert_frame_equal(last.committed(every=0.25), whole.committed(every=0.25).loc[start:])
    for name, columns in {"leadership": ("leader", "term"), "roles": ("peer", "role", "term")}.items():
        assert intervals_after(getattr(last, name)(), start, *columns) == intervals_after(
            getattr(whole, name)(), start, *columns
        )
    faults = [run.faults().query("verb != 'random_faults'") for run in (last, whole)]
    assert intervals_after(faults[0], start, "verb", "peer") == intervals_after(faults[1], start, "verb", "peer")
    sent = whole.messages()
    pd.testing.assert_frame_equal(last.messages(), sent[sent["sent"] >= start].reset_index(drop=True))
    last.save(tmp_path / "last.jsonl.gz")
    assert Timeline.load(tmp_path / "last.jsonl.gz").leadership().equals(last.leadership())


@pytest.mark.parametrize("checkpoint", [1, 1000])
def test_health_line_of_an_excerpt_from_timeline_last_always_equals_that_of_the_whole_run(
    checkpoint, monkeypatch, tmp_path
):
    monkeypatch.setattr(excerpts, "CHECKPOINT_ROWS", checkpoint)
    story = Story("abcd", voters=list("abcd"), config={"election_timeout": 9.0})
    steps = [
        (lambda: story.everybody(0), "No leader yet"),
        (lambda: story.everybody(1, "a").state("d", "down", 1), "a leads term 1"),
        (lambda: story.row("voters", "a", tuple("abc"), ()).row("changed", "a", tuple("abc"), ()), "a leads term 1"),
        (lambda: story.everybody(1, but="d"), "No leader"),
        (lambda: story.row("violation", "b", "Log Matching", "why", ("b",), 0, 1), "Log Matching was violated"),
    ]
    for time, (step, head) in enumerate(steps):
        story.at(2 * time)
        step()
        for _ in range(100):
            story.row("print", "a", "a line")
        whole = story.at(2 * time + 1).timeline
        for part in whole.last(0.5), whole.last(1.5), whole.last(0.7).last(0.2):
            assert health_of(part) == health_of(whole) and health_of(part).head == head
    part.save(tmp_path / "last.jsonl")
    assert sentence_of(Timeline.load(tmp_path / "last.jsonl"), [])[0].text == "Log Matching was violated at 8.0 s: why"


def test_timeline_last_returns_the_whole_run_if_the_duration_is_longer_than_the_run():
    whole = generated(0)
    assert whole.last(1000).digest() == whole.digest()


def test_timeline_last_rejects_a_negative_duration():
    whole = generated(0)
    with pytest.raises(ValueError, match=r"last\(duration\).*-1"):
        whole.last(-1)


def test_replay_rejects_a_timeline_excerpt_that_lacks_the_beginning_of_the_run():
    whole = generated(0)
    with pytest.raises(ValueError, match=r"missing the beginning of its run: pass the whole timeline.* to replay"):
        replay(whole.last(5))


@pytest.mark.further
def test_timeline_last_reads_only_a_fraction_of_the_recorded_events_of_a_long_run():
    async def main():
        async with Cluster(3, machine=Counter) as cluster:
            for _ in range(600):
                await cluster["a"].group.execute(Counter.Increment(1))
            cluster.timeline.last(1)
            rows = cluster.recorder.rows = CountedRows(cluster.recorder.rows)
            for duration in (0.2, 0.5, 0.1):
                cluster.timeline.last(duration).committed()
            assert rows.read < len(rows) / 3

    run(main, seed=1)


def test_timeline_excerpt_still_reports_its_lost_writes_after_it_is_shortened_again():
    async def main():
        cluster = Cluster(1, machine=Counter)
        await cluster.clock.advance(5)
        for _ in range(3):
            await cluster["a"].group.execute(Counter.Increment(1))
        await cluster.clock.advance(2)
        cluster.kill("a")
        cluster.restart("a", wipe=True)  # at 7 s
        await cluster.clock.advance(1)
        return cluster.timeline.last(2)

    last = run(main, seed=7)
    for part in last, last.last(60), last.until(7.5), last.until(7.5).last(1):
        assert part.commands(details=True).outcome.tolist() == ["reverted"] * 3
        assert health_of(part).head == "3 acknowledged writes lost"
    assert last.last(60).entries().equals(last.entries())
    assert last.until(6.5).commands().empty and health_of(last.until(6.5)).level == "well"
