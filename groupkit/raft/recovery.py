"""What a Raft peer takes from its disk when it starts: term, vote, log, snapshot, and a new name as a client.

A command is identified by the name of its client and a serial number (dissertation 6.3). The serial numbers begin at 1
again after each start. Under an old name, the leader would take new commands for repeated ones, and acknowledge them
without appending them. A real client has a random name, but a run must be repeatable. So the name counts the *lives*
of the peer: "b#2" is the peer b after its second start.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from groupkit.raft import applying
from groupkit.raft.log import check_stored
from groupkit.raft.storage import ask

if TYPE_CHECKING:
    from groupkit.raft.host import RaftHost
    from groupkit.raft.protocol import Raft
    from groupkit.raft.storage import LogStorage


def recover(host: RaftHost, *, is_restart: bool) -> None:
    """Fill the new node and the machine of ``host`` from its disk. Raises ``DiskError`` or ``ApplyError``."""
    node, process, disk = host.node, host.process, host.spec.disk
    process.lives = ask(disk, "begin", process.lives)
    host.requests.client = f"{host.id}#{process.lives}"

    # In the first life, anything on the disk was put there by the user.
    read_disk(disk, node, validate=process.lives == 1)
    if is_restart or node.snapshot is not None:
        applying.restore_machine(host)
    if not is_restart and (node.log.last or host.world.stored_lives):
        _avoid_stored_client_names(host)

    # The commit index is not on the disk. Only the snapshot is certain to be committed. The entries after it are
    # applied again when a leader has said how far.
    if node.snapshot is not None:
        node.set_commit(node.log.base)


def read_disk(disk: LogStorage, node: Raft, *, validate: bool = False) -> None:
    """Load term, vote, log and snapshot into a new ``node``. With ``validate``, an impossible log is refused."""
    term, vote, base, entries, snapshot = ask(disk, "read")
    if validate:
        check_stored(node.id, term, base, entries)

    node.term, node.vote, node.snapshot = term, vote, snapshot
    if snapshot is not None:
        node.log.restart_at(base, snapshot.index_term, snapshot.latest, snapshot.past, snapshot.voters)
    if entries:
        node.log.extend(entries)
        node.log.find_voters(base + 1)

    voters_changed_at, _ = node.log.sets[-1]  # The index 0 stands for the configured voters.
    if voters_changed_at:
        node.use_voters()


def _avoid_stored_client_names(host: RaftHost) -> None:
    """Rename each peer whose client name an earlier run has left on the disk of ``host``, or on one read before.

    That happens if b gets a new disk, and so is "b#1" again, while the other logs have commands of the old "b#1"."""
    stored_lives = host.world.stored_lives  # By peer: its highest life in any log that was read.
    for client in host.node.log.latest:
        peer, _, life = client.removesuffix("/admin").rpartition("#")
        if life.isdecimal():
            stored_lives[peer] = max(stored_lives.get(peer, 0), int(life))

    for peer, process in host.world.processes.items():
        member = process.hosts.get(host.group)
        if member is not None and 0 < process.lives <= stored_lives.get(peer, 0):
            process.lives = stored_lives[peer] + 1
            member.requests.rename(f"{peer}#{process.lives}")
