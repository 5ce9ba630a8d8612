"""Unpacks zip archives, using file names that are valid on Windows, macOS and Linux."""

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

LARGEST: Final = 20 * 2**20  # the size limit for a file, in bytes. A solution is only larger if it includes output
LARGEST_PACKED: Final = 200 * 2**20  # the size limit for a notebook or a nested archive
# A name such as "..a" or ". Lee" is more likely to be a student's than that of a hidden file.
IGNORED: Final = re.compile(
    r"^(__MACOSX|__pycache__|site-packages|\.[^. ].*|~\$.*|Thumbs\.db|desktop\.ini)$", re.IGNORECASE
)
DEVICE: Final = re.compile(r"(CON|CONIN\$|CONOUT\$|PRN|AUX|NUL|(COM|LPT)[0-9¹²³]) *(\.|$)", re.IGNORECASE)


def is_ignored(name: Sequence[str]) -> bool:
    """Whether a file or one of its folders is hidden, or was created by the operating system or a tool."""
    return any(map(IGNORED.match, name))


def is_archive(path: Path) -> bool:
    """Whether a file is a zip archive that should be unpacked. Office documents are zip files, but are excluded."""
    try:
        with zipfile.ZipFile(path) as opened:
            office = {"[Content_Types].xml", "mimetype"} & set(opened.namelist())
    except zipfile.BadZipFile, OSError, ValueError, NotImplementedError:
        return False
    return not office and path.suffix.lower() not in (".docx", ".xlsx", ".pptx", ".odt", ".ods", ".pages")


def list_files(folder: Path) -> dict[tuple[str, ...], Path]:
    """Returns the files in a folder and its subfolders, in the same form as ``unpack``."""
    paths = {}
    for current, folders, files in os.walk(folder, followlinks=True):
        here = Path(current)
        # Do not follow links to this folder or its ancestors, which would cause an endless loop.
        folders[:] = [name for name in folders if not here.resolve().is_relative_to((here / name).resolve())]
        is_empty = not files and not folders and here != folder
        for name in [""] if is_empty else files:
            paths[(*here.relative_to(folder).parts, name)] = here / name
    return paths


def unpack(archive: Path, folder: Path) -> dict[tuple[str, ...], Path]:
    """Unpacks a zip archive into ``folder``, and returns a mapping from each file's name in the archive to its path.

    A name is a tuple of path components: "ann/raft.py" becomes ``("ann", "raft.py")``, and the empty folder "bob/"
    becomes ``("bob", "")``. Folders that are not empty are not listed. Empty folders and ignored files are not
    unpacked, and map to ``folder`` as a placeholder.

    The content of a file is replaced with the marker ``TOO_LARGE`` if it is too large, or ``NOT_UNPACKED`` if it is
    damaged.
    """
    unique = UniquePaths(folder)
    paths: dict[tuple[str, ...], Path] = {}
    with zipfile.ZipFile(archive) as opened:
        for member in opened.infolist():
            name = tuple(_name_parts(member))
            if not name[-1] or is_ignored(name):
                paths[name] = folder
                continue
            while name in paths:  # an archive can contain the same name twice
                name = (*name[:-1], re.sub(r"(\.\w*)?$", r" (again)\g<0>", name[-1], count=1))
            target = paths[name] = unique.new_path(name)
            if _too_large(target, member.file_size):
                target.write_bytes(TOO_LARGE)
                continue
            try:
                with opened.open(member) as source, open(target, "wb") as unpacked:
                    shutil.copyfileobj(source, unpacked)
            except Exception:  # each compression method raises different exceptions
                target.write_bytes(NOT_UNPACKED)
    not_empty = {name[:depth] for name in paths for depth in range(len(name)) if name[depth]}
    return {name: path for name, path in paths.items() if name[-1] or name[:-1] not in not_empty}


def copy(source: Path, target: Path) -> Path:
    """Copies a file, with the same size limits as ``unpack``. Returns ``target``."""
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
    """Returns the folder's path in a form that lifts the 260-character limit for paths inside it on Windows."""
    full = folder.resolve()
    return Path(rf"\\?\{full}") if re.fullmatch(r"\w:", full.drive) else folder


def _name_parts(member: zipfile.ZipInfo) -> list[str]:
    """Returns the path components of an archive member. For a folder, the last component is ""."""
    name = member.filename
    if not member.flag_bits & 0x800:  # the flag indicates a legacy encoding, but macOS writes UTF-8 anyway
        with suppress(UnicodeError):
            name = name.encode("cp437").decode("utf-8")
    parts = re.split(r"[/\\]", name)  # PowerShell 5 writes backslashes
    return [*[part for part in parts[:-1] if part not in ("", "..", ".")], parts[-1]]


def _portable(name: str) -> str:
    """Returns a version of a file name that is valid on Windows, macOS and Linux."""
    name = re.sub(r'[<>:"|?*\x00-\x1f]', "_", name).encode(errors="replace")[-200:].decode(errors="ignore")
    name = name.rstrip(". ").lstrip(".")
    return f"_{name}" if not name or DEVICE.match(name) else name


class UniquePaths:
    """Assigns a unique path to each file and folder, even on file systems that treat ``Ann`` and ``ann`` as equal."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._folders: dict[tuple[Path, str], Path] = {}
        self._taken: set[str] = set()

    def new_path(self, parts: Sequence[str]) -> Path:
        """Returns an unused path for a file with these path components, and creates its parent folder."""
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
