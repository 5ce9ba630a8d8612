"""The state of a user's object comes back whole, and nothing else does."""

import threading

import pytest

from groupkit import StateMachine
from groupkit.plain.objects import attributes, replace_state
from groupkit.plain.states import States


class Owner:
    def __init__(self):
        self.lock = threading.RLock()
        self.add = lambda number, *, step=2: number + step


def stored_and_loaded(owner):
    states = States(owner, vars(owner))
    return states.load(states.dump(vars(owner), lambda value: value is owner), owner)


def test_a_reentrant_lock_stays_reentrant():
    lock = stored_and_loaded(Owner())["lock"]
    assert lock.acquire() and lock.acquire(blocking=False)


def test_a_function_keeps_its_keyword_defaults():
    assert stored_and_loaded(Owner())["add"](1) == 3


class InDict(StateMachine):
    def __init__(self):
        self.kept, self.deleted = 1, 2

    def apply(self, command, ctx):
        del self.deleted


class InSlots(InDict):
    __slots__ = ("deleted", "kept")


@pytest.mark.parametrize("kind", [InDict, InSlots])
def test_a_replaced_state_has_no_other_attributes(kind):
    machine = kind()
    replace_state(machine, {"kept": 3})
    assert attributes(machine) == {"kept": 3}


@pytest.mark.parametrize("kind", [InDict, InSlots])
def test_a_deleted_attribute_is_not_there_after_a_restore(kind):
    machine, other = kind(), kind()
    machine.apply("delete", None)
    other.restore(machine.snapshot())
    assert attributes(other) == {"kept": 1}
