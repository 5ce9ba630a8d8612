"""Tests the safety check for a peer that wins the same term twice, after all disks have been wiped."""

from pathlib import Path

import pytest

from groupkit import Cluster, Counter, SafetyViolated, Timeline, replay
from tests.data.write_old_rules import term_won_twice
from tests.helpers import virtual
from tests.seeds import seeds


@pytest.mark.parametrize("seed", seeds(8))
@virtual
async def test_wiping_all_committed_entries_is_a_violation_whichever_peer_wins_next(seed):
    cluster = Cluster(3, machine=Counter, seed=seed, strict=True)
    await cluster["a"].group.execute(Counter.Increment(1))
    for peer in "abc":
        cluster.kill(peer)
        cluster.restart(peer, wipe=True)
    with pytest.raises(SafetyViolated):
        await cluster.clock.advance(15)


@virtual
async def test_term_won_twice_violates_leader_completeness_except_in_a_recording_of_0_18():
    cluster = await term_won_twice()
    assert [(one.property, one.index) for one in cluster.violations] == [("Leader Completeness", 1)]
    old = Timeline.load(Path(__file__).parents[1] / "data" / "old-rules-0.18.0" / "term_won_twice.jsonl.gz")
    assert not replay(old).violations
