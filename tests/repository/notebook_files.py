"""Finds and reads the lessons' notebook files."""

from pathlib import Path

import nbformat

from tests.repository import tree

LESSONS = sorted((tree.ROOT / "notebooks").glob("*.ipynb"))


def read(path: Path) -> nbformat.NotebookNode:
    return nbformat.read(path, as_version=4)
