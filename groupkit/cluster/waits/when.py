"""``when()``: futures for what will happen to a peer or to the whole cluster."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Generic, TypeVar

from groupkit.arguments import whole
from groupkit.cluster import status
from groupkit.cluster.errors import GroupTerminated
from groupkit.cluster.groups.group import Group, member_of
from groupkit.cluster.invariants import check_condition
from groupkit.cluster.waits import futures, missed_changes
from groupkit.cluster.waits.obstacles import NO_COMMIT, NO_LEADER
from groupkit.plain import Names, PeerId
from groupkit.raft.protocol import FOLLOWER, LEADER
from groupkit.raft.types import Cursor, Index, IndexRange
from groupkit.runtime.futures import NOT_YET, Check, PositionTopic, Stream, Wait
from groupkit.runtime.handles import Conditions
from groupkit.runtime.watchers import Latest, Source

if TYPE_CHECKING:
    from groupkit.cluster.groups.member import Member
    from groupkit.cluster.status import ClusterStatus, Status
    from groupkit.cluster.waits.changes import ClusterChanges

ValueT = TypeVar("ValueT", Index, Cursor)
LED: Final = ("role", "term", "leader")  # attributes of peers that elect a leader


class When(Conditions):
    """Futures for what will happen to one peer. They are subscribed at the call: nothing before the ``await`` is lost.

    Those with "changed" in their name wait for the next change. The others are done at once if their condition holds
    already. All take ``timeout=`` in virtual seconds; the ``TimeoutError`` names the call and the state of the peer. A
    kill ends no future; when the group ends, all pending ones raise ``GroupTerminated``.

    ``async for status in group.when()`` gives every ``Status`` after the present one, in order.

    >>> group = Cluster(3, machine=Counter)["a"].group
    >>> committed = group.when().committed().reaches(2, timeout=10)
    >>> await group.execute_many([Counter.Increment(1)] * 2)
    IndexRange(1, 2)
    >>> await committed
    Index(2)
    """

    __slots__ = ("_group", "_member")

    def __init__(self, group: Group) -> None:
        self._group = group
        self._member = member_of(group)

    def changed(self, *, timeout: float | None = None) -> Wait[Status]:
        """Waits for the next change of ``group.status()``. The result is the new status."""
        return self._source().next_change(self._member.future("changed()", timeout, change=missed_changes.STATUS))

    def __aiter__(self) -> AsyncIterator[Status]:
        return self._source().every_change()

    def latest(self) -> Latest[Status]:
        """Follows the status for a display, see ``Latest``."""
        return Latest(self._source())

    def _source(self) -> Source[Status]:
        return _source_of(self._member, "status()", self._group.status)

    def leader_elected(self, *, timeout: float | None = None) -> Wait[PeerId]:
        """Waits until this peer follows a leader or leads. The result is that leader."""
        return self._state("leader_elected()", timeout, lambda role, leader: _known(leader))

    def leader_changed(self, *, timeout: float | None = None) -> Wait[PeerId]:
        """Waits for the next change. The result is the new leader; None never counts as a leader.

        In a notebook it counts from the end of the cell with the last fault: a leader that has come since then, while
        no cell ran, is returned at once, and only once."""
        before = self._group.leader()
        wait = self._member.future("leader_changed()", timeout, NO_LEADER, missed_changes.LEADER_OF_PEER)
        self._member.changes().states.add(wait, lambda role, leader: _known(leader) if leader != before else NOT_YET)
        return wait

    def leader_is(self, peer: str, *, timeout: float | None = None) -> Wait[None]:
        """Waits until this peer follows ``peer``, or is that leader. An unknown peer is ``UnknownPeer``."""
        name = self._member.name(peer)
        return self._state(f"leader_is({name!r})", timeout, lambda role, leader: None if leader == name else NOT_YET)

    def is_leader(self, *, timeout: float | None = None) -> Wait[None]:
        """Waits until this peer leads."""
        return self._state("is_leader()", timeout, lambda role, leader: None if role == LEADER else NOT_YET)

    def is_follower(self, *, timeout: float | None = None) -> Wait[None]:
        """Waits until this peer is a follower: no candidate, no observer, and not down."""
        return self._state("is_follower()", timeout, lambda role, leader: None if role == FOLLOWER else NOT_YET, "")

    def online(self, *, timeout: float | None = None) -> Wait[None]:
        """Waits until this peer is in contact with its group, see ``Group.is_online``."""
        return self._online(True, "online()", timeout)

    def offline(self, *, timeout: float | None = None) -> Wait[None]:
        """Waits until this peer is not in contact with its group."""
        return self._online(False, "offline()", timeout)

    def voters_changed(self, *, timeout: float | None = None) -> Wait[Names]:
        """Waits for the next change. The result is the new set of voters, see ``Group.voters``."""
        before = self._group.voters()
        wait = self._member.future("voters_changed()", timeout, change=missed_changes.VOTERS)
        self._member.changes().voter_sets.add(wait, lambda voters: voters if voters != before else NOT_YET)
        return wait

    def committed(self) -> CursorWatcher[Index]:
        """A watcher of this peer's committed index."""
        return CursorWatcher(self._group, "committed")

    def log(self) -> CursorWatcher[Cursor]:
        """A watcher of this peer's last log entry, committed or not."""
        return CursorWatcher(self._group, "log")

    def __repr__(self) -> str:
        return f"<when() of {self._group.peer_id()}>"

    def _state(self, what: str, timeout: float | None, check: Check, outcome: str = NO_LEADER) -> Wait[Any]:
        """A future for a condition on role and leader, which may hold already."""
        change = missed_changes.of_state(lambda role, leader: check(role, leader) is not NOT_YET)
        wait = self._member.future(what, timeout, outcome, change)
        result = check(self._group.role(), self._group.leader())
        if result is NOT_YET:
            self._member.changes().states.add(wait, check)
        else:
            wait.resolve(result)
        return wait

    def _online(self, wanted: bool, what: str, timeout: float | None) -> Wait[None]:
        wait = self._member.future(what, timeout, NO_LEADER if wanted else "", missed_changes.of_contact(wanted))
        if self._group.is_online() is wanted:
            wait.resolve(None)
        else:
            self._member.changes().onlines.add(wait, lambda online: None if online is wanted else NOT_YET)
        return wait


def _source_of(member: Member, name: str, read: Callable[[], Any]) -> Source[Any]:
    """The status of a peer, or a part of it."""
    host = member.host
    what = f"{name} on {host.id}"
    member.check_call(what)
    mark = partial(status.peer_mark, host)
    return Source(member.run.pump, what, read, mark, lambda: GroupTerminated(member.ended) if host.left else None)


def _known(leader: str | None) -> Any:
    return NOT_YET if leader is None else PeerId(leader)


class CursorWatcher(Conditions, Generic[ValueT]):
    """Futures for one position in the log: the committed one (``Index``), or that of the last entry (``Cursor``).

    ``async for value in watcher`` gives every change from that moment on, in order.
    """

    __slots__ = ("_group", "_member", "_name")

    def __init__(self, group: Group, name: str) -> None:
        self._group = group
        self._member = member_of(group)
        self._name = name  # "committed" or "log"

    def reaches(self, index: int | IndexRange, *, timeout: float | None = None) -> Wait[ValueT]:
        """Waits until the position is at least ``index`` (of a range: its end). The result is the position at that
        moment, which may be greater."""
        wanted = int(index.end) if isinstance(index, IndexRange) else whole(index, f"{self._name}().reaches(index)")
        wait = self._future(f"reaches({wanted})", timeout)
        value = self._value()
        if int(value) >= wanted:
            wait.resolve(value)
        else:
            self._topic().add_target(wanted, wait)
        return wait

    def advanced(self, *, timeout: float | None = None) -> Wait[ValueT]:
        """Waits for the next change. The result is the first position greater than the one at the call."""
        wait, before = self._future("advanced()", timeout, forwards=True), self._value()
        self._topic().add(wait, lambda value, back: value if value > before else NOT_YET)
        return wait

    def changed(self, *, timeout: float | None = None) -> Wait[ValueT]:
        """Waits for the next change. The result is the next position that differs from the one at the call."""
        wait, before = self._future("changed()", timeout, forwards=True, backwards=True), self._value()
        self._topic().add(wait, lambda value, back: value if value != before else NOT_YET)
        return wait

    def reverted(self, *, timeout: float | None = None) -> Wait[ValueT]:
        """Waits for the next step backwards; the result is the new position. The committed index takes none under
        members quorum. For the log: entries were removed, whatever replaced them."""
        wait = self._future("reverted()", timeout, backwards=True)
        self._topic().add(wait, lambda value, back: value if back else NOT_YET)
        return wait

    def latest(self) -> Latest[ValueT]:
        """Follows the position for a display, see ``Latest``."""
        return Latest(_source_of(self._member, f"{self._name}()", self._value))

    def __aiter__(self) -> AsyncIterator[ValueT]:
        name = self._member.host.id
        self._member.check_call(f"async for over {self._name}() of {name}")
        what = f"the next change of {self._name}() on {name}"
        stream = Stream(self._member.run.pump, what, self._value() if self._name == "committed" else None)
        self._topic().add_stream(stream)
        return stream

    def _future(
        self, what: str, timeout: float | None, *, forwards: bool = False, backwards: bool = False
    ) -> Wait[ValueT]:
        """``forwards``, ``backwards``: the steps that it can miss."""
        steps = missed_changes.of_position(self._name, forwards, backwards) if forwards or backwards else None
        return self._member.future(f"{self._name}().{what}", timeout, NO_COMMIT, steps)

    def _value(self) -> Any:
        return self._group.committed() if self._name == "committed" else self._group.log_position()

    def _topic(self) -> PositionTopic:
        changes = self._member.changes()
        return changes.commits if self._name == "committed" else changes.logs

    def __repr__(self) -> str:
        return f"<watcher of {self._name}() on {self._group.peer_id()}, now {self._value()!r}>"


# -- the whole cluster


class ClusterWhen(Conditions):
    """Futures for what will happen to the whole cluster. They work as those of ``When``, and so does ``async for``."""

    __slots__ = ("_changes",)

    def __init__(self, changes: ClusterChanges) -> None:
        self._changes = changes

    def changed(self, *, timeout: float | None = None) -> Wait[ClusterStatus]:
        """Waits for the next change of ``cluster.status()``. The result is the new status."""
        return self._source().next_change(self._future("changed()", timeout, "", missed_changes.STATUS))

    def __aiter__(self) -> AsyncIterator[ClusterStatus]:
        return self._source().every_change()

    def latest(self) -> Latest[ClusterStatus]:
        """Follows the status for a display, see ``Latest``."""
        return Latest(self._source())

    def _source(self) -> Source[ClusterStatus]:
        changes, what = self._changes, "status() of the cluster"
        changes.run.pump.check_caller(what)
        read, mark = partial(status.of_cluster, changes, {}), partial(status.cluster_mark, changes)
        return Source(changes.run.pump, what, read, mark)

    def leader_elected(self, *, timeout: float | None = None) -> Wait[PeerId]:
        """Waits until a majority of the live peers follows one leader. The result is that leader.

        Nodes of a protocol of your own need the attributes ``role``, ``term`` and ``leader``."""
        self._changes.protocol.need("leader_elected()", *LED)
        wait = self._future("leader_elected()", timeout)
        now = self._changes.leader()
        if now is not None:
            wait.resolve(now)
        else:
            self._changes.subscribe(self._changes.leaders, wait, _known)
        return wait

    def leader_changed(self, *, timeout: float | None = None) -> Wait[PeerId]:
        """Waits for the next change. The result is the new leader of the cluster.

        In a notebook it counts from the end of the cell with the last fault, see ``When.leader_changed``."""
        self._changes.protocol.need("leader_changed()", *LED)
        wait = self._future("leader_changed()", timeout, change=missed_changes.LEADER_OF_CLUSTER)
        before = self._changes.leader()
        self._changes.subscribe(
            self._changes.leaders, wait, lambda leader: NOT_YET if leader in (None, before) else leader
        )
        return wait

    def converged(self, *, timeout: float | None = None) -> Wait[None]:
        """Waits until all live, linked peers follow one leader and have the same committed index."""
        self._changes.protocol.need("converged()", *LED, "committed")
        wait = self._future("converged()", timeout)
        changes = self._changes
        wait.obstacle = changes.obstacle_to_converge
        if _converged(changes):
            wait.resolve(None)
        else:
            changes.subscribe(changes.any, wait, lambda: None if _converged(changes) else NOT_YET)
        return wait

    def holds(self, condition: Callable[[Any], Any], *, timeout: float | None = None) -> Wait[None]:
        """Waits until ``condition(nodes)`` is true. ``nodes`` has the live nodes, by position and by name.

        It is called now and after every event, and only reads. While a node that it asks for by name is down, it is
        not yet true. The nodes of groupkit's own Raft have ``id``, ``role``, ``term``, ``leader``, ``log``,
        ``committed`` and ``machine``."""
        check_condition(condition, "holds takes a function of the nodes, such as lambda nodes: ...")
        wait = self._future(f"holds({getattr(condition, '__name__', 'condition')})", timeout, "")
        self._changes.observer.wait_for(wait, condition)
        return wait

    def __repr__(self) -> str:
        return "<when() of the cluster>"

    def _future(
        self, what: str, timeout: float | None, outcome: str = NO_LEADER, change: missed_changes.Change | None = None
    ) -> Wait[Any]:
        changes, run = self._changes, self._changes.run
        run.pump.check_caller(what)
        obstacle = partial(changes.obstacle, outcome)
        search = None if change is None else missed_changes.Search(run, None, f"cluster.when().{what}", change)
        return futures.future(run, f"{what} of the cluster", timeout, obstacle, changes.describe, search)


def _converged(changes: ClusterChanges) -> bool:
    """Whether all live, linked peers follow one of them and have the same committed index."""
    live = [host for host in changes.live() if not host.process.frozen]
    joined = changes.run.world.joined
    linked = [a for a in live if len(live) == 1 or any(a is not b and joined(a.id, b.id) for b in live)]
    if not linked or any(host.node.leader is None for host in linked):
        return False
    if len({(host.node.leader, host.node.term, host.committed) for host in linked}) > 1:
        return False
    away = changes.run.world.processes.keys() - {host.id for host in linked}  # they have not yet missed such a leader
    return linked[0].node.leader not in away
