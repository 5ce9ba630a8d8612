"""nbgrader's layout, ``submitted/STUDENT/ASSIGNMENT/FILE``.

The lecturer may pass the folder of the whole course, the ``submitted`` folder, or a renamed copy of that folder.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

from groupkit.exercises.classroom.layouts.common import (
    ASSIGNMENT_NAME,
    Doubt,
    Name,
    Owner,
    first_few,
    is_empty_folder,
    is_student_work,
    one_assignment,
    without_class_lists,
    wrapper_depth,
)

PARTS: Final = 3  # the number of components in STUDENT/ASSIGNMENT/FILE


class _Path(NamedTuple):
    """The components of a file's name, starting at the student's folder."""

    student: str
    assignment: str  # the assignment's folder, or the file's name if it is directly in the student's folder
    file: Name  # the remaining components; empty if the file is directly in the student's folder


def fits(files: Collection[Name]) -> bool:
    """Whether the names seem to have the form ``STUDENT/ASSIGNMENT/FILE``."""
    wrappers = wrapper_depth(files)
    if any(_is_from_nbgrader(name, wrappers) for name in files):
        return True
    unwrapped = [name[wrappers:] for name in without_class_lists(files) if not is_empty_folder(name)]
    return _subfolders_are_assignments(unwrapped)


def owners(files: Collection[Name], stated_assignment: str = "") -> dict[Name, Owner]:
    """Returns the owners of the files in the students' folders. The result is empty if no assignment is found."""
    paths = _paths_from_student(files)
    assignments = {path.assignment for path in paths.values() if path.file}
    if not assignments:
        return {}
    graded = one_assignment(assignments, stated_assignment)

    owner_of = {}
    for name, path in paths.items():
        aside = "" if path.assignment == graded else f"not in the assignment {graded}"
        owner_of[name] = Owner(path.student, id=path.student, file=path.file, aside=aside)
    return owner_of


def guessed_owners(files: Collection[Name]) -> dict[Name, Owner]:
    """Like ``owners``, but raises ``Doubt`` if the assignment seems to be a student's own folder, like ``bob/data``.

    This is assumed if most students have work outside the folder, and its name does not look like "hw1".
    """
    owner_of = owners(files)
    work = {name: owner for name, owner in owner_of.items() if is_student_work(name)}
    students = {owner.student for owner in work.values()}
    outside = {owner.student: "/".join(name) for name, owner in work.items() if owner.aside}
    if len(outside) <= len(students) / 2:
        return owner_of

    paths = _paths_from_student(files)
    assignments = {paths[name].assignment for name, owner in work.items() if not owner.aside}
    if not any(map(ASSIGNMENT_NAME.fullmatch, assignments)):
        raise Doubt(f"the folders resemble nbgrader's layout, but {first_few(outside.values())} would not be graded")
    return owner_of


def _is_from_nbgrader(name: Name, wrappers: int) -> bool:
    """Whether a name contains a component that nbgrader creates, as in submitted/ann/ps1/timestamp.txt."""
    if name[-1] == "timestamp.txt":
        return True
    # "submitted" must be one of the wrapper folders, or directly inside them. A deeper one was created by a student.
    above_student = name[:-PARTS]
    return "submitted" in above_student[: wrappers + 1]


def _subfolders_are_assignments(names: list[Name]) -> bool:
    """Whether the students' subfolders appear to be assignments. Each name must start at the student's folder."""
    paths = [_as_path(name) for name in names if len(name) > 1]
    subfolders = {(path.student, path.assignment) for path in paths if path.file}
    named_like_assignments = {folder for _, folder in subfolders if ASSIGNMENT_NAME.fullmatch(folder)}
    if len(named_like_assignments) > 1:
        return True

    students = {student for student, _ in subfolders}
    a_student_has_several = len(students) < len(subfolders)
    a_file_is_outside = any(not path.file for path in paths)
    return a_student_has_several and not a_file_is_outside


def _paths_from_student(files: Collection[Name]) -> dict[Name, _Path]:
    """Returns the ``_Path`` of each file that is inside a student's folder."""
    wrappers = wrapper_depth(files, keep=PARTS)
    paths = {name: name[wrappers:] for name in files}

    # A path can be empty here, because a file such as grades.csv may be outside the wrapper folders.
    submitted = {name: path[1:] for name, path in paths.items() if path and path[0] == "submitted"}
    if submitted:  # The lecturer passed the folder of the whole course.
        paths = submitted
    return {name: _as_path(path) for name, path in paths.items() if len(path) > 1}


def _as_path(name: Name) -> _Path:
    student, assignment, *file = name
    return _Path(student, assignment, tuple(file))
