"""``GivenLogs``: starts the peers of a ``textbook.Raft`` cluster with given logs, as in Figure 7 of the Raft paper.

Users create its subclass ``Situation``, and pass that to ``Cluster``, ``storm`` or ``explore`` instead of a node class.
Those call ``_classes`` to get the class of each peer, and ``_start`` to initialise each new node. The leading
underscores only hide these methods from users; other modules do call them. Users do not specify votes, so ``_winner``
and ``_refusals`` infer them from the logs.

The given state applies only when a peer first starts. After a restart, the peer has whatever is on its disk, and is not
the leader.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from copy import copy
from typing import Any, NamedTuple

from groupkit.internal.annotations import without_type_arguments
from groupkit.plain import short_repr
from groupkit.textbook import Raft


class GivenPeer(NamedTuple):
    """The initial state of one peer."""

    log: tuple[int, ...] | None  # the term of each entry, or None if the log is unknown
    term: int
    committed: int
    role: str  # "leader", "follower" or "down"


class GivenLogs:
    """A set of peers of the class ``node``, each with an initial state.

    A log is given as a sequence of terms, and each entry uses its term as its command.
    """

    first = 1  # the index of the first entry that was given; all logs are identical before it
    gone: tuple[str, ...] = ()  # the peers in ``down`` that never come back
    _recorded_refusals: Sequence[str] | None = None  # in a replay, what ``_refusals`` returned in the recorded run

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
        """Returns the log of each peer. Raises ``ValueError`` if any log is unknown."""
        logs = {}
        for name, peer in self._peers.items():
            if peer.log is None:
                raise ValueError(f'the log of {name} is "?", which only past() accepts: specify its entries')
            logs[name] = peer.log
        return logs

    def _shown_logs(self) -> dict[str, tuple[int, ...]]:
        """Returns the log of each peer from the index ``first`` onwards."""
        return {name: log[self.first - 1 :] for name, log in self._known_logs().items()}

    def _classes(self, peers: Any) -> dict[str, type[Raft]]:
        """Returns the class of each peer. ``peers`` is the argument of ``Cluster``, and must name the same peers."""
        names = sorted(self._known_logs())
        if not isinstance(peers, list | tuple) or sorted(peers) != names:
            raise ValueError(
                f"peers must match the situation's peers ({', '.join(names)}), but got peers={short_repr(peers)}"
            )
        return dict.fromkeys(names, self.node)

    def _start(self, node: Raft) -> None:
        """Set the initial state of a new node. This runs as the node's first handler, instead of ``on_start``."""
        log, term, committed, role = self._peers[node.id]
        node.term, node.log = term, [(entry, entry) for entry in log or ()]
        # Assume that every peer that could have voted in its term has done so, which prevents a second leader in that
        # term. A peer has voted for the term's winner, or for itself if no winner is known. Term 0 has no election.
        refusals = self._refusals()
        node.vote = (self._winner(term) or node.id) if term and node.id not in refusals else None
        if role != "down":
            node.on_start()
        if committed:
            node.commit(committed)
        if role == "leader":
            # Give the node every vote, because it must become the leader even if no real election could have produced
            # these logs. Then remove the votes that it cannot have received.
            node.role, node.votes = "candidate", set(node.peers)
            node.count_votes()
            node.votes -= {name for name, peer in self._peers.items() if name in refusals or peer.term < term}
        elif self.leader is not None and self._peers[self.leader].term == term:
            node.leader = self.leader

    def _winner(self, term: int) -> str | None:
        """Returns the peer that is assumed to have won the election for ``term``, or None.

        This is the given leader if it is in that term, and otherwise the peer with the most entries from the term.
        """
        if self.leader is not None and self._peers[self.leader].term == term:
            return self.leader
        counts = {name: log.count(term) for name, log in self._known_logs().items() if term in log}
        return max(counts, key=counts.__getitem__, default=None)

    def _refusals(self) -> Sequence[str]:
        """Returns the peers that cannot have voted for the winner of their term, because their log was more up to date.

        This is the rule in section 5.4.1 of the Raft paper. It can be applied only to a peer that has no entry from
        that term, because only then is its log still as it was during the election.

        For example, if a is the leader of term 3 with the log (1, 3), it was elected with the log (1,). If b is in term
        3 with the log (1, 2), b must have refused to vote for a.
        """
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
        """Returns the initial states as JSON data, for the ``meta`` of a recording."""
        given = [[name, list(log or ()), *rest] for name, (log, *rest) in self._peers.items()]
        return {"given": given, "textbook": self.node is Raft, "refusals": list(self._refusals())}


def recorded_logs(meta: Mapping[str, Any], node: Any) -> Any:
    """Returns the ``node`` argument for a replay, combined with the given logs if the recorded run had any."""
    if "given" not in meta:
        return node
    peers = {name: GivenPeer(tuple(log), *rest) for name, log, *rest in meta["given"]}
    if node is None and meta.get("textbook"):
        node = Raft
    if isinstance(node, GivenLogs):
        if node._peers != peers:  # a fork with different logs
            return node
        given = copy(node)
    elif isinstance(node, type) and issubclass(node, Raft):
        given = GivenLogs(peers, node)
    else:
        raise ValueError(
            "the recording started from given logs: pass the subclass of textbook.Raft that it used, as in "
            f"node={meta['protocol']}"
        )
    given._recorded_refusals = meta.get("refusals", ())  # up to version 0.6, every peer was assumed to have voted
    return given


def peers_and_node(peers: Any, node: Any, default: Any = None) -> tuple[Any, Any]:
    """Normalise the ``peers`` and ``node`` arguments, so that ``Cluster(given)`` means ``Cluster(names, node=given)``.

    ``default`` is the default value of ``peers`` in the calling function.
    """
    peers, node = without_type_arguments(peers), without_type_arguments(node)
    if isinstance(peers, GivenLogs):
        if node is not None:
            raise TypeError("pass node= to the Situation instead: Situation(logs, node=...)")
        peers, node = default, peers
    # ``peers`` was omitted, or is the correct number, as in ``Cluster(3, node=given)``. ``_classes`` validates any
    # other value.
    if isinstance(node, GivenLogs) and peers in (default, len(node._peers)):
        return sorted(node._peers), node
    return peers, node
