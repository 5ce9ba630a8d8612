"""Finds and reads the lessons' notebook files."""

from functools import cache
from pathlib import Path

import nbformat

from tests.repository import tree

LESSONS = sorted((tree.ROOT / "notebooks").glob("*.ipynb"))


@cache
def read(path: Path) -> nbformat.NotebookNode:
    """Returns the notebook. All callers share it, so they must not change it."""
    return nbformat.read(path, as_version=4)
