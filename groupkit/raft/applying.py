"""Keeps a Raft peer's state machine in step with its log, by applying entries and taking or installing snapshots.

These functions are steps of ``RaftHost.settle`` (Raft 5.3 and 7). They can raise ``ApplyError`` or ``DiskError``, in
which case ``settle`` stops the peer.

An entry is applied first, then the new commit index is reported, and then the client gets its response. This order
ensures that anyone who learns of a commit can already see its effect in the state machine.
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
    """Apply the entries up to ``index``, report the commit, respond to clients, and take a snapshot if one is due."""
    requests = host.requests
    comparison = None if host.safety is None else host.safety.machines

    # Collect results only if this peer's own clients are waiting for commands to be committed. Those commands are in
    # ``waiting``, or in ``astray`` if the leader has changed or the log was truncated.
    results: list[Any] | None = None
    if requests.waiting or requests.astray:
        results = []

    # The peers' state machines are compared only at certain indexes; see ``MachineComparison``.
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
    """Apply the entries up to ``index``. If ``results`` is not None, append the result of each entry to it."""
    if index <= host.replica.applied:
        return

    # A busy world rejects calls from users, which stops the state machine from calling into its own group.
    world = host.world
    was_busy, world.busy = world.busy, True
    try:
        host.replica.apply(host.node.log, index, results)
    finally:
        world.busy = was_busy


def roll_back(host: RaftHost) -> None:
    """Undo the entries after ``node.lowest``, the index to which the commit index went back under bonded quorum."""
    node = host.node
    index, node.lowest = node.lowest, NOT_ROLLED_BACK
    if index >= host.replica.applied:
        return

    restore_machine(host)
    _apply(host, index, results=None)
    reports.commit_index(host, index)


def restore_machine(host: RaftHost) -> None:
    """Reset the state machine to the peer's last snapshot, or to its initial state if there is no snapshot."""
    snapshot = host.node.snapshot
    data = None if snapshot is None else snapshot.data
    host.replica.restore(data, host.node.log.base)


def _take_snapshot(host: RaftHost) -> None:
    """Replace the applied entries with a snapshot of the state machine, both in memory and on disk."""
    node, log, index = host.node, host.node.log, host.replica.applied
    data = host.replica.snapshot()
    log.prune(index)

    # The snapshot includes the last membership change that it covers. Index 0 means that the voters are still those in
    # the configuration.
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
    """Replace the log and the state machine with the leader's snapshot, which is in ``node.install``."""
    node = host.node
    snapshot, node.install = node.install, None
    assert snapshot is not None
    node.lowest = NOT_ROLLED_BACK  # The whole state is about to be replaced, so there is nothing to undo.
    _write_snapshot(host, snapshot)

    # Each argument lists the terms of a log's entries. This log matches the leader's up to index ``common``.
    common = common_prefix(node.log.runs(node.log.last), snapshot.past)
    removes_entries = common < node.log.last
    if host.acked is not None and common < host.reported_commit:  # Under bonded quorum, committed entries can be lost.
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
    """Report that the log and the state machine now end at ``snapshot``, and resolve the requests that it covers."""
    index, term = snapshot.index, int(snapshot.index_term)
    host.record("log", index + 1, (), term, index)
    host.record("applied", index)

    host.requests.cut()
    if index != host.reported_commit:
        reports.commit_index(host, index)
    host.requests.applied(index)

    if host.listener is not None:
        host.listener.log(removes_entries, term, index)
