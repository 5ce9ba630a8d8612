"""Tests that a failing disk stops its peer, and that data which was not written is never acknowledged."""

from __future__ import annotations

import pickle
import sqlite3
from pathlib import Path
from typing import Any

import pytest

from groupkit import (
    Cluster,
    ConsensusConfig,
    Counter,
    DiskFailed,
    KeyValue,
    MemoryLog,
    OutcomeUnknown,
    PeerId,
    QueryError,
    SqliteLog,
    Timeline,
    replay,
)
from tests.helpers import INC, led, others, virtual


class Worn(Exception):
    """A custom exception type of the storage."""


class Disk(MemoryLog):
    """Raises ``error`` in the methods listed in ``fails``. If ``late`` is true, it performs the operation first."""

    def __init__(self) -> None:
        super().__init__()
        self.fails: tuple[str, ...] = ()
        self.error: Exception = OSError(28, "No space left on device")
        self.late = False

    def _do(self, call: str, *arguments: Any) -> Any:
        if call in self.fails and not self.late:
            raise self.error
        done = getattr(MemoryLog, call)(self, *arguments)
        if call in self.fails:
            raise self.error
        return done

    def write(self, *arguments: Any) -> None:
        self._do("write", *arguments)

    def read(self) -> Any:
        return self._do("read")

    def begin(self, least: int) -> int:
        return int(self._do("begin", least))

    def wipe(self) -> None:
        self._do("wipe")


async def on_disks(count: int = 3, **options: Any) -> tuple[Cluster, PeerId, dict[str, Disk]]:
    disks: dict[str, Disk] = {}
    cluster, leader = await led(count, storage=lambda name: disks.setdefault(name, Disk()), **options)
    return cluster, leader, disks


def fill(disk: SqliteLog) -> None:
    """Prevents the database file from growing."""
    pages = disk._db.execute("PRAGMA page_count").fetchone()[0]
    disk._db.execute(f"PRAGMA max_page_count = {pages}")


@virtual
async def test_write_rejected_by_a_full_sqlite_disk_is_not_acknowledged(tmp_path: Path) -> None:
    """The leader and this follower form a majority, so a false acknowledgement would make the leader commit."""
    disks: dict[str, SqliteLog] = {}

    def disk(name: str) -> SqliteLog:
        return disks.setdefault(name, SqliteLog(tmp_path / f"{name}.db"))

    cluster, leader = await led(machine=KeyValue, storage=disk)
    counts, away = others(cluster, leader)
    cluster.isolate(away)
    fill(disks[counts])
    with pytest.raises(OutcomeUnknown):
        await cluster[leader].group.execute(KeyValue.Put("k", "x" * 100_000), timeout=5.0)
    assert cluster[leader].group.committed() == 0
    with pytest.raises(DiskFailed) as caught:
        await cluster[counts].group.execute(KeyValue.Put("k", "y"))
    text = f"{counts} has stopped: its SqliteLog raised OperationalError('database or disk is full') in write()"
    assert str(caught.value).startswith(text)
    assert isinstance(caught.value.__cause__, sqlite3.OperationalError)
    cluster.kill(leader)
    cluster.heal()
    disks[counts]._db.execute("PRAGMA max_page_count = 1000000")
    cluster.restart(counts)
    await cluster[counts].group.execute(KeyValue.Put("k", "z"), timeout=60.0)
    cluster.restart(leader)
    await cluster.when().converged(timeout=60.0)
    assert [await peer.group.query(KeyValue.Get("k"), "weak") for peer in cluster] == ["z"] * 3
    assert cluster.violations == []
    cluster.close()


@virtual
async def test_command_is_not_committed_if_its_majority_depends_on_a_failed_disk() -> None:
    cluster, leader, disks = await on_disks()
    counts, away = others(cluster, leader)
    cluster.isolate(away)
    disks[counts].fails = ("write",)
    with pytest.raises(OutcomeUnknown, match="nothing within 5 virtual seconds"):
        await cluster[leader].group.execute(INC(), timeout=5.0)
    assert cluster[leader].group.committed() == 0
    assert (cluster[counts].group.role(), cluster[counts].group.log_position()) == ("down", 0)
    cluster.kill(leader)
    cluster.heal()
    disks[counts].fails = ()
    cluster.restart(counts)
    assert await cluster[away].group.execute(INC(7)) == 1
    cluster.restart(leader)
    await cluster.when().converged()
    assert [await peer.group.query(Counter.Value(), "weak") for peer in cluster] == [7, 7, 7]
    assert cluster.violations == []


@pytest.mark.parametrize("error", [OSError(5, "Input/output error"), sqlite3.DatabaseError("broken"), Worn("out")])
@virtual
async def test_any_disk_exception_is_reported_as_disk_failed_and_the_group_continues(error: Exception) -> None:
    cluster, leader, disks = await on_disks()
    victim = others(cluster, leader)[0]
    disks[victim].fails, disks[victim].error = ("write",), error
    wait = cluster[victim].group.execute(INC(3))
    with pytest.raises(DiskFailed) as caught:
        await wait
    found = caught.value
    assert str(found) == (
        f"{victim} has stopped: its Disk raised {error!r} in write(). {INC(3)!r} may yet commit. Repair the disk, then "
        "restart the peer"
    )
    assert (found.peer, found.commands, found.__cause__) == (victim, (INC(3),), error)
    assert isinstance(found, OutcomeUnknown)
    far = pickle.loads(pickle.dumps(found))
    assert (str(far), far.peer, far.commands) == (str(found), victim, (INC(3),))
    with pytest.raises(DiskFailed, match=r"in write\(\)\. .* was never submitted\. Repair the disk"):
        await cluster[victim].group.execute(INC(4))
    await cluster[leader].group.execute(INC(5))
    disks[victim].fails = ()
    cluster.restart(victim)
    await cluster.when().converged()
    assert await cluster[victim].group.query(Counter.Value(), "weak") == 8
    assert cluster.violations == []


@virtual
async def test_a_leader_whose_disk_fails_acknowledges_nothing() -> None:
    """This includes ``feed``, which waits only for an index."""
    for count in (1, 3):
        cluster, leader, disks = await on_disks(count)
        disks[leader].fails = ("write",)
        group = cluster[leader].group
        waits = [group.feed(INC()), group.execute(INC()), group.feed_many([INC(), INC()])]
        for wait in waits:
            with pytest.raises(DiskFailed):
                await wait
        with pytest.raises(QueryError, match="is down"):
            await group.query(Counter.Value())
        assert (group.log_position(), group.role()) == (0, "down")
        disks[leader].fails = ()
        cluster.restart(leader)
        await cluster.when().converged()
        assert await group.query(Counter.Value()) == 0


@pytest.mark.parametrize("call", ["begin", "read", "write", "wipe"])
@virtual
async def test_a_restart_on_a_disk_that_still_fails_stops_the_peer_again(call: str) -> None:
    cluster, leader, disks = await on_disks()
    victim = others(cluster, leader)[0]
    await cluster[victim].group.execute(INC())
    cluster.kill(victim)
    disks[victim].fails = (call,)
    for _ in range(2):
        cluster.restart(victim, wipe=call == "wipe")
        if call == "write":
            await cluster[leader].group.execute(INC())
            await cluster.clock.advance(1.0)
        assert not cluster[victim].alive
        with pytest.raises(DiskFailed, match=rf"{victim} has stopped: its Disk raised OSError.* in {call}\(\)"):
            await cluster[victim].group.execute(INC())
    disks[victim].fails = ()
    cluster.restart(victim)
    await cluster.when().converged()
    value = await cluster[leader].group.query(Counter.Value())
    assert await cluster[victim].group.query(Counter.Value(), "weak") == value
    assert cluster.violations == []


@virtual
async def test_a_disk_that_fails_at_the_start_stops_its_peer_only() -> None:
    def disk(name: str) -> Disk:
        made = Disk()
        made.fails = ("read",) if name == "b" else ()
        return made

    cluster = Cluster(3, machine=Counter, storage=disk)
    assert await cluster["a"].group.execute(INC()) == 1
    with pytest.raises(DiskFailed, match=r"b has stopped: its Disk raised OSError.* in read\(\)"):
        await cluster["b"].group.execute(INC())


@virtual
async def test_a_disk_that_fails_at_a_snapshot_stops_its_peer() -> None:
    class NoSnapshots(Disk):
        def write(self, *arguments: Any) -> None:
            if arguments[3] is not None and "snapshot" in self.fails:
                raise self.error
            super().write(*arguments)

    disks: dict[str, Disk] = {}
    config = ConsensusConfig(snapshot_every=5)
    cluster, leader = await led(config=config, storage=lambda name: disks.setdefault(name, NoSnapshots()))
    one, other = others(cluster, leader)
    disks[one].fails = disks[other].fails = ("snapshot",)
    cluster.kill(other)
    for _ in range(4):
        await cluster[leader].group.execute(INC())
    last = cluster[leader].group.execute(INC())
    await last
    await cluster.clock.advance(1.0)
    assert not cluster[one].alive, "its own snapshot"
    cluster.restart(other)
    await cluster.clock.advance(5.0)
    assert not cluster[other].alive, "the leader's"
    for peer in (one, other):
        disks[peer].fails = ()
        cluster.restart(peer)
    await cluster.when().converged()
    assert [await peer.group.query(Counter.Value(), "weak") for peer in cluster] == [5, 5, 5]
    assert cluster.violations == []


@pytest.mark.parametrize("quorum", ["members", "bonded"])
@virtual
async def test_disk_that_fails_after_writing_causes_no_violation(quorum: str) -> None:
    """After a restart, the peer finds the term, vote and entries that were stored although ``write`` raised."""
    cluster, leader, disks = await on_disks(quorum=quorum)
    term = cluster[leader].group.term()
    one, other = others(cluster, leader)
    for peer in (one, other):
        disks[peer].fails, disks[peer].late = ("write",), True
    wait = cluster[leader].group.execute(INC(), timeout=5.0)
    await cluster.clock.advance(0.1)
    assert [cluster[peer].group.log_position() for peer in (one, other)] == [1, 1]
    disks[one].fails = ()
    cluster.restart(one)
    await cluster.clock.advance(1.0)
    disks[one].fails = ("write",)
    cluster.timeout_now(one)
    assert (cluster[one].group.role(), cluster[one].group.term()) == ("down", term + 1)
    disks[one].fails = disks[other].fails = ()
    cluster.restart(one)
    cluster.restart(other)
    await wait
    await cluster[leader].group.execute(INC())
    await cluster.when().converged()
    assert [await peer.group.query(Counter.Value(), "weak") for peer in cluster] == [2, 2, 2]
    assert cluster.violations == []


@virtual
async def test_timeline_says_that_a_peer_stopped_because_its_disk_failed(tmp_path: Path) -> None:
    cluster, leader, disks = await on_disks()
    victim = others(cluster, leader)[0]
    disks[victim].fails = ("write",)
    await cluster[leader].group.execute(INC())
    await cluster.clock.advance(1.0)
    text = f"{victim} was killed: its disk failed in write(): OSError(28, 'No space left on device')"
    cluster.timeline.save(tmp_path / "run")
    for timeline in (cluster.timeline, Timeline.load(tmp_path / "run")):
        assert text in list(timeline.events()["text"])


@virtual
async def test_fail_disk_stops_the_peer_after_the_given_writes_and_the_run_can_be_replayed() -> None:
    cluster, leader = await led()
    victim = others(cluster, leader)[0]
    cluster.fail_disk(victim, writes=2)
    for n in range(2):
        await cluster[victim].group.execute(INC(n))
    assert cluster[victim].alive
    with pytest.raises(DiskFailed, match=r"its FailingDisk raised OSError\(28, 'No space left on device'\) in write"):
        await cluster[victim].group.execute(INC())
    cluster.restart(victim)
    assert not cluster[victim].alive, "its disk is still full"
    cluster.mend_disk(victim)
    cluster.mend_disk(victim)
    cluster.restart(victim)
    await cluster.when().converged()
    reported = [
        text for text in cluster.timeline.events()["text"] if f"{victim}'s disk" in text or "has a disk" in text
    ]
    assert reported == [f"{victim}'s disk is full after 2 more writes", f"{victim} has a disk that works again"]
    faults = cluster.timeline.faults()
    assert list(faults["verb"]) == ["fail_disk", "kill", "restart", "kill", "mend_disk", "restart"]
    again = replay(cluster.timeline)
    assert again.timeline.digest() == cluster.timeline.digest()
    with pytest.raises(TypeError, match="writes is a whole number from 0, not 'all'"):
        cluster.fail_disk(victim, "all")  # type: ignore[arg-type]
