"""Compares the results and answers of a state machine in two new processes with different hash seeds.

Real servers run in separate processes, so ``hash("a")`` and the order of a set of strings differ between them.

A correct query may return an arbitrary member of a set, or read the real clock. Different answers therefore count as a
failure only if the snapshots also differ, and in more than just their order. Different snapshots alone do not count,
because a client cannot see internal details such as the layout of a table.

The user's patches are not active in a new process, so its results are compared only with those of the other new
process. The second process makes the comparison, and sends back only a textual description. Results are not unpickled
in the parent process, because that would overwrite the methods of any of their classes that were defined in a notebook.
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

# This environment variable is set in the new processes. They import the machine's module, which may itself run a deep
# storm at import time. That storm must not start further processes.
IN_TWIN_PROCESS: Final = "GROUPKIT_IN_TWIN_PROCESS"


class NotCompared(GroupkitError):
    """The machine cannot run in a new process. The message explains why."""


class NoProcesses(NotCompared):
    """No program could start a process here, as in a browser. So no change to the machine would help."""


class _Result(NamedTuple):
    text: str
    pickled: bytes | None  # None if the call raised an error.


class _Report(NamedTuple):
    """The outcome of running a trial in one process."""

    results: list[_Result]  # One for each step, up to the first error in ``apply``.
    snapshot: bytes | None  # The pickled final state. None if the trial has no queries, or if ``apply`` raised.


@contextmanager
def two_processes(make: MakeMachine, hash_seeds: Sequence[int]) -> Iterator[Callable[[Trial], Difference | None]]:
    """Starts two processes, and yields a function that returns the first difference in a trial, or None.

    The trial may contain only "apply" and "query" steps. All calls of the function use the same two processes, which
    end when the ``with`` block exits. Both this context manager and the function can raise ``NotCompared``.
    """
    if pyodide.IN_BROWSER or IN_TWIN_PROCESS in os.environ:
        raise NoProcesses("no process can be started here")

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
    """Calls ``function`` in ``process``. If the process cannot import a module, retries with it pickled by value.

    This is needed because pytest, for example, may load a test file under a name that ``import`` cannot find.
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
    """Pickles ``function``. A class from a notebook cannot be imported, so the pickle includes its full definition."""
    from groupkit.experiments import by_value

    try:
        return by_value.dumps(function)
    except Exception as error:  # caused, for example, by a lock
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
    except NotCompared, ModuleNotFoundError:
        raise
    except (Exception, SystemExit) as error:  # Importing the user's module may call ``sys.exit``.
        raise NotCompared(f"a new process raised {short_repr(error)}") from None


def _play(make: MakeMachine, steps: Sequence[Step]) -> _Report:
    from groupkit.experiments import by_value

    machine = make()
    index = 0
    results: list[_Result] = []
    for verb, value in steps:
        if verb == "query":
            outcome = answer_query(machine, value)
        else:
            index += 1
            outcome = apply_command(machine, value, index)

        pickled = None if outcome.error is not None else by_value.dumps(outcome.value)
        results.append(_Result(str(outcome), pickled))
        if verb == "apply" and outcome.error is not None:
            return _Report(results, snapshot=None)

    if any(step.verb == "query" for step in steps):
        return _Report(results, by_value.dumps(machine.snapshot()))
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
