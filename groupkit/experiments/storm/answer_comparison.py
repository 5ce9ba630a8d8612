"""Judges a state machine by its answers, if a storm (a test with random faults) has ``queries=``.

``replicas.py`` guesses from the names in ``query`` whether state is lost or shared. Answers that differ find what that
guess has missed, and equal answers can refute it. They are compared as in a deep storm (see ``twins/``). An answer
counts only if it is *stable*, which a timestamp or a random sample is not.

Only the storm's own queries are asked. A command is never passed to ``query``, because some machines would execute it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from copy import deepcopy
from typing import Any, Final

from groupkit.experiments.storm.twins.pair import Clock, Kind, MakeMachine, Outcome, Pair, answer_query, apply_command
from groupkit.experiments.storm.twins.trials import Trial, draw_trials, restart_after_each
from groupkit.experiments.storm.twins.verdict import ATTEMPTS, find_failure
from groupkit.experiments.storm.twins.workload import Workload
from groupkit.experiments.storm.write_only_objects import is_only_written
from groupkit.plain import full_repr, short_repr
from groupkit.plain.objects import set_state
from groupkit.raft.machine import StateMachine
from groupkit.sim.world import Seeds

MAX_QUERIES: Final = 20  # Each is asked after each command.

type Substitute = Callable[[StateMachine, int], dict[str, Any]]  # other values for attributes, after an index


def distinct_queries(queries: Iterable[Any]) -> list[Any]:
    """Returns the first ``MAX_QUERIES`` queries that differ from each other."""
    return list({full_repr(query): query for query in queries}.values())[:MAX_QUERIES]


# -- state that a restart loses


def lost_answer(make: MakeMachine, name: str, commands: Sequence[Any], queries: Sequence[Any]) -> str:
    """Describes an answer that a restart changes, or returns "". ``name`` is that of the machine's class."""
    finding = find_failure(make, restart_after_each(commands, queries))
    if finding is None or finding.difference.kind is not Kind.ANSWER:
        return ""
    query, difference = finding.trial.steps[-1].value, finding.difference
    return (
        f"{name}.query({short_repr(query)}) {difference.original}, but {difference.twin} after a restart: snapshot() "
        "and restore() must keep all state. If the answer depends on the order of a set, which restore() can change, "
        "use sorted(). If this query asks for a server's own statistics, leave it out of queries="
    )


def are_only_caches(attributes: Sequence[str], make: MakeMachine, workload: Workload, seed: int) -> bool:
    """Whether these attributes, which a restart resets, are only caches or metrics, so that no answer changes.

    If the machine reads an attribute, an outdated value must change some answer. Otherwise, equal answers say nothing
    about it, because the queries may never ask for what it holds. The test then includes the trials of a deep storm,
    because the few commands of an ordinary one would prove too little.
    """
    machine_class = type(_stopped_clock().call(make))
    read = [attribute for attribute in attributes if not is_only_written(attribute, machine_class)]
    if not all(_changes_an_answer(_outdated(attribute), make, workload) for attribute in read):
        return False
    if _changes_an_answer(_reset(attributes, make), make, workload):
        return False
    trials = draw_trials(workload.turns, Seeds(seed).stream("twins"))
    return not any(Pair(make, trial).play().differences for trial in trials)


def _outdated(attribute: str) -> Substitute:
    """Substitutes the value that the attribute had at an earlier index."""
    earlier: dict[str, Any] = {}

    def substitute(machine: StateMachine, index: int) -> dict[str, Any]:
        if index.bit_count() == 1:  # Copying only at powers of two keeps the cost linear.
            earlier[attribute] = deepcopy(getattr(machine, attribute, None))
        return earlier

    return substitute


def _reset(attributes: Sequence[str], make: MakeMachine) -> Substitute:
    """Substitutes the values that the attributes have in a new machine."""
    new = _stopped_clock().call(make)
    return lambda machine, index: {name: deepcopy(getattr(new, name, None)) for name in attributes}


def _changes_an_answer(substitute: Substitute, make: MakeMachine, workload: Workload) -> bool:
    """Whether some answer changes if the queries see substitutes for attributes. The commands see the real values."""
    clock = _stopped_clock()
    intact, damaged = clock.call(make), clock.call(make)
    for index, turn in enumerate(workload.turns, 1):
        for machine in (intact, damaged):
            clock.call(apply_command, machine, turn.command, index)
        substitutes = substitute(damaged, index)
        real = {name: getattr(damaged, name, None) for name in substitutes}
        set_state(damaged, substitutes)
        for query in turn.queries:
            if not _answer(clock, intact, query).answers_like(_answer(clock, damaged, query)):
                return True
        set_state(damaged, real)
    return False


# -- state that the peers share


def shared_answer(make: MakeMachine, commands: Sequence[Any], queries: Sequence[Any]) -> str:
    """Describes an answer of an idle machine that changes whenever another machine gets the commands, or returns ""."""
    clock = _stopped_clock()
    suspects = dict(enumerate(queries))
    for _ in range(ATTEMPTS):  # A random answer can look stable once, but not in every attempt.
        changes = clock.call(_changed_answers, clock, make, commands, suspects)
        if not changes:
            return ""
        suspects = {number: suspects[number] for number in changes}
    return (
        f"all peers share some state: in a machine that has applied no command, {changes[min(changes)]} after a "
        "command on another machine. Keep all state in new objects that __init__ sets on self"
    )


def _changed_answers(
    clock: Clock, make: MakeMachine, commands: Sequence[Any], queries: dict[int, Any]
) -> dict[int, str]:
    """Describes each answer of an idle machine that changes during a command, but never between two commands.

    The result has the same keys as ``queries``.
    """
    idle, busy = make(), make()

    def answers_of(machine: StateMachine) -> dict[int, Outcome]:
        return {number: _answer(clock, machine, query) for number, query in queries.items()}

    changes: dict[int, str] = {}
    unstable = set()
    answers_of(idle)  # This fills the machine's own caches, which an answer may mention.
    before = answers_of(idle)
    for index, command in enumerate(commands, 1):
        apply_command(busy, command, index)
        answers_of(busy)  # This fills any shared cache.
        after, again = answers_of(idle), answers_of(idle)
        for number, query in queries.items():
            if not after[number].answers_like(again[number]):
                unstable.add(number)
            elif number not in changes and not before[number].answers_like(after[number]):
                changes[number] = f"query({short_repr(query)}) {before[number]}, but {after[number]}"
        before = again
    return {number: text for number, text in changes.items() if number not in unstable}


def _stopped_clock() -> Clock:
    """Returns a clock that shows the same time in each call, so that the time cannot change an answer."""
    return Clock(Trial(()), Seeds(0).stream("answers"))


def _answer(clock: Clock, machine: StateMachine, query: Any) -> Outcome:
    outcome: Outcome = clock.call(answer_query, machine, query)
    with suppress(Exception):  # An answer can be the shared object itself, which the next command would change.
        outcome.value = deepcopy(outcome.value)
    return outcome
