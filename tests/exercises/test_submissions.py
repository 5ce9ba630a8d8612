"""A whole class is graded with one command."""

from __future__ import annotations

import csv
import io
import zipfile
from pathlib import Path

from groupkit.exercises import __main__ as command
from groupkit.exercises.submissions import find
from tests.exercises.test_files import CODE, notebook

DISK = "from groupkit import exercises\nclass Mine(exercises.disk.Start):\n    durable = ('term', 'vote', 'log')\n"


def packed(files: dict[str, str | bytes]) -> bytes:
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as opened:
        for name, text in files.items():
            opened.writestr(name, text)
    return archive.getvalue()


def test_names_of_moodle_and_canvas_are_understood(tmp_path):
    nested = packed({"work/vote.ipynb": notebook(CODE), "__MACOSX/work/._vote.ipynb": b"\0", "work/notes.txt": "x"})
    names = {
        "Ann Lee_4711_assignsubmission_file_/vote.ipynb": notebook(CODE),
        "Bob Ray_4712_assignsubmission_file_vote.py": CODE,
        "Bob Ray_4712_assignsubmission_file_helper.py": "",
        "Bob Ray_4715_assignsubmission_file_vote.py": CODE,
        "Zoë Fox_4713_assignsubmission_file_/all.zip": nested,
        "leeann_LATE_123_4567_vote-1.py": CODE,
        "=1+1.py": CODE,
        "__MACOSX/._vote.py": b"\0",
    }
    (tmp_path / "all.zip").write_bytes(packed(names))
    found = {one.student: one.files for one in find(tmp_path / "all.zip", tmp_path / "unpacked", "vote")}
    assert [*found] == ["=1+1", "Ann Lee", "Bob Ray (4712)", "Bob Ray (4715)", "Zoë Fox", "leeann"]
    assert len(found["Bob Ray (4712)"]) == 2
    assert [Path(file).name for file in found["Zoë Fox"]] == ["vote.ipynb", "notes.txt"]


def test_two_archives_in_one_submission_do_not_overwrite_each_other(tmp_path):
    both = packed({"final.zip": packed({"vote.py": "final"}), "old.zip": packed({"vote.py": "old"})})
    (tmp_path / "all.zip").write_bytes(packed({"ann.zip": both}))
    (ann,) = find(tmp_path / "all.zip", tmp_path / "unpacked", "vote")
    assert [Path(file).read_text(encoding="utf-8") for file in ann.files] == ["final", "old"]


def test_one_command_grades_a_class_and_nothing_stops_it(tmp_path, monkeypatch, capfd):
    folder = tmp_path / "class"
    folder.mkdir()
    files = {
        "=1+1.py": DISK,
        "ends.py": f"import os\n{DISK}\nos._exit(0)",
        "floods.py": f"print('x' * 10**7)\n{DISK.replace(', ', ',').replace(',', ', ')}",
        "fills.py": f"x = 'x' * 10**15\n{DISK}",
        "wrong.py": DISK.replace("'vote', ", ""),
        "paper.pdf": "%PDF",
    }
    for name, text in files.items():
        (folder / name).write_text(text, encoding="utf-8")
    table = tmp_path / "grades.csv"
    assert command.main(["class", "disk", str(folder), "--csv", str(table), "--points", "6"]) == 0
    printed = capfd.readouterr()
    assert "6 submissions, 1 of them without a grade" in printed.out and "[6/6] " in printed.err
    with open(table, encoding="utf-8-sig", newline="") as file:
        rows = {row["student"]: row for row in csv.DictReader(file)}
    points = {name: row["points"] for name, row in rows.items()}
    assert points == {"'=1+1": "6", "ends": "0", "floods": "6", "fills": "6", "wrong": "4", "paper": ""}
    assert "Does your code end the process?" in rows["ends"]["first mistake"]
    assert rows["wrong"]["first mistake"].startswith("a vote: Election Safety does not hold")
    assert "is a PDF" in rows["paper"]["first mistake"]
