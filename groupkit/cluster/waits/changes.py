"""Resolves the futures of ``when()`` at the moment when something changes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from groupkit.cluster.invariants import Observer
from groupkit.cluster.waits.obstacles import NO_LEADER, NOT_YET_FOLLOWED, split
from groupkit.plain import Names, PeerId
from groupkit.raft.host import Listener, RaftHost
from groupkit.raft.protocol import LEADER
from groupkit.raft.types import Cursor, Index
from groupkit.runtime.futures import NOT_YET, Check, PositionTopic, Topic, Wait

if TYPE_CHECKING:
    from groupkit.cluster.protocols.nodes import NodeProtocol
    from groupkit.cluster.protocols.raft_cluster import RaftCluster
    from groupkit.cluster.run import Run


class PeerChanges(Listener):
    """Resolves the futures of one peer when its state changes. Its host calls the methods.

    ``cluster``: the same for the whole cluster, while a future waits for that.
    """

    __slots__ = ("bonded", "cluster", "commits", "logs", "onlines", "states", "voter_sets")

    def __init__(self, cluster: Listener | None) -> None:
        self.cluster = cluster
        self.states = Topic()
        self.onlines = Topic()
        self.bonded = Topic()
        self.voter_sets = Topic()
        self.commits = PositionTopic()
        self.logs = PositionTopic()

    def state(self, role: str, term: int, leader: str | None) -> None:
        """Role, term or leader have changed."""
        self.states.notify(role, leader)
        if self.cluster is not None:
            self.cluster.state(role, term, leader)

    def committed(self, old: int, new: int) -> None:
        """The committed index has changed."""
        if self.commits:
            self.commits.moved(Index(new), new, new < old)
        if self.cluster is not None:
            self.cluster.committed(old, new)

    def log(self, cut: bool, term: int, index: int) -> None:
        """The last log entry is that of ``term`` and ``index`` now; ``cut``: entries were removed."""
        if self.logs:
            self.logs.moved(Cursor(term, index), index, cut)

    def online(self, online: bool) -> None:
        """The peer came online or went offline."""
        self.onlines.notify(online)

    def bonds(self) -> None:
        """A bond came up or went down."""
        self.bonded.notify()

    def voters(self, voters: Names) -> None:
        """Another set of voters counts."""
        self.voter_sets.notify(voters)
        if self.cluster is not None:
            self.cluster.voters(voters)

    def fail(self, error: BaseException) -> None:
        """The group has ended: all futures raise ``error``."""
        for topic in (self.states, self.onlines, self.bonded, self.voter_sets, self.commits, self.logs):
            topic.fail(error)


def changes_of(host: RaftHost) -> PeerChanges:
    """What resolves the futures of this peer; made at the first wait."""
    if not isinstance(host.listener, PeerChanges):
        host.listener = PeerChanges(cluster=host.listener)
    return host.listener


class ClusterChanges(Listener):
    """Resolves the futures of a whole cluster. While there are any, the hosts of all peers call its methods."""

    def __init__(self, run: Run, protocol: RaftCluster | NodeProtocol) -> None:
        self.run = run
        self.protocol = protocol
        self.observer = Observer(run, protocol)
        self.listening = False
        self.leaders = Topic()  # a leader that a majority follows
        self.any = Topic()

    def subscribe(self, topic: Topic, wait: Wait[Any], check: Check) -> None:
        """Resolve ``wait`` by a change of ``topic``."""
        topic.add(wait, check)
        if not self.listening:
            self._listen(True)

    def joined(self, host: RaftHost) -> None:
        """A new peer: it is listened to as the others are."""
        if self.listening:
            host.listener = self

    def _listen(self, listening: bool) -> None:
        self.listening = listening
        listener = self if listening else None
        for host in self.protocol.led():
            if isinstance(host.listener, PeerChanges):
                host.listener.cluster = listener
            else:
                host.listener = listener

    # -- called by the hosts

    def state(self, role: str, term: int, leader: str | None) -> None:
        """Role, term or leader of a peer have changed."""
        if leader is not None and self.leaders.waits and self._is_followed(leader, term):
            self.leaders.notify(PeerId(leader))
        self._changed()

    def committed(self, old: int, new: int) -> None:
        """The committed index of a peer has changed."""
        self._changed()

    def voters(self, voters: Names) -> None:
        """Another set of voters counts: another majority may follow a leader now."""
        self.recheck()

    def _changed(self) -> None:
        self.any.notify()
        if not self.any.waits and not self.leaders.waits:
            self._listen(False)

    def recheck(self) -> None:
        """After a fault: other peers may count as live or linked now."""
        if self.leaders.waits:
            self.leaders.notify(self.leader())
        self._changed()

    def when_followed(self, leader: PeerId, wait: Wait[PeerId]) -> None:
        """Resolve ``wait`` with ``leader`` once a majority follows a leader, see ``cluster.leader()``."""
        if self.leader() is not None:
            wait.resolve(leader)
        else:
            self.subscribe(self.leaders, wait, lambda found: NOT_YET if found is None else leader)

    def fail(self, error: BaseException) -> None:
        """The cluster was closed: all futures raise ``error``."""
        self.leaders.fail(error)
        self.any.fail(error)

    # -- the present state

    def obstacle(self, outcome: str) -> str:
        """Why what a future waits for cannot happen. See ``obstacles.of_group``."""
        return "" if self.run.changes_later() else str(self.protocol.obstacle(outcome))

    def obstacle_to_converge(self) -> str:
        """The same for ``converged()``, which also needs the sides of a partition to meet."""
        hosts = [host for host in self.protocol.led() if isinstance(host, RaftHost)]
        return self.obstacle(NO_LEADER) or ("" if self.run.changes_later() else split(hosts))

    def live(self) -> list[Any]:
        """The hosts of the peers that are not down."""
        return [host for host in self.protocol.led() if host.process.alive]

    def leader(self) -> PeerId | None:
        """The leader of the highest term that a majority of its live voters follows."""
        leaders = [host.node for host in self.live() if host.node.role == LEADER]
        followed = [node for node in leaders if self._is_followed(node.id, node.term)]
        return PeerId(max(followed, key=lambda node: node.term).id) if followed else None

    def elected(self) -> PeerId | None:
        """The winner of the newest term, while ``leader()`` is None only because its first messages are under way."""
        if self.leader() is not None:
            return None
        hosts, joined = self.live(), self.run.world.joined
        running = [host for host in hosts if not host.process.frozen]
        for winner in running:
            if winner.node.role == LEADER and all(host.node.term <= winner.node.term for host in hosts):
                voters = self.protocol.voters_of(winner.node) or [host.id for host in hosts]
                reached = [host for host in running if host is winner or joined(winner.id, host.id)]
                if 2 * sum(host.id in voters for host in reached) > sum(host.id in voters for host in hosts):
                    return PeerId(winner.id)
        return None

    def no_leader(self) -> str:
        """Why ``leader()`` is None, in a few words."""
        if (elected := self.elected()) is not None:
            return f"{elected} is {NOT_YET_FOLLOWED}"
        claimed = any(host.node.role == LEADER for host in self.live())
        return "no leader that a majority follows" if claimed else "no leader"

    def why_no_leader(self) -> str:
        """For the error of ``kill(cluster.leader())``; "" if there is a leader, or if this protocol has none."""
        if self.leader() is not None or not self.protocol.led():
            return ""
        way_out = self.protocol.obstacle(NO_LEADER) or "Use await cluster.when().leader_elected()"
        return f"cluster.leader() is None now: {self.no_leader()}. {way_out}"

    def _is_followed(self, leader: str, term: int) -> bool:
        """Whether ``leader`` leads in ``term``, and a majority of its live voters follows it."""
        hosts = self.live()
        for host in hosts:
            if host.id == leader and host.node.role == LEADER and host.node.term == term:
                voters = self.protocol.voters_of(host.node)
                agree = [h.node.leader == leader and h.node.term == term for h in hosts if not voters or h.id in voters]
                return 2 * sum(agree) > len(agree)
        return False

    def describe(self) -> str:
        """The state of all live peers, for the text of a timeout."""
        peers = [
            f"{host.id} {host.node.role} of term {host.node.term}, leader {host.node.leader}, "
            f"committed {host.committed}"
            for host in self.live()
        ]
        return "; ".join(peers) or "no peer is alive"
