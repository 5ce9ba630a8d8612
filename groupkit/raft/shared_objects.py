"""Finds the objects that several peers' state machines share, and keeps them shared across a restart.

With ``Cluster(machine=lambda: Bank(audit))``, all machines hold the same list, ``audit``. Real servers share no memory,
so we treat such an object as part of the outside world. But a restart rebuilds a machine either from copies of its
initial attributes or from a pickled snapshot. Both would replace ``audit`` with a copy that the user cannot see.

To prevent this, ``SharedObjects.add`` looks for shared objects among the *parts* of each new machine, that is, the
objects that are reachable from its attributes. After a snapshot has been restored, ``SharedObjects.restore_originals``
walks through the old and new attributes in parallel, and replaces the copies with the shared originals.
"""

from __future__ import annotations

from contextlib import suppress
from operator import is_
from types import BuiltinMethodType, CellType, FunctionType, MethodType
from typing import Any, Final

from groupkit.internal.new_builtins import FROZENDICT
from groupkit.plain.aliasing import parts_of
from groupkit.plain.objects import set_state, slots_of, state_of
from groupkit.raft.fingerprints import fingerprint

# Objects of these types are not treated as shared, but the objects that they refer to may be.
IMMUTABLE_TYPES: Final = (tuple, frozenset, FROZENDICT, FunctionType, MethodType, BuiltinMethodType, CellType)


class SharedObjects:
    """The objects that are shared between the state machines in one network.

    ``by_id`` holds the outermost shared objects, by id.
    """

    def __init__(self) -> None:
        self.by_id: dict[int, Any] = {}
        self._first_fingerprints: dict[int, int] = {}  # the fingerprint of each shared object when it was found
        self._parts: dict[int, Any] = {}  # the parts of all machines, kept alive so that their ids are not reused
        self._first_holders: dict[int, str] = {}  # for each part, the first peer that held it

    def add(self, peer: str, machine: object) -> None:
        """Record the parts of a peer's new machine. Any part that another peer held first is added to ``by_id``.

        The search does not descend into parts that it already knows (``ends``), so it finds a shared list but not the
        objects inside that list.
        """
        for key, part in parts_of(state_of(machine), machine, ends=self._parts).items():
            if isinstance(part, IMMUTABLE_TYPES):
                continue
            self._parts[key] = part
            if self._first_holders.setdefault(key, peer) != peer and key not in self.by_id:
                self.by_id[key] = part
                self._first_fingerprints[key], _ = fingerprint(part)

    def restore_originals(self, before: dict[str, Any], machine: object) -> None:
        """After a snapshot was restored, replace its copies of shared objects with the originals.

        ``before`` holds the machine's attributes from just before the snapshot was restored.
        """
        if self.by_id:
            set_state(machine, self._with_shared(before, state_of(machine), {id(machine): machine}))

    def _with_shared(self, before: Any, restored: Any, seen: dict[int, Any]) -> Any:
        """Return ``restored``, with shared objects substituted wherever ``before`` has them in the same position.

        Mutable objects are modified in place. ``seen`` holds the restored objects that have been visited, by id, to
        guard against cycles.
        """
        if before is restored or type(before) is not type(restored):
            return restored
        if isinstance(before, MethodType | BuiltinMethodType):
            # For ``self.report = audit.append``, keep the old method if the object that it is bound to is kept.
            return (
                before if self._with_shared(before.__self__, restored.__self__, seen) is before.__self__ else restored
            )
        if id(before) in self.by_id:
            # A shared object may be just an initial value. For example, all machines start with ``self.names = EMPTY``,
            # and a command then sets ``self.names = ["x"]``. Putting ``EMPTY`` back would undo that command. So if the
            # shared object still has its initial content, and the restored value differs, keep the restored value.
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
        if type(before) is FROZENDICT:
            items = self._with_shared(dict(before), dict(restored), seen)
            return restored if all(map(is_, items.values(), restored.values())) else FROZENDICT(items)
        if isinstance(before, dict):
            for key in before.keys() & restored.keys():
                restored[key] = self._with_shared(before[key], restored[key], seen)
        elif isinstance(before, list):
            restored[: len(before)] = [self._with_shared(*pair, seen) for pair in zip(before, restored)]
        elif hasattr(before, "__dict__") and not callable(before):
            with suppress(Exception):  # an object from a library may not allow this
                set_state(restored, self._with_shared(state_of(before), state_of(restored), seen))
        else:
            for slot in slots_of(before.__class__).values():
                with suppress(Exception):  # as above, or the slot is empty
                    slot.__set__(restored, self._with_shared(slot.__get__(before), slot.__get__(restored), seen))
        return restored
