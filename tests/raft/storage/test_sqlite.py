"""Tests that a ``SqliteLog`` keeps a peer's data across restarts, even if its process is killed during a run.

The expected contents are the writes that were acknowledged earlier.
"""

from __future__ import annotations

import pickle
import subprocess
import sys
from pathlib import Path

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, DamagedLog, GroupKey, MemoryLog, Network, SqliteLog
from tests.helpers import virtual
from tests.raft.bonded.helpers import PATIENCE, items, join, put
from tests.repository.tree import ROOT


@virtual
async def run_group(folder: Path, seed: int, keys: list[str], held: dict[str, str]) -> None:
    """Starts a group from the files in ``folder``, asserts that it contains ``held``, and then writes ``keys``."""
    network = Network(seed=seed)
    groups = [join(network, name, storage=SqliteLog(folder / f"{name}.db")) for name in "abc"]
    for group in groups:
        await group.when().online(timeout=PATIENCE)
    if held:
        await put(groups[0], "wake")  # commits what the logs hold
    assert {key: by for key, by in (await items(groups[0])).items() if key != "wake"} == held
    await put(groups[1], *keys)
    await network.close()


def test_new_network_that_opens_the_same_sqlite_files_has_all_earlier_writes(tmp_path: Path) -> None:
    run_group(tmp_path, 1, ["x", "y"], {})
    run_group(tmp_path, 2, ["z"], {"x": "b", "y": "b"})
    run_group(tmp_path, 3, ["u", "v", "w"], {"x": "b", "y": "b", "z": "b"})
    run_group(tmp_path, 3, [], dict.fromkeys("xyzuvw", "b"))


@virtual
async def test_sqlite_log_survives_a_restart_and_is_emptied_by_a_wipe(tmp_path: Path) -> None:
    network = Network(seed=1)
    disk = SqliteLog(tmp_path / "a.db")
    group = join(network, "a", storage=disk)
    await put(group, "x")
    network.kill("a")
    assert group.log_position() == 1
    network.restart("a")
    await group.when().leader_elected(timeout=PATIENCE)
    await put(group, "y")
    assert await items(group) == {"x": "a", "y": "a"}
    network.kill("a")
    network.restart("a", wipe=True)
    assert group.log_position() == 0
    assert await items(group) == {}
    await network.close()
    assert read_value_and_last_index(tmp_path / "a.db") == (0, 0)


PROGRAM = """
import asyncio, sys
import groupkit
from groupkit import Cluster, ConsensusConfig, Counter, SqliteLog

async def main():
    cluster = Cluster(3, machine=Counter, seed=int(sys.argv[2]), quorum=sys.argv[3],
        config=ConsensusConfig(snapshot_every=7), storage=lambda name: SqliteLog(f"{sys.argv[1]}/{name}.db"))
    await cluster.when().leader_elected()
    while True:
        print(int(await cluster["a"].group.execute(Counter.Increment(1))), flush=True)

groupkit.run(main)
"""


@pytest.mark.slow
@pytest.mark.parametrize("quorum", ["members", "bonded"])
def test_sqlite_log_loses_no_acknowledged_write_when_the_process_is_killed(quorum: str, tmp_path: Path) -> None:
    acknowledged = 0
    for lines in (11, 4, 17):
        command = [sys.executable, "-c", PROGRAM, str(tmp_path), "7", quorum]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, cwd=ROOT) as child:
            assert child.stdout is not None
            reported = [int(child.stdout.readline()) for _ in range(lines)]
            child.kill()  # SIGKILL: it runs no handler, flushes nothing, closes nothing
            reported += [int(line) for line in child.stdout if line.endswith("\n")]
        assert child.returncode == (1 if sys.platform == "win32" else -9)
        assert reported == list(range(reported[0], reported[0] + len(reported))) and reported[0] > acknowledged
        acknowledged = reported[-1]
    terms = sorted(last_term(tmp_path / f"{name}.db") for name in "abc")
    values, lasts = zip(*[read_value_and_last_index(tmp_path / f"{name}.db") for name in "abc"])
    # Under bonded quorum, a follower that is behind does not count. If the process is killed between two writes,
    # all followers can be behind. The next leader then commits alone, without any virtual time passing, so the
    # followers never catch up and have no entry of its term.
    alone = quorum == "bonded" and terms[1] < terms[2]
    held = sum(last >= acknowledged for last in lasts)
    assert held >= (1 if alone else 2), "a majority of those who count holds the last one"
    assert max(values) >= acknowledged - 6, "all but the no-ops of leaders counted"
    run_until_caught_up(tmp_path, quorum)
    values, lasts = zip(*[read_value_and_last_index(tmp_path / f"{name}.db") for name in "abc"])
    assert min(lasts) > acknowledged, "given time, all hold it"
    assert len(set(values)) == 1 and values[0] >= acknowledged - 6


@virtual
async def run_until_caught_up(folder: Path, quorum: str) -> None:
    """Starts the same group again, and runs it until all peers have committed a new command."""
    config = ConsensusConfig(snapshot_every=7)
    disks = {"storage": lambda name: SqliteLog(folder / f"{name}.db"), "config": config, "quorum": quorum}
    async with Cluster(3, machine=Counter, seed=7, **disks) as cluster:  # type: ignore[arg-type]
        index = await cluster["a"].group.execute(Counter.Increment(1))
        for peer in cluster:
            await peer.group.when().committed().reaches(index, timeout=PATIENCE)


def last_term(path: Path) -> int:
    """Returns the term of the last entry on this disk."""
    disk = SqliteLog(path)
    _, _, _, entries, kept = disk.read()
    disk.close()
    return int(entries[-1][0] if entries or kept is None else kept.index_term)


def read_value_and_last_index(path: Path) -> tuple[int, int]:
    """Returns the value of the counter on this disk, and the index of its last entry."""
    disk = SqliteLog(path)
    _, _, base, entries, kept = disk.read()
    disk.close()
    value = 0 if kept is None or kept.data is None else pickle.loads(kept.data)["value"]
    return value + sum(isinstance(command, Counter.Increment) for _, command, _ in entries), base + len(entries)


@virtual
async def test_joining_with_the_sqlite_file_of_another_peer_or_group_fails_and_leaves_it_unchanged(
    tmp_path: Path,
) -> None:
    network = Network(seed=1)
    group = join(network, "alice", storage=SqliteLog(tmp_path / "alice.db"))
    await put(group, "x")
    await group.leave()
    before = (tmp_path / "alice.db").read_bytes()
    for name, options in (
        ("bob", {}),
        ("alice", {"key": GroupKey.from_secret("another")}),
        ("alice", {"config": ConsensusConfig(election_timeout=3)}),
        ("alice", {"machine": Counter()}),
    ):
        disk = SqliteLog(tmp_path / "alice.db")
        with pytest.raises(DamagedLog, match="is the disk of alice in group"):
            join(network, name, storage=disk, **options)  # type: ignore[arg-type]
        disk.close()
        assert (tmp_path / "alice.db").read_bytes() == before
    again = join(network, "alice", storage=SqliteLog(tmp_path / "alice.db"))
    await again.when().leader_elected(timeout=PATIENCE)
    await put(again, "y")
    assert await items(again) == {"x": "alice", "y": "alice"}
    await network.close()


@virtual
async def test_second_peer_cannot_join_with_a_disk_that_is_already_in_use(tmp_path: Path) -> None:
    network = Network(seed=1)
    for disk in (MemoryLog(), SqliteLog(tmp_path / "one.db")):
        join(network, f"first of {type(disk).__name__}", storage=disk)
        with pytest.raises(ValueError, match="each peer needs its own disk"):
            join(network, f"second of {type(disk).__name__}", storage=disk)
    await network.close()


def test_cluster_that_fails_to_open_one_sqlite_file_releases_the_other_files(tmp_path: Path) -> None:
    def file(name: str) -> SqliteLog:
        return SqliteLog(tmp_path / f"{name}.db")

    (tmp_path / "c.db").write_text("no disk at all", encoding="utf-8")
    with pytest.raises(
        DamagedLog, match=r"c\.db cannot be a peer's disk"
    ) as kept:  # as a notebook keeps the last error
        Cluster(3, seed=1, storage=file)
    (tmp_path / "c.db").unlink()
    Cluster(3, seed=1, storage=file).close()
    with pytest.raises(DamagedLog, match=r"a\.db is the disk of a in group .* derives its key from its seed"):
        Cluster(3, seed=2, storage=file)
    Cluster(3, seed=1, storage=file).close()
    assert kept.value is not None


@pytest.mark.parametrize("wrong", [3, None, b"x.db", True])
def test_sqlite_log_refuses_an_argument_that_is_not_a_path_and_shows_the_value(wrong: object) -> None:
    with pytest.raises(TypeError, match=f"SqliteLog takes the path of a file, not {wrong!r}"):
        SqliteLog(wrong)  # type: ignore[arg-type]
