"""``Group``: what one peer knows of its group, and its commands and queries."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cache, partial
from typing import TYPE_CHECKING, Any

from groupkit.arguments import seconds
from groupkit.cluster import html_tables, status
from groupkit.cluster.errors import CommandError, NoCommands, as_timeout, command_error
from groupkit.cluster.groups import queries, voters
from groupkit.cluster.groups.bonds import Bonds
from groupkit.cluster.run import timeline_of
from groupkit.plain import Names, PeerId, Reason, checked, copied, short_repr
from groupkit.raft.machine import check_command
from groupkit.raft.protocol import LEADER, LOG
from groupkit.raft.requests import Submission
from groupkit.raft.types import Consistency, Cursor, GroupId, Index, IndexRange, Term
from groupkit.runtime.futures import Wait, app_has_ended, set_timeout
from groupkit.runtime.handles import Handle
from groupkit.timeline.sentences import reason_text

if TYPE_CHECKING:
    from groupkit.cluster.groups.member import Member
    from groupkit.cluster.groups.queries import QueryResult
    from groupkit.cluster.status import Status
    from groupkit.cluster.waits.when import When
    from groupkit.raft.config import ConsensusConfig
    from groupkit.timeline.timeline import Timeline


class Group(Handle):
    """One peer's view of a group that it has joined. It stays valid after a kill: the role is "down" then.

    >>> group = Cluster(3, machine=Counter)["b"].group
    >>> (await group.execute(Counter.Increment(5))).result
    5
    >>> (await group.query(Counter.Value())).result
    5
    """

    __slots__ = ("__weakref__", "_host", "_member", "network")

    def __init__(self, network: Any, member: Member) -> None:
        self.network = network  # the ``Network`` or ``Cluster``
        self._member = member
        self._host = member.host

    @property
    def _down(self) -> bool:
        return not self._host.process.alive or bool(self._member.ended)

    # -- look: these never wait

    def id(self) -> GroupId:
        """The identity of the group. Peers with another key, configuration or machine signature have another one."""
        return self._host.group

    def peer_id(self) -> PeerId:
        """This peer."""
        return PeerId(self._host.id)

    def status(self) -> Status:
        """Role, term, leader, online, committed, log position and bonds of this peer now, as one frozen value."""
        return status.of_peer(self._host, self._down)

    def leader(self) -> PeerId | None:
        """The leader that this peer follows now, or this peer itself if it leads. None while it knows no leader, is a
        candidate, or is down."""
        leader = None if self._down else self._host.node.leader
        return None if leader is None else PeerId(leader)

    def is_leader(self) -> bool:
        """Whether this peer leads; False while it is down."""
        return not self._down and self._host.node.role == LEADER

    def role(self) -> str:
        """ "follower", "candidate", "leader", "observer" or "down"."""
        return "down" if self._down else self._host.node.role

    def term(self) -> Term:
        """The newest term this peer has seen; of a peer that is down, the one on its disk."""
        return Term(self._host.node.term)

    def committed(self) -> Index:
        """The last index that this peer knows to be committed, and has applied; 0 while it is down."""
        return Index(0 if self._down else self._host.replica.applied)

    def log_position(self) -> Cursor:
        """Term and index of the last entry in this peer's log, committed or not."""
        log = self._host.node.log
        return Cursor(log.last_term, log.last)

    def bonds(self) -> Bonds:
        """The peers that this peer is connected with: a live view."""
        return Bonds(self)

    def config(self) -> ConsensusConfig:
        """The consensus configuration."""
        return self._host.spec.config

    def is_online(self) -> bool:
        """Whether this peer is in contact with its group.

        A leader: it heard from a quorum within an election timeout. A follower: it heard from its leader within an
        election timeout, and its log has everything that this leader had committed then."""
        return not self._down and self._host.online

    @property
    def timeline(self) -> Timeline:
        """Everything recorded of this group, as pandas frames."""
        return timeline_of(self._host.recorder)

    # -- wait

    def when(self) -> When:
        """Futures for what will happen to this peer: ``changed()``, ``leader_elected()``, ``leader_changed()``,
        ``leader_is(peer)``, ``is_leader()``, ``is_follower()``, ``online()``, ``offline()`` and ``voters_changed()``.

        ``committed()`` and ``log()`` have ``reaches(index)``, ``advanced()``, ``reverted()`` and ``changed()``.
        ``async for`` gives every status, ``latest()`` the newest one."""
        from groupkit.cluster.waits.when import When  # it needs this module

        return When(self)

    # -- commands and queries

    def execute(self, command: Any, *, timeout: float | None = None) -> Wait[Index]:
        """Submit a command now. Done when it is committed and applied on this peer. It gives the command's index, whose
        ``.result`` is what the machine's ``apply`` returned: ``(await group.execute(command)).result``.

        A follower forwards it to the leader. ``timeout`` is in virtual seconds. This is a future, so it needs no
        ``create_task``: to wait for several, use ``asyncio.gather(...)``.
        Raises ``Offline``, ``CommandLost``, ``OutcomeUnknown``, ``ApplyFailed``, ``DiskFailed`` or ``GroupTerminated``.
        A command that is not plain data, or that the machine does not take, is a ``TypeError`` at the call.
        """
        return self._submit("execute", (command,), feed=False, many=False, timeout=timeout)

    def execute_many(self, commands: Iterable[Any], *, timeout: float | None = None) -> Wait[IndexRange]:
        """As ``execute``, for several commands. They get contiguous indexes in their order, and ``.results``."""
        return self._submit("execute_many", _batch(commands), feed=False, many=True, timeout=timeout)

    def feed(self, command: Any, *, timeout: float | None = None) -> Wait[Index]:
        """Submit a command now. Done when the leader has given it an index: not committed yet, it may still be lost."""
        return self._submit("feed", (command,), feed=True, many=False, timeout=timeout)

    def feed_many(self, commands: Iterable[Any], *, timeout: float | None = None) -> Wait[IndexRange]:
        """As ``feed``, for several commands. They get contiguous indexes in their order."""
        return self._submit("feed_many", _batch(commands), feed=True, many=True, timeout=timeout)

    def query(
        self, query: Any, consistency: Consistency | str = Consistency.STRONG, *, timeout: float | None = None
    ) -> Wait[QueryResult]:
        """Ask the state machine.

        WEAK: this peer's own machine answers at once, in any role. STRONG: the answer is linearizable; the leader first
        confirms with a quorum that it still leads (diss. 6.4). ``timeout`` is in virtual seconds. Raises ``QueryError``
        or ``GroupTerminated``."""
        if app_has_ended():
            return self._member.wait("query()")
        return queries.ask(self._member, query, consistency, timeout)

    # -- voters and leadership

    def voters(self) -> Names:
        """The peers whose votes count, as this peer believes: the newest set in its log, committed or not."""
        if self.config().bonded:
            raise voters.bonded("voters()")
        return self._host.node.voters

    def add_voter(self, peer: Any, *, timeout: float | None = None) -> Wait[None]:
        """Give a peer of the group a vote. Done when the change is committed and known here.

        The leader waits until the peer has received the log. ``ChangeFailed`` if it does not answer or catch up. Can be
        called at any peer; a second change waits for the first. Other errors are those of ``execute``."""
        return voters.change(self._member, "add_voter", [peer], [], timeout)

    def remove_voter(self, peer: Any, *, timeout: float | None = None) -> Wait[None]:
        """Take the vote of a peer, which continues as an observer. A leader that is removed steps down."""
        return voters.change(self._member, "remove_voter", [], [peer], timeout)

    def change_voters(
        self, add: Iterable[Any] = (), remove: Iterable[Any] = (), *, timeout: float | None = None
    ) -> Wait[None]:
        """Several changes at once. In between, a majority of the old voters and one of the new ones must agree (joint
        consensus)."""
        return voters.change(self._member, "change_voters", add, remove, timeout)

    def transfer_leadership(self, peer: Any, *, timeout: float | None = None) -> Wait[PeerId]:
        """Let ``peer`` take over as the leader. Done when it leads; the result is the new leader.

        The present leader takes no commands until then; they wait. If ``peer`` has not won after an election timeout,
        the leader continues, and ``TransferFailed`` says why."""
        return voters.administer(self._member, (), (), self._member.name(peer), timeout)

    def leave(self) -> Wait[None]:
        """Leave the group now. Everything that is pending at this peer raises ``GroupTerminated``."""
        member, host = self._member, self._host
        member.check_call("leave()")
        member.run.journal("leave", host.id)
        host.record("leave")
        host.left = True
        member.end()
        host.requests.close(("left_group",))  # before the bonds: alone, a leader with bonded quorum would commit
        host.leave(("left_group",))
        host.spec.disk.close()
        member.run.touched()
        wait: Wait[None] = Wait(member.run.pump, f"leave() of {host.id}")
        wait.resolve(None)
        return wait

    def _submit(self, verb: str, given: Sequence[Any], *, feed: bool, many: bool, timeout: float | None) -> Wait[Any]:
        if not given:
            raise NoCommands(f"{verb}([]) has nothing to do: hand in at least one command")
        if len(given) == 1:
            only = checked(given[0])
            commands = given if only is given[0] and type(given) is tuple else (only,)
        else:
            commands = tuple([checked(command) for command in given])
        host = self._host
        for command in given:
            check_command(host.replica.machine, command)
        after = None if timeout is None else seconds(timeout, "timeout")
        member, run = self._member, self._member.run
        pump = run.pump
        if host.left:
            member.check_call(verb)
        pump.check_caller(verb)
        wait: Wait[Any] = Wait(pump, _call(verb, host.id))
        wait.obstacle = member.obstacle
        if app_has_ended():
            return wait
        run.journal_request("submit", host.id, verb, commands, timeout=after)
        if not host.process.alive:
            wait.fail(command_error("offline", f"{host.id} is down", given, host))
            return wait
        number = run.next_number()
        submission = Submission(number, commands, partial(self._report, wait, given, feed, many))
        host.record("command", number, "submitted", (len(commands), commands))
        if after is not None:
            self._set_timeout(wait, submission, given, after)
        host.submit(submission)
        run.touched()
        return wait

    def _report(
        self,
        wait: Wait[Any],
        given: Sequence[Any],
        feed: bool,
        many: bool,
        submission: Submission,
        event: str,
        why: Reason,
    ) -> None:
        """Record what has become of commands, and resolve the future of their caller."""
        host, number = self._host, submission.number
        if event != "indexed" and event != "committed":
            host.record("command", number, event, why)
            self._member.fail(wait, self._error(submission, given, event, reason_text(why)))
            return
        first, count = submission.index, len(submission.commands)
        place = (submission.term, first, count)
        host.record("command", number, event, place)
        if event == "committed" and host.recorder is not None and len(submission.results) == count:
            host.recorder.results[number] = tuple(map(copied, submission.results))  # the client may change its own
        if event == "committed" and host.acked is not None:  # bonded quorum
            host.acked.add(number, place, (host.requests.client, submission.serial + count - 1))
        if feed is (event == "indexed"):
            result: Any
            if many:
                result = IndexRange(first, submission.last, submission.results)
            else:
                result = int.__new__(Index, first)  # an index of the log needs no check
                if not feed:
                    result.results = submission.results
            if feed and host.node.news & LOG:  # this peer leads, and has not written them to its disk yet
                host.on_written.append(partial(wait.resolve, result))
            else:
                wait.resolve(result)

    def _error(self, submission: Submission, given: Sequence[Any], outcome: str, why: str) -> CommandError:
        kept = submission.kept
        if kept:
            why = f"{why}; the first {kept} of {len(given)} are committed, and not among these"
        return command_error(outcome, why, given[kept:], self._host)

    def _set_timeout(self, wait: Wait[Any], submission: Submission, given: Sequence[Any], after: float) -> None:
        member = self._member

        def give_up() -> BaseException:
            outcome = "unknown" if submission.sent else "offline"
            why = "no_answer", after
            member.withdraw(submission.number, outcome, why)
            known = f"{reason_text(why)}; {member.describe()}"
            return as_timeout(self._error(submission, given, outcome, known))

        set_timeout(member.run.pump, wait, after, give_up)

    def __repr__(self) -> str:
        return f"<Group {self.id().short()} at {self._member.describe()}>"

    def _repr_html_(self) -> str:
        return html_tables.of_group(self._host, self._member.ended)


def member_of(group: Group) -> Member:
    """What is behind a group, for ``when.py``."""
    return group._member


# -- helpers


@cache
def _call(verb: str, peer: str) -> str:
    return f"{verb}() on {peer}"


def _batch(commands: Iterable[Any]) -> list[Any]:
    if isinstance(commands, str | bytes | dict) or not isinstance(commands, Iterable):
        raise TypeError(f"several commands are handed in as a list, not as {short_repr(commands)}")
    return list(commands)
