"""Errors and sentences name the real cause, and their advice is safe."""

from __future__ import annotations

import pytest

from groupkit import CommandError, Counter, Offline, OutcomeUnknown, QueryError
from groupkit.timeline.sentences import sentence
from tests.helpers import INC, led, others, virtual


@virtual
async def test_a_lost_majority_is_named() -> None:
    cluster, leader = await led()
    down, removed = others(cluster, leader)
    cluster.kill(down)
    group = cluster[leader].group
    text = f"; 1 of 2 voters is down: the majority of the voters {' '.join(sorted([leader, down]))} is lost until"
    with pytest.raises(CommandError, match=text):
        await group.remove_voter(removed)
    with pytest.raises(Offline, match=text):
        await group.execute(INC(1))
    with pytest.raises(QueryError, match=text):
        await group.query(Counter.Value())


@virtual
async def test_a_command_that_times_out_in_a_queue_does_not_call_its_peer_offline() -> None:
    cluster, leader = await led()
    follower = others(cluster, leader)[0]
    cluster[follower].group.execute(INC(1))
    with pytest.raises(Offline):
        await cluster[follower].group.execute(INC(2), timeout=0.001)
    assert sentence(cluster.recorder.rows[-1]).startswith(f"{follower}'s commands have reached no leader: nothing")


@virtual
async def test_an_unknown_outcome_advises_an_id() -> None:
    cluster, leader = await led()
    cluster.isolate(leader)
    with pytest.raises(OutcomeUnknown, match=r"even after a query has not seen it.*put an id into the command"):
        await cluster[leader].group.execute(INC(1), timeout=0.1)
