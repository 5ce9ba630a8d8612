"""Fixtures that save time: they load submissions in the test process, and provide short exercises."""

import sys

import pytest

from groupkit.exercises.grading import file_grading
from groupkit.exercises.grading.catalogue import ALL
from groupkit.exercises.grading.file_formats import read
from groupkit.exercises.grading.loading import LoadedFile
from tests.exercises.doubling import EXERCISE

KEEP_FIRST_RUNS = """
from groupkit.exercises.grading.catalogue import ALL
for exercise in ALL.values():
    exercise._parts = [part._replace(runs=part.runs[:1]) for part in exercise._parts]
"""


@pytest.fixture
def brief_grading(monkeypatch):
    """Reduces each part of the built-in exercises to its first run, in this process and in the grader's processes.

    Use this if a test is about what happens to a grade, rather than about which bugs an exercise finds.
    """
    for exercise in ALL.values():
        monkeypatch.setattr(exercise, "_parts", [part._replace(runs=part.runs[:1]) for part in exercise._parts])
    monkeypatch.setattr(file_grading, "PROCESS_CODE", KEEP_FIRST_RUNS + file_grading.PROCESS_CODE)


@pytest.fixture
def load(tmp_path, monkeypatch):
    """Returns a function that writes and loads a submission. Modules imported from its folder are unloaded later."""
    monkeypatch.setattr(sys, "path", list(sys.path))
    before = set(sys.modules)

    def loaded(content, name="mine.ipynb"):
        path = tmp_path / name
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        return LoadedFile(path, tmp_path / "written").load(read(path))

    yield loaded
    for name in set(sys.modules) - before:
        if str(getattr(sys.modules[name], "__file__", "")).startswith(str(tmp_path)):
            del sys.modules[name]


@pytest.fixture
def course(tmp_path, monkeypatch):
    """Changes to a folder that contains the exercise of ``doubling.py``, and returns it. Its name contains spaces."""
    folder = tmp_path / "a course on consensus"
    folder.mkdir()
    (folder / "doubling_task.py").write_text(EXERCISE, encoding="utf-8")
    monkeypatch.chdir(folder)
    yield folder
    sys.modules.pop("doubling_task", None)
