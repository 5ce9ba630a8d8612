"""Finds a ``PYTHONHASHSEED`` with which a new process reproduces a failed storm.

By default, Python hashes strings with a random secret that differs in each process, so the iteration order of a set of
strings also differs. A process cannot change its secret, and a randomly chosen secret cannot be recreated with
``PYTHONHASHSEED``. If the user's code uses sets, the storm is therefore rerun in new processes with the hash seeds 0,
1, 2 and so on, until it fails in one of them or ``MAX_HASH_SEEDS`` have been tried.

This search is skipped for a cluster with an ``Adapter``. Patches made by the user's script, notebook or test are not
active in a new process, so the wrapped library might use its real transport there.

A *storm* is a test with random faults. Its result, a ``Storm``, is true if the test passed. If a failed storm was
shrunk, ``smallest`` is the shortest failing plan that was found, and ``shown`` is the run of that plan.
``Storm.hashing`` calls ``hash_seed_of`` for the report and the script, and ``storm(hash_seed=...)`` calls
``in_new_process``.
"""

from __future__ import annotations

import ast
import inspect
import os
import pickle
import sys
import textwrap
import warnings
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.experiments.processes import own_processes
from groupkit.experiments.storm.report import INTERRUPTED
from groupkit.experiments.storm.trace import used_by
from groupkit.internal.bytecode import globals_read
from groupkit.internal.lazy_imports import variable
from groupkit.internal.printing import silence
from groupkit.internal.signal_errors import signals_end_it
from groupkit.plain.user_code import under_test
from groupkit.runtime.event_loop import pyodide

if TYPE_CHECKING:
    from groupkit.experiments.storm.play import Storm

AT_ONCE: Final = 3  # how many hash seeds are tried in parallel
MAX_HASH_SEEDS: Final = 12  # how many hash seeds are tried at most
PROCESS_TIMEOUT: Final = 300  # wall-clock seconds that a new process may take
_SEED_AT_IMPORT: Final = os.environ.get("PYTHONHASHSEED", "")  # a later change has no effect on this process
# True in a child process. If the child imports a module that prints a failed storm, it must not start more children.
_is_new_process = False


class HashSeed(NamedTuple):
    """The hash seed that reproduces a failure, or None. ``note`` describes what else the new processes revealed."""

    seed: int | None = None
    note: str = ""
    decides: bool = False  # whether the outcome of the storm depends on the hash seed
    same_everywhere: bool = False  # whether several hash seeds were tried, and all gave the same failure


def own_hash_seed() -> int | None:
    """Returns the ``PYTHONHASHSEED`` of this process, or None if its hash secret was chosen at random."""
    given = "" if sys.flags.ignore_environment else _SEED_AT_IMPORT
    if not given.isdecimal():
        return None
    # Only the seed 0 disables randomisation. If the flag disagrees, Python did not use the variable at startup.
    agrees_with_flag = bool(int(given)) == sys.flags.hash_randomization
    return int(given) if agrees_with_flag else None


def start(call: Callable[[], Any], hash_seed: int, stack: ExitStack) -> Future[bytes]:
    """Starts ``call()`` in a new process, which ends when ``stack`` closes. Returns a future of the pickled result."""
    from groupkit.experiments import by_value

    pickled = by_value.dumps(call)
    return stack.enter_context(own_processes(1, hash_seed=hash_seed)).submit(_call, pickled)


def in_new_process(call: Callable[[], Storm], hash_seed: int) -> Storm:
    """Runs ``call()`` in a new process with the given hash seed, and returns its result."""
    if pyodide.IN_BROWSER:
        raise RuntimeError("hash_seed requires a new process, which cannot be started in a browser: omit hash_seed")
    with ExitStack() as stack:
        result: Storm = pickle.loads(start(call, hash_seed, stack).result())
    return result


def _call(pickled: bytes) -> bytes:
    from groupkit.experiments import by_value

    global _is_new_process
    _is_new_process = True
    with silence(logs=True), warnings.catch_warnings(action="ignore"):
        call = pickle.loads(pickled)
        with by_value.received_in_main():
            result = call()
        return by_value.dumps(result)


@signals_end_it()
def hash_seed_of(failed: Storm, again: Any) -> HashSeed:
    """Finds the hash seed for a failed storm. ``again`` is a ``partial`` of ``storm`` with the original arguments."""
    given = again.keywords.get("hash_seed")  # set if the storm ran in another process
    # ``repeats`` is False if a second run in this process behaved differently. No hash seed can reproduce such a storm.
    if _is_new_process or pyodide.IN_BROWSER or not failed.repeats or not _has_sets(again.keywords):
        return HashSeed(given)
    own = own_hash_seed() if given is None else given
    again = partial(again, hash_seed=None)  # each new process uses its own
    unchecked = HashSeed(
        own, "groupkit did not check whether the failure depends on the order of a set" if own is None else ""
    )
    if failed.has_adapter:  # A new process might run the real transport of the wrapped library.
        return unchecked
    if failed.note == INTERRUPTED:  # the user does not want to wait
        return unchecked
    outcomes: dict[int, tuple[str, ...]] = {}  # per hash seed, the ``_failure_text`` of the full and the shrunk run
    try:
        for first in range(0, MAX_HASH_SEEDS, AT_ONCE):
            with ExitStack() as stack:
                call = partial(_outcome, again, None if failed.shown is None else failed.smallest)
                runs = {seed: start(call, seed, stack) for seed in range(first, first + AT_ONCE)}
                outcomes |= {seed: pickle.loads(run.result(PROCESS_TIMEOUT)) for seed, run in runs.items()}
            # A hash seed reproduces the failure only if both the full and the shrunk run fail, so neither text is "".
            reproduced = any(all(failures) for failures in outcomes.values())
            if reproduced or own is not None:  # if our own seed is known, one batch is enough for comparison
                break
    except KeyboardInterrupt:
        return unchecked
    except Exception as error:  # such as an argument that cannot be pickled
        return HashSeed(own, unchecked.note and f"{unchecked.note}: the attempt in a new process failed with {error!r}")
    ours = tuple(map(_failure_text, [failed, *([] if failed.shown is None else [failed.shown])]))
    if own is not None:
        outcomes = {own: ours, **outcomes}
    failing = [seed for seed, failures in outcomes.items() if all(failures)]
    holding = [seed for seed, failures in outcomes.items() if not all(failures)]
    if not failing:
        return HashSeed(
            None,
            f"none of {MAX_HASH_SEEDS} new processes reproduced the failure, so it is specific to this process",
        )
    same_everywhere = ours in outcomes.values() and len(set(outcomes.values())) == 1
    if same_everywhere:
        return HashSeed(failing[0], same_everywhere=True)
    how = f"passes with {holding[0]}" if holding else "fails differently with other values"
    note = f"the run depends on the order of a set, or on hash(): it fails with PYTHONHASHSEED={failing[0]}, and {how}"
    return HashSeed(failing[0], note, decides=True)


def _outcome(again: Callable[[], Storm], smallest: Any) -> tuple[str, ...]:
    """Returns the ``_failure_text`` of the full storm, and that of the ``smallest`` plan if there is one."""
    first = again()
    runs = [first] if smallest is None else [first, replace(first, smallest=smallest)._rerun()]
    return tuple(map(_failure_text, runs))


def _failure_text(storm: Storm) -> str:
    """Returns when and where the storm failed, or "" if it passed."""
    return "" if storm else f"{storm.time:.6f} {storm.trace.where}"


def _has_sets(arguments: Mapping[str, Any]) -> bool:
    """Whether the user's functions, or the functions that they use, create or refer to a set, or call ``hash``."""
    given = [*filter(callable, under_test([arguments, *arguments["invariants"]]))]
    partials = [value for value in arguments.values() if isinstance(value, partial)]  # they may hold sets
    return any(isinstance(value, set | frozenset) or _makes_set(value) for value in used_by([*given, *partials]))


def _makes_set(function: Any) -> bool:
    if not inspect.isfunction(function):
        return False
    if any(isinstance(variable(function.__globals__, name), frozenset) for name in globals_read(function.__code__)):
        return True
    with suppress(OSError, SyntaxError):  # the source is unavailable, or is only part of a statement
        return any(map(_is_set, ast.walk(ast.parse(textwrap.dedent(inspect.getsource(function))))))
    return not {"set", "frozenset", "hash"}.isdisjoint(function.__code__.co_names)


def _is_set(node: ast.AST) -> bool:
    match node:
        case ast.Set() | ast.SetComp() | ast.Name("set" | "frozenset" | "hash"):
            return True
        case ast.BinOp(left, _, right):  # such as ``sent.keys() - answered``
            return any(getattr(getattr(side, "func", None), "attr", "") in ("keys", "items") for side in (left, right))
    return False
