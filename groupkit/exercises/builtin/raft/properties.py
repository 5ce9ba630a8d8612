"""The properties that must hold in every run of a student's Raft."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from groupkit.exercises.trial import Mistake
from groupkit.plain import short_repr

Entry = tuple[Any, ...]  # (term, command)


def names_of(names: Iterable[Any]) -> str:
    """The names as text: "a, b and c"."""
    *some, last = sorted(names)
    return f"{', '.join(some)} and {last}" if some else str(last)


def check_form(node: Any) -> None:
    """``Mistake`` if an attribute does not have the form that the task asks for."""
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


class History:
    """The logs of all servers, and what was committed. It is the first invariant of a run: the properties below look
    only at what it has found ``changed``."""

    def __init__(self) -> None:
        self.logs: dict[str, list[Entry]] = {}  # as they were seen last, also those of servers that are down
        self.committed: list[Entry] = []
        self.by: list[tuple[str, int]] = []  # who committed each entry first, and its term then
        self.changed: list[Any] = []  # the nodes that the last event has changed
        self.known = 0  # how many entries were committed before it
        self._states: dict[str, Any] = {}

    def __call__(self, nodes: Any) -> None:
        self.changed = []
        self.known = len(self.committed)
        for node in nodes:
            log = node.log
            state = node.role, node.term, node.committed, log and (len(log), log[-1])
            if self._states.get(node.id) != state:
                check_form(node)
                self._states[node.id] = state
                self.logs[node.id] = [tuple(entry) for entry in log]
                self.changed.append(node)
        for node in self.changed:
            for entry in self.logs[node.id][len(self.committed) : node.committed]:
                self.committed.append(entry)
                self.by.append((node.id, node.term))

    def who_has(self, index: int) -> list[str]:
        """The servers that have stored the committed entry at this index."""
        entry = self.committed[index - 1 : index]
        return [name for name, log in self.logs.items() if log[index - 1 : index] == entry]


class ElectionSafety:
    """At most one leader can be elected in a term (5.2)."""

    __name__ = "Election Safety"

    def __init__(self, history: History) -> None:
        self.history = history
        self.leaders: dict[int, str] = {}  # term -> who led it

    def __call__(self, nodes: Any) -> None:
        for node in self.history.changed:
            if node.role == "leader" and self.leaders.setdefault(node.term, node.id) != node.id:
                raise AssertionError(f"{self.leaders[node.term]} and {node.id} both led in term {node.term}")


class StateMachineSafety:
    """What is committed is the same on all servers, and a majority has stored it from then on (5.3, 5.4.3)."""

    __name__ = "State Machine Safety"

    def __init__(self, history: History) -> None:
        self.history = history

    def __call__(self, nodes: Any) -> None:
        history = self.history
        for node in history.changed:
            log = history.logs[node.id]
            if node.committed > len(log):
                raise AssertionError(f"{node.id} has committed index {node.committed}, but its log ends at {len(log)}")
            if log[: node.committed] != history.committed[: node.committed]:
                self._differs(node.id, log)
        if history.changed and history.committed:
            for index in range(min(history.known + 1, len(history.committed)), len(history.committed) + 1):
                self._check_majority(index, len(nodes[0].peers))

    def _check_majority(self, index: int, servers: int) -> None:
        history = self.history
        stored = history.who_has(index)
        if 2 * len(stored) > servers:
            return
        only = f"of {servers} servers only {names_of(stored)}" if stored else f"none of {servers} servers"
        if index > history.known:
            raise AssertionError(
                f"{history.by[index - 1][0]} has committed index {index}, but {only} had stored the entry"
            )
        raise AssertionError(
            f"{history.changed[0].id} no longer has the entry at index {index}, which was committed: {only} "
            f"{'have' if len(stored) > 1 else 'has'} it now"
        )

    def _differs(self, name: str, log: list[Entry]) -> None:
        history = self.history
        index = next(index for index, entry in enumerate(history.committed) if log[index] != entry)
        raise AssertionError(
            f"at index {index + 1}, {history.by[index][0]} has committed {history.committed[index]}, and {name} has "
            f"committed {log[index]}"
        )


class LeaderCompleteness:
    """What is committed is in the log of every leader of a later term (5.4)."""

    __name__ = "Leader Completeness"

    def __init__(self, history: History) -> None:
        self.history = history

    def __call__(self, nodes: Any) -> None:
        history = self.history
        for node in history.changed if history.known == len(history.committed) else nodes:
            if node.role == "leader" and history.logs[node.id][: len(history.committed)] != history.committed:
                self._check(node)

    def _check(self, node: Any) -> None:
        log = self.history.logs[node.id]
        for index, (entry, (peer, term)) in enumerate(zip(self.history.committed, self.history.by)):
            if term < node.term and log[index : index + 1] != [entry]:
                raise AssertionError(
                    f"{node.id} leads in term {node.term}, but its log lacks command {entry[1]} of term {entry[0]}, "
                    f"which {peer} had committed at index {index + 1} in term {term}"
                )


def check_answers(operations: Iterable[Any], committed: list[Entry]) -> None:
    """``Mistake`` if a client was answered with an index at which its command is not committed."""
    for one in operations:
        index = one.output
        if one.ret is None or index is None:
            continue
        if type(index) is not int or not 1 <= index <= len(committed):
            raise Mistake(
                f"the client of command {one.input} was answered {short_repr(index)}, but no command was committed at "
                "such an index"
            )
        if committed[index - 1][1] != one.input:
            raise Mistake(
                f"the client of command {one.input} was answered that it is committed at index {index}, but there is "
                f"command {committed[index - 1][1]}: the entry of another leader took its place"
            )
