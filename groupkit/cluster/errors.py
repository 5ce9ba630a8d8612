"""The exceptions of the public interface, and the texts of those of commands."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from groupkit.cluster.waits.obstacles import lost_majority
from groupkit.plain import opened, short_repr
from groupkit.raft.errors import CommandError as CommandError
from groupkit.raft.errors import OutcomeUnknown as OutcomeUnknown
from groupkit.raft.machine import ApplyError
from groupkit.timeline.sentences import change_text

if TYPE_CHECKING:
    from groupkit.raft.host import RaftHost
    from groupkit.raft.requests import AdminRequest
    from groupkit.raft.storage import DiskError


class Offline(CommandError):
    """No leader has received the commands: it is safe to try again."""


class CommandLost(CommandError):
    """The commands were overwritten in the log and will never be applied: it is safe to try again."""


class NoCommands(CommandError, ValueError):
    """The list of commands was empty."""


class ChangeFailed(CommandError, ValueError):
    """The voters were not changed; the text says why."""


class TransferFailed(CommandError):
    """The leadership was not handed over; the text says why."""


class ApplyFailed(CommandError):
    """The state machine of ``peer`` raised an exception in ``apply`` at ``index``, and the peer has stopped.

    If it was raised in ``snapshot`` or ``restore``, ``commands`` is empty."""

    # unpickling calls it with the text alone, and sets the attributes afterwards
    def __init__(self, text: str, commands: Sequence[Any] = (), peer: str = "", index: int = 0) -> None:
        super().__init__(text, commands)
        self.peer = peer
        self.index = index


class DiskFailed(OutcomeUnknown):
    """The disk of ``peer`` raised an exception (``__cause__``), and the peer has stopped. The text says whether the
    commands may yet commit or were never submitted."""

    def __init__(self, text: str, commands: Sequence[Any] = (), peer: str = "") -> None:
        super().__init__(text, commands)
        self.peer = peer


class Refused(CommandError):
    """A peer refused a client's request; ``reason`` is what it said."""

    def __init__(self, text: str, commands: Sequence[Any] = (), reason: Any = None) -> None:
        super().__init__(text, commands)
        self.reason = reason


class NodeFailed(Exception):
    """A handler of ``peer`` raised an exception (``__cause__``), and that peer has stopped."""

    def __init__(self, text: str, peer: str = "", handler: str = "") -> None:
        super().__init__(text)
        self.peer = peer
        self.handler = handler


class QueryError(Exception):
    """A query could not be answered."""


# What the argument ``timeout=`` ends in is a ``TimeoutError`` everywhere, and also says what is known of the call.


class OfflineTimeout(Offline, TimeoutError):
    """No leader has received the commands in time: it is safe to try again."""


class OutcomeUnknownTimeout(OutcomeUnknown, TimeoutError):
    """The commands were not committed in time. They may be applied later."""


class QueryTimeout(QueryError, TimeoutError):
    """A query was not answered in time."""


def as_timeout(error: CommandError) -> CommandError:
    """The same error as a ``TimeoutError``. One that stopped a peer stays as it is."""
    kinds: dict[type, type[CommandError]] = {Offline: OfflineTimeout, OutcomeUnknown: OutcomeUnknownTimeout}
    kind = kinds.get(type(error))
    return error if kind is None else kind(str(error), error.commands)


class GroupTerminated(Exception):
    """The peer has left the group, or the network was closed."""


class SafetyViolated(AssertionError):
    """With ``strict=True``: a safety property was violated. ``violation`` says which one, where and when."""

    def __init__(self, violation: Any) -> None:
        super().__init__(str(violation))
        self.violation = violation


# -- what they say


def command_error(outcome: str, why: str, commands: Sequence[Any], host: RaftHost) -> CommandError:
    """The error for the outcome "lost", "offline" or "unknown", or for a peer whose machine or disk has failed."""
    what = short_repr(commands[0]) if len(commands) == 1 else f"{len(commands)} commands"
    if host.failed is not None:
        return peer_failed(host, host.failed, outcome, what, commands)
    if outcome == "lost":
        return CommandLost(f"{what} is lost: {why}. It will never be applied; trying again is safe", commands)
    why += lost_majority(host)
    if outcome == "offline":
        return Offline(f"{what} was never submitted: {why}. Trying again is safe", commands)
    return OutcomeUnknown(
        f"the outcome of {what} is unknown: {why}. It may yet commit, even after a query has not seen it. To try "
        "again safely, put an id into the command, and let the machine apply each id only once",
        commands,
    )


def admin_text(add: Sequence[str], remove: Sequence[str], target: str | None) -> str:
    """What was asked for: a transfer of the leadership to ``target``, or a change of the voters."""
    return f"transfer of the leadership to {target}" if target else f"change of the voters ({change_text(add, remove)})"


def admin_error(outcome: str, why: str, request: AdminRequest, host: RaftHost) -> CommandError:
    """The error for a change of the voters or of the leader that failed, or whose outcome is not known."""
    what = admin_text(request.add, request.remove, request.target)
    if host.failed is not None:
        return peer_failed(host, host.failed, outcome, what, ())
    if outcome == "refused":
        return (TransferFailed if request.target else ChangeFailed)(f"{what} failed: {why}")
    why += lost_majority(host)
    if outcome == "offline":
        return Offline(f"{what} has reached no leader: {why}. Trying again is safe")
    return OutcomeUnknown(f"the outcome of {what} is unknown: {why}. See voters() and leader() before trying again")


def apply_failed(host: RaftHost, failed: ApplyError) -> ApplyFailed:
    """The error for a state machine that raised an exception."""
    applying = failed.call == "apply()"
    where = f"when it applied index {failed.index}, {short_repr(failed.command)}"
    if not applying:
        where = f"in {failed.call}, for the state after index {failed.index}"
    text = (
        f"{host.id} has stopped: its {type(host.replica.machine).__name__} raised {short_repr(failed.cause)} {where}"
        f"{host.replica.missing_attribute(failed.cause)}. Mend the machine; restart the peer to try again"
    )
    error = ApplyFailed(text, [opened(failed.command)] if applying else [], host.id, failed.index)
    error.__cause__ = failed.cause
    return error


def peer_failed(
    host: RaftHost, failed: ApplyError | DiskError, outcome: str, what: str, commands: Sequence[Any]
) -> CommandError:
    """The error for a peer whose machine or disk raised an exception."""
    if isinstance(failed, ApplyError):
        return apply_failed(host, failed)
    fate = f"{what} was never submitted" if outcome == "offline" else f"{what} may yet commit"
    disk, cause = type(host.spec.disk).__name__, short_repr(failed.cause)
    text = (
        f"{host.id} has stopped: its {disk} raised {cause} in {failed.call}(). "
        f"{fate}. Mend the disk, then restart the peer"
    )
    error = DiskFailed(text, commands, host.id)
    error.__cause__ = failed.cause
    return error
