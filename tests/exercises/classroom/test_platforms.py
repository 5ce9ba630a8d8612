"""Tests that marks and reports survive a rerun, and reach Moodle, Canvas and Gradescope intact."""

import json
import zipfile
from pathlib import Path
from random import Random

import nbformat
import pytest

from groupkit import exercises
from groupkit.exercises import __main__ as command
from groupkit.exercises.classroom import class_grading, reports
from groupkit.exercises.classroom.class_grading import Mark
from groupkit.exercises.classroom.gradebooks import Participant, maximum_grade
from groupkit.exercises.classroom.gradescope import gradescope_results
from groupkit.exercises.classroom.layouts import UnclearLayout
from groupkit.exercises.classroom.submissions import Course, Submission, find
from groupkit.exercises.classroom.tables import save_table
from groupkit.exercises.grade import Grade, Part
from groupkit.exercises.grading.results import as_result, ungraded
from tests.exercises.classroom.submissions import found, packed, table
from tests.exercises.doubling import ADDRESS, ONLY_TWO, RIGHT
from tests.seeds import seeds

pytestmark = pytest.mark.further


def as_notebook(source):
    return nbformat.writes(nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(source)]))


def write_files(folder, files):
    for name, content in files.items():
        Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
        Path(folder, name).write_bytes(content.encode() if isinstance(content, str) else content)


# -- grading again


@pytest.mark.parametrize("seed", seeds(5))
def test_reruns_keep_each_edited_table_exactly_once_and_say_where(seed, tmp_path, capsys):
    random, edits = Random(seed), []
    paths = [tmp_path / "grades.csv", tmp_path / "grades-moodle.csv"]
    for run in range(10):
        for path in paths:
            is_edited = random.random() < 0.4  # Before the first run, this is a table from version 2.4.
            if is_edited:
                edits.append(f"ann,{run},{path.name}")
                path.write_text(edits[-1], encoding="utf-8")
            assert table(save_table(path, [["run", str(run)]])) == [["run", str(run)]]
            printed = capsys.readouterr().out
            assert bool(printed) == is_edited
            if is_edited:
                kept = Path(printed.split("kept as ")[1].split(". Marks")[0])
                assert kept.read_text(encoding="utf-8") == edits[-1]
    others = set(tmp_path.glob("*.csv")) - set(paths)
    assert sorted(path.read_text(encoding="utf-8") for path in others) == sorted(edits)


@pytest.mark.parametrize("written", range(4))
def test_rerun_after_a_kill_leaves_one_report_for_each_student(written, tmp_path, monkeypatch):
    course = Course("folders", [Submission(name, "") for name in ("ann", "bob", "cy", "dee")], {})

    def save(text):
        return reports.save_reports(tmp_path, course, [Mark(ungraded(exercises.vote, text), {})] * 4, 10, None)

    def write_until_killed(path, content):
        if len(list(tmp_path.glob("*.txt"))) == written:
            at_the_kill.update({file: file.read_bytes() for file in tmp_path.iterdir()})
            raise SystemExit
        path.write_bytes(content)

    at_the_kill = {}
    save("first")
    with monkeypatch.context() as patch, pytest.raises(SystemExit):
        patch.setattr(reports, "write_whole", write_until_killed)
        save("second")
    write_files(tmp_path, at_the_kill)  # A killed process runs no ``finally``.
    assert save("third") == []
    assert ["third" in path.read_text(encoding="utf-8") for path in tmp_path.glob("*.txt")] == [True] * 4


@pytest.mark.parametrize("name", ["..a", ". Lee"])
def test_student_whose_name_begins_with_a_dot_gets_a_row(name, tmp_path):
    course = found(tmp_path, [f"{name}/vote.py", "bob/vote.py", ".ipynb_checkpoints/vote.py", ".~lock.a.csv#"])
    assert [(one.student, len(one.files)) for one in course.submissions] == [(name, 1), ("bob", 1)]


# -- Moodle


@pytest.mark.parametrize("options, points", [([], "100"), (["--points", "20"], "20")])
def test_full_marks_are_the_worksheets_maximum_grade_unless_points_is_passed(options, points, course):
    worksheet = "Identifier,Full name,Grade,Maximum Grade\nParticipant 101,Ann Lee,,100.00\n"
    write_files(course, {"class/Ann Lee_101_assignsubmission_file/a.py": RIGHT, "sheet.csv": worksheet})
    assert command.main(["class", ADDRESS, "class", "--worksheet", "sheet.csv", *options]) == 0
    assert table("grades-moodle.csv")[1][:3] == ["Participant 101", "Ann Lee", points]


@pytest.mark.parametrize("texts, expected", [([""], None), (["12,50", "12.5", ""], 12.5), (["40"], 40)])
def test_maximum_grade_is_read_with_either_decimal_separator(texts, expected):
    assert maximum_grade([Participant("1", "", "", text) for text in texts]) == expected


@pytest.mark.parametrize("texts", [["10", "20"], ["1,000"], ["ten"], ["0.00"]])
def test_unclear_maximum_grade_is_refused_with_advice(texts, course, capsys):
    rows = "".join(f'Participant {number},"{text}"\n' for number, text in enumerate(texts))
    write_files(course, {"class/a.py": "", "sheet.csv": f"Identifier,Maximum Grade\n{rows}"})
    with pytest.raises(SystemExit):
        command.main(["class", ADDRESS, "class", "--worksheet", "sheet.csv"])
    message = capsys.readouterr().err
    assert repr(texts[-1]) in message and "Pass --points" in message


# -- Canvas


def test_canvas_report_opens_under_the_name_of_the_graded_upload(course, capsys):
    uploads = {
        "ann_101_7000_a.txt": "Here you are.",
        "ann_101_7001_mine.ipynb": as_notebook(ONLY_TWO),
        "bob_102_7002_a.txt": "Here you are.",
        "bob_102_7003_mine.py": RIGHT,
        "bob_102_7004_notes.pdf": "%PDF",
        "cy_103_7005_a.txt": "Here you are.",
        "cy_103_7006_work.zip": packed({"mine.py": RIGHT}),
        "dee_104_text.html": "<p>I will send it later.</p>",
        "eve_105_7007_mine.pdf": "%PDF",
    }
    write_files("class", uploads)
    assert command.main(["class", ADDRESS, "class"]) == 0
    ann, bob, cy, dee, eve = sorted(Path("grades-feedback").glob("[!.]*"))

    assert [ann.name, bob.name] == ["ann_101_7001_feedback.ipynb", "bob_102_7003_feedback.txt"]
    notebook = nbformat.read(ann, 4)
    nbformat.validate(notebook)
    (cell,) = notebook.cells
    assert cell.cell_type == "raw" and cell.source.startswith("ann: 1.25 of 10 points\n")
    assert cy.name == "cy_103_7006_feedback.zip"
    with zipfile.ZipFile(cy) as archive:
        assert archive.read("feedback.txt").startswith(b"cy: 10 of 10 points")

    assert [dee.name, eve.name] == ["dee_104_feedback.txt", "eve_105_feedback.txt"]
    warnings = [line for line in capsys.readouterr().out.splitlines() if "Canvas cannot take" in line]
    assert len(warnings) == 2 and dee.name in warnings[0] and eve.name in warnings[1]


# -- Gradescope


def graded(passed, weights):
    parts = [Part(f"part {number}", passed, "a hint", _weight=weight) for number, weight in enumerate(weights)]
    return as_result(Grade("task", tuple(parts)), "mine.py")


@pytest.mark.parametrize("seed", seeds(3))
def test_maximum_scores_add_up_to_the_points(seed):
    random = Random(seed)
    for count in range(1, 12):
        points, weights = random.choice([1, 7.5, 10, 100]), [random.choice([1, 1, 3]) for _ in range(count)]
        scores = [test["max_score"] for test in gradescope_results(graded(True, weights), points)["tests"]]
        assert sum(scores) == pytest.approx(points, abs=1e-9)
        assert scores == pytest.approx([points * weight / sum(weights) for weight in weights], abs=1.1e-4)


@pytest.mark.parametrize("visibility", ["hidden", "after_due_date", "after_published"])
def test_output_beside_hidden_tests_does_not_depend_on_the_mark(visibility):
    right, wrong = (gradescope_results(graded(passed, [1, 1]), 10, visibility) for passed in (True, False))
    assert right["output"] == wrong["output"] and right["visibility"] == visibility
    assert "2 of 2 parts passed" in right["tests"][-1]["output"]

    stopped = gradescope_results(ungraded(exercises.vote, "These parts had passed: one"), 10, visibility)
    assert "Not graded" in stopped["output"] and "had passed" not in stopped["output"]
    assert "had passed" in stopped["tests"][0]["output"]


def autograde(files, *options):
    Path("submission").mkdir()
    write_files("submission", files)
    status = command.main([ADDRESS, "submission", "--gradescope", "results.json", *options])
    return status, json.loads(Path("results.json").read_text(encoding="utf-8"))


@pytest.mark.parametrize(
    "name, content",
    [("mine (1).ipynb", as_notebook(RIGHT)), ("hw1/mine.py", RIGHT), ("work.zip", packed({"mine.py": RIGHT}))],
    ids=["notebook", "subfolder", "archive"],
)
def test_solution_is_found_in_the_folder_of_a_submission(name, content, course):
    others = {"notes.pdf": "%PDF", ".ipynb_checkpoints/old.py": ONLY_TWO}
    status, results = autograde({name: content, **others}, "--visibility", "after_due_date")
    assert (status, results["score"], results["visibility"]) == (0, 10, "after_due_date")
    assert name in results["output"]


def test_student_with_two_different_solutions_is_told_to_submit_one(course):
    status, results = autograde({"a.py": RIGHT, "b.py": ONLY_TWO})
    assert status == 2 and "Submit only one solution" in results["output"] and "--file" not in results["output"]


@pytest.mark.parametrize(
    "files, reason",
    [({}, "the folder is empty"), ({".a.py": RIGHT}, "a hidden file"), ({"a.py": "x = 1"}, "defines no class")],
)
def test_student_without_a_solution_is_told_so_although_the_results_are_hidden(files, reason, course):
    status, results = autograde(files, "--visibility", "hidden")
    assert status == 2 and reason in results["output"]


@pytest.mark.parametrize("options", [["--visibility", "hidden"], ["--gradescope", "a.json", "--visibility", "later"]])
def test_unusable_visibility_is_refused(options, course, capsys):
    with pytest.raises(SystemExit):
        command.main([ADDRESS, "a.py", *options])
    assert "--visibility" in capsys.readouterr().err.splitlines()[-1]


METADATA = """---
submission_1:
  :submitters:
  - :name: Zoë Roe
    :sid: 0011
  :created_at: !ruby/object:ActiveSupport::TimeWithZone
    utc: &time 2027-01-09 10:00:00.000000000 Z
    time: *time
  :results: !!python/object/apply:builtins.exit []
submission_2:
  :submitters:
  - :name: Jo Poe
    :sid: '12'
  - :name: No
    :sid:
    :email: no@example.org
submission_3:
  :submitters:
  - :name: Jo Poe
    :sid: '14'
"""


def test_export_has_a_row_and_a_report_for_each_submitter_and_a_team_is_graded_once(course, monkeypatch):
    solutions = {"submission_1/a.py": RIGHT, "submission_2/a.py": ONLY_TWO, "submission_4/a.py": ""}
    forged = {"submission_1/submission_metadata.yml": METADATA.replace("Zoë", "Eve")}
    write_files("class/assignment_7_export", {**solutions, **forged, "submission_metadata.yml": METADATA})
    calls, grade_file = [], class_grading.grade_file
    monkeypatch.setattr(class_grading, "grade_file", lambda *args: calls.append(args) or grade_file(*args))

    assert command.main(["class", ADDRESS, "class"]) == 0
    assert [(row[0], row[1], row[6]) for row in table("grades.csv")[1:]] == [
        ("Jo Poe (12)", "1.25", "12"),
        ("Jo Poe (14)", "", "14"),
        ("No", "1.25", "no@example.org"),
        ("Zoë Roe", "10", "0011"),
        ("submission_4", "", ""),
    ]
    assert len(calls) == 2 and len(list(Path("grades-feedback").glob("*.txt"))) == 5


@pytest.mark.parametrize("text", ["a: [", "- a list", "submission_1: {}", "submission_1:\n  :submitters: [ann]"])
def test_damaged_metadata_is_refused_with_its_name(text, tmp_path):
    write_files(tmp_path, {"class/submission_1/a.py": "", "class/submission_metadata.yml": text})
    with pytest.raises(UnclearLayout, match=r"submission_metadata\.yml cannot be read .* or delete this file") as error:
        find(tmp_path / "class", tmp_path / "copies", "vote", "folders")
    assert ("it does not list the submitters" in str(error.value)) != (text == "a: [")
