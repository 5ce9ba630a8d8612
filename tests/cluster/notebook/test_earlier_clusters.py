"""Tests, in a real kernel, the note that a group belongs to an earlier cluster.

The note does not appear if the user has deliberately kept both clusters.
"""

import pytest

from tests.front_end import front_end

NEW = "cluster = Cluster(3, machine=Counter, pace=float('inf'))"
WRITE = "await group.execute(Counter.Increment());"
STALE = "belongs to an earlier cluster, not to the present `cluster`: use cluster['b'].group"


@pytest.mark.slow
def test_notebook_notes_once_and_in_a_wait_hint_that_a_group_belongs_to_a_replaced_cluster(tmp_path):
    with front_end(tmp_path) as front:
        front.run("from groupkit import Cluster, Counter, fork")
        for between, stale in [
            (["old = cluster", NEW], False),
            (["del old; kept = {1: cluster}", NEW], False),
            (["del kept", "other = Cluster(3)"], False),
            ([NEW, "second = cluster['a'].group"], False),
            (["del second", "cluster = fork(cluster.timeline)"], True),
            (["cluster", NEW], True),
        ]:
            for cell in [NEW, "group = cluster['b'].group", *between]:
                front.run(cell)
            assert (STALE in front.run(WRITE)) == stale, between
            assert not front.run(WRITE)
        front.run("from groupkit.runtime.diagnostics import stuck_waits; stuck_waits.CHECKS_BEFORE_HINT = 2")
        front.wait_text(front.start("await group.when().leader_changed()"), STALE)
