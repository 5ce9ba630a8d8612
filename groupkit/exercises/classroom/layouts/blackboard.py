"""Blackboard's layout, which has all attempts of each student. Only the latest one is graded.

An attempt consists of the student's files and a *receipt*::

    Lab 1_a_lee_attempt_2026-01-31-12-00-00_vote.py
    Lab 1_a_lee_attempt_2026-01-31-12-00-00.txt

Each name begins with a *prefix*, ``ASSIGNMENT_USER``. Both parts may have underscores, so only the receipt shows for
certain where the user begins.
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
from groupkit.exercises.grading.file_formats import decoded

RECEIPT: Final = re.compile(r".*?: *(?P<student>.+) \((?P<user>.+)\)")  # its first line: "Name: Ann Lee (a_lee)"


class Upload(NamedTuple):
    """The parts of the name of one file."""

    prefix: str  # "Lab 1_a_lee"
    time: str  # "2026-01-31-12-00-00"; such times can be compared as text
    file: str  # "vote.py", or "" for a receipt

    @property
    def is_receipt(self) -> bool:
        """Whether Blackboard has written the file, and not the student."""
        return not self.file


class _Receipt(NamedTuple):
    prefix: str  # "Lab 1_a_lee"
    user: str  # "a_lee"
    student: str  # "Ann Lee"


def owners(uploads: Mapping[Name, Upload], files: Mapping[Name, Path], stated_assignment: str) -> dict[Name, Owner]:
    """Returns the owners of Blackboard's files. ``files`` has their places on the disk."""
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
    """Returns the receipts whose user fits the name of their file."""
    receipts = []
    for name, upload in uploads.items():
        if not upload.is_receipt:
            continue
        line = RECEIPT.match(decoded(files[name].read_bytes()))
        if line and upload.prefix.endswith(f"_{line['user']}"):
            receipts.append(_Receipt(upload.prefix, line["user"], line["student"]))
    return receipts


def _latest_times(uploads: Iterable[Upload]) -> dict[str, str]:
    """Returns the time of the latest attempt for each prefix."""
    oldest_first = sorted(uploads, key=lambda upload: upload.time)
    return {upload.prefix: upload.time for upload in oldest_first}


def _assignment_in(prefix: str, user: str | None, stated: str) -> str:
    """Returns the assignment with which a prefix begins. ``user`` is from its receipt, or None without one."""
    if user:
        return prefix.removesuffix(f"_{user}")
    if stated and prefix.startswith(f"{stated}_"):
        return stated
    assignment, _, _ = prefix.rpartition("_")
    return assignment
