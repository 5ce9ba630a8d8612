"""Compares the results and answers of a state machine in two new processes with different hash seeds.

Real servers are different processes, so ``hash("a")`` and the order of a set of texts differ between them.

A query may return any member of a set, or read the real clock. So different answers count only if the snapshots differ,
too, and in more than their order. Different snapshots alone do not count: a client cannot see the layout of a table.

A new process lacks the user's patches, so its results are compared only with those of the other new process. The second
one compares them, and sends back only words. To unpickle a result here would overwrite the methods of its class, if a
notebook has defined that.
"""

from __future__ import annotations

import os
import pickle
import sys
import warnings
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Any, Final, NamedTuple

from groupkit.experiments.processes import own_processes
from groupkit.experiments.storm.hash_seeds import PROCESS_TIMEOUT
from groupkit.experiments.storm.twins.answers import equal_answers
from groupkit.experiments.storm.twins.pair import Difference, Kind, MakeMachine, answer_query, apply_command
from groupkit.experiments.storm.twins.trials import Step, Trial
from groupkit.internal.bases import GroupkitError
from groupkit.internal.printing import silence
from groupkit.plain import short_repr
from groupkit.raft.fingerprints import same
from groupkit.runtime.event_loop import pyodide

# This environment variable is set in the new processes. They import the machine's module, which may run a deep storm at
# its top level. That storm must not start processes again.
IN_TWIN_PROCESS: Final = "GROUPKIT_IN_TWIN_PROCESS"


class NotCompared(GroupkitError):
    """The machine cannot run in a new process. The text says why."""


class _Result(NamedTuple):
    text: str
    pickled: bytes | None  # None if the call has raised an error.


class _Report(NamedTuple):
    """What one process has found."""

    results: list[_Result]  # One for each step, up to the first error of ``apply``.
    snapshot: bytes | None  # The pickled state at the end. None if the trial has no queries.


@contextmanager
def two_processes(make: MakeMachine, hash_seeds: Sequence[int]) -> Iterator[Callable[[Trial], Difference | None]]:
    """Yields a function that returns the first difference of a trial whose steps are "apply" or "query".

    The processes serve all its calls, and end with the block. Raises ``NotCompared``, and so does the function.
    """
    if pyodide.IN_BROWSER or IN_TWIN_PROCESS in os.environ:
        raise NotCompared("no process can be started here")

    with ExitStack() as stack:
        try:
            first, second = [stack.enter_context(own_processes(1, hash_seed=seed)) for seed in hash_seeds]
        except (OSError, NotImplementedError) as error:
            raise NotCompared(f"no process can be started here: {short_repr(error)}") from error

        def first_difference(trial: Trial) -> Difference | None:
            expected = _call_in(first, partial(_play, make, trial.steps))
            difference: Difference | None = _call_in(second, partial(_compare, make, trial.steps, expected))
            return difference

        yield first_difference


def _call_in(process: Executor, function: Callable[[], Any]) -> Any:
    try:
        return _call_with_modules(process, function)
    except NotCompared:
        raise
    except Exception as error:
        raise NotCompared(f"the machine cannot run in a new process: {short_repr(error)}") from error


def _call_with_modules(process: Executor, function: Callable[[], Any]) -> Any:
    """Calls ``function`` in ``process``. If that cannot import a module, sends the code that is needed from it.

    pytest, for example, may load a test file under a name that no ``import`` finds.
    """
    import cloudpickle

    with ExitStack() as stack:
        while True:
            try:
                return process.submit(_call, _pickled(function)).result(PROCESS_TIMEOUT)
            except ModuleNotFoundError as error:
                module = sys.modules.get(error.name or "")
                if module is None or module.__name__ in cloudpickle.list_registry_pickle_by_value():
                    raise
                cloudpickle.register_pickle_by_value(module)
                stack.callback(cloudpickle.unregister_pickle_by_value, module)


def _pickled(function: Callable[[], Any]) -> bytes:
    """Returns ``function`` as a pickle. A class from a notebook cannot be imported, so the pickle holds all of it."""
    import cloudpickle

    try:
        return bytes(cloudpickle.dumps(function))
    except Exception as error:  # such as for the lock inside a ``cached_property`` of Python 3.11
        raise NotCompared(
            f"the machine cannot run in a new process: {short_repr(error)}. If its class is defined in a notebook or "
            "in the main script, move the class into a file of its own, and import it"
        ) from error


# -- in the new processes


def _call(pickled: bytes) -> Any:
    os.environ[IN_TWIN_PROCESS] = "1"
    try:
        with silence(logs=True), warnings.catch_warnings(action="ignore"):
            return pickle.loads(pickled)()
    except (NotCompared, ModuleNotFoundError):
        raise
    except (Exception, SystemExit) as error:  # The import of the user's module may call ``sys.exit``.
        raise NotCompared(f"a new process gave {short_repr(error)}") from None


def _play(make: MakeMachine, steps: Sequence[Step]) -> _Report:
    import cloudpickle

    machine = make()
    index = 0
    results: list[_Result] = []
    for verb, value in steps:
        if verb == "query":
            outcome = answer_query(machine, value)
        else:
            index += 1
            outcome = apply_command(machine, value, index)

        pickled = None if outcome.error is not None else cloudpickle.dumps(outcome.value)
        results.append(_Result(str(outcome), pickled))
        if verb == "apply" and outcome.error is not None:
            return _Report(results, snapshot=None)

    if any(step.verb == "query" for step in steps):
        return _Report(results, cloudpickle.dumps(machine.snapshot()))
    return _Report(results, snapshot=None)


def _compare(make: MakeMachine, steps: Sequence[Step], expected: _Report) -> Difference | None:
    found = _play(make, steps)
    states_differ = not _are_equal(expected.snapshot, found.snapshot, equal_answers)

    for place, (step, first, second) in enumerate(zip(steps, expected.results, found.results)):
        if step.verb == "query":
            if states_differ and not _are_equal(first.pickled, second.pickled, equal_answers):
                return Difference(Kind.ANSWER, place, first.text, second.text)
        elif first.pickled is None and second.pickled is None:
            raise NotCompared(f"apply {first.text} in new processes, which lack your patches")
        elif not _are_equal(first.pickled, second.pickled, same):
            return Difference(Kind.RESULT, place, first.text, second.text)
    return None


def _are_equal(one: bytes | None, other: bytes | None, equal: Callable[[Any, Any], bool]) -> bool:
    if one is None or other is None:
        return one is other
    return equal(pickle.loads(one), pickle.loads(other))
