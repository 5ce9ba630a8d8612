"""Unpacks zip archives under file names that Windows, macOS and Linux all accept."""

from __future__ import annotations

import re
import shutil
import unicodedata
import zipfile
from contextlib import suppress
from pathlib import Path
from typing import Final

from groupkit.exercises.file_formats import NOT_UNPACKED

LARGEST: Final = 20 * 2**20  # bytes of a file in an archive. No solution is that large
IGNORED: Final = re.compile(r"^(__MACOSX|__pycache__|\..*|~\$.*|Thumbs\.db|desktop\.ini)$", re.IGNORECASE)
DEVICE: Final = re.compile(r"(CON|CONIN\$|CONOUT\$|PRN|AUX|NUL|(COM|LPT)[0-9¹²³]) *(\.|$)", re.IGNORECASE)


def unpack(archive: Path, folder: Path) -> dict[Path, str]:
    """Unpack a zip archive. Returns the name that each file and folder has in the archive.

    Files that are too large for a solution are left out.
    """
    folder.mkdir(parents=True, exist_ok=True)
    places = _Places(folder)
    with zipfile.ZipFile(archive) as opened:
        for member in opened.infolist():
            parts = _parts(member)
            if not parts or any(map(IGNORED.match, parts)) or member.file_size > LARGEST:
                continue
            target = places.of_file(parts)
            target.parent.mkdir(parents=True, exist_ok=True)
            try:
                with opened.open(member) as source, open(target, "wb") as copy:
                    shutil.copyfileobj(source, copy)
            except Exception:  # each method of compression has its own errors
                target.write_bytes(NOT_UNPACKED)  # so the student gets a row in the table, with the reason
    return places.names


def with_long_paths(folder: Path) -> Path:
    """The folder, written so that paths in it may have more than 260 characters on Windows."""
    full = folder.resolve()
    return Path(rf"\\?\{full}") if re.fullmatch(r"\w:", full.drive) else folder


def _parts(member: zipfile.ZipInfo) -> list[str]:
    """The folders and the name of a file; nothing for a folder."""
    name = member.filename
    if not member.flag_bits & 0x800:  # the name is said to be in an old encoding, but macOS writes UTF-8
        with suppress(UnicodeError):
            name = name.encode("cp437").decode("utf-8")
    parts = re.split(r"[/\\]", name)  # PowerShell 5 writes backslashes
    return [part for part in parts if part not in ("", "..", ".")] if parts[-1] else []


def _portable(name: str) -> str:
    """The name without what one of the systems refuses."""
    name = re.sub(r'[<>:"|?*\x00-\x1f]', "_", name).encode()[-200:].decode(errors="ignore")
    name = name.rstrip(". ").lstrip(".")
    return f"_{name}" if not name or DEVICE.match(name) else name


class _Places:
    """Gives each file and folder of an archive a path of its own, also where ``Ann`` and ``ann`` are one name."""

    def __init__(self, root: Path) -> None:
        self.names: dict[Path, str] = {}
        self._root = root
        self._folders: dict[tuple[Path, str], Path] = {}
        self._files: dict[tuple[Path, str], Path] = {}
        self._taken: set[str] = set()

    def of_file(self, parts: list[str]) -> Path:
        path = self._root
        for depth, name in enumerate(parts, 1):
            known = self._files if depth == len(parts) else self._folders
            if (path, name) not in known:
                known[path, name] = self._new(path, name)
            path = known[path, name]
        return path

    def _new(self, folder: Path, name: str) -> Path:
        path = first = folder / _portable(name)
        number = 1
        while (key := unicodedata.normalize("NFC", str(path)).casefold()) in self._taken:
            number += 1
            path = first.with_stem(f"{first.stem}_{number}")
        self._taken.add(key)
        self.names[path] = name
        return path
