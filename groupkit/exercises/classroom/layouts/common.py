"""Types and helpers that all layouts share. A *layout* is a scheme for naming the submitted files."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final, NamedTuple

from groupkit.internal.bases import GroupkitError

# The path components of a file, such as ("ann", "vote.py"). An empty folder is represented as ("ann", "").
Name = tuple[str, ...]

# Files that a platform adds to the download, such as grades.csv or index.html. They are called *class lists* here.
CLASS_LIST: Final = re.compile(r".*\.(xlsx?|ods|csv|tsv)|index\.html?|readme(\.\w+)?", re.IGNORECASE)
STUDENT_WORK: Final = re.compile(r".*\.(py|ipynb|zip)", re.IGNORECASE)
ASSIGNMENT_NAME: Final = re.compile(r"(ps|hw|homework|assignment|lab|week|sheet|exercise)[ _-]*\d{1,2}", re.IGNORECASE)
MAX_LISTED_NAMES: Final = 5  # the maximum number of names to list in a message


class UnclearLayout(ValueError, GroupkitError):
    """It is unclear which files belong to which student. The message explains how the lecturer can resolve this."""


class Doubt(GroupkitError):
    """A guess may be wrong. ``layouts.owners`` converts this to an ``UnclearLayout`` that lists all layouts."""


class Owner(NamedTuple):
    """The student to whom a file belongs."""

    student: str
    id: str  # the student's ID on the platform, or ""
    file: Name  # the file's original name, as chosen by the student
    aside: str = ""  # why the file is not graded, or ""
    upload: str = ""  # the number that Canvas has given to the file, or ""


def first_few(names: Iterable[str]) -> str:
    """Formats the first few names for a message, sorted and quoted."""
    distinct = sorted(set(names))
    text = ", ".join(map(repr, distinct[:MAX_LISTED_NAMES]))
    if len(distinct) > MAX_LISTED_NAMES:
        text += ", ..."
    return text


def one_assignment(names: set[str], stated: str) -> str:
    """Returns the assignment to grade, which is ``stated``, or the only one in ``names`` if none was stated.

    Raises ``UnclearLayout`` if ``stated`` is not in ``names``, or if the choice is ambiguous.
    """
    if stated in names:
        return stated
    if not stated and len(names) == 1:
        return next(iter(names))
    raise UnclearLayout(
        f"the files seem to belong to the assignments {first_few(names)}: choose one with --assignment, or "
        "specify another layout with --layout"
    )


def is_student_work(name: Name) -> bool:
    """Whether a file may contain a solution, judging by its extension."""
    return bool(STUDENT_WORK.fullmatch(name[-1]))


def is_empty_folder(name: Name) -> bool:
    """Whether a name represents an empty folder."""
    return name[-1] == ""


def without_class_lists(files: Iterable[Name]) -> list[Name]:
    """Filters out files such as grades.csv, which say nothing about the layout."""
    return [name for name in files if not CLASS_LIST.fullmatch(name[-1])]


def wrapper_depth(files: Iterable[Name], keep: int = 1) -> int:
    """Returns the number of *wrappers*: the nested folders that enclose all files, ignoring class lists.

    For download/all/ann.py and download/all/bob.py, the result is 2. The last ``keep`` components of a name are never
    counted, so that a student's folder is not mistaken for a wrapper when there is only one student.
    """
    names = without_class_lists(files)
    deepest = min(map(len, names), default=0) - keep
    depth = 0
    while depth < deepest and len({name[depth] for name in names}) == 1:
        depth += 1
    return depth
