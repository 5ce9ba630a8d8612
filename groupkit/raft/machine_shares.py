"""Finds the objects that the machines of two peers share, such as an audit log, and keeps them shared in a restart.

With ``Cluster(machine=lambda: Bank(audit))``, all machines hold the same list ``audit``. Real servers share no memory,
so such an object stands for the outside world. But a restart rebuilds a machine from a copy of its first attributes, or
from a snapshot, which is a pickle. Both would replace ``audit`` by a copy that the user no longer sees.

``add`` finds the shared objects among the *parts* of each new machine: all objects that its attributes lead to. After a
snapshot is restored, ``put_back`` walks through the old and the new attributes side by side, and puts them back.
"""

from __future__ import annotations

from contextlib import suppress
from operator import is_
from types import BuiltinMethodType, CellType, FunctionType, MethodType
from typing import Any, Final

from groupkit.plain.objects import set_state, slots_of, state_of
from groupkit.plain.ties import parts_of
from groupkit.raft.fingerprints import fingerprint

NEVER_CHANGE: Final = (tuple, frozenset, FunctionType, MethodType, BuiltinMethodType, CellType)  # but their parts may


class Shares:
    """The shared objects of the machines in one network. ``outside`` has the outermost ones, by their ids."""

    def __init__(self) -> None:
        self.outside: dict[int, Any] = {}
        self._first_fingerprints: dict[int, int] = {}  # their fingerprints when they were found
        self._parts: dict[int, Any] = {}  # of all new machines; they are kept, so that no other object gets their ids
        self._first_holders: dict[int, str] = {}  # the first peer that had each of them

    def add(self, peer: str, machine: object) -> None:
        """Notes the parts of a peer's new machine. A part that another peer had first is shared, and joins ``outside``.

        The search does not look into known parts (``ends``), so it finds ``audit``, but not the objects inside it.
        """
        for key, part in parts_of(state_of(machine), machine, ends=self._parts).items():
            if isinstance(part, NEVER_CHANGE):
                continue
            self._parts[key] = part
            if self._first_holders.setdefault(key, peer) != peer and key not in self.outside:
                self.outside[key] = part
                self._first_fingerprints[key], _ = fingerprint(part)

    def put_back(self, before: dict[str, Any], machine: object) -> None:
        """Puts the shared objects back where a snapshot has brought copies. ``before``: the attributes until then."""
        if self.outside:
            set_state(machine, self._with_shared(before, state_of(machine), {id(machine): machine}))

    def _with_shared(self, before: Any, restored: Any, seen: dict[int, Any]) -> Any:
        """Returns ``restored`` with the shared objects that ``before`` has at the same places.

        It changes mutable objects in place. ``seen`` has the restored objects that were visited, by id, to stop cycles.
        """
        if before is restored or type(before) is not type(restored):
            return restored
        if isinstance(before, MethodType | BuiltinMethodType):
            # For ``self.report = audit.append``: keep the old method if its object, ``audit``, is kept.
            return (
                before if self._with_shared(before.__self__, restored.__self__, seen) is before.__self__ else restored
            )
        if id(before) in self.outside:
            # A shared object may be just an initial value: all machines begin with ``self.names = EMPTY``, and a
            # command sets ``self.names = ["x"]``. Putting ``EMPTY`` back would lose that command. So the restored value
            # wins if it differs from a shared object that still has its first content.
            now = fingerprint(before)[0]
            has_changed = now != self._first_fingerprints[id(before)]
            return before if has_changed or now == fingerprint(restored)[0] else restored
        if id(restored) in seen:
            return restored
        seen[id(restored)] = restored
        is_named_tuple = isinstance(before, tuple) and hasattr(before, "_make") and not hasattr(before, "__dict__")
        if (type(before) is tuple or is_named_tuple) and len(before) == len(restored):
            parts = tuple(self._with_shared(*pair, seen) for pair in zip(before, restored))
            return restored if all(map(is_, parts, restored)) else tuple.__new__(type(restored), parts)
        if isinstance(before, dict):
            for key in before.keys() & restored.keys():
                restored[key] = self._with_shared(before[key], restored[key], seen)
        elif isinstance(before, list):
            restored[: len(before)] = [self._with_shared(*pair, seen) for pair in zip(before, restored)]
        elif hasattr(before, "__dict__") and not callable(before):
            with suppress(Exception):  # an object of a library may refuse it
                set_state(restored, self._with_shared(state_of(before), state_of(restored), seen))
        else:
            for slot in slots_of(before.__class__).values():
                with suppress(Exception):  # as above, or the slot is empty
                    slot.__set__(restored, self._with_shared(slot.__get__(before), slot.__get__(restored), seen))
        return restored
