"""Tests the support for kernels that delay clicks while a cell is awaiting.

Affected versions of ipykernel get a note, and JupyterLite uses a ``BroadcastChannel``. The tests replace ipykernel and
Pyodide with stubs.
"""

import json
import sys
import types

import pytest

from groupkit import Cluster, run
from groupkit_widgets import Dashboard, Stepper, old_kernels


@pytest.mark.parametrize("version", [(6, 17, 1), (6, 31, 0), (7, 4, 0), (8, 0, 0)])
def test_kernel_note_is_empty_for_ipykernel_versions_that_deliver_clicks_during_a_cell(monkeypatch, version):
    monkeypatch.setitem(sys.modules, "ipykernel", types.SimpleNamespace(version_info=version))
    assert old_kernels.kernel_note() == ""


def test_kernel_note_suggests_an_upgrade_if_ipykernel_delays_clicks(monkeypatch):
    monkeypatch.setitem(sys.modules, "ipykernel", types.SimpleNamespace(version_info=(7, 2, 0)))
    assert old_kernels.kernel_note() == (
        "ipykernel 7.2 delays clicks until the running cell has finished. Install ipykernel>=7.4, or schedule faults "
        'in the cell: cluster.at(2.0, "kill", "a")'
    )


class JsObject:
    """A stub of a JavaScript object, which Python can read only through ``JSON.stringify``."""

    def __init__(self, text):
        self.text = text


JSON = types.SimpleNamespace(parse=JsObject, stringify=lambda value: value.text)


class BroadcastChannel:
    """A stub of the browser's ``BroadcastChannel``, as Pyodide exposes it."""

    opened = {}

    @classmethod
    def new(cls, name):
        channel = cls.opened[name] = cls()
        return channel

    def close(self):
        self.onmessage = None

    def post(self, **content):
        self.onmessage(types.SimpleNamespace(data=JsObject(json.dumps(content))))


@pytest.fixture
def jupyterlite(monkeypatch):
    monkeypatch.setattr(old_kernels, "needs_channel", lambda: True)
    monkeypatch.setitem(sys.modules, "js", types.SimpleNamespace(BroadcastChannel=BroadcastChannel, JSON=JSON))
    monkeypatch.setitem(sys.modules, "pyodide", types.ModuleType("pyodide"))
    monkeypatch.setitem(sys.modules, "pyodide.ffi", types.SimpleNamespace(create_proxy=lambda function: function))


@pytest.mark.parametrize("create", [lambda: Dashboard(Cluster(3)), Stepper])
def test_widget_in_jupyterlite_sends_none_as_null(jupyterlite, create):
    async def cell():
        widget, sent = create(), []
        widget.comm.send = lambda data, buffers: sent.append(data["content"])
        widget.send({"view": {"time": None}})
        assert [content.text for content in sent] == ['{"view": {"time": null}}']

    run(cell)


def test_dashboard_in_jupyterlite_receives_clicks_through_a_broadcast_channel(jupyterlite):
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
