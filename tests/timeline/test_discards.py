"""Tests how discarded log entries appear in ``events()``, the feed, the figure and the logs panel.

The expected entries come from the peers' live logs, or from a scripted scenario.
"""

import math
import re

import pytest

from groupkit import Cluster, Counter, run
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.shapes import Label
from groupkit.timeline.content.alt_text import in_words
from groupkit.timeline.content.bars.bursts import discards_among
from groupkit.timeline.content.chart import content_of
from groupkit_widgets.dashboard import past, updates
from tests.page import Page
from tests.plot.drawn import figure_shapes, labels
from tests.timeline.analysis.played_runs import played
from tests.timeline.log_repair import repair

SENTENCE = re.compile(r"(\w) discarded (\d+) entr\w+ of terms? (\d+)(?:–(\d+))? at index\w* (\d+)(?:–(\d+))?, and ")
HARMFUL = re.compile(r"(\w) discarded committed entries of terms? \S+ from index (\d+) on, and ")


@pytest.mark.further
@pytest.mark.parametrize(("kind", "seed"), [("snapshots", 0), ("bonded", 2), ("given", 0)])
def test_events_and_the_feed_report_the_entries_that_the_live_logs_discarded(kind, seed):
    timeline, live = played(kind, seed)
    events = timeline.events().query("text.str.contains(' discarded ')")
    assert len(events) == len(live.discards) > 0 and set(events["kind"]) == {"log"}
    for event, (time, peer, entries) in zip(events.itertuples(), live.discards):
        indexes, terms = zip(*entries)
        known = [facts for (index, term, _), facts in live.facts.items() if (index, term) in entries]
        if harmful := HARMFUL.match(event.text):
            assert harmful.groups() == (peer, str(indexes[0]))
            assert any(facts.get("committed", math.inf) <= time for facts in known)
            continue
        assert event.text.endswith(" never committed")
        assert sum(facts.get("committed", math.inf) > time for facts in known) >= len(entries)
        name, count, low, high, first, last = SENTENCE.match(event.text).groups()
        assert (event.time, name, int(count)) == (time, peer, len(entries))
        assert (int(low), int(high or low)) == (min(terms), max(terms))
        assert (int(first), int(last or first)) == (indexes[0], indexes[-1])
    feed = [(time, text) for time, kind, _, text, *_ in whole_run(timeline)["says"] if kind == "log"]
    assert [text for _, text in feed if " discarded " in text] == [
        re.sub(r"; \d+ (ackn|lost ).*", "", one) for one in events.text
    ]
    assert len(set(feed)) == len(feed)
    for event in events.itertuples():  # Installing a snapshot must not add a second line.
        assert not any(time == round(event.time, 6) and f"{event.peer}'s log" in text for time, text in feed)


@pytest.mark.further
def test_discarded_entries_appear_in_live_reloaded_rewound_and_exported_pages(monkeypatch):
    def discards(page):
        return {name: peer["discard"]["entries"] for name, peer in page.peers.items() if "discard" in peer}

    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            writer = updates.FrameWriter(cluster, says=True, messages=False)
            live = Page(writer.full(cluster))
            await repair(cluster, lambda: live.take(writer.delta(cluster)))
            reloaded = Page(writer.full(cluster))
            monkeypatch.setattr(updates, "ROWS_AT_START", 5)
            late = Page(writer.full(cluster))
            (piece,) = past.past_rows(cluster, 0, 15)
            return cluster.timeline, [live, reloaded, late], Page({**piece, "k": "full", "t": 15})

    timeline, pages, earlier = run(main)
    lost = [[1, 1, "+1", False], [2, 1, "+2", False]]
    for page in [*pages, earlier, Page(whole_run(timeline)), Page(whole_run(timeline.last(8)))]:
        assert discards(page) == {"a": lost, "d": lost}
    assert discards(Page(whole_run(timeline.until(14)))) == {}
    for page in pages:
        said = "a discarded 2 entries of term 1 at indexes 1–2, and logged 3; they were never committed"
        assert said in [line[3] for line in page.feed]
    assert "At 14.08 s: a, d discard 2 entries" in in_words(timeline, 0, 21)
    assert ">a, d discard 2 entries, never committed<" in timeline._repr_html_()
    assert labels(figure_shapes(timeline)).count("a, d discard 2 entries, never committed") == 1


def discarding(story, times):
    """Returns a 120 s run with a 1 s election timeout. At each of ``times``, the next peer discards its entry."""
    s = story("abcdefg", config={"election_timeout": 1.0, "election_timeout_jitter": 0.0}).everybody(1, "g")
    for peer in "abcdef":
        s.put(peer, 1, (1, "x"))
    for peer, time in zip("abcdef", times):
        s.at(time).put(peer, 1, (2, "y"))
    return s.at(120.0)


@pytest.mark.parametrize(
    ("times", "texts"),
    [
        ([10.0, 11.0], ["a, b discard 1 entry"]),
        ([10.0, 11.0, 11.25], ["a, b discard 1 entry", "c discards 1 entry"]),
        ([10.0] * 5, ["a, b, c, d, e discard 1 entry"]),
        ([10.0] * 6, ["6 peers discard 1 entry"]),
        ([10.0, 20.0, 30.0, 40.0], ["uncommitted entries discarded 4 times"]),
        ([10.0, 20.0, 30.0, 40.5], [f"{peer} discards 1 entry" for peer in "abcd"]),
    ],
)
def test_discard_marks_are_merged_if_they_are_close_in_time(story, times, texts):
    marks = discards_among(content_of(discarding(story, times).timeline, 0, 120).marks, 0, 120)
    assert [mark.labels[0].removesuffix(", never committed") for mark in marks] == texts and marks[0].start == 10.0
    assert all(re.search("never committed|uncommitted", mark.labels[0]) for mark in marks)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("height", [160, 300])
@pytest.mark.parametrize("times", [[10.0, 20.0, 30.0, 40.0, 100.0], [50.0, 52.0, 54.0]])
def test_plot_marker_for_discarded_entries_is_not_red_and_does_not_displace_the_label_of_a_fault(story, times, height):
    s = discarding(story, times)
    s.recorder.rows += [(49.0, "fault", "f", "freeze", ()), (55.0, "fault", "f", "thaw", ())]
    s.recorder.rows.sort(key=lambda row: row[0])
    shapes = figure_shapes(s.timeline, 0, 120, 600, height)
    colours = {shape.text: shape.colour for shape in shapes if isinstance(shape, Label)}
    assert any(text.startswith("f frozen") for text in colours)
    marks = {colour for text, colour in colours.items() if "discard" in text or "never committed" in text}
    assert marks and marks <= {"quiet", "soft"}
