"""Tests that runs, storms and values stored by earlier releases load without losing anything.

``tests/data/write.py`` was run with each release to write the files and the expected values in ``facts.json``.
"""

import ast
import json
import pickle
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from groupkit import Situation, Timeline, fork, replay, run, textbook
from groupkit.experiments.storm import Plan
from tests.data.write import facts_of
from tests.releases.stored_runs import DATA, RELEASES, RUNS, opened


def facts(release: str) -> dict[str, Any]:
    return json.loads((DATA / release / "facts.json").read_text(encoding="utf-8"))


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize(("release", "name"), RUNS)
def test_run_stored_by_each_release_keeps_its_dataframes_replays_and_can_be_saved_again(
    release: str, name: str, tmp_path: Path
) -> None:
    timeline = opened(release, name)
    assert facts_of(timeline) == facts(release)[name.partition(".")[0]]
    run(lambda: replay_to_the_end(timeline, textbook.Raft if name.startswith("own") else None))
    timeline.save(tmp_path / "again")
    assert Timeline.load(tmp_path / "again").digest() == timeline.digest()


@pytest.mark.parametrize("name", ["given.jsonl.gz", "given.pickle.gz"])
def test_situation_run_stored_by_0_6_replays_with_its_original_votes(name: str) -> None:
    situation = Situation(["1 2 4", "1 2", "1 3"], down=["c"])
    for node in (None, situation):
        run(lambda node=node: replay_to_the_end(opened("0.6.0", name), node))


async def replay_to_the_end(timeline: Timeline, node: Any) -> None:
    replay(timeline, node=node).close()


@pytest.mark.further
@pytest.mark.parametrize("name", ["forked.jsonl.gz", "forked.pickle.gz"])
def test_fork_stored_by_0_5_keeps_its_origin_and_inputs_and_can_be_forked_again(name: str) -> None:
    timeline = opened("0.5.0", name)
    assert "with seed 1" in timeline.origin
    calls = [tuple(call[2:]) for call in timeline.recorder.inputs]
    assert {"reseed", "skip_random_faults", "stop_random_faults", "offline"} <= {verb for verb, *_ in calls}
    assert [arguments[-1] for verb, *arguments in calls if verb == "submit"] == [0.3]

    async def outcomes_without_the_kill() -> list[str]:
        async with fork(timeline, without=timeline.faults().iloc[0]) as other:
            await other.clock.advance(1)
            return list(other.timeline.commands()["outcome"])

    assert run(outcomes_without_the_kill) == ["committed", "unknown"]


@pytest.mark.further
@pytest.mark.parametrize("name", ["clients.jsonl.gz", "clients.pickle.gz"])
def test_fork_of_a_run_stored_by_0_6_continues_its_clients_and_scheduled_faults(name: str) -> None:
    timeline = opened("0.6.0", name)
    assert {"client", "stop_client", "wake"} <= {call[2] for call in timeline.recorder.inputs}
    assert "offline" in set(timeline.commands()["outcome"])

    async def later() -> Timeline:
        async with fork(timeline, timeline.end) as other:
            await other.clock.advance(3)
            return other.timeline

    longer = run(later)
    assert list(longer.faults()["verb"]) == [*timeline.faults()["verb"], "heal"]
    assert len(longer.commands()) > len(timeline.commands())


@pytest.mark.further(main=4)
@pytest.mark.parametrize("release", RELEASES)
def test_values_pickled_by_each_release_load_with_the_same_repr(release: str) -> None:
    assert [repr(value) for value in opened(release, "values.pickle.gz")] == facts(release)["values"]


@pytest.mark.further
@pytest.mark.parametrize("release", RELEASES)
def test_fault_storm_pickled_by_each_release_keeps_its_failure_text_and_code_to_reproduce_it(release: str) -> None:
    storm, known = opened(release, "storm.pickle.gz"), facts(release)["storm"]
    assert (storm.harm, storm.replay_line) == (known["harm"], known["call"])
    assert type(storm.plan) is Plan
    assert compile(storm.cell, "cell", "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
    assert pickle.loads(pickle.dumps(storm)) == storm


@pytest.mark.parametrize(
    ("old", "name", "new"),
    [
        ("experiments.storm_plan", "Plan", "experiments.storm.plan"),
        ("experiments.storm_plan", "NodePlan", "experiments.storm.plan"),
        ("experiments.storm_faults", "Flood", "experiments.storm.faults"),
        ("experiments.sweep_runs", "Plan", "experiments.sweep.runs"),
        ("nodes.host", "Operation", "nodes.requests"),
        ("nodes.host", "Request", "nodes.requests"),
        ("plain", "Packed", "plain.pickles"),
        ("timeline.history", "Finding", "timeline.analysis.period_log"),
    ],
)
def test_unpickling_a_moved_class_does_not_pick_another_class_with_the_same_name(old: str, name: str, new: str) -> None:
    found = pickle.loads(f"cgroupkit.{old}\n{name}\n.".encode())
    assert found.__module__ == f"groupkit.{new}"
    # A renamed class is also available under its old name.
    assert found is getattr(import_module(found.__module__), name)
