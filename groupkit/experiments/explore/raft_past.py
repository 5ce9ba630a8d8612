"""Remembers the leaders and committed entries on each path of a search, as ``RaftMemory`` does in a cluster.

The invariants in ``RAFT_SAFETY`` see one state at a time. On their own, they would miss a second leader of a term if
the first has stepped down, or the loss of an entry whose commit a crash has forgotten. Each state of a search therefore
includes the number of a *record* of earlier leaders and commits. ``Space`` extends the record in each step, and
``Judge`` compares the nodes with it.

A record does not say in which order its facts were added, or who committed an entry. It therefore adds few states, and
events at different peers still commute, which ``Space.expand`` relies on.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from groupkit.cluster.invariant_checks.safety_history import is_inspected
from groupkit.experiments.explore.models.copies import content
from groupkit.experiments.explore.models.model import Numbers, ProtocolModel
from groupkit.invariants import (
    OF_RAFT,
    acts_as_leader,
    committed_entries_equal,
    leader_has_committed_entries,
    log_up_to,
    logs_differ,
    one_leader_a_term,
)
from groupkit.nodes.node import Nodes
from groupkit.plain import short_repr

Group = tuple[str, ...]  # the peers of a named group, or () if the cluster has no named groups
Conflict = tuple[Callable[..., Any], str]  # a violated invariant, and the violation's message


class _Leader(NamedTuple):
    group: Group
    term: Any
    peer: str


class _Commit(NamedTuple):
    group: Group
    at: int  # the entry's index
    entry: int  # the entry's number in ``RaftPast._entries``


class _Record(NamedTuple):
    leaders: frozenset[_Leader]
    # The lowest term in which a peer knew of each commit, or None if Leader Completeness is not checked.
    commits: dict[_Commit, Any]


class RaftPast:
    """The records of one search, for the invariants of ``RAFT_SAFETY`` that are in ``checks``.

    The parameters ``record`` and ``local`` are the numbers of a record and of a peer's local state. Record 0 is empty.
    """

    def __init__(self, model: ProtocolModel, checks: Sequence[Callable[..., Any]]) -> None:
        self._model = model
        self._checks = checks
        self._entries = Numbers()
        self._records = Numbers()
        self._number_of(_Record(frozenset(), {}))
        # These caches are keyed by ``local``, or by ``(record, local)``.
        self._facts: dict[int, _Record] = {}
        self._extended: dict[tuple[int, int], int] = {}
        self._conflicts: dict[tuple[int, int], tuple[Conflict, ...]] = {}

    def extended(self, record: int, local: int) -> int:
        """Returns ``record`` with the leadership and the commits of ``local`` added."""
        if (record, local) not in self._extended:
            earlier, new = self._records.values[record], self._facts_of(local)
            commits = dict(earlier.commits)
            for commit, term in new.commits.items():
                terms = [known for known in (commits.get(commit), term) if known is not None]
                commits[commit] = min(terms, default=None)
            self._extended[record, local] = self._number_of(_Record(earlier.leaders | new.leaders, commits))
        return self._extended[record, local]

    def conflicts(self, record: int, local_states: Iterable[int]) -> list[Conflict]:
        """Returns the contradictions between ``record`` and these local states."""
        found: list[Conflict] = []
        for local in local_states:
            if (record, local) not in self._conflicts:
                self._conflicts[record, local] = tuple(self._find_conflicts(self._records.values[record], local))
            found += self._conflicts[record, local]
        return found

    def _number_of(self, record: _Record) -> int:
        terms = frozenset((commit, self._key_of(term)) for commit, term in record.commits.items())
        return self._records.number_of((record.leaders, terms), record)

    def _key_of(self, value: Any) -> Any:
        return content(value, {}, self._model.shared)

    # Reading one node.

    def _facts_of(self, local: int) -> _Record:
        if local not in self._facts:
            node = self._model.view(local)
            self._facts[local] = _Record(self._leadership_of(node), self._commits_of(node))
        return self._facts[local]

    def _leadership_of(self, node: Any) -> frozenset[_Leader]:
        if one_leader_a_term in self._checks and self._is_inspected(node, ("role", "term")) and acts_as_leader(node):
            return frozenset([_Leader(_group_of(node), node.term, node.id)])
        return frozenset()

    def _commits_of(self, node: Any) -> dict[_Commit, Any]:
        needs_terms = leader_has_committed_entries in self._checks
        if not needs_terms and committed_entries_equal not in self._checks:
            return {}
        if not self._is_inspected(node, OF_RAFT, ("log", "committed")) or not isinstance(node.committed, int):
            return {}
        term = getattr(node, "term", None) if needs_terms else None
        entries = log_up_to(node, max(node.committed, 0))
        numbers = [self._entries.number_of(self._key_of(entry), entry) for entry in entries]
        return {_Commit(_group_of(node), index, number): term for index, number in enumerate(numbers, 1)}

    def _is_inspected(self, node: Any, *choices: tuple[str, ...]) -> bool:
        """Whether the invariants read ``node``. That depends on which attributes the other nodes start with."""
        if all(hasattr(node, name) for name in OF_RAFT):
            return True
        model = self._model
        starts = [model.outcome(-1, start) for start in model.starts(()) if start.peer != node.id]
        others = [model.view(start.state) for start in starts if not start.error]
        return is_inspected(node, Nodes([node, *others]), *choices)

    # Comparing one node with a record.

    def _find_conflicts(self, record: _Record, local: int) -> Iterator[Conflict]:
        node, facts = self._model.view(local), self._facts_of(local)
        for own in facts.leaders:
            others = record.leaders - {own}
            if rivals := [other.peer for other in others if (other.group, other.term) == (own.group, own.term)]:
                yield _conflict(one_leader_a_term, f"{node.id} leads in term {node.term}, as {min(rivals)} did")

        commits = sorted(commit for commit in record.commits if commit.group == _group_of(node))
        if committed_entries_equal in self._checks:
            for index, entry in self._missing(node, [commit for commit in commits if commit.at <= len(facts.commits)]):
                now = short_repr(log_up_to(node, index)[-1])
                why = f"{node.id} has committed {now} at index {index}, where {entry} had been committed"
                yield _conflict(committed_entries_equal, why)

        with_terms = [commit for commit in commits if record.commits[commit] is not None]
        if with_terms and self._is_inspected(node, OF_RAFT) and acts_as_leader(node):
            required = [commit for commit in with_terms if record.commits[commit] <= node.term]
            for index, entry in self._missing(node, required):
                why = f"{node.id} leads in term {node.term} without {entry}, which had been committed at index {index}"
                yield _conflict(leader_has_committed_entries, why)

    def _missing(self, node: Any, commits: Iterable[_Commit]) -> Iterator[tuple[int, str]]:
        """Yields the index and the text of each of these committed entries that is not in the log of ``node``."""
        for _, index, number in commits:
            entry = self._entries.values[number]
            if logs_differ([entry], list(log_up_to(node, index)[index - 1 :]), node):
                yield index, short_repr(entry)


def _group_of(node: Any) -> Group:
    return tuple(node.peers) if getattr(node, "groups", None) else ()


def _conflict(check: Callable[..., Any], why: str) -> Conflict:
    return check, f"{check.__name__} does not hold: {why}"
