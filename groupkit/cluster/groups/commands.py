"""The way of a command from ``Group.execute`` or ``feed``, or from a simulated client, to its result.

The peer's host gets a *submission*, and calls its methods when the commands have an index, are committed, or have
failed. Each submission records these steps (``_Recorded``). Then it passes them on:

- A ``_Call``, which ``submit`` makes for a method of ``Group``, ends its future. It is an ``_Execute`` or a ``_Feed``.
- A ``ClientWrite`` calls back the client of ``cluster.client()``, which runs inside the simulation and has no futures.

This code runs for every command. So it appends its rows directly, and names a base class in place of ``super()``, which
takes longer than most of these methods.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Literal

from groupkit.cluster.errors import CommandError, as_timeout, command_error
from groupkit.cluster.run import record_offline
from groupkit.internal.arguments import seconds
from groupkit.plain import Reason, checked, copied
from groupkit.raft.machine import check_command
from groupkit.raft.protocol import LOG
from groupkit.raft.requests import ClientSubmission
from groupkit.raft.types import Index, IndexRange
from groupkit.runtime.apps.context import app_has_ended, unwatched
from groupkit.runtime.futures import RevealingWait, Wait, set_timeout
from groupkit.runtime.reactions import ANSWER
from groupkit.runtime.stop_button import indivisible
from groupkit.timeline.sentences import reason_text

if TYPE_CHECKING:
    from groupkit.cluster.groups.group import Group
    from groupkit.cluster.groups.member import Member
    from groupkit.raft.host import RaftHost

Verb = Literal["execute", "execute_many", "feed", "feed_many"]
Commands = tuple[Any, ...]


@unwatched
@indivisible("run.pump")
def submit(member: Member, group: Group, verb: Verb, given: Commands, timeout: float | None) -> Wait[Any]:
    """Check the commands that the method ``verb`` of ``group`` was ``given``, submit them, and return their future."""
    host, run = member.host, member.run

    try:
        # ``commands`` has the form for the log. Errors carry the user's own objects, which are in ``given``.
        if len(given) == 1:
            only = checked(given[0])
            commands = given if only is given[0] else (only,)
        else:
            commands = tuple([checked(command) for command in given])
        for command in given:
            check_command(host.replica.machine, command)
        if timeout is not None:
            timeout = seconds(timeout, "timeout")
    except Exception:
        run.pump.note_call()  # Otherwise ``check_call`` does it, and twice would slow down each command.
        raise
    member.check_call(verb)

    wait: Wait[Any] = RevealingWait(run.pump, f"{verb}() on {host.id}", ANSWER)
    wait.obstacle = member.obstacle  # It explains why the wait cannot end, such as by a lost majority.
    if app_has_ended():  # The calls of an app on a killed peer have no effect.
        return wait

    run.journal_request("submit", (host.id, verb, commands), timeout)
    if not host.process.alive:
        record_offline(host, commands)
        member.fail(wait, command_error("offline", f"{host.id} is down", given, host))
        return wait

    number = run.next_number()
    call = _CALL_CLASSES[verb](number, commands, member, group, verb, given, wait)
    if host.recorder is not None:
        host.recorder.rows.append((run.world.now, "command", host.id, number, "submitted", (len(commands), commands)))
    if timeout is not None:
        set_timeout(run.pump, wait, timeout, partial(call.give_up, timeout))

    host.submit(call)
    run.touched()
    return wait


class _Recorded(ClientSubmission):
    """A submission that records its steps at ``host``, which a subclass sets."""

    __slots__ = ("host",)
    host: RaftHost

    def on_indexed(self) -> None:
        host = self.host
        if host.recorder is not None:
            host.recorder.rows.append((host.world.now, "command", host.id, self.number, "indexed", self.place))

    def on_committed(self) -> None:
        host, recorder = self.host, self.host.recorder
        results, count = self.results, len(self.commands)
        if recorder is not None:
            recorder.rows.append((host.world.now, "command", host.id, self.number, "committed", self.place))
            # Results are missing if a snapshot has brought the commands. They are copied: a user may change them.
            if len(results) == count:
                recorder.results[self.number] = (copied(results[0]),) if count == 1 else tuple(map(copied, results))

        # Only with quorum "bonded" can a committed entry be lost. ``acked`` exists then, and records such a loss.
        if host.acked is not None:
            last_ident = (host.requests.client, self.serial + count - 1)
            host.acked.add(self.number, self.place, last_ident)

    def on_failed(self, outcome: str, why: Reason) -> None:
        self.host.record("command", self.number, outcome, why)


class _Call(_Recorded):
    """The submission of the commands that the method ``verb`` of a group was ``given``. It ends the future ``wait``."""

    __slots__ = ("given", "group", "member", "verb", "wait")

    def __init__(
        self, number: int, commands: Commands, member: Member, group: Group, verb: Verb, given: Commands,
        wait: Wait[Any],
    ) -> None:  # fmt: skip
        ClientSubmission.__init__(self, number, commands)
        self.host = member.host
        self.member = member
        self.group = group  # It is never read. It keeps the cluster alive while the user holds only the future.
        self.verb = verb
        self.given = given
        self.wait = wait

    def on_failed(self, outcome: str, why: Reason) -> None:
        _Recorded.on_failed(self, outcome, why)
        self.member.fail(self.wait, self._error(outcome, reason_text(why)))

    def give_up(self, timeout: float) -> BaseException:
        """Withdraw the commands, since ``timeout`` seconds have passed. Returns the error for the future."""
        outcome = self.outcome_without_answer
        why = ("no_answer", timeout)
        self.member.withdraw(self.number, outcome, why)

        explanation = f"{reason_text(why)}; {self.member.describe()}"
        return as_timeout(self._error(outcome, explanation))

    def _error(self, outcome: str, why: str) -> CommandError:
        """Returns the error for those commands that are not known to be committed."""
        if self.kept:
            why = f"{why}; the first {self.kept} of {len(self.given)} are committed, and not among these"
        return command_error(outcome, why, self.given[self.kept :], self.host)


class _Execute(_Call):
    """A call of ``execute`` or ``execute_many``. Its future is done when the commands are committed."""

    __slots__ = ()

    def on_committed(self) -> None:
        _Recorded.on_committed(self)
        if self.verb == "execute":
            index = int.__new__(Index, self.index)  # This skips the check in ``Index()``: an index of the log is valid.
            index.results = self.results
            self.wait.resolve(index)
        else:
            self.wait.resolve(IndexRange(self.index, self.last, self.results))


class _Feed(_Call):
    """A call of ``feed`` or ``feed_many``. Its future is done when the commands are in the log of a leader."""

    __slots__ = ()

    def on_indexed(self) -> None:
        _Recorded.on_indexed(self)
        result = Index(self.index) if self.verb == "feed" else IndexRange(self.index, self.last, self.results)
        if self.host.node.news & LOG:  # This peer leads, and has not written the entries to its disk yet.
            self.host.on_written.append(partial(self.wait.resolve, result))
        else:
            self.wait.resolve(result)


_CALL_CLASSES: Final = {"execute": _Execute, "execute_many": _Execute, "feed": _Feed, "feed_many": _Feed}


class ClientWrite(_Recorded):
    """One command of a simulated client. ``report`` gets "indexed", and then "committed" or a failure's outcome."""

    __slots__ = ("report",)

    def __init__(self, number: int, command: Any, host: RaftHost, report: Callable[[str], None]) -> None:
        ClientSubmission.__init__(self, number, (command,))
        self.host = host
        self.report = report

    def on_indexed(self) -> None:
        _Recorded.on_indexed(self)
        self.report("indexed")

    def on_committed(self) -> None:
        _Recorded.on_committed(self)
        self.report("committed")

    def on_failed(self, outcome: str, why: Reason) -> None:
        _Recorded.on_failed(self, outcome, why)
        self.report(outcome)

    def give_up(self, timeout: float) -> None:
        """Withdraw the command, since ``timeout`` seconds have passed. That is recorded, but not reported."""
        _Recorded.on_failed(self, self.outcome_without_answer, ("no_answer", timeout))
        self.host.withdraw(self)
