"""Tests the statements of lessons 4, 5, 12 and 15 and their answers that no cell's output shows.

The expected values come from the sentences that ``reader.reads`` quotes. Statements about outputs are in ``claims/``,
and ``test_outages.py`` has more tests of lesson 15.
"""

from dataclasses import replace

import pytest

from groupkit import Cluster, fork, storm, sweep
from groupkit.check import Linearizable
from groupkit_widgets.dashboard.episodes import episode_at
from groupkit_widgets.dashboard.explanation import can_replay
from tests.helpers import virtual
from tests.notebooks.definitions import definitions
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401

pytestmark = [pytest.mark.slow, pytest.mark.in_ci]


async def bad_day():
    reader = SlowReader(4)
    await reader.run("quick = ")
    await reader.run("def bad_day")
    await reader.run("bad_cluster = ")
    return reader, reader["timeline"]


@virtual
async def test_lesson_04_outage_after_a_crash_or_partition_lasts_about_one_election_timeout():
    reader, run = await bad_day()
    reader.reads("The two together took only 0.05 seconds", "The election timeout is 0.8 to 1.2 seconds")
    assert round(run.elections().query("5 < start < 10 and peer == 'b'")["duration"].sum(), 2) == 0.05
    assert run.timers()["timeout"].between(0.8, 1.2).all()

    reader.reads("only the heartbeat gets shorter. The followers still wait for the whole election timeout")
    outages = (await reader["bad_day"](replace(reader["quick"], heartbeat_interval=0.05))).timeline.outages()
    (crash,) = outages.query("reason == 'kill'")["duration"]
    assert crash > 0.75

    reader.reads("One of them must be the leader, `b`", "The outage lasts about one election timeout")
    for other in "acde":
        outages = (await reader["bad_day"](cut_off={"b", other})).timeline.outages()
        (split,) = outages.query("reason == 'partition'")["duration"]
        assert 0.6 < split < 1.3


@virtual
async def test_lesson_04_partitioned_peer_falls_behind_and_only_up_to_date_peers_can_win():
    reader, run = await bad_day()
    reader.reads("about 50 writes", "it has been a follower since its restart")
    assert 45 < run.status().lag.loc[25, "a"] < 55 and run.leadership()["leader"].tolist() == ["d", "b"]

    reader.reads("Only `c` and `d` could win", "does not cause committed writes to be lost")
    winners = set()
    for seed in range(4):
        async with fork(run, 25, seed=seed) as other:
            other.kill("b")
            other.heal()
            await other.clock.advance(4)
            winners.add(other.leader())
            assert not other.violations
    assert winners <= {"c", "d"}


@virtual
async def test_lesson_04_downtime_is_mostly_split_votes_if_the_election_jitter_is_too_small():
    reader, solved = SlowReader(4), definitions(4)
    usual, small = await solved["ten_crashes"](0.4), await solved["ten_crashes"](0.02)
    share = solved["downtime_share"]
    assert usual["outage"].nunique() == small["outage"].nunique() == 10

    reader.reads("more than 90% of the downtime is spent waiting for the first timer, and no election fails")
    assert share(usual, "timeout") > 0.9 and share(usual, "failed_election") == 0

    reader.reads("failed elections take about three quarters of the downtime", 'Their `reason` is `"split_vote"`')
    assert 0.7 < share(small, "failed_election") < 0.8
    assert set(small.query("phase == 'failed_election'")["reason"]) == {"split_vote"}

    reader.reads("about a third of the rows with the small jitter, but less than 2% of the downtime")
    assert 0.3 < (small["phase"] == "election").mean() < 0.37 and share(small, "election") < 0.02


@virtual
async def test_lesson_04_client_outages_have_the_stated_peers_and_durations():
    reader, run = await bad_day()
    reader.reads(
        "four of the customers up to about a second each, and the customer of `d` five", "not served for ten seconds"
    )
    stuck = run.outages(clients=True)
    crash, split = (rows.set_index("peer")["duration"].round() for _, rows in stuck.groupby(stuck["start"] > 15))
    assert crash.to_dict() == {"a": 1, "b": 1, "c": 1, "d": 5, "e": 1} and split.to_dict() == {"a": 10, "e": 10}

    reader.reads("only three stuck clients, those of `a`, `d` and `e`", "`b` and `c` only had to wait out the outage")
    (outage,) = run.outages().itertuples()
    assert set(stuck[stuck["end"] > outage.end + 0.2]["peer"]) == {"a", "d", "e"}


@virtual
async def test_lesson_04_table_of_writes_updates_to_the_time_range_selected_in_the_plot():
    reader, _ = await bad_day()
    reader.reads("from about 17 to 25 seconds", "Only at `b`, `c` and `d`")
    shown = []
    reader.names["display"] = lambda *outputs: shown.append(outputs[0])
    await reader.run("def count_writes")
    assert shown[-1].loc["committed"].all()

    for window in (17, 25), (16.2, 25.7), (19, 24):
        reader["live_plot"].window = window
        committed = shown[-1].loc["committed"]
        assert committed[committed > 0].index.tolist() == ["b", "c", "d"]
    reader["live_plot"].window = (0.1, 0.2)  # no write yet
    assert shown[-1].empty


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
async def test_lesson_04_second_recorded_run_has_slow_links_at_one_peer_but_no_outage():
    reader, _ = await bad_day()
    reader.reads("`outages()` is empty", "No peer was down, and no message was lost", "more than ten times as long")
    await reader.run("def second_day")
    run = reader["second"]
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
async def test_lesson_05_peer_with_the_earliest_timer_wins_unless_it_has_missed_writes():
    reader = SlowReader(5)
    await reader.run("def story")
    run = reader["run"]
    reader.reads("The last messages arrived at about 5.92 seconds, and `c` drew the shortest timeout")
    timers = run.timers().query("time < 6 and peer != 'd'").drop_duplicates("peer", keep="last").set_index("peer")
    assert set(timers["time"].round(2)) == {5.92}
    assert timers["timeout"].idxmin() == timers["due"].idxmin() == "c"

    reader.reads("`c` wins about a quarter of the runs. With it, `c` never wins", "`range(100, 130)`")
    solved = definitions(5)
    solved["run"] = run
    for seeds in (range(30), range(100, 130)):
        trials = sweep(solved["trial"], {"cut": [False, True]}, seeds)
        wins = trials.query("leader == 'c'")
        assert 5 <= len(wins) <= 10 and not wins["cut"].any()

    reader.reads("Its timer does expire first, but `c` has missed the latest writes")
    for seed in range(5):
        async with fork(run, 5, seed=seed) as other:
            other.cut("d", "c")
            await other.clock.advance(4)
        assert other.timeline.timers().query("due > 5 and ran_out").sort_values("due")["peer"].iloc[0] == "c"
        logs = other.timeline.log().loc[:6].iloc[-1]
        assert logs["c"] < logs.drop("c").min()


@virtual
async def test_lesson_05_suggested_forks_have_the_stated_outcomes():
    reader = SlowReader(5)
    await reader.run("def story")
    run = reader["run"]
    assert reader["cluster"].clock.paused  # so a slow reader sees the same run
    reader.reads("`d` leads until it crashes. For two seconds, nothing is committed")
    assert run.leadership()["leader"].tolist() == ["d", "c"] and run.outages()["duration"].round().tolist() == [2]

    reader.reads("identical for the first 6 seconds", "The other three peers elect a leader")
    await reader.run("calm = ")
    assert reader["other"].timeline.until(5.999).committed().equals(run.until(5.999).committed())
    assert reader["other"].leader() in "ace"

    reader.reads("Now the client is on the majority's side")
    other = fork(run, without=reader["crash"])
    other.partition({"d", "a"})
    await other.clock.advance(5)
    assert other.timeline.commands()["committed"].max() > 10.5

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
    assert again.timeline.digest() == reader["calm"].timeline.digest()

    reader.reads("That is why `c` wins every future")
    assert run.elections().query("start > 6")["duration"].sum() < 0.06

    reader.reads("that write was on all five peers almost three seconds before the crash")
    extra = (await reader["story"](3, extra=True)).timeline
    assert extra.until(3.1).entries()["copies"].tolist() == [5, 5]  # with the client's first write


@virtual
async def test_lesson_12_retry_is_logged_twice_and_an_incomplete_snapshot_makes_the_copies_differ():
    reader, lesson = SlowReader(12), definitions(12)
    reader.reads("The logs contain the order twice", "a blank entry, with no command, that the new leader appended")
    entries = (await lesson["order_with_a_crash"](lesson["Office"])).entries()
    assert entries["command"].tolist() == ["('ann', 1)", "BLANK", "('ann', 1)"]

    reader.reads("the one that received the snapshot has sold 26", "The peers agree on the log")
    cluster, late = await lesson["fall_behind"](lesson["Thrifty"])
    await cluster[late].group.execute(("ann", 1))
    await cluster.clock.advance(1)
    assert [peer.id for peer in cluster if peer.node.machine.sold == 26] == [late]
    assert len({peer.group.status().log_position for peer in cluster}) == 1


@virtual
async def test_lesson_12_state_machine_that_reads_the_clock_differs_on_a_restarted_peer():
    SlowReader(12).reads("a peer that restarts applies its log much later", "and the copies differ")

    class Forgetful(definitions(12)["Once"]):
        last_order_at = 0

        def apply(self, order, ctx):
            if cluster.clock.now > self.last_order_at + 10:  # in place of an hour
                self.answers.clear()
            self.last_order_at = cluster.clock.now
            return super().apply(order, ctx)

    cluster = Cluster(3, machine=Forgetful)
    for _ in range(2):
        await cluster["a"].group.execute(("ann", 1))
        await cluster.clock.advance(11)
    cluster.kill("c")
    cluster.restart("c")
    await cluster.clock.advance(5)
    assert [peer.node.machine.sold for peer in cluster] == [2, 2, 1]


@pytest.mark.parametrize("machine, words", [("Office", "inearizable"), ("Thrifty", "snapshot")])
def test_lesson_12_storms_find_the_duplicate_sale_and_the_incomplete_snapshot(machine, words):
    SlowReader(12).reads("`Office` sells a second seat for a repeated order", "snapshot of `Thrifty` is incomplete")
    lesson = definitions(12)
    options = {"machine": lesson[machine], "commands": lesson["random_order"], "peers": 3, "seconds": 10}
    storms = (storm(seed, invariants=[Linearizable(lesson["OneOffice"])], shrink=False, **options) for seed in range(5))
    assert words in str(next(result for result in storms if not result).harm)


@virtual
async def test_lesson_15_cloudflare_elections_stop_with_pre_vote_and_are_rarer_with_a_long_timeout():
    reader, record = SlowReader(15), definitions(15)["record"]
    reader.reads("its log is out of date", "ours still commits some writes between elections")
    run = await record("cloudflare")
    votes = run.votes().query("candidate == 'b' and voter == 'c'")
    assert not votes["granted"].any() and votes["reason"].mode().tolist() == ["log_behind"]
    assert run.commands().query("outcome == 'committed'")["term"].nunique() >= 8

    reader.reads("`c` says no, so the term stays the same")
    cured = await record("cloudflare", pre_vote=True)
    assert cured.elections().query("not pre")["term"].tolist() == [1]
    assert set(cured.votes().query("candidate == 'b' and voter == 'c'")["granted"]) == {False}

    reader.reads("The outages become fewer, but longer")
    short, long = run.outages(), (await record("cloudflare", election_timeout=3)).outages()
    assert len(long) < len(short) and long["duration"].mean() > short["duration"].mean()


@virtual
async def test_lesson_15_failover_with_slow_disks_often_takes_more_than_a_minute():
    reader, lesson = SlowReader(15), definitions(15)
    reader.reads("often takes more than a minute", "An election needs two slow disk writes", "causes a split vote")
    costs, splits = [], 0
    for moment in range(10, 110, 5):
        async with await lesson["start"](election_timeout=5) as cluster:
            cluster.client(every=0.2, peer="c", timeout=20)
            for peer in cluster:
                cluster.slow_disk(peer, 4)
            await cluster.clock.advance(moment)
            cluster.kill("a")
            crash = cluster.clock.now
            await cluster.when().leader_changed()
            costs.append(cluster.clock.now - crash)
            splits += len(cluster.timeline.elections().query("term == 2")) == 2
    assert min(costs) > 2 * 4 and sum(cost > 60 for cost in costs) >= 5 and splits >= 10, sorted(costs)

    reader.reads("The leader really is silent, so the others agree to an election")
    votes = (await lesson["record"]("etcd", pre_vote=True)).votes()
    assert votes.query("pre and term == 2 and voter != candidate")["granted"].any()
