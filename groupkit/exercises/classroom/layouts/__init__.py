"""Recognises how a learning platform has named the files of a class, and so which student each file belongs to.

Such a naming scheme is a *layout*. ``owners`` tries them in this order, unless the lecturer has stated one:

1. ``platforms.py``: Moodle, Blackboard, ILIAS and Canvas put the student into the name of a file or folder.
   ``blackboard.py`` reads Blackboard's attempts and receipts.
2. ``nbgrader.py``: the names have the form ``STUDENT/ASSIGNMENT/FILE``.
3. ``plain.py``: otherwise each folder, or each file, has the name of a student.

A wrong guess would give points to the wrong student, so each doubt about a guess raises ``UnclearLayout``. A stated
layout is not doubted. ``common.py`` has the types, and skips the folders that only wrap everything else.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from groupkit.exercises.classroom.layouts import nbgrader, plain, platforms
from groupkit.exercises.classroom.layouts.common import LAYOUTS, Name, Owner, UnclearLayout, unclear

__all__ = ["LAYOUTS", "Name", "Owner", "UnclearLayout", "owners"]


def owners(
    files: Mapping[Name, Path], exercise: str, layout: str = "", assignment: str = ""
) -> tuple[str, dict[Name, Owner]]:
    """Returns the layout, and the owner of each file that has one.

    ``files`` maps the name of each file in the download to its place on the disk. ``exercise`` is the name of what is
    graded, such as "vote". ``layout`` and ``assignment`` are what the lecturer has stated, or "".
    """
    if layout:
        owner_of = _stated_owners(files, layout, assignment)
    else:
        layout, owner_of = _guess(files, exercise, assignment)

    if not owner_of:
        raise unclear(f"no file is named as in the layout {layout!r}")
    return layout, owner_of


def _stated_owners(files: Mapping[Name, Path], layout: str, assignment: str) -> dict[Name, Owner]:
    if layout in platforms.PATTERNS:
        return platforms.owners(files, layout, assignment)
    if layout == "nbgrader":
        return nbgrader.owners(files, assignment)
    if layout == "files":
        return plain.owners_by_file(files)
    return plain.owners_by_folder(files)


def _guess(files: Mapping[Name, Path], exercise: str, assignment: str) -> tuple[str, dict[Name, Owner]]:
    """Returns the first layout that fits, and its owners. Raises ``UnclearLayout`` if it may fit only by chance."""
    platform = platforms.recognise(files)
    if platform:
        platforms.check_all_named(files, platform)
        owner_of = platforms.owners(files, platform, assignment)
        platforms.check_plausible(owner_of, platform)
        return platform, owner_of

    if assignment:  # Of the remaining layouts, only nbgrader's has assignments.
        return "nbgrader", nbgrader.owners(files, assignment)

    if nbgrader.fits(files):
        owner_of = nbgrader.owners(files)
        nbgrader.check_plausible(owner_of)
        return "nbgrader", owner_of

    return plain.guess(files, exercise)
