"""Tests that grading copes with platform differences in encodings, file names, unwritable files and memory limits.

The tests simulate these conditions, so they can run on any operating system.
"""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from groupkit import exercises
from groupkit.exercises import __main__ as command
from groupkit.exercises.classroom import class_grading, submissions
from groupkit.exercises.grading import file_grading
from groupkit.exercises.grading.catalogue import look_up
from groupkit.exercises.grading.file_formats import Unreadable, read
from tests.exercises.classroom.submissions import DISK, packed

PRINTS = f"""print("→")
{DISK}
    print("✓")
    def send(self, *arguments, **named):
        print("→")
        super().send(*arguments, **named)
"""


def without_utf8(folder: Path, *arguments: str) -> subprocess.CompletedProcess[bytes]:
    env = {**os.environ, "LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0", "PYTHONIOENCODING": "cp1252"}
    return subprocess.run([sys.executable, *arguments], cwd=folder, env=env, capture_output=True, timeout=200)


@pytest.mark.slow
def test_submitted_file_may_print_unicode_if_stdout_is_not_utf8(tmp_path):
    (tmp_path / "mine.py").write_text(PRINTS, encoding="utf-8")
    assert b"3 of 3 parts passed" in without_utf8(tmp_path, "-m", "groupkit.exercises", "disk", "mine.py").stdout


@pytest.mark.slow
def test_solution_may_print_unicode_during_check_if_stdout_is_not_utf8(tmp_path):
    script = DISK + PRINTS[PRINTS.index("    def send") :] + "print(exercises.disk.check(Mine))"
    (tmp_path / "mine.py").write_text(script, encoding="utf-8")
    assert b"3 of 3 parts passed" in without_utf8(tmp_path, "mine.py").stdout


@pytest.mark.slow
def test_grading_command_escapes_characters_that_stdout_cannot_encode(tmp_path):
    (tmp_path / "mine.py").write_text("raise ValueError('Łukasz')", encoding="utf-8")
    assert rb"ValueError: \u0141ukasz" in without_utf8(tmp_path, "-m", "groupkit.exercises", "disk", "mine.py").stdout


def test_archive_members_with_non_portable_names_are_unpacked_and_students_keep_their_names(tmp_path):
    members = {
        "Ann": "Ann/week 1 /vote.py",
        "ann": "ann/week 1 /vote.py",
        "Bob Jr.": "Bob Jr./vote.py.",
        "Bob Jr": "Bob Jr/ /vote.py",
        "Con": "Con/aux.py",
        "Dee": "Dee\\..\\work\\vote.py",
        "Eve?": "Eve?.py",
        "Eve*": "Eve*.py",
        "Fay": f"Fay/{'長' * 140}/{'long' * 30}/{'long' * 30}/vote.py",
    }
    (tmp_path / "all.zip").write_bytes(packed({name: student for student, name in members.items()}))
    found = submissions.find(tmp_path / "all.zip", tmp_path / "unpacked", "vote").submissions
    texts = {one.student: [Path(file).read_text(encoding="utf-8") for file in one.files.values()] for one in found}
    assert texts == {student: [student] for student in members}
    paths = [str(file).lower() for one in found for file in one.files.values()]
    assert len(set(paths)) == len(paths)
    parts = {part for path in paths for part in Path(path).parts}
    assert not [part for part in parts if part.endswith((" ", ".")) or part in ("con", "aux.py")]


def test_corrupt_archive_member_affects_only_its_own_student(tmp_path):
    (tmp_path / "all.zip").write_bytes(packed({"ann.py": "x = 123", "bob.py": "y = 1"}).replace(b"x = 123", b"x = 124"))
    ann, bob = submissions.find(tmp_path / "all.zip", tmp_path / "unpacked", "vote").submissions
    with pytest.raises(Unreadable, match="damaged in its archive, or needs a password"):
        read(ann.files["ann.py"])
    assert read(bob.files["bob.py"])[0].text == "y = 1"


def test_class_command_writes_to_a_new_file_if_the_grades_file_cannot_be_written(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("all.zip").write_bytes(packed({"ann.py": DISK}))
    Path("grades-2.csv").write_bytes(b"older")

    def grade_all(wanted, found):
        Path("grades.csv").mkdir()  # No operating system can open a folder for writing.
        return [class_grading.Mark(file_grading.ungraded(exercises.disk, "why"), {})]

    monkeypatch.setattr(class_grading, "grade_all", grade_all)
    assert command.main(["class", "disk", "all.zip"]) == 0
    printed = capsys.readouterr()
    assert "grades.csv cannot be written" in printed.err and "\ngrades-3.csv: 1 submission," in printed.out
    assert b"ann,,why" in Path("grades-3.csv").read_bytes() and Path("grades-2.csv").read_bytes() == b"older"
    with pytest.raises(SystemExit):
        command.main(["class", "disk", "all.zip"])
    assert "'grades.csv' is a folder: pass a file name" in capsys.readouterr().err


@pytest.mark.slow
def test_grader_enforces_its_memory_limit_without_help_from_the_operating_system(tmp_path, monkeypatch):
    monkeypatch.setattr(file_grading, "MEMORY", 2**27)  # The subprocess keeps its larger operating system limit.
    (tmp_path / "mine.py").write_text(
        DISK + "    def on_start(self):\n        x = b'x' * 2**28\n        while True: pass", encoding="utf-8"
    )
    result = file_grading.grade_file(look_up("disk"), str(tmp_path / "mine.py"))
    assert "used more than 128 MB of memory" in result.printed
