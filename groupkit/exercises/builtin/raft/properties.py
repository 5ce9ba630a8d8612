"""The safety properties that must hold in every test of a student's Raft.

They are checked as invariants after each event. ``LogHistory`` runs first and records what the event changed, so that
the other invariants only need to examine those changes. Numbers such as 5.2 refer to sections of the Raft paper.
"Five safety checkers" in design.md compares these checks with groupkit's others.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from groupkit.exercises.trial import Mistake
from groupkit.internal.wording import listed
from groupkit.plain import short_repr

Entry = tuple[Any, ...]  # (term, command)


def names_of(names: Iterable[Any]) -> str:
    """Formats the names as a sorted list, such as "a, b and c"."""
    return listed(map(str, sorted(names)))


def _entry_text(entry: Entry) -> str:
    term, command = entry
    return f"the command {command} of term {term}"


def check_form(node: Any) -> None:
    """Raises ``Mistake`` if a node's attribute does not have the type or structure that the task requires."""
    if type(node.term) is not int:
        raise Mistake(f"{node.id}.term is {short_repr(node.term)}; it must be a whole number")
    log, committed = node.log, node.committed
    if type(log) is not list or not all(isinstance(entry, tuple | list) and len(entry) == 2 for entry in log):
        raise Mistake(f"{node.id}.log is {short_repr(log)}; it must be a list of (term, command)")
    if not all(type(term) is int for term, _ in log):
        raise Mistake(f"{node.id}.log is {short_repr(log)}; each entry must begin with its term, a whole number")
    if type(committed) is not int or committed < 0:
        raise Mistake(
            f"{node.id}.committed is {short_repr(committed)}; it must be the index of the last committed entry, 0 if "
            "there is none"
        )


class LogHistory:
    """Tracks the logs of all servers, and every entry that any server has committed.

    It is registered as an invariant so that it is called after each event.
    """

    __name__ = "History"  # the name shown in error messages

    def __init__(self) -> None:
        self.logs: dict[str, list[Entry]] = {}  # each server's last known log, including servers that are down
        self.committed: list[Entry] = []
        # For each entry, the first server to commit it, and that server's term at the time.
        self.committed_by: list[tuple[str, int]] = []
        self.changed: list[Any] = []  # the nodes that the last event has changed
        self.committed_before = 0  # how many entries were committed before that event
        self._states: dict[str, Any] = {}  # what was last read from each node, used to detect changes

    def __call__(self, nodes: Any) -> None:
        self.changed = []
        self.committed_before = len(self.committed)
        for node in nodes:
            log = node.log
            standing = node.role, node.term, node.committed
            if self._states.get(node.id) != (standing, log):
                check_form(node)
                self._states[node.id] = standing, list(log)
                self.logs[node.id] = [tuple(entry) for entry in log]
                self.changed.append(node)
        for node in self.changed:
            for entry in self.logs[node.id][len(self.committed) : node.committed]:
                self.committed.append(entry)
                self.committed_by.append((node.id, node.term))

    def who_has(self, index: int) -> list[str]:
        """Returns the servers that have stored the committed entry at this index."""
        entry = self.committed[index - 1 : index]
        return [name for name, log in self.logs.items() if log[index - 1 : index] == entry]


class ElectionSafety:
    """At most one leader can be elected in a term (5.2)."""

    __name__ = "Election Safety"

    def __init__(self, history: LogHistory) -> None:
        self.history = history
        self.leaders: dict[int, str] = {}  # term -> who led it

    def __call__(self, nodes: Any) -> None:
        for node in self.history.changed:
            if node.role == "leader" and self.leaders.setdefault(node.term, node.id) != node.id:
                raise AssertionError(f"{self.leaders[node.term]} and {node.id} both led in term {node.term}")


class StateMachineSafety:
    """All servers commit the same entries, and a committed entry remains stored on a majority (5.3, 5.4.3)."""

    __name__ = "State Machine Safety"

    def __init__(self, history: LogHistory) -> None:
        self.history = history

    def __call__(self, nodes: Any) -> None:
        history = self.history
        for node in history.changed:
            log = history.logs[node.id]
            if node.committed > len(log):
                raise AssertionError(f"{node.id} has committed index {node.committed}, but its log ends at {len(log)}")
            if log[: node.committed] != history.committed[: node.committed]:
                self._raise_difference(node.id, log)
        if history.changed and history.committed:
            # Each newly committed entry must be stored on a majority. If nothing new was committed, check the last
            # committed entry again, because a server that truncates its log too far loses that entry first.
            last = len(history.committed)
            for index in range(min(history.committed_before + 1, last), last + 1):
                self._check_majority(index, len(nodes[0].peers))

    def _check_majority(self, index: int, servers: int) -> None:
        history = self.history
        stored = history.who_has(index)
        if 2 * len(stored) > servers:
            return
        only = f"of {servers} servers only {names_of(stored)}" if stored else f"none of {servers} servers"
        if index > history.committed_before:
            committer, _ = history.committed_by[index - 1]
            raise AssertionError(f"{committer} has committed index {index}, but {only} had stored the entry")
        raise AssertionError(
            f"{history.changed[0].id} no longer has the entry at index {index}, which was committed: {only} "
            f"{'have' if len(stored) > 1 else 'has'} it now"
        )

    def _raise_difference(self, name: str, log: list[Entry]) -> None:
        committed = self.history.committed
        position = next(position for position, entry in enumerate(committed) if log[position] != entry)
        committer, _ = self.history.committed_by[position]
        raise AssertionError(
            f"at index {position + 1}, {committer} has committed {_entry_text(committed[position])}, and {name} has "
            f"committed {_entry_text(log[position])}"
        )


class LeaderCompleteness:
    """A committed entry is in the log of every leader of the same or a later term (5.4)."""

    __name__ = "Leader Completeness"

    def __init__(self, history: LogHistory) -> None:
        self.history = history

    def __call__(self, nodes: Any) -> None:
        history = self.history
        newly_committed = history.committed_before != len(history.committed)
        for node in nodes if newly_committed else history.changed:
            if node.role == "leader" and history.logs[node.id][: len(history.committed)] != history.committed:
                self._check(node)

    def _check(self, node: Any) -> None:
        log = self.history.logs[node.id]
        for position, (entry, (committer, term)) in enumerate(zip(self.history.committed, self.history.committed_by)):
            # An old leader that is cut off may be missing entries that were committed in later terms.
            if term <= node.term and log[position : position + 1] != [entry]:
                raise AssertionError(
                    f"{node.id} leads in term {node.term}, but its log lacks {_entry_text(entry)}, "
                    f"which {committer} had committed at index {position + 1} in term {term}"
                )


def check_answers(operations: Iterable[Any], committed: list[Entry]) -> None:
    """Raises ``Mistake`` if a client received an index at which its command is not committed."""
    for operation in operations:
        command, index = operation.input, operation.output
        if operation.ret is None or index is None:
            continue
        if type(index) is not int or not 1 <= index <= len(committed):
            raise Mistake(
                f"the client of command {command} was answered {short_repr(index)}, but no command was committed at "
                "such an index"
            )
        _, committed_command = committed[index - 1]
        if committed_command != command:
            raise Mistake(
                f"the client of command {command} was answered that it is committed at index {index}, but there is "
                f"command {committed_command}: the entry of another leader took its place"
            )
