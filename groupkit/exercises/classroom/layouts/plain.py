"""The layouts without a platform: "folders" (ann/vote.py) and "files" (ann.py).

If the layout is guessed, both may be mixed: some students have a folder, and others a single file.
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

# Words that name a file by its content, and not by its student.
FILE_WORDS: Final = frozenset({
    "answer", "assignment", "code", "config", "data", "exercise", "final", "helper", "homework", "main", "mine", "my",
    "note", "notebook", "old", "report", "solution", "submission", "task", "test", "untitled", "util",
})  # fmt: skip


def owners_by_file(files: Collection[Name]) -> dict[Name, Owner]:
    """Returns the owners if each file has the name of its student. Files in further folders have none."""
    wrappers = wrapper_depth(files)
    owner_of = {}
    for name in without_class_lists(files):
        path = name[wrappers:]
        if len(path) == 1 and not is_empty_folder(name):
            owner_of[name] = Owner(student=PurePosixPath(path[0]).stem, id="", file=path)
    return owner_of


def owners_by_folder(files: Collection[Name]) -> dict[Name, Owner]:
    """Returns the owners if each folder has the name of its student. Files beside these folders have none."""
    return _owners_of_folders(files, wrapper_depth(files, keep=2))  # STUDENT/FILE remains


def guess(files: Collection[Name], exercise: str) -> tuple[str, dict[Name, Owner]]:
    """Returns the layout and the owners. Raises ``Doubt`` if the names do not seem to be those of students."""
    wrappers = wrapper_depth(files)
    loose = owners_by_file(files)
    in_folders = _owners_of_folders(files, wrappers)
    owner_of = loose | in_folders
    students = [owner.student for owner in owner_of.values()]  # one item for each file

    if loose:
        _check_no_class_folder(in_folders)
    _check_no_assignment(students, exercise)

    # The folder around all files may be that of the only student: ann/solution.py, ann/helper.py.
    unlikely = [student for student in students if _names_content(student, exercise)]
    if wrappers > 0 and unlikely:
        if len(students) == 1:
            return "folders", owners_by_folder(files)
        if len(unlikely) >= len(students) / 2:
            raise Doubt(f"{first_few(unlikely)} would be the name of a student")

    if in_folders:
        return "folders", owner_of
    return "files", owner_of


def _owners_of_folders(files: Collection[Name], wrappers: int) -> dict[Name, Owner]:
    """Returns the owners if the folders of the students stand inside so many wrapping folders."""
    owner_of = {}
    for name in files:
        path = name[wrappers:]
        if len(path) > 1:
            owner_of[name] = Owner(student=path[0], id="", file=path[1:])
    return owner_of


def _check_no_class_folder(in_folders: Mapping[Name, Owner]) -> None:
    """Refuses a single folder with several files beside loose ones: sample.py, class/ann.py and class/bob.py."""
    folders = {owner.student for owner in in_folders.values()}
    if len(folders) == 1 and len(in_folders) > 1:
        folder = first_few(folders)
        raise Doubt(f"the folder {folder} may belong to one student or to all. If to all, name that folder")


def _check_no_assignment(students: Iterable[str], exercise: str) -> None:
    """Refuses students with the name of the exercise, or with one such as "hw1"."""
    unlikely = [student for student in students if student == exercise or ASSIGNMENT_NAME.fullmatch(student)]
    if unlikely:
        raise Doubt(f"{first_few(unlikely)} would be the name of a student")


def _names_content(name: str, exercise: str) -> bool:
    """Whether a name such as "my_solution" says only what is in a file."""
    words = re.split(r"[ _-]+", name.lower().replace(exercise.lower(), "exercise"))
    return all(word.removesuffix("s") in FILE_WORDS for word in words)
