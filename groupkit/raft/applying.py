"""Keeps the state machine of a Raft peer in step with its log: applies entries, and takes and installs snapshots.

These are steps of ``RaftHost.settle`` (Raft 5.3 and 7). Each may raise ``ApplyError`` or ``DiskError``, and ``settle``
then stops the peer.

An entry is first applied, then its index is reported, and then its client is answered. So whoever learns of a commit
finds it in the machine.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from groupkit.raft import reports
from groupkit.raft.log import common_prefix
from groupkit.raft.messages import Snapshot
from groupkit.raft.storage import ask

if TYPE_CHECKING:
    from groupkit.raft.host import RaftHost

NOT_ROLLED_BACK: Final = -1  # The value of ``Raft.lowest`` while the commit index has not gone back.


def commit(host: RaftHost, index: int) -> None:
    """Apply the entries up to ``index``, report that, answer clients, and take a snapshot if one is due."""
    requests = host.requests
    comparison = None if host.safety is None else host.safety.machines

    # Results are collected only if commands of this peer's own clients wait for their commit. Those are in
    # ``waiting``, or in ``astray`` after a new leader or a cut log.
    results: list[Any] | None = None
    if requests.waiting or requests.astray:
        results = []

    # The machines of the peers are compared only at some indexes, see ``MachineComparison``.
    if comparison is not None:
        checkpoint = index - index % comparison.batch_interval
        if host.replica.applied < checkpoint < index:
            _apply(host, checkpoint, results)
            comparison.compare_at_checkpoint(host)

    _apply(host, index, results)
    reports.commit_index(host, index)

    if comparison is not None:
        if index % comparison.checkpoint_interval == 0:
            comparison.compare_at_checkpoint(host)
        else:
            comparison.uncompared = True

    if requests.waiting or requests.astray or requests.reads or requests.admin:
        requests.applied(index, results)

    snapshot_every = host.spec.config.snapshot_every
    if snapshot_every is not None and index - host.node.log.base >= snapshot_every:
        _take_snapshot(host)


def _apply(host: RaftHost, index: int, results: list[Any] | None) -> None:
    """Apply the entries up to ``index``, and append what the machine returns to ``results``, unless that is None."""
    if index <= host.replica.applied:
        return

    # A busy world refuses calls, so the user's machine cannot call its own group.
    world = host.world
    was_busy, world.busy = world.busy, True
    try:
        host.replica.apply(host.node.log, index, results)
    finally:
        world.busy = was_busy


def roll_back(host: RaftHost) -> None:
    """Undo the entries after ``node.lowest``, to which the commit index went back under bonded quorum."""
    node = host.node
    index, node.lowest = node.lowest, NOT_ROLLED_BACK
    if index >= host.replica.applied:
        return

    restore_machine(host)
    _apply(host, index, results=None)
    reports.commit_index(host, index)


def restore_machine(host: RaftHost) -> None:
    """Set the machine back to the peer's last snapshot, or to its initial state if there is none."""
    snapshot = host.node.snapshot
    data = None if snapshot is None else snapshot.data
    host.replica.restore(data, host.node.log.base)


def _take_snapshot(host: RaftHost) -> None:
    """Keep the state of the machine instead of the applied entries, in memory and on the disk."""
    node, log, index = host.node, host.node.log, host.replica.applied
    data = host.replica.snapshot()
    log.prune(index)

    # The snapshot keeps the last change of the voters that it covers. The index 0 stands for the configured voters.
    changed_at, _ = log.sets[0]
    voters = log.sets[0] if changed_at else None
    node.snapshot = Snapshot(
        term=node.term,
        index=index,
        index_term=log.base_term,
        data=data,
        latest=dict(log.pruned),
        round=0,
        past=log.past,
        voters=voters,
    )

    if host.slow_writes is not None and host.process.write_time:
        host.slow_writes.write_snapshot(node.snapshot)
    else:
        _write_snapshot(host, node.snapshot)


def _write_snapshot(host: RaftHost, snapshot: Snapshot) -> None:
    ask(host.spec.disk, "write", host.node.term, host.vote_beside_snapshot, (), snapshot)


def install_snapshot(host: RaftHost) -> None:
    """Replace log and machine by the snapshot that the leader has sent, which is in ``node.install``."""
    node = host.node
    snapshot, node.install = node.install, None
    assert snapshot is not None
    node.lowest = NOT_ROLLED_BACK  # The whole machine is replaced, so nothing is left to undo.
    _write_snapshot(host, snapshot)

    # Both arguments list the terms of a log's entries. Up to the index ``common`` this log equals the leader's.
    common = common_prefix(node.log.runs(node.log.last), snapshot.past)
    removes_entries = common < node.log.last
    if host.acked is not None and common < host.reported_commit:  # Bonded quorum replaces committed entries.
        host.acked.on_truncated(common + 1)
        reports.commit_index(host, common)
        host.acked.check_again()

    node.log.restart_at(snapshot.index, snapshot.index_term, snapshot.latest, snapshot.past, snapshot.voters)
    node.snapshot = snapshot
    host.replica.restore(snapshot.data, snapshot.index)
    node.commit = snapshot.index
    if not node.config.bonded:
        node.use_voters()

    _report_installed(host, snapshot, removes_entries)


def _report_installed(host: RaftHost, snapshot: Snapshot, removes_entries: bool) -> None:
    """Report that log and machine end where ``snapshot`` does, and end the requests that it covers."""
    index, term = snapshot.index, int(snapshot.index_term)
    host.record("log", index + 1, (), term, index)
    host.record("applied", index)

    host.requests.cut()
    if index != host.reported_commit:
        reports.commit_index(host, index)
    host.requests.applied(index)

    if host.listener is not None:
        host.listener.log(removes_entries, term, index)
