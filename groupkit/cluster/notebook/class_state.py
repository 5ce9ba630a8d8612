"""Shows a note if a state machine keeps its state in a list, dict or set in its class body.

All peers share such a container, so each command changes it once per peer. A container that is only read is harmless.
The note therefore appears at the end of a cell, if the container has changed and commands have been applied since the
end of the previous cell. Checking after each command would slow down the simulation.
"""

from __future__ import annotations

import gc
import inspect
import sys
import weakref
from collections import deque
from collections.abc import Sized
from contextlib import suppress
from functools import cache
from types import FunctionType, MethodDescriptorType, ModuleType
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.notebook.user_bugs import is_interactive
from groupkit.internal.notes import hint
from groupkit.raft.fingerprints import fingerprint
from groupkit.raft.host import RaftHost
from groupkit.raft.shown import is_too_large
from groupkit.runtime.notebook.interrupts import jupyter_shell

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.raft.machine import StateMachine

MAX_BYTES: Final = 20_000  # A larger container is compared only by its length.
_watched: Final[weakref.WeakKeyDictionary[Run, ClassState]] = weakref.WeakKeyDictionary()


class ClassState:
    """The containers that ``machine`` takes from its class, as they were at the last check."""

    def __init__(self, machine: StateMachine) -> None:
        self._class = type(machine)
        self._applied = 0
        self.fingerprints = {name: self._fingerprint(name) for name in dir(self._class) if _is_shared(machine, name)}

    def _fingerprint(self, name: str) -> int | None:
        """Returns a hash of the container, or its length if hashing it would slow down every cell."""
        value = getattr(self._class, name, None)
        if isinstance(value, Sized) and (is_too_large(value) or _uses_much_memory(value)):
            return len(value)
        return fingerprint({name: value}, self)[0]

    def check(self, run: Run) -> list[str]:
        """Returns a note for each container that has changed while commands were applied. Each is reported once."""
        hosts = [host for process in run.world.processes.values() for host in process.hosts.values()]
        applied = sum(host.replica.changed_at for host in hosts if isinstance(host, RaftHost))
        current = {name: self._fingerprint(name) for name in self.fingerprints}
        changed = [name for name in current if current[name] != self.fingerprints[name] and applied != self._applied]
        self._applied = applied
        self.fingerprints = {name: value for name, value in current.items() if name not in changed}
        return [
            f"`{self._class.__name__}.{name}` is defined in the class body, so all peers change the same object. "
            f"To give each peer its own, set `self.{name}` in `__init__`, and create the cluster again."
            for name in changed
        ]


def _uses_much_memory(container: Any) -> bool:
    """Whether the objects in ``container`` take more than ``MAX_BYTES``, as a DataFrame in a small dict may.

    The search stops at that limit, so it takes little time whatever the size of the container.
    """
    total, seen, unvisited = 0, set(), [container]
    while unvisited:
        part = unvisited.pop()
        if id(part) in seen or issubclass(type(part), type | ModuleType):
            continue
        seen.add(id(part))
        total += _own_size(part)
        if total > MAX_BYTES:
            return True
        unvisited += _held_by(part)
    return False


def _own_size(value: Any) -> int:
    """Estimates the bytes that ``value`` takes, without the objects that it holds."""
    # pandas defines its own ``__sizeof__``, which reads every cell.
    sizes = [sys.getsizeof(value) if isinstance(type(value).__sizeof__, MethodDescriptorType) else 0]
    with suppress(Exception):  # The data of an array, or of a table from another library, is not a Python object.
        if hasattr(type(value), "nbytes"):
            sizes.append(int(value.nbytes))
        elif isinstance(value, Sized):
            sizes.append(len(value))
    return max(sizes)


def _held_by(value: Any) -> list[Any]:
    if type(value) is FunctionType:  # Its global variables are not hashed.
        return [value.__closure__, value.__defaults__]
    numpy = sys.modules.get("numpy")
    if numpy is not None and issubclass(type(value), numpy.ndarray) and value.dtype == object:
        return list(value.flat)  # The garbage collector does not see these.
    return gc.get_referents(value)


def _is_shared(machine: StateMachine, name: str) -> bool:
    value = inspect.getattr_static(type(machine), name, None)
    is_container = issubclass(type(value), list | dict | set | deque) and not name.startswith("__")
    return is_container and inspect.getattr_static(machine, name, None) is value


def watch_class_state(run: Run, machine: StateMachine) -> None:
    """Checks the class of ``machine`` after each cell. Does nothing outside a notebook."""
    if is_interactive() and run not in _watched:
        _watched[run] = ClassState(machine)
        _follow_cells(jupyter_shell())


@cache
def _follow_cells(shell: Any) -> None:
    shell.events.register("post_run_cell", _on_cell_end)


def _on_cell_end(_: object) -> None:
    notes = [text for run, state in list(_watched.items()) if state.fingerprints for text in state.check(run)]
    for text in dict.fromkeys(notes):  # Several clusters may use the same class.
        hint(text)
