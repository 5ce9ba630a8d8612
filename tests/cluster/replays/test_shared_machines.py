"""A fork or a replay logs a line exactly if it writes to the state machines of the original."""

from itertools import cycle

import pytest

from groupkit import Cluster, StateMachine, fork, replay
from tests.helpers import virtual


class Diary(StateMachine):
    def __init__(self):
        self.lines = []

    def apply(self, line, ctx):
        self.lines.append(line)


@pytest.mark.parametrize("repeat", [fork, replay])
@pytest.mark.parametrize("machine_count", [3, 6])
@virtual
async def test_repeating_a_run_logs_a_line_if_it_changes_the_original_machines(repeat, machine_count, caplog):
    machines = [Diary() for _ in range(machine_count)]
    supply = cycle(machines)
    async with Cluster(3, machine=lambda: next(supply)) as cluster:
        await cluster["a"].group.execute("x")
        await cluster.clock.advance(1)
        repeat(cluster.timeline).close()
    has_changed = machines[0].lines != ["x"]
    assert caplog.text.count(f"This {repeat.__name__} shares state machines") == has_changed == (machine_count == 3)
