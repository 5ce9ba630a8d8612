"""A paused cluster after a failover, shown in a linked plot and dashboard, and a stand-in for the shell."""

from types import SimpleNamespace

import pytest

from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard, TimelinePlot
from groupkit_widgets.dashboard import frame_facts
from tests.widgets.dashboard.linked_tab import Tab


@pytest.fixture
def shell(monkeypatch):
    """A notebook's shell. To run a cell, increase its ``execution_count``."""
    shell = SimpleNamespace(execution_count=1)
    monkeypatch.setattr(frame_facts, "jupyter_shell", lambda: shell)
    return shell


async def failover():
    """Returns a cluster that is paused at 20 s. Its leader was killed at 6 s."""
    cluster = Cluster(3, machine=Counter, seed=7, pace=1)
    cluster.clock.pause()
    await cluster.clock.advance(6)
    cluster.kill(cluster.leader())
    await cluster.clock.advance(14)
    return cluster


async def linked():
    cluster = await failover()
    plot = TimelinePlot(cluster)
    tab = Tab(plot=plot, dashboard=Dashboard(cluster))
    tab.do("plot", rewind=6.5)
    tab.settle()
    return cluster, plot, tab
