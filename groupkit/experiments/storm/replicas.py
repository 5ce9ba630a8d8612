"""Checks that a user's state machine is deterministic, and that its snapshots contain all of its state.

During a storm (a test with random faults), the peers' snapshots are compared. That comparison cannot detect differing
results, or state that is missing from the snapshots. After a run has passed, ``storm`` therefore uses this module to
apply the commands again, to new machines without a cluster. In the resulting ``Comparison``, a ``harm`` fails the
storm, whereas a ``warning`` does not.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from copy import deepcopy
from typing import Any, NamedTuple

from groupkit.experiments.storm.twins.pair import Kind, closer_look
from groupkit.experiments.storm.twins.texts import DETERMINISTIC, EQUAL_SNAPSHOTS, attributes_text
from groupkit.experiments.storm.twins.trials import restart_after_each
from groupkit.experiments.storm.twins.verdict import find_failure
from groupkit.internal.bytecode import attributes_read, attributes_set, globals_read
from groupkit.plain import attributes, short_repr
from groupkit.raft.fingerprints import fingerprint, same
from groupkit.raft.machine import Context, Replica, StateMachine
from groupkit.raft.machine_prints import machines_equal


class Comparison(NamedTuple):
    """The result of ``compare_replicas``."""

    harm: str = ""  # how the replicas differed, or "" if they did not
    commands: tuple[Any, ...] = ()  # the commands after which they differed
    warning: str = ""  # describes a possible bug


def compare_replicas(make: Callable[[], StateMachine], commands: Sequence[Any], *, guess: bool = True) -> Comparison:
    """Applies the commands to three new machines, and compares their results and states.

    The first two machines must return the same results. The third is restarted from its snapshot after each command,
    and must match the first in both results and state. With ``guess``, the comparison also warns if the code of
    ``query`` appears to read an attribute that a restart resets.
    """
    running, second, restarted = Replica(make(), make), make(), Replica(make(), make)
    first = running.machine
    name = type(first).__name__
    for index, command in enumerate(commands, 1):
        try:
            result, again = _apply(first, command, index), _apply(second, command, index)
        except Exception:  # the group may never have committed the commands in this order
            return Comparison()
        call, so_far = f"{name}.apply({short_repr(command)})", tuple(commands[:index])
        if not same(result, again):
            results = f"{short_repr(result)} on one peer and {short_repr(again)} on another"
            harm = f"{call} returns {results}: it {DETERMINISTIC}"
            return Comparison(harm + _closer_line(result, again, "result"), so_far)
        try:
            restored = _apply(restarted.machine, command, index)
            difference, closer_line = _difference(running, result, restarted, restored)
            if difference:
                return Comparison(f"{call} {difference} {_why_restarted_differs(make, so_far)}{closer_line}", so_far)
            restarted.restore(restarted.snapshot(), index)
        except Exception as error:
            cause = short_repr(error.__cause__ or error)
            return Comparison(warning=f"{name} cannot go on from a snapshot: {cause}. Check snapshot() and restore()")
    if not guess:
        return Comparison()
    if lost := ", ".join(_lost_attributes(first, restarted.machine, make())):
        return Comparison(warning=f"{name}.query reads {lost}, which a restart resets: add it to the snapshot")
    return Comparison()


def _why_restarted_differs(make: Callable[[], StateMachine], commands: Sequence[Any]) -> str:
    """Returns the end of the sentence that explains why the restarted machine differs after ``commands``."""
    text = "after a restart: snapshot() and restore() must keep all state"
    with suppress(Exception):  # The search for the cause must not change the verdict.
        finding = find_failure(make, restart_after_each(commands))
        if finding is None or not finding.by_disturbance:
            return f"on another peer: it {DETERMINISTIC}"
        if finding.attributes:
            return f"{text}. The difference comes from {attributes_text(finding.attributes)}"
    return text


def machine_mistake(make: Callable[[], StateMachine], commands: Sequence[Any], queries: Sequence[Any]) -> str:
    """Replays the commands and queries of a failed run on new machines. Describes the bug found, or returns ""."""
    finding = None
    with suppress(Exception):  # The run may have failed because no further machine can be made.
        finding = find_failure(make, restart_after_each(commands))
        if finding is None and queries:
            finding = find_failure(make, restart_after_each(commands, queries))

    if finding is None or finding.difference.kind in (Kind.APPLY_ERROR, Kind.SNAPSHOT_ERROR):
        return ""
    if not finding.by_disturbance:
        cause = f"Two machines differ even without a restart: apply {DETERMINISTIC}."
    elif finding.attributes:
        lost = attributes_text(finding.attributes)
        cause = f"After snapshot() and restore(), the machine behaves differently. The difference comes from {lost}."
    else:
        return ""
    return f"{cause}\n{EQUAL_SNAPSHOTS}" if finding.difference.kind is Kind.SNAPSHOT else cause


def equal_after(machines: Sequence[StateMachine], command: Any) -> bool:
    """Applies ``command`` to each machine, and returns whether their snapshots are then equal. False on an error."""
    with suppress(Exception):
        for machine in machines:
            _apply(machine, command, 1)
        first, *others = [machine.snapshot() for machine in machines]
        return all(same(first, other) for other in others)
    return False


def answer_alike(machines: Sequence[StateMachine], query: Any) -> bool:
    """Whether all ``machines`` give the same answer to ``query``. Also true if the query raises an error."""
    with suppress(Exception):
        first, *others = [machine.query(deepcopy(query)) for machine in machines]
        return all(same(first, other) for other in others)
    return True


def _apply(machine: StateMachine, command: Any, index: int) -> Any:
    context = Context()
    context._index, context._term = index, 1
    return machine.apply(deepcopy(command), context)


def _difference(replica: Replica, result: Any, other: Replica, other_result: Any) -> tuple[str, str]:
    """Describes how two replicas differ in a result or in their state.

    Returns the description and the matching ``_closer_line``. Both are "" if the replicas do not differ.
    """
    if not same(result, other_result):
        text = f"returns {short_repr(result)}, but {short_repr(other_result)}"
        return text, _closer_line(result, other_result, "result")
    if machines_equal(replica, other):
        return "", ""

    state, other_state = replica.state(), other.state()
    text = f"leads to {short_repr(state)}, but to {short_repr(other_state)}"
    return text, _closer_line(state, other_state, "snapshot()")


def _closer_line(ours: Any, theirs: Any, name: str) -> str:
    """Returns an extra line that says where two values differ, or "" if their ``short_repr`` already shows that."""
    sentence = closer_look(ours, theirs, name, shown=short_repr)
    return sentence and f"\n{sentence}"


def _lost_attributes(running: StateMachine, restarted: StateMachine, new: StateMachine) -> Iterator[str]:
    """Yields the attributes that ``query`` reads, that commands have changed, and that a restart has reset."""
    for name in sorted(_read_by_query(running) & attributes(running).keys()):
        now, after, before = [getattr(machine, name, None) for machine in (running, restarted, new)]
        if same(after, before) and not same(after, now) and not callable(now):
            yield name


def _read_by_query(machine: StateMachine) -> set[str]:
    """Returns the names that the machine's ``query`` reads, except those it also sets, which are taken to be caches."""
    with suppress(AttributeError):  # ``query`` is not a plain function
        code = type(machine).query.__code__
        return {*attributes_read(code), *globals_read(code)} - {*attributes_set(code)}
    return set()


def shared_state(changed: str, machine: StateMachine, make: Callable[[], StateMachine]) -> str:
    """Returns a warning if the run changed a class attribute or global that holds state, rather than a cache or log.

    ``changed`` is the name of what changed, such as "Bank.accounts" or "accounts", or "" if nothing did. It counts as
    state if ``query`` reads it. A class attribute also counts as state if the snapshot of ``machine`` after the run
    equals that of a new machine.
    """
    owner, _, name = changed.rpartition(".")
    if name in _read_by_query(machine) or (owner and fingerprint(machine.snapshot()) == fingerprint(make().snapshot())):
        return f"all peers share {changed}, so it is not replicated: set self.{name} in __init__"
    return ""
