"""Tests what lesson 1 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from groupkit.pictures.static import health_of
from groupkit.timeline.content.health import HURT
from tests.helpers import virtual
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401
from tests.notebooks.statements.common import TWICE, counters, each_pause, leaders, step_to_commit

pytestmark = [pytest.mark.slow]


async def start_lesson(pause):
    """Runs the cell that starts the lesson's cluster. Returns the reader and the cluster."""
    reader = SlowReader(1, pause)
    await reader.run("settings = ")
    await reader.run("cluster = Cluster(")
    return reader, reader["cluster"]


@each_pause
@virtual
async def test_lesson_01_peer_e_is_elected_first_and_the_leader_applies_a_write_before_its_followers(pause):
    reader, cluster = await start_lesson(pause)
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
    reader, cluster = await start_lesson(pause)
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
    reader, cluster = await start_lesson(pause)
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
    reader, cluster = await start_lesson(pause)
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
    reader, cluster = await start_lesson(pause)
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
