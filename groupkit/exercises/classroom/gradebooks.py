"""The tables that Moodle and Canvas import, and what a lecturer has to know before importing them.

Students without a grade are left out, because an empty cell could remove a grade that was given by hand.
"""

from __future__ import annotations

import csv
import io
import re
import unicodedata
from collections.abc import Sequence
from pathlib import Path
from typing import Final, NamedTuple

from groupkit.exercises.classroom.submissions import Submission
from groupkit.exercises.grading.file_formats import decoded

Graded = Sequence[tuple[Submission, str]]  # with the points; "" if there is no grade
MOODLE: Final = ["Identifier", "Full name", "Grade", "Last modified (grade)"]
# Only a reason to refuse: a group may have any name.
GROUP: Final = re.compile(r"\b(groupe?|grupp?[eoa]?|groep|team|[eé]quip[eo])(?![^\W\d])", re.IGNORECASE)
WITH_WORKSHEET: Final = "download the assignment's grading worksheet, and name it with --worksheet"
OVERWRITE: Final = (
    'Moodle skips students who have a grade already, unless you tick "Allow updating records that have been modified '
    'more recently in Moodle than in the spreadsheet".'
)


class Import(NamedTuple):
    """A table and notes about it. Without ``rows``, the notes say why there is none."""

    rows: list[list[str]]
    notes: list[str]


class Participant(NamedTuple):
    """A row of Moodle's grading worksheet. ``name`` is empty if marking is anonymous."""

    id: str
    name: str
    group: str


def for_canvas(graded: Graded, assignment: str) -> Import:
    """Without the row "Points Possible", which would change the assignment's maximum."""
    if not all(one.id for one, _ in graded):
        return Import([], ["The submissions are anonymous, so Canvas cannot import them: use SpeedGrader."])
    if any(GROUP.fullmatch(one.name) for one, _ in graded):
        return Import([], ["In a name like team_1_23_456, the student may be 1 or 23: use SpeedGrader."])
    head = ["Student", "ID", "SIS User ID", "SIS Login ID", "Section", assignment]
    rows = [[one.student, one.id, "", "", "", points] for one, points in graded if points]
    return Import([head, *rows], ["A group's row has the id of one member: check the others after the import."])


def for_moodle(graded: Graded, worksheet: Sequence[Participant] | None) -> Import:
    """The number in a file's name is that of a participant or of a group. Only the worksheet says which."""
    if worksheet is not None:
        return _by_worksheet(graded, worksheet)
    for one, _ in graded:
        if not one.id or GROUP.search(one.name):
            return Import([], [f"{one.name!r} may be a group, whose members are not known: {WITH_WORKSHEET}."])
    rows = [[f"Participant {one.id}", one.student, points, ""] for one, points in graded if points]
    warning = f"If groups have handed in, this table marks the wrong students: {WITH_WORKSHEET}."
    return Import([MOODLE, *rows], [warning, OVERWRITE])


def _by_worksheet(graded: Graded, worksheet: Sequence[Participant]) -> Import:
    members = [[row for row in worksheet if _has_handed_in(row, one)] for one, _ in graded]
    rows, notes = [], []
    for (one, points), found in zip(graded, members):
        if not found:
            notes.append(f"Left out: {one.student!r} is not in the worksheet. Is it that of this assignment?")
        elif len({row.group for row in found}) > 1 or sum(found[0] in others for others in members) > 1:
            notes.append(f"Left out: {one.student!r}, because several groups have such a name.")
        elif points:
            rows += [[f"Participant {row.id}", row.name, points, ""] for row in found]
    return Import([MOODLE, *rows], [*notes, OVERWRITE])


def _has_handed_in(row: Participant, submission: Submission) -> bool:
    name = _as_in_files(submission.name)
    if row.group and name == _as_in_files(row.group):
        return True
    group = f"{row.group}-" if row.group else ""  # older versions of Moodle make a folder for each member
    names = [_as_in_files(group + one) for one in (row.name, "Participant")]
    return row.id == submission.id and name in names


def _as_in_files(name: str) -> str:
    """A name without the signs that Moodle removes from the name of a file."""
    return " ".join(re.sub(r"amp;|[&<>\"`|':\\/]", "", unicodedata.normalize("NFC", name)).replace("_", " ").split())


def read_worksheet(path: Path) -> list[Participant]:
    """Moodle's grading worksheet, also after a spreadsheet has saved it. ``ValueError`` says what is wrong."""
    text = decoded(path.read_bytes())
    for delimiter in ",;\t":
        reader = csv.reader(io.StringIO(text), delimiter=delimiter, skipinitialspace=True)
        rows = ([cell.strip() for cell in row] for row in reader)
        head = next((names for row in rows if "identifier" in (names := [cell.lower() for cell in row])), None)
        if head:
            found = [_participant(dict(zip(head, row)), reader.line_num) for row in rows if any(row)]
            return list(dict.fromkeys(found))
    raise ValueError("it is no CSV file with the column 'Identifier'")


def _participant(row: dict[str, str], line: int) -> Participant:
    identifier = row.get("identifier", "")
    if not (found := re.fullmatch(r"Participant ?(\d+)", identifier)):
        raise ValueError(f"line {line} has {identifier!r} in place of an identifier such as 'Participant 17'")
    return Participant(found[1], row.get("full name", ""), row.get("group", ""))
