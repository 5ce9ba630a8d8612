"""Turns the bytes of a file that a user has saved into text."""

from __future__ import annotations

import webencodings


def decoded(data: bytes, errors: str) -> str:
    """Decodes UTF-8, or UTF-16 with a byte order mark, and normalises the line endings.

    Other encodings cannot be told apart reliably, so none is guessed. ``errors`` is as in ``bytes.decode``.
    """
    text: str = webencodings.decode(data, "utf-8", errors)[0]
    return text.replace("\r\n", "\n").replace("\r", "\n")
