"""Decides whether the machines of two peers are equal.

They are if their snapshots are. A ``snapshot`` of the user's own may also write equal states in different orders, such
as a set as a list. Then the attributes decide from which it is made.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple, NoReturn

from groupkit.plain import stable_repr, without_address
from groupkit.plain.objects import blank_copy, set_state, state_of
from groupkit.raft.fingerprints import fingerprint, without_caches
from groupkit.raft.machine import Replica, StateMachine

LARGER: Final = 256  # an attribute that is so many times as large as the snapshot is no part of it


class MachinePrint(NamedTuple):
    """Fingerprints of a machine at one moment: of its ``snapshot``, of the ``characters`` of that in any order, and of
    each of its ``attributes``. ``size`` is the cost of the first."""

    snapshot: int
    size: int
    characters: int | None = None
    attributes: frozenset[tuple[str, int]] = frozenset()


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
