"""The layouts of Moodle, Blackboard, ILIAS and Canvas, which put the student into the name of a file or folder.

The folders above that name stand for the assignment, and all that follows it is the student's own. All about one
platform is in its subclass of ``Platform``. A new platform needs such a class, and a place in ``PLATFORMS``.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable, Mapping
from pathlib import Path
from typing import Final, NamedTuple

from groupkit.exercises.classroom.layouts import blackboard
from groupkit.exercises.classroom.layouts.common import (
    Doubt,
    Name,
    Owner,
    first_few,
    is_student_work,
    one_assignment,
    wrapper_depth,
)


class _Part(NamedTuple):
    """The folder or file in a ``Name`` that a platform has named."""

    above: Name  # the folders around it
    match: re.Match[str]  # of the platform's ``PATTERN``; only that platform reads its groups
    below: Name  # the rest of the name; empty if the part is the file

    @property
    def assignment(self) -> str:
        """The folders above the student's, apart from that of a team."""
        return re.sub(r"/?Team[ _]\d+$", "", "/".join(self.above))

    def owner(self, *, student: str, id: str = "", file: str = "") -> Owner:
        """Returns the owner of the whole name. ``file`` is the end of this part, if the student has named that."""
        return Owner(student, id, file=tuple(piece for piece in (file, *self.below) if piece))


class Platform(ABC):
    """How one learning platform names the files of a class. It has no state."""

    title: str  # what messages call it
    fits_by_chance: bool  # its pattern also matches names that people choose
    PATTERN: re.Pattern[str]  # the whole name of a folder or file into which it has put the student

    @abstractmethod
    def owners(self, files: Mapping[Name, Path], stated_assignment: str) -> dict[Name, Owner]:
        """Returns the owners of the files that the platform has named."""

    @abstractmethod
    def _may_have_named(self, below: Name) -> bool:
        """Whether it puts the student into a part of a name that has these parts below it. A file has none."""

    def fits(self, files: Collection[Name]) -> bool:
        """Whether the platform seems to have named one of the files."""
        parts = self._named_parts(files).values()
        if not self.fits_by_chance:
            return bool(parts)
        wrappers = wrapper_depth(files)
        return any(self._is_usual_place(part, wrappers) for part in parts)

    def guessed_owners(self, files: Mapping[Name, Path], stated_assignment: str) -> dict[Name, Owner]:
        """Does ``owners`` for a platform that the lecturer has not stated. Raises ``Doubt`` if it may be wrong."""
        named = self._named_parts(files)
        strays = ["/".join(name) for name in files if is_student_work(name) and name not in named]
        if strays:
            raise Doubt(f"some files are named as by {self.title}, but not {first_few(strays)}")

        owner_of = self.owners(files, stated_assignment)
        if self.fits_by_chance:
            self._check_students(owner_of)
        return owner_of

    def _is_usual_place(self, part: _Part, wrappers: int) -> bool:
        """Whether a part stands where the platform puts it. ``wrappers`` is the number of folders around all files."""
        return len(part.above) == wrappers

    def _named_parts(self, files: Iterable[Name]) -> dict[Name, _Part]:
        """Returns the outermost part that the platform has named, for each file that has one."""
        parts = {}
        for name in files:
            for depth, text in enumerate(name):
                below = name[depth + 1 :]
                if not self._may_have_named(below):
                    continue
                match = self.PATTERN.fullmatch(text)
                if match:
                    parts[name] = _Part(above=name[:depth], match=match, below=below)
                    break
        return parts

    def _check_students(self, owner_of: Mapping[Name, Owner]) -> None:
        """Raises ``Doubt`` if the names and ids do not seem to be those of students."""
        students = {(owner.student, owner.id) for owner in owner_of.values() if owner.id}
        ids = {id for _, id in students}
        names = {name for name, _ in students}

        # Read as Canvas's names, ann_1_2_vote.py and bob_1_2_vote.py would be two students with the id 1.
        shared_id = len(ids) < len(students)
        # With lab_1_2_ann.py and lab_1_2_bob.py, all files would belong to a student "lab". A single student is
        # plausible only with a single id of at least three digits.
        one_name = len(names) == 1 and len(owner_of) > 1
        one_long_id = len(ids) == 1 and len(min(ids)) >= 3

        if shared_id or (one_name and not one_long_id):
            listing = first_few(map(" ".join, students))
            raise Doubt(f"the names look like those of {self.title}, but the students would be {listing}")


class _OneAttempt(Platform):
    """A platform whose download has one attempt of each student, so that each name alone shows its owner."""

    @abstractmethod
    def _owner(self, part: _Part) -> Owner:
        """Reads the groups of ``PATTERN``."""

    def owners(self, files: Mapping[Name, Path], stated_assignment: str) -> dict[Name, Owner]:
        parts = self._named_parts(files)

        # A single assignment is graded whatever was stated: its download need not have a folder with its name.
        graded = {part.assignment for part in parts.values()}
        if len(graded) > 1:
            graded = {one_assignment(graded, stated_assignment)}

        owner_of = {}
        for name, part in parts.items():
            aside = "" if part.assignment in graded else "another assignment"
            owner_of[name] = self._owner(part)._replace(aside=aside)
        return owner_of


class _Moodle(_OneAttempt):
    """``Ann Lee_4711_assignsubmission_file_``, as a folder or before the name of a file."""

    title = "Moodle"
    fits_by_chance = False
    PATTERN = re.compile(r"(?P<student>.+?)(_(?P<id>\d+))?_assignsubmission_[a-z]+_?(?P<file>.*)")

    def _may_have_named(self, below: Name) -> bool:
        return True

    def _owner(self, part: _Part) -> Owner:
        return part.owner(student=part.match["student"], id=part.match["id"] or "", file=part.match["file"])


class _Ilias(_OneAttempt):
    """A folder ``Lee_Ann_alee_4711``: the name, the login and the id."""

    title = "ILIAS"
    fits_by_chance = True
    PATTERN = re.compile(r"(?P<student>[^_]+_.+)_[^_]+_(?P<id>\d+)")
    CLASS_FOLDERS = frozenset({"Abgaben", "Submissions"})  # such a folder holds those of the students

    def _may_have_named(self, below: Name) -> bool:
        # The folder around that of the class has the title of the assignment.
        return bool(below) and below[0] not in self.CLASS_FOLDERS

    def _is_usual_place(self, part: _Part, wrappers: int) -> bool:
        is_in_class_folder = any(folder in self.CLASS_FOLDERS for folder in part.above)
        return is_in_class_folder or super()._is_usual_place(part, wrappers)

    def _owner(self, part: _Part) -> Owner:
        return part.owner(student=part.match["student"].replace("_", " "), id=part.match["id"])


class _Canvas(_OneAttempt):
    """A file ``leeann_4711_815_vote.py``."""

    title = "Canvas"
    fits_by_chance = True
    PATTERN = re.compile(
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

    def _may_have_named(self, below: Name) -> bool:
        return not below

    def _owner(self, part: _Part) -> Owner:
        match = part.match
        if match["anonymous"]:
            return part.owner(student=match["anonymous"], file=match["file"])
        return part.owner(student=match["student"], id=match["id"], file=match["file"])


class _Blackboard(Platform):
    """A file ``Lab 1_a_lee_attempt_2026-01-31-12-00-00_vote.py``. ``blackboard.py`` chooses among the attempts."""

    title = "Blackboard"
    fits_by_chance = False
    PATTERN = re.compile(
        r"""
        (?P<prefix>.+?_.+?)
        _[^\W\d_]+                  # "attempt", in the language of the course
        _(?P<time>\d{4}(-\d\d){5})
        (_(?P<file>.+) | \.txt)     # a student's file, or the receipt
        """,
        re.VERBOSE,
    )

    def _may_have_named(self, below: Name) -> bool:
        return not below

    def owners(self, files: Mapping[Name, Path], stated_assignment: str) -> dict[Name, Owner]:
        uploads = {}
        for name, part in self._named_parts(files).items():
            match = part.match
            uploads[name] = blackboard.Upload(prefix=match["prefix"], time=match["time"], file=match["file"] or "")
        return blackboard.owners(uploads, files, stated_assignment)


# By their values of --layout. A guess tries them in this order.
PLATFORMS: Final = {"moodle": _Moodle(), "blackboard": _Blackboard(), "ilias": _Ilias(), "canvas": _Canvas()}
