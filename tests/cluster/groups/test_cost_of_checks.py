"""Tests that checking a command stays cheap. Function calls are counted, because times vary."""

import cProfile
import pstats

import pytest

import groupkit
from groupkit import Cluster, StateMachine


@pytest.mark.parametrize("declared", [None, (int, str), int | str], ids=str)
def test_each_command_of_a_batch_takes_only_a_few_function_calls(declared):
    class Sink(StateMachine):
        commands = declared

        def apply(self, command, ctx):
            pass

    async def main():
        async with Cluster(1, machine=Sink) as cluster:
            await cluster["a"].group.execute(0)
            with cProfile.Profile() as profile:
                await cluster["a"].group.execute_many(range(1000))
        return pstats.Stats(profile).total_calls / 1000

    assert groupkit.run(main) < 12
