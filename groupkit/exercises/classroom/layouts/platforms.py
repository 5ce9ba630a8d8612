"""The layouts of Moodle, Blackboard, ILIAS and Canvas, which put the student into the name of a file or folder.

The folders above that name stand for the assignment, and all that follows it is the student's own. A new platform
needs a line in ``LAYOUTS``, a place in ``NAMES_FOLDERS`` or ``NAMES_FILES``, and one of the ``PATTERNS``. That has the
groups ``student`` and ``id``; ``file`` is optional.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from pathlib import Path
from typing import Final, NamedTuple

from groupkit.exercises.classroom.layouts import blackboard
from groupkit.exercises.classroom.layouts.common import (
    LAYOUTS,
    Name,
    Owner,
    first_few,
    is_student_work,
    one_assignment,
    unclear,
    wrapper_depth,
)

# Ann Lee_4711_assignsubmission_file_, as a folder or before the name of a file
MOODLE: Final = re.compile(r"(?P<student>.+?)(_(?P<id>\d+))?_assignsubmission_[a-z]+_?(?P<file>.*)")
# Lee_Ann_alee_4711: the name, the login and the id
ILIAS: Final = re.compile(r"(?P<student>[^_]+_.+)_[^_]+_(?P<id>\d+)")
# leeann_4711_815_vote.py
CANVAS: Final = re.compile(
    r"""
    ( (LATE_)? (?P<anonymous>anon_[A-Za-z\d]{5})  # anonymous grading has a code in place of student and id
    | (?P<student>[^_]+(_[^_\d]+)*?) (_LATE|_late)? _(?P<id>\d+)
    )
    _
    ( \d+_                    # the number of the upload,
    | (?=(text|link)\.html$)  # which a typed text or a link does not have
    )
    (?P<file>.+)
    """,
    re.VERBOSE,
)
# The platforms are tried in this order.
PATTERNS: Final = {"moodle": MOODLE, "blackboard": blackboard.PATTERN, "ilias": ILIAS, "canvas": CANVAS}
NAMES_FOLDERS: Final = frozenset({"moodle", "ilias"})
NAMES_FILES: Final = frozenset({"moodle", "blackboard", "canvas"})
FITS_BY_CHANCE: Final = frozenset({"ilias", "canvas"})  # their patterns also match names that people choose

ILIAS_FOLDERS: Final = frozenset({"Abgaben", "Submissions"})  # such a folder holds those of the students


class _Part(NamedTuple):
    """The folder or file in a ``Name`` that a platform has named."""

    above: Name  # the folders around it
    match: re.Match[str]
    below: Name  # the rest of the name; empty if the part is the file

    @property
    def assignment(self) -> str:
        """The folders above the student's, apart from that of a team."""
        return re.sub(r"/?Team[ _]\d+$", "", "/".join(self.above))

    @property
    def own_path(self) -> Name:
        """What the student has named: all that follows the platform's prefix."""
        pieces = [self.match.groupdict().get("file"), *self.below]
        return tuple(piece for piece in pieces if piece)


def recognise(files: Collection[Name]) -> str | None:
    """Returns the first platform that has named one of the files, or None."""
    wrappers = wrapper_depth(files)
    for platform in PATTERNS:
        parts = _named_parts(files, platform)
        if any(_is_usual_place(part, platform, wrappers) for part in parts.values()):
            return platform
    return None


def owners(files: Mapping[Name, Path], platform: str, stated_assignment: str) -> dict[Name, Owner]:
    """Returns the owners of the files that a platform has named."""
    parts = _named_parts(files, platform)
    if platform == "blackboard":
        matches = {name: part.match for name, part in parts.items()}
        return blackboard.owners(matches, files, stated_assignment)

    # A single assignment is graded whatever was stated: its download need not have a folder with its name.
    graded = {part.assignment for part in parts.values()}
    if len(graded) > 1:
        graded = {one_assignment(graded, stated_assignment)}

    owner_of = {}
    for name, part in parts.items():
        student = part.match["student"] or part.match["anonymous"]
        if platform == "ilias":
            student = student.replace("_", " ")
        aside = "" if part.assignment in graded else "another assignment"
        owner_of[name] = Owner(student, id=part.match["id"] or "", file=part.own_path, aside=aside)
    return owner_of


def check_all_named(files: Collection[Name], platform: str) -> None:
    """Raises ``UnclearLayout`` if a file may hold a solution, and the platform has not named it."""
    named = _named_parts(files, platform)
    strays = ["/".join(name) for name in files if is_student_work(name) and name not in named]
    if strays:
        raise unclear(f"some files are named as by {LAYOUTS[platform]}, but not {first_few(strays)}")


def check_plausible(owner_of: dict[Name, Owner], platform: str) -> None:
    """Raises ``UnclearLayout`` if the names seem to fit the platform only by chance."""
    if platform not in FITS_BY_CHANCE:
        return

    students = {(owner.student, owner.id) for owner in owner_of.values() if owner.id}
    ids = {id for _, id in students}
    names = {name for name, _ in students}

    # Read as Canvas's names, ann_1_2_vote.py and bob_1_2_vote.py would be two students with the id 1.
    shared_id = len(ids) < len(students)
    # With lab_1_2_ann.py and lab_1_2_bob.py, all files would belong to a student "lab". A single student is plausible
    # only with a single id of at least three digits.
    one_name = len(names) == 1 and len(owner_of) > 1
    one_long_id = len(ids) == 1 and len(min(ids)) >= 3

    if shared_id or (one_name and not one_long_id):
        listing = first_few(map(" ".join, students))
        raise unclear(f"the names look like those of {LAYOUTS[platform]}, but the students would be {listing}")


def _named_parts(files: Iterable[Name], platform: str) -> dict[Name, _Part]:
    parts = {name: _named_part(name, platform) for name in files}
    return {name: part for name, part in parts.items() if part}


def _named_part(name: Name, platform: str) -> _Part | None:
    """Returns the outermost folder or file in a name that this platform has named, or None."""
    for depth, text in enumerate(name):
        below = name[depth + 1 :]
        if not _may_have_named(platform, below):
            continue
        match = PATTERNS[platform].fullmatch(text)
        if match:
            return _Part(above=name[:depth], match=match, below=below)
    return None


def _may_have_named(platform: str, below: Name) -> bool:
    """Whether a platform puts the student into a part of a name that has these parts below it."""
    if not below:
        return platform in NAMES_FILES
    if platform == "ilias" and below[0] in ILIAS_FOLDERS:
        return False  # This folder has the title of the assignment.
    return platform in NAMES_FOLDERS


def _is_usual_place(part: _Part, platform: str, wrappers: int) -> bool:
    """Whether a part stands where the platform puts it. ``wrappers`` is the number of folders around all files."""
    if platform not in FITS_BY_CHANCE:
        return True
    if platform == "ilias" and ILIAS_FOLDERS.intersection(part.above):
        return True
    return len(part.above) == wrappers
