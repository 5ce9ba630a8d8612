"""Pending commands and strong reads of a peer's own clients, until their outcome is certain (diss. 6.2 to 6.4)."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import repeat
from typing import TYPE_CHECKING, Any

from groupkit.raft.messages import ChangeVoters, Forward, Message, Read, Transfer
from groupkit.raft.protocol import LEADER, Raft

if TYPE_CHECKING:
    from groupkit.plain import Reason
    from groupkit.raft.log import Entry, Ident


@dataclass(slots=True, eq=False)
class Submission:
    """Commands that were submitted together. ``report(submission, event, why)`` is called when a leader has given them
    their indexes ("indexed"), and once at the end: "committed", "lost", "unknown" or "offline"."""

    number: int
    commands: Sequence[Any]
    report: Callable[[Submission, str, Reason], None]
    serial: int = 0  # of the first command, among those of this client
    term: int = 0
    index: int = 0  # of the first command; 0: none yet
    last: int = 0  # index of the last command
    sent: int = 0  # in how many terms a leader may have received it
    last_sent: int = 0  # the newest of those terms
    kept: int = 0  # so many of its first commands are committed, although the others are lost
    results: list[Any] = field(default_factory=list)  # what the machine of this peer returned for them

    def indexed(self, term: int, index: int) -> None:
        """A leader of ``term`` has appended the commands, from ``index`` on."""
        self.term, self.index, self.last = term, index, index + len(self.commands) - 1
        self.report(self, "indexed", ())


@dataclass(slots=True, eq=False)
class Reading:
    """A strong query that waits for its read index (diss. 6.4). ``ready()`` is called when everything up to that index
    is applied, ``fail(why)`` if no leader has confirmed it."""

    number: int
    ready: Callable[[], None]
    fail: Callable[[Reason], None]
    index: int = -1


@dataclass(slots=True, eq=False)
class AdminRequest:
    """A client wants other voters (``add``, ``remove``), or ``target`` as the leader (diss. 4, 3.10).

    ``report(outcome, why)`` is called once: "done", "refused" by the leader, "offline" (no leader received it) or
    "unknown"."""

    number: int
    add: tuple[str, ...]
    remove: tuple[str, ...]
    target: str | None
    report: Callable[[str, Reason], None]
    serial: int = 0
    sent: bool = False

    def message(self, term: int, client: str) -> Message:
        """What the leader of ``term`` is asked."""
        ident = client, self.serial
        if self.target is not None:
            return Transfer(term, ident, self.target)
        return ChangeVoters(term, ident, self.add, self.remove)

    def give_up(self, why: Reason) -> None:
        """Nobody will learn the outcome."""
        self.report("unknown" if self.sent else "offline", why)


class ClientRequests:
    """The submissions and strong queries of one peer. ``client`` is its name in the identities of commands.

    A submission is *pending* until a leader has given it an index, then *waiting* until that index is applied here.
    While it is pending it is forwarded to the leader, and again to the next one. Its identity keeps a log from taking
    it twice. Once its term and index are known, only that entry counts: if another one is committed there, it is lost.
    """

    __slots__ = (
        "admin", "admin_serial", "astray", "busy", "client", "commands_unled", "held_reads", "node", "pending", "reads",
        "reads_unled", "serial", "tries", "tries_of_reads", "waiting",
    )  # fmt: skip

    def __init__(self, node: Raft, client: str) -> None:
        self.node = node
        self.client = client
        self.serial = 0
        self.pending: list[Submission] = []
        self.waiting: list[Submission] = []  # of the present term, in order of index
        self.astray: list[Submission] = []  # of former terms: their entries may have been replaced
        self.reads: dict[int, Reading] = {}
        self.held_reads: list[Reading] = []  # sent after the commands that were submitted before them
        self.admin: list[AdminRequest] = []  # one after another: only the first one is sent
        self.admin_serial = 0
        self.busy = False  # a forward is on its way and not answered
        # after so many timeouts in a row without a leader, requests fail; that is longer than an election takes
        config = node.config
        election = config.election_timeout + config.election_timeout_jitter
        self.tries = 1 + math.ceil(election / config.forward_timeout)
        self.tries_of_reads = 1 + math.ceil(election / config.query_timeout)
        self.commands_unled = self.reads_unled = 0  # how many there were

    # -- from clients ------------------------------------------------------------------------------------------

    def submit(self, submission: Submission, *, hold: bool = False) -> None:
        """Queue commands behind all earlier ones, and send them unless ``hold`` is set."""
        submission.serial = self.serial + 1
        self.serial += len(submission.commands)
        self.pending.append(submission)
        if not hold:
            self.flush()

    def read(self, reading: Reading, *, hold: bool = False) -> None:
        """Request the read index of a strong query, unless ``hold`` is set."""
        self.reads[reading.number] = reading
        if not hold:
            self._send_read(reading)

    def administer(self, request: AdminRequest, *, hold: bool = False) -> None:
        """Ask the leader for other voters or another leader, after the requests before."""
        self.admin_serial += 1
        request.serial = self.admin_serial
        self.admin.append(request)
        if not hold and self.admin[0] is request:
            self._send_admin()

    def withdraw(self, submission: Submission | AdminRequest) -> None:
        """The client has given up: its commands are not sent again, and ``end`` is not called."""
        if isinstance(submission, AdminRequest):
            if submission in self.admin:
                self.admin.remove(submission)
                self._send_admin()
        elif submission in self.pending:
            self.pending.remove(submission)
            self._send_held_reads()
        elif submission in self.waiting:
            self.waiting.remove(submission)
        elif submission in self.astray:
            self.astray.remove(submission)

    def withdraw_number(self, number: int) -> None:
        """Withdraw the submission or request with this number."""
        found: list[Submission | AdminRequest] = [*self.pending, *self.waiting, *self.astray, *self.admin]
        for submission in found:
            if submission.number == number:
                self.withdraw(submission)

    # -- to the leader -----------------------------------------------------------------------------------------

    def flush(self) -> None:
        """Pass all pending commands to the leader, which may be this peer."""
        node, pending = self.node, self.pending
        if node.role != LEADER:
            self._forward()
            return
        if node.reconfiguring and not node.takes_commands():  # they wait until another peer leads, or this one goes on
            return
        self.busy = False
        while pending:
            if pending[0].sent:
                self._place(pending.pop(0))
            else:
                self._propose()

    def _propose(self) -> None:
        """Append the first pending submissions, which no other leader can have received. They need no identities."""
        node = self.node
        fresh: list[Submission] = []
        entries: list[Entry] = []
        for submission in self.pending:
            if submission.sent:
                break
            fresh.append(submission)
            entries += zip(repeat(node.entry_term), submission.commands, repeat(None))
        del self.pending[: len(fresh)]
        index = node.propose(tuple(entries))
        for submission in fresh:
            submission.sent, submission.last_sent = 1, node.term
            submission.indexed(node.entry_term, index)
            index = submission.last + 1
        if len(fresh) > 1:
            node.steps += [submission.last for submission in fresh]
        self.waiting += fresh

    def _forward(self) -> None:
        node = self.node
        if self.pending and not self.busy and node.leader in node.peers:
            entries = [entry for submission in self.pending for entry in self._hand_out(submission)]
            self.busy = True
            node.out.append((str(node.leader), Forward(node.term, entries)))

    def _place(self, submission: Submission) -> None:
        """Append a submission that a former leader may have received, unless the log already holds it."""
        _, term, first = self.node.place(self._hand_out(submission))[0]
        self._placed_at(submission, term, first)

    def _hand_out(self, submission: Submission) -> list[Entry]:
        """The commands with their identities, for the leader of the present term. It gives them their term."""
        submission.sent += submission.last_sent != self.node.term
        submission.last_sent = self.node.term
        return [(0, c, (self.client, submission.serial + i)) for i, c in enumerate(submission.commands)]

    def _send_read(self, reading: Reading) -> None:
        node = self.node
        if reading.index >= 0:
            return
        if self.pending:
            if reading not in self.held_reads:
                self.held_reads.append(reading)
        elif node.role == LEADER or node.leader in node.peers:
            node.send(str(node.leader), Read(node.term, reading.number))

    def _send_held_reads(self) -> None:
        if self.held_reads and not self.pending:
            held, self.held_reads = self.held_reads, []
            for reading in held:
                self._send_read(reading)

    @property
    def _admin_client(self) -> str:
        """Its identities are apart from those of commands, which can overtake a change that waits."""
        return f"{self.client}/admin"

    def _send_admin(self) -> None:
        """Send the first request to the leader. It is sent again until it has an outcome; its identity tells copies."""
        node = self.node
        while self.admin and self._is_done(self.admin[0]):
            self.admin.pop(0).report("done", ())
        if self.admin and (node.role == LEADER or node.leader in node.peers):
            request = self.admin[0]
            request.sent = True
            node.send(str(node.leader), request.message(node.term, self._admin_client))

    def _is_done(self, request: AdminRequest) -> bool:
        node = self.node
        if request.target is not None:
            return node.leader == request.target
        if node.role == LEADER and node.observer:
            return False  # it was removed, and steps down at the end of this moment
        place = node.log.find((self._admin_client, request.serial))
        return place is not None and place[1] <= node.commit

    def refused(self, ident: Ident, why: Reason) -> None:
        """The leader could not do what was asked for."""
        if self.admin and ident == (self._admin_client, self.admin[0].serial):
            self.admin.pop(0).report("refused", why)
            self._send_admin()

    # -- timeouts, and changes of this peer --------------------------------------------------------------------

    def retry(self) -> None:
        """The forward timeout has passed: send pending commands again, or fail them if there is still no leader."""
        self.commands_unled = self.commands_unled + 1 if self.node.leader is None else 0
        if self.commands_unled >= self.tries:
            self.commands_unled = 0
            pending, self.pending = self.pending, []
            for submission in pending:
                _give_up(submission, ("no_leader_found", self.node.id))
            admin, self.admin = self.admin, []
            for request in admin:
                request.give_up(("no_leader_found", self.node.id))
        self.busy = False
        self.flush()
        self._send_admin()
        self._send_held_reads()

    def retry_reads(self) -> None:
        """The query timeout has passed: request read indexes again, or fail if there is still no leader."""
        unled = bool(self.reads) and self.node.leader is None
        self.reads_unled = self.reads_unled % self.tries_of_reads + 1 if unled else 0
        late = self.reads_unled == self.tries_of_reads
        for reading in list(self.reads.values()):
            if late and reading.index < 0:
                del self.reads[reading.number]
                reading.fail(("read_unconfirmed", self.node.id))
            else:
                self._send_read(reading)

    def new_leader(self) -> None:
        """The term or the leader has changed."""
        self.busy = False
        if self.waiting or self.pending or self.admin or self.reads:
            self.cut()
            self.resume()

    def resume(self) -> None:
        """Send all that is not answered: to a new leader, or after the process was frozen."""
        self.flush()
        self._send_admin()
        for reading in list(self.reads.values()):
            self._send_read(reading)

    def close(self, why: Reason) -> None:
        """The peer stops: no outcome can be observed any more."""
        submissions = [*self.pending, *self.waiting, *self.astray]
        reads, admin = list(self.reads.values()), list(self.admin)
        for queue in (self.pending, self.waiting, self.astray, self.reads, self.held_reads, self.admin):
            queue.clear()
        for request in admin:
            request.give_up(why)
        for submission in submissions:
            _give_up(submission, why)
        for reading in reads:
            reading.fail(why)

    # -- answers of the leader, and what reaches this peer's log -----------------------------------------------

    def placed(self, places: Sequence[tuple[int, int, int]]) -> None:
        """The leader has answered with (serial, term, index) of forwarded commands."""
        self.busy = False
        where = {serial: (term, index) for serial, term, index in places}
        for submission in list(self.pending):
            found = where.get(submission.serial)
            if found is not None:
                self.pending.remove(submission)
                self._placed_at(submission, *found)
        self.flush()
        self._send_held_reads()

    def _placed_at(self, submission: Submission, term: int, index: int) -> None:
        if index == 0:
            submission.report(submission, "unknown", ("overtaken",))
            return
        if term == self.node.term and (not self.waiting or self.waiting[-1].last < index):
            self.waiting.append(submission)
        else:
            self.astray.append(submission)
        submission.indexed(term, index)

    def seen(self, first: int, entries: Sequence[Entry]) -> None:
        """Entries were appended to this peer's log. They may be its own, and the leader's answer may be lost."""
        for index, (term, _, ident) in enumerate(entries, first):
            if ident is not None and ident[0] == self.client:
                for submission in self.pending:
                    if submission.serial == ident[1]:
                        self.pending.remove(submission)
                        self._placed_at(submission, term, index)
                        break
        self._send_held_reads()

    def cut(self) -> None:
        """Entries were removed from this peer's log, or may be."""
        self.astray += self.waiting
        self.waiting.clear()

    def confirmed(self, number: int, index: int, applied: int) -> None:
        """The leader has confirmed the read index of a strong query."""
        reading = self.reads.get(number)
        if reading is None or reading.index >= 0:
            return
        reading.index = index
        if index <= applied:
            del self.reads[number]
            reading.ready()

    # -- outcomes ----------------------------------------------------------------------------------------------

    def applied(self, index: int, results: Sequence[Any] | None = None) -> None:
        """Everything up to ``index`` is applied here: end the requests whose outcome is certain now.

        ``results``: what the machine returned for the last entries."""
        waiting, log = self.waiting, self.node.log
        if results:
            first = index + 1 - len(results)
            for submission in (*waiting, *self.astray):
                if submission.index <= index and submission.last >= first:
                    before = first - submission.index  # results from there on are replaced
                    submission.results[max(before, 0) :] = results[max(-before, 0) : submission.last + 1 - first]
        done = 0
        while done < len(waiting) and waiting[done].last <= index:
            done += 1
        reached, waiting[:done] = waiting[:done], []
        for submission in reached:
            last = submission.last
            if log.base < last <= log.last and log.entries[last - log.base - 1][0] == submission.term:
                submission.report(submission, "committed", ())
            else:
                self._judge(submission, index)
        if self.astray:
            astray, self.astray = self.astray, []
            for submission in astray:
                self._judge(submission, index)
        if self.reads:
            for reading in [r for r in self.reads.values() if 0 <= r.index <= index]:
                del self.reads[reading.number]
                reading.ready()
        if self.admin and self._is_done(self.admin[0]):
            self._send_admin()

    def _judge(self, submission: Submission, applied: int) -> None:
        """Compare the entry at the submission's index with what it should be."""
        log, last = self.node.log, submission.last
        term = log.known_term_at(last)
        if term == submission.term:
            if last <= applied:
                submission.report(submission, "committed", ())
            else:
                self.astray.append(submission)
        elif term < 0 and last <= log.base:
            submission.report(submission, "unknown", ("snapshot_installed",))
        elif last <= applied or log.term_at(applied) > submission.term:  # no later leader can hold it (Raft 5.4.3)
            self._overwritten(submission, applied)
        else:
            self.astray.append(submission)

    def _overwritten(self, submission: Submission, applied: int) -> None:
        """Other entries are committed at its indexes, or at the last of them."""
        log, index = self.node.log, submission.index
        winner = int(log.known_term_at(min(submission.last, applied)))
        # a long batch is sent in parts: the first ones may be committed
        while log.known_term_at(index) == submission.term:
            index += 1
        submission.kept = index - submission.index
        if submission.index <= log.base and log.known_term_at(submission.index) < 0:
            submission.report(submission, "unknown", ("snapshot_installed",))
        elif submission.sent > 1 and not submission.kept:
            submission.index, submission.results = 0, []  # they were those of the other entries
            self.pending.insert(0, submission)
            self.flush()
        else:
            # under bonded quorum another history can still win, and that may hold it
            outcome = "unknown" if submission.sent > 1 or self.node.config.bonded else "lost"
            submission.report(
                submission, outcome, ("overwritten" if submission.index <= applied else "overwritten_before", winner)
            )


def _give_up(submission: Submission, why: Reason) -> None:
    submission.report(submission, "unknown" if submission.sent else "offline", why)
