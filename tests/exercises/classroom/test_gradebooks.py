"""Tests that the gradebook files for Moodle and Canvas assign points to the right students.

The tests build the archives and worksheets themselves, so the owner of each file is known.
"""

import csv
from pathlib import Path
from random import Random

import pytest

from groupkit.exercises import __main__ as command
from groupkit.exercises.classroom.gradebooks import Participant, for_canvas, for_moodle, read_worksheet
from tests.exercises.classroom.submissions import DISK, found, packed, table

# Each pair is (name in the worksheet, name as it appears in file names).
PEOPLE = [("Zoë Lee", "Zoë Lee"), ("Al O'Hara", "Al OHara"), ("Ray, Bob", "Ray, Bob"), ("Jo_Kim", "Jo Kim")]
GROUPS = [("Group A", "Group A"), ("R&D", "Ramp;D"), ("1.1", "1.1"), ("11", "11"), ("Zoë Lee", "Zoë Lee")]


def graded(folder, names):
    """Pairs each submission with the name of its first file, which is used instead of points to identify it."""
    return [(one, min(one.files)) for one in found(folder, names).submissions]


@pytest.mark.further(main=10)
@pytest.mark.parametrize("seed", range(30))
def test_moodle_gradebook_gives_each_worksheet_participant_the_points_of_their_own_submission(seed, tmp_path):
    random, kind, anonymous = Random(seed), ("alone", "groups", "members")[seed % 3], seed % 2
    sheet, own = [["Identifier", "Full name", "Group"]], {}
    for number in random.sample(range(12), 8):  # participants and groups share numbers
        name, written = ("", "Participant") if anonymous else random.choice(PEOPLE)
        place, (group, as_file) = random.choice([*enumerate(GROUPS)])
        folder = {
            "alone": f"{written}_{number}",
            "groups": f"{as_file}_{place}" if place else as_file,  # the default group has no number
            "members": f"{as_file}-{written}_{number}",
        }[kind]
        sheet.append([f"Participant {number}", name, "" if kind == "alone" else group])
        own[f"Participant {number}"] = f"{folder}_assignsubmission_file/a.py"
    sheet.append(["Participant 99", "Zoë Lee", "" if kind == "alone" else "Absent"])
    with open(tmp_path / "sheet", "w", newline="", encoding=random.choice(["utf-8-sig", "utf-8", "utf-16"])) as file:
        csv.writer(file, delimiter=random.choice(",;\t")).writerows(sheet)
    rows, _ = for_moodle(graded(tmp_path, own.values()), read_worksheet(tmp_path / "sheet"))
    assert {row[0]: row[2] for row in rows[1:]} == own


def test_submission_that_is_missing_or_ambiguous_in_the_moodle_worksheet_is_reported_and_not_exported(tmp_path):
    sheet = [Participant("1", "Al", ""), Participant("2", "Bo", "x_y"), Participant("3", "Cy", "x y")]
    names = [f"{one}_assignsubmission_file/a.py" for one in ("Owls_1", "x y_2")]
    rows, notes = for_moodle(graded(tmp_path, names), sheet)
    assert not rows[1:] and "'Owls' is not in the worksheet" in notes[0] and "several groups" in notes[1]


@pytest.mark.parametrize("name", ["aB3xZ", "17abc", "12345"])
def test_anonymous_canvas_files_are_grouped_by_student_but_produce_no_gradebook(name, tmp_path):
    names = [f"anon_{name}_901_05_raft.py", f"anon_{name}_902_helper.py", "LATE_anon_Zz9Zz_903_a.py"]
    marks = graded(tmp_path, [*names, "anon_zZ9zZ_text.html"])
    assert {one.student: [path.name for path in one.files.values()] for one, _ in marks} == {
        f"anon_{name}": ["05_raft.py", "helper.py"], "anon_Zz9Zz": ["a.py"], "anon_zZ9zZ": ["text.html"],
    }  # fmt: skip
    rows, (note,) = for_canvas(marks, "Sheet 2")
    assert not rows and "anonymous" in note


def test_number_in_a_canvas_team_name_is_not_taken_for_a_student_id(tmp_path):
    assert not for_canvas(graded(tmp_path, ["team_1_23_456_a.py", "owls_24_457_a.py"]), "Sheet 2").rows


@pytest.mark.parametrize(
    "names, doubtful",
    [
        (["owls_101_9001_vote.py", "lab_2_102_9002_vote.py"], "lab_2_102_9002_vote.py"),
        (["owls_101_9001_11_raft.py", "lab_12_102_9002_11_raft.py"], "lab_12_102_9002_11_raft.py"),
        (["owls_5001_9001_vote.py", "cs_101_5002_9002_vote.py"], "cs_101_5002_9002_vote.py"),
        (["owls_1_101_9001_vote.py", "lab_2_102_9002_vote.py"], "lab_2_102_9002_vote.py"),
        (["ann_101_9001_20261001_vote.py", "bob_102_9002_20261002_vote.py"], ""),  # files named after student numbers
        (["ann_101_9001_20261001_vote.py", "bob_102_9002_vote.py"], ""),
        (["ann_99_9001_11_raft.py", "bob_102_9002_vote.py"], ""),
    ],
)
def test_canvas_gradebook_is_withheld_only_if_an_id_may_belong_to_a_group_name(names, doubtful, tmp_path):
    rows, (note,) = for_canvas(graded(tmp_path, names), "Sheet 2")
    if doubtful:
        assert not rows and note.startswith(f"In {doubtful}, {doubtful.split('_')[1]} could be part of a group's name")
    else:
        assert [row[1] for row in rows[1:]] == [name.split("_")[1] for name in names]


@pytest.mark.slow
@pytest.mark.usefixtures("brief_grading")
def test_class_command_needs_a_valid_moodle_worksheet_to_export_group_grades(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("all.zip").write_bytes(packed({"Group A_17_assignsubmission_file/a.py": DISK}))
    call = ["class", "disk", "all.zip"]
    assert command.main([*call, "--file", "none"]) == 0
    assert "--worksheet" in capsys.readouterr().out and not Path("grades-moodle.csv").exists()
    sheet = "Identifier,Full name,Group\nParticipant 17,Al,Group B\nParticipant 3,Bo,Group A\n"
    Path("sheet.csv").write_text(sheet, encoding="utf-8")
    assert command.main([*call, "--worksheet", "sheet.csv"]) == 0
    assert table("grades-moodle.csv")[1:] == [["Participant 3", "Bo", "10", ""]]
    assert "Allow updating records" in capsys.readouterr().out
    Path("names.csv").write_text("Full name\nAl\n", encoding="utf-8")
    refusals = {"all.zip": "CSV UTF-8", "names.csv": "column 'Identifier'", "grades-moodle.csv": "would be overwritten"}
    for wrong, words in refusals.items():
        with pytest.raises(SystemExit):
            command.main([*call, "--worksheet", wrong])
        assert words in capsys.readouterr().err


@pytest.mark.parametrize("encoding", ["cp1250", "cp1252"])
def test_worksheet_in_another_encoding_is_refused_instead_of_misreading_its_names(encoding, tmp_path):
    (tmp_path / "sheet").write_bytes("Identifier,Full name\nParticipant 1,Šárka\n".encode(encoding))
    with pytest.raises(ValueError, match='neither UTF-8 nor UTF-16: save it as "CSV UTF-8"'):
        read_worksheet(tmp_path / "sheet")
