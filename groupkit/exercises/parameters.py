"""Lets students choose their own parameter names for the methods that they write.

``textbook.Raft`` calls these methods with keyword arguments, using the names from the template (the starter code). A
method that keeps those names can therefore list them in any order. A method with other names is wrapped in an
*adapter*, which passes the arguments by position, in the template's order.

Message handlers are not adapted. Their parameter names must match the fields of the message, or they would fail in any
cluster.
"""

from __future__ import annotations

import inspect
from collections.abc import Iterable
from types import FunctionType
from typing import Any, Final, NamedTuple

from groupkit.exercises.empty_or_copied import is_empty, owner
from groupkit.internal.annotations import signature_of


class Call(NamedTuple):
    """How a student's method is called."""

    caller: str  # the name of the calling method
    named: tuple[str, ...]  # the parameters that are passed by keyword
    leading: tuple[str, ...] = ("self",)  # the positional parameters that precede them

    @property
    def is_handler(self) -> bool:
        """Whether the method is a message handler, whose parameters are the fields of a message."""
        return self.caller == "receive"

    def fits_by_name(self, signature: inspect.Signature) -> bool:
        """Whether a method with this signature accepts the call without an adapter."""
        return _binds(signature, *self.leading, **dict.fromkeys(self.named))

    def fits_by_position(self, signature: inspect.Signature) -> bool:
        """Whether a method with this signature accepts the arguments by position. Always false for a handler."""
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
    """Returns the ``methods`` that are listed in ``CALLS`` and are plain functions, excluding adapters."""
    written = {}
    for name in methods:
        method = inspect.getattr_static(solution, name, None)
        if name in CALLS and isinstance(method, FunctionType) and method.__module__ != __name__:
            written[name] = method
    return written


def adapters(solution: type, methods: Iterable[str]) -> dict[str, FunctionType]:
    """Returns the class attributes to add so that these methods can be called despite their renamed parameters."""
    needed = {}
    for name, method in _written(solution, methods).items():
        call, signature = CALLS[name], signature_of(method)
        if call.fits_by_position(signature) and not call.fits_by_name(signature) and not is_empty(method):
            needed[name] = _adapter(method, call)
            needed[f"_{name}_as_written"] = method  # keeps the original visible to the checks for likely bugs
    return needed


def _adapter(method: FunctionType, call: Call) -> Any:
    def by_position(self: Any, /, *values: Any, **named: Any) -> Any:
        if named.keys() == set(call.named):
            return method(self, *values, *[named[name] for name in call.named])
        return method(self, *values, **named)  # called from the student's own code

    by_position.__dict__["__wrapped__"] = method
    return by_position


def adapted(solution: type, methods: Iterable[str]) -> type:
    """Returns a subclass with the same name and the necessary adapters, or the class itself if it needs none."""
    needed = adapters(solution, methods)
    return type(solution.__name__, (solution,), {"__module__": solution.__module__, **needed}) if needed else solution


def wrong_parameters(solution: type, methods: Iterable[str]) -> str:
    """Returns feedback about the first of these methods whose signature does not fit its call, or "" if all fit."""
    for name, method in _written(solution, methods).items():
        call, signature = CALLS[name], signature_of(method, follow_wrapped=False)
        if call.fits_by_name(signature) or call.fits_by_position(signature):
            continue
        caller = owner(solution, call.caller)
        if caller is not None and caller.__module__.startswith("groupkit."):  # otherwise the student wrote the call
            given = ", ".join(signature.parameters)
            right = ", ".join([*call.leading, *call.named])
            names = "Keep the names of the message's fields" if call.is_handler else "You may choose other names"
            return (
                f"{solution.__name__}.{name}({given}) does not take the values that it is called with. "
                f"Write def {name}({right}). {names}."
            )
    return ""
