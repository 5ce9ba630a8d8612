"""Prepares a report for Canvas's *Re-Upload Submissions*.

Canvas attaches a returned file to one of the student's uploads, and gives it the name of that upload. A report must
therefore have the upload's file type, or the student cannot open it.
"""

from __future__ import annotations

import io
import json
import zipfile
from pathlib import PurePosixPath
from typing import Final, NamedTuple

from groupkit.exercises.classroom.submissions import Submission

# Maps the suffix of an upload to the suffix of a report that can take its name.
REPORT_SUFFIXES: Final = {".ipynb": ".ipynb", ".zip": ".zip", ".py": ".txt", ".txt": ".txt", ".md": ".txt"}


class Upload(NamedTuple):
    """The upload to which a report is attached. ``number`` is "" if there is none, and Canvas ignores the report."""

    number: str = ""
    report_suffix: str = ".txt"


def upload_for(submission: Submission, graded_file: str) -> Upload:
    """Returns the upload that is or contains the graded file. If that is unsuitable, returns any suitable one."""
    uploads = {}
    for name, number in submission.uploads.items():
        if report_suffix := REPORT_SUFFIXES.get(PurePosixPath(name).suffix.lower()):
            uploads[name] = Upload(number, report_suffix)
    graded = [upload for name, upload in uploads.items() if PurePosixPath(graded_file).is_relative_to(name)]
    return next(iter(graded or uploads.values()), Upload())


def in_format(report: str, suffix: str) -> bytes:
    """Returns a report as the content of a notebook, a zip archive or a text file."""
    if suffix == ".ipynb":
        # A raw cell is displayed as it is, whereas Markdown would reinterpret the student's code.
        cell = {"cell_type": "raw", "id": "report", "metadata": {}, "source": report}
        return json.dumps({"cells": [cell], "metadata": {}, "nbformat": 4, "nbformat_minor": 5}, indent=1).encode()
    text = report.encode(errors="backslashreplace")
    if suffix == ".zip":
        archive = io.BytesIO()
        with zipfile.ZipFile(archive, "w") as opened:
            opened.writestr("feedback.txt", text)
        return archive.getvalue()
    return text
