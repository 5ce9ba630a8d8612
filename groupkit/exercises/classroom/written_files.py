"""Recognises the files that an earlier run has written, so that a rerun replaces them and keeps the lecturer's work.

A hidden file holds a JSON object that maps the name of each written file in its folder to the SHA-256 hash of its
content. A file may be replaced only if it is listed there, and still has that hash.
"""

from __future__ import annotations

import hashlib
import json
from contextlib import suppress
from pathlib import Path

from groupkit.internal.whole_files import write_whole


class WrittenFiles:
    """The list that is stored in the hidden file ``path``. It is empty if that file is missing or damaged."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self.hashes: dict[str, str] = {}
        with suppress(FileNotFoundError, ValueError, TypeError):
            self.hashes = dict(json.loads(path.read_text(encoding="utf-8")))

    def is_unedited(self, file: Path) -> bool:
        """Whether a file is listed, and has not changed since it was written."""
        return self.hashes.get(file.name) == _hash(file.read_bytes())

    def add(self, contents: dict[Path, bytes]) -> None:
        """Adds files with these contents, and saves the list."""
        self.hashes |= {file.name: _hash(content) for file, content in contents.items()}
        write_whole(self._path, json.dumps(self.hashes, indent=1))


def _hash(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()
