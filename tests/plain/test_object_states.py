"""Tests that saving and restoring the state of a user's object gives back exactly the saved attributes."""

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


def test_reentrant_lock_is_still_reentrant_after_its_owner_is_saved_and_loaded():
    lock = stored_and_loaded(Owner())["lock"]
    assert lock.acquire() and lock.acquire(blocking=False)


def test_function_attribute_keeps_its_keyword_defaults_after_its_owner_is_saved_and_loaded():
    assert stored_and_loaded(Owner())["add"](1) == 3


class InDict(StateMachine):
    def __init__(self):
        self.kept, self.deleted = 1, 2

    def apply(self, command, ctx):
        del self.deleted


class InSlots(InDict):
    __slots__ = ("deleted", "kept")


@pytest.mark.parametrize("kind", [InDict, InSlots])
def test_replacing_the_state_of_an_object_removes_attributes_that_are_not_in_the_new_state(kind):
    machine = kind()
    replace_state(machine, {"kept": 3})
    assert attributes(machine) == {"kept": 3}


@pytest.mark.parametrize("kind", [InDict, InSlots])
def test_restore_removes_an_attribute_that_was_deleted_before_the_snapshot(kind):
    machine, other = kind(), kind()
    machine.apply("delete", None)
    other.restore(machine.snapshot())
    assert attributes(other) == {"kept": 1}
