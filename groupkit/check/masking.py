"""Masks passwords and other secrets in the values that a report or a plot of a history shows.

``internal/secrets.py`` recognises a secret by the name next to it. In a table of requests, a value is no longer next to
its key, so a request with a secret key, such as ``("get", "password")``, has all of its other values hidden.
"""

from __future__ import annotations

import reprlib
from collections.abc import Callable, Iterable
from typing import Any

from groupkit.history.operation import Operation
from groupkit.history.short_text import Formatted, brief_repr, truncated_str
from groupkit.internal.secrets import HIDDEN, Secrets, has_secret_key, masked, secret_strings

Show = Callable[[Any], str]

_long = reprlib.Repr()  # ``brief_repr`` could cut off the name that identifies a secret.
_long.maxstring = _long.maxother = 1000
_long.maxtuple = _long.maxlist = _long.maxdict = _long.maxset = 100


def secrets_in(operations: Iterable[Operation]) -> Secrets:
    """Returns the strings that these operations reveal to be secret."""
    return secret_strings(_long_repr(value) for one in operations for value in (one.input, one.output))


def masking_show(operations: Iterable[Operation], secrets: Secrets) -> Show:
    """Returns a function that formats the values of these operations, and the states that they lead to."""
    secret_inputs = [one.input for one in operations if has_secret_key(_long_repr(one.input))]
    key_texts = {_key_text(input) for input in secret_inputs}

    def show(value: Any) -> str:
        text = _long_repr(value)
        if secret_inputs and text not in key_texts and not isinstance(value, bool | None):
            return HIDDEN
        without_secrets = masked(text, secrets)
        return brief_repr(value) if without_secrets == text else truncated_str(without_secrets)

    return show


def _key_text(input: object) -> str:
    """Returns the text of the key in a request such as ``("put", "password", "x")``, or "" if it has no secret key."""
    match input:
        case (str(name), key, *_) if not has_secret_key(repr(name)) and has_secret_key(_long_repr(key)):
            return _long_repr(key)
    return ""


def masked_operation(operation: Operation, secrets: Secrets) -> Operation:
    """Returns a copy of the operation whose ``str`` and ``summary`` show no secret. It serves only for display."""
    show = masking_show([operation], secrets)
    match operation.input:
        case tuple((str(name), *arguments)) | list((str(name), *arguments)):
            input: object = (name, *(Formatted(show(argument)) for argument in arguments))
        case _:
            input = Formatted(show(operation.input))
    output = None if operation.output is None else Formatted(show(operation.output))
    return Operation(operation.client, operation.call, operation.ret, input, output)


def _long_repr(value: object) -> str:
    try:
        return _long.repr(value)
    except ValueError:  # an integer with too many digits for repr()
        return brief_repr(value)
