"""The questions, checks and answers of lesson 17, *Paxos*."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

import groupkit
from groupkit import Node, exercises
from groupkit_lessons.base import BaseLesson, Predict
from groupkit_lessons.checks import SEE_TABLE, not_yet, own_or_solution, run_exercise, show_verdict, with_verdict

__all__ = ["Lesson", "Paxos", "Proposer", "Willing"]


Proposal = tuple[int, Any]  # a ballot and its value


class Phase1(Node):
    """The first phase of a proposer. The lesson lists this class."""

    accepted: Proposal | None
    value: Any
    chosen: Any
    promises: dict[str, Proposal | None]
    votes: set[str]
    requests: list[Any]

    shows = ("promised", "accepted", "chosen")

    def __init__(self) -> None:
        # as an acceptor:
        self.promised = 0  # the highest promised ballot
        self.accepted = None  # the last accepted (ballot, value)
        # as a proposer:
        self.ballot, self.value, self.chosen = 0, None, None
        self.promises, self.votes, self.requests = {}, set(), []

    def on_client_request(self, request: Any, value: Any) -> None:
        if self.chosen is not None:
            self.answer(request, self.chosen)
            return
        self.requests.append(request)
        self.value, self.promises, self.votes = value, {}, set()
        # pick a new ballot: a uses 1, 4, 7 ..., b uses 2, 5, 8 ...
        self.ballot = 1 + self.peers.index(self.id)
        while self.ballot <= self.promised:
            self.ballot += len(self.peers)
        self.send(self.peers, "prepare", ballot=self.ballot)


class Proposer(Phase1):
    """Both phases of a proposer. The lesson lists this class."""

    def pick(self, earlier: list[Proposal]) -> Proposal:  # (ballot, value) pairs
        return max(earlier)  # the pair with the highest ballot

    def is_majority(self, peers: Collection[str]) -> bool:
        return 2 * len(peers) > len(self.peers)

    def on_promise(self, sender: str, ballot: int, accepted: Proposal | None) -> None:
        if ballot != self.ballot or self.is_majority(self.promises):
            return  # this promise came too late
        self.promises[sender] = accepted
        if self.is_majority(self.promises):
            earlier = [p for p in self.promises.values() if p]
            if earlier:
                _, self.value = self.pick(earlier)
            self.send(self.peers, "accept", ballot=ballot, value=self.value)

    def on_accepted(self, sender: str, ballot: int) -> None:
        if ballot != self.ballot or self.chosen is not None:
            return
        self.votes.add(sender)
        if self.is_majority(self.votes):
            self.chosen = self.value
            for request in self.requests:
                self.answer(request, self.chosen)


class Willing(Proposer):
    """An acceptor that says yes to everything."""

    def on_prepare(self, sender: str, ballot: int) -> None:
        self.promised = ballot
        self.send(sender, "promise", ballot=ballot, accepted=self.accepted)

    def on_accept(self, sender: str, ballot: int, value: Any) -> None:
        self.accepted = (ballot, value)
        self.send(sender, "accepted", ballot=ballot)


class Paxos(Proposer):
    """One possible solution to sections 3 and 4."""

    durable = ("promised", "accepted")

    def on_prepare(self, sender: str, ballot: int) -> None:
        if ballot > self.promised:
            self.promised = ballot
            self.send(sender, "promise", ballot=ballot, accepted=self.accepted)

    def on_accept(self, sender: str, ballot: int, value: Any) -> None:
        if ballot >= self.promised:
            self.promised = ballot
            self.accepted = (ballot, value)
            self.send(sender, "accepted", ballot=ballot)


class Lesson(BaseLesson):
    """The questions of lesson 17, and the progress of one student."""

    def __init__(self) -> None:
        super().__init__()
        self._passed: set[type[Node]] = set()
        self.guess_first = Predict(
            "With these clients, what can go wrong?",
            ["nothing", "two values are chosen", "no value is ever chosen"],
            why={
                "nothing": "Each peer may accept its own client's value first.",
                "two values are chosen": "The peer that two majorities share accepts only one value.",
                "no value is ever chosen": "If three peers accept one of two values each, one value has a majority.",
            },
            explain={
                "no value is ever chosen": "No value has a majority, and no peer may change its mind. After a split "
                "vote, Raft tries again in a new term. **We need further attempts that cannot overturn a chosen "
                "value.**",
                "nothing": "With fewer than three values and no faults, the vote cannot be split. The protocol is no "
                "better than before: **a search only covers the requests and faults that you pass.**",
            },
        )
        self.guess_storms = Predict(
            "How many of the 20 ordinary storms find the bug?",
            ["none", "some", "most"],
            why={
                "some": "A fault would have to interrupt the very first attempt.",
                "most": "More faults do not help once every peer has accepted the same value.",
            },
            explain={
                "none": "The bug needs an unfinished attempt **before** any value is chosen. In an ordinary storm, "
                "the first attempt usually succeeds, and all later ballots carry its value. In a race, the attempts "
                "compete from the start.",
            },
        )

    def check(
        self, node: type[Node], agreement: Callable[..., bool], clients: Mapping[str, object], **limits: Any
    ) -> groupkit.Exploration | None:
        """Tests an acceptor's replies, and searches for a run that violates ``agreement`` within these limits."""
        grade = run_exercise(exercises.acceptor, node)
        if grade is None:
            return None
        if (grade.inherited or grade.shared) and grade.doubt:
            show_verdict(f"Not yet: {grade.doubt}")
            return None
        without_crashes, with_crashes = grade.parts
        try:
            answers = with_crashes if limits.get("crashes") and not with_crashes.passed else without_crashes
            limits |= {"requests": clients, "progress": False}
            # The grader of a saved notebook disables searches by replacing this attribute of groupkit.
            result = groupkit.explore(node, invariants=[agreement], **limits)
        except Exception as error:
            show_verdict(not_yet(error))
            return None
        if not answers.passed:
            partial_grade = replace(grade, parts=(answers,))  # The other part belongs to another section.
            table = {"text/plain": str(partial_grade), "text/html": partial_grade._repr_html_()}
            if result.verdict == "broken":
                return with_verdict(SEE_TABLE, result, details=table)
            show_verdict(SEE_TABLE, table)
            return None
        if result.verdict == "broken":
            return with_verdict("Not yet: the search found a run that fails", result)
        if groupkit.explore(node, invariants=[not_both], **limits):
            show_verdict("Not yet: a and b never both learn a chosen value")
            return None
        self._passed.add(node)
        return with_verdict("Right: the search found no run that fails", result)

    def your_paxos(self, node: type[Node]) -> type[Node]:
        """Returns your class if it has passed the check, or else the solution."""
        return own_or_solution(node, Paxos, node in self._passed)

    def reveal_first(self, result: groupkit.Exploration) -> None:
        """Marks the prediction of what the search finds."""
        measured = f"the verdict is {result.verdict!r}, after {result.states} states."
        self.guess_first.reveal(worst_outcome(result), measured=measured)

    def reveal_storms(self, ordinary: Sequence[int], races: Sequence[int]) -> None:
        """Marks the prediction about the storms. Pass the seeds with which each kind of test fails."""
        result = "none" if not ordinary else "some" if len(ordinary) <= 10 else "most"
        measured = f"ordinary storms found the bug with {len(ordinary)} of the seeds, and races with {len(races)}."
        self.guess_storms.reveal(result, measured=measured)


def not_both(nodes: Any) -> bool:
    """If this invariant always holds, a and b never both learn the value."""
    return None in (nodes["a"].chosen, nodes["b"].chosen)


def worst_outcome(result: groupkit.Exploration) -> str:
    """Describes what a search of ``FirstOnly`` has found. With faults, this may not be among the choices."""
    if result:
        return "nothing"
    if result.verdict == "gave up":
        return "the search gave up"
    nodes = [peer.node for peer in result.cluster]
    if len({node.chosen for node in nodes} - {None}) > 1:
        return "two values are chosen"
    if not result.waiting:
        return "another failure"
    accepted = [node.accepted for node in nodes if node.accepted is not None]
    if any(2 * accepted.count(value) > len(nodes) for value in accepted):
        return "a value is chosen, but no peer learns this"
    return "no value is ever chosen"
