"""Tests which actions count as *Play*, *Recover* or *Write*. The expected buttons follow from their labels."""

import pytest

from groupkit import Cluster, Counter
from groupkit_widgets.dashboard.clicks import button_of
from tests.helpers import virtual


@pytest.mark.parametrize(
    "action, until, button",
    [
        ({"do": "resume"}, "await", "Play"),
        ({"do": "step"}, "await", "Play"),
        ({"do": "resume"}, None, None),  # This is how the user's own *Pause* stops the clock.
        ({"do": "pause"}, "await", None),
        ({"do": "recover"}, None, "Recover"),
        ({"do": "write"}, None, "Write"),
        ({"do": "send", "mode": "write"}, None, "Write"),
        ({"do": "send", "mode": "weak"}, None, None),
    ],
)
@virtual
async def test_only_an_action_that_can_change_an_experiment_stands_for_a_button(action, until, button):
    cluster = Cluster(3, machine=Counter)
    cluster.clock.pause(until=until)
    assert button_of(cluster, action) == button
