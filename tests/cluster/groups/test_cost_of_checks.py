"""Tests that checking a command is cheap, and follows aliases. Function calls are counted, because times vary."""

import cProfile
import pstats

import pytest

import groupkit
from groupkit import Cluster, StateMachine
from tests.helpers import virtual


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


@virtual
async def test_machine_that_declares_an_alias_accepts_only_its_classes():
    type Command = int | str

    class Echo(StateMachine):
        commands = Command

        def apply(self, command, ctx):
            return command

    group = Cluster(1, machine=Echo)["a"].group
    assert (await group.execute("x")).result == "x"
    with pytest.raises(TypeError, match=r"Echo does not take 1\.5"):
        group.execute(1.5)
