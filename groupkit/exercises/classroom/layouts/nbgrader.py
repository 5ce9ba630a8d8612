"""nbgrader's layout, ``submitted/STUDENT/ASSIGNMENT/FILE``.

The lecturer may give the folder of the whole course, ``submitted`` itself, or a copy with another name.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from groupkit.exercises.classroom.layouts.common import (
    ASSIGNMENT_NAME,
    Name,
    Owner,
    first_few,
    is_empty_folder,
    is_student_work,
    one_assignment,
    unclear,
    without_class_lists,
    wrapper_depth,
)

PARTS: Final = 3  # of STUDENT/ASSIGNMENT/FILE


def fits(files: Collection[Name]) -> bool:
    """Whether the names seem to have the form ``STUDENT/ASSIGNMENT/FILE``."""
    wrappers = wrapper_depth(files)
    if any(_is_from_nbgrader(name, wrappers) for name in files):
        return True
    unwrapped = [name[wrappers:] for name in without_class_lists(files) if not is_empty_folder(name)]
    return _subfolders_are_assignments(unwrapped)


def owners(files: Collection[Name], stated_assignment: str = "") -> dict[Name, Owner]:
    """Returns the owners of the files in the students' folders; none if there is no assignment in them."""
    paths = _paths_from_student(files)
    assignments = {assignment for _, assignment, *file in paths.values() if file}
    if not assignments:
        return {}
    graded = one_assignment(assignments, stated_assignment)

    owner_of = {}
    for name, (student, assignment, *file) in paths.items():
        aside = "" if assignment == graded else f"not in the assignment {graded}"
        owner_of[name] = Owner(student, id=student, file=tuple(file), aside=aside)
    return owner_of


def check_plausible(owner_of: Mapping[Name, Owner]) -> None:
    """Raises ``UnclearLayout`` if the guessed assignment seems to be a student's own folder, such as ``bob/data``.

    That is so if most students have work outside it, and it has no name such as "hw1".
    """
    work = {name: owner for name, owner in owner_of.items() if is_student_work(name)}
    students = {owner.student for owner in work.values()}
    outside = {owner.student: "/".join(name) for name, owner in work.items() if owner.aside}
    if len(outside) <= len(students) / 2:
        return

    # The folder of the assignment is the one just above the student's own path.
    assignments = {name[-len(owner.file) - 1] for name, owner in work.items() if not owner.aside}
    if not any(map(ASSIGNMENT_NAME.fullmatch, assignments)):
        raise unclear(f"the folders look like those of nbgrader, but {first_few(outside.values())} would not count")


def _is_from_nbgrader(name: Name, wrappers: int) -> bool:
    """Whether a name has a part that nbgrader writes, as in submitted/ann/ps1/timestamp.txt."""
    if name[-1] == "timestamp.txt":
        return True
    # "submitted" must be one of the wrapping folders, or directly inside them. A deeper one is a student's own.
    above_student = name[:-PARTS]
    return "submitted" in above_student[: wrappers + 1]


def _subfolders_are_assignments(names: list[Name]) -> bool:
    """Whether the folders inside those of the students seem to be assignments. The names begin with the student."""
    subfolders = {name[:2] for name in names if len(name) >= PARTS}  # (student, folder)
    named_like_assignments = {folder for _, folder in subfolders if ASSIGNMENT_NAME.fullmatch(folder)}
    if len(named_like_assignments) > 1:
        return True

    students = {student for student, _ in subfolders}
    a_student_has_several = len(students) < len(subfolders)
    a_file_is_outside = any(len(name) == 2 for name in names)  # STUDENT/FILE
    return a_student_has_several and not a_file_is_outside


def _paths_from_student(files: Collection[Name]) -> dict[Name, Name]:
    """Returns, for each file in a student's folder, the end of its name that begins with that folder."""
    wrappers = wrapper_depth(files, keep=PARTS)
    paths = {name: name[wrappers:] for name in files}

    # A path can be empty here: grades.csv may stand outside the wrapping folders.
    submitted = {name: path[1:] for name, path in paths.items() if path and path[0] == "submitted"}
    if submitted:  # The folder of the whole course was given.
        paths = submitted
    return {name: path for name, path in paths.items() if len(path) > 1}
