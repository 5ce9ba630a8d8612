"""Stops old clients when the notebook code that started them runs again, so that they do not accumulate.

A *client* sends requests in the background until it is stopped. ``cluster.client()`` passes each new client to
``replace_earlier``. Code can run again either as a cell, or as the function of an ``ipywidgets.interact``:

- The first client that a cell starts stops the clients from earlier executions of that cell.
- When an ``interact`` runs again, it stops those of its clients that the program has not *kept*. A client is kept if
  the program still refers to it, for example in a variable, a list or a dict. The program is then responsible for
  stopping it. So a bare ``cluster.client(rate=rate)`` replaces the previous load, and if the function starts no client
  when the slider is at 0, the load ends.

An ``interact`` looks for clients to stop twice. It looks before its function runs, so that ``cluster.clients`` is up to
date inside the function. It looks again afterwards, because ``client = cluster.client(rate=rate)`` releases the old
client only while the function runs.
"""

from __future__ import annotations

import gc
import weakref
from typing import Any, NamedTuple

from groupkit.cluster.client import SimulatedClient
from groupkit.cluster.notebook import cleared_outputs
from groupkit.runtime.apps.context import current_app
from groupkit.runtime.notebook.cells import Cell, calling_cell, cell_of, current_cell


class _Origin(NamedTuple):
    """The cell that started a client, and the ``Output`` widgets that were capturing at the time."""

    cell: Cell
    outputs: list[Any]


_origins: weakref.WeakKeyDictionary[SimulatedClient, _Origin] = weakref.WeakKeyDictionary()


def replace_earlier(client: SimulatedClient) -> None:
    """Stop the clients that the new ``client`` replaces, and print their names."""
    # ``outputs`` holds the Output widgets whose ``with`` block is running, as in an ``interact``. ``by_cell`` is true
    # if the caller is the running cell or one of its tasks. When a slider is moved, only ``outputs`` is set, and the
    # client is attributed to the cell that created the Output.
    outputs = cleared_outputs.capturing() if current_app.get() is None else []
    by_cell = calling_cell() is not None
    if not (by_cell or outputs):  # the caller is a script, an app on a peer, a button, or a task of an earlier cell
        return
    cell = current_cell() if by_cell else cell_of(outputs[0].comm)
    if outputs:
        cleared_outputs.listen(_interact_runs_again)
    _origins[client] = _Origin(cell, outputs)

    replaced = []
    for other in list(client._run.clients.values()):
        from_earlier_execution = other in _origins and cell.repeats(_origins[other].cell)
        # A cell stops even the clients that the program has kept, whereas a widget's callback leaves them running.
        if from_earlier_execution and (by_cell or not _is_kept(other)):
            other.stop()
            replaced.append(other)
    if replaced:
        print(_replacement_text(client, replaced))


def keep_origin(earlier: SimulatedClient, repeated: SimulatedClient) -> None:
    """Attributes ``repeated``, which a reload has started in place of ``earlier``, to the same cell."""
    if earlier in _origins:
        _origins[repeated] = _origins.pop(earlier)


def _is_kept(client: SimulatedClient) -> bool:
    """Whether the program refers to the client. This is always true for a client started outside an ``Output``."""
    return client.has_handle or not _origins[client].outputs


def _interact_runs_again(cleared: cleared_outputs.Cleared) -> None:
    """Stops the clients of an ``interact`` that the program has not kept, both now and after its function returns."""
    if not cleared.by_interact:
        return
    known = list(_origins)
    earlier = [client for client in known if cleared.replaces(client, _origins[client].outputs)]
    stopped = _stop_unless_kept(earlier)

    def function_has_ended(change: Any) -> None:
        for output in cleared.outputs:
            output.unobserve(function_has_ended, "msg_id")
        started = [client for client in _origins if client not in known]
        if started and any(client.running and _is_kept(client) for client in earlier):
            gc.collect()  # otherwise a reference cycle could keep a client alive until a later collection
        stopped.extend(_stop_unless_kept(earlier))
        # Print at most one message, for the first new client that shares its simulation (``_run``) with a stopped one.
        for new in started:
            if replaced := [client for client in stopped if client._run is new._run]:
                with change.owner:  # print into the Output, whose own ``with`` block has ended
                    print(_replacement_text(new, replaced))
                return

    for output in cleared.outputs:
        output.observe(function_has_ended, "msg_id")  # it changes at the end of the Output's ``with`` block


def _stop_unless_kept(clients: list[SimulatedClient]) -> list[SimulatedClient]:
    """Stops the running ``clients`` that the program has not kept, and returns them."""
    dropped = [client for client in clients if client.running and not _is_kept(client)]
    for client in dropped:
        client.stop()
    return dropped


def _replacement_text(new: SimulatedClient, replaced: list[SimulatedClient]) -> str:
    names = ", ".join(client.name for client in replaced)
    return f"{new.name} replaces {names}, which this code started when it last ran."
