"""A fixture that loads submissions in the test process, which is quicker than running the grading command."""

import sys

import pytest

from groupkit.exercises.grading.file_formats import read
from groupkit.exercises.grading.loading import LoadedFile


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
