"""Masks passwords in the text of a storm's result, because that text can end up in public logs.

Masking is applied to the finished text, so it covers variables, states, messages, exceptions and printed lines alike. A
value is masked if it follows a name that suggests a secret, as in ``{'password': 'x'}``.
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
_TOKEN: Final = re.compile(rf"{_TEXT}|[\w.-]+\(?|.")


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
