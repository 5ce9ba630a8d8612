"""Tests that public calls notify ``Pump.on_call``, even if their arguments are invalid.

A notebook relies on this hook to report a failed background task.
"""

import inspect
from contextlib import suppress

import pytest

from groupkit import Cluster, Counter, run
from groupkit.cluster.network import run_of

WRONG = object()
HANDLES = {
    "cluster": lambda cluster: cluster,
    "clock": lambda cluster: cluster.clock,
    "peer": lambda cluster: cluster["a"],
    "group": lambda cluster: cluster["a"].group,
}
# These attributes return a setting or another handle, or are meant for other threads.
NOT_NOTED = {
    "cluster": {"seed", "quorum", "machine", "clients", "apps", "post"},
    "clock": {"autopause", "pace", "paused"},
    "peer": {"id", "group", "groups"},
    "group": {"id", "peer_id", "config", "network"},
}


def use(handle, name):
    """Reads an attribute. If it is a method, calls it with an invalid value for each required argument."""
    method = getattr(handle, name)
    if inspect.ismethod(method):
        parameters = inspect.signature(method).parameters.values()
        method(*[WRONG for one in parameters if one.default is one.empty and one.kind is one.POSITIONAL_OR_KEYWORD])


async def is_noted(kind, action):
    async with Cluster(1, machine=Counter) as cluster:
        handle, calls = HANDLES[kind](cluster), []
        run_of(cluster).pump.on_call = lambda: calls.append(None)
        with suppress(Exception):
            action(handle)
        return bool(calls)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("kind", HANDLES)
def test_public_calls_and_misspelt_attributes_trigger_the_hook_that_reports_failed_background_tasks(kind):
    async def main():
        async with Cluster(1, machine=Counter) as cluster:
            names = ["tpyo", *[name for name in dir(HANDLES[kind](cluster)) if not name.startswith("_")]]
        return {name for name in names if not await is_noted(kind, lambda handle, name=name: use(handle, name))}

    assert run(main) == NOT_NOTED[kind]


def test_unknown_peer_lookup_and_waiting_for_a_new_value_trigger_the_hook_that_reports_failed_tasks():
    async def main():
        assert await is_noted("cluster", lambda cluster: cluster["z"])

        async with Cluster(1) as cluster:
            latest, calls = cluster.when().latest(), []
            run_of(cluster).pump.on_call = lambda: calls.append(None)
            latest.changed()
            assert calls

    run(main)
