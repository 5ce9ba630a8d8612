"""Tests the ``class`` command, which finds each student's files in an archive, grades them and writes CSV files.

The archives are built by hand, with the file names that the supported platforms use.
"""

from __future__ import annotations

import csv
from pathlib import Path

import pytest

from groupkit.exercises import __main__ as command
from groupkit.exercises.classroom import archives
from groupkit.exercises.classroom.layouts import UnclearLayout
from groupkit.exercises.classroom.submissions import find
from tests.exercises.classroom.submissions import DAY, DISK, found, packed, table
from tests.exercises.grading.submitted_files import CODE, notebook

LAYOUTS = [  # Each file maps to (student, id, original file name), or to None if it is not graded.
    ("moodle", {}, {
        "Zoë Lee_4711_assignsubmission_file_/vote.py": ("Zoë Lee", "4711", "vote.py"),
        "Bob Ray_4712_assignsubmission_file_vote.py": ("Bob Ray (4712)", "4712", "vote.py"),
        "Bob Ray_4712_assignsubmission_file_helper.py": ("Bob Ray (4712)", "4712", "helper.py"),
        "Bob Ray_4715_assignsubmission_file/vote.py": ("Bob Ray (4715)", "4715", "vote.py"),
        "__MACOSX/._vote.py": None,
    }),
    ("canvas", {}, {
        "all/leeann_LATE_123_4567_vote-1.py": ("leeann", "123", "vote.py"),
        "all/ray_bob_124_4568_05_raft.ipynb": ("ray_bob", "124", "05_raft.ipynb"),
        "all/student7_126_4569_10_paxos.ipynb": ("student7", "126", "10_paxos.ipynb"),
        "all/foxcy_125_text.html": ("foxcy", "125", "text.html"),
    }),
    ("blackboard", {}, {
        f"HW_2_20261001_{DAY}_commit.py": ("20261001", "20261001", "commit.py"),
        "HW_2_20261001_attempt_2026-11-30-10-00-00_commit.py": None,
        f"HW_2_c_fox_{DAY}_my_commit.py": ("Cy Fox", "c_fox", "my_commit.py"),
        f"HW_2_c_fox_{DAY}.txt": None,
    }),
    ("ilias", {}, {
        "Sheet/Sheet.xlsx": None,
        "Sheet/Abgaben/Lee_Ann_alee_71/vote.py": ("Lee Ann", "71", "vote.py"),
        "Sheet/Abgaben/Team 5/Ray_Bob_bray_72/vote.py": ("Ray Bob", "72", "vote.py"),
    }),
    ("nbgrader", {"assignment": "ps2"}, {
        "source/ps2/vote.py": None, "submitted/ann/ps1/vote.py": None, "submitted/ann/ps2/b.py": ("ann", "ann", "b.py"),
    }),
    ("nbgrader", {}, {
        "grades.csv": None,
        "submitted/ann/ps1/a.py": ("ann", "ann", "a.py"),
        "submitted/bob/ps1/b.py": ("bob", "bob", "b.py"),
    }),
    ("folders", {}, {"list.xlsx": None, "all/ann/a.py": ("ann", "", "a.py"), "all/bob/x/a.py": ("bob", "", "a.py")}),
    ("folders", {"layout": "folders"}, {"ann/vote.py": ("ann", "", "vote.py"), "ann/b.py": ("ann", "", "b.py")}),
    ("files", {}, {"ann.py": ("ann", "", "ann.py"), "ann.pdf": ("ann", "", "ann.pdf"), "grades.csv": None}),
    ("files", {"layout": "files"}, {"zoe.py": ("zoe", "", "zoe.py"), "old/bob.py": None}),
]  # fmt: skip


@pytest.mark.parametrize("layout, stated, names", LAYOUTS)
def test_each_submitted_file_is_assigned_to_its_student_in_each_archive_layout(layout, stated, names, tmp_path):
    course = found(tmp_path, names, **stated)
    seen = dict.fromkeys(course.others)
    for one in course.submissions:
        seen |= dict.fromkeys(one.aside) | {name: (one.student, one.id, path.name) for name, path in one.files.items()}
    assert (course.layout, seen) == (layout, names)


@pytest.mark.parametrize(
    "names, option",
    [
        (["ann/ps1/a.py", "ann/ps2/a.py", "bob/ps1/a.py"], "'ps1', 'ps2': choose one with --assignment"),
        (["ann/ps1/a.py", "bob/ps2/a.py"], "--assignment"),
        ([f"HW_1_ann_{DAY}_a.py", f"HW_2_bob_{DAY}_a.py"], "--assignment"),
        (["ann/ps1/a.py", "ann/ps2/a.py"], "--layout"),
        (["monday/ann/a.py", "monday/bob/a.py", "friday/cy/a.py"], "--layout"),
        (["ann/vote.py", "ann/helper.py"], "--layout"),
        (["task.pdf", "all/ann/a.py", "all/bob/a.py"], "--layout"),
        (["hw_2_1001_ann.py", "hw_2_1002_bob.py"], "--layout"),
        (["Ann_1_assignsubmission_file_a.py", "raybob_124_4568_a.py"], "--layout"),
    ],
)
def test_ambiguous_archive_layout_is_rejected_with_the_option_that_resolves_it(names, option, tmp_path):
    with pytest.raises(UnclearLayout, match=option):
        found(tmp_path, names)


@pytest.mark.slow
@pytest.mark.parametrize(
    "upload", ["1", "3f2b8c1e-7a4d-4e0b-9c55-1d2e3f4a5b6c", "3f2b8c1e-7a4d-4e0b-9c55-123456789012"]
)
@pytest.mark.usefixtures("brief_grading")
def test_class_command_writes_a_canvas_gradebook_and_lists_every_submitted_file(upload, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(archives, "LARGEST", 1000)
    kept = "('term', 'vote', 'log')"
    files = {
        "ann_101_1_disk.py": DISK.replace(kept, "()"),
        f"ann_101_2_helper-{upload}.py": f"KEPT = {kept}",
        "ann_101_3_mine.py": "import helper\n" + DISK.replace(kept, "helper.KEPT"),
        "bob_102_4_disk.py": DISK * 100,
        "cy_103_5_disk.docx": packed({"word/document.xml": "text"}),
        "dee_104_6_disk.py": DISK.replace(kept, "('term', 'log')"),
        "dee_104_7_final.py": DISK.replace(kept, "('vote',)"),
        ".DS_Store": "",
    }
    Path("all.zip").write_bytes(packed(files))
    assert command.main(["class", "disk", "all.zip", "--assignment", "Sheet 2"]) == 0
    assert "Layout: Canvas, 4 students" in capsys.readouterr().out
    _, ann, *others = table("grades.csv")
    assert ann == ["ann", "10", "", "", "ann_101_3_mine.py", "Mine", "101", "", "passed", "passed", "passed"]
    for row, why in zip(others, ["too large", "office document", "several files contain a solution"], strict=True):
        assert row[1] == "" and why in row[2]
    assert [row[0] for row in table("grades-files.csv")[1:]] == sorted(files)
    assert table("grades-canvas.csv") == [
        ["Student", "ID", "SIS User ID", "SIS Login ID", "Section", "Sheet 2"],
        ["ann", "101", "", "", "", "10"],
    ]


@pytest.mark.slow
@pytest.mark.usefixtures("brief_grading")
def test_class_command_writes_a_moodle_gradebook_and_reports_an_empty_submission(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    nested = packed({"work/disk.ipynb": notebook(DISK), "__MACOSX/work/._disk.ipynb": b"\0", "work/old.py": CODE})
    Path("all.zip").write_bytes(
        packed({"Zoë_7_assignsubmission_file/a.zip": nested, "Al_8_assignsubmission_file/": ""})
    )
    assert command.main(["class", "disk", "all.zip", "--file", "*.ipynb", "--class", "Mine"]) == 0
    assert table("grades.csv")[1][:3] == ["Al", "", "there is no file to grade (the folder is empty)"]
    assert table("grades-moodle.csv") == [
        ["Identifier", "Full name", "Grade", "Last modified (grade)"],
        ["Participant 7", "Zoë", "10", ""],
    ]
    assert [row[2] for row in table("grades-files.csv")[1:]] == [
        "unpacked", "a hidden file, or one of the system", "graded", "does not match --file *.ipynb",
    ]  # fmt: skip


def test_two_archives_in_one_submission_do_not_overwrite_each_other(tmp_path):
    both = packed({"final.zip": packed({"vote.py": "final"}), "old.zip": packed({"vote.py": "old"})})
    (tmp_path / "all.zip").write_bytes(packed({"ann.zip": both}))
    (ann,) = find(tmp_path / "all.zip", tmp_path / "unpacked", "vote").submissions
    assert [Path(file).read_text(encoding="utf-8") for file in ann.files.values()] == ["final", "old"]


@pytest.mark.slow
@pytest.mark.usefixtures("brief_grading")
def test_class_command_continues_after_submissions_that_exit_flood_stdout_or_exhaust_memory(
    tmp_path, monkeypatch, capfd
):
    folder = tmp_path / "class"
    folder.mkdir()
    files = {
        "=1+1.py": DISK,
        "ends.py": f"import os\n{DISK}    def on_start(self): os._exit(0)",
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
    assert "6 submissions, 2 of them without a grade" in printed.out and "[6/6] " in printed.err
    with open(table, encoding="utf-8-sig", newline="") as file:
        rows = {row["student"]: row for row in csv.DictReader(file)}
    points = {name: row["points"] for name, row in rows.items()}
    assert points == {"'=1+1": "6", "ends": "", "floods": "6", "fills": "6", "wrong": "2", "paper": ""}
    assert "Does your code end the process?" in rows["ends"]["first mistake"]
    assert rows["wrong"]["first mistake"].startswith("a vote: Election Safety does not hold")
    assert "is a PDF" in rows["paper"]["first mistake"]


def test_two_numbered_canvas_uploads_of_the_same_file_keep_their_numbers(tmp_path):
    (tmp_path / "in").mkdir()
    for number in (1, 2):
        (tmp_path / "in" / f"leeann_123_456{number}_helper-{number}.py").write_text(f"X = {number}\n", encoding="utf-8")
    find(tmp_path / "in", tmp_path / "out", "vote", "canvas")
    assert sorted(path.name for path in (tmp_path / "out").rglob("*.py")) == ["helper-1.py", "helper-2.py"]
