"""``SmallCases``: tests a student's method in all small states, of which a simulated cluster would meet only some.

A rule such as "may this candidate have my vote?" is a function of a small state. A *search* is a function that puts one
node into each such state, and compares what it does with a specification. It needs no cluster: a ``Bench`` delivers
the messages and collects the answers. ``Exercise.check`` shows the smallest wrong case in the student's grade.

A specification has two bounds: what a node must do, and what it may do. Each right solution lies between them.

Small values hide mistakes, so a search goes through its states again with other values. Each set of such values is a
*renaming* (``builtin/raft/renamings.py``).
"""

from __future__ import annotations

import marshal
import sys
from collections.abc import Callable, Iterator
from copy import deepcopy
from typing import Any, Final, NamedTuple, cast

from groupkit.exercises.error_texts import line_of
from groupkit.exercises.trial import Mistake, NotReached, Trial
from groupkit.nodes.mistakes import names_set_in_init
from groupkit.nodes.node import Node, host_of_new_node
from groupkit.plain import Names
from groupkit.sim.world import PeerRandom

PAUSE: Final = 10.0  # seconds before each message, so that a rule may wait for some time after an earlier one
# Up to this number, Python has one object for each integer. So `is` in place of == shows only above it.
LAST_SHARED_NUMBER: Final = 256 if sys.version_info < (3, 15) else 1024


class Case(NamedTuple):
    """A state in which a solution does not do what the specification says."""

    topic: str  # decides which part of the exercise fails, such as "term" or "log" for a vote
    text: str
    unsafe: bool = False  # the solution did what it may not do, and did not only leave something out
    renamed: bool = False  # the case is one of a renaming
    missed: bool = False  # the state could not be set up: for example, the node refused a vote that leads to it


Search = Callable[[type[Node]], Iterator[Case]]  # yields each wrong case, the smallest first


class NoVerdict(NotReached):
    """The small cases cannot show whether a solution is right, so it is not graded. The text says why."""


class SmallCases:
    """Checks the cases of one topic of a search. It is listed among the *runs* (test functions) of a ``Section``.

    A ``Section`` is a graded part of an exercise. Topics keep one mistake from costing the points of all parts.
    """

    def __init__(self, search: Search, topic: str, label: str = "The smallest wrong case") -> None:
        self.__name__ = f"{search.__name__}_{topic}"  # like the functions among which it is listed
        self.search = search
        self.topic = topic
        self.label = label  # of the case in the grade

    def __call__(self, trial: Trial) -> None:
        """Raises ``Mistake`` if a case is wrong. So these cases are a run like any other."""
        if case := self.smallest(trial):
            raise Mistake(case)

    def smallest(self, trial: Trial) -> str:
        """Returns the smallest wrong case of this topic, or "" if there is none."""
        node_class = trial.solution[0]  # ``solution`` has the student's classes; a search tests only the first
        return self._first(self._of_topic(self._wrong_cases(trial, node_class)))

    def _wrong_cases(self, trial: Trial, solution: type[Node], variant: str = "") -> list[Case]:
        """Returns the wrong cases of all topics. They are cached, so all parts of one check share one search.

        ``variant`` is a part of the cache key: give one if ``solution`` is a changed version of the student's class.
        """
        key = f"{self.search.__name__} {variant}"
        if key not in trial.shared:
            trial.shared[key] = list(self.search(solution))
        return cast(list[Case], trial.shared[key])

    def _of_topic(self, cases: list[Case]) -> list[Case]:
        return [case for case in cases if case.topic == self.topic]

    def _first(self, cases: list[Case]) -> str:
        return f"{self.label}: {cases[0].text}" if cases else ""


class Bench:
    """Runs one node without a network: it collects the node's answers, and no timer runs out.

    It replaces the node's *host*, the object through which a ``Node`` sends, sets timers and reads the clock.
    ``peers`` has one letter for each peer, such as "abc".
    """

    latency = (0.010, 0.015)  # (low, high) in seconds, for a node that reads ``self.latency``; it delays nothing here

    def __init__(self, solution: type[Node], name: str, peers: str) -> None:
        self.solution = solution
        self.id = name
        self.peers = Names(peers)
        self.others = Names(peers.replace(name, ""))
        self.groups: dict[str, Names] = {}
        self._now = 0.0
        self._random: PeerRandom | None = None
        self._sender = ""  # of the message that the node is handling
        self._answers: dict[str, dict[str, Any]] = {}
        self.fields: dict[str, Any] = {}  # of the last message, as the node has left them
        self.node: Any = None
        self._start({})

    def restart(self) -> None:
        """Replaces the node by a new one, which has only the durable attributes."""
        self._start(deepcopy({name: getattr(self.node, name) for name in self._durable}))

    def _start(self, disk: dict[str, Any]) -> None:
        token = host_of_new_node.set(cast(Any, self))
        try:
            self.solution()  # the new node calls ``adopt``, which sets ``self.node``
        finally:
            host_of_new_node.reset(token)
        self._durable: tuple[str, ...] = names_set_in_init(self.node, "durable")
        for name, value in disk.items():
            setattr(self.node, name, value)
        self.node.on_start()

    def deliver(self, sender: str, kind: str, **fields: Any) -> dict[str, dict[str, Any]]:
        """Gives the node a message. Returns its answers to the sender: the fields, by the kind of the message."""
        self._sender, self._answers = sender, {}
        self._now += PAUSE
        self.fields = distinct(fields)
        self.node.receive(sender, kind, **self.fields)
        self._sender = ""
        return self._answers

    # -- what ``Node`` needs of a host

    def adopt(self, node: Node) -> None:
        """Keeps the node that is being made."""
        self.node = node

    def send(self, to: Any, kind: str, fields: dict[str, Any]) -> None:
        """Collects a message if it is an answer. Its lists are copied, since the node may still change them."""
        if self._sender in ([to] if isinstance(to, str) else to):
            self._answers[kind] = fields
            for name, value in fields.items():
                if isinstance(value, list):
                    fields[name] = list(value)

    def clock(self) -> float:
        """Returns the time."""
        return self._now

    @property
    def random(self) -> PeerRandom:
        """The node's random numbers. They are made on demand, which saves most of the time of a search."""
        self._random = self._random or PeerRandom(0)
        return self._random

    def _ignore(self, *arguments: Any) -> None:
        """Does nothing."""

    set_timer = cancel_timer = reply = _ignore


def distinct(value: Any) -> Any:
    """Returns a copy of plain data in which numbers and texts are new objects too, as if they came over a network."""
    return marshal.loads(marshal.dumps(value, 2))  # from version 3 on, marshal preserves shared objects


def raised(error: Exception) -> str:
    """Returns the end of a sentence about an exception in the student's code."""
    return f"raised {type(error).__name__}: {error}{line_of(error)}"
