"""A stored search of Raft goes on, although its peers lack the attributes of later versions."""

from __future__ import annotations

from copy import copy

from groupkit import Rules
from groupkit.experiments.explore.models.raft import RaftModel
from groupkit.raft.messages import Append


def test_a_peer_in_a_search_of_0_10_0_takes_an_append() -> None:
    model = RaftModel("ab", Rules())
    for state in model.states.values:
        del state.peer.awaited, state.peer.refused_forward, state.peer.corrected
    peer = copy(model).states.values[0].peer  # a copy is built as a pickle is loaded
    peer.receive("b", Append(1, 0, 0, (), 0, 1))
    [(receiver, reply)] = peer.out
    assert receiver == "b" and reply.ok and not peer.corrected
