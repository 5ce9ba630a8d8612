"""Lets students name the parameters of their methods as they like.

``textbook.Raft`` calls a method with the names of the template, so a method that has these names may have them in any
order. A method with other names gets an adapter, which passes the values in the template's order. A handler of messages
gets none: its names are the fields of the message, and with others it would fail in every cluster.
"""

from __future__ import annotations

import inspect
from collections.abc import Iterable
from types import FunctionType
from typing import Any, Final, NamedTuple

from groupkit.exercises.empty_or_copied import is_empty, owner


class Call(NamedTuple):
    """How a student's method is called."""

    caller: str  # the method that calls it
    named: tuple[str, ...]  # the parameters that are given by name
    leading: tuple[str, ...] = ("self",)  # those before them

    @property
    def is_handler(self) -> bool:
        """Whether the parameters are the fields of a message."""
        return self.caller == "receive"

    def fits_by_name(self, signature: inspect.Signature) -> bool:
        """Whether a method takes this call as it is."""
        return _binds(signature, *self.leading, **dict.fromkeys(self.named))

    def fits_by_position(self, signature: inspect.Signature) -> bool:
        """Whether a method takes as many values as this call has, and may name them as it likes."""
        return not self.is_handler and _binds(signature, *self.leading, *self.named)


CALLS: Final = {
    "grants_vote": Call("on_request_vote", ("candidate", "term", "last_index", "last_term")),
    "election_timeout": Call("wait_for_leader", ()),
    "fits": Call("on_append_entries", ("prev_index", "prev_term")),
    "take": Call("on_append_entries", ("prev_index", "entries")),
    "can_commit": Call("find_committed", ("index",)),
    "on_prepare": Call("receive", ("ballot",), ("self", "sender")),
    "on_accept": Call("receive", ("ballot", "value"), ("self", "sender")),
}


def _binds(signature: inspect.Signature, /, *values: Any, **named: Any) -> bool:
    try:
        signature.bind(*values, **named)
    except TypeError:
        return False
    return True


def _written(solution: type, methods: Iterable[str]) -> dict[str, FunctionType]:
    """Returns those of these methods that are in ``CALLS``, and that the student has written as plain functions."""
    written = {}
    for name in methods:
        method = inspect.getattr_static(solution, name, None)
        if name in CALLS and isinstance(method, FunctionType) and method.__module__ != __name__:
            written[name] = method
    return written


def adapters(solution: type, methods: Iterable[str]) -> dict[str, FunctionType]:
    """Returns the attributes that a class needs, so that these methods work with other names of their parameters."""
    needed = {}
    for name, method in _written(solution, methods).items():
        call, signature = CALLS[name], inspect.signature(method)
        if call.fits_by_position(signature) and not call.fits_by_name(signature) and not is_empty(method):
            needed[name] = _adapter(method, call)
            needed[f"_{name}_as_written"] = method  # the checks for likely mistakes read the methods of a class
    return needed


def _adapter(method: FunctionType, call: Call) -> Any:
    def by_position(self: Any, /, *values: Any, **named: Any) -> Any:
        if named.keys() == set(call.named):
            return method(self, *values, *[named[name] for name in call.named])
        return method(self, *values, **named)  # a call in the student's own code

    by_position.__dict__["__wrapped__"] = method
    return by_position


def adapted(solution: type, methods: Iterable[str]) -> type:
    """Returns the class itself, or a subclass of the same name if it needs adapters."""
    needed = adapters(solution, methods)
    return type(solution.__name__, (solution,), {"__module__": solution.__module__, **needed}) if needed else solution


def wrong_parameters(solution: type, methods: Iterable[str]) -> str:
    """Returns a sentence about the first of these methods that cannot be called, or "" if all can."""
    for name, method in _written(solution, methods).items():
        call, signature = CALLS[name], inspect.signature(method, follow_wrapped=False)
        if call.fits_by_name(signature) or call.fits_by_position(signature):
            continue
        caller = owner(solution, call.caller)
        if caller is not None and caller.__module__.startswith("groupkit."):  # or else the student makes the call
            given = ", ".join(signature.parameters)
            right = ", ".join([*call.leading, *call.named])
            names = "Keep the names of the message's fields" if call.is_handler else "You may choose other names"
            return (
                f"{solution.__name__}.{name}({given}) does not take the values that it is called with. "
                f"Write def {name}({right}). {names}."
            )
    return ""
