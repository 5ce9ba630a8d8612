"""A fork or a replay is refused exactly if it would write to the state machines of the original."""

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
async def test_repeating_a_run_is_refused_if_it_would_change_the_original_machines(repeat, machine_count):
    machines = [Diary() for _ in range(machine_count)]
    supply = cycle(machines)
    async with Cluster(3, machine=lambda: next(supply)) as cluster:
        await cluster["a"].group.execute("x")
        await cluster.clock.advance(1)
        if machine_count == 3:
            with pytest.raises(ValueError, match=f"<lambda>.* so this {repeat.__name__} would change .* a new machine"):
                repeat(cluster.timeline)
        else:
            repeat(cluster.timeline).close()
    assert [machine.lines for machine in machines] == [["x"]] * machine_count
