"""Tests what lesson 4 and its answers say about its runs. The expected values come from the quoted sentences."""

import re
from dataclasses import replace

import pandas as pd
import pytest

from groupkit import ConsensusConfig, fork
from groupkit_widgets.dashboard.episodes import episode_at
from groupkit_widgets.dashboard.explanation import can_replay
from tests.helpers import virtual
from tests.notebooks.definitions import definitions
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401

pytestmark = pytest.mark.further


async def bad_day():
    reader = SlowReader(4)
    await reader.run("# Set-up")
    await reader.run("def bad_day")
    await reader.run("bad_cluster = ")
    return reader, reader["timeline"]


@virtual
async def test_lesson_04_outage_after_a_crash_lasts_about_one_election_timeout():
    reader, run = await bad_day()
    reader.reads("The pre-vote and the election take only 0.05 seconds", "The election timeout is 0.8 to 1.2 seconds")
    assert round(run.elections().query("5 < start < 10 and peer == 'b'")["duration"].sum(), 2) == 0.05
    assert run.timers()["timeout"].between(0.8, 1.2).all()

    reader.reads("only the heartbeat gets shorter. The followers still wait for the whole election timeout")
    outages = (await reader["bad_day"](replace(reader["lesson"].quick, heartbeat_interval=0.05))).timeline.outages()
    (crash,) = outages.query("reason == 'kill'")["duration"]
    assert crash > 0.75


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize(
    "heartbeat, timeout, jitter, mark, expected",
    [
        (0.05, 0.2, 0.1, "Right", range(190, 200)),  # the solution
        (0.1, 0.4, 0.2, "Right", range(190, 200)),  # half of each of the lesson's settings
        (0.2, 0.4, 0.05, "Not yet", range(135, 161)),
    ],
)
@virtual
async def test_lesson_04_check_separates_reliable_settings_from_lucky_ones_with_a_margin(
    heartbeat, timeout, jitter, mark, expected
):
    reader, _ = await bad_day()
    reader.reads("Even with these settings, a few elections fail", "With less jitter, this happens more often")
    reader.reads("the plotted crash ends quickly, but about a quarter of the failovers are too slow")
    config = ConsensusConfig(heartbeat_interval=heartbeat, election_timeout=timeout, election_timeout_jitter=jitter)
    (crash,) = (await reader["bad_day"](config)).timeline.outages().query("reason == 'kill'")["duration"]
    assert crash < 0.75

    reader.names["quicker"] = config
    await reader.run_code("await lesson.check_config(quicker, bad_day)")
    assert int(re.match(rf"{mark}: (\d+) of 200 failovers", reader.printed)[1]) in expected


@virtual
async def test_lesson_04_partitioned_peer_falls_behind_and_only_up_to_date_peers_can_win():
    reader, run = await bad_day()
    reader.reads("have missed the writes during the partition", "if it separates the leader from the majority")
    reader.reads("The lag of `a` and `e` grows for as long as the partition lasts. Their two lines coincide")
    split = run.faults().query("verb == 'partition'").iloc[0]
    lag = run.status(every=1).lag.loc[split.start : split.end, ["a", "e"]]
    assert len(lag) == 10 and (lag.diff().iloc[1:] > 0).all(axis=None) and (lag.a - lag.e).abs().max() <= 1
    assert 45 < run.status().lag.loc[25, "a"] < 55 and run.leadership()["leader"].tolist() == ["d", "b"]

    reader.reads("does not cause committed writes to be lost")
    reader.reads("only `a` and `e` would vote for it")
    for peer in "ae":
        async with fork(run, 25) as other:
            other.kill("b")
            other.heal()
            other.timeout_now(peer)
            await other.clock.advance(4)
            assert other.leader() in "cd" and not other.violations
        assert (other.timeline.elections().query("start >= 25 and peer in ['a', 'e']")["votes_for"] <= 2).all()


@virtual
async def test_lesson_04_downtime_is_mostly_split_votes_if_the_election_jitter_is_too_small():
    reader, solved = SlowReader(4), definitions(4)
    usual, small = await solved["ten_crashes"](0.4), await solved["ten_crashes"](0.02)

    def share(phases, phase):
        return phases[phases["phase"] == phase]["duration"].sum() / phases["duration"].sum()

    assert usual["outage"].nunique() == small["outage"].nunique() == 10

    reader.reads("has to wait for another timeout")
    assert round(small["duration"].sum() / usual["duration"].sum()) == 4
    assert share(usual, "timeout") > 0.9 and share(usual, "failed_election") == 0

    reader.reads("the votes split")
    assert 0.7 < share(small, "failed_election") < 0.8
    assert set(small.query("phase == 'failed_election'")["reason"]) == {"split_vote"}


@virtual
async def test_lesson_04_client_outages_have_the_stated_peers_and_durations():
    reader, run = await bad_day()
    reader.reads(
        "four of the customers up to about a second each, and the customer of `d` five", "not served for ten seconds"
    )
    stuck = run.outages(clients=True)
    crash, split = (rows.set_index("peer")["duration"].round() for _, rows in stuck.groupby(stuck["start"] > 15))
    assert crash.to_dict() == {"a": 1, "b": 1, "c": 1, "d": 5, "e": 1} and split.to_dict() == {"a": 10, "e": 10}


@virtual
async def test_lesson_04_table_of_writes_updates_to_the_time_range_selected_in_the_plot():
    reader, _ = await bad_day()
    reader.reads("from about 17 to 25 seconds", "if their outcome is *offline*", "only at `b`, `c` and `d`")
    reader.names["display"] = lambda *widgets: None
    await reader.run("def count_writes")

    def shown():
        writes = reader["live_plot"].timeline.commands()
        counts = pd.crosstab(writes["outcome"], writes["origin"])
        assert reader["table"].value == counts.to_html()
        return counts

    assert shown().loc["committed"].all()
    for window in (17, 25), (16.2, 25.7), (19, 24):
        reader["live_plot"].window = window
        committed = shown().loc["committed"]
        assert committed[committed > 0].index.tolist() == ["b", "c", "d"]
        assert shown().loc["offline", ["a", "e"]].all()
    reader["live_plot"].window = (0.1, 0.2)  # no write yet
    assert shown().empty


@virtual
async def test_lesson_04_outage_explanation_replays_the_leaders_crash_and_the_next_election():
    reader, _ = await bad_day()
    reader.reads("at about 6 seconds", "replays the crash of `d` and the election of `b`", "Most of the outage")
    await reader.run("copy = fork(")
    run = reader["copy"].timeline
    assert can_replay(reader["copy"])

    episode = episode_at(run, 6.4)
    (outage,) = run.outages().itertuples()
    assert episode.cause.text == "d was killed" and episode.start < outage.start < outage.end <= episode.earliest_end
    assert run.leadership()["leader"].tolist() == ["d", "b"]
    assert run.elections().query("start > 5")["start"].min() - outage.start > 0.9 * outage.duration


@virtual
async def test_lesson_04_slow_day_has_slow_links_at_one_peer_but_no_outage():
    reader, _ = await bad_day()
    reader.reads("There was none", "No peer was down, and no message was lost", "more than ten times as long")
    await reader.run("lesson.slow_day()")
    run = reader["day"]
    assert run.outages().empty and run.outages(clients=True).empty and run.status().alive.all().all()
    messages = run.messages()
    assert set(messages["fate"]) <= {"delivered", "on its way"}
    is_slow = messages.eval("(src == 'c' or dst == 'c') and sent > 18")
    usual, slow = messages.eval("arrived - sent").groupby(is_slow).mean()
    assert slow > 10 * usual

    reader.reads("their customers hardly notice")
    waits = run.commands().query("origin != 'c'").groupby(run.commands()["submitted"] > 18)["waited"].mean()
    assert waits[True] < 1.1 * waits[False]


@virtual
async def test_lesson_04_lag_plot_shows_the_crashed_peer_as_far_behind_as_the_live_plot_says():
    reader, run = await bad_day()
    reader.reads("`d` falls 32 entries behind while it is down")
    await reader.run("lag = ")
    (line,) = [line for line in reader["ax"].lines if line.get_label() == "d"]
    down = run.faults().query("verb == 'kill'").iloc[0]
    missed = run.entries().query(f"{down.start} < committed < {down.end}")
    assert max(line.get_ydata()) == 32 == pytest.approx(len(missed), abs=2)
    assert down.start < reader["lag"]["d"].idxmax() <= down.end + 0.5
