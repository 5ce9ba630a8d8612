"""Tests what lesson 2 and its answers say about its runs. The expected values come from the quoted sentences."""

from itertools import combinations

import pytest

from groupkit import Counter
from tests.helpers import virtual
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401
from tests.notebooks.statements.common import TWICE, counters, each_pause, followers, leaders, step_to_commit

pytestmark = [pytest.mark.slow]
ONE = Counter.Increment(1)


async def start_lesson(pause):
    """Runs the cell that starts the lesson's cluster. Returns the reader and the cluster."""
    reader = SlowReader(2, pause)
    await reader.run("def repair")
    return reader, reader["cluster"]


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


@each_pause
@virtual
async def test_lesson_02_write_commits_on_a_majority_even_if_submitted_while_there_is_no_leader(pause):
    reader, cluster = await start_lesson(pause)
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
    reader, cluster = await start_lesson(pause)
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
    reader, cluster = await start_lesson(pause)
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
    reader, cluster = await start_lesson(pause)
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
    reader, cluster = await start_lesson(pause)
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
    reader, cluster = await start_lesson(pause)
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
    reader, cluster = await start_lesson(0)
    reader.reads("If all three come back at once, they may also elect a leader that discards it")
    await reader.run("cluster.violations")
    cluster.recover()
    await cluster.clock.advance(0.3)
    cluster.timeout_now(reader["stopped"][0])
    await cluster.when().converged()
    await cluster[cluster.leader()].group.execute(ONE)
    await cluster.clock.advance(2)
    assert cluster.leader() in reader["stopped"] and counters(cluster) == [1] * 5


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
