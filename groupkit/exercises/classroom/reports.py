"""Writes each student's report to a file, under the name that the platform's bulk upload expects.

A rerun must replace the old reports without deleting the lecturer's work. The hidden file ``REPORT_LIST`` therefore
holds a JSON object that maps the name of each report to the SHA-256 hash of its content. A file is deleted only if it
is listed there, and still has that hash.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import sys
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from groupkit.exercises.classroom.archives import UniquePaths
from groupkit.exercises.classroom.class_grading import Mark
from groupkit.exercises.classroom.submissions import REPORT_LIST, Course, Submission
from groupkit.exercises.classroom.tables import points_of
from groupkit.exercises.error_texts import PACKAGE_FOLDER
from groupkit.internal.whole_files import write_whole


def save_reports(folder: Path, course: Course, marks: list[Mark], points: float, exercise: Path | None) -> list[str]:
    """Replaces the reports in ``folder``. ``exercise`` is the lecturer's exercise file, if there is one.

    Returns a note for each file that was kept although it may be mistaken for a current report.
    """
    folder.mkdir(exist_ok=True)
    hashes = _delete_unedited_reports(folder)
    notes = {name: f"{name} was kept, because you have edited it. It may be out of date." for name in hashes}
    paths, local_path = UniquePaths(folder), _local_path_pattern([exercise.parent] if exercise else [])
    try:
        for submission, (result, _) in zip(course.submissions, marks):
            name = _file_name(course.layout, submission)
            path = usual = paths.new_path([name])
            while os.path.lexists(path):
                path = paths.new_path([name])
                notes[usual.name] = f"{usual.name} was kept, because you wrote or edited it. See also {path.name}."
            earned = points_of(result, points)
            heading = f"{submission.name}: {earned} of {points:g} points" if earned else submission.name
            report = local_path.sub(r"...\g<file>", result.printed)
            write_whole(path, f"{heading}\n\n{report}\n")
            hashes[path.name] = _hash(path)
    finally:
        write_whole(folder / REPORT_LIST, json.dumps(hashes, indent=1))
    return list(notes.values())


def _delete_unedited_reports(folder: Path) -> dict[str, str]:
    """Deletes the reports of earlier runs, except those that were edited. Returns the listed hashes of the latter."""
    listed: dict[str, str] = {}
    with suppress(FileNotFoundError, ValueError, TypeError):
        listed = dict(json.loads((folder / REPORT_LIST).read_text(encoding="utf-8")))
    edited = {}
    for path in sorted(folder.iterdir()):
        if path.name in listed and path.is_file():
            if _hash(path) == listed[path.name]:
                path.unlink()
            else:
                edited[path.name] = listed[path.name]
    return edited


def _hash(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def _file_name(layout: str, submission: Submission) -> str:
    """Returns the name of a student's report.

    Moodle and Canvas split the name at underscores. Moodle expects the ID in the second piece, and the type of the
    submission in the next two. Canvas expects the ID, followed by the number of one of the student's uploads.
    """
    name = submission.name.replace("_", "-") if submission.id else submission.name
    id = "" if submission.id == submission.name else submission.id
    kind = "assignsubmission_file" if layout == "moodle" else submission.upload
    whole = "_".join(filter(None, [name, id, kind, "feedback.txt"]))
    return re.sub(r'[/\\<>:"|?*\x00-\x1f]', "-", whole)  # ``UniquePaths`` would replace these with underscores


def _local_path_pattern(more_folders: Iterable[Path]) -> re.Pattern[str]:
    """Returns a pattern for the paths of this computer, which appear in errors such as ``ImportError``.

    The group ``file`` matches the last component of the path with the separator before it, and may be empty.
    """
    folders = [tempfile.gettempdir(), Path.home(), Path.cwd(), sys.prefix, sys.base_prefix, PACKAGE_FOLDER]
    folders += [*filter(os.path.isabs, sys.path), *more_folders]
    roots = {str(form) for folder in folders for form in (Path(str(folder)), Path(str(folder)).resolve()) if form.name}
    separator = r"[\\/]+"  # an error message may double the backslashes
    component = rf"""{separator}[^\s\\/'"()]+"""
    alternatives = []
    for root in sorted(roots, key=len, reverse=True):
        # A report may have wrapped a line at a space in a folder's name.
        names = [r"\s+".join(map(re.escape, name.split())) for name in re.split(separator, root)]
        alternatives.append(separator.join(names))
    return re.compile(
        rf"(?<![\w.])(?:{'|'.join(alternatives)})(?!\w)(?:{component}(?={component}))*(?P<file>{component}|)"
    )
