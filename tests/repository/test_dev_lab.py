"""Tests that `dev.py lab` opens copies of the lessons, and updates them without overwriting the user's edits."""

import importlib.util
from pathlib import Path
from types import ModuleType

import nbformat
import pytest

from tests.repository import tree

LESSON = "01_first_group.ipynb"


class Course:
    """Runs dev.py with its lessons and copies in a temporary folder, without starting JupyterLab."""

    def __init__(self, folder: Path, dev: ModuleType):
        self.lessons, self.copies = dev.LESSONS, dev.COPIES = folder / "notebooks", folder / "my-lessons"
        self.dev = dev
        self.lessons.mkdir()
        self.write(self.lessons, "print(1)")

    def write(self, folder: Path, *sources: str, output: str = "") -> None:
        notebook = nbformat.v4.new_notebook()
        if (folder / LESSON).exists():
            notebook.metadata = nbformat.read(folder / LESSON, as_version=4).metadata
        outputs = [nbformat.v4.new_output("stream", text=output)] if output else []
        notebook.cells = [nbformat.v4.new_code_cell(source, outputs=outputs) for source in sources]
        nbformat.write(notebook, folder / LESSON)

    def start(self, *arguments: str) -> str:
        """Run `dev.py lab`, and return the folder that JupyterLab would show."""
        words: list[str] = []
        self.dev.run_python = lambda *started: words.extend(started)
        self.dev.lab(list(arguments))
        assert "--edit" not in words
        (root,) = [word.split("=")[1] for word in words if word.startswith("--ServerApp.root_dir=")]
        return root

    def copy(self) -> list[str]:
        return [cell.source for cell in nbformat.read(self.copies / LESSON, as_version=4).cells]


@pytest.fixture
def course(tmp_path):
    spec = importlib.util.spec_from_file_location("dev", tree.ROOT / "dev.py")
    dev = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(dev)
    return Course(tmp_path, dev)


def test_dev_py_lab_copies_the_lessons_on_first_start_and_opens_the_copies(course):
    assert course.start() == str(course.copies)
    assert course.copy() == ["print(1)"]


def test_dev_py_lab_replaces_an_executed_but_unedited_lesson_copy_with_the_corrected_lesson(course):
    course.start()
    course.write(course.copies, "print(1)", "", output="1\n")  # JupyterLab adds an empty cell after the last one
    course.write(course.lessons, "print('corrected')")
    course.start()
    assert course.copy() == ["print('corrected')"]


def test_dev_py_lab_keeps_the_outputs_in_a_copied_lesson_if_the_original_is_unchanged(course):
    course.start()
    course.write(course.copies, "print(1)", output="1\n")
    before = (course.copies / LESSON).read_bytes()
    course.start()
    assert (course.copies / LESSON).read_bytes() == before


def test_dev_py_lab_keeps_an_edited_lesson_copy_and_reports_that_the_original_has_a_new_version(course, capsys):
    course.start()
    course.write(course.copies, "print('mine')")
    course.start()
    assert capsys.readouterr().err == "", "the lesson has no new version"
    course.write(course.lessons, "print('corrected')")
    for _ in range(2):
        course.start()
        assert course.copy() == ["print('mine')"]
        assert capsys.readouterr().err == (
            f"dev.py: {LESSON} has a new version, but you have changed your copy, so it was kept. "
            "Rename it and run this command again to get both.\n"
        )
    (course.copies / LESSON).rename(course.copies / "mine.ipynb")
    course.start()
    assert course.copy() == ["print('corrected')"]


@pytest.mark.parametrize("text", ["", "my notes", "[]", '{"cells": [], "metadata": {}}'])
def test_dev_py_lab_does_not_overwrite_a_users_file_with_a_lesson_of_the_same_name(course, text):
    course.copies.mkdir()
    (course.copies / LESSON).write_text(text, encoding="utf-8")
    course.start()
    assert (course.copies / LESSON).read_text(encoding="utf-8") == text


def test_dev_py_lab_with_the_edit_option_opens_the_original_lessons_instead_of_copies(course):
    assert course.start("--edit", "--no-browser") == str(course.lessons)
    assert not course.copies.exists()


def test_gitignore_lists_the_folder_of_lesson_copies():
    assert "my-lessons/" in (tree.ROOT / ".gitignore").read_text(encoding="utf-8").splitlines()


@pytest.mark.parametrize(
    ("options", "replaced"),
    [
        ("--port 9000 --KernelManager.ip=127.0.0.1", set()),
        ("--ip 127.0.0.1", {"ip"}),
        ("--ServerApp.ip=127.0.0.1", {"ip"}),
        ("--LabApp.default_url /lab", {"default_url"}),
        ("--notebook-dir=course", {"root_dir", "default_url"}),
    ],
)
def test_dev_py_lab_omits_the_defaults_that_the_users_options_replace(course, options, replaced):
    course.dev.run_python = lambda *words: " ".join(words)
    command = course.dev.lab(options.split())
    assert command.endswith(options)
    defaults = command.removesuffix(options)
    assert {name for name in ("ip", "root_dir", "default_url") if f"App.{name}=" not in defaults} == replaced
