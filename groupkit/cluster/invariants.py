"""Conditions and invariants over the nodes of a cluster, checked after every event, for any protocol."""

from __future__ import annotations

import sys
import warnings
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass
from inspect import isasyncgen, isawaitable, iscoroutine, iscoroutinefunction, isgeneratorfunction, isroutine, signature
from typing import TYPE_CHECKING, Any, Final, NoReturn

from groupkit.arguments import check_function
from groupkit.cluster.protocols.node_views import ReadOnly as ReadOnly  # its module in pickles of 0.4.0
from groupkit.nodes.node import NodeDown, Nodes
from groupkit.sim import links
from groupkit.warning_types import InvariantWarning

if TYPE_CHECKING:
    from groupkit.check.checker import ContinuedCheck
    from groupkit.cluster.protocols.nodes import NodeProtocol
    from groupkit.cluster.protocols.raft_cluster import RaftCluster
    from groupkit.cluster.run import Run
    from groupkit.runtime.futures import Wait
    from groupkit.sim.world import World

Invariant = tuple[Callable[..., Any], frozenset[str]]  # the function, and what it asks for besides ``nodes``


def checked_invariants(invariants: Any) -> list[Invariant]:
    """Each invariant, and what it asks for besides ``nodes``."""
    if callable(invariants):
        raise TypeError(
            f"invariants takes a list of functions: write invariants=[{getattr(invariants, '__name__', '')}]"
        )
    found = []
    for check in invariants:
        wanted: frozenset[str] = frozenset()
        with suppress(TypeError, ValueError):  # it cannot be called, or is written in C
            wanted = frozenset(signature(check).parameters) & {"messages", "history"}
        check_condition(check, "an invariant is a function of the nodes", *wanted)
        found.append((check, wanted))
    return found


def check_condition(function: Any, what: str, *more: str) -> None:
    """Refuse what is no plain function of the nodes (and of ``more``). ``what``: what is taken."""
    if isinstance(function, type):
        raise TypeError(f"{what}, not {function!r}")
    check_function(function, what, "nodes", **dict.fromkeys(more))
    if iscoroutinefunction(function) or isgeneratorfunction(function):  # its result would always count as true
        name = function.__name__
        raise TypeError(f"{name} has to be a plain function of the nodes: write def {name}(nodes), without async")


def copied_invariants(invariants: Iterable[Callable[..., Any]]) -> list[Callable[..., Any]]:
    """Copies for another run: an invariant may be an object that remembers. Functions stay as they are."""
    found = []
    for check in invariants:
        with suppress(Exception):  # what cannot be copied is shared
            check = deepcopy(check)
        found.append(check)
    return found


class Observer:
    """Checks invariants, and the conditions of ``when().holds(...)``, after every event."""

    def __init__(self, run: Run, protocol: RaftCluster | NodeProtocol) -> None:
        self._run = run
        self._protocol = protocol
        self._invariants: Sequence[Invariant] = ()
        self._broken: set[int] = set()  # invariants that do not hold at the moment
        self._answers: dict[int, int] = {}  # of clients, when the invariant was checked last
        self._checks: dict[int, ContinuedCheck] = {}  # for each ``Linearizable``
        self._waits: list[tuple[weakref.ref[Wait[None]], Callable[[Any], Any]]] = []

    def watch(self, invariants: Sequence[Invariant]) -> None:
        """Check these from now on."""
        self._invariants = invariants
        self.check()
        self._observe()

    def _observe(self) -> None:
        self._run.world.after_event = self.check if self._invariants or self._waits else None

    def wait_for(self, wait: Wait[None], condition: Callable[[Any], Any]) -> None:
        """Resolve ``wait`` as soon as ``condition(nodes)`` is true."""
        self._waits.append((weakref.ref(wait), condition))
        self.check()
        self._observe()

    def check(self) -> None:
        """Look at the nodes as they are now."""
        if self._run.ended or not (self._invariants or self._waits):
            return
        nodes = self._protocol.nodes()
        for place, (check, wanted) in enumerate(self._invariants if nodes else ()):
            self._check_invariant(place, check, wanted, nodes)
        if self._waits:
            self._waits = [entry for entry in self._waits if not _settled(*entry, nodes)]
            self._observe()

    def _check_invariant(self, place: int, check: Any, wanted: frozenset[str], nodes: Nodes) -> None:
        if getattr(check, "after_answers", False):  # nothing else can change its result
            before = self._answers.get(place)
            self._answers[place] = self._protocol.answers()
            if self._answers[place] == before:
                return
            check, wanted = self._continued(place, check, wanted)
        more: dict[str, Any] = {}
        if "messages" in wanted:
            on_their_way = links.in_flight(self._run.world)
            more["messages"] = [UnderWay(one.src, one.dst, one.kind, one.payload) for one in on_their_way]
        if "history" in wanted:
            more["history"] = self._protocol.history()
        world = self._run.world
        if world.writing and place not in self._answers:
            why = _fallen_during_writes(check, nodes, more, world)
            if not why:
                return
        else:
            why = fallen(check, nodes, more)
        if why and place not in self._broken:
            self._broken.add(place)
            self._run.invariant_broken(name_of(check), why)
        elif not why:
            self._broken.discard(place)

    def _continued(self, place: int, check: Any, wanted: frozenset[str]) -> Invariant:
        """For ``Linearizable``, the check that continues from its last call in this run. Others stay as they are."""
        from groupkit.check.checker import ContinuedCheck, Linearizable  # a tenth of the time to import Cluster

        if type(check).__call__ is not Linearizable.__call__:
            return check, wanted
        if place not in self._checks:
            self._checks[place] = ContinuedCheck(check, self._protocol.growing_history())
        return self._checks[place], frozenset()


def _fallen_during_writes(check: Any, nodes: Nodes, more: dict[str, Any], world: World) -> str:
    """As ``fallen``, while nodes wait for slow disks. A crash would undo their state, so an invariant that remembers
    must not see it yet. One that fails without them may need all nodes, and gets them."""
    safe = {node.id: node for node in nodes if node.id not in world.writing}
    others = Nodes(safe.values(), world.processes.keys() - safe.keys())
    with suppress(Exception):
        why = fallen(check, others, more) if safe else ""
        if not why or not fallen(check, others, more):  # one that remembers may fail only once
            return why
    return fallen(check, nodes, more)


def _settled(ref: weakref.ref[Wait[None]], condition: Callable[[Any], Any], nodes: Nodes) -> bool:
    """Check the condition once. Returns whether the wait has ended."""
    wait = ref()
    if wait is None or wait.done():
        return True
    try:
        result = condition(nodes)
        if type(result) is not bool and (_is_lazy(result) or _hides_false(result)):
            _refuse(condition, result)
        if result:
            wait.resolve(None)
    except NodeDown:
        pass
    except Exception as error:  # raised where the condition is awaited
        wait.fail(error)
    return wait.done()


@dataclass(slots=True, eq=False, repr=False)
class UnderWay:
    """A message on its way, as an invariant sees it: ``src``, ``dst``, ``kind`` and ``fields``."""

    src: str
    dst: str
    kind: str
    fields: dict[str, Any]

    def __repr__(self) -> str:
        return f"<{self.kind} {self.src} -> {self.dst}>"


def fallen(check: Callable[..., Any], nodes: Nodes, more: dict[str, Any]) -> str:
    """Why an invariant does not hold; empty if it does. One that asks for a node that is down holds."""
    name = name_of(check)
    try:
        result = check(nodes, **more)
        return "" if result is True or _holds(check, result) else f"{name} does not hold"
    except NodeDown:
        return ""
    except AssertionError as error:
        text = str(error).partition("\n")[0]  # pytest adds lines to the messages of asserts
        return f"{name} does not hold: {text}" if text else f"{name} does not hold"


# -- What invariants and conditions return -------------------------------------------------------------------------

COLLECTIONS: Final = (list, tuple, set, frozenset)


def name_of(check: Any) -> str:
    """The name of a function, or of the class of an object."""
    return getattr(check, "__name__", type(check).__name__)


def _holds(check: Any, result: Any) -> bool:
    """What the result of an invariant means. None is the result of one that uses ``assert``."""
    if result is None:
        if sys.flags.optimize and not str(getattr(check, "__module__", "")).startswith("groupkit."):
            _warn(check, "returns None, and python -O removes every assert: return True or False, or leave out -O")
        return True
    if _is_bool(result):
        return bool(result)
    several = getattr(result, "ndim", 0) or (isinstance(result, COLLECTIONS) and any(map(_is_bool, result)))
    if several or _is_lazy(result):
        _refuse(check, result)
    if is_verdict(result):
        return bool(result)
    # 0 and [] may mean "false" as well as "nothing is wrong"
    _warn(check, f"returns a value of type {type(result).__name__}, which is never a violation: return True or False")
    return True


def is_verdict(result: Any) -> bool:
    """Whether it is True or False, or a result that says so, such as that of ``linearizable``."""
    return _is_bool(result) or (
        not (getattr(result, "ndim", 0) or hasattr(result, "__float__")) and hasattr(result, "__bool__")
    )


def _is_bool(value: Any) -> bool:
    """Of Python or of numpy."""
    return type(value) is bool or (getattr(value, "shape", None) == () and getattr(value, "dtype", None) == "bool")


def _is_lazy(value: Any) -> bool:
    """Whether it counts as true although it has computed nothing yet, as a generator does."""
    return isinstance(value, Iterator) or isawaitable(value) or isasyncgen(value) or isroutine(value)


def _hides_false(value: Any) -> bool:
    return isinstance(value, COLLECTIONS) and all(map(_is_bool, value)) and not all(value)


def _refuse(check: Any, result: Any) -> NoReturn:
    way_out = "write all(...) or any(...) around it" if isinstance(result, Iterable) else "call it"
    if isawaitable(result) or isasyncgen(result):
        way_out = "it cannot await, so look only at the nodes"
    if iscoroutine(result):
        result.close()
    raise TypeError(f"{name_of(check)} must return True or False, not a {type(result).__name__}: {way_out}")


def _warn(check: Any, text: str) -> None:
    warnings.warn(f"the invariant {name_of(check)} {text}", InvariantWarning, stacklevel=1)
