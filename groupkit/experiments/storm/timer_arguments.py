"""Describes and compares the arguments of a timer, for the report of a failed storm.

Any argument may be a password or a token, and masking by name recognises only some of those. A report therefore shows
only numbers and the names of peers. Timers whose descriptions are equal may still have different arguments, so
``identity_of_arguments`` decides whether they are repetitions of each other.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Collection, Hashable, Iterator
from functools import partial
from inspect import Parameter
from typing import Any, Final

from groupkit.internal.annotations import signature_of
from groupkit.internal.arguments import is_number
from groupkit.internal.secrets import HIDDEN, Secrets, has_secret_key, is_secret, numbers_in
from groupkit.nodes.adapter import Callback
from groupkit.nodes.timers import Arguments, Keywords, NodeTimer
from groupkit.plain import plain_copy, short_repr
from groupkit.plain.equality import exact_text

OMITTED: Final = "…"


def timer_call_text(timer: NodeTimer, peers: Collection[str], secret_numbers: Secrets) -> str:
    """Returns the timer's method with its arguments, such as "retry(peer='b', attempt=2, token=…)"."""
    arguments = list(_with_names(*_call_of(timer)))
    # In a call such as put("password", 1234), it is another argument that shows that the number is a secret.
    is_about_secret = is_secret(timer.method) or any(has_secret_key(short_repr(value)) for _, value in arguments)

    texts = []
    for name, value in arguments:
        if is_number(value):
            is_known_secret = not secret_numbers.isdisjoint(numbers_in(short_repr(value, sys.maxsize)))
            text = HIDDEN if is_known_secret or is_about_secret or is_secret(name) else short_repr(value)
        elif isinstance(value, str) and value in peers:
            text = repr(str(value))
        else:
            text = OMITTED
        texts.append(f"{name}={text}")
    return f"{timer.method}({', '.join(texts)})" if texts else timer.method


def identity_of_arguments(timer: NodeTimer) -> tuple[Hashable, ...]:
    """Returns a value that is equal for timers whose arguments are equal plain data, or are the same objects."""
    _, positional, named = _call_of(timer)
    keywords = [(name, _identity(named[name])) for name in sorted(named)]
    return (*map(_identity, positional), *keywords)


def _identity(value: Any) -> Hashable:
    try:
        return exact_text(plain_copy(value))
    except TypeError, RecursionError:
        return id(value)  # The timer keeps the object alive, so no other object gets this id.


def _call_of(timer: NodeTimer) -> tuple[Callable[..., Any], Arguments, Keywords]:
    """Returns the function that a timer calls, and the arguments that the user has passed for it."""
    if not isinstance(timer.function, Callback):
        return partial(timer.function, None), timer.arguments, timer.named  # None takes the place of the node.
    positional, named = timer.function.arguments
    call = partial(timer.function.function, *positional, **named)  # This also unwraps the user's own ``partial``.
    return call.func, call.args, call.keywords


def _with_names(function: Callable[..., Any], positional: Arguments, named: Keywords) -> Iterator[tuple[str, Any]]:
    """Yields each argument with the name of its parameter. The items of ``*args`` are named "args[0]" and so on."""
    try:
        bound = signature_of(function).bind(*positional, **named)
    except TypeError, ValueError:  # The function has no signature, or the arguments do not fit it.
        yield from _items("args", positional)
        yield from named.items()
        return

    for name, value in bound.arguments.items():
        match bound.signature.parameters[name].kind:
            case Parameter.VAR_POSITIONAL:
                yield from _items(name, value)
            case Parameter.VAR_KEYWORD:
                yield from value.items()
            case _:
                yield name, value


def _items(name: str, values: Arguments) -> list[tuple[str, Any]]:
    return [(f"{name}[{index}]", value) for index, value in enumerate(values)]
