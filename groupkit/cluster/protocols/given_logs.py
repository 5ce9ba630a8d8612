"""``GivenLogs``: lets the peers of ``textbook.Raft`` begin with given logs, as in figure 7 of the Raft paper.

Users make its subclass ``Situation``, and pass that to ``Cluster``, ``storm`` or ``explore`` in place of a node class.
These call ``_classes`` for the class of each peer, and ``_start`` to fill each new node. The underscores only hide the
methods from users. Votes are not given, so ``_winner`` and ``_refusals`` derive them from the logs.

The given state holds only at a peer's first start. After a restart, a peer has what its disk holds, and does not lead.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from copy import copy
from typing import Any, NamedTuple

from groupkit.plain import short_repr
from groupkit.textbook import Raft


class GivenPeer(NamedTuple):
    """The state with which one peer begins."""

    log: tuple[int, ...] | None  # the term of each entry; None if the log is not given
    term: int
    committed: int
    role: str  # "leader", "follower" or "down"


class GivenLogs:
    """Peers of the class ``node``, each with its first state. The command of a given entry is its term."""

    first = 1  # the index of the first entry that was given; all logs are equal before it
    gone: tuple[str, ...] = ()  # those of ``down`` that never come back
    _recorded_refusals: Sequence[str] | None = None  # in a replay: the result of ``_refusals`` in the recorded run

    def __init__(self, peers: Mapping[str, GivenPeer], node: type[Raft]) -> None:
        self._peers = dict(peers)
        self.node = node
        self.down = tuple(name for name, peer in peers.items() if peer.role == "down")
        self.leader = next((name for name, peer in peers.items() if peer.role == "leader"), None)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, GivenLogs) and all(
            getattr(self, name) == getattr(other, name) for name in ("_peers", "node", "first", "gone")
        )

    def __hash__(self) -> int:
        return hash(frozenset(self._peers.items()))

    def _known_logs(self) -> dict[str, tuple[int, ...]]:
        """Returns the log of each peer. Raises ``ValueError`` if one of them is not given."""
        logs = {}
        for name, peer in self._peers.items():
            if peer.log is None:
                raise ValueError(f'the log of {name} is "?", which only past() can use: give its entries')
            logs[name] = peer.log
        return logs

    def _shown_logs(self) -> dict[str, tuple[int, ...]]:
        """Returns the log of each peer from the index ``first``."""
        return {name: log[self.first - 1 :] for name, log in self._known_logs().items()}

    def _classes(self, peers: Any) -> dict[str, type[Raft]]:
        """Returns the class of each peer. ``peers`` is the argument of ``Cluster``, which must fit."""
        names = sorted(self._known_logs())
        if not isinstance(peers, list | tuple) or sorted(peers) != names:
            raise ValueError(f"the situation has the peers {', '.join(names)}, not peers={short_repr(peers)}")
        return dict.fromkeys(names, self.node)

    def _start(self, node: Raft) -> None:
        """Gives a new node its state. This runs as its first handler, in place of ``on_start``."""
        log, term, committed, role = self._peers[node.id]
        node.term, node.log = term, [(entry, entry) for entry in log or ()]
        # Every peer that can have voted in its term has done so. Then the term cannot get a second leader. The vote
        # went to the winner of the term, or to the peer itself if no winner is known. Term 0 has no election.
        refusals = self._refusals()
        node.vote = (self._winner(term) or node.id) if term and node.id not in refusals else None
        if role != "down":
            node.on_start()
        if committed:
            node.commit(committed)
        if role == "leader":
            # Let the node win with all votes, since it must lead even if no real election could give these logs.
            # Then remove the votes that it cannot have received.
            node.role, node.votes = "candidate", set(node.peers)
            node.count_votes()
            node.votes -= {name for name, peer in self._peers.items() if name in refusals or peer.term < term}
        elif self.leader is not None and self._peers[self.leader].term == term:
            node.leader = self.leader

    def _winner(self, term: int) -> str | None:
        """Returns the leader of a term, or else a peer that can have been it: one with the most entries of the term."""
        if self.leader is not None and self._peers[self.leader].term == term:
            return self.leader
        counts = {name: log.count(term) for name, log in self._known_logs().items() if term in log}
        return max(counts, key=counts.__getitem__, default=None)

    def _refusals(self) -> Sequence[str]:
        """Returns the peers that cannot have voted for the winner of their term: their log was more up to date.

        That is the rule of section 5.4.1 of the paper. Only a peer without an entry of that term can be judged, since
        its log is still as it was during the election. For example, a leads term 3 with the log (1, 3), so it was
        elected with (1,). If b is in term 3 with the log (1, 2), then b has refused."""
        if self._recorded_refusals is not None:
            return self._recorded_refusals
        logs, refusals = self._known_logs(), []
        winners = {term: self._winner(term) for term in {peer.term for peer in self._peers.values()}}
        for name, log in logs.items():
            term = self._peers[name].term
            if (winner := winners[term]) is not None and term not in log:
                log_at_election = tuple(entry for entry in logs[winner] if entry < term)
                if (log[-1:], len(log)) > (log_at_election[-1:], len(log_at_election)):  # last term, then length
                    refusals.append(name)
        return refusals

    def _as_meta(self) -> dict[str, Any]:
        """Returns the first states as JSON data, for the ``meta`` of a recording."""
        given = [[name, list(log or ()), *rest] for name, (log, *rest) in self._peers.items()]
        return {"given": given, "textbook": self.node is Raft, "refusals": list(self._refusals())}


def recorded_logs(meta: Mapping[str, Any], node: Any) -> Any:
    """Returns the argument ``node`` for a replay. If the run began with given logs, ``node`` begins with them, too."""
    if "given" not in meta:
        return node
    peers = {name: GivenPeer(tuple(log), *rest) for name, log, *rest in meta["given"]}
    if node is None and meta.get("textbook"):
        node = Raft
    if isinstance(node, GivenLogs):
        if node._peers != peers:  # a fork with other logs
            return node
        given = copy(node)
    elif isinstance(node, type) and issubclass(node, Raft):
        given = GivenLogs(peers, node)
    else:
        raise ValueError(
            f"the recording began with given logs: give its subclass of textbook.Raft, node={meta['protocol']}"
        )
    given._recorded_refusals = meta.get("refusals", ())  # up to version 0.6, every peer had voted
    return given


def peers_and_node(peers: Any, node: Any, default: Any = None) -> tuple[Any, Any]:
    """Returns the arguments ``peers`` and ``node``, so that ``Cluster(given)`` means ``Cluster(names, node=given)``.

    ``default`` is the value that ``peers`` has in the calling function if the user leaves it out.
    """
    if isinstance(peers, GivenLogs):
        if node is not None:
            raise TypeError("a situation has the class of its peers: write Situation(logs, node=...)")
        peers, node = default, peers
    # ``peers`` is left out or is the right number, as in ``Cluster(3, node=given)``. ``_classes`` checks other values.
    if isinstance(node, GivenLogs) and peers in (default, len(node._peers)):
        return sorted(node._peers), node
    return peers, node
