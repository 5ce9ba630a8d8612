"""Tests that the statements in lessons 1, 2, 3 and 13 hold for fast and slow readers who repeat sections.

The clocks of these lessons keep running between cells, so each length of pause produces a different run. The expected
values come from the sentences that ``reader.reads`` quotes.
"""

import re
from itertools import combinations

import matplotlib.pyplot as plt
import pytest

from groupkit import Counter
from groupkit.pictures.static import health_of
from groupkit.timeline.content.health import HURT
from tests.helpers import virtual
from tests.notebooks.definitions import definitions
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401

pytestmark = pytest.mark.slow
OTHER_PAUSES = [0, *(round(0.13 * number**1.5, 2) for number in range(1, 25))]
each_pause = pytest.mark.parametrize("pause", [pytest.param(60, marks=pytest.mark.in_ci), *OTHER_PAUSES])
TWICE = range(2)
ONE = Counter.Increment(1)


async def start_lesson(lesson, pause):
    """Runs the cell that starts a lesson's cluster. Returns the reader and the cluster."""
    reader = SlowReader(lesson)
    if lesson == 1:
        await reader.run("settings = ")
    reader.pause = pause  # A pause needs the cluster, which the next cell creates.
    await reader.run({2: "def repair", 3: "import pprint"}.get(lesson, "cluster = Cluster("))
    return reader, reader["cluster"]


def counters(cluster):
    return [peer.node.machine.query(Counter.Value()) for peer in cluster if peer.alive]


def leaders(cluster):
    return [peer.id for peer in cluster if peer.alive and peer.group.role() == "leader"]


def followers(cluster):
    return [peer.id for peer in cluster if peer.id != cluster.leader()]


async def step_to_commit(cluster):
    """Steps until the leader commits an entry. Returns how many peers store it, and how many know of the commit."""
    leader = cluster[cluster.leader()].group
    index = leader.status().committed + 1
    cluster.clock.pause()
    while leader.status().committed < index:
        await cluster.clock.step()
    statuses = [peer.group.status() for peer in cluster]
    return sum(one.log_position.index >= index for one in statuses), sum(one.committed >= index for one in statuses)


@each_pause
@virtual
async def test_lesson_01_peer_e_is_elected_first_and_the_leader_applies_a_write_before_its_followers(pause):
    reader, cluster = await start_lesson(1, pause)
    reader.reads("`e` has the shortest arc", "so no follower starts another election", "e leads term 1")
    assert cluster.timeline.timers().set_index("peer")["due"].idxmin() == "e"
    reader.reads("rules off: pre_vote")
    assert "rules off: pre_vote" in repr(cluster.timeline)
    for _ in TWICE:
        assert await reader.run("leader_elected()") == "e"
    assert cluster.timeline.elections()["term"].tolist() == [1]

    reader.reads("as soon as the second acknowledgement arrives", "The client is still waiting", "Each click adds 1")
    for index, value in [(1, 0), (3, 4)]:
        await reader.run("Increment(3)")
        have, know = await step_to_commit(cluster)
        assert have >= 3 and know == 1 and not reader["write"].done()
        assert counters(cluster) == [value] * 4 + [value + 3]
        assert await reader.run("await write") == index
        await cluster.clock.advance(1)
        reader.reads("The leader's counter. A peer executes a command only when it knows")
        reader.press_write()
        await step_to_commit(cluster)
        assert counters(cluster) == [value + 3] * 4 + [value + 4]
        await cluster.clock.advance(1)
        assert counters(cluster) == [value + 4] * 5


@each_pause
@virtual
async def test_lesson_01_killed_leader_is_replaced_and_catches_up_as_a_follower_after_its_restart(pause):
    reader, cluster = await start_lesson(1, pause)
    reader.reads("There is a new leader, in a higher term. Four of the five peers are left", "continue from their old")
    for _ in TWICE:
        await reader.run("cluster.client(")
        term, value, crash = reader["group"].term(), max(counters(cluster)), cluster.clock.now
        changed = reader["group"].when().leader_changed()  # Outside a kernel, the wait must start first.
        await reader.run("pause()\ncluster.kill(")
        assert cluster.clock.paused and not leaders(cluster)
        cluster.clock.resume()
        assert await changed != reader["leader"] and reader["group"].term() > term
        await cluster.clock.advance(3)
        assert len(counters(cluster)) == 4 and min(counters(cluster)) > value
        assert len(cluster.timeline.outages().query(f"start >= {crash}")) == 1
        reader.reads("The health line names the peer that is down")
        health = health_of(cluster.timeline)
        assert health.level == HURT and f"{reader['leader']} is down" in health.rests[0]

    reader.reads("It stays a follower", "The five counters agree again", "It stays flat while that peer is down")
    reader.reads("The old leader's counter shows 0", "the log is still there, but it lacks the newest entries")
    restart = cluster.clock.now + 3
    for has_missed_writes in (True, False):
        await reader.run("client.stop()")
        returned, current = cluster[reader["leader"]].node, cluster[cluster.leader()].node
        assert cluster.clock.paused and returned.machine.value == 0
        assert len(returned.log) > 0 and (len(returned.log) < len(current.log)) == has_missed_writes
        assert await reader.run("group.role()") == "follower"
        assert counters(cluster) == counters(cluster)[:1] * 5
    await reader.run("committed = ")
    old, other = reader["committed"][reader["leader"]], reader["committed"][reader["follower"]]
    assert old.loc[crash : restart - 0.001].nunique() == 1 < other.loc[crash:restart].nunique()
    reader.reads("briefly drops to 0. **No command is lost:** the log is on the disk")
    assert old.loc[restart:].min() == 0 and old.iloc[-1] == other.iloc[-1]
    assert cluster.timeline.log()[reader["leader"]].loc[restart:].min() >= old.loc[:crash].max()


@pytest.mark.in_ci
@pytest.mark.parametrize("pause", [0, 0.01, 0.03, 0.1])
@virtual
async def test_lesson_01_run_all_cells_shows_a_followers_commit_index_rising_while_the_old_leader_is_down(pause):
    reader, cluster = await start_lesson(1, pause)
    reader.reads("It stays flat while that peer is down, and the solid line keeps rising")
    for cell in reader.cells[4:]:
        if cell.cell_type == "code":
            await reader.run(cell.source)
    crash, restart = cluster.timeline.faults()["time"]
    while_down = reader["committed"].loc[crash : restart - 0.001]
    assert while_down[reader["leader"]].nunique() == 1
    assert while_down[reader["follower"]].nunique() >= 3


@each_pause
@virtual
async def test_lesson_01_three_of_five_peers_commit_a_write_and_the_dashboard_warns_about_one_more_failure(pause):
    reader, cluster = await start_lesson(1, pause)
    reader.reads("Any two peers may fail now", "warns you that the next failure would stop the cluster")
    await reader.run("leader_elected()")
    for name, is_last in [("a", False), ("e", True)]:
        cluster.kill(name)
        await cluster.clock.advance(10)
        reader.press_write()
        await cluster.clock.advance(1)
        assert ("one more failure" in health_of(cluster.timeline).rests[0]) == is_last
    assert counters(cluster) == [2, 2, 2]


@pytest.mark.parametrize("stopped", ["abc", "cde"])
@each_pause
@virtual
async def test_lesson_01_two_of_five_peers_elect_no_leader_and_accept_no_write(pause, stopped):
    reader, cluster = await start_lesson(1, pause)
    reader.reads("gives up after four seconds", "it never accepted it", "their terms go up, but neither wins")
    await reader.run("leader_elected()")
    for name in stopped:
        cluster.kill(name)
    while leaders(cluster):
        await cluster.clock.advance(0.1)
    await reader.wait()
    for _ in TWICE:
        reader.press_write()
        await cluster.clock.advance(10)
        assert reader.last_command()["waited"] == pytest.approx(4)
    assert all(peer.group.term() > 5 for peer in cluster if peer.alive) and len(cluster.timeline.leadership()) == 1
    cluster.recover()
    await cluster.clock.advance(10)
    assert cluster.leader() and cluster.timeline.entries().empty


@each_pause
@virtual
async def test_lesson_02_write_commits_on_a_majority_even_if_submitted_while_there_is_no_leader(pause):
    reader, cluster = await start_lesson(2, pause)
    reader.reads("Three or more have it", "The followers' entries change later")
    for _ in TWICE:
        await reader.run("pace = 0.1")
        await reader["repair"]()
        reader.press_write()
        have, know = await step_to_commit(cluster)
        assert have >= 3 and know == 1
    reader.reads("keeps it, and sends it to the next leader")
    for _ in TWICE:
        cluster.kill(await reader["repair"]())
        reader.press_write()
        await cluster.clock.advance(10)
        assert reader.last_command()["outcome"] == "committed"
        await reader.run("follower = next(")
        assert reader.printed.startswith("committed as entry")


@each_pause
@virtual
async def test_lesson_02_pre_votes_are_refused_and_the_leader_stays_after_one_link_is_cut(pause):
    reader, cluster = await start_lesson(2, pause)
    reader.reads("They refuse, because they still get heartbeats", "There is no election, and the leader stays")
    await reader["repair"]()
    start = cluster.clock.now
    for _ in TWICE:
        assert await reader.run("cluster.cut(") is True
    votes = cluster.timeline.votes().query(f"time > {start} and voter != candidate")
    assert len(votes) and votes["pre"].all() and not votes["granted"].any()


@each_pause
@virtual
async def test_lesson_02_write_on_the_minority_side_of_a_partition_is_lost_and_discarded(pause):
    reader, cluster = await start_lesson(2, pause)
    reader.reads("It is never committed", "**discards** the entry", "gets a `CommandLost` error")
    for _ in TWICE:
        old = await reader["repair"]()
        changed = cluster.when().leader_changed()
        cluster.partition({old, followers(cluster)[0]})
        reader.press_write(old)
        new = await changed
        await reader.wait()
        cluster.recover()
        await cluster.clock.advance(5)
        assert cluster[old].group.leader() == new and reader.last_command()["outcome"] == "lost"

        await reader.run("cluster.partition(")
        discarded = await reader.run("await write")
        assert reader.printed.startswith("CommandLost") and "n=100" in discarded["command"].iloc[-1]


@each_pause
@virtual
async def test_lesson_02_freezing_the_leader_gives_two_leaders_in_different_terms_and_a_stale_read(pause):
    reader, cluster = await start_lesson(2, pause)
    reader.reads("There are two leaders, but in different terms", "and becomes a follower")
    for _ in TWICE:
        cluster.freeze(await reader["repair"]())
        await cluster.when().leader_changed()
        await reader.wait()
        assert len({cluster[name].group.term() for name in leaders(cluster)}) == 2
        await reader.run("cluster.freeze(")
        assert "was leader and is follower" in reader.printed
        assert reader["strong"].result == reader["weak"].result + 10


@each_pause
@virtual
async def test_lesson_02_aligned_timers_cause_a_split_vote_that_the_next_term_resolves(pause):
    reader, cluster = await start_lesson(2, pause)
    reader.reads("Nobody wins, because each peer has only its own vote")
    for by_mouse in [True, False] * 2:
        await reader.run("in_flight()")
        term = cluster[cluster.leader()].group.term()
        if by_mouse:
            cluster.kill(cluster.leader())
            cluster.align_timers()
            cluster.clock.resume()
            await cluster.when().leader_changed()
        else:
            await reader.run("align_timers()")
        elections = cluster.timeline.elections().query(f"term > {term} and not pre")
        assert elections.query(f"term == {term + 1}")["votes_for"].tolist() == [1] * 4
        assert elections.query("outcome == 'won'")["term"].tolist() == [term + 2]


@each_pause
@virtual
async def test_lesson_02_faults_cause_outages_and_timeouts_but_no_safety_violation(pause):
    reader, cluster = await start_lesson(2, pause)
    reader.reads("**Look at** an outage", "The write times out, but there is no violation")
    for _ in TWICE:
        await reader.run("an empty timeline")
        cluster = reader["cluster"]
        start = cluster.clock.now
        await reader.run("random_faults(")
        assert cluster.timeline.outages().nlargest(1, "duration")["start"].item() > start
    reader.reads("Two logs still have the entry, and the next leader commits it")
    for _ in TWICE:
        await reader.run("cluster.violations")
        before = max(counters(cluster))
        assert reader.printed == f"counter: {before}\nThe client gives up: OutcomeUnknownTimeout\nviolations: 0\n"
        assert cluster.timeline.entries()["copies"].iloc[-1] == 2
        for _ in TWICE:
            await reader.run("restart(stopped")
            assert reader.printed == f"counter: {before + 1000}\n"


@virtual
async def test_lesson_02_timed_out_write_is_discarded_if_a_peer_without_it_wins_the_election():
    reader, cluster = await start_lesson(2, 0)
    reader.reads("If all three come back at once, they may also elect a leader that discards it")
    await reader.run("cluster.violations")
    cluster.recover()
    await cluster.clock.advance(0.3)
    cluster.timeout_now(reader["stopped"][0])
    await cluster.when().converged()
    await cluster[cluster.leader()].group.execute(ONE)
    await cluster.clock.advance(2)
    assert cluster.leader() in reader["stopped"] and counters(cluster) == [1] * 5


async def commits_with(cluster, kept):
    """Cuts all links except those in ``kept``. Returns whether a command can still be committed."""
    for one, other in combinations("abcde", 2):
        if one + other not in kept:
            cluster.cut(one, other)
    await cluster.clock.advance(20)
    before = max(counters(cluster))
    for name in leaders(cluster):
        await cluster[name].group.execute(ONE, timeout=5)
    return max(counters(cluster)) > before


@pytest.mark.parametrize("stride", [12, 1])
@virtual
async def test_lesson_02_stopping_commits_takes_eight_cut_links_or_seven_with_an_outdated_log(stride):
    reader = SlowReader(2)
    reader.reads("Eight, if all logs are equal", "a–b and c–d", "Then the other four elect a new leader")

    async def new_cluster():
        await reader.run("def repair")
        assert await reader["repair"]() == "e"
        return reader["cluster"]

    links = [one + other for one, other in combinations("abcde", 2)]
    for three in [*combinations(links, 3)][::stride]:
        assert await commits_with(await new_cluster(), three), three
    assert await commits_with(await new_cluster(), [link for link in links if "e" not in link])
    assert not await commits_with(await new_cluster(), ["ab", "cd"])

    reader.reads("Cut a–d and a–e, and write. Then keep only a–b, a–c and d–e")
    cluster = await new_cluster()
    cluster.cut("a", "d")
    cluster.cut("a", "e")
    await cluster["e"].group.execute(ONE)
    assert not await commits_with(cluster, ["ab", "ac", "de"])


@each_pause
@virtual
async def test_lesson_03_shop_that_confirms_an_order_before_it_commits_loses_it_and_outputs_match_the_text(pause):
    reader, cluster = await start_lesson(3, pause)
    for _ in TWICE:
        await reader.run("when().online()")
        assert reader.printed == "online: False\nonline: True\n"

    reader.reads('"confirmed", but the tea is only in the log of `c`', "it is not committed", "Only the bread")
    for fragment in ("start_case", "order_tea", "may_order_twice", "my_shop", "check_shop", "quick_shop"):
        await reader.run(f"def {fragment}")
    reader.reads("`c` has the tea at the index where the other two have the bread")
    for _ in TWICE:
        for _ in TWICE:
            await reader.run('cluster.isolate("c")')
            cluster = reader["cluster"]
            assert reader.printed == "tea: confirmed\n" and cluster.clock.paused
            a, b, c = (peer.group.status() for peer in cluster)
            assert a.log_position.index == b.log_position.index == c.committed == c.log_position.index - 1
        for _ in TWICE:
            await reader.run('Append("bread", 1)')
            first_orders = [peer.node.log[0][1].key for peer in cluster]
            assert cluster.clock.paused and first_orders == ["bread", "bread", "tea"]
        for _ in TWICE:
            await reader.run("orders = await")
            assert cluster.clock.paused and reader.printed == "orders: bread\n"
    tea = cluster.timeline.entries().query("command.str.contains('tea')")
    assert tea["outcome"].tolist() == ["discarded"] and tea["discarded_by"].tolist() == ["c"]

    reader.names.update(my_shop=definitions(3)["safe_shop"], verdict="Right")
    await reader.run('cluster.isolate("c")')
    assert reader.printed == "tea: unknown\n"

    reader.reads("Not yet. The follower only applies an entry to its copy when a later message")
    for before, after in [(None, 1), (1, 2)]:
        await reader.run("async for status")
        index = int(reader["index"])
        assert reader.printed.splitlines()[-2:] == [
            f"log: {index}, committed: {index - 1}, milk: {before}",
            f"log: {index}, committed: {index}, milk: {after}",
        ]

    reader.reads("waits until that follower knows of a new leader", "it cannot commit anything without a majority")
    for _ in TWICE:
        await reader.run("leader_changed()")
        assert reader.printed == f"{reader['cluster'].leader()} took over; the index of {reader['old'].id} rose by 0\n"
        assert len(reader["cluster"].timeline.between(reader["now"], reader["now"] + 12).outages()) == 1


@each_pause
@virtual
async def test_lesson_13_pause_but_not_crash_causes_a_stale_write_which_fencing_rejects(pause):
    reader, cluster = await start_lesson(13, pause)

    def count(words):
        return cluster.timeline.events()["text"].str.contains(words).sum()

    async def experiment(fragment):
        """Returns the terms of the lines in the cell's plot."""
        plt.close("all")
        await reader.run(fragment)
        return {line.get_label(): [*line.get_ydata()] for line in plt.gca().lines}

    reader.reads("Its app starts again and prints its line once more")
    await reader.run("def greet")
    for lines in (4, 5):
        follower = followers(cluster)[0]
        cluster.kill(follower)
        cluster.restart(follower)
        await cluster.clock.advance(2)
        assert count("has started;") == lines
    for fragment in ("class Store", "def plot_writes"):
        await reader.run(fragment)

    reader.reads("The job stopped when its server crashed", "running on two peers", "drops back for one write")
    for _ in TWICE:
        (kept,) = (await experiment("after a crash")).values()
        assert kept == sorted(kept) and len(set(kept)) == 2 and re.match(r"the job is on \('.',\)", reader.printed)
    for _ in TWICE:
        (kept,) = (await experiment("after a pause")).values()
        assert kept[kept.index(max(kept)) :].count(min(kept)) == 1 == reader["stale"]
        assert re.match(r"the job is on \('.', '.'\)", reader.printed)

    reader.reads("The old leader still tried to write, but the store refused. The refused write is the red cross")
    for fragment in ("class MyStore", "def check_store", "class FencedStore"):
        await reader.run(fragment)
    for refusals in (1, 2):
        lines = await experiment("with fencing")
        assert lines["kept"] == sorted(lines["kept"]) and lines["refused"] == lines["kept"][:1]
        assert count("fenced") == refusals


@virtual
async def test_lesson_02_check_quorum_without_pre_vote_has_fewer_but_longer_outages_than_with_both_disabled():
    reader = SlowReader(2)
    await reader.run("async def repair")
    await reader.run("runs = {}")
    both, check_quorum, neither = reader["runs"].values()
    reader.reads("Only the cluster with both rules keeps its leader and has no outage")
    assert both.outages().empty and len(both.leadership()) == 1

    reader.reads("that outage lasts about a second", "has to wait for an election timer to expire")
    (outage,) = check_quorum.outages().itertuples()
    expiries = check_quorum.timers().query("ran_out")["due"]
    assert round(outage.duration) == 1 and expiries[expiries > outage.start].min() > outage.end - 0.1

    reader.reads("changes 11 times, yet the outages add up to only 0.14 seconds", "also elects its successor")
    assert len(neither.leadership()) == 12 and round(neither.outages()["duration"].sum(), 2) == 0.14
    assert set(neither.elections()["outcome"]) == {"won"} and neither.commands().empty
