"""Tests the reports that the ``class`` command writes for the students, and the results for Gradescope.

``moodle_reads`` and ``canvas_reads`` apply the rules by which the platforms assign an uploaded file to a student.
"""

import json
import os
import sys
import tempfile
from pathlib import Path
from random import Random

import pytest

from groupkit import exercises
from groupkit.exercises import __main__ as command
from groupkit.exercises.classroom.class_grading import Mark
from groupkit.exercises.classroom.reports import save_reports
from groupkit.exercises.classroom.submissions import Course, Submission
from groupkit.exercises.grading.results import ungraded
from groupkit.internal.report_layout import paragraph
from tests.exercises.classroom.submissions import found, packed, table
from tests.exercises.doubling import ADDRESS, ONLY_TWO, RIGHT, solution
from tests.seeds import seeds

pytestmark = pytest.mark.further


def saved(folder, course, text=None, exercise=None):
    """Saves a report for each submission, which by default names its first file. Returns the notes."""
    marks = [Mark(ungraded(exercises.vote, text or min(one.files)), {}) for one in course.submissions]
    return save_reports(folder, course, marks, 10, exercise)


def contents(folder):
    return {path.name: path.read_text(encoding="utf-8") for path in Path(folder).glob("[!.]*")}


def students(*names):
    return Course("folders", [Submission(name, "") for name in names], {})


def moodle_reads(name):
    _, id, *plugin, _ = name.split("_", 4)
    assert plugin == ["assignsubmission", "file"]
    return id


def canvas_reads(name):
    return [piece for piece in name.split("_") if piece.isdigit()][:2]


@pytest.mark.parametrize("seed", seeds(5))
def test_platforms_assign_each_report_to_the_student_whose_file_it_is_about(seed, tmp_path):
    random = Random(seed)
    ids = random.sample(range(100, 999), 12)
    names = [random.choice(["Ann Lee", "ann lee", "Jo_Kim", "Zoë", "CON", "a:b?", "李" * 70]) for _ in ids]
    moodle = [f"{name}_{id}_assignsubmission_file/a.py" for name, id in zip(names, ids)]
    canvas = [f"{name}{random.choice(['', '_LATE'])}_{id}_{id + 9000}_11_a.py" for name, id in zip(names, ids)]
    for files, reads in [(moodle, moodle_reads), (canvas, canvas_reads)]:
        folder = Path(tempfile.mkdtemp(dir=tmp_path))
        saved(folder / "reports", found(folder, files))
        reports = contents(folder / "reports")
        assert len(reports) == len(files)
        for name, text in reports.items():
            (file,) = [file for file in files if file in text]
            assert reads(name) == reads(file.replace("/", "_").replace("Jo_Kim", "Jo"))


@pytest.mark.parametrize(
    "file, report",
    [
        ("anon_aB3xZ_901_a.py", "anon_aB3xZ_901_feedback.txt"),
        ("submitted/ann/ps1/a.py", "ann_feedback.txt"),
        ("Submissions/Lee_Ann_alee_711/a.py", "Lee Ann_711_feedback.txt"),
    ],
)
def test_report_is_named_after_the_student_in_other_layouts(file, report, tmp_path):
    saved(tmp_path / "reports", found(tmp_path, [file, file.replace("a.py", "b.py")]))
    assert list(contents(tmp_path / "reports")) == [report]


@pytest.mark.parametrize("seed", seeds(5))
def test_reruns_leave_only_current_reports_and_everything_that_the_lecturer_wrote(seed, tmp_path):
    random, own = Random(seed), {}
    for run in range(8):
        names = random.sample(["ann", "bob", "cy", "dee"], random.randint(1, 4))
        saved(tmp_path, students(*names), f"run {run}")
        files = contents(tmp_path)
        assert own.items() <= files.items()
        current = sorted(text for name, text in files.items() if name not in own)
        assert current == [f"{name}\n\nNot graded: run {run}.\n" for name in sorted(names)]
        edited = random.choice([*files, "notes.txt", "bob_feedback.txt"])
        own[edited] = f"a comment after run {run}"
        (tmp_path / edited).write_text(own[edited], encoding="utf-8")


def test_lecturer_is_told_about_kept_files_in_each_rerun(tmp_path):
    assert saved(tmp_path, students("ann", "bob"), "first") == []
    for name in ("ann", "bob"):
        (tmp_path / f"{name}_feedback.txt").write_text("Well done", encoding="utf-8")
    for _ in range(2):
        assert saved(tmp_path, students("ann"), "again") == [
            "ann_feedback.txt was kept, because you wrote or edited it. See also ann_feedback_2.txt.",
            "bob_feedback.txt was kept, because you have edited it. It may be out of date.",
        ]


def test_reports_shorten_the_paths_of_the_grading_computer_even_if_a_line_is_wrapped_inside_them(tmp_path):
    exercise = Path(Path.cwd().anchor, "srv", "my big course", "task.py")
    paths = [exercise, Path(exercises.__file__), Path(os.__file__), Path(sys.prefix, "x", "y.py"), tmp_path / "z.py"]
    for path in paths:
        for indent in range(0, 80, 7):
            text = "\n".join(paragraph(f"{'x' * indent} cannot open {str(path)!r}, so 1/2 failed", "    "))
            saved(tmp_path, students("ann"), text, exercise)
            report = " ".join(contents(tmp_path)["ann_feedback.txt"].replace("\\\\", "/").split())
            assert report.endswith(f"cannot open '.../{path.name}', so 1/2 failed.")


def test_class_command_writes_whole_reports_whose_points_equal_those_of_the_tables(course, capsys):
    spy = solution("print('saw', value)", "return 6")
    files = {"ann_101_1_a.py": RIGHT, "bob_102_2_a.py": spy, "cy_103_3_a.pdf": "%PDF"}
    Path("all.zip").write_bytes(packed(files))
    assert command.main(["class", ADDRESS, "all.zip", "--points", "20"]) == 0
    assert "grades-feedback: 3 reports" in capsys.readouterr().out
    header, *rows = table("grades.csv")
    assert header[7:] == ["notes", "part 1: two", "part 2: three", "part 3: four"]
    assert [[row[1], *row[8:]] for row in rows] == [
        ["20", "passed", "passed", "passed"], ["15", "failed", "passed", "failed"], ["", "", "", ""],
    ]  # fmt: skip
    assert [row[-1] for row in table("grades-canvas.csv")[1:]] == ["20", "15"]
    ann, bob, cy = (text for _, text in sorted(contents("grades-feedback").items()))
    assert ann.startswith("ann: 20 of 20 points\n\ndouble: 3 of 3") and cy.startswith("cy\n\nNot graded: ")
    assert bob.startswith("bob: 15 of 20 points\n") and "2 was not doubled" in bob and "4 was not doubled" in bob
    assert "saw" not in bob and "printed" not in bob


def test_grades_are_saved_and_the_lecturer_is_told_if_the_reports_cannot_be_written(course, capsys):
    (course / "class" / "ann").mkdir(parents=True)
    (course / "grades-feedback" / ".groupkit-reports").mkdir(parents=True)
    assert command.main(["class", ADDRESS, "class", "--layout", "folders"]) == 0
    assert "The reports in grades-feedback are incomplete" in capsys.readouterr().err and len(table("grades.csv")) == 2


def test_reports_among_the_submissions_are_not_taken_for_a_student(course):
    for name in ("ann", "bob"):
        (course / "class" / name).mkdir(parents=True)
    for _ in range(2):
        assert command.main(["class", ADDRESS, "class", "--feedback", "class/back"]) == 0
        assert [row[0] for row in table("grades.csv")[1:]] == ["ann", "bob"]
    assert sorted(contents("class/back")) == ["ann_feedback.txt", "bob_feedback.txt"]


@pytest.mark.parametrize(
    "arguments, message",
    [
        (["class", ADDRESS, ".", "--feedback", "."], "'.' contains the submissions"),
        (["class", ADDRESS, ".", "--feedback", "doubling_task.py"], "'doubling_task.py' cannot be created"),
        (["class", ADDRESS, ".", "--feedback", "no/where"], "cannot be created"),
        (["class", ADDRESS, ".", "--points", "-1"], "--points must be greater than 0"),
        ([ADDRESS, "a.py", "--points", "5"], "--points applies only to Gradescope's results"),
        ([ADDRESS, "a.py", "--gradescope", "a.json", "--points", "0"], "--points must be greater than 0"),
        ([ADDRESS, "a.py", "--gradescope", "no/a.json"], "the folder for 'no/a.json' does not exist"),
    ],
)
def test_unusable_output_options_are_refused_before_grading(arguments, message, course, capsys):
    with pytest.raises(SystemExit):
        command.main(arguments)
    assert message in capsys.readouterr().err


@pytest.mark.parametrize("layout", ["", "folders"])
@pytest.mark.parametrize("count", [1, 3])
def test_each_submission_of_a_gradescope_export_is_a_student_and_its_metadata_is_not(count, layout, tmp_path):
    folders = [f"submission_{900 + number}" for number in range(count)]
    files = [f"export/{name}" for name in ["submission_metadata.yml", *[f"{one}/vote.py" for one in folders]]]
    assert [one.student for one in found(tmp_path, files, layout=layout).submissions] == folders


def gradescope(text, *options):
    if text:
        Path("mine.py").write_text(text, encoding="utf-8")
    status = command.main([ADDRESS, "mine.py", "--gradescope", "results.json", *options])
    results = json.loads(Path("results.json").read_text(encoding="utf-8"))
    assert [results[f"{key}_format"] for key in ("output", "test_output", "test_name")] == ["text"] * 3
    return status, results


def test_gradescope_results_have_a_weighted_test_for_each_part_and_agree_with_the_json(course):
    status, results = gradescope(ONLY_TWO, "--points", "4", "--json", "grade.json")
    assert (status, results["score"]) == (1, 0.5)
    assert [(test["name"], test["score"], test["max_score"], test["status"]) for test in results["tests"]] == [
        ("two", 0.5, 0.5, "passed"), ("three", 0, 3, "failed"), ("four", 0, 0.5, "failed"),
    ]  # fmt: skip
    assert "3 was not doubled" in results["tests"][1]["output"] and "doubled" not in results["output"]
    assert results["output"].startswith("double: 1 of 3 parts passed\nWeights: two 1, three 6, four 1.")
    grade = json.loads(Path("grade.json").read_text(encoding="utf-8"))
    assert grade["score"] == 0.125 and [part["weight"] for part in grade["parts"]] == [1, 6, 1]


def test_gradescope_results_explain_a_missing_file_and_fail_no_test(course):
    status, results = gradescope(None)
    assert (status, results["score"], results["tests"]) == (2, 0, [])
    assert results["output"].startswith("Not graded: there is no file 'mine.py'") and "not a mark" in results["output"]
