"""Masks passwords in the text of a storm's result, because that text can end up in public logs.

Masking is applied to text, so it covers variables, states, messages, exceptions and printed lines alike. A value is
masked if it follows a name that suggests a secret, as in ``{'password': 'x'}``. Wrapping a line or splitting it into
columns can separate the two, so always mask a text before laying it out.
"""

from __future__ import annotations

import re
from typing import Final

SECRET: Final = r"passw|secret|api[_-]?key"  # a name that contains this pattern suggests a secret
HIDDEN: Final = "***"
_TEXT: Final = r"""b?(?:'(?:\\.|[^'\n])*'?|"(?:\\.|[^"\n])*"?)"""  # a truncated value has no closing quote
_NAME: Final = re.compile(  # a secret name and its separator, if followed by a literal or a call that starts with one
    rf"""(?:{SECRET})[\w-]*(?:['"]: |['"]\] is | = |=)(?=(?:[\w.]+\()?(?:b?['"]|[-\d\[({{]))""", re.IGNORECASE
)
_TOKEN: Final = re.compile(rf"{_TEXT}|\*\*\*|[\w.-]+\(?|.")
_KEY: Final = re.compile(rf"'[\w./:-]*(?:{SECRET})[\w./:-]*'(?!:)", re.IGNORECASE)  # a secret name passed as a value
_NEXT_ARGUMENT: Final = re.compile(r", (?:\w+=|'\w+': |(?=(?:[\w.]+\()?(?:b?['\"]|[-*\d\[({])|None|True|False))")


def without_secrets(text: str) -> str:
    """Returns ``text`` with each secret value replaced by ``***``."""
    parts, place = [], 0
    while name := _NAME.search(text, place):
        parts += [text[place : name.end()], HIDDEN]
        place = _end_of_value(text, name.end())
    return "".join([*parts, text[place:]])


def _end_of_value(text: str, place: int) -> int:
    """Returns the end position of the value that starts at ``place``.

    A value with brackets ends at its closing bracket, or at the end of the line if it is not closed.
    """
    depth = 0
    while token := _TOKEN.match(text, place):
        place = token.end()
        if not token[0].lstrip("b").startswith(("'", '"')):
            depth += token[0].endswith(("(", "[", "{")) - (token[0] in ")]}")
        if depth <= 0:
            break
    return place


def masked(text: str) -> str:
    """Like ``without_secrets``, but also masks the values after a secret key, as in ``('put', 'password', 'x')``.

    Reports use this for the clients' requests, and for the messages that carry them.
    """
    text = without_secrets(text)
    parts, position = [], 0
    while key := _KEY.search(text, position):
        parts.append(text[position : key.end()])
        position = key.end()
        while separator := _NEXT_ARGUMENT.match(text, position):
            parts += [separator[0], HIDDEN]
            position = _end_of_value(text, separator.end())
    return "".join([*parts, text[position:]])


def has_secret_key(text: str) -> bool:
    """Whether the request that is formatted as ``text`` may return a secret, as ``('get', 'password')`` does."""
    return _KEY.search(text) is not None


def is_secret(name: str) -> bool:
    """Whether the name of a variable or a key suggests that its value is a secret."""
    return re.search(SECRET, name, re.IGNORECASE) is not None
