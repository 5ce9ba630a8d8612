"""Whether a peer of a recorded run has a majority, and when its group lost the majority and regained it.

A peer has a majority while it can exchange messages with more than half of the voters that it believes in. Under
bonded quorum these are the peers to which it has a bond. This follows from the rows about peers, links and voters, so
nothing more is recorded, and old files have it too.

``quorum`` is the only rule for recordings. ``cluster/waits/obstacles.py`` has it for a running cluster, and a test
compares them.

A *row* is a recorded event, ``RunState`` has the peers and links after some rows, and ``meta`` has the run's settings.
A *bond* is a connection between two peers. A peer's role is "" while it is not in the group. In a user's own protocol,
a node without a role has the role "peer", and its term may be None.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.past import Past
from groupkit.timeline.analysis.state import PeerState, RunState, shown_role
from groupkit.timeline.recording import restated_rows
from groupkit.timeline.schema import KIND
from groupkit.timeline.sentences import sentence, with_majority

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row
    from groupkit.timeline.recording import Recording

CAUSES: Final = frozenset({"fault", "join", "leave", "voters"})  # the kinds of rows whose sentence can name a change


class Quorum(NamedTuple):
    """Of ``voters`` peers with a vote, ``connected`` run and can exchange messages with one peer."""

    connected: int
    voters: int

    @property
    def share(self) -> float:
        """The part of the voters that is connected."""
        return self.connected / max(1, self.voters)

    @property
    def is_majority(self) -> bool:
        """Whether more than half of the voters are connected."""
        return 2 * self.connected > self.voters


def quorum(state: RunState, name: str, meta: Mapping[str, Any], *, as_leader: bool) -> Quorum:
    """Returns how many of its voters the peer ``name`` reaches; during a joint change, of the set that lacks more.

    ``as_leader``: peers that have given up on it do not count. Under bonded quorum a leader needs no peer that has not
    reached its term, such as one that was down at its election.
    """
    peers, links, own = state.peers, state.links, state.peers[name]
    reached = {
        other
        for other, peer in peers.items()
        if peer.role not in ("", "down")
        and "freeze" not in peer.faults
        and not (as_leader and _has_given_up(peer, own))
        and links.carries((name, other))
        and links.carries((other, name))
    }
    if name not in reached:  # a peer that is itself down or frozen, for example, reaches no other
        reached.clear()
    sets = voter_sets(state, name, meta)
    if as_leader and meta.get("quorum") == "bonded":
        behind = {other for other, peer in peers.items() if (peer.term or 0) < (own.term or 0)}
        sets = [[other for other in voters if other not in behind] for voters in sets]
    quorums = [Quorum(len(reached.intersection(voters)), len(voters)) for voters in sets]
    return min(quorums, key=lambda one: one.share)


def _has_given_up(voter: PeerState, leader: PeerState) -> bool:
    """Whether a voter is in a later term than a leader, or has stood for election. A pre-vote keeps its term."""
    if (voter.term or 0) > (leader.term or 0):
        return True
    # ``has_stood`` lasts until the voter has a leader or another term. If a user's protocol lacks one of these two
    # attributes, the loser of an election could seem to reject the winner for ever. So it is ignored there.
    protocol_has_term_and_leader = bool(leader.term) and leader.leader is not None
    return voter.has_stood and protocol_has_term_and_leader


def serves(state: RunState, name: str, meta: Mapping[str, Any]) -> bool:
    """Whether the peer ``name`` leads and has a majority. While no peer does, the group has an outage."""
    peer = state.peers[name]
    if shown_role(name, peer.role, peer.leader) != "leader":
        return False
    if peer.role not in ("leader", "peer"):  # a protocol with other roles, such as "primary", may need no majority
        return "freeze" not in peer.faults
    return quorum(state, name, meta, as_leader=True).is_majority


def voter_sets(state: RunState, name: str, meta: Mapping[str, Any]) -> list[Sequence[str]]:
    """Returns the sets of which a peer needs a majority. Without named voters or bonds, all peers have a vote."""
    own = state.peers[name]
    # ``own.voters`` is (voters, old voters of a joint change or ()); None while those of the configuration count.
    sets = own.voters or [meta.get("voters")]
    if named := [voters for voters in sets if voters]:
        return list(named)
    counted = {name, *own.bonds} if meta.get("quorum") == "bonded" else state.peers
    return [[other for other, peer in state.peers.items() if other in counted and peer.role not in ("", "observer")]]


class MajorityChange(NamedTuple):
    """The row at ``position`` ended the majority (``lost``), or brought it back.

    Of ``voters`` peers with a vote, at most ``connected`` run and reach one peer.
    """

    position: int
    lost: bool
    connected: int
    voters: int


def event_texts(run: Recording) -> list[str]:
    """Returns the sentence of each row. If a row ends the majority or brings it back, its sentence says so."""
    texts = [sentence(row) for row in run.recorder.rows]
    for position, lost, connected, voters in majority_changes(run):
        texts[position] = with_majority(texts[position], lost, connected, voters)
    return texts


def majority_changes(run: Recording) -> Iterator[MajorityChange]:
    """Yields each loss and each return of the majority, from the first majority on. It needs named voters."""
    if not run.meta.get("voters"):
        return
    had_majority: bool | None = None  # None until the first majority, which is not reported as a return
    if restated_rows(run) and Past.at_start(run.recorder).had_leader:
        had_majority = False  # The first majority lies before this excerpt.
    for position, state in _after_each_cause(run.recorder.rows, RunState(run.peers, Latencies.of_run(run.meta))):
        best = best_quorum(state, run.meta)
        if had_majority is not None and best.is_majority != had_majority:
            yield MajorityChange(position, not best.is_majority, *best)
        if best.is_majority or had_majority is not None:
            had_majority = best.is_majority


def _after_each_cause(rows: Sequence[Row], state: RunState) -> Iterator[tuple[int, RunState]]:
    """Yields position 0 and that of each row of the ``CAUSES``, with ``state`` as it is just before the next such row.

    The state right after a cause would lack its effect: a killed peer gets the role "down" only in a later row."""
    cause = 0
    for position, row in enumerate(rows):
        if row[KIND] in CAUSES:
            yield cause, state
            cause = position
        if row[KIND] in CAUSES or row[KIND] == "state":
            state.take(row)
    yield cause, state


def best_quorum(state: RunState, meta: Mapping[str, Any]) -> Quorum:
    """Returns the quorum of the peer that is best connected."""
    best = Quorum(0, len(meta.get("voters") or state.peers))
    for name in state.peers:
        best = max(best, quorum(state, name, meta, as_leader=False), key=lambda one: one.share)
        if best.share == 1:
            break
    return best
