"""Detects how a learning platform has named the submitted files, to determine which student each file belongs to.

Such a naming scheme is called a *layout*. Unless the lecturer specifies one, ``owners`` tries the layouts in this
order:

1. ``platforms.py``: Moodle, Blackboard, ILIAS and Canvas identify the student in the name of a file or folder.
   ``blackboard.py`` handles Blackboard's attempts and receipts.
2. ``nbgrader.py``: paths have the form ``STUDENT/ASSIGNMENT/FILE``.
3. ``plain.py``: otherwise, each folder or each file is named after a student. ``gradescope.py`` translates the names
   of the folders in a Gradescope export.

A wrong guess would award points to the wrong student, so ``UnclearLayout`` is raised whenever a guess looks doubtful.
These plausibility checks are skipped if the lecturer specifies the layout.

``common.py`` contains the shared types, and detects *wrapper* folders, which merely enclose all the other files.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Final

from groupkit.exercises.classroom.layouts import nbgrader, plain
from groupkit.exercises.classroom.layouts.common import Doubt, Name, Owner, UnclearLayout
from groupkit.exercises.classroom.layouts.platforms import PLATFORMS

__all__ = ["LAYOUTS", "Name", "Owner", "UnclearLayout", "owners"]

# The values of --layout, and their descriptions in messages.
LAYOUTS: Final = {
    **{layout: platform.title for layout, platform in PLATFORMS.items()},
    "nbgrader": "nbgrader",
    "folders": "a folder for each student",
    "files": "a file for each student",
}


def owners(
    files: Mapping[Name, Path], exercise: str, layout: str = "", assignment: str = ""
) -> tuple[str, dict[Name, Owner]]:
    """Returns the layout, and the owner of each file that belongs to a student.

    ``files`` maps the name of each file in the download to its path on disk. ``exercise`` is the name of the exercise,
    such as "vote". ``layout`` and ``assignment`` are the lecturer's command-line options, or "" if they were not
    passed.
    """
    if layout:
        owner_of = _stated_owners(files, layout, assignment)
    else:
        try:
            layout, owner_of = _guess(files, exercise, assignment)
        except Doubt as doubt:
            raise _unclear(str(doubt)) from None

    if not owner_of:
        raise _unclear(f"no file name matches the layout {layout!r}")
    return layout, owner_of


def _unclear(why: str) -> UnclearLayout:
    return UnclearLayout(
        f"cannot tell which student submitted which file: {why}. Specify the layout with --layout {'|'.join(LAYOUTS)}"
    )


def _stated_owners(files: Mapping[Name, Path], layout: str, assignment: str) -> dict[Name, Owner]:
    if layout in PLATFORMS:
        return PLATFORMS[layout].owners(files, assignment)
    if layout == "nbgrader":
        return nbgrader.owners(files, assignment)
    if layout == "files":
        return plain.owners_by_file(files)
    return plain.owners_by_folder(files)


def _guess(files: Mapping[Name, Path], exercise: str, assignment: str) -> tuple[str, dict[Name, Owner]]:
    """Returns the first layout that matches, and the files' owners. Raises ``Doubt`` if the match may be accidental."""
    for layout, platform in PLATFORMS.items():
        if platform.fits(files):
            return layout, platform.guessed_owners(files, assignment)

    if assignment:  # Of the remaining layouts, only nbgrader's has assignments.
        return "nbgrader", nbgrader.owners(files, assignment)

    if nbgrader.fits(files):
        return "nbgrader", nbgrader.guessed_owners(files)

    return plain.guess(files, exercise)
