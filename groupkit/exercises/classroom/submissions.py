"""Sorts the files in a folder or zip archive into one folder per student, restoring their original names."""

from __future__ import annotations

import re
import zipfile
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final, NamedTuple

from groupkit.exercises.classroom.archives import (
    UniquePaths,
    copy,
    is_archive,
    is_ignored,
    list_files,
    unpack,
    with_long_paths,
)
from groupkit.exercises.classroom.layouts import Name, Owner, UnclearLayout, gradescope, owners

DEEPEST: Final = 3  # how many levels of nested archives are unpacked
UUID: Final = r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
OF_THE_SYSTEM: Final = "a hidden file, or one of the system"
REPORT_LIST: Final = ".groupkit-reports"  # a file that marks a folder of reports; see ``reports.py``


@dataclass
class Submission:
    """The files that one student has submitted."""

    student: str  # the name, followed by the id if several students have this name
    id: str  # the student's ID on the learning platform, or ""
    files: dict[str, Path] = field(default_factory=dict)  # name in the download -> path of the copy
    aside: dict[str, str] = field(default_factory=dict)  # the files that are not graded: name -> reason
    other_names: dict[str, list[str]] = field(default_factory=dict)  # the possible original names of each file
    uploads: dict[str, str] = field(default_factory=dict)  # name in the download -> Canvas's number for the file

    @property
    def name(self) -> str:
        """The name of the student, without the id."""
        return self.student.removesuffix(f" ({self.id})")


class Course(NamedTuple):
    """The submissions of all students. ``others`` maps each file that belongs to no submission to the reason."""

    layout: str
    submissions: list[Submission]
    others: dict[str, str]


def find(source: Path, folder: Path, exercise: str, layout: str = "", assignment: str = "") -> Course:
    """Returns the submissions in a folder or archive, sorted by name. Their files are copied into ``folder``.

    Raises ``UnclearLayout`` if it is not clear which files belong to which student.
    """
    folder = with_long_paths(folder)
    everything = unpack(source, folder / "all") if source.is_file() else list_files(source)
    report_folders = {name[:-1] for name in everything if name[-1] == REPORT_LIST and name[:-1]}  # from earlier runs
    everything = {name: path for name, path in everything.items() if name[:-1] not in report_folders}
    files = {name: path for name, path in everything.items() if not is_ignored(name)}
    if not files:
        raise UnclearLayout(f"there are no files in {str(source)!r}")
    folders = {name[:depth] for name in files for depth in range(len(name) + 1)}
    for name in everything.keys() - files.keys():  # a student whose folder contains only hidden files still gets a row
        parent = next(name[:depth] for depth in range(len(name)) if is_ignored(name[depth : depth + 1]))
        if parent and parent not in folders:
            folders.update([parent[:depth] for depth in range(len(parent) + 1)])
            files[(*parent, "")] = folder
    layout, owner_of = owners(files, exercise, layout, assignment)
    submissions = _copy_by_student(files, owner_of, folder)
    if layout == "canvas":
        for submission in submissions:
            _restore_module_names(submission)
    others = {
        "/".join(name): OF_THE_SYSTEM if is_ignored(name) else "belongs to no student"
        for name in sorted(everything)
        if name not in owner_of and name[-1]
    }
    if (metadata := gradescope.metadata_name(owner_of)) in files:
        submissions = _by_submitter(submissions, gradescope.read_submitters(files[metadata]))
        others["/".join(metadata)] = "has supplied the students' names and IDs"
    return Course(layout, submissions, others)


def of_one_student(source: Path, folder: Path) -> Submission:
    """Returns the files in ``source`` as the submission of a single student. They are copied into ``folder``."""
    submission, paths = Submission("", ""), UniquePaths(with_long_paths(folder))
    for name, path in sorted(list_files(source).items()):
        if is_ignored(name):
            submission.aside["/".join(name)] = OF_THE_SYSTEM
        elif name[-1]:  # not an empty folder
            _add_file(submission, paths, "/".join(name), name, path)
    return submission


def _by_submitter(submissions: list[Submission], submitters: dict[str, list[tuple[str, str]]]) -> list[Submission]:
    """Replaces each submission that is named after its folder with one for each student who has submitted it."""
    by_folder = {folder: Submission(folder, "") for folder in submitters} | {one.student: one for one in submissions}
    students = [(name, id, folder) for folder in by_folder for name, id in submitters.get(folder) or [(folder, "")]]
    namesakes = Counter([name for name, _, _ in students])
    return [
        replace(by_folder[folder], student=name if namesakes[name] == 1 else f"{name} ({id})", id=id)
        for name, id, folder in sorted(students)
    ]


def _copy_by_student(files: dict[Name, Path], owner_of: dict[Name, Owner], folder: Path) -> list[Submission]:
    """Copies the files into one folder for each student, and returns the submissions."""
    students = sorted({(owner.student, owner.id) for owner in owner_of.values()})
    namesakes = Counter([student for student, _ in students])
    submissions = {
        (student, id): Submission(student if namesakes[student] == 1 else f"{student} ({id})", id)
        for student, id in students
    }
    paths = {key: UniquePaths(folder / str(number)) for number, key in enumerate(students)}
    for name, (student, id, file, aside, upload) in sorted(owner_of.items()):
        if not name[-1]:  # an empty folder
            continue
        submission, shown = submissions[student, id], "/".join(name)
        if aside:
            submission.aside[shown] = aside
        else:
            if upload:
                submission.uploads[shown] = upload
            _add_file(submission, paths[student, id], shown, file or name[-1:], files[name])
    return list(submissions.values())


def _add_file(submission: Submission, paths: UniquePaths, shown: str, name: Name, source: Path, depth: int = 1) -> None:
    """Copies a file into the student's folder as ``name``, or unpacks it there if it is an archive.

    ``shown`` is the name under which the file appears in the tables.
    """
    members: dict[Name, Path] = {}
    if depth <= DEEPEST and is_archive(source):
        with suppress(zipfile.BadZipFile, OSError, RuntimeError, NotImplementedError):  # the archive is damaged
            unpacked = unpack(source, paths.new_path(["unpacked"]))
            members = {member: path for member, path in unpacked.items() if member[-1]}
    for member, path in sorted(members.items()):
        if is_ignored(member):
            submission.aside["/".join((shown, *member))] = OF_THE_SYSTEM
        else:
            _add_file(submission, paths, "/".join((shown, *member)), (*name, *member), path, depth + 1)
    if members:
        submission.aside[shown] = "unpacked"
    else:
        submission.files[shown] = copy(source, paths.new_path(name))


def _restore_module_names(submission: Submission) -> None:
    """Undoes the numbering that Canvas adds to repeated uploads, by copying ``helper-1.py`` to ``helper.py``.

    The number may also have been chosen by the student, as in ``lab-2.ipynb``, so the file is kept under both names.
    """
    originals = {shown: _without_numbers(path) for shown, path in submission.files.items()}
    counts = Counter([original for paths in originals.values() for original in paths])
    for shown, path in submission.files.items():
        copies = [copy(path, one) for one in originals[shown] if counts[one] == 1 and not one.exists()]
        submission.other_names[shown] = [one.name for one in (path, *copies)]
        if copies:
            submission.files[shown] = copies[-1]


def _without_numbers(path: Path) -> list[Path]:
    """Returns the possible original paths of a file, such as ``lab-2.py`` and ``lab.py`` for ``lab-2-1.py``.

    After seven uploads, Canvas appends a UUID instead of a number.
    """
    paths = []
    while numbered := re.fullmatch(f"(.+)-{UUID}", path.stem) or re.fullmatch(r"(.+)-\d+", path.stem):
        path = path.with_stem(numbered[1])
        paths.append(path)
    return paths
