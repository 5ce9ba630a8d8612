"""Tests that the excerpts from ``between`` and ``last`` agree with the whole run, and can be saved and loaded.

The expected DataFrames are those of the whole run, cut with pandas.
"""

import gzip
import json
import pickle
import re
import sys
from functools import cache
from pathlib import Path
from random import Random

import pytest

from groupkit import Cluster, Counter, Timeline, replay, run
from groupkit.timeline import files, schema
from groupkit.timeline.analysis.outages import Outage
from groupkit.timeline.content.headline import headline_of
from groupkit_widgets import TimelinePlot
from tests.helpers import virtual
from tests.seeds import seeds
from tests.timeline.eventful_runs import KINDS, cluster_of, disturb
from tests.widgets.dashboard.static_images import still_texts

SECONDS = 20


@cache
def generated_run(seed):
    """A run with crashes and cuts, and with slow disks and packet loss, whose outages are detected late."""
    kind, random = KINDS[seed % len(KINDS)], Random(seed)

    async def main():
        async with cluster_of(kind, seed) as cluster:
            cluster.client(every=0.4)
            if kind != "nodes":
                cluster.client(every=0.5, reads=1, peer="b", timeout=2)
            while cluster.clock.now < SECONDS:
                await cluster.clock.advance(random.uniform(0.5, 3))
                choice, leader = random.random(), cluster.leader()
                if choice < 0.15 and leader and kind != "nodes":
                    cluster.slow_disk(leader, 2)
                elif choice < 0.3:
                    cluster.set_loss(random.choice([0.4, 0.9]))
                else:
                    disturb(cluster, kind, random)
            return cluster.timeline.until(cluster.clock.now)

    return run(main)


def windows_of(whole, seed, count):
    """Yields windows whose edges mostly lie inside outages and waits, or exactly on their ends and on faults."""
    random = Random(seed)
    times = [0.0, whole.end, *whole.faults().time]
    for period in (*whole.outages().itertuples(), *whole.outages(clients=True).itertuples()):
        times += [period.start, period.end, *(random.uniform(period.start, period.end) for _ in range(3))]
    for _ in range(count):
        yield tuple(sorted(random.sample(sorted(set(times)), 2)))


def cut_in_pandas(periods, start, end):
    inside = periods[(periods.start <= end) & ((periods.end > start) | periods.open | (periods.start >= start))]
    return inside.assign(
        is_cut=(inside.start <= start) & (start > 0),
        start=inside.start.clip(lower=start),
        end=inside.end.clip(upper=end),
        open=inside.open | (inside.end > end),
    )


@cache
def frame_of(whole, name, *arguments):
    return getattr(whole, name)(*arguments)


def assert_agrees(part, whole):
    all_faults = list(frame_of(whole, "faults").itertuples())
    own_faults = list(part.faults().itertuples())

    def begun_inside(faults, numbers):
        named = [faults[number] for number in numbers]
        return [(fault.verb, fault.start) for fault in named if part.start < fault.start <= part.end]

    for clients in False, True:
        order = ["start", "client", "peer"] if clients else ["start"]
        expected = cut_in_pandas(frame_of(whole, "outages", clients), part.start, part.end)
        expected = expected.astype(dict.fromkeys(order[1:], str)).sort_values(order, kind="stable")
        found = part.outages(clients)
        columns = [*order, "end", "open", "why"]
        assert found[columns].values.tolist() == expected[columns].values.tolist()

        for row, original in zip(found.itertuples(), expected.itertuples()):
            has_own_reason = clients and original.reason.startswith(("peer_", "unknown", "start"))
            assert row.reason == ("earlier" if original.is_cut and not has_own_reason else original.reason)
            assert begun_inside(own_faults, row.faults) == begun_inside(all_faults, original.faults)

    events, all_events = part.events(), frame_of(whole, "events")
    # A client sends each request 1e-12 s early. One that was due at the start belongs to the excerpt.
    sent = [time for time, kind, *_ in whole.recorder.rows if kind == "caller" and 0 < part.start - time <= 2e-12]
    expected = all_events[all_events.time.between(min([part.start, *sent]), part.end)]
    expected = expected.assign(time=expected.time.clip(lower=part.start))
    assert events[["time", "kind"]].values.tolist() == expected[["time", "kind"]].values.tolist()
    assert events.text.str.contains("majority").tolist() == expected.text.str.contains("majority").tolist()
    assert f" {len(part.messages()):,} message" in repr(part)


def assert_headline_agrees(part, whole):
    """The figure of an excerpt describes the same outages as that window of the whole run."""
    found, expected = headline_of(part), headline_of(whole, part.start, part.end)
    if "outage" in (found.kind, expected.kind) and found.kind == expected.kind:
        assert found.texts[0].split(";")[0] == expected.texts[0].split(";")[0]
    assert "before this recording" not in found.cause
    if "so far" in found.texts[0]:
        assert whole.outages().open.any() or whole.outages(clients=True).open.any() or part.end == whole.end


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    "seed", [pytest.param(seed, marks=[pytest.mark.slow] * (seed not in (0, 6))) for seed in seeds(12)]
)
def test_timeline_excerpt_has_the_same_outages_client_waits_and_events_as_the_whole_run(seed, tmp_path):
    whole = generated_run(seed)
    for start, end in windows_of(whole, seed, 3):
        part = whole.between(start, end)
        assert_agrees(part, whole)
        assert_headline_agrees(part, whole)

    assert_agrees(whole.between(start / 2, None).between(start, end), whole)
    assert_agrees(whole.last(whole.end - start), whole)

    part.save(tmp_path / "part.jsonl.gz")
    for copy in Timeline.load(tmp_path / "part.jsonl.gz"), pickle.loads(pickle.dumps(part)):
        assert copy.digest() == part.digest() and copy.meta["window"] == part.meta["window"]
        assert copy.outages().equals(part.outages()) and copy.outages(True).equals(part.outages(True))
        assert copy.events().time.equals(part.events().time)


async def leader_fails(fault):
    """The leader fails at 6 s. An isolation causes an outage until 7.9 s, and a slow disk one until 8.04 s."""
    cluster = Cluster(5 if fault == "isolate" else 3, machine=Counter, seed=7)
    cluster.client(every=0.25)
    await cluster.clock.advance(6)
    if fault == "isolate":
        cluster.isolate(cluster.leader())
        cluster.at(8, "heal")
    else:
        cluster.slow_disk(cluster.leader(), 3)
    await cluster.clock.advance(10)
    return cluster


@virtual
async def test_timeline_between_includes_an_outage_that_was_detected_later_but_timeline_until_does_not():
    whole = (await leader_fails("slow_disk")).timeline
    assert whole.between(5, 7.5).outages()[["start", "end", "open"]].values.tolist() == [[6, 7.5, True]]
    assert whole.until(7.5).outages().empty and whole.between(5, 12).until(7.5).outages().empty
    assert replay(whole.between(0, 7.5)).timeline.outages().empty


@pytest.mark.further
@pytest.mark.parametrize("window", [(5, 7), (7, 12)])
@virtual
async def test_figure_and_static_image_show_the_cause_and_full_duration_of_a_partly_visible_outage(window):
    from matplotlib.figure import Figure

    cluster, figure = await leader_fails("isolate"), Figure(figsize=(9, 5))
    cluster.timeline.between(*window).plot(ax=figure)
    for text in svg_words(figure), " ".join(still_texts(TimelinePlot(cluster, window=window))):
        assert (
            re.search(r"eader d (was )?isolated: (e elected after an )?outage of 1.9 s", text)
            and "1.9 s in all" in text
        )
        assert "so far" not in text and "before this recording" not in text


def svg_words(figure):
    from io import StringIO
    from xml.etree import ElementTree

    import matplotlib

    with matplotlib.rc_context({"svg.fonttype": "none"}):
        figure.savefig(svg := StringIO(), format="svg")
    texts = ElementTree.fromstring(svg.getvalue()).iter("{http://www.w3.org/2000/svg}text")
    return " ".join("".join(text.itertext()) for text in texts)


@virtual
async def test_split_brain_that_continues_past_the_end_of_an_excerpt_is_not_described_as_ongoing():
    cluster = Cluster(5, quorum="bonded", seed=7)
    await cluster.clock.advance(6)
    cluster.partition({"a", "b"}, {"c", "d", "e"})
    await cluster.clock.advance(30)
    lasting = headline_of(cluster.timeline.last(2)).texts[0]
    ended_later = headline_of(cluster.timeline.between(32, 34)).texts[0]
    assert "so far" not in ended_later and "were both leader for at least 2 s" in ended_later
    assert "have both been leader for at least 2 s so far" in lasting


@virtual
async def test_excerpt_that_begins_without_a_majority_reports_when_it_is_regained():
    cluster = Cluster(3, seed=7)
    await cluster.clock.advance(5)
    cluster.kill("b", "c")
    await cluster.clock.advance(5)
    cluster.restart("b")
    await cluster.clock.advance(1)

    expected = cluster.timeline.events().query("time >= 8").text.tolist()
    assert any("majority is regained" in text for text in expected)
    assert cluster.timeline.between(8, 11).events().text.tolist() == expected


@virtual
async def test_timeline_excerpt_counts_only_its_own_commits_and_cannot_be_cut_to_before_its_start():
    whole = (await leader_fails("isolate")).timeline
    part = whole.between(7, 12)
    highest = part.committed(every=1).max(axis=1)
    assert f" {highest[12] - highest[7]} committed" in repr(part)

    nothing = part.until(5)
    assert (nothing.start, nothing.end) == (7, 7) and nothing.events().empty
    assert nothing.committed(every=1).equals(part.committed(every=1).loc[[7]])


@pytest.mark.further
@virtual
async def test_cost_of_timeline_between_for_an_early_window_does_not_grow_with_the_run():
    def count_calls(timeline):
        timeline.between(5, 10)
        calls = []
        sys.setprofile(lambda *_: calls.append(1))
        try:
            timeline.between(5, 10)
        finally:
            sys.setprofile(None)
        return len(calls)

    cluster = await leader_fails("isolate")
    short = count_calls(cluster.timeline)
    await cluster.clock.advance(100)
    assert count_calls(cluster.timeline) < 1.2 * short


@virtual
async def test_an_excerpt_that_an_earlier_release_has_saved_keeps_its_outages():
    stored = Timeline.load(Path(__file__).parents[1] / "data" / "0.16.0" / "excerpt.jsonl.gz")
    assert_agrees(stored, (await leader_fails("slow_disk")).timeline)
    assert len(stored.outages()) == 1


def test_file_schema_validates_every_field_of_an_outage():
    assert set(schema.OUTAGE_FIELDS) == set(Outage._fields)


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    ("key", "value", "problem"),
    [
        ("outage", [], "is not a table"),
        ("window", {"start": 7, "end": 12, "run_end": 3}, "in order"),
        ("window", {"start": 7, "end": 12, "run_end": 16, "outages": 3, "waits": []}, "3 is not a list"),
        ("outage", {"start": 9, "end": 8}, "starts before it ends"),
        ("outage", {"start": 6, "end": 8, "open": "yes"}, "'yes' is not true or false"),
        ("outage", {"start": 6, "end": 8, "trigger": ["kill"]}, "a list of 3 values"),
        ("restated", [7, -1], "-1 is not a whole number"),
    ],
)
@virtual
async def test_load_rejects_an_excerpt_whose_window_metadata_is_invalid(key, value, problem, tmp_path):
    part = (await leader_fails("isolate")).timeline.between(7, 12)
    if key == "outage":
        part.meta["window"]["outages"] = [value]
    else:
        part.meta[key] = value
    part.save(tmp_path / "part.jsonl.gz")
    with pytest.raises(files.TimelineFileError, match=f"line 1: the header is invalid: .*{problem}"):
        Timeline.load(tmp_path / "part.jsonl.gz")


@pytest.mark.further
@virtual
async def test_an_excerpt_with_too_many_outages_for_the_header_is_saved_without_them(tmp_path, monkeypatch):
    part, path = (await leader_fails("isolate")).timeline.between(7, 12), tmp_path / "part.jsonl.gz"
    part.save(path)
    header = gzip.decompress(path.read_bytes()).splitlines()[0]
    assert json.loads(header)["version"] == 9

    monkeypatch.setattr(files, "LONGEST_HEADER", len(header) - 10)
    part.save(path)
    assert Timeline.load(path).outages().start.tolist() == [7]
