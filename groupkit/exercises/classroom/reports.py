"""Writes each student's report to a file, under the name that the platform's bulk upload expects.

A rerun deletes the old reports, except those that the lecturer has edited; see ``written_files.py``.
"""

from __future__ import annotations

import os
import re
import sys
import tempfile
from collections.abc import Iterable
from pathlib import Path

from groupkit.exercises.classroom.archives import UniquePaths
from groupkit.exercises.classroom.canvas_reports import Upload, in_format, upload_for
from groupkit.exercises.classroom.class_grading import Mark
from groupkit.exercises.classroom.submissions import REPORT_LIST, Course, Submission
from groupkit.exercises.classroom.tables import points_of
from groupkit.exercises.classroom.written_files import WrittenFiles
from groupkit.exercises.error_texts import PACKAGE_FOLDER
from groupkit.internal.whole_files import write_whole


def save_reports(folder: Path, course: Course, marks: list[Mark], points: float, exercise: Path | None) -> list[str]:
    """Replaces the reports in ``folder``. ``exercise`` is the lecturer's exercise file, if there is one.

    Returns a note for each kept file that may be mistaken for a current report, and each report that Canvas ignores.
    """
    folder.mkdir(exist_ok=True)
    written = WrittenFiles(folder / REPORT_LIST)
    _delete_unedited_reports(folder, written)
    notes = {name: f"{name} was kept, because you have edited it. It may be out of date." for name in written.hashes}
    paths, local_path = UniquePaths(folder), _local_path_pattern([exercise.parent] if exercise else [])
    contents = {}
    for submission, (result, _) in zip(course.submissions, marks):
        upload = upload_for(submission, result.grade["file"])
        name = _file_name(course.layout, submission, upload)
        path = usual = paths.new_path([name])
        while os.path.lexists(path):
            path = paths.new_path([name])
            notes[usual.name] = f"{usual.name} was kept, because you wrote or edited it. See also {path.name}."
        if course.layout == "canvas" and not upload.number:
            notes[path.name] = (
                f"Canvas cannot take the report of {submission.student}, who has uploaded no notebook, text file or "
                f"zip archive: attach {path.name} to a comment in SpeedGrader."
            )

        earned = points_of(result, points)
        heading = f"{submission.name}: {earned} of {points:g} points" if earned else submission.name
        report = local_path.sub(r"...\g<file>", result.printed)
        contents[path] = in_format(f"{heading}\n\n{report}\n", upload.report_suffix)

    written.add(contents)  # This comes first, so that a rerun recognises the reports even if this run is killed.
    for path, content in contents.items():
        write_whole(path, content)
    return list(notes.values())


def _delete_unedited_reports(folder: Path, written: WrittenFiles) -> None:
    """Deletes the reports of earlier runs, except those that were edited. Only the latter remain in ``written``."""
    edited = {}
    for path in sorted(folder.iterdir()):
        if path.name in written.hashes and path.is_file():
            if written.is_unedited(path):
                path.unlink()
            else:
                edited[path.name] = written.hashes[path.name]
    written.hashes = edited


def _file_name(layout: str, submission: Submission, upload: Upload) -> str:
    """Returns the name of a student's report.

    Moodle and Canvas split the name at underscores. Moodle expects the ID in the second piece, and the type of the
    submission in the next two. Canvas expects the ID, followed by the number of one of the student's uploads.
    """
    name = submission.name.replace("_", "-") if submission.id else submission.name
    id = "" if submission.id == submission.name else submission.id
    kind = "assignsubmission_file" if layout == "moodle" else upload.number
    whole = "_".join(filter(None, [name, id, kind, f"feedback{upload.report_suffix}"]))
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
