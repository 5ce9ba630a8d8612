"""Tests stored disks and runs whose meaning differs between releases, such as the result of ``CompareAndSet``.

The files were written by ``tests/data/write_corners.py`` with 0.4.0 and 0.5.0.
"""

import shutil
from functools import partial

import pytest

import groupkit
from groupkit import Cluster, ConsensusConfig, Counter, OldDiskWarning, Register, SqliteLog, Timeline, fork, replay, run
from groupkit.check import RegisterModel, linearizable
from tests.data.write_corners import cluster_on, main
from tests.releases.stored_runs import DATA, opened


class Mine(Register):
    signature = "Register"


async def register_value_on_disk(folder, name):
    async with cluster_on(folder, name) as cluster:
        return (await cluster["a"].group.query(Register.Read())).result


@pytest.mark.further
@pytest.mark.parametrize("machine", [None, Mine, lambda: Register()])
@pytest.mark.parametrize("name", ["swap.jsonl.gz", "swap.pickle.gz"])
@pytest.mark.parametrize(("release", "value"), [("0.4.0", ("ann", "bob")), ("0.5.0", ["ann"])])
def test_stored_run_replays_with_the_compare_and_set_semantics_of_its_release(release, value, name, machine, tmp_path):
    async def again():
        timeline = opened(f"corners-{release}", name)
        for repeat in (replay, fork, replay):
            cluster = repeat(timeline, machine=machine)
            assert cluster["a"].node.machine.value == value
            assert linearizable(cluster.history(), RegisterModel())
            cluster.timeline.save(tmp_path / "run")
            timeline = Timeline.load(tmp_path / "run") if repeat is fork else cluster.timeline

    run(again)


@pytest.mark.parametrize("release", ["0.4.0", "0.5.0"])
def test_old_sqlite_disk_opens_and_warns_only_if_this_release_may_interpret_it_differently(release, tmp_path):
    folder = shutil.copytree(DATA / f"corners-{release}", tmp_path / "copy")
    with pytest.warns(OldDiskWarning, match=r"entry 2 of .*swap\.db is Register\.CompareAndSet.* it is \['ann'\]"):
        assert run(register_value_on_disk, folder, "swap") == ("ann", "bob")
    with pytest.warns(OldDiskWarning, match="pass quorum='bonded'"):
        assert run(register_value_on_disk, folder, "replaced") == ["ann"]
    assert run(register_value_on_disk, folder, "delay") == ["ann"]


@pytest.mark.parametrize("release", [groupkit.__version__, "0.10.1"])  # as a string, 0.10 sorts before 0.5
def test_new_disk_records_its_release_and_opens_without_a_warning(release, tmp_path, monkeypatch):
    monkeypatch.setattr(groupkit, "__version__", release)
    run(main, tmp_path)
    assert run(register_value_on_disk, tmp_path, "swap") == ("ann", "bob")
    assert SqliteLog(tmp_path / "swap.db").release == release


def test_disk_that_2_3_wrote_with_etcds_settings_opens_with_that_versions_limit_for_silent_bonds(tmp_path):
    """The disk has one increment, from ``Cluster(1, machine=Counter, config=ConsensusConfig.etcd())``."""
    disk = shutil.copy(DATA / "etcd-2.3.0.db", tmp_path)

    async def increment(**changes):
        config = ConsensusConfig.etcd(**changes)
        async with Cluster(1, machine=Counter, config=config, storage=lambda peer: SqliteLog(disk)) as cluster:
            return (await cluster["a"].group.execute(Counter.Increment(1))).result

    with pytest.warns(OldDiskWarning, match="was written with max_missed_heartbeats=10"):
        assert run(increment) == 2
    assert run(lambda: increment(max_missed_heartbeats=10)) == 3
    for explicit in 20, ConsensusConfig.etcd().max_missed_heartbeats:
        with pytest.raises(groupkit.DamagedLog):
            run(partial(increment, max_missed_heartbeats=explicit))
