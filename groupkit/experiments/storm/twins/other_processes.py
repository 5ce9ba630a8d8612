"""Compares the results of a state machine in two new processes with different hash seeds.

Real servers are different processes, so ``hash("a")`` and the order of a set of texts differ between them.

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
from groupkit.experiments.storm.twins.pair import Difference, Kind, MakeMachine, apply_command
from groupkit.experiments.storm.twins.trials import Trial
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
    pickled: bytes | None  # None if ``apply`` has raised an error.


@contextmanager
def two_processes(make: MakeMachine, hash_seeds: Sequence[int]) -> Iterator[Callable[[Trial], Difference | None]]:
    """Yields a function that returns the first difference of a trial whose steps are all "apply".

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
            commands = [step.value for step in trial.steps]
            expected = _call_in(first, partial(_results, make, commands))
            difference: Difference | None = _call_in(second, partial(_compare, make, commands, expected))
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
                return process.submit(_call, cloudpickle.dumps(function)).result(PROCESS_TIMEOUT)
            except ModuleNotFoundError as error:
                module = sys.modules.get(error.name or "")
                if module is None or module.__name__ in cloudpickle.list_registry_pickle_by_value():
                    raise
                cloudpickle.register_pickle_by_value(module)
                stack.callback(cloudpickle.unregister_pickle_by_value, module)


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


def _results(make: MakeMachine, commands: Sequence[Any]) -> list[_Result]:
    """Returns the results of a new machine, up to its first error."""
    import cloudpickle

    machine = make()
    results: list[_Result] = []
    for index, command in enumerate(commands, 1):
        outcome = apply_command(machine, command, index)
        if outcome.error is not None:
            return [*results, _Result(str(outcome), pickled=None)]
        results.append(_Result(str(outcome), cloudpickle.dumps(outcome.value)))
    return results


def _compare(make: MakeMachine, commands: Sequence[Any], expected: Sequence[_Result]) -> Difference | None:
    for place, (first, second) in enumerate(zip(expected, _results(make, commands))):
        if first.pickled is None and second.pickled is None:
            raise NotCompared(f"apply {first.text} in new processes, which lack your patches")

        difference = Difference(Kind.RESULT, place, first.text, second.text)
        if first.pickled is None or second.pickled is None:
            return difference
        if not same(pickle.loads(first.pickled), pickle.loads(second.pickled)):
            return difference
    return None
