"""Clicks while a cell awaits: a channel in JupyterLite, and a line about kernels that keep them back."""

import sys
import types

import pytest

from groupkit import Cluster, run
from groupkit_widgets import Dashboard, old_kernels


@pytest.mark.parametrize("version", [(6, 17, 1), (6, 31, 0), (7, 4, 0), (8, 0, 0)])
def test_nothing_is_said_where_clicks_arrive(monkeypatch, version):
    monkeypatch.setitem(sys.modules, "ipykernel", types.SimpleNamespace(version_info=version))
    assert old_kernels.kernel_note() == ""


def test_where_they_wait_the_dashboard_says_what_to_do(monkeypatch):
    monkeypatch.setitem(sys.modules, "ipykernel", types.SimpleNamespace(version_info=(7, 2, 0)))
    assert old_kernels.kernel_note() == (
        "ipykernel 7.2 delays clicks until the running cell has finished. Install ipykernel>=7.4, or schedule faults "
        'in the cell: cluster.at(2.0, "kill", "a")'
    )


class BroadcastChannel:
    """That of a browser, as Pyodide shows it."""

    opened = {}

    @classmethod
    def new(cls, name):
        channel = cls.opened[name] = cls()
        return channel

    def close(self):
        self.onmessage = None

    def post(self, **content):
        self.onmessage(types.SimpleNamespace(data=types.SimpleNamespace(to_py=lambda: content)))


def test_in_jupyterlite_pages_use_a_channel_of_the_browser(monkeypatch):
    monkeypatch.setattr(old_kernels, "needs_channel", lambda: True)
    monkeypatch.setitem(sys.modules, "js", types.SimpleNamespace(BroadcastChannel=BroadcastChannel))
    monkeypatch.setitem(sys.modules, "pyodide", types.ModuleType("pyodide"))
    monkeypatch.setitem(sys.modules, "pyodide.ffi", types.SimpleNamespace(create_proxy=lambda function: function))

    async def cell():
        cluster = Cluster(3)
        dashboard = Dashboard(cluster)
        leader = await cluster.when().leader_elected()
        changed = cluster.when().leader_changed()
        channel = BroadcastChannel.opened[dashboard._uid]
        assert dashboard._channel
        channel.post(do="verb", verb="kill", args=[leader], id=1, page="p")
        assert await changed != leader

    run(cell)
