"""Tests that errors and event descriptions state the real cause of a failed request, and give safe advice."""

from __future__ import annotations

import pytest

from groupkit import CommandError, Counter, Offline, OutcomeUnknown, QueryError
from groupkit.timeline.sentences import sentence
from tests.helpers import INC, led, others, virtual


@virtual
async def test_request_errors_say_that_the_majority_of_voters_is_lost() -> None:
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
async def test_event_for_a_queued_command_that_times_out_says_it_reached_no_leader() -> None:
    cluster, leader = await led()
    follower = others(cluster, leader)[0]
    cluster[follower].group.execute(INC(1))
    with pytest.raises(Offline):
        await cluster[follower].group.execute(INC(2), timeout=0.001)
    assert sentence(cluster.recorder.rows[-1]).startswith(f"a write at {follower} has reached no leader: nothing")


@virtual
async def test_outcome_unknown_error_advises_putting_an_id_into_the_command() -> None:
    cluster, leader = await led()
    cluster.isolate(leader)
    with pytest.raises(OutcomeUnknown, match=r"even after a query has not seen it.*put an id into the command"):
        await cluster[leader].group.execute(INC(1), timeout=0.1)
