"""Tests the defaults of clients: which keys they read, when a cell replaces them, and how they are displayed."""

from contextvars import copy_context
from random import Random

from groupkit import Cluster, Counter, KeyValue
from groupkit.runtime.notebook.cells import Cell
from tests.helpers import virtual


@virtual
async def test_without_a_command_a_client_reads_each_key_that_it_writes():
    cluster = Cluster(1, machine=KeyValue)
    cluster.client(every=0.05, reads=0.5)
    await cluster.clock.sleep(6)
    put, got = ({one.input[1] for one in cluster.history() if one.input[0] == name} for name in ("put", "get"))
    assert put == got and len(put) > 1


@virtual
async def test_client_runs_until_a_later_execution_of_its_cell_starts_another_client(monkeypatch):
    random, cluster, started = Random(0), Cluster(1, machine=Counter), {}
    for execution in range(30):
        name, by_cell = random.choice("xyz"), random.random() < 0.7  # otherwise started by a button or an app
        cell = Cell(name, "cluster.client()", str(execution), copy_context())
        monkeypatch.setattr("groupkit.cluster.notebook.client_replacement.current_cell", lambda cell=cell: cell)
        monkeypatch.setattr(
            "groupkit.cluster.notebook.client_replacement.calling_cell", lambda by_cell=by_cell: by_cell or None
        )
        started[name if by_cell else execution] = [cluster.client().name for _ in range(random.randint(1, 2))]
        assert {client.name for client in cluster.clients} == {name for names in started.values() for name in names}


@virtual
async def test_client_repr_describes_its_reads_writes_and_rate():
    cluster = Cluster(1, machine=Counter)
    for reads, verb in ((0, "writes to"), (0.5, "writes to and reads from"), (1, "reads from")):
        assert f": {verb} a every 0.5 s," in repr(cluster.client(every=0.5, reads=reads))
        assert f": {verb} a at a rate of 20 per second," in repr(cluster.client(rate=20, reads=reads))
