"""Tests the row of a run whose state machine has raised an exception. Each scenario was written to notice it or not."""

import asyncio
from contextlib import suppress

import pytest

from groupkit import Cluster, CommandError, StateMachine, run, sweep
from groupkit.runtime.diagnostics.overlooked_by_tests import oversights


class Divider(StateMachine):
    def apply(self, number, ctx):
        return 1 / number


async def write_zero(group):
    with suppress(CommandError):
        await group.execute(0)


async def scenario(seed, way):
    async with Cluster(1, machine=Divider) as cluster:
        group = cluster[await cluster.when().leader_elected()].group
        match way:
            case "app":
                cluster.on_leader(write_zero)
            case "task":
                await asyncio.create_task(write_zero(group))
            case "caught":
                await write_zero(group)
            case "no bug":
                await group.execute(1)
            case "own error":
                await asyncio.create_task(write_zero(group))
                raise KeyError("own")
        await cluster.clock.advance(1)
    async with Cluster(1):  # A later cluster must not hide the error.
        return {"done": 1}


@pytest.fixture(autouse=True)
def _without_the_check_of_tests(monkeypatch):
    monkeypatch.setattr(oversights, "check_last", lambda check: None)


def test_row_has_its_results_and_the_error_exactly_if_the_scenario_has_not_noticed_it():
    runs = sweep(scenario, {"way": ["app", "task", "caught", "no bug"]}, 1, progress=False)
    assert runs.done.tolist() == [1] * 4 and runs.error.notna().tolist() == [True, True, False, False]
    for error in runs.error.dropna():
        assert error.startswith("ApplyFailed") and "ZeroDivisionError" in error and 'errors="count"' in error


def test_exception_of_the_scenario_itself_comes_first():
    runs = sweep(scenario, {"way": ["own error", "no bug"]}, 1, progress=False)
    assert runs.error[0].startswith("KeyError: 'own'")


def test_crash_outside_a_sweep_concerns_no_row():
    assert run(lambda: scenario(0, "caught")) == {"done": 1}
