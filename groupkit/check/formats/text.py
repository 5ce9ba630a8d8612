"""Reads the text of a history file, and defines the limits on size and nesting depth that all formats share."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from groupkit.history.short_text import brief_repr
from groupkit.internal.text_files import decoded

MAX_BYTES: Final = 250_000_000
MAX_DEPTH: Final = 100  # the nesting limit for a value, because the checker processes values recursively
TOO_DEEP: Final = f"a value is nested more than {MAX_DEPTH} levels deep; reduce the nesting"
TOO_LONG: Final = "a number has too many digits; write it as text, in quotes"
NOT_UTF8: Final = re.compile("[\ud800-\udfff]")
OTHER_FILES: Final = {  # unsupported file types, identified by their first bytes
    b"\xd0\xcf\x11\xe0": "an old or encrypted spreadsheet: save it as .xlsx without a password, or as CSV",
    b"\x1f\x8b": "compressed with gzip: unpack it",
    b"PAR1\x15": "a Parquet file: save it as CSV",
}


def read_bytes(path: Path, max_bytes: int) -> bytes:
    """Returns the contents of a file, unless it has more than ``max_bytes``."""
    data = bytearray()
    size = path.stat().st_size
    with path.open("rb") as file:
        while size <= max_bytes and (piece := file.read(1 << 20)):
            data += piece
            size = max(size, len(data))  # a pipe has no size
    if size > max_bytes:
        raise too_large(path.name, max_bytes)
    return bytes(data)


def too_large(subject: str, max_bytes: int) -> ValueError:
    """Returns the error for a file that exceeds the limit."""
    return ValueError(
        f"{subject} has more than {max_bytes:,} bytes: check a shorter history, or raise the limit with "
        "max_bytes= (--max-bytes)"
    )


def text_of(data: bytes, name: str) -> str:
    """Returns the text of a file. Invalid UTF-8 bytes are kept as surrogates, because they may be in unused text."""
    for mark, description in OTHER_FILES.items():
        if data.startswith(mark):
            raise ValueError(f"{name} is {description}")
    try:
        text = decoded(data, "surrogateescape")
    except UnicodeDecodeError:
        raise ValueError(f"{name} is neither UTF-8 nor UTF-16: save it as UTF-8") from None
    if "\0" in text:
        raise ValueError(f"{name} is not a text file, or is UTF-16 without a byte order mark: save it as UTF-8")
    # In concatenated files, each of the original files may start with a byte order mark.
    return text.replace("\n\ufeff", "\n")


def lines_of(text: str) -> Iterator[str]:
    """Yields the lines one at a time, because a list of them would use several times as much memory as the text."""
    return (match[0] for match in re.finditer("^.*", text, re.MULTILINE))


def check_value(value: Any, levels: int = MAX_DEPTH) -> None:
    """Raises ``ValueError`` if a value is nested too deeply, or contains bytes that were not valid UTF-8."""
    if isinstance(value, str):
        if not value.isascii() and NOT_UTF8.search(value):
            raise ValueError(f"{brief_repr(NOT_UTF8.sub('?', value))} is not UTF-8: save the file as UTF-8")
    elif isinstance(value, (list, tuple, set, dict)):
        if not levels:
            raise ValueError(TOO_DEEP)
        for part in [*value, *value.values()] if isinstance(value, dict) else value:
            check_value(part, levels - 1)


def with_prefix(prefix: str, error: ValueError) -> ValueError:
    """Returns an error with the same notes as ``error``, whose message begins with a location in the file."""
    located = ValueError(f"{prefix}{error}")
    for note in getattr(error, "__notes__", ()):
        located.add_note(note)
    return located
