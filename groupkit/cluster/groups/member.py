"""``Member``: one peer's part in a Raft group, behind ``Group`` and ``When``."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from groupkit.cluster.errors import GroupTerminated
from groupkit.cluster.waits import futures, obstacles
from groupkit.cluster.waits.changes import PeerChanges, changes_of
from groupkit.cluster.waits.missed_changes import Change, Search
from groupkit.cluster.waits.obstacles import NO_COMMIT
from groupkit.raft.protocol import LEADER
from groupkit.runtime.futures import Wait
from groupkit.sim.faults import name_of

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.plain import Reason
    from groupkit.raft.host import RaftHost


@dataclass(slots=True, eq=False)
class Member:
    """The simulation, and what runs on one peer in one group."""

    run: Run
    host: RaftHost

    @property
    def ended(self) -> str:
        """Why nothing more happens at this peer; "" while it is in its group."""
        return f"{self.host.id} has left the group" if self.host.left else self.run.ended

    def check_call(self, what: str) -> None:
        """Refuse the call ``what`` if the peer has left its group, or if calls are not possible here."""
        if self.host.left:
            raise GroupTerminated(f"{what}: {self.ended}")
        self.run.pump.check_caller(what)

    def name(self, peer: Any) -> str:
        """The name of a peer that is given by its name, ``PeerId`` or ``Peer``."""
        return name_of(self.run.world, peer)

    def group(self) -> list[RaftHost]:
        """The hosts of all peers in this group."""
        id, processes = self.host.group, self.run.world.processes
        return [process.hosts[id] for process in processes.values() if id in process.hosts]

    # -- futures

    def wait(self, what: str, outcome: str = NO_COMMIT) -> Wait[Any]:
        """The future of the call ``what``. ``outcome``: see ``obstacles.of_group``."""
        wait: Wait[Any] = Wait(self.run.pump, what)
        wait.obstacle = partial(self.obstacle, outcome)
        return wait

    def future(
        self, what: str, timeout: float | None, outcome: str = "", change: Change | None = None, of: str = "when()."
    ) -> Wait[Any]:
        """The future of the condition ``group.{of}{what}``, which may have a timeout. ``change``: what it can miss."""
        name = f"{what} on {self.host.id}"
        self.check_call(name)
        search = None if change is None else Search(self.run, self.host, f"group.{of}{what}", change)
        return futures.future(self.run, name, timeout, partial(self.obstacle, outcome), self.describe, search)

    def changes(self) -> PeerChanges:
        """What resolves the futures of this peer."""
        return changes_of(self.host)

    def end(self) -> None:
        """Nothing more happens at this peer: its futures raise ``GroupTerminated``."""
        if isinstance(self.host.listener, PeerChanges):
            self.host.listener.fail(GroupTerminated(self.ended))

    def fail(self, wait: Wait[Any], error: Exception) -> None:
        """A request has failed, or (which says more) the peer is no longer in the group."""
        wait.fail(GroupTerminated(self.ended) if self.ended else error)

    def obstacle(self, outcome: str = NO_COMMIT) -> str:
        """Why what a future waits for cannot happen at this peer. See ``obstacles.of_group``."""
        return "" if self.run.changes_later() else obstacles.of_peer(self.host, self.group(), outcome)

    def withdraw(self, number: int, outcome: str = "", why: Reason = ()) -> None:
        """The client has given up commands, or a change of voters or leader. ``outcome``: what is known of commands."""
        self.run.journal("withdraw", self.host.id, number, outcome, why)
        self.host.requests.withdraw_number(number)
        if outcome:
            self.host.record("command", number, outcome, why)

    def describe(self) -> str:
        """The state of this peer in words."""
        host, node = self.host, self.host.node
        if self.ended:
            return f"{host.id}: {self.ended}"
        if not host.process.alive:
            return f"{host.id} is down"
        follows = "leads" if node.role == LEADER else f"follows {node.leader}" if node.leader else "knows no leader"
        return (
            f"{host.id} is {node.role} of term {int(node.term)} and {follows}; "
            f"committed {host.committed}, log ends at {node.log.last}, bonds up: {len(host.bonds)}"
        )
