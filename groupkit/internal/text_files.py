"""Turns the bytes of a file that a user has saved into text."""

from __future__ import annotations


def decoded(data: bytes, errors: str) -> str:
    """Decodes UTF-8, or UTF-16 with a byte order mark, and normalises the line endings.

    Other encodings cannot be told apart reliably, so none is guessed. ``errors`` is as in ``bytes.decode``.
    """
    import webencodings  # Storms and searches import this module through the checker, but read no files.

    text: str = webencodings.decode(data, "utf-8", errors)[0]
    return text.replace("\r\n", "\n").replace("\r", "\n")
