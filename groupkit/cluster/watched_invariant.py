"""``WatchedInvariant``: one invariant of a running cluster, what it gets to see, and whether it holds now.

An invariant is a user's function of the nodes that must always hold. Usually it gets the nodes as they are.

Slow disks are the exception. While a peer waits for a write, it has a state that a crash would undo. Suppose that an
invariant keeps each peer's term between its calls, to check that no term goes down. If it saw an unwritten term,
it would report a violation after the crash, although the protocol is right. So each invariant has a ``View``, which
says what it sees of such a peer. ``choose_view`` has the rule.

A replay must report the violations that its recording has. So a rule that came with a release asks ``world.release``.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import nullcontext
from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.cluster.invariant_reach import is_stateless, shares_state_with
from groupkit.cluster.invariants import Invariant, UnderWay, why_violated
from groupkit.cluster.written_states import WrittenStates
from groupkit.invariants import DECLARED_STATELESS, RAFT_SAFETY
from groupkit.nodes.host import NodeHost
from groupkit.nodes.node import Nodes
from groupkit.sim import links

if TYPE_CHECKING:
    from groupkit.cluster.protocols.nodes import NodeProtocol
    from groupkit.cluster.protocols.raft_cluster import RaftCluster
    from groupkit.sim.world import World


class View(Enum):
    """What an invariant sees of a peer that waits for a write to its disk."""

    CURRENT = auto()  # The peer as it is, with its unfinished write.
    WRITTEN = auto()  # The peer as it was after its last finished write. If that is not known, it counts as down.
    HIDDEN = auto()  # Nothing: the peer counts as down.


def choose_view(invariant: Invariant, user_nodes: Sequence[Any], world: World) -> View:
    """Returns the view with which an invariant begins. ``user_nodes`` is empty for groupkit's own Raft."""
    if _may_see_unfinished_writes(invariant, user_nodes, world):
        return View.CURRENT

    # An object that handlers change and the invariant reads, such as a global list, would not fit an earlier state.
    function, _ = invariant
    if user_nodes and shares_state_with(function, user_nodes):
        return View.HIDDEN
    return View.WRITTEN


def _may_see_unfinished_writes(invariant: Invariant, user_nodes: Sequence[Any], world: World) -> bool:
    function, wanted = invariant

    # Such an invariant is not called again when the write ends, so its one call has to decide.
    if _runs_only_after_answers(function):
        return True
    # These functions keep nothing between their calls.
    if is_raft_safety(function):
        return world.release >= (0, 12)
    # groupkit's Raft reports a change only after its write, and an answer enters the history only then.
    if not user_nodes or "history" in wanted:
        return False
    return getattr(function, DECLARED_STATELESS, None) is True or is_stateless(function, user_nodes)


def is_raft_safety(function: object) -> bool:
    """Whether ``function`` is one of the ready-made invariants in ``RAFT_SAFETY``."""
    return any(function is ready_made for ready_made in RAFT_SAFETY)


def _runs_only_after_answers(function: object) -> bool:
    """Whether an invariant asks to be called only after a new answer to a client, as ``Linearizable`` does."""
    return getattr(function, "after_answers", False)


class BrokenInvariant(NamedTuple):
    """An invariant that does not hold, with the reason in words."""

    function: Callable[..., Any]
    why: str
    failed_assert: AssertionError | None  # None if the function has returned False.


@dataclass(frozen=True, kw_only=True)
class Observed:
    """The parts of a cluster from which its invariants get their arguments. All its invariants share them."""

    world: World
    protocol: RaftCluster | NodeProtocol
    node_hosts: Sequence[NodeHost]  # They run the user's nodes. groupkit's own Raft has none.
    written: WrittenStates

    def arguments(self, wanted: frozenset[str]) -> dict[str, Any]:
        """Returns the keyword arguments of an invariant. ``messages`` has only those that are on a link."""
        arguments: dict[str, Any] = {}
        if "messages" in wanted:
            in_flight = links.in_flight(self.world)
            arguments["messages"] = [UnderWay(sent.src, sent.dst, sent.kind, sent.payload) for sent in in_flight]
        if "history" in wanted:
            arguments["history"] = self.protocol.history()
        return arguments

    def with_held_messages(self, arguments: dict[str, Any]) -> dict[str, Any]:
        """Returns ``arguments`` with the messages that wait at a peer for its write, which fit the current nodes."""
        if "messages" not in arguments:
            return arguments
        if self.world.release < (0, 13) and not self.world.writing:
            return arguments

        messages = list(arguments["messages"])
        for host in self.node_hosts:
            messages += [UnderWay(*message) for message in host.held_messages()]
        return {**arguments, "messages": messages}


class WatchedInvariant:
    """One invariant of a running cluster, with all that is kept about it from one event to the next."""

    def __init__(self, invariant: Invariant, view: View, observed: Observed) -> None:
        self.function, self.wanted = invariant
        self.is_broken = False  # It was violated, and has not been seen to hold since.
        self._view = view  # The only change is from ``WRITTEN`` to ``HIDDEN``.
        self._observed = observed
        self._answer_count: int | None = None  # The number of answers at the last call, if it runs only after answers.
        self._incremental = invariant  # What is called after an answer. See ``_incremental_form``.

    def check(self, nodes: Nodes) -> BrokenInvariant | None:
        """Calls the invariant if it is due, and updates ``is_broken``. Returns a violation only if it begins now."""
        function, wanted = self.function, self.wanted
        if _runs_only_after_answers(function):
            answer_count = self._observed.protocol.answers()
            if answer_count == self._answer_count:
                return None
            if self._answer_count is None:
                self._incremental = self._incremental_form()
            self._answer_count = answer_count
            function, wanted = self._incremental

        observed = self._observed
        asserts: list[AssertionError] = []
        if observed.world.writing and self._view is not View.CURRENT:
            why = self._check_during_writes(function, nodes, observed.arguments(wanted), asserts)
        elif wanted:
            arguments = observed.with_held_messages(observed.arguments(wanted))
            why = why_violated(function, nodes, arguments, asserts)
        else:  # Most invariants take only the nodes, and this line runs after every event.
            why = why_violated(function, nodes, {}, asserts)
        if why is None:
            return None

        was_broken = self.is_broken
        self.is_broken = bool(why)
        if was_broken or not why:
            return None
        return BrokenInvariant(function, why, failed_assert=asserts[-1] if asserts else None)

    def _incremental_form(self) -> Invariant:
        """Returns, for a ``Linearizable``, a faster check that continues from its last call. Other invariants stay."""
        function: Any = self.function
        if hasattr(type(function), "_continued_in_run"):
            # The new check reads the history itself. A subclass with its own ``__call__`` has no such check.
            continued = function._continued_in_run(self._observed.protocol.growing_history)
            if continued is not None:
                return continued, frozenset()
        return self.function, self.wanted

    def _check_during_writes(
        self, function: Callable[..., Any], nodes: Nodes, arguments: dict[str, Any], asserts: list[AssertionError]
    ) -> str | None:
        """Does ``why_violated`` through the view. Returns None if the invariant held, but some peers were hidden.

        Such a pass does not end an earlier violation, which may lie in a hidden peer.
        """
        observed = self._observed
        idle = [node for node in nodes if node.id not in observed.world.writing]
        view = nullcontext(idle) if self._view is View.HIDDEN else observed.written.shown(nodes)
        with view as visible:
            why = self._check_visible(function, visible, arguments, asserts)

        if why is None:
            why = why_violated(function, nodes, observed.with_held_messages(arguments), asserts)
            # If earlier states have caused a false alarm, they would do so again. Each such alarm shows the invariant
            # an unfinished write, which it may remember. So it gets no earlier states from now on.
            saw_earlier_states = len(visible) > len(idle)
            if not why and saw_earlier_states:
                self._view = View.HIDDEN

        if not why and len(visible) < len(nodes):
            return None
        return why

    def _check_visible(
        self, function: Callable[..., Any], visible: list[Any], arguments: dict[str, Any], asserts: list[AssertionError]
    ) -> str | None:
        """Does ``why_violated`` for the nodes of the view. Returns None if the view itself may have made it fail.

        If the invariant fails, a second call separates two cases:

        - "No term goes down" remembers the terms of its last call. It fails for 3 -> 2, and then holds for 2 -> 2. The
          violation is real, and a further call would miss it. So the first reason is returned.
        - "The token is at a node or in a message" fails both times if a node has taken it in an unfinished write. Then
          a last call with the nodes as they are has to decide.
        """
        if not visible:
            return ""
        down = self._observed.world.processes.keys() - {node.id for node in visible}
        nodes = Nodes(visible, down)

        try:
            why = why_violated(function, nodes, arguments, asserts)
            if why and why_violated(function, nodes, arguments, asserts):
                return None
        except Exception:  # The invariant may need the hidden peers. A real error comes again in the last call.
            return None
        return why
