"""The checker's warning classes, and heuristics that detect when a linearizable history proves little.

For example, a history that contains only writes is linearizable even if the system stores nothing. A message that
points out such a weakness is called a *doubt*.
"""

from __future__ import annotations

import sys
import warnings
from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from contextlib import suppress
from math import inf
from traceback import walk_stack
from typing import Any, Final

from groupkit.check.models import IMPOSSIBLE, READS, Model, Operation, key_in, start_of
from groupkit.history.operation import model_input
from groupkit.history.short_text import brief_repr
from groupkit.history.values import frozen
from groupkit.internal.bases import GroupkitWarning

MANY: Final = 10  # calls; a shorter history was probably written by hand, and may repeat a value on purpose


class HistoryWarning(RuntimeWarning, GroupkitWarning):
    """A history lacks information, such as reads, so checking it may prove little."""


class ModelWarning(RuntimeWarning, GroupkitWarning):
    """No longer issued or exported. Pickles from before 2.0 can contain this warning."""


def name_of_call(input: object) -> str:
    """Returns the name of an operation, such as "put" for ``("put", "x", 1)``, or "" if the input has another form."""
    return input[0] if isinstance(input, tuple | list) and input and isinstance(input[0], str) else ""


def kind_of_call(input: object) -> object:
    """Returns the name of an operation such as ``("put", "x", 1)``, or the input's class if it has another form."""
    return name_of_call(input) or type(input)


def doubt(history: Sequence[Operation], unread: bool) -> str:
    """Returns the reason why a broken system would also pass with this history, or "" if none is found.

    ``unread`` says whether ``unread_writes`` found any writes in the history.
    """
    if all(operation.ret is None for operation in history):
        return "No call has a result, so nothing was checked."
    if not unread:
        return _one_value(history)
    reads = [operation for operation in history if name_of_call(operation.input) in READS]
    if reads and all(operation.ret is None for operation in reads):
        return "No read has a result, so a lost write may not show."
    return "No answer has shown the state after a write, so a system that stores nothing would pass, too: add reads."


def _one_value(history: Sequence[Operation]) -> str:
    """Returns a doubt if there are no writes, or if all writes are identical so that a stale value looks current."""
    others = [operation.input for operation in history if name_of_call(operation.input) not in READS]
    if len(history) < MANY:
        return ""
    if not others:
        return "No call writes, so a system that stores nothing would pass, too: add writes."
    if len(others) > 1 and name_of_call(others[0]) in ("put", "write"):
        first = frozen(others[0])
        if all(frozen(other) == first for other in others):
            return "All writes are the same, so a lost write or an old value may not show: write different values."
    return ""


def unread_writes(history: Sequence[Operation], model: Model) -> list[Operation]:
    """Returns the acknowledged writes of a linearizable history if no response shows their effect, and [] otherwise.

    An example is a history of ``put`` calls without a ``get``. A user's model can use any names for its operations, so
    they are classified by their behaviour. Each operation is tried in two states: the initial state, and the state
    after the first write to its key. An operation counts as a write if it changes the initial state.
    """
    start = start_of(model)
    writes: dict[int, Operation] = {}  # by id
    returned, frozen_start = [operation for operation in history if operation.ret is not None], frozen(start)
    first: dict[Hashable, tuple[float, Any]] = {}  # by key: when its first write was called, and the state after it
    for operation in returned:
        fits, state = _tried(model, start, operation)
        if not fits:  # for example a read of 3, which only a write can explain
            return []
        if frozen(state) != frozen_start:
            writes[id(operation)] = operation
            if (key := key_in(model, operation)) not in first or operation.call < first[key][0]:
                first[key] = operation.call, state
    for operation in returned:
        first_write_at, state = first.get(key_in(model, operation), (inf, None))
        if operation.ret is not None and operation.ret >= first_write_at:  # an earlier response cannot show a write
            fits, after = _tried(model, state, operation)
            if not fits:  # the output is correct in only one of the two states, so it depends on the state
                return []
            if id(operation) not in writes and frozen(after) == frozen(state):
                return []  # the call changes neither state, so it may be a read that depends on later writes
    return list(writes.values())


def has_revealing_write(history: Sequence[Operation], inputs: Sequence[Any], model: Model) -> bool:
    """Whether a response in the history would have been wrong if one of the ``inputs`` had come before it.

    Such a response shows the state. For example, a proposal in Paxos returns the value that was chosen first.
    """
    start = start_of(model)
    states: dict[Hashable, list[Any]] = defaultdict(list)  # by key: the state after each input
    for input in inputs:
        with suppress(Exception):  # the model may not support the input, or may need its output
            _, state = model.step(start, input, None)
            states[key_in(model, Operation("", 0, None, input))].append(state)
    for operation in history:
        for state in states[key_in(model, operation)] if operation.ret is not None else ():
            fits, _ = _tried(model, state, operation)
            if not fits:
                return True
    return False


def _tried(model: Model, state: Any, operation: Operation) -> tuple[bool, Any]:
    """Calls the model's ``step`` in a state in which the operation may never have run, and returns ``(ok, state)``.

    An exception or ``IMPOSSIBLE`` counts as a wrong output.
    """
    with suppress(Exception):
        if (answer := model.step(state, model_input(operation), operation.output)) is not IMPOSSIBLE:
            fits, after = answer
            return bool(fits), after
    return False, state


def similar_keys(keys: Iterable[Any]) -> str:
    """Returns a sentence about the first two of these distinct keys that differ only in letter case, or else ""."""
    first_spellings: dict[str, str] = {}
    for key in keys:
        if isinstance(key, str) and (first := first_spellings.setdefault(key.lower(), key)) != key:
            return (
                f"The keys {brief_repr(first)} and {brief_repr(key)} differ only in letter case, and were checked as "
                "two keys. If they are one key, spell it in one way."
            )
    return ""


def warn_user(text: str) -> None:
    """Issues a ``HistoryWarning`` at the line where the user's code tests the truth value of a result.

    There is no warning if groupkit's own code tests the result, or inside an invariant, whose history is still growing.
    """
    # Stack frame 1 is ``LinearizabilityResult.__bool__``, so ``modules`` starts with the code that tests the result.
    modules = [frame.f_globals.get("__name__", "") for frame, _ in walk_stack(sys._getframe(2))]
    if not modules[0].startswith("groupkit.") and "groupkit.cluster.invariant_checks.invariants" not in modules:
        warnings.warn(text, HistoryWarning, stacklevel=3)
