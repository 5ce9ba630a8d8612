"""Decides whether the machines of two peers are equal.

They are if their snapshots are. A ``snapshot`` of the user's own may also write equal states in different orders, such
as a set as a list. Then the attributes decide from which it is made.
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from typing import Any, Final, NamedTuple, NoReturn

from groupkit.plain import full_repr, short_repr, stable_repr, without_address
from groupkit.plain.objects import blank_copy, set_state, state_of, without_caches
from groupkit.raft.fingerprints import fingerprint
from groupkit.raft.machine import ApplyError, Replica, StateMachine

LARGER: Final = 256  # an attribute that is so many times as large as the snapshot is no part of it
SHOWN: Final = 80  # characters of a value; of a longer container the first item that differs is shown
MISSING: Final = object()


class MachinePrint(NamedTuple):
    """Fingerprints of a machine at one moment: of its ``snapshot``, of the ``characters`` of that in any order, and of
    each of its ``attributes``. ``size`` is the cost of the first. ``data`` is the snapshot itself, if it was kept
    for ``difference``."""

    snapshot: int
    size: int
    characters: int | None = None
    attributes: frozenset[tuple[str, int]] = frozenset()
    data: bytes = b""


def print_of(replica: Replica, like: MachinePrint | None = None) -> MachinePrint:
    """The print of a machine; ``like`` itself if the machine is equal to that one."""
    machine, state = replica.machine, replica.state()
    own = type(machine).snapshot is not StateMachine.snapshot
    number, size = fingerprint(state if own else without_caches(machine, state), replica.owner_in(state))
    if like is not None and number == like.snapshot:
        return like
    if not own:
        return MachinePrint(number, size)
    parts = {name: fingerprint(part, machine) for name, part in state_of(machine).items() if name not in replica.large}
    replica.large |= {name for name, (_, cost) in parts.items() if cost > LARGER * (size + 16)}
    found = MachinePrint(number, size, _characters(state), frozenset((name, part[0]) for name, part in parts.items()))
    if like is not None and found.characters == like.characters:
        equal = {name for name, _ in found.attributes & like.attributes}
        if _snapshot_from(replica, equal) == number:
            return like
    return found


def machines_equal(first: Replica, *others: Replica) -> bool:
    """Whether these machines hold the same."""
    known = print_of(first)
    return all(print_of(other, known) is known for other in others)


def with_data(found: MachinePrint, replica: Replica) -> MachinePrint:
    """The print with the snapshot from which it was made, if that can be written."""
    with suppress(ApplyError):
        return found._replace(data=replica.snapshot())
    return found


def difference(replica: Replica, other: MachinePrint) -> tuple[str, ...]:
    """Where a machine differs from the one of a print, as three texts: the place, its value, and that of the other.

    Empty if that is not known."""
    machine = replica.machine
    with suppress(Exception):  # the print has no data, or an object of the user's fails
        ours, theirs = replica.state(), replica.states.load(other.data, machine)
        name, place = type(machine).__name__, "snapshot()"
        if type(machine).snapshot is StateMachine.snapshot:
            ours, theirs = without_caches(machine, ours), without_caches(machine, theirs)
            place, ours, theirs = _first_different(ours, theirs, machine)
        while type(ours) is type(theirs) and isinstance(ours, dict | list | tuple) and _is_long(ours, theirs):
            key, ours, theirs = _first_different(_by_key(ours), _by_key(theirs), machine)
            place += f"[{short_repr(key)}]"
        if isinstance(ours, set | frozenset) and isinstance(theirs, set | frozenset) and _is_long(ours, theirs):
            place, ours, theirs = f"{place}, without the elements that both have,", ours - theirs, theirs - ours
        return f"{name}.{place}", _shown(ours), _shown(theirs)
    return ()


def _first_different(ours: dict[Any, Any], theirs: dict[Any, Any], owner: Any) -> tuple[Any, Any, Any]:
    """The first key whose values differ, and these values."""
    for key in {**ours, **theirs}:
        one, other = ours.get(key, MISSING), theirs.get(key, MISSING)
        if fingerprint(one, owner)[0] != fingerprint(other, owner)[0]:
            return key, one, other
    raise LookupError


def _by_key(container: Any) -> dict[Any, Any]:
    return dict(container) if isinstance(container, dict) else dict(enumerate(container))


def _is_long(*values: Any) -> bool:
    return any(len(_shown(value)) >= SHOWN for value in values)


def _shown(value: Any) -> str:
    if value is MISSING:
        return "missing"
    if isinstance(value, defaultdict):
        value = dict(value)
    if full_repr(value) == object.__repr__(value):
        return f"{type(value).__name__} with {short_repr(state_of(value), SHOWN)}"
    return short_repr(value, SHOWN)


def _characters(state: Any) -> int | None:
    """Those of bytes say nothing: a pickle or a compressed text has others in another order."""
    try:
        return None if isinstance(state, bytes) else hash("".join(sorted(without_address(stable_repr(state)))))
    except Exception:  # it contains itself
        return None


def _snapshot_from(replica: Replica, names: set[str]) -> int | None:
    """The fingerprint of the snapshot that a machine makes of only these attributes; None if it needs others."""
    state = state_of(replica.machine)
    usable = names - replica.states.obstacles(state, replica.machine).keys()  # their fingerprints show only the type
    try:
        machine = blank_copy(replica.machine)
        set_state(machine, {name: part if name in usable else _Unusable() for name, part in state.items()})
        return fingerprint(machine.snapshot(), replica.machine)[0]
    except Exception:
        return None


class _Unusable:
    """Refuses also what every object can do."""

    def __bool__(self, *other: object) -> NoReturn:
        raise TypeError

    __eq__ = __hash__ = __bool__
