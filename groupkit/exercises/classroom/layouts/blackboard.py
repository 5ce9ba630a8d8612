"""Blackboard's layout, in which the download contains all of each student's attempts. Only the latest is graded.

An attempt consists of the student's files and a *receipt*, which is a text file written by Blackboard::

    Lab 1_a_lee_attempt_2026-01-31-12-00-00_vote.py
    Lab 1_a_lee_attempt_2026-01-31-12-00-00.txt

Each name starts with a *prefix* of the form ``ASSIGNMENT_USER``. Both the assignment and the user name may contain
underscores, so only the receipt shows for certain where the user name starts.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final, NamedTuple

from groupkit.exercises.classroom.layouts.common import (
    Name,
    Owner,
    one_assignment,
)
from groupkit.internal.text_files import decoded

RECEIPT: Final = re.compile(r".*?: *(?P<student>.+) \((?P<user>.+)\)")  # its first line: "Name: Ann Lee (a_lee)"


class Upload(NamedTuple):
    """The components of one file's name."""

    prefix: str  # "Lab 1_a_lee"
    time: str  # "2026-01-31-12-00-00"; this format sorts correctly as a string
    file: str  # "vote.py", or "" for a receipt

    @property
    def is_receipt(self) -> bool:
        """Whether the file was written by Blackboard rather than by the student."""
        return not self.file


class _Receipt(NamedTuple):
    prefix: str  # "Lab 1_a_lee"
    user: str  # "a_lee"
    student: str  # "Ann Lee"


def owners(uploads: Mapping[Name, Upload], files: Mapping[Name, Path], stated_assignment: str) -> dict[Name, Owner]:
    """Returns the owner of each file in ``uploads``. ``files`` maps their names to their paths on disk."""
    if not uploads:
        return {}

    receipts = _read_receipts(uploads, files)
    user_of = {receipt.prefix: receipt.user for receipt in receipts}
    student_of = {receipt.user: receipt.student for receipt in receipts}

    latest = _latest_times(uploads.values())
    assignment_of = {prefix: _assignment_in(prefix, user_of.get(prefix), stated_assignment) for prefix in latest}
    graded = one_assignment(set(assignment_of.values()), stated_assignment)

    owner_of = {}
    for name, upload in uploads.items():
        prefix = upload.prefix
        if assignment_of[prefix] != graded:
            aside = "another assignment"
        elif upload.time < latest[prefix]:
            aside = "an earlier attempt"
        elif upload.is_receipt:
            aside = "Blackboard's receipt"
        else:
            aside = ""

        user = prefix.removeprefix(f"{assignment_of[prefix]}_")
        student = student_of.get(user, user)
        owner_of[name] = Owner(student, id=user, file=(upload.file,), aside=aside)
    return owner_of


def _read_receipts(uploads: Mapping[Name, Upload], files: Mapping[Name, Path]) -> list[_Receipt]:
    """Reads the receipts, and returns those whose user name matches the receipt's file name."""
    receipts = []
    for name, upload in uploads.items():
        if not upload.is_receipt:
            continue
        line = RECEIPT.match(decoded(files[name].read_bytes(), "replace"))
        if line and upload.prefix.endswith(f"_{line['user']}"):
            receipts.append(_Receipt(upload.prefix, line["user"], line["student"]))
    return receipts


def _latest_times(uploads: Iterable[Upload]) -> dict[str, str]:
    oldest_first = sorted(uploads, key=lambda upload: upload.time)
    return {upload.prefix: upload.time for upload in oldest_first}


def _assignment_in(prefix: str, user: str | None, stated: str) -> str:
    """Extracts the assignment from a prefix. ``user`` is the user name from the receipt, or None if there is none."""
    if user:
        return prefix.removesuffix(f"_{user}")
    if stated and prefix.startswith(f"{stated}_"):
        return stated
    assignment, _, _ = prefix.rpartition("_")
    return assignment
