"""groupkit's own Raft as the protocol of a network: its groups and their hosts."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from typing import TYPE_CHECKING, Any, NoReturn
from weakref import WeakValueDictionary

from groupkit.cluster import views
from groupkit.cluster.client_history import RaftHistory, operations
from groupkit.cluster.groups.builder import GroupBuilder
from groupkit.cluster.groups.group import Group
from groupkit.cluster.groups.member import Member
from groupkit.cluster.protocols.node_views import OF_RAFT
from groupkit.cluster.waits.changes import PeerChanges
from groupkit.plain.objects import copy_to_read
from groupkit.raft.config import ConsensusConfig, Rules
from groupkit.raft.host import RaftHost, Spec
from groupkit.raft.machine import Replica, StateMachine
from groupkit.raft.messages import opened
from groupkit.raft.safety import Watchdog
from groupkit.raft.storage import LogStorage, MemoryLog
from groupkit.raft.types import GroupId, GroupKey
from groupkit.runtime.notebook.interrupts import stop_button_for
from groupkit.sim.faults import UnknownPeer

if TYPE_CHECKING:
    from groupkit.check import Operation
    from groupkit.cluster.errors import GroupTerminated
    from groupkit.cluster.run import Run


class RaftProtocol:
    """The Raft groups of one network, and their ``hosts`` by the names of peer and group.

    In a ``Cluster`` there is one group, see ``RaftCluster``."""

    __slots__ = ("_answers", "_handles", "_read", "_watchdogs", "hosts", "run")

    def __init__(self) -> None:
        self.hosts: dict[tuple[str, str], RaftHost] = {}
        self._handles: WeakValueDictionary[RaftHost, Group] = WeakValueDictionary()
        self._watchdogs: dict[str, Watchdog] = {}
        self._answers = self._read = 0  # answers in the recorded rows, and how many rows were read

    def start(self, run: Run) -> None:
        """``run`` has begun. No peer has joined a group yet."""
        self.run = run
        run.at_end.append(self._end)

    def _end(self, error: GroupTerminated, last: ExitStack) -> None:
        for host in self.members():
            last.callback(host.spec.disk.close)
            if isinstance(host.listener, PeerChanges):
                host.listener.fail(error)
            host.requests.close(("closed",))
            host.close()
        for watchdog in self._watchdogs.values():
            watchdog.close()

    def members(self) -> list[RaftHost]:
        """The hosts of all peers that are in a group."""
        return [host for host in self.hosts.values() if not host.left]

    # -- groups

    def join(
        self,
        name: str,
        id: GroupId,
        key: GroupKey,
        config: ConsensusConfig,
        rules: Rules,
        machine: StateMachine,
        storage: LogStorage | None,
        *,
        authorize: Callable[[str], bool] | None = None,
        make: Callable[[], StateMachine] | None = None,
    ) -> RaftHost:
        """Make the host of a new member, without starting it. The caller boots it and connects it with the others.

        ``make`` is what has made the machine, see ``Replica``."""
        run = self.run
        self._check_unshared(machine, storage)
        disk = MemoryLog() if storage is None else storage
        spec = Spec(id, key, config, rules, Replica(machine, make), disk, authorize)
        disk.claim(f"{name} in group {id.short()}")
        recorder = run.record(spec.group, lambda: _described(run, spec), unpack=opened)
        process = run.world.processes[name]
        host = RaftHost(run.world, process, spec, recorder, self.watchdog_of(spec))
        run.pump.stop_button = run.pump.stop_button or stop_button_for(machine, run.clock.pause)
        self.hosts[name, spec.group] = process.hosts[spec.group] = host
        host.record("join", spec.group.short())
        if recorder is not None and name not in recorder.meta["peers"]:
            recorder.meta["peers"] = sorted([*recorder.meta["peers"], name])
        return host

    def watchdog_of(self, spec: Spec) -> Watchdog | None:
        watchdog = self._watchdogs.get(spec.group)
        if watchdog is None and not spec.config.bonded:  # bonded groups may lose entries, see reverted()
            watchdog = self._watchdogs[spec.group] = Watchdog(partial(self.run.violated, spec.group))
        return watchdog

    def _check_unshared(self, machine: StateMachine, storage: LogStorage | None) -> None:
        """Refuse a machine or a disk that another peer has."""
        for host in self.members():
            if host.replica.machine is machine:
                raise ValueError(f"this {type(machine).__name__} belongs to {host.id} already: give each its own")
            if storage is not None and host.spec.disk is storage:
                raise ValueError(f"{storage!r} is the disk of {host.id} already: give each peer its own")

    def group(self, network: Any, peer: str) -> Group:
        """The ``Group`` of a peer that is in one group."""
        return self.handle(network, self.host(peer))

    def handle(self, network: Any, host: RaftHost) -> Group:
        """What users hold of a member: the same object as long as it is referenced."""
        group = self._handles.get(host)
        if group is None:
            group = self._handles[host] = Group(network, Member(self.run, host))
        return group

    # -- one peer

    def groups(self, network: Any, peer: str) -> GroupBuilder:
        """The first step to join a group."""
        return GroupBuilder(network, self, peer)

    def host(self, peer: str) -> RaftHost:
        """The host of a peer that is in one group."""
        hosts = [host for host in self.members() if host.id == peer]
        if len(hosts) != 1:
            raise UnknownPeer(
                f"{peer!r} is in {len(hosts)} groups: keep the Group that join() returned"
                if hosts
                else f"{peer!r} is in no group: peer.groups().with_key(key).join() makes it join one"
            )
        return hosts[0]

    def node(self, peer: str) -> tuple[str, dict[str, Any], type]:
        """The name, the attributes and the class of what ``cluster[peer].node`` shows."""
        host = self.host(peer)
        return f"the node of {peer}", {name: copy_to_read(read(host)) for name, read in OF_RAFT.items()}, object

    def request(self, peer: str, value: Any, timeout: float | None, key: Any) -> NoReturn:
        """Only for protocols of users' own."""
        raise TypeError(
            f"{peer} runs groupkit's own Raft: use cluster[{str(peer)!r}].group.execute(command) or .query(query)"
        )

    # -- all peers

    def view(self) -> dict[str, dict[str, Any]]:
        """The state of each peer as plain data, see ``Network.view``."""
        hosts = sorted(self.members(), key=lambda host: (host.id, host.group))
        return {host.id: views.view_of(host) for host in hosts}

    def history(self, *, weak: bool = True) -> list[Operation]:
        """All commands and queries with their results."""
        recorder = self.run.timeline().recorder
        return operations(recorder.rows, recorder.results, weak=weak)

    def growing_history(self) -> RaftHistory:
        """The history for a check that continues from its last call."""
        return RaftHistory(self.run.timeline().recorder)

    def answers(self) -> int:
        """How many commands and queries had their results so far."""
        self._read, rows = self.run.timeline().recorder.since(self._read)
        self._answers += sum(row[1] == "answer" or (row[1] == "command" and row[4] == "committed") for row in rows)
        return self._answers


def _described(run: Run, spec: Spec) -> dict[str, Any]:
    """The ``meta`` of a recorder: how the group was made, as JSON data."""
    return {
        "seed": run.world.seeds.seed,
        "peers": [],
        "config": spec.config.as_dict(),
        "rules": dict.fromkeys(spec.rules.off(), False),
        "quorum": "bonded" if spec.config.bonded else "members",
        "voters": [str(v) for v in spec.config.voters or ()],
        "machine": type(spec.replica.machine).__name__,
        "group": str(spec.group),
        **run.world.built.as_meta(),
    }
