"""The layouts of Moodle, Blackboard, ILIAS and Canvas, which identify the student in the name of a file or folder.

The folders above that file or folder identify the assignment, and everything after it was named by the student. Each
platform is described by a subclass of ``Platform``. To support another platform, write such a subclass and add it to
``PLATFORMS``.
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
    """The component of a file's path that was named by the platform, together with the components around it."""

    above: Name  # the enclosing folders
    match: re.Match[str]  # the match of the platform's ``PATTERN``; only that platform reads its groups
    below: Name  # the remaining components; empty if this component is the file itself

    @property
    def assignment(self) -> str:
        """The path of the enclosing folders, without a trailing team folder such as "Team 3"."""
        return re.sub(r"/?Team[ _]\d+$", "", "/".join(self.above))

    def owner(self, *, student: str, id: str = "", file: str = "") -> Owner:
        """Returns the file's ``Owner``. ``file`` is the original file name, if this component ends with it."""
        return Owner(student, id, file=tuple(piece for piece in (file, *self.below) if piece))


class Platform(ABC):
    """Describes how one learning platform names the submitted files. Instances have no state."""

    title: str  # the platform's name in messages
    fits_by_chance: bool  # whether ``PATTERN`` can also match names that people choose themselves
    PATTERN: re.Pattern[str]  # matches the whole name of the file or folder that identifies the student

    @abstractmethod
    def owners(self, files: Mapping[Name, Path], stated_assignment: str) -> dict[Name, Owner]:
        """Returns the owners of the files that the platform has named."""

    @abstractmethod
    def _may_have_named(self, below: Name) -> bool:
        """Whether the platform could have named a path component that is followed by the components ``below``.

        ``below`` is empty if the component is the file itself.
        """

    def fits(self, files: Collection[Name]) -> bool:
        """Whether the platform seems to have named one of the files."""
        parts = self._named_parts(files).values()
        if not self.fits_by_chance:
            return bool(parts)
        wrappers = wrapper_depth(files)
        return any(self._is_usual_place(part, wrappers) for part in parts)

    def guessed_owners(self, files: Mapping[Name, Path], stated_assignment: str) -> dict[Name, Owner]:
        """Like ``owners``, but for a platform that was guessed. Raises ``Doubt`` if the guess may be wrong."""
        named = self._named_parts(files)
        strays = ["/".join(name) for name in files if is_student_work(name) and name not in named]
        if strays:
            raise Doubt(f"some file names match {self.title}'s layout, but not {first_few(strays)}")

        owner_of = self.owners(files, stated_assignment)
        if self.fits_by_chance:
            self._check_students(owner_of)
        return owner_of

    def _is_usual_place(self, part: _Part, wrappers: int) -> bool:
        """Whether a component is at the depth where the platform puts it.

        ``wrappers`` is the number of folders that enclose all files.
        """
        return len(part.above) == wrappers

    def _named_parts(self, files: Iterable[Name]) -> dict[Name, _Part]:
        """Returns the outermost path component that the platform has named, for each file that has one."""
        parts = {}
        for name in files:
            for depth, text in enumerate(name):
                below = name[depth + 1 :]
                if self._may_have_named(below) and (match := self.PATTERN.fullmatch(text)):
                    parts[name] = _Part(above=name[:depth], match=match, below=below)
                    break
        return parts

    def _check_students(self, owner_of: Mapping[Name, Owner]) -> None:
        """Raises ``Doubt`` if the names and IDs do not look like those of real students."""
        students = {(owner.student, owner.id) for owner in owner_of.values() if owner.id}
        ids = {id for _, id in students}
        names = {name for name, _ in students}

        # Interpreted as Canvas names, ann_1_2_vote.py and bob_1_2_vote.py would be two students who share the ID 1.
        shared_id = len(ids) < len(students)
        # With lab_1_2_ann.py and lab_1_2_bob.py, all files would belong to a student "lab". A single student is
        # plausible only with a single id of at least three digits.
        one_name = len(names) == 1 and len(owner_of) > 1
        one_long_id = len(ids) == 1 and len(min(ids)) >= 3

        if shared_id or (one_name and not one_long_id):
            listing = first_few(map(" ".join, students))
            raise Doubt(f"the names match {self.title}'s layout, but the students would then be {listing}")


class _OneAttempt(Platform):
    """A platform whose download contains one attempt per student, so a file's name is enough to find its owner."""

    @abstractmethod
    def _owner(self, part: _Part) -> Owner:
        """Builds the ``Owner`` from the groups that ``PATTERN`` has matched."""

    def owners(self, files: Mapping[Name, Path], stated_assignment: str) -> dict[Name, Owner]:
        parts = self._named_parts(files)

        # If there is only one assignment, grade it whatever the lecturer specified, because the download does not
        # necessarily contain a folder with the assignment's name.
        graded = {part.assignment for part in parts.values()}
        if len(graded) > 1:
            graded = {one_assignment(graded, stated_assignment)}

        owner_of = {}
        for name, part in parts.items():
            aside = "" if part.assignment in graded else "another assignment"
            owner_of[name] = self._owner(part)._replace(aside=aside)
        return owner_of


class _Moodle(_OneAttempt):
    """Moodle uses ``Ann Lee_4711_assignsubmission_file_``, either as a folder name or as a prefix of a file name."""

    title = "Moodle"
    fits_by_chance = False
    PATTERN = re.compile(r"(?P<student>.+?)(_(?P<id>\d+))?_assignsubmission_[a-z]+_?(?P<file>.*)")

    def _may_have_named(self, below: Name) -> bool:
        return True

    def _owner(self, part: _Part) -> Owner:
        return part.owner(student=part.match["student"], id=part.match["id"] or "", file=part.match["file"])


class _Ilias(_OneAttempt):
    """ILIAS uses folders such as ``Lee_Ann_alee_4711``, made up of the student's name, login and ID."""

    title = "ILIAS"
    fits_by_chance = True
    PATTERN = re.compile(r"(?P<student>[^_]+_.+)_[^_]+_(?P<id>\d+)")
    CLASS_FOLDERS = frozenset({"Abgaben", "Submissions"})  # the folder that contains the students' folders

    def _may_have_named(self, below: Name) -> bool:
        # The parent of the class folder is named after the assignment, so it must not be mistaken for a student.
        return bool(below) and below[0] not in self.CLASS_FOLDERS

    def _is_usual_place(self, part: _Part, wrappers: int) -> bool:
        is_in_class_folder = any(folder in self.CLASS_FOLDERS for folder in part.above)
        return is_in_class_folder or super()._is_usual_place(part, wrappers)

    def _owner(self, part: _Part) -> Owner:
        return part.owner(student=part.match["student"].replace("_", " "), id=part.match["id"])


class _Canvas(_OneAttempt):
    """Canvas uses file names such as ``leeann_4711_815_vote.py``."""

    title = "Canvas"
    fits_by_chance = True
    PATTERN = re.compile(
        r"""
        ( (LATE_)? (?P<anonymous>anon_[A-Za-z\d]{5})  # anonymous grading has a code in place of student and id
        | (?P<student>[^_]+(_[^_\d]+)*?) (_LATE|_late)? _(?P<id>\d+)
        )
        _
        ( (?P<upload>\d+)_        # the number of the upload,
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
        owner = part.owner(student=match["anonymous"] or match["student"], id=match["id"] or "", file=match["file"])
        return owner._replace(upload=match["upload"] or "")


class _Blackboard(Platform):
    """Blackboard uses file names such as ``Lab 1_a_lee_attempt_2026-01-31-12-00-00_vote.py``.

    ``blackboard.py`` chooses between a student's attempts.
    """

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


# Keyed by the value of --layout. When the layout is guessed, the platforms are tried in this order.
PLATFORMS: Final = {"moodle": _Moodle(), "blackboard": _Blackboard(), "ilias": _Ilias(), "canvas": _Canvas()}
