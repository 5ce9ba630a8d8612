"""Unpacks zip archives under file names that Windows, macOS and Linux all accept."""

from __future__ import annotations

import os
import re
import shutil
import unicodedata
import zipfile
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from groupkit.exercises.grading.file_formats import NOT_READ, NOT_UNPACKED, TOO_LARGE

LARGEST: Final = 20 * 2**20  # bytes of a file in an archive. Only outputs make a solution that large
LARGEST_PACKED: Final = 200 * 2**20  # of a notebook or an archive
IGNORED: Final = re.compile(r"^(__MACOSX|__pycache__|site-packages|\..*|~\$.*|Thumbs\.db|desktop\.ini)$", re.IGNORECASE)
DEVICE: Final = re.compile(r"(CON|CONIN\$|CONOUT\$|PRN|AUX|NUL|(COM|LPT)[0-9¹²³]) *(\.|$)", re.IGNORECASE)


def is_ignored(name: Sequence[str]) -> bool:
    """Whether a file is hidden, or was made by a system."""
    return any(map(IGNORED.match, name))


def is_archive(path: Path) -> bool:
    """Whether a file is a zip archive to unpack. Office documents are zip archives too, but do not count."""
    try:
        with zipfile.ZipFile(path) as opened:
            office = {"[Content_Types].xml", "mimetype"} & set(opened.namelist())
    except (zipfile.BadZipFile, OSError, ValueError, NotImplementedError):
        return False
    return not office and path.suffix.lower() not in (".docx", ".xlsx", ".pptx", ".odt", ".ods", ".pages")


def list_files(folder: Path) -> dict[tuple[str, ...], Path]:
    """Returns the files in a folder, in the form in which ``unpack`` returns them."""
    paths = {}
    for current, folders, files in os.walk(folder, followlinks=True):
        here = Path(current)
        # A link to a folder above this one would lead round in a circle.
        folders[:] = [name for name in folders if not here.resolve().is_relative_to((here / name).resolve())]
        is_empty = not files and not folders and here != folder
        for name in [""] if is_empty else files:
            paths[(*here.relative_to(folder).parts, name)] = here / name
    return paths


def unpack(archive: Path, folder: Path) -> dict[tuple[str, ...], Path]:
    """Unpacks a zip archive. Returns the path of each file by its name in the archive, a tuple of folders and file.

    "ann/raft.py" has the name ``("ann", "raft.py")``, and the empty folder "bob/" has ``("bob", "")``. Other folders
    are not listed. Empty folders and ignored files are not unpacked: their path is ``folder``, as a placeholder.
    A file that is too large gets the content ``TOO_LARGE``, and a damaged one ``NOT_UNPACKED``.
    """
    unique = UniquePaths(folder)
    paths: dict[tuple[str, ...], Path] = {}
    with zipfile.ZipFile(archive) as opened:
        for member in opened.infolist():
            name = tuple(_name_parts(member))
            if not name[-1] or is_ignored(name):
                paths[name] = folder
                continue
            while name in paths:  # an archive can have a name twice
                name = (*name[:-1], re.sub(r"(\.\w*)?$", r" (again)\g<0>", name[-1], count=1))
            target = paths[name] = unique.new_path(name)
            if _too_large(target, member.file_size):
                target.write_bytes(TOO_LARGE)
                continue
            try:
                with opened.open(member) as source, open(target, "wb") as unpacked:
                    shutil.copyfileobj(source, unpacked)
            except Exception:  # each method of compression has its own errors
                target.write_bytes(NOT_UNPACKED)
    not_empty = {name[:depth] for name in paths for depth in range(len(name)) if name[depth]}
    return {name: path for name, path in paths.items() if name[-1] or name[:-1] not in not_empty}


def copy(source: Path, target: Path) -> Path:
    """Copies a file, with the limits of ``unpack``. Returns ``target``."""
    try:
        if _too_large(target, source.stat().st_size):
            target.write_bytes(TOO_LARGE)
        else:
            shutil.copyfile(source, target)
    except OSError:
        target.write_bytes(NOT_READ)
    return target


def _too_large(path: Path, size: int) -> bool:
    return size > (LARGEST_PACKED if path.suffix.lower() in (".ipynb", ".zip") else LARGEST)


def with_long_paths(folder: Path) -> Path:
    """Returns the folder, written so that paths in it may have more than 260 characters on Windows."""
    full = folder.resolve()
    return Path(rf"\\?\{full}") if re.fullmatch(r"\w:", full.drive) else folder


def _name_parts(member: zipfile.ZipInfo) -> list[str]:
    """Returns the folders and the name of a file in an archive. For a folder, the name is ""."""
    name = member.filename
    if not member.flag_bits & 0x800:  # the name is said to be in an old encoding, but macOS writes UTF-8
        with suppress(UnicodeError):
            name = name.encode("cp437").decode("utf-8")
    parts = re.split(r"[/\\]", name)  # PowerShell 5 writes backslashes
    return [*[part for part in parts[:-1] if part not in ("", "..", ".")], parts[-1]]


def _portable(name: str) -> str:
    """Returns a file name without what Windows, macOS or Linux would refuse."""
    name = re.sub(r'[<>:"|?*\x00-\x1f]', "_", name).encode(errors="replace")[-200:].decode(errors="ignore")
    name = name.rstrip(". ").lstrip(".")
    return f"_{name}" if not name or DEVICE.match(name) else name


class UniquePaths:
    """Gives each file and folder of an archive a path of its own, also where ``Ann`` and ``ann`` are one name."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._folders: dict[tuple[Path, str], Path] = {}
        self._taken: set[str] = set()

    def new_path(self, parts: Sequence[str]) -> Path:
        """Returns an unused path for the file with these folders and this name. Makes its folder."""
        path = self._root
        for name in parts[:-1]:
            if (path, name) not in self._folders:
                self._folders[path, name] = self._unused_path(path, name)
            path = self._folders[path, name]
        path.mkdir(parents=True, exist_ok=True)
        return self._unused_path(path, parts[-1])

    def _unused_path(self, folder: Path, name: str) -> Path:
        path = first = folder / _portable(name)
        number = 1
        while (key := unicodedata.normalize("NFC", str(path)).casefold()) in self._taken:
            number += 1
            path = first.with_stem(f"{first.stem}_{number}")
        self._taken.add(key)
        return path
