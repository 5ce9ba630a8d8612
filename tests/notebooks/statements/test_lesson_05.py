"""Tests what lesson 5 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from groupkit import Cluster, fork, sweep
from groupkit.pictures.page.outage_data import outages_as_json
from groupkit_lessons import what_if
from tests.helpers import virtual
from tests.notebooks.definitions import definitions
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401

pytestmark = pytest.mark.further


@virtual
async def test_lesson_05_peer_with_the_earliest_timer_wins_unless_it_asks_too_soon():
    reader = SlowReader(5)
    await reader.run("# Set-up")
    await reader.run("def story")
    run = reader["run"]
    reader.reads("The successor had already drawn the timer that would expire first")
    timers = run.timers().query("time < 6 and peer != 'd'").drop_duplicates("peer", keep="last").set_index("peer")
    assert set(timers["time"].round(2)) == {5.92}
    assert timers["timeout"].idxmin() == timers["due"].idxmin() == "c"

    reader.reads("A real cause changes *how often* something happens")
    solved = definitions(5)
    solved.update(run=run, old="d", successor="c")
    for seeds in (range(30), range(100, 130)):
        trials = sweep(solved["trial"], {"cut": [False, True]}, seeds)
        wins = trials[trials["leader"] == "c"]
        assert 5 <= len(wins) <= 10 and not wins["cut"].any()

    reader.reads("Its timer gets a head start", "a peer that has recently heard from a leader refuses a pre-vote")
    for seed in range(5):
        async with fork(run, 5, seed=seed) as other:
            other.cut("d", "c")
            await other.clock.advance(4)
        assert other.timeline.timers().query("due > 5 and ran_out").sort_values("due")["peer"].iloc[0] == "c"
        replies = other.timeline.votes().query("time > 5 and candidate == 'c' and voter != 'c'")
        assert replies["pre"].all() and replies["reason"].tolist() == ["leader_alive"] * 3
        assert other.leader() in ("a", "b", "e")


@virtual
async def test_lesson_05_suggested_forks_have_the_stated_outcomes():
    reader = SlowReader(5)
    await reader.run("# Set-up")
    await reader.run("def story")
    run = reader["run"]
    assert reader["cluster"].clock.paused  # so a slow reader sees the same run
    reader.reads("`d` leads until it crashes. For two seconds, nothing is committed")
    assert run.leadership()["leader"].tolist() == ["d", "c"] and run.outages()["duration"].round().tolist() == [2]

    reader.reads("identical for the first 6 seconds", "The majority elects a leader")
    await reader.run("reveal_partition")
    assert reader["other"].timeline.until(5.999).committed().equals(run.until(5.999).committed())
    assert reader["other"].leader() in "ace"

    reader.reads("It would be 32", "Only the writes from before the partition are committed")
    calm = fork(run, without=reader["crash"])
    await calm.clock.advance(5)
    assert [reader["writes"](one) for one in (calm.timeline, reader["other"].timeline, run)] == [32, 12, 24]
    reader.reads("the heading says “8 more commits”")
    assert outages_as_json(calm.timeline, 100)["incidents"][-1]["headline"]["texts"][0].endswith("; 8 more commits")

    reader.reads("No. The leader and three followers are still a majority", "without `b` its writes fail")
    for follower in "abce":
        other = fork(run, 5, without=reader["crash"])
        other.kill(follower)
        await other.clock.advance(6)
        commits = other.timeline.commands().query("committed > 5.1")["committed"]
        assert commits.empty if follower == "b" else len(commits) > 20 and commits.diff().max() < 0.3

    reader.reads("Without other seeds, these are a hundred copies of one future")
    again = fork(run, without=reader["crash"])
    await again.clock.advance(5)
    assert again.timeline.digest() == calm.timeline.digest()

    reader.reads("Their timers are not reset again, and that of `a` happens to expire first")
    rigged = await what_if.rigged(run, ["da", "dc", "de"], seed=0)
    first = rigged.timeline.timers().query("due > 5 and ran_out").sort_values("due").iloc[0]
    assert first["peer"] == "a" and first["time"] < 5
    # Its new leader commits an empty entry, which the heading must not count.
    assert reader["writes"](rigged.timeline) == 24 < rigged.timeline.committed().max(axis=None)
    assert outages_as_json(rigged.timeline, 100)["incidents"][-1]["headline"]["texts"][0].endswith("; as many commits")

    reader.reads("Almost any change acts like a new seed")
    await reader.run("def next_leader")
    next_leader = reader["next_leader"]
    assert sum([await next_leader(seed) != await next_leader(seed, extra=True) for seed in range(40)]) == 28

    reader.reads("It has missed the writes that were committed after the cut, so the voting rule excludes it")
    await reader.run("reveal_votes")
    assert reader["replies"]["reason"].tolist() == ["log_behind"] * 3
    assert reader["other"]["c"].group.status().log_position.index < reader["other"]["a"].group.committed()

    reader.reads("that write was on all five peers almost three seconds before the crash")
    extra = (await reader["story"](7, extra=True)).timeline
    assert extra.until(3.1).entries()["copies"].tolist() == [5, 5]  # with the client's first write


@virtual
async def test_lesson_05_opens_a_forks_heading_only_once_the_question_that_it_answers_has_a_prediction(monkeypatch):
    opened = []
    monkeypatch.setattr(what_if, "show_dashboard", lambda cluster, show: opened.append(show[1]))
    lesson, cluster = what_if.Lesson(), Cluster(3)
    lesson.show(cluster)
    lesson.show(cluster, answers=lesson.guess_partition)
    lesson.guess_partition._buttons["more"].click()
    lesson.show(cluster, answers=lesson.guess_partition)
    lesson.reveal_partition(12, 24)  # This locks the choice, so that a later test gets a fresh question.
    assert opened == ["timeline", "logs", "timeline"]
