"""Tests what lesson 1 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from groupkit.pictures.static import health_of
from groupkit.timeline.content.health import HURT
from tests.helpers import virtual
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401
from tests.notebooks.statements.common import TWICE, counters, leaders, step_to_commit

pytestmark = pytest.mark.further


async def start_lesson():
    """Runs the cell that starts the lesson's cluster. Returns the reader and the cluster."""
    reader = SlowReader(1)
    await reader.run("# Set-up")
    await reader.run("# do not start yet")
    return reader, reader["cluster"]


async def start_last_section():
    reader, _ = await start_lesson()
    await reader.run('"feed"')
    return reader, reader["cluster"]


@virtual
async def test_lesson_01_peer_e_is_elected_first_and_the_leader_applies_a_write_before_its_followers():
    reader, cluster = await start_lesson()
    reader.reads("shortest arc asks for votes first", "so no follower starts another election", "a **pre-vote**")
    assert cluster.timeline.timers().set_index("peer")["due"].idxmin() == "e"
    assert "rules off" not in repr(cluster.timeline)
    await reader.run("reveal_leader")
    assert cluster.timeline.elections()[["term", "pre"]].to_numpy().tolist() == [[1, True], [1, False]]

    reader.reads("the other counters have not changed", "The client is still waiting", "Each click adds 1")
    for _ in TWICE:
        await reader.run("reveal_replies")
        assert "The result was “2”" in reader.printed
        assert counters(cluster) == [0] * 4 + [3]
        assert await reader.run("Increment(4)") == 2 and counters(cluster) == [7] * 5
        reader.press_write()
        await step_to_commit(cluster)
        assert counters(cluster) == [7] * 4 + [8]
        await cluster.clock.advance(1)
        assert counters(cluster) == [8] * 5


@virtual
async def test_lesson_01_killed_leader_is_replaced_and_catches_up_as_a_follower_after_its_restart():
    reader, _ = await start_lesson()
    reader.reads("a new leader is elected in a higher term", "continue from their old")
    for _ in TWICE:
        await reader.run("# seconds between writes")
        cluster = reader["cluster"]
        term, value = cluster[await cluster.when().leader_elected()].group.term(), max(counters(cluster))
        await reader.run("reveal_outage")
        crash = cluster.timeline.faults()["time"].max()
        assert cluster[cluster.leader()].group.term() > term
        assert len(counters(cluster)) == 4 and min(counters(cluster)) > value
        assert len(cluster.timeline.outages().query(f"end > {crash}")) == 1
        reader.reads("the **health line** above the ring names the peer that is down")
        health = health_of(cluster.timeline)
        assert health.level == HURT and f"{reader['old_leader']} is down" in health.rests[0]

    reader.reads("The old leader's counter shows 0", "the log is still there, but it lacks the newest entries")
    restart = cluster.clock.now + 2
    await reader.run("# restarts all stopped peers")
    returned, current = cluster[reader["old_leader"]].node, cluster[cluster.leader()].node
    assert cluster.clock.paused and returned.machine.value == 0
    assert 0 < len(returned.log) < len(current.log)
    await reader.run("reveal_return")
    assert returned.role == "follower" and counters(cluster) == counters(cluster)[:1] * 5

    reader.reads("It stays flat while that peer is down, and the solid line keeps rising")
    await reader.run("committed = ")
    old, other = reader["committed"][reader["old_leader"]], reader["committed"][reader["survivor"]]
    assert old.loc[crash : restart - 0.001].nunique() == 1 and other.loc[crash:restart].nunique() >= 3
    reader.reads("briefly drops to 0. **No command is lost:** the log is on the disk")
    assert old.loc[restart:].min() == 0 and old.iloc[-1] == other.iloc[-1]
    assert cluster.timeline.log()[reader["old_leader"]].loc[restart:].min() >= old.loc[:crash].max()


@virtual
async def test_lesson_01_goal_is_reached_once_six_servers_have_failed_and_seven_have_survived():
    reader, _ = await start_lesson()
    reader.reads("Three of six are only half, so you need seven")
    for size in (4, 9, 5, 8, 7, 6):
        reader["lesson"].slider.value = size
        await reader.run("choose_size")
        assert ("survived" in reader.printed) == (size - 3 > size / 2)
        assert ("✓ You found the smallest cluster: 7" in reader.printed) == (size == 6)


@virtual
async def test_lesson_01_three_of_five_peers_commit_a_write_and_the_dashboard_warns_about_one_more_failure():
    reader, cluster = await start_last_section()
    reader.reads("Any two peers may fail now", "warns you that the next failure would stop the cluster")
    for name, is_last in [("a", False), ("e", True)]:
        cluster.kill(name)
        await cluster.clock.advance(10)
        reader.press_write()
        await cluster.clock.advance(1)
        assert ("one more failure" in health_of(cluster.timeline).rests[0]) == is_last
    assert counters(cluster) == [2, 2, 2]


@pytest.mark.parametrize("stopped", ["abc", "cde"])
@virtual
async def test_lesson_01_two_of_five_peers_elect_no_leader_and_accept_no_write(stopped):
    reader, cluster = await start_last_section()
    reader.reads("gives up after six seconds", "it never accepted it", "neither collects enough to start an election")
    for name in stopped:
        cluster.kill(name)
    while leaders(cluster):
        await cluster.clock.advance(0.1)
    await reader.wait()
    for _ in TWICE:
        reader.press_write()
        await cluster.clock.advance(10)
        assert reader.last_command()["waited"] == pytest.approx(6)
    assert all(peer.group.term() == 1 for peer in cluster if peer.alive) and len(cluster.timeline.leadership()) == 1
    assert len(cluster.timeline.elections().query("pre and term == 2")) > 5
    cluster.recover()
    await cluster.clock.advance(10)
    assert cluster.leader() and cluster.timeline.entries().empty
