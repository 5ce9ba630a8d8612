"""Tests that no acknowledged write is lost if an open SQLite disk is copied, opened, deleted or overwritten.

The expected total is the number of writes that any process has seen acknowledged.
"""

import os
import random
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing

import pytest

from groupkit import Cluster, CommandError, Counter, DamagedLog, SqliteLog
from tests.helpers import INC, virtual
from tests.seeds import seeds

posix_only = pytest.mark.skipif(os.name != "posix", reason="Windows does not let a program change an open file")
OTHER_PROCESS = """
import sys, groupkit
async def main():
    disk = lambda name: groupkit.SqliteLog(f"{sys.argv[1]}/{name}.db")
    async with groupkit.Cluster(1, machine=groupkit.Counter, storage=disk, seed=1) as cluster:
        await cluster["a"].group.execute(groupkit.Counter.Increment(1))
groupkit.run(main)
"""


def stored(folder):
    folder.mkdir(exist_ok=True)
    return Cluster(1, machine=Counter, seed=1, storage=lambda name: SqliteLog(folder / f"{name}.db"))


async def total_in(folder):
    async with stored(folder) as cluster:
        return (await cluster["a"].group.query(Counter.Value())).result


@pytest.mark.parametrize("seed", seeds(2))
@virtual
async def test_copies_of_an_open_disk_are_complete_and_do_not_release_its_lock(tmp_path, seed):
    draw, folder, total = random.Random(seed), tmp_path / "my disks #%41", 0
    async with stored(folder) as cluster:
        for number, step in enumerate(draw.choices(["write", "read", "copy", "restart"], k=12)):
            if step == "write":
                total = (await cluster["a"].group.execute(INC(1))).result
            elif step == "read":
                (folder / "a.db").read_bytes()
            elif step == "copy":
                assert await total_in(shutil.copytree(folder, tmp_path / str(number))) == total
            else:
                cluster.kill("a")
                cluster.restart("a")
            other = sqlite3.connect(folder / "a.db", timeout=0)
            with closing(other), pytest.raises(sqlite3.OperationalError, match="locked"):
                other.execute("DELETE FROM entries")
    assert await total_in(folder) == total


@pytest.mark.further
@virtual
async def test_other_process_can_use_a_copied_disk_only_once_it_is_closed(tmp_path):
    def write_in_other_process():
        command = [sys.executable, "-c", OTHER_PROCESS, tmp_path / "disks"]
        return subprocess.run(command, capture_output=True, text=True, check=False).stderr

    async with stored(tmp_path / "disks") as cluster:
        await cluster["a"].group.execute(INC(1))
        shutil.copytree(tmp_path / "disks", tmp_path / "backup")
        assert "Is another peer or another notebook using it?" in write_in_other_process()
        await cluster["a"].group.execute(INC(1))
    assert write_in_other_process() == "" and await total_in(tmp_path / "disks") == 3


CHANGES = {
    "deleted": lambda file, backup: file.unlink(),
    "folder deleted": lambda file, backup: shutil.rmtree(file.parent),
    "moved": lambda file, backup: file.rename(file.with_name("moved.db")),
    "replaced": lambda file, backup: backup.replace(file),
    "overwritten": lambda file, backup: shutil.copyfile(backup, file),
    "emptied": lambda file, backup: file.write_bytes(b""),
}


@posix_only
@pytest.mark.parametrize("change", CHANGES)
@virtual
async def test_write_is_not_acknowledged_after_the_file_has_changed_even_if_its_time_has_not(tmp_path, change):
    file, backup = tmp_path / "disks" / "a.db", tmp_path / "backup.db"
    async with stored(file.parent) as cluster:
        await cluster["a"].group.execute(INC(1))
        shutil.copyfile(file, backup)
        await cluster["a"].group.execute(INC(1))
        before = file.stat()
        CHANGES[change](file, backup)
        if file.exists():
            os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))
        with pytest.raises(CommandError, match="deleted, moved or overwritten"):
            await cluster["a"].group.execute(INC(1))
        assert not cluster["a"].alive


@posix_only
def test_write_fails_if_the_file_is_deleted_while_it_is_written(tmp_path):
    def changes():
        (tmp_path / "a.db").unlink()
        yield from ()

    with closing(SqliteLog(tmp_path / "a.db")) as disk, pytest.raises(DamagedLog, match="close the cluster before"):
        disk.write(1, "a", changes(), None)


def test_disk_survives_a_new_modification_time_and_another_working_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with closing(SqliteLog("a.db")) as disk:
        os.utime("a.db", (0, 0))
        monkeypatch.chdir(tmp_path.parent)
        disk.write(3, "b", (), None)
    with closing(SqliteLog(tmp_path / "a.db")) as disk:
        assert disk.read()[:2] == (3, "b")


@posix_only
@pytest.mark.further
def test_forked_child_neither_releases_nor_keeps_the_lock(tmp_path):
    program = """
import os, sqlite3, sys
from groupkit import SqliteLog
disk = SqliteLog(sys.argv[1])
if os.fork() == 0:
    disk._lock.release()
    os._exit(0)
os.wait()
try:
    sqlite3.connect(sys.argv[1], timeout=0).execute("SELECT * FROM hard")
except sqlite3.OperationalError as error:
    print(error, flush=True)
until_exit, parent_end = os.pipe()
if os.fork() == 0:
    os.close(parent_end)
    os.read(until_exit, 1)
    os._exit(0)
disk.close()
SqliteLog(sys.argv[1]).close()
"""
    done = subprocess.run(
        [sys.executable, "-c", program, tmp_path / "a.db"], capture_output=True, text=True, check=True
    )
    assert done.stdout == "database is locked\n"


def test_closing_a_disk_releases_its_lock_although_a_copy_of_its_descriptor_is_open(tmp_path):
    disk = SqliteLog(tmp_path / "a.db")
    inherited = os.dup(disk._lock._file.fileno())
    disk.close()
    with closing(SqliteLog(tmp_path / "a.db")) as again:
        assert again.owner is None
    os.close(inherited)
