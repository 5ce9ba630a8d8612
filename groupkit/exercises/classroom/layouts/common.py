"""What all layouts share: the name of a file, its owner, and the error for an unclear layout."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final, NamedTuple

from groupkit.internal.bases import GroupkitError

# The folders and the name of a file, such as ("ann", "vote.py"). An empty folder is ("ann", "").
Name = tuple[str, ...]

# Files that a platform adds to the submissions.
CLASS_LIST: Final = re.compile(r".*\.(xlsx?|ods|csv|tsv)|index\.html?|readme(\.\w+)?", re.IGNORECASE)
STUDENT_WORK: Final = re.compile(r".*\.(py|ipynb|zip)", re.IGNORECASE)
ASSIGNMENT_NAME: Final = re.compile(r"(ps|hw|homework|assignment|lab|week|sheet|exercise)[ _-]*\d{1,2}", re.IGNORECASE)
MAX_LISTED_NAMES: Final = 5  # in a message


class UnclearLayout(ValueError, GroupkitError):
    """It is not clear which files belong to which student. The text names the option that states it."""


class Doubt(GroupkitError):
    """Why a layout may not fit. The package's ``owners`` turns it into an ``UnclearLayout`` that lists all layouts."""


class Owner(NamedTuple):
    """The student to whom a file belongs."""

    student: str
    id: str  # of the student on the platform, or ""
    file: Name  # the file as the student has named it
    aside: str = ""  # why the file is not graded, or ""


def first_few(names: Iterable[str]) -> str:
    """Returns some of the names for a message, sorted and quoted."""
    distinct = sorted(set(names))
    text = ", ".join(map(repr, distinct[:MAX_LISTED_NAMES]))
    if len(distinct) > MAX_LISTED_NAMES:
        text += ", ..."
    return text


def one_assignment(names: set[str], stated: str) -> str:
    """Returns the assignment to grade: the stated one, or else the only one. Otherwise raises ``UnclearLayout``."""
    if stated in names:
        return stated
    if not stated and len(names) == 1:
        return next(iter(names))
    raise UnclearLayout(
        f"the files seem to belong to the assignments {first_few(names)}: name one of them with --assignment, or "
        "state another layout with --layout"
    )


def is_student_work(name: Name) -> bool:
    """Whether a file may hold a solution."""
    return bool(STUDENT_WORK.fullmatch(name[-1]))


def is_empty_folder(name: Name) -> bool:
    """Whether a name stands for a folder without files."""
    return name[-1] == ""


def without_class_lists(files: Iterable[Name]) -> list[Name]:
    """Returns the names without files such as grades.csv, which say nothing about the layout."""
    return [name for name in files if not CLASS_LIST.fullmatch(name[-1])]


def wrapper_depth(files: Iterable[Name], keep: int = 1) -> int:
    """Returns how many nested folders hold all files, apart from class lists.

    For download/all/ann.py and download/all/bob.py that is 2. The last ``keep`` parts of a name never count, so that
    the folder of the only student is not taken for a wrapper.
    """
    names = without_class_lists(files)
    deepest = min(map(len, names), default=0) - keep
    depth = 0
    while depth < deepest and len({name[depth] for name in names}) == 1:
        depth += 1
    return depth
