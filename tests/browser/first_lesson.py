"""Finds the cells of lesson 1, and writes a copy of it that runs quickly."""

from pathlib import Path

import nbformat

from tests.notebooks.hurry import PATCH

ROOT = Path(__file__).parents[2]
LESSON = ROOT / "notebooks" / "01_first_group.ipynb"
SOURCES = [cell.source if cell.cell_type == "code" else "" for cell in nbformat.read(LESSON, as_version=4).cells]


def place(fragment):
    """Return the index of the only code cell that contains this fragment."""
    (found,) = [number for number, source in enumerate(SOURCES) if fragment in source]
    return found


FIRST = place("# do not start yet")


def hurried(folder):
    """Write a copy of the lesson with a faster clock, and return its path."""
    lesson = nbformat.read(LESSON, as_version=4)
    lesson.cells[FIRST].source = f"{PATCH}\n{lesson.cells[FIRST].source}"
    path = folder / LESSON.name
    nbformat.write(lesson, path)
    return path
