"""Formats the results and values of requests that have a secret key, by the rules of ``internal/secrets.py``."""

from __future__ import annotations

import sys
from typing import Any

from groupkit.internal.secrets import HIDDEN, has_secret_key, masked
from groupkit.plain.copies import opened
from groupkit.plain.text import short_repr


def result_text(request: Any, result: str) -> str:
    """Returns the text of an actual or expected ``result``, or ``***`` if its request has a secret key."""
    return HIDDEN if has_secret_key(short_repr(opened(request), sys.maxsize)) else result


def only_key_text(key: Any, value: Any) -> str:
    """Formats a value in a history that has a secret key. Everything is masked except the ``key`` itself."""
    is_key = isinstance(value, str | tuple) and short_repr(value) == short_repr(key)
    return masked(short_repr(value)) if is_key else HIDDEN
