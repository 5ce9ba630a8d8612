"""Recognises how a learning platform has named the files of a class, and so which student each file belongs to.

Such a naming scheme is a *layout*. ``owners`` tries them in this order, unless the lecturer has stated one:

1. Moodle, Blackboard, ILIAS and Canvas put the student into the name of a file or folder. See ``PATTERNS``.
2. nbgrader has ``STUDENT/ASSIGNMENT/FILE``.
3. Otherwise each folder, or each file, has the name of a student.

Folders that only wrap everything else are skipped. A wrong guess would give points to the wrong student, so each doubt
raises ``UnclearLayout``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path, PurePosixPath
from typing import Final, NamedTuple

from groupkit.exercises.grading.file_formats import decoded
from groupkit.internal.bases import GroupkitError

Name = tuple[str, ...]  # the folders and the name of a file. That of an empty folder ends with ""
LAYOUTS: Final = {
    "moodle": "Moodle",
    "blackboard": "Blackboard",
    "ilias": "ILIAS",
    "canvas": "Canvas",
    "nbgrader": "nbgrader",
    "folders": "a folder for each student",
    "files": "a file for each student",
}
# The name that each platform gives to a student's file or folder. The first platform that matches is taken. A pattern
# needs the groups ``student`` and ``id``; only Blackboard has its own function. Examples, in this order:
#   Ann Lee_4711_assignsubmission_file_     Lab 1_alee_attempt_2026-01-31-12-00-00_vote.py
#   Lee_Ann_alee_4711                       leeann_4711_815_vote.py
PATTERNS: Final = {
    "moodle": r"(?P<student>.+?)(_(?P<id>\d+))?_assignsubmission_[a-z]+_?(?P<file>.*)",
    "blackboard": r"(?P<id>.+?_.+?)_[^\W\d_]+_(?P<time>\d{4}(-\d\d){5})(_(?P<file>.+)|\.txt)",
    "ilias": r"(?P<student>[^_]+_.+)_[^_]+_(?P<id>\d+)",
    "canvas": r"((LATE_)?(?P<anonymous>anon_[A-Za-z\d]{5})|(?P<student>[^_]+(_[^_\d]+)*?)(_LATE|_late)?_(?P<id>\d+))"
    r"_(\d+_|(?=(text|link)\.html$))(?P<file>.+)",
}
ILIAS_FOLDERS: Final = frozenset({"Abgaben", "Submissions"})  # such a folder holds those of the students
# Files that a platform adds to the submissions.
CLASS_LIST: Final = re.compile(r".*\.(xlsx?|ods|csv|tsv)|index\.html?|readme(\.\w+)?", re.IGNORECASE)
STUDENT_WORK: Final = re.compile(r".*\.(py|ipynb|zip)", re.IGNORECASE)
ASSIGNMENT_NAME: Final = re.compile(r"(ps|hw|homework|assignment|lab|week|sheet|exercise)[ _-]*\d{1,2}", re.IGNORECASE)
# Words that name a file by its content, and not by its student.
FILE_WORDS: Final = frozenset({
    "answer", "assignment", "code", "config", "data", "exercise", "final", "helper", "homework", "main", "mine", "my",
    "note", "notebook", "old", "report", "solution", "submission", "task", "test", "untitled", "util",
})  # fmt: skip


class UnclearLayout(ValueError, GroupkitError):
    """It is not clear which files belong to which student. The text names the option that states it."""


class Owner(NamedTuple):
    """The student to whom a file belongs."""

    student: str
    id: str  # of the student on the platform, or ""
    file: Name  # the file as the student has named it
    aside: str = ""  # why the file is not graded, or ""


def owners(
    files: Mapping[Name, Path], exercise: str, layout: str = "", assignment: str = ""
) -> tuple[str, dict[Name, Owner]]:
    """Returns the layout, and the owner of each file that has one.

    ``layout`` and ``assignment`` are what the lecturer has stated, or "".
    """
    stated = bool(layout)
    layout = layout or _guess_platform(files)
    if layout in PATTERNS:
        owner_of = _platform_owners(files, layout, stated, assignment)
    elif layout == "nbgrader" or (not stated and (assignment or _has_assignments(files))):
        layout, owner_of = "nbgrader", _nbgrader_owners(files, assignment)
        if not stated and not assignment:
            _check_work_in_assignment(owner_of)
    else:
        layout, owner_of = _plain_owners(files, layout, exercise)
    if not owner_of:
        raise _unclear(f"no file is named as in the layout {layout!r}")
    return layout, owner_of


def _unclear(why: str) -> UnclearLayout:
    return UnclearLayout(f"it is not clear who handed in what: {why}. State it with --layout {'|'.join(LAYOUTS)}")


def _first_few(names: Iterable[str]) -> str:
    distinct = sorted(set(names))
    return ", ".join(map(repr, distinct[:5])) + (", ..." if len(distinct) > 5 else "")


def _one_assignment(names: set[str], stated: str) -> str:
    """Returns the assignment to grade: the stated one, or else the only one. Otherwise raises ``UnclearLayout``."""
    if stated in names or (len(names) == 1 and not stated):
        return stated or min(names)
    raise UnclearLayout(
        f"the files seem to belong to the assignments {_first_few(names)}: name one of them with --assignment, or "
        "state another layout with --layout"
    )


# -- platforms that put a student's id into names


def _platform_part(layout: str, name: Name) -> tuple[int, re.Match[str]] | None:
    """Returns the depth of the folder or file that this platform has named, and its match. None if there is none."""
    for depth, part in enumerate(name):
        is_file = depth == len(name) - 1
        # Moodle names folders or files, ILIAS only folders, and the others only files.
        may_be_named = layout == "moodle" or (not is_file if layout == "ilias" else is_file)
        if may_be_named and (match := re.fullmatch(PATTERNS[layout], part)):
            if layout == "ilias" and name[depth + 1] in ILIAS_FOLDERS:
                continue  # this part is the title of the assignment
            return depth, match
    return None


def _guess_platform(files: Mapping[Name, Path]) -> str:
    """Returns the first platform that has named one of the files, or ""."""
    top = _wrapper_depth(files)
    for layout in PATTERNS:
        for name in files:
            if part := _platform_part(layout, name):
                depth, _ = part
                if _is_usual_place(layout, name[:depth], top):
                    return layout
    return ""


def _is_usual_place(layout: str, folders: Name, top: int) -> bool:
    """Whether a platform puts its names into these folders. Names like those of ILIAS and Canvas occur by chance."""
    if layout == "ilias":
        return len(folders) == top or not ILIAS_FOLDERS.isdisjoint(folders)
    if layout == "canvas":
        return len(folders) == top
    return True


def _platform_owners(files: Mapping[Name, Path], layout: str, stated: bool, assignment: str) -> dict[Name, Owner]:
    """Returns the owners of the files that a platform has named. ``stated``: whether the lecturer chose the layout."""
    matches = {name: part for name in files if (part := _platform_part(layout, name))}
    strays = ["/".join(name) for name in files if name not in matches and STUDENT_WORK.fullmatch(name[-1])]
    if strays and not stated:
        raise _unclear(f"some files are named as by {LAYOUTS[layout]}, but not {_first_few(strays)}")
    if layout == "blackboard":
        return _blackboard_owners({name: match for name, (_, match) in matches.items()}, files, assignment)
    # The folders above the student's, apart from that of a team, stand for the assignment.
    folders = {name: re.sub(r"/?Team[ _]\d+$", "", "/".join(name[:depth])) for name, (depth, _) in matches.items()}
    assignments = set(folders.values())
    chosen = _one_assignment(assignments, assignment) if len(assignments) > 1 else None
    owner_of = {}
    for name, (depth, match) in matches.items():
        # The student's own path: what follows the platform's prefix in the matched part, and all parts below it.
        file = tuple(filter(None, [match.groupdict().get("file"), *name[depth + 1 :]]))
        aside = "" if chosen in (None, folders[name]) else "another assignment"
        student = match["student"].replace("_", " ") if layout == "ilias" else match["student"]
        owner_of[name] = Owner(student or match["anonymous"], match["id"] or "", file, aside)
    if layout != "moodle" and not stated:  # Moodle's "_assignsubmission_" does not occur by chance
        _check_plausible(owner_of, layout)
    return owner_of


def _check_plausible(owner_of: dict[Name, Owner], layout: str) -> None:
    """Raises ``UnclearLayout`` if the names seem to fit the layout only by chance."""
    students = {(owner.student, owner.id) for owner in owner_of.values() if owner.id}
    ids = {id for _, id in students}
    # Read as Canvas's names, ann_1_2_vote.py and bob_1_2_vote.py would be two students with the id 1.
    shared_id = len(ids) < len(students)
    # With lab_1_2_ann.py and lab_1_2_bob.py, all files would belong to a student "lab". A single student is plausible
    # only with a single id of at least three digits.
    one_name = len({student for student, _ in students}) == 1 and len(owner_of) > 1
    if shared_id or (one_name and (len(ids) > 1 or len(min(ids)) < 3)):
        listing = _first_few(map(" ".join, students))
        raise _unclear(f"the names look like those of {LAYOUTS[layout]}, but the students would be {listing}")


def _blackboard_owners(
    matches: dict[Name, re.Match[str]], files: Mapping[Name, Path], stated: str
) -> dict[Name, Owner]:
    """Returns the owners of Blackboard's files. Only the latest attempt of each student is graded.

    A name begins with a *prefix*, ``ASSIGNMENT_USER``, and both parts may have underscores. The receipt of an attempt
    names the user. Without one, the prefix is split after the ``stated`` assignment, or else at its last underscore.
    """
    user_of_prefix, student_of_user = {}, {}
    for name, match in matches.items():
        if not match["file"]:  # a receipt, which begins with "Name: Ann Lee (a_lee)"
            receipt = re.match(r".*?: *(?P<student>.+) \((?P<user>.+)\)", decoded(files[name].read_bytes()))
            if receipt and match["id"].endswith(f"_{receipt['user']}"):
                user_of_prefix[match["id"]] = receipt["user"]
                student_of_user[receipt["user"]] = receipt["student"]
    titles = {}  # prefix -> assignment
    for prefix in {match["id"] for match in matches.values()}:
        if prefix in user_of_prefix:
            titles[prefix] = prefix.removesuffix(f"_{user_of_prefix[prefix]}")
        elif stated and prefix.startswith(f"{stated}_"):
            titles[prefix] = stated
        else:
            titles[prefix], _, _ = prefix.rpartition("_")
    chosen = _one_assignment(set(titles.values()), stated) if titles else ""
    latest = {match["id"]: match["time"] for match in sorted(matches.values(), key=lambda match: match["time"])}
    owner_of = {}
    for name, match in matches.items():
        prefix = match["id"]
        user = prefix.removeprefix(f"{titles[prefix]}_")
        if titles[prefix] != chosen:
            aside = "another assignment"
        elif match["time"] < latest[prefix]:
            aside = "an earlier attempt"
        else:
            aside = "" if match["file"] else "Blackboard's receipt"
        owner_of[name] = Owner(student_of_user.get(user, user), user, (match["file"] or "",), aside)
    return owner_of


# -- folders and files with the names of students


def _without_class_lists(files: Iterable[Name]) -> list[Name]:
    return [name for name in files if not CLASS_LIST.fullmatch(name[-1])]


def _wrapper_depth(files: Iterable[Name], keep: int = 1) -> int:
    """Returns how many nested folders hold all files, apart from class lists. ``keep`` parts remain of each name."""
    names, depth = _without_class_lists(files), 0
    while len({name[depth] for name in names}) == 1 and all(len(name) > depth + keep for name in names):
        depth += 1
    return depth


def _has_assignments(files: Mapping[Name, Path]) -> bool:
    """Whether the names have nbgrader's form, ``STUDENT/ASSIGNMENT/FILE``."""
    top = _wrapper_depth(files)
    # nbgrader writes submitted/STUDENT/ASSIGNMENT/timestamp.txt. The folder "submitted" counts only if three parts
    # follow it, and if it is one of the wrapping folders or directly inside them.
    for name in files:
        above_students = name[: min(top + 1, max(0, len(name) - 3))]
        if name[-1] == "timestamp.txt" or "submitted" in above_students:
            return True
    # Otherwise the students' subfolders are assignments in two cases: they have several names such as "hw1" and "hw2",
    # or some student has several subfolders and no student has a file outside a subfolder.
    in_folders = [name[top:] for name in _without_class_lists(files) if name[-1] and len(name) > top + 1]
    subfolders = {name[:2] for name in in_folders if len(name) > 2}  # (student, assignment)
    if len({assignment for _, assignment in subfolders if ASSIGNMENT_NAME.fullmatch(assignment)}) > 1:
        return True
    a_student_has_several = len({student for student, _ in subfolders}) < len(subfolders)
    return a_student_has_several and all(len(name) > 2 for name in in_folders)


def _nbgrader_owners(files: Mapping[Name, Path], stated: str) -> dict[Name, Owner]:
    """Returns the owners of files with names of the form ``STUDENT/ASSIGNMENT/FILE``."""
    top = _wrapper_depth(files, keep=3)
    unwrapped = {name: name[top:] for name in files}
    if any(parts[:1] == ("submitted",) for parts in unwrapped.values()):  # the folder of the whole course
        unwrapped = {name: parts[1:] for name, parts in unwrapped.items() if parts[:1] == ("submitted",)}
    unwrapped = {name: parts for name, parts in unwrapped.items() if len(parts) > 1}
    assignments = {assignment for _, assignment, *file in unwrapped.values() if file}
    if not assignments:
        return {}
    chosen = _one_assignment(assignments, stated)
    return {
        name: Owner(student, student, tuple(file), "" if assignment == chosen else f"not in the assignment {chosen}")
        for name, (student, assignment, *file) in unwrapped.items()
    }


def _check_work_in_assignment(owner_of: dict[Name, Owner]) -> None:
    """Raises ``UnclearLayout`` if the guessed assignment seems to be a student's own folder, such as ``bob/data``."""
    work = {name: owner for name, owner in owner_of.items() if STUDENT_WORK.fullmatch(name[-1])}
    outside = {owner.student: "/".join(name) for name, owner in work.items() if owner.aside}
    only_inside = {owner.student for owner in work.values()} - outside.keys()
    assignments = {name[-len(owner.file) - 1] for name, owner in work.items() if not owner.aside}
    if len(outside) > len(only_inside) and not any(map(ASSIGNMENT_NAME.fullmatch, assignments)):
        raise _unclear(f"the folders look like those of nbgrader, but {_first_few(outside.values())} would not count")


def _names_content(name: str, exercise: str) -> bool:
    """Whether a name such as "my_solution" says only what is in a file."""
    words = re.split(r"[ _-]+", name.lower().replace(exercise.lower(), "exercise"))
    return all(word.removesuffix("s") in FILE_WORDS for word in words)


def _plain_owners(files: Mapping[Name, Path], layout: str, exercise: str) -> tuple[str, dict[Name, Owner]]:
    """Returns the layout, "folders" or "files", and the owners if each folder or file has the name of a student."""
    top = _wrapper_depth(files, keep=2 if layout == "folders" else 1)
    # The student of each file, by the name of the file itself or by that of its folder.
    by_file = {
        name: PurePosixPath(name[-1]).stem for name in _without_class_lists(files) if len(name) == top + 1 and name[-1]
    }
    by_folder = {name: name[top] for name in files if len(name) > top + 1}
    if layout == "files":
        by_folder = {}
    elif layout:  # "folders"
        by_file = {}
    elif by_file and len(by_folder) > 1 and len(set(by_folder.values())) == 1:
        # Loose files beside a single folder with several files, such as sample.py, class/ann.py and class/bob.py.
        folder = _first_few(by_folder.values())
        raise _unclear(f"the folder {folder} may belong to one student or to all. If to all, name that folder")
    else:
        students = [*by_file.values(), *by_folder.values()]
        if unlikely := [student for student in students if student == exercise or ASSIGNMENT_NAME.fullmatch(student)]:
            raise _unclear(f"{_first_few(unlikely)} would be the name of a student")
        # The folder around all files may be that of the only student: ann/solution.py, ann/helper.py.
        unlikely = [student for student in students if _names_content(student, exercise)]
        if top and unlikely and len(students) == 1:
            return _plain_owners(files, "folders", exercise)
        if top and unlikely and 2 * len(unlikely) >= len(students):
            raise _unclear(f"{_first_few(unlikely)} would be the name of a student")
    owner_of = {name: Owner(student, "", name[top:]) for name, student in by_file.items()}
    owner_of |= {name: Owner(student, "", name[top + 1 :]) for name, student in by_folder.items()}
    return layout or ("folders" if by_folder else "files"), owner_of
