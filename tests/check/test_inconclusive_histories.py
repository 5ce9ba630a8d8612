"""Tests ``result.doubt`` for histories that a broken store would also pass, and hints for wrong history arguments.

The histories are recorded from a dict, so they are all linearizable.
"""

from itertools import product

import pytest

from groupkit import Cluster, Register, check
from tests.helpers import virtual


def doubt_about(calls):
    """Executes the calls on a correct store, and returns the ``doubt`` of the result for that history."""
    store, history = {}, []
    for time, call in enumerate(calls):
        if call[0] == "put":
            store[call[1]] = call[2]
        history.append(check.Operation("ann", time, time + 0.5, call, store.get(call[1])))
    result = check.linearizable(history, check.KeyValueModel)
    assert result.linearizable
    return result.doubt


def test_linearizability_result_has_a_caveat_if_a_long_history_has_no_writes_or_repeats_one_write():
    same = [("put", "x", 1), ("get", "x")] * 6
    assert "All writes are the same" in doubt_about(same)
    assert "No call writes" in doubt_about([("get", "x")] * 12)
    assert not doubt_about([*same, ("put", "x", 2), ("get", "x")])
    assert not doubt_about([("put", "x", 1), *[("get", "x")] * 12])
    assert not doubt_about(same[:4])


@virtual
async def test_passing_a_cluster_or_a_timeline_to_linearizable_suggests_calling_history():
    cluster = Cluster(3, machine=Register)
    with pytest.raises(TypeError, match=r"pass cluster\.history\(\)"):
        check.linearizable(cluster, check.RegisterModel)
    with pytest.raises(TypeError, match=r"pass replay\(timeline\)\.history\(\)"):
        check.linearizable(cluster.timeline, check.RegisterModel)


def test_linearizability_caveat_about_identical_writes_appears_only_if_all_written_values_are_equal():
    for values in product((1, 2), repeat=5):
        calls = [call for value in values for call in (("put", "x", value), ("get", "x"))]
        assert bool(doubt_about(calls)) == (len(set(values)) == 1), values
