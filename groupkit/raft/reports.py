"""Reports the changes of a Raft peer, once they are on its disk.

To *report* a change is to tell those who follow the peer. Each of them may be None:

- ``host.recorder`` gets a row. ``timeline/schema.py`` names the fields of each kind of row.
- ``host.safety`` checks the safety properties, and may add the row of a violation.
- ``host.listener`` ends the waits of ``when()``.
- ``host.acked`` notices acknowledged commands that are lost, which only bonded quorum allows.

The peer's own open requests (``host.requests``) also learn of a new leader and of changes of the log here.

``host.state``, ``host.online`` and ``host.reported_commit`` hold what was reported last. During a life of the peer,
only this module changes them. A replay compares rows in their order, so the order of the calls here matters.
The frequent rows are appended directly, since a call of ``host.record`` would show in the time of a command.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from groupkit.raft.protocol import LEADER

if TYPE_CHECKING:
    from groupkit.plain import Names
    from groupkit.raft.host import RaftHost
    from groupkit.raft.log import Changes, Log


class Listener:
    """Receives every change of one host, and ignores it. Subclasses resolve the futures of ``when()``."""

    __slots__ = ()

    def state(self, role: str, term: int, leader: str | None) -> None:
        """Called when one of these three has changed. A peer that has crashed has the role "down"."""

    def committed(self, old: int, new: int) -> None:
        """Called when the commit index has moved. If ``new`` is below ``old``, committed entries were lost."""

    def log(self, cut: bool, term: int, index: int) -> None:
        """Called with the term and index of the log's new last entry. ``cut`` says that entries were removed."""

    def online(self, online: bool) -> None:
        """Called when the peer begins or ceases to lead, or to be up to date with a live leader."""

    def bonds(self) -> None:
        """Called when a connection to another peer came up or went down."""

    def voters(self, voters: Names) -> None:
        """Called when the peer counts the votes of other peers than before."""


def state(host: RaftHost) -> None:
    """Report role, term and leader, if they have changed."""
    node = host.node
    if host.process.alive:
        new_state = (node.role, node.term, node.leader)
    else:
        new_state = ("down", node.term, None)
    if new_state == host.state:
        return

    old_role, old_term, old_leader = host.state
    role, term, leader = new_state
    host.state = new_state

    if host.recorder is not None:
        host.recorder.rows.append((host.world.now, "state", host.id, role, term, leader))
    if host.safety is not None and role == LEADER and old_role != LEADER:
        host.safety.led(host)
    if host.listener is not None:
        host.listener.state(role, term, leader)
    if (term != old_term or leader != old_leader) and host.running:
        host.requests.new_leader()  # The former leader may never have got what was sent to it.


def contact(host: RaftHost) -> None:
    """Report whether the peer is *online*, if that has changed: it leads, or has caught up with a live leader."""
    node = host.node
    follows_live_leader = node.fresh and node.leader is not None
    online = node.role == LEADER or (follows_live_leader and node.agrees)
    if online != host.online:
        _set_online(host, online)


def _set_online(host: RaftHost, online: bool) -> None:
    host.online = online
    if host.recorder is not None:
        host.recorder.rows.append((host.world.now, "online", host.id, online))
    if host.listener is not None:
        host.listener.online(online)


def voters(host: RaftHost) -> None:
    """Report the voters. During a joint change, the row also has those that they replace."""
    node = host.node
    host.record("voters", tuple(node.voters), tuple(node.before))
    if host.listener is not None:
        host.listener.voters(node.voters)


def notes(host: RaftHost) -> None:
    """Record the rows that the protocol has made itself, such as its votes. It has no clock, so they lack the time."""
    node = host.node
    if node.notes and host.recorder is not None:
        time = (host.world.now,)
        for note in node.notes:
            host.recorder.rows.append(time + note)
        node.notes = []


def log_changes(host: RaftHost, changes: Changes) -> None:
    """Report changes of the log. In each ``(first, entries)``, the entries replace the log from that index on."""
    node = host.node
    if host.on_written:
        for callback in host.on_written:
            callback()
        host.on_written.clear()

    cut, node.cut_log = node.cut_log, False  # Whether the changes have removed entries.
    if cut:
        host.requests.cut()
        if host.acked is not None:
            host.acked.on_truncated(min(first for first, _ in changes))

    for first, entries in changes:
        last = first - 1 + len(entries)
        if entries:
            last_term, _, _ = entries[-1]  # Not from ``node.log``, where a later change may have replaced it.
        else:
            last_term = node.log.term_at(last)
        if type(last_term) is not int:  # Under bonded quorum it is a ``Stamp``, which also names the leader.
            last_term = int(last_term)

        if host.safety is not None:
            host.safety.logged(host, first, entries, cut)
        if host.recorder is not None:
            host.recorder.rows.append((host.world.now, "log", host.id, first, entries, last_term, last))
        if host.requests.pending:
            host.requests.seen(first, entries)
        if host.listener is not None:
            # One change may hold the commands of several calls. ``node.steps`` has the last index of each call, so
            # that the listener sees the log grow call by call.
            for step in node.steps:
                if first <= step < last:
                    host.listener.log(False, last_term, step)
            host.listener.log(cut, last_term, last)
        cut = False  # It is reported only with the first change.

    if node.steps:
        node.steps = []


def commit_index(host: RaftHost, new: int) -> None:
    """Report the commit index. Under bonded quorum it may be lower than before."""
    old = host.reported_commit
    host.reported_commit = new

    if host.acked is not None and host.acked.unchecked and new > old:
        host.acked.on_committed(old, new, host.node.log)
    if host.recorder is not None:
        host.recorder.rows.append((host.world.now, "committed", host.id, new))
    if host.safety is not None:
        host.safety.committed(host, old, new)
    if host.listener is not None:
        host.listener.committed(old, new)


def crash(host: RaftHost) -> None:
    """Report that the peer is down, offline and without connections."""
    state(host)
    if host.online:
        _set_online(host, False)
    if host.listener is not None:
        host.listener.bonds()


def restart(host: RaftHost, *, lost_log: bool) -> None:
    """Report that the peer begins again with the commit index 0, and after ``lost_log`` with an empty log."""
    host.record("committed", 0)
    if lost_log:
        host.record("log", 1, (), 0, 0)

    if host.listener is not None:
        # The old index is given as 0, too: ``when().reverted()`` is about lost history, and not about lost memory.
        host.listener.committed(0, 0)
        if lost_log:
            host.listener.log(True, 0, 0)


def lost_writes(host: RaftHost, former: Log) -> None:
    """Report that a crash has lost writes which were reported already. ``former`` is the log before the crash."""
    log = host.node.log
    if host.safety is not None:
        host.safety.wiped(host)
    if (log.last, log.last_term) == (former.last, former.last_term):
        return

    # Mostly the log has only lost its end. But if a lost write had replaced entries, the old ones are back.
    is_only_shorter = former.base <= log.last <= former.last and former.term_at(log.last) == log.last_term
    entries = () if is_only_shorter else tuple(log.entries)
    first = log.last + 1 - len(entries)

    host.record("log", first, entries, int(log.last_term), log.last)
    if host.listener is not None:
        host.listener.log(True, int(log.last_term), log.last)
