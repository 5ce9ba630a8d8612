"""Tests that the code to go back refers to the user's own cluster, even while the dashboard shows a fork."""

from types import SimpleNamespace

import pytest

from groupkit import ApplyFailed, Cluster, StateMachine
from groupkit.cluster import machine_errors
from groupkit.cluster.notebook import earlier_clusters
from groupkit_widgets import Dashboard
from tests.helpers import virtual
from tests.widgets.dashboard.wire import Wire, click


class Prices(StateMachine):
    def apply(self, command, ctx):
        return {"tea": 3}[command]


@virtual
async def test_code_to_go_back_replays_the_original_while_a_fork_is_shown(monkeypatch):
    variables = {}
    monkeypatch.setattr(earlier_clusters, "jupyter_shell", lambda: SimpleNamespace(user_ns=variables))
    monkeypatch.setattr(machine_errors, "in_script", lambda: False)
    monkeypatch.setattr(machine_errors, "is_interactive", lambda: True)
    monkeypatch.setattr(machine_errors, "show_bug", lambda failure: None)
    monkeypatch.setattr(machine_errors.oversights, "check_last", lambda check: None)

    shop = variables["shop"] = Cluster(1, machine=Prices)
    await shop.clock.advance(5)
    with pytest.raises(ApplyFailed):
        await shop["a"].group.execute("cake")

    wire = Wire(Dashboard(shop))
    assert (await click(wire, "fork", time=4.0))["k"] == "done"
    assert "shop.timeline" in (await click(wire, "way_back"))["text"]
