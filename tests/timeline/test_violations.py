"""Tests the events, timeline, plot and text of a ``Violation``.

Each violation is provoked by disabling a Raft rule, so the expected events follow from the scenario.
"""

from __future__ import annotations

import pickle
from dataclasses import fields
from functools import cached_property
from typing import Any

import matplotlib.pyplot as plt
import pytest

from groupkit import Cluster, Rules, Timeline, Violation, replay, run, schedules
from groupkit.pictures.page.json_data import whole_run
from groupkit.timeline.analysis.causes import MAX_ROWS, MIN_ROWS
from groupkit.timeline.content.feed import whole_feed

WATCHED = [
    "votes_persisted", "one_vote_a_term", "log_up_to_date", "own_term_commit", "log_matching", "conflicts_removed",
    "matched_before_ack", "commit_bounded", "higher_term_steps_down",
]  # fmt: skip


async def cluster_without(rule: str) -> Cluster:
    """Returns a cluster with ``rule`` disabled, after running the schedule that makes it violate a safety property."""
    cluster = (await schedules.ALL[rule].play()).cluster
    assert cluster.violations
    return cluster


def two_leaders(**options: Any) -> Cluster:
    """Returns a cluster in which both a and b will win term 1."""
    cluster = Cluster(5, rules=Rules().without("one_vote_a_term"), seed=2, **options)
    cluster.timeout_now("a")
    cluster.timeout_now("b")
    return cluster


@pytest.mark.further(main=5)
@pytest.mark.parametrize("rule", WATCHED)
def test_violation_lists_a_few_events_of_the_peers_involved_in_time_order(rule: str) -> None:
    async def main() -> None:
        violation = (await cluster_without(rule)).violations[0]
        events = violation.events
        assert MIN_ROWS <= len(events) <= MAX_ROWS, events
        assert list(events) == sorted(events, key=lambda event: event.time)
        assert events[-1].time <= violation.time
        assert any(event.peer in violation.peers for event in events)
        assert all(event.text and not event.text.startswith("violation of") for event in events)

    run(main)


def test_events_of_an_election_safety_violation_include_the_double_votes() -> None:
    async def main() -> None:
        cluster = two_leaders()
        await cluster.clock.advance(0.1)
        texts = [event.text for event in cluster.violations[0].events]
        assert texts[-2:] == ["a leads term 1", "b leads term 1"]
        twice = {text.split()[0] for text in texts if " voted for a " in text}
        assert twice & {text.split()[0] for text in texts if " voted for b " in text}, texts

    run(main)


def test_events_of_a_leader_completeness_violation_lead_from_the_commit_to_the_new_leader() -> None:
    async def main() -> None:
        violation = (await cluster_without("log_up_to_date")).violations[0]
        assert violation.property == "Leader Completeness" and violation.index == 1
        texts = [event.text for event in violation.events]
        story = [
            "a logged 1 entry at index 1", "a knows indexes up to 1 as committed", "a was killed",
            "b voted for c in term 2", "c leads term 2",
        ]  # fmt: skip
        places = [next(place for place, text in enumerate(texts) if text.startswith(part)) for part in story]
        assert places == sorted(places)

    run(main)


def test_events_of_a_violation_omit_the_crash_of_an_uninvolved_peer() -> None:
    async def main() -> None:
        cluster = two_leaders()
        cluster.kill("e")
        await cluster.clock.advance(0.1)
        violation = cluster.violations[0]
        assert set(violation.peers) == {"a", "b"}
        assert not [event for event in violation.events if "e was killed" in event.text]

    run(main)


@pytest.mark.further
def test_timeline_of_a_violation_ends_at_the_violation_and_its_plot_marks_it() -> None:
    async def main() -> None:
        cluster = await cluster_without("log_up_to_date")
        violation = cluster.violations[0]
        await cluster.clock.advance(5.0)
        timeline = violation.timeline
        assert timeline.end == violation.time < cluster.timeline.end
        assert timeline.violations[0] == violation and timeline.events()["time"].max() <= violation.time
        ax = violation.plot()
        start, end = ax.get_xlim()
        assert start < violation.time < end
        assert [line for line in ax.get_lines() if list(line.get_xdata()) == [violation.time] * 2]
        assert "Leader Completeness violated" in [text.get_text() for text in ax.texts]
        mine = plt.figure().subplots()
        assert violation.plot(ax=mine, start=0.0, end=1.0) is mine and mine.get_xlim() == (0.0, 1.0)
        plt.close("all")
        again = replay(timeline)
        assert again.violations[0] == violation and again.clock.now == violation.time

    run(main)


def test_violation_and_its_events_survive_save_and_load(tmp_path: Any) -> None:
    async def main() -> None:
        cluster = await cluster_without("own_term_commit")
        cluster.timeline.save(tmp_path / "run.gz")
        cluster.violations[0].timeline.save(tmp_path / "until.gz")
        for name in ("run.gz", "until.gz"):
            loaded = Timeline.load(tmp_path / name).violations[0]
            assert loaded == cluster.violations[0] and loaded.events == cluster.violations[0].events

    run(main)


def test_dashboard_event_list_names_the_peers_of_a_safety_violation() -> None:
    async def main() -> None:
        cluster = two_leaders()
        await cluster.clock.advance(0.1)
        row = next(row for row in cluster.recorder.rows if row[1] == "violation")
        [(_, _, about, text, _)] = whole_feed([row], [], 10)
        assert sorted(about) == ["a", "b"] and text.startswith("violation of Election Safety: ")
        packed = whole_run(cluster.timeline)
        assert [one for one in packed["says"] if one[1] == "violation"]
        assert [one for one in packed["rows"] if one[1] == "violation"]

    run(main)


def test_violation_has_a_short_repr_and_lists_its_events_in_html() -> None:
    async def main() -> None:
        cluster = two_leaders()
        await cluster.clock.advance(0.1)
        violation = cluster.violations[0]
        assert repr(violation) == f"<Election Safety violated at {violation.time:.3f} s by a and b, term 1>"
        assert len(str(violation)) < 120
        page = violation._repr_html_()
        assert "Election Safety violated" in page and all(event.text in page for event in violation.events)

    run(main)


def test_violation_html_escapes_peer_names() -> None:
    async def main() -> None:
        cluster = Cluster(["<i>", "b", "c"], rules=Rules().without("one_vote_a_term"), seed=2)
        cluster.timeout_now("<i>")
        cluster.timeout_now("b")
        await cluster.clock.advance(0.1)
        page = cluster.violations[0]._repr_html_()
        assert "&lt;i&gt; leads term 1" in page and "<i>" not in page

    run(main)


def test_violation_in_an_unrecorded_run_explains_that_it_has_no_timeline() -> None:
    async def main() -> None:
        cluster = two_leaders(record=False)
        await cluster.clock.advance(0.1)
        violation = cluster.violations[0]
        assert violation.property == "Election Safety" and violation.time > 0
        for look in (lambda: violation.events, lambda: violation.timeline, violation.plot):
            with pytest.raises(
                LookupError, match=r"this run was not recorded, .*: create the cluster with record=True"
            ):
                look()
        assert "This run was not recorded (record=False)" in violation._repr_html_()

    run(main)


def test_violation_html_says_if_the_recorder_has_dropped_its_events() -> None:
    async def main() -> None:
        cluster = two_leaders()
        await cluster.clock.advance(0.1)
        violation = cluster.violations[0]
        del cluster.recorder.rows[:]
        assert (
            violation.events == () and "The recorder has dropped the events that led to it." in violation._repr_html_()
        )

    run(main)


def test_pickled_violation_keeps_its_fields_but_not_its_recorder() -> None:
    async def main() -> Violation:
        cluster = two_leaders()
        await cluster.clock.advance(0.1)
        return cluster.violations[0]

    violation = run(main)
    sent = pickle.loads(pickle.dumps(violation))
    assert sent == violation and str(sent) == str(violation) and sent.recorder is None

    class Mine(Violation):
        @cached_property
        def whole_run(self):
            return self.timeline

    mine = Mine(**{field.name: getattr(violation, field.name) for field in fields(violation)})
    assert mine.whole_run.end > 0
    assert pickle.dumps(mine) == pickle.dumps(violation)


def test_commit_index_beyond_the_log_is_reported_as_a_violation_without_crashing_the_checker() -> None:
    async def main() -> None:
        cluster = await cluster_without("log_matching")
        await cluster.clock.advance(1.0)
        assert [v for v in cluster.violations if "though its log ends at" in v.text]

    run(main)


def test_timeline_until_returns_a_copy_that_does_not_change_as_the_run_continues() -> None:
    async def main() -> None:
        cluster = Cluster(3, seed=1)
        await cluster.when().converged()
        half = cluster.timeline.until(1.0)
        before = half.digest()
        await cluster.clock.advance(3.0)
        assert half.digest() == before and half.end <= 1.0
        with pytest.raises(ValueError, match=r"until\(seconds\) is a finite number of seconds, 0 or more, not -1"):
            cluster.timeline.until(-1)

    run(main)
