"""Sorts the files of a folder or zip archive into a folder for each student, under the names that they gave them."""

from __future__ import annotations

import glob
import re
import zipfile
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, NamedTuple

from groupkit.exercises.classroom.archives import Places, copy, is_archive, is_ignored, listed, unpack, with_long_paths
from groupkit.exercises.classroom.layouts import Name, UnclearLayout, owners

DEEPEST: Final = 3  # archives in archives
OF_THE_SYSTEM: Final = "a hidden file, or one of the system"


@dataclass
class Submission:
    """What one student has handed in. ``files`` has the copy of each file, by its name in the archive. ``aside`` has
    the files that are not graded, with the reason."""

    student: str
    id: str
    files: dict[str, Path] = field(default_factory=dict)
    aside: dict[str, str] = field(default_factory=dict)

    @property
    def name(self) -> str:
        """``student`` without the id that tells namesakes apart."""
        return self.student.removesuffix(f" ({self.id})")


class Course(NamedTuple):
    """The submissions of all students. ``others`` has the files of no student, with the reason."""

    layout: str
    submissions: list[Submission]
    others: dict[str, str]


def find(source: Path, folder: Path, exercise: str, layout: str = "", assignment: str = "") -> Course:
    """The submissions in a folder or archive, sorted by name. They are copied into ``folder``."""
    folder = with_long_paths(folder)
    everything = unpack(source, folder / "all") if source.is_file() else listed(source)
    files = {name: path for name, path in everything.items() if not is_ignored(name)}
    if not files:
        raise UnclearLayout(f"there are no files in {str(source)!r}")
    for name in everything.keys() - files.keys():  # a student whose folder has only hidden files gets a row, too
        parent = next(name[:depth] for depth in range(len(name)) if is_ignored(name[depth : depth + 1]))
        if parent and not any(one[: len(parent)] == parent for one in files):
            files[(*parent, "")] = folder
    layout, owned = owners(files, exercise, layout, assignment)
    keys = sorted({(one.student, one.id) for one in owned.values()})
    namesakes = Counter([student for student, _ in keys])
    found = {(name, id): Submission(name if namesakes[name] == 1 else f"{name} ({id})", id) for name, id in keys}
    places = {key: Places(folder / str(number)) for number, key in enumerate(keys)}
    for name, (student, id, file, aside) in sorted(owned.items()):
        if name[-1] and aside:
            found[student, id].aside["/".join(name)] = aside
        elif name[-1]:
            _add(found[student, id], places[student, id], "/".join(name), file or name[-1:], files[name])
    if layout == "canvas":
        for submission in found.values():
            _restore_modules(submission)
    others = {
        "/".join(name): OF_THE_SYSTEM if is_ignored(name) else "belongs to no student"
        for name in sorted(everything)
        if name not in owned and name[-1]
    }
    return Course(layout, list(found.values()), others)


def _add(submission: Submission, places: Places, shown: str, name: Name, source: Path, depth: int = 1) -> None:
    """Copy a file into the student's folder. An archive is unpacked there."""
    inner: dict[Name, Path] = {}
    if depth <= DEEPEST and is_archive(source):
        with suppress(zipfile.BadZipFile, OSError, RuntimeError, NotImplementedError):  # damaged
            inner = {one: path for one, path in unpack(source, places.of_file(["unpacked"])).items() if one[-1]}
    for one, path in sorted(inner.items()):
        if is_ignored(one):
            submission.aside["/".join((shown, *one))] = OF_THE_SYSTEM
        else:
            _add(submission, places, "/".join((shown, *one)), (*name, *one), path, depth + 1)
    if inner:
        submission.aside[shown] = "unpacked"
    else:
        submission.files[shown] = copy(source, places.of_file(name))


def _restore_modules(submission: Submission) -> None:
    """Canvas calls the second upload of ``helper.py`` ``helper-1.py``."""
    for shown, path in submission.files.items():
        first = path.with_name(re.sub(r"(-\d+)+\.py$", ".py", path.name))
        if not first.exists() and len(list(path.parent.glob(f"{glob.escape(first.stem)}-*.py"))) == 1:
            submission.files[shown] = path.rename(first)
