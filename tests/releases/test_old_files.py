"""Tests that runs and disks written by 0.1.0 can still be read.

The files are in ``tests/data/0.1.0``, together with the expected values for the runs in ``facts.json``.
"""

import json
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, KeyValue, SqliteLog, Timeline, run
from groupkit.plot import committed, logs, spacetime
from groupkit.timeline.old_versions import early_reason

OLD = Path(__file__).parents[1] / "data" / "0.1.0"
FACTS = json.loads((OLD / "facts.json").read_text(encoding="utf-8"))


@pytest.mark.further(main=1)
@pytest.mark.parametrize("name", FACTS)
def test_run_saved_by_0_1_0_loads_with_the_recorded_dataframe_sizes(name: str) -> None:
    timeline, facts = Timeline.load(OLD / f"{name}.jsonl.gz"), FACTS[name]
    assert timeline.end == facts["end"]
    assert timeline.committed().iloc[-1].max() == facts["committed"]
    for frame in ("messages", "elections", "commands"):
        assert len(getattr(timeline, frame)()) == facts[frame], frame


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("name", [*FACTS, "version-1"])
def test_run_saved_by_0_1_0_can_be_plotted_exported_and_saved_again(name: str, tmp_path: Path) -> None:
    timeline = Timeline.load(OLD / f"{name}.jsonl.gz")
    for plot in (committed, logs, spacetime):
        assert plot(timeline).figure is not None
    timeline.to_html(tmp_path / "run.html")
    assert "<script" in (tmp_path / "run.html").read_text(encoding="utf-8")
    timeline.save(tmp_path / "again")
    assert Timeline.load(tmp_path / "again").digest() == timeline.digest()


def test_textual_reasons_saved_by_0_1_0_are_converted_to_reason_codes() -> None:
    rows = [row for name in FACTS for row in Timeline.load(OLD / f"{name}.jsonl.gz").recorder.rows]
    assert {type(row[-1]) for row in rows if row[1] in ("vote", "election", "bond")} == {tuple}
    assert early_reason("its log (term 1, index 3) is behind mine (term 2, index 5)") == ("log_behind", 1, 3, 2, 5)
    assert early_reason("missed 10 heartbeats of 7") == ("missed_heartbeats", 10, "7"), "a peer's name stays text"
    assert early_reason("it had no time") == "it had no time"


def cluster_on(folder: Path, name: str, *arguments: Any, **more: Any) -> Cluster:
    """Return a cluster that uses copies of the disks written by 0.1.0."""
    for disk in OLD.glob(f"{name}-*.db"):
        shutil.copy(disk, folder)
    return Cluster(*arguments, storage=lambda peer: SqliteLog(folder / f"{name}-{peer}.db"), **more)


def state_of(cluster: Cluster, query: Any) -> Callable[[], Any]:
    async def ask() -> Any:
        await cluster.when().converged()
        return (await cluster["a"].group.query(query, "strong")).result

    return ask


def test_counter_continues_from_disks_written_by_0_1_0(tmp_path: Path) -> None:
    async def main() -> Any:
        async with cluster_on(tmp_path, "counter", 3, machine=Counter, seed=7) as cluster:
            await cluster["b"].group.execute(Counter.Increment(100))
            return await state_of(cluster, Counter.Value())()

    assert run(main) == 115


def test_key_value_store_continues_from_disks_with_snapshots_written_by_0_1_0(tmp_path: Path) -> None:
    async def main() -> Any:
        config = ConsensusConfig(snapshot_every=4)
        async with cluster_on(
            tmp_path, "table", 4, machine=KeyValue, seed=3, quorum="bonded", config=config
        ) as cluster:
            await cluster["b"].group.execute(KeyValue.Put("new", 1))
            return await state_of(cluster, KeyValue.Items())()

    table = {"k0": [0, (0,)], "k1": [1, (1,), 7], "k3": [3, (3,)], "k4": [4, (4,)], "k5": [5, (5,)], "new": 1}
    assert run(main) == table
