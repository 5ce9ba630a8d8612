"""Decides whether two peers' state machines are equal, and describes where they differ.

A *fingerprint* is a hash of a value's content (see ``fingerprints.py``). Two machines are equal if their snapshots have
the same fingerprint.

However, a custom ``snapshot`` method may list equal states in different orders. For example, if ``self.names`` is a
set, ``list(self.names)`` can be ``["x", "y"]`` on one peer and ``["y", "x"]`` on another. So custom snapshots also
count as equal if they pass both of these tests:

1. Their text representations contain the same characters, in any order. This quick test rules out most real
   differences.
2. The snapshot can be produced using only the attributes that are equal in both machines (``_snapshot_from``).

Small machines may be compared after every command, so there is a fast path with the same result. A machine's state
is *simple* if all its attributes have one of the ``SIMPLE_TYPES`` and it has no custom ``snapshot``.
``MachineFingerprint`` keeps a copy of such a state, so that another simple state can be compared with it using ``==``,
without hashing.
"""

from __future__ import annotations

from collections import defaultdict, deque
from contextlib import suppress
from dataclasses import dataclass
from types import ModuleType
from typing import Any, Final, NoReturn

from groupkit.internal.new_builtins import DICTS
from groupkit.plain import attributes, full_repr, short_repr, stable_repr, without_address
from groupkit.plain.differences import first_difference, looks_unclear
from groupkit.plain.objects import blank_copy, set_state, state_is_vars, state_of, without_caches
from groupkit.raft.fingerprints import fingerprint
from groupkit.raft.machine import ApplyError, Replica, StateMachine

MAX_SIZE_RATIO: Final = 256  # an attribute this many times larger than the snapshot is assumed not to be part of it
MAX_VALUE_CHARS: Final = 80  # the most characters shown of a value; longer containers show the first differing item
MAX_OUTLINED_ITEMS: Final = 8  # ``outline`` includes the values of a dict only if it has at most this many items
MISSING: Final = object()
# Values of exactly these types are immutable, and have equal fingerprints if they compare equal. The latter is not true
# of bool and float, because True == 1 == 1.0 and 0.0 == -0.0.
SIMPLE_TYPES: Final = frozenset({int, str, type(None)})


@dataclass(slots=True)
class MachineFingerprint:
    """The fingerprints of a state machine at one point in time.

    ``characters`` and ``attributes`` are used for tests 1 and 2 in the module docstring, so they are set only if the
    machine has a custom ``snapshot`` method.
    """

    snapshot: int
    size: int  # the cost of fingerprinting the snapshot, in characters
    simple_state: dict[str, Any] | None = None  # the state itself, if it is simple
    characters: int | None = None  # a hash of the snapshot's characters, ignoring their order
    attributes: frozenset[tuple[str, int]] = frozenset()  # (name, fingerprint) for each attribute
    data: bytes = b""  # the serialised snapshot, if ``keep_snapshot`` has stored it for ``differences``


def fingerprint_of(replica: Replica, like: MachineFingerprint | None = None) -> MachineFingerprint:
    """Return the fingerprints of the replica's state machine, or ``like`` itself if the machine matches it.

    Callers test for equality with ``result is like``. Note that ``replica.state()`` is the return value of the
    machine's ``snapshot()``, whereas ``replica.snapshot()`` is that value serialised to bytes.
    """
    machine = replica.machine
    if type(machine).snapshot is not StateMachine.snapshot:
        return _fingerprint_custom_snapshot(replica, like)

    simple_state = _simple_state(machine)
    if simple_state is None:
        state = without_caches(machine, replica.state())
    elif like is not None and simple_state == like.simple_state:
        return like
    else:
        state = simple_state

    number, size = fingerprint(state, machine)
    if like is not None and number == like.snapshot:
        return like
    return MachineFingerprint(number, size, simple_state)


def _simple_state(machine: Any) -> dict[str, Any] | None:
    """Return a copy of the machine's ``__dict__`` if it is the whole state and has only ``SIMPLE_TYPES``, else None."""
    if not state_is_vars(machine.__class__):
        return None

    state = machine.__dict__
    for name in state:
        if type(state[name]) not in SIMPLE_TYPES or type(name) is not str:
            return None
    if "snapshot" in state:  # This attribute shadows the method. Leave it to ``Replica.state`` to report that.
        return None
    return dict(state)


def _fingerprint_custom_snapshot(replica: Replica, like: MachineFingerprint | None) -> MachineFingerprint:
    """Implement ``fingerprint_of`` for a machine that has a custom ``snapshot`` method."""
    machine, state = replica.machine, replica.state()
    number, size = fingerprint(state, replica.owner_in(state))
    if like is not None and number == like.snapshot:
        return like

    # A very large attribute, such as a cache, is added to ``replica.large_attributes`` and is not hashed again.
    parts = {
        name: fingerprint(part, machine)
        for name, part in state_of(machine).items()
        if name not in replica.large_attributes
    }
    replica.large_attributes |= {name for name, (_, cost) in parts.items() if cost > MAX_SIZE_RATIO * (size + 16)}
    attributes = frozenset((name, value) for name, (value, _) in parts.items())
    ours = MachineFingerprint(number, size, characters=_hash_characters(state), attributes=attributes)

    # The snapshots differ, but perhaps only in order. If both ``characters`` are None, test 2 alone decides.
    if like is not None and ours.characters == like.characters:
        equal = {name for name, _ in ours.attributes & like.attributes}
        if _snapshot_from(replica, equal) == number:
            return like
    return ours


def outline(value: Any, depth: int = 3) -> object:
    """Return a cheap summary of a machine: the ids of the objects in its attributes, and the lengths of containers.

    The summary is meant to change when a cache is filled. It does not detect that an item in a long container has been
    replaced.
    """
    length = len(value) if isinstance(value, (*DICTS, list, set, deque)) else 0
    parts = list(value.values()) if isinstance(value, DICTS) and length <= MAX_OUTLINED_ITEMS else []
    if not isinstance(value, type | ModuleType):
        with suppress(Exception):  # its ``__getattr__`` may return anything
            parts += attributes(value).values()
    return id(value), length, [outline(part, depth - 1) for part in parts] if depth else None


def machines_equal(first: Replica, *others: Replica) -> bool:
    """Whether these machines have equal states."""
    first_print = fingerprint_of(first)
    return all(fingerprint_of(other, first_print) is first_print for other in others)


def keep_snapshot(known: MachineFingerprint, replica: Replica) -> None:
    """Store the replica's snapshot in ``known``, the fingerprint just computed from it, for use by ``differences``.

    Does nothing if the state is simple, because ``known`` then already holds it, or if it cannot be serialised.
    """
    if known.simple_state is None:
        with suppress(ApplyError):
            known.data = replica.snapshot()


def differences(
    replica: Replica, other: MachineFingerprint, peer_machine: object = None
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Describe where the replica's machine differs from the machine that ``other`` was computed from.

    Returns two descriptions, each a tuple of three strings: the path to the difference, this machine's value, and the
    other machine's value.

    The first description is recorded, so its wording must not change. It is empty if the difference cannot be located.
    The second, the *closer look*, is more precise and is not recorded. It is empty if the first is clear enough, or if
    the difference cannot be shown as text. ``peer_machine`` is the other machine, if it still has that state.
    """
    machine = replica.machine
    with suppress(Exception):  # ``other`` has no stored snapshot, or one of the user's objects raises
        ours = replica.state()
        theirs: Any = other.simple_state
        if theirs is None:
            theirs = replica.states.load(other.data, machine)

        name, path = type(machine).__name__, "snapshot()"
        if type(machine).snapshot is StateMachine.snapshot:
            ours, theirs = without_caches(machine, ours), without_caches(machine, theirs)
            path, ours, theirs = _first_different(ours, theirs, machine)
        while type(ours) is type(theirs) and isinstance(ours, (*DICTS, list, tuple)) and _is_long(ours, theirs):
            key, ours, theirs = _first_different(_by_key(ours), _by_key(theirs), machine)
            path += f"[{short_repr(key)}]"
        if isinstance(ours, set | frozenset) and isinstance(theirs, set | frozenset) and _is_long(ours, theirs):
            path, ours, theirs = f"{path}, without the elements that both have,", ours - theirs, theirs - ours
        location, texts = f"{name}.{path}", (_shown(ours), _shown(theirs))
        if looks_unclear(*texts):
            return (location, *texts), _closer_look(location, ours, theirs, machine)
        attribute = _attribute_in_snapshot(machine, ours, theirs, peer_machine)
        return (location, *texts), (f"{name}.{attribute}", *texts) if attribute else ()
    return (), ()


def _attribute_in_snapshot(machine: StateMachine, ours: Any, theirs: Any, peer_machine: object) -> str:
    """Returns the attribute that holds the two values in which custom snapshots differ, or "" if none does."""
    if type(machine).snapshot is StateMachine.snapshot:
        return ""
    attributes, peer_attributes = (getattr(one, "__dict__", {}) for one in (machine, peer_machine))
    candidates = [name for name, value in attributes.items() if value is ours and name in peer_attributes]
    names = [name for name in candidates if short_repr(peer_attributes[name]) == short_repr(theirs)]
    return names[0] if len(names) == 1 else ""


def _closer_look(location: str, ours: Any, theirs: Any, owner: Any) -> tuple[str, ...]:
    if ours is MISSING or theirs is MISSING:
        return ()
    found = first_difference(
        ours, theirs, lambda one, other: fingerprint(one, owner)[0] == fingerprint(other, owner)[0]
    )
    return () if found is None else (location + found.path, found.ours, found.theirs)


def _first_different(ours: dict[Any, Any], theirs: dict[Any, Any], owner: Any) -> tuple[Any, Any, Any]:
    """Returns the first key whose values differ, and these values."""
    for key in {**ours, **theirs}:
        value, other = ours.get(key, MISSING), theirs.get(key, MISSING)
        if fingerprint(value, owner)[0] != fingerprint(other, owner)[0]:
            return key, value, other
    raise LookupError


def _by_key(container: Any) -> dict[Any, Any]:
    return dict(container) if isinstance(container, DICTS) else dict(enumerate(container))


def _is_long(*values: Any) -> bool:
    return any(len(_shown(value)) >= MAX_VALUE_CHARS for value in values)


def _shown(value: Any) -> str:
    if value is MISSING:
        return "missing"
    if isinstance(value, defaultdict):
        value = dict(value)
    if full_repr(value) == object.__repr__(value):
        return f"{type(value).__name__} with {short_repr(state_of(value), MAX_VALUE_CHARS)}"
    return short_repr(value, MAX_VALUE_CHARS)


def _hash_characters(state: Any) -> int | None:
    """Return an order-independent hash of the characters in the state's ``repr``, or None if test 1 does not apply.

    The test does not apply to bytes, because pickling the same items in two orders can produce different bytes.
    """
    try:
        return None if isinstance(state, bytes) else hash("".join(sorted(without_address(stable_repr(state)))))
    except Exception:  # the state contains itself
        return None


def _snapshot_from(replica: Replica, names: set[str]) -> int | None:
    """Return the fingerprint of a snapshot taken using only the attributes in ``names``, or None if it needs others."""
    state = state_of(replica.machine)
    # ``obstacles`` are attributes that cannot be pickled, such as files. The fingerprint of such an object covers only
    # its type, so equal fingerprints do not prove that the contents are equal.
    usable = names - replica.states.obstacles(state, replica.machine).keys()
    try:
        machine = blank_copy(replica.machine)
        set_state(machine, {name: part if name in usable else _Unusable() for name, part in state.items()})
        return fingerprint(machine.snapshot(), replica.machine)[0]
    except Exception:
        return None


class _Unusable:
    """A placeholder for an attribute that ``snapshot`` must not use. Even ``bool``, ``==`` and ``hash`` raise."""

    def __bool__(self, *other: object) -> NoReturn:
        raise TypeError

    __eq__ = __hash__ = __bool__
