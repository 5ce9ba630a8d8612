"""``Member``: one peer's state behind the public ``Group`` and ``group.when()``. It makes and fails their futures.

Each future gets functions that explain why it cannot end, for the error of a script that would wait for ever. Two
arguments describe the wait to them:

- ``outcome``: the words that the error uses if the majority is lost. For ``execute``, they are "no command can be
  committed". It is "" if the wait can end without a majority.
- ``writes``: whether a running ``cluster.client()`` can end the wait. Its writes can end ``committed().reaches(5)``
  (``Writes.COMMIT``), but not ``leader_changed()`` (``Writes.NOTHING``).
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from groupkit.cluster.earlier_clusters import report_if_stale
from groupkit.cluster.errors import GroupTerminated
from groupkit.cluster.waits import futures
from groupkit.cluster.waits.changes import PeerChanges, changes_of
from groupkit.cluster.waits.missed_changes import ChangeKind, MissedChangeSearch
from groupkit.cluster.waits.obstacles import NO_COMMIT
from groupkit.cluster.waits.outlook import Outlook, Writes
from groupkit.raft.protocol import LEADER
from groupkit.runtime.futures import RevealingWait, Wait
from groupkit.runtime.reactions import ANSWER
from groupkit.sim.faults import name_of
from groupkit.sim.places import unusual_latencies

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.plain import Reason
    from groupkit.raft.host import RaftHost


@dataclass(slots=True, eq=False)
class Member:
    """One peer in one Raft group: the simulation, and the host that runs Raft on that peer."""

    run: Run
    host: RaftHost

    @property
    def ended(self) -> str:
        """The reason why the group has ended for this peer, or "" while the peer is a member."""
        return f"{self.host.id} has left the group" if self.host.left else self.run.ended

    def check_call(self, what: str) -> None:
        """Raises an error if the peer has left its group, or if the call ``what`` is not allowed here."""
        report_if_stale(self.run, self.host.id, what)
        if self.host.left:
            raise GroupTerminated(f"{what}: {self.ended}")
        self.run.pump.check_caller(what)

    def name(self, peer: Any) -> str:
        """Returns the name of a peer that is given as its name, ``PeerId`` or ``Peer``."""
        return name_of(self.run.world, peer)

    def group_hosts(self) -> list[RaftHost]:
        """Returns the hosts of all peers in this group."""
        id, processes = self.host.group, self.run.world.processes
        return [process.hosts[id] for process in processes.values() if id in process.hosts]

    # -- futures

    def wait(self, what: str, outcome: str = NO_COMMIT) -> Wait[Any]:
        """Returns a new future for a request, such as ``execute`` or ``query``. ``what`` names it in errors."""
        # ``RevealingWait`` notes when the user's code reads the answer, since later calls may depend on it. A ``fork``
        # repeats those calls even if the answer differs, and uses the note to warn of that.
        wait: Wait[Any] = RevealingWait(self.run.pump, what, ANSWER)
        wait.obstacle = partial(self.obstacle, outcome)
        return wait

    def future(
        self,
        what: str,
        timeout: float | None,
        outcome: str = "",
        change: ChangeKind | None = None,
        prefix: str = "group.when().",
        writes: Writes = Writes.NOTHING,
    ) -> Wait[Any]:
        """Returns a new future for a condition, which users write as ``{prefix}{what}``.

        With ``change``, the error of the wait can say that such a change had already happened before the call.
        """
        name = f"{what} on {self.host.id}"
        self.check_call(name)
        search = None if change is None else MissedChangeSearch(self.run, self.host, f"{prefix}{what}", change)
        obstacle, likely_obstacle = (
            partial(self.obstacle, outcome, writes),
            partial(self._likely_obstacle, outcome, writes),
        )
        return futures.future(self.run, name, timeout, obstacle, likely_obstacle, self.describe, search)

    def changes(self) -> PeerChanges:
        """Returns the listener that resolves the futures of this peer."""
        return changes_of(self.host)

    def end(self) -> None:
        """Let the futures of this peer's conditions raise ``GroupTerminated``."""
        if isinstance(self.host.listener, PeerChanges):
            self.host.listener.fail(GroupTerminated(self.ended))

    def fail(self, wait: Wait[Any], error: Exception) -> None:
        """Let a request's future raise ``error``, or ``GroupTerminated`` if the group has ended for this peer.

        ``machine_errors`` is told first: it reports an exception of the state machine that reaches no user.
        """
        if self.ended:
            error = GroupTerminated(self.ended)
        self.run.machine_errors.handing_out(error, wait)
        wait.fail(error)

    def obstacle(self, outcome: str = NO_COMMIT, writes: Writes = Writes.REQUEST) -> str:
        """Returns the reason why a wait at this peer cannot end, or "" if it can. The reason is certain."""
        return Outlook(outcome, writes).obstacle(self.run, self.group_hosts(), self.host)

    def _likely_obstacle(self, outcome: str, writes: Writes) -> str:
        """Returns why a wait will probably not end, or "". A script uses it only after an hour of virtual time."""
        return Outlook(outcome, writes).likely_obstacle(self.run, self.group_hosts(), self.host)

    def withdraw(self, number: int, outcome: str = "", why: Reason = ()) -> None:
        """Give up the request ``number`` after its timeout.

        For commands, their status (here ``outcome``, such as "unknown") and ``why`` are recorded.
        """
        self.run.journal("withdraw", self.host.id, number, outcome, why)
        if outcome:
            self.host.record("command", number, outcome, why)
        self.host.withdraw(number)

    def describe(self) -> str:
        """Returns the state of this peer in words, for a timeout's error and for ``repr``."""
        host, node = self.host, self.host.node
        if self.ended:
            return f"{host.id}: {self.ended}"
        if not host.process.alive:
            return f"{host.id} is down"
        if node.role == LEADER:
            follows = "leads"
        elif node.leader:
            follows = f"follows {node.leader}"
        else:
            follows = "knows no leader"
        return (
            f"{host.id} is {node.role} of term {int(node.term)} and {follows}; "
            f"committed {host.committed}, log ends at {node.log.last}, bonds up: {len(host.bonds)}"
            f"{unusual_latencies(host.world)}"
        )
