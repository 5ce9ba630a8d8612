"""Tests membership changes in short random runs with reordered messages, crashes and partitions.

The runs have no clock. They check two safety properties of Raft after every event: no committed entry is replaced, and
no term has two leaders.
"""

from __future__ import annotations

from random import Random

import pytest

from groupkit.raft.config import ConsensusConfig, Rules
from groupkit.raft.messages import ChangeVoters, Forward, Transfer
from groupkit.raft.protocol import LEADER, Raft
from tests.raft.nodes import Sent


class Broken(AssertionError):
    """A safety property does not hold."""


class Walk:
    """Random events in a group of 2 to 6 voters and up to 2 other peers."""

    def __init__(self, seed: int, rules: Rules) -> None:
        self.random = random = Random(seed)
        voters = random.choice((2, 3, 4, 4, 5, 6))
        self.names = "abcdefgh"[: voters + random.choice((0, 0, 1, 2))]
        self.rules = rules.without("pre_vote", "check_quorum") if random.random() < 0.6 else rules
        self.config = ConsensusConfig(voters=tuple(self.names[:voters]))
        self.peers = {name: self.start(name) for name in self.names}
        self.wire: list[Sent] = []
        self.side: set[str] = set()  # peers that are cut off from the others
        self.committed: list[object] = []
        self.leaders: dict[int, str] = {}
        self.serial = 0

    def start(self, name: str) -> Raft:
        peer = Raft(name, self.config, self.rules)
        for other in self.names:
            if other != name:
                peer.on_connected(other)
        return peer

    def run(self, steps: int) -> None:
        elections, crashes, cuts = (self.random.choice(rates) for rates in ((0.02, 0.1), (0.0, 0.01), (0.0, 0.02)))
        for _ in range(steps):
            name, kind = self.random.choice(self.names), self.random.random()
            if kind < elections:
                self.time_out(self.peers[name])
            elif (kind := kind - elections) < crashes:
                self.crash(name)
            elif (kind := kind - crashes) < cuts:
                self.side = set(self.random.sample(self.names, self.random.randrange(len(self.names))))
            elif kind - cuts < 0.05:
                name = self.ask()
            elif self.wire:
                name = self.deliver()
            self.check(name)

    def time_out(self, peer: Raft) -> None:
        if peer.role == LEADER:
            peer.send_heartbeats()
        else:
            peer.on_lease_timeout()
            peer.on_election_timeout()

    def crash(self, name: str) -> None:
        """Restarts a peer with only its persistent state."""
        old, peer = self.peers[name], self.start(name)
        peer.term, peer.vote = old.term, old.vote
        peer.log.extend(old.log.entries)
        peer.update_voters()
        self.peers[name] = peer

    def ask(self) -> str:
        """Sends a leader a command, a membership change or a leadership transfer. Returns the peer to check."""
        random, client = self.random, self.random.choice(self.names)
        leader = next((peer for peer in self.peers.values() if peer.role == LEADER), None)
        if leader is None:
            return client
        self.serial += 1
        ident, kind = (client, self.serial), random.random()
        if kind < 0.4:
            leader.receive(client, Forward(leader.term, [(0, self.serial, ident)]))
        elif kind < 0.9:
            some = random.sample(self.names, min(random.choice((1, 1, 2, 3)), len(self.names)))
            voters = leader.voters or ()
            add, remove = [[n for n in some if (n in voters) is votes] for votes in (False, True)]
            leader.receive(client, ChangeVoters(leader.term, ident, tuple(add), tuple(remove)))
        else:
            leader.receive(client, Transfer(leader.term, ident, random.choice(self.names)))
            if random.random() < 0.5:
                leader.on_transfer_timeout(ident)
        return leader.id

    def deliver(self) -> str:
        """Delivers a message, usually the oldest one. It is occasionally kept on the wire as a duplicate."""
        place = 0 if self.random.random() < 0.7 else self.random.randrange(len(self.wire))
        src, dst, message = self.wire[place]
        if self.random.random() > 0.03:
            del self.wire[place]
        if (src in self.side) == (dst in self.side):
            self.peers[dst].receive(src, message)
        return dst

    def check(self, name: str) -> None:
        peer = self.peers[name]
        if self.random.random() < 0.8:  # Otherwise, the peer batches this event with later ones.
            peer.flush()
        self.wire = [*self.wire, *[(name, dst, message) for dst, message in peer.outbox]][-300:]
        peer.outbox.clear()
        if peer.role == LEADER and self.leaders.setdefault(peer.term, name) != name:
            raise Broken(f"{self.leaders[peer.term]} and {name} lead in term {peer.term}")
        mine = [(term, command) for term, command, _ in peer.log.entries[: peer.commit]]
        both = min(len(mine), len(self.committed))
        if mine[:both] != self.committed[:both]:
            raise Broken(f"{name} has committed other entries")
        self.committed += mine[both:]


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("first", range(0, 400, 100))
def test_random_membership_changes_never_replace_a_committed_entry_or_elect_two_leaders(first: int) -> None:
    for seed in range(first, first + 100):
        Walk(seed, Rules()).run(400)


@pytest.mark.parametrize(("rule", "first"), [("one_change_at_a_time", 358), ("joint_consensus", 87)])
def test_disabling_a_membership_rule_breaks_safety(rule: str, first: int) -> None:
    """Few walks reach the violation, so the search begins at a seed that is known to reach it."""
    rules = Rules().without(rule)
    with pytest.raises(Broken):
        for seed in range(first, first + 3000):
            Walk(seed, rules).run(400)
