"""``InvariantMonitor``: checks a cluster's invariants, and the conditions of ``when().holds(...)``, after every event.

Each check consists of these steps:

1. Call each invariant with the nodes (``watched_invariant.py``). A violation is reported when it begins, and is not
   reported again unless the invariant has held in the meantime. The first time that an invariant cannot be checked,
   the waiting code receives ``NotChecked``, and the cluster keeps running.
2. Compare the current state with the past, on behalf of the built-in Raft invariants, which see only one state at a
   time. ``CommittedEntries`` detects a committed entry that has changed, and ``RaftMemory`` detects a conflict with a
   peer that has crashed.
3. Copy the nodes that have slow disks, so that invariants can be shown this state during the next write
   (``written_states.py``).
4. Call each condition, and resolve its future if it is true.

The world calls the monitor only while there is an invariant or a condition, so other clusters are not slowed down.
"""

from __future__ import annotations

import weakref
from collections.abc import Callable, Sequence
from itertools import cycle
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.cluster.invariant_checks.committed_entries import CommittedEntries
from groupkit.cluster.invariant_checks.invariants import (
    BrokenInvariant,
    Invariant,
    NotChecked,
    is_condition_true,
    name_of,
)
from groupkit.cluster.invariant_checks.safety_history import RaftMemory
from groupkit.cluster.invariant_checks.watched_invariant import (
    Observed,
    WatchedInvariant,
    is_raft_safety,
    start_watching,
)
from groupkit.cluster.invariant_checks.written_states import WrittenStates
from groupkit.invariants import checks_each_step, committed_entries_equal
from groupkit.nodes.node import Nodes

if TYPE_CHECKING:
    from groupkit.cluster.protocols.nodes import NodeProtocol
    from groupkit.cluster.protocols.raft_cluster import RaftCluster
    from groupkit.cluster.run import Run
    from groupkit.runtime.futures import Wait

# A storm watches for user functions that read the real clock. Watching is slow, so only one in this many checks is
# watched.
CHECKS_PER_SAMPLE: Final = 97


class _Condition(NamedTuple):
    """A pending ``when().holds(function)``.

    The future is held by a weak reference, so that the wait ends if the user discards it.
    """

    function: Callable[[Nodes], Any]
    future: weakref.ref[Wait[None]]

    def poll(self, nodes: Nodes) -> bool:
        """Calls the function once, and resolves the future if it is true. Returns whether the wait is still pending."""
        wait = self.future()
        if wait is None or wait._has_ended():
            return False

        try:
            if is_condition_true(self.function, nodes):
                wait.resolve(None)
        except Exception as error:  # The error belongs to the code that awaits the condition, not to the simulation.
            wait.fail(error)
        return not wait._has_ended()


class InvariantMonitor:
    """Calls the invariants and the pending conditions of one cluster, and reports violations to its run."""

    def __init__(self, run: Run, protocol: RaftCluster | NodeProtocol) -> None:
        self._run = run
        self._protocol = protocol
        self._invariants: list[WatchedInvariant] = []
        self._conditions: list[_Condition] = []

        # These helpers remember earlier states. ``watch`` creates each one only if an invariant needs it.
        self._committed: CommittedEntries | None = None
        self._raft_memory: RaftMemory | None = None
        self._written: WrittenStates | None = None

        self._samples = cycle([True] + [False] * (CHECKS_PER_SAMPLE - 1))  # Whether to watch each check.
        self._is_checking = False  # Whether a user's function is running now.
        self.first_broken: BrokenInvariant | None = None  # Kept only in strict mode, for a storm's report.

    def watch(self, invariants: Sequence[Invariant]) -> None:
        """Checks ``invariants`` now and after every event. A cluster calls this once, after creating its peers."""
        observed = Observed(self._run.world, self._protocol)
        self._invariants = [start_watching(invariant, observed) for invariant in invariants]

        functions = [function for function, _ in invariants]
        if checks_each_step(functions):
            self._committed = CommittedEntries(self._protocol.host)
        raft_safety = [function for function in functions if is_raft_safety(function)]
        if observed.node_hosts and raft_safety:
            self._raft_memory = RaftMemory(observed.node_hosts, raft_safety)
        if any(invariant.sees_earlier_states for invariant in self._invariants):
            self._written = observed.written

        self.check()
        self._update_hook()

    def refuse_gaps(self) -> None:
        """Raises ``NotChecked`` if an invariant could not be checked at some point."""
        for invariant in self._invariants:
            if invariant.gap:
                raise NotChecked(invariant.gap)

    def wait_for(self, wait: Wait[None], condition: Callable[[Nodes], Any]) -> None:
        """Resolves ``wait`` as soon as ``condition(nodes)`` is true."""
        self._conditions.append(_Condition(condition, weakref.ref(wait)))
        self.check()
        self._update_hook()

    def weak_query_answered(self) -> None:
        """Runs a check if any invariant reads the history, which a weak query extends without causing an event."""
        # An invariant or a condition may itself make a weak query, which must not trigger a recursive check.
        if not self._is_checking and any("history" in invariant.wanted for invariant in self._invariants):
            self.check()

    def check(self) -> None:
        """Checks all invariants and conditions against the current state of the nodes."""
        if self._run.ended or not (self._invariants or self._conditions):
            return
        nodes = self._protocol.nodes()

        # Checks can be nested, for example when a user's function starts another wait.
        was_checking = self._is_checking
        self._is_checking = True
        try:
            if self._run.pump.clocks.given is None:
                self._check_all(nodes)
            else:
                self._check_in_virtual_time(nodes)
        finally:
            self._is_checking = was_checking

    def _check_in_virtual_time(self, nodes: Nodes) -> None:
        """Runs the check with the ``time`` and ``random`` modules simulated, as ``app_time=VirtualTime()`` requires."""
        pump = self._run.pump
        is_sample = next(self._samples)

        # The pump runs events in batches, called turns. If there are invariants, it patches both modules for a whole
        # turn. A condition cannot rely on that, because it may have been added after the turn began.
        is_patched = pump.in_turn and self._invariants
        if is_patched and not is_sample:
            self._check_all(nodes)
        else:
            pump.clocks.outside_apps().call(self._check_all, nodes, watched=is_sample)

    def _check_all(self, nodes: Nodes) -> None:
        # ``nodes`` contains the peers that are up. If there are none, all invariants hold trivially.
        if nodes:
            for invariant in self._invariants:
                earlier_gap = invariant.gap
                broken = invariant.check(nodes)
                if broken is not None:
                    self._report(broken)
                if invariant.gap and not earlier_gap:
                    self._run.pump.errors.raise_in_waiters(NotChecked(invariant.gap), fails_run=True)
            self._compare_with_past(nodes)
            if self._written is not None:
                self._written.note()

        if self._conditions:
            self._conditions = [condition for condition in self._conditions if condition.poll(nodes)]
            self._update_hook()

    def _compare_with_past(self, nodes: Nodes) -> None:
        """Reports the violations of Raft's safety properties that cannot be detected from a single state."""
        if self._committed is not None:
            for peer, index, why in self._committed.changes(nodes):
                self._report_conflict(committed_entries_equal, why, peer, index)
        if self._raft_memory is not None:
            for function, peer, index, why in self._raft_memory.conflicts(nodes):
                self._report_conflict(function, f"{name_of(function)} does not hold: {why}", peer, index)

    def _report_conflict(self, function: Callable[..., Any], why: str, peer: str, index: int) -> None:
        """Reports a conflict with the past as a violation of ``function``, unless it is already violated."""
        if not any(invariant.function is function and invariant.is_broken for invariant in self._invariants):
            self._report(BrokenInvariant(function, why, AssertionError(why)), peers=(peer,), index=index)

    def _report(self, broken: BrokenInvariant, peers: tuple[str, ...] = (), index: int = 0) -> None:
        """Reports a violation, with the ``peers`` and the log ``index`` that are involved, if these are known."""
        if self._run.strict and self.first_broken is None:
            self.first_broken = broken
        self._run.report_broken_invariant(name_of(broken.function), broken.why, peers, index)

    def _update_hook(self) -> None:
        """Makes the world call ``check`` after every event, but only while there is something to check."""
        self._run.world.after_event = self.check if self._invariants or self._conditions else None
