"""The layouts that belong to no platform: "folders" (ann/vote.py) and "files" (ann.py).

When the layout is guessed, the two may be mixed, so that some students have a folder and others a single file.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from pathlib import PurePosixPath
from typing import Final

from groupkit.exercises.classroom.layouts.common import (
    ASSIGNMENT_NAME,
    Doubt,
    Name,
    Owner,
    first_few,
    is_empty_folder,
    without_class_lists,
    wrapper_depth,
)
from groupkit.exercises.classroom.layouts.gradescope import METADATA as GRADESCOPE_METADATA

# Words that describe a file's content, and so are unlikely to be a student's name.
FILE_WORDS: Final = frozenset({
    "answer", "assignment", "code", "config", "data", "exercise", "final", "helper", "homework", "main", "mine", "my",
    "note", "notebook", "old", "report", "solution", "submission", "task", "test", "untitled", "util",
})  # fmt: skip


def owners_by_file(files: Collection[Name]) -> dict[Name, Owner]:
    """Returns the owners, assuming that each file is named after a student. Files in subfolders have no owner."""
    wrappers = wrapper_depth(files)
    owner_of = {}
    for name in without_class_lists(files):
        path = name[wrappers:]
        if len(path) == 1 and not is_empty_folder(name) and path[0] != GRADESCOPE_METADATA:
            owner_of[name] = Owner(student=PurePosixPath(path[0]).stem, id="", file=path)
    return owner_of


def owners_by_folder(files: Collection[Name]) -> dict[Name, Owner]:
    """Returns the owners, assuming that each folder is named after a student. Files outside these have no owner."""
    files = [name for name in files if name[-1] != GRADESCOPE_METADATA]
    return _owners_of_folders(files, wrapper_depth(files, keep=2))  # keep STUDENT/FILE


def guess(files: Collection[Name], exercise: str) -> tuple[str, dict[Name, Owner]]:
    """Returns the layout and the owners. Raises ``Doubt`` if the names do not look like students' names."""
    wrappers = wrapper_depth(files)
    loose = owners_by_file(files)
    in_folders = _owners_of_folders(files, wrappers)
    owner_of = loose | in_folders
    students = [owner.student for owner in owner_of.values()]  # one item for each file

    if loose:
        _check_no_class_folder(in_folders)
    _check_no_assignment(students, exercise)

    # The folder that encloses all files may belong to the only student, as in ann/solution.py and ann/helper.py.
    unlikely = [student for student in students if _names_content(student, exercise)]
    if wrappers > 0 and unlikely:
        if len(students) == 1:
            return "folders", owners_by_folder(files)
        if len(unlikely) >= len(students) / 2:
            raise Doubt(f"the students' names would include {first_few(unlikely)}")

    return "folders" if in_folders else "files", owner_of


def _owners_of_folders(files: Collection[Name], wrappers: int) -> dict[Name, Owner]:
    """Returns the owners, assuming that the students' folders are nested inside ``wrappers`` enclosing folders."""
    owner_of = {}
    for name in files:
        path = name[wrappers:]
        if len(path) > 1:
            owner_of[name] = Owner(student=path[0], id="", file=path[1:])
    return owner_of


def _check_no_class_folder(in_folders: Mapping[Name, Owner]) -> None:
    """Raises ``Doubt`` if there is only one folder and it holds several files, so it may contain the whole class.

    This is checked only if there are also files outside the folder, as in sample.py, class/ann.py and class/bob.py.
    """
    folders = {owner.student for owner in in_folders.values()}
    if len(folders) == 1 and len(in_folders) > 1:
        folder = first_few(folders)
        raise Doubt(
            f"the folder {folder} may belong to one student, or to the whole class (in which case, pass that folder)"
        )


def _check_no_assignment(students: Iterable[str], exercise: str) -> None:
    """Raises ``Doubt`` if a student would have the name of the exercise, or an assignment name such as "hw1"."""
    unlikely = [student for student in students if student == exercise or ASSIGNMENT_NAME.fullmatch(student)]
    if unlikely:
        raise Doubt(f"the students' names would include {first_few(unlikely)}")


def _names_content(name: str, exercise: str) -> bool:
    """Whether a name only describes a file's content, as "my_solution" does."""
    words = re.split(r"[ _-]+", name.lower().replace(exercise.lower(), "exercise"))
    return all(word.removesuffix("s") in FILE_WORDS for word in words)
