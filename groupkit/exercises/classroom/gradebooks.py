"""Builds the grade tables to import into Moodle and Canvas, with notes for the lecturer to read before importing.

Students without a grade are omitted, because an empty cell could erase a grade that was entered by hand.
"""

from __future__ import annotations

import csv
import io
import re
import unicodedata
from collections.abc import Sequence
from pathlib import Path
from typing import Final, NamedTuple

from groupkit.exercises.classroom.layouts.common import first_few
from groupkit.exercises.classroom.submissions import Submission
from groupkit.internal.text_files import decoded

DOWNLOAD_AGAIN = "Set Moodle to English, and download the grading worksheet again"

Graded = Sequence[tuple[Submission, str]]  # each submission with its points, or with "" if it has no grade
MOODLE_HEADER: Final = ["Identifier", "Full name", "Grade", "Last modified (grade)"]
# The word "group" or "team" in several languages. If a submission's name contains it, the ID may not be a student's, so
# the table could assign the grade to the wrong person. The absence of the word proves nothing, because a group can have
# any name.
GROUP_NAME: Final = re.compile(r"\b(groupe?|grupp?[eoa]?|groep|team|[eé]quip[eo])(?![^\W\d])", re.IGNORECASE)
WITH_WORKSHEET: Final = "download the assignment's grading worksheet, and pass it with --worksheet"
OVERWRITE: Final = (
    'Moodle skips students who already have a grade, unless you tick "Allow updating records that have been modified '
    'more recently in Moodle than in the spreadsheet".'
)


class ImportTable(NamedTuple):
    """A table to import into a learning platform, with notes. If ``rows`` is empty, the notes explain why."""

    rows: list[list[str]]
    notes: list[str]


class Participant(NamedTuple):
    """A row of Moodle's grading worksheet. ``name`` is empty if marking is anonymous."""

    id: str
    name: str
    group: str
    maximum: str = ""  # the assignment's maximum grade, as text


def for_canvas(graded: Graded, assignment: str) -> ImportTable:
    """Returns the import table for Canvas.

    It has no "Points Possible" row, because that would change the assignment's maximum score.
    """
    if not all(submission.id for submission, _ in graded):
        return ImportTable([], ["The submissions are anonymous, so Canvas cannot import the grades: use SpeedGrader."])
    if doubtful := _with_doubtful_ids([submission for submission, _ in graded]):
        example = min(doubtful[0].files, default=doubtful[0].student)
        return ImportTable([], [f"In {example}, {doubtful[0].id} could be part of a group's name: use SpeedGrader."])
    header = ["Student", "ID", "SIS User ID", "SIS Login ID", "Section", assignment]
    rows = [[submission.student, submission.id, "", "", "", points] for submission, points in graded if points]
    return ImportTable(
        [header, *rows], ["A group's row has only one member's ID: check the other members' grades after the import."]
    )


def _with_doubtful_ids(submissions: list[Submission]) -> list[Submission]:
    """Returns the Canvas submissions whose ID may be the end of a group's name, as in lab_2_102_9002_vote.py.

    This is suspected if the ID is shorter than usual, and the next two numbers could be an ID and an upload number.
    """

    def has_spare_number(submission: Submission) -> bool:
        matches = [re.search(rf"_{submission.id}_(\d+)_(\d+)_", file) for file in submission.files]
        return any(int(match[1]) < int(match[2]) for match in matches if match)

    usual_length = min((len(one.id) for one in submissions if not has_spare_number(one)), default=3)
    short = [one for one in submissions if len(one.id) < usual_length]
    return short or [one for one in submissions if GROUP_NAME.fullmatch(one.name)]


def for_moodle(graded: Graded, worksheet: Sequence[Participant] | None) -> ImportTable:
    """Returns the import table for Moodle.

    The number in a file name identifies either a participant or a group, and only the grading worksheet shows which.
    Without a worksheet, no table is produced if any submission appears to come from a group.
    """
    if worksheet is not None:
        return _by_worksheet(graded, worksheet)
    for submission, _ in graded:
        if not submission.id or GROUP_NAME.search(submission.name):
            return ImportTable(
                [], [f"{submission.name!r} may be a group, and its members are unknown: {WITH_WORKSHEET}."]
            )
    rows = [[f"Participant {submission.id}", submission.student, points, ""] for submission, points in graded if points]
    warning = f"If students submitted in groups, this table grades the wrong students: {WITH_WORKSHEET}."
    return ImportTable([MOODLE_HEADER, *rows], [warning, OVERWRITE])


def _by_worksheet(graded: Graded, worksheet: Sequence[Participant]) -> ImportTable:
    """Returns the Moodle table, with a row for each participant in the worksheet who has a graded submission."""
    authors_of_each = [[row for row in worksheet if _has_handed_in(row, submission)] for submission, _ in graded]
    rows, notes = [], []
    for (submission, points), authors in zip(graded, authors_of_each):
        if not authors:
            notes.append(
                f"Omitted: {submission.student!r} is not in the worksheet. Is it the worksheet for this assignment?"
            )
            continue
        of_several_groups = len({author.group for author in authors}) > 1
        of_several_submissions = sum(authors[0] in others for others in authors_of_each) > 1
        if of_several_groups or of_several_submissions:
            notes.append(f"Omitted: {submission.student!r}, because several groups have this or a similar name.")
        elif points:
            rows += [[f"Participant {author.id}", author.name, points, ""] for author in authors]
    return ImportTable([MOODLE_HEADER, *rows], [*notes, OVERWRITE])


def _has_handed_in(participant: Participant, submission: Submission) -> bool:
    """Whether the submission was made by this participant, or by the participant's group."""
    name = _as_in_file_names(submission.name)
    if participant.group and name == _as_in_file_names(participant.group):
        return True
    # Older versions of Moodle create a folder for each member, whose name starts with the name of the group.
    prefix = f"{participant.group}-" if participant.group else ""
    names = [_as_in_file_names(prefix + person) for person in (participant.name, "Participant")]
    return participant.id == submission.id and name in names


def _as_in_file_names(name: str) -> str:
    """Normalises a name by removing the characters that Moodle strips from file names."""
    return " ".join(re.sub(r"amp;|[&<>\"`|':\\/]", "", unicodedata.normalize("NFC", name)).replace("_", " ").split())


def read_worksheet(path: Path) -> list[Participant]:
    """Reads Moodle's grading worksheet, even if it has been saved again by a spreadsheet program.

    Raises ``ValueError`` if the file is not such a worksheet.
    """
    try:
        text = decoded(path.read_bytes(), "strict").replace("\u00a0", " ")
    except UnicodeDecodeError:
        raise ValueError('it is neither UTF-8 nor UTF-16: save it as "CSV UTF-8"') from None
    for delimiter in ",;\t":
        reader = csv.reader(io.StringIO(text), delimiter=delimiter, skipinitialspace=True)
        rows = ([cell.strip() for cell in row] for row in reader)
        for first_row in rows:
            header = [cell.lower() for cell in first_row]
            if "identifier" in header:
                participants = [_participant(dict(zip(header, row)), reader.line_num) for row in rows if any(row)]
                return list(dict.fromkeys(participants))
    raise ValueError(f"it is not a CSV file with the column 'Identifier'. {DOWNLOAD_AGAIN}")


def maximum_grade(worksheet: Sequence[Participant]) -> float | None:
    """Returns the worksheet's maximum grade, or None if it has none. Raises ``ValueError`` if that is unclear."""
    texts = sorted({participant.maximum for participant in worksheet} - {""})
    # Three decimals are refused, because a spreadsheet may have written a thousand as "1,000".
    numbers = [text for text in texts if re.fullmatch(r"\d{1,6}([.,](\d\d?|\d{4,5}))?", text)]
    values = {float(number.replace(",", ".")) for number in numbers}
    if numbers != texts or len(values) > 1 or 0 in values:
        raise ValueError(f"its column 'Maximum Grade' must hold one positive number, not {first_few(texts)}")
    return values.pop() if values else None


def _participant(row: dict[str, str], line: int) -> Participant:
    identifier = row.get("identifier", "")
    if not (match := re.fullmatch(r"Participant ?(?P<id>\d+)", identifier)):
        raise ValueError(
            f"line {line} has {identifier!r} in place of an identifier such as 'Participant 17'. {DOWNLOAD_AGAIN}"
        )
    return Participant(match["id"], row.get("full name", ""), row.get("group", ""), row.get("maximum grade", ""))
